package closures

import (
	"bytes"
	"encoding/binary"
	"math/bits"
	"runtime"
)

// extent is the size of a constant, as the instructions around its address show it. The binary does not say where a constant
// ends, and what follows it differs between builds.
type extent struct {
	// loaded is how many bytes the instructions copy, and length is that of a string. Each is 0 if it does not apply.
	loaded, length uintptr
	// before and after are the nearest numbers around the address, for a guess. If that is too great, unchanged code may look changed.
	before, after uintptr
	// isPart says that a Record without digests has this string.
	isPart bool
}

const (
	// reach is how many bytes of code may lie between a string's address and its length.
	reach = 96
	// margin is the padding that extentAt needs on both sides of a function's code.
	margin = 2 * reach
	// longest bounds the length of a string.
	longest = 1 << 16
	// partReach and longestPart are reach and longest for a Record without digests.
	partReach, longestPart = 20, 4096
)

// extentAt returns the extent of a reference that unlink has found.
func extentAt(code []byte, at int) (e extent) {
	number := func(i int) uint64 { return uint64(binary.LittleEndian.Uint32(code[i:])) }
	if runtime.GOARCH == "arm64" {
		e, number = extentARM64(code, at), func(i int) uint64 { n, _ := numberARM64(code, i); return n }
	} else {
		e = extentAMD64(code, at)
	}
	for i := at - partReach; i < at+partReach && !e.isPart; i++ {
		e.isPart = number(i) == uint64(e.length) && e.length <= longestPart
	}
	return e
}

// place is a register, or the memory at an offset from one.
type place struct {
	register, offset int
	memory           bool
}

// search returns the first number that is put into a wanted place, going in steps from an offset. It returns 0 if there is none.
func search(code []byte, at, step, distance int, wanted func(place) bool) uintptr {
	read := numberAMD64
	if runtime.GOARCH == "arm64" {
		read = numberARM64
	}
	for i := at; max(i-at, at-i) <= distance; i += step {
		if number, to := read(code, i); number > 0 && number < longest && wanted(to) {
			return uintptr(number)
		}
	}
	return 0
}

func anywhere(place) bool           { return true }
func (p place) is(other place) bool { return p == other }

func extentAMD64(code []byte, at int) (e extent) {
	const lea, store = 0x8d, 0x89
	if code[at-2] != lea {
		return extent{loaded: operandSizeAMD64(code[at-5 : at-1])}
	}
	register, next := int(code[at-3]&4<<1|code[at-1]>>3&7), at+4
	e.loaded = copiedAMD64(code[next:], register)
	moves, source := code[next]&0xf8 == 0x48 && code[next+1] == store, int(code[next]&4<<1|code[next+2]>>3&7)
	if to, _ := operandAMD64(code[next], code[next+2:]); moves && source == register && to.memory {
		to.offset += wordSize
		if e.length = search(code, next, 1, wordSize+1, to.is); e.length == 0 {
			e.length = search(code, at, -1, reach, to.is)
		}
	} else if second, passed := map[int]int{0: 3, 3: 1, 1: 7, 7: 6, 6: 8, 8: 9, 9: 10, 10: 11}[register]; passed { // the order of arguments
		if e.length = search(code, next, 1, 1, place{register: second}.is); moves && to.is(place{register: second}) {
			e.length = search(code, at, -1, reach, place{register: source}.is) // an earlier argument has the same length
		}
	}
	// The compiler keeps no number in a register across a call.
	call := []byte("\xe8\xff\xff\xff\xff")
	following, _, _ := bytes.Cut(code[next:next+adjacent], call)
	e.before = search(code, at, -1, reach-bytes.LastIndex(code[at-reach:at], call), anywhere)
	e.after = search(code, next, 1, len(following), anywhere)
	if length := chosenLengthAMD64(code, at); length > 0 {
		e.before, e.after = length, 0
	}
	return e
}

// chosenLengthAMD64 returns the length of a string that a condition chooses, or 0. The lengths of the other choices are close by,
// so a guess would often be too great.
func chosenLengthAMD64(code []byte, at int) uintptr {
	const leaSize, moveSize, conditionalSize = 7, 5, 4
	next := at + 4
	begin := next - leaSize
	conditional := func(i int) bool { return code[i]&0xf8 == 0x48 && code[i+1] == 0x0f && code[i+2]&0xf0 == 0x40 } // CMOV
	// moveBefore returns the number of the MOV that ends at an offset, and where that begins.
	moveBefore := func(end int) (uintptr, int) {
		number, to := numberAMD64(code, end-moveSize)
		if number >= longest {
			number = 0
		}
		return uintptr(number), end - moveSize - to.register/8
	}
	switch length, move := moveBefore(begin); {
	case length > 0 && (code[next] == 0xeb || code[next] == 0xe9 || code[move-2] == 0xeb || code[move-5] == 0xe9):
		return length // each branch has a MOV and a LEA, and all but the last end with a JMP
	case conditional(next) && conditional(begin-conditionalSize):
		length, _ = moveBefore(begin - conditionalSize)
		return length
	case conditional(next) && conditional(begin-leaSize-conditionalSize): // the second LEA of MOV, MOV, CMOV, LEA, LEA, CMOV
		length, _ = moveBefore(begin - leaSize - conditionalSize)
		return length
	case conditional(next+leaSize) && conditional(begin-conditionalSize): // the first
		_, move = moveBefore(begin - conditionalSize)
		length, _ = moveBefore(move)
		return length
	}
	return 0
}

// copiedAMD64 returns how many bytes the first instructions copy from the address in a register.
func copiedAMD64(code []byte, register int) (copied uintptr) {
	const load, store = 0x10, 0x11 // MOVUPS
	for code[0]&0xfe == 0x44 && code[1] == 0x0f && (code[2] == load || code[2] == store) {
		from, size := operandAMD64(code[0], code[3:])
		if code[2] == load && from.register == register {
			copied = uintptr(max(from.offset, 0) + 16)
		}
		code = code[3+size:]
	}
	return copied
}

// operandSizeAMD64 returns how many bytes an instruction reads, given the four bytes that end with its opcode.
func operandSizeAMD64(b []byte) uintptr {
	prefix := b[1]
	if prefix&0xf0 == 0x40 {
		prefix = b[0]
	}
	switch escaped := b[2] == 0x0f; {
	case b[2]&0xf8 == 0x48, escaped && (prefix == 0xf2 || prefix == 0x66):
		return 8
	case escaped && b[3] >= 0xb6: // it extends one byte or two
		return 1 + uintptr(b[3]&1)
	case escaped && prefix != 0xf3 && b[3] == 0x10:
		return 16
	}
	return 4
}

// operandAMD64 decodes the operand that begins with a ModRM byte, and returns its size. It ignores an index.
func operandAMD64(rex byte, b []byte) (p place, size int) {
	mode := b[0] >> 6
	if size = 1; mode != 3 && b[0]&7 == 4 {
		size++
	}
	p = place{register: int(rex&1<<3 | b[size-1]&7), memory: mode != 3}
	switch {
	case mode == 1:
		p.offset, size = int(int8(b[size])), size+1
	case mode == 2, b[0]&0xc7 == 5:
		p.offset, size = int(int32(binary.LittleEndian.Uint32(b[size:]))), size+4
	}
	return p, size
}

// numberAMD64 returns the number and the destination of a MOV at this offset, or 0.
func numberAMD64(code []byte, at int) (number uint64, to place) {
	switch {
	case code[at]&0xf8 == 0xb8 && code[at-1] != 0x24 && (code[at] != 0xbc || code[at-1] == 0x41): // 0xbc 0x24 and an offset address the stack
		if to.register = int(code[at] & 7); code[at-1] == 0x41 {
			to.register += 8
		}
		return uint64(binary.LittleEndian.Uint32(code[at+1:])), to
	case code[at] == 0xc7 && code[at-1]&0xf8 == 0x48:
		to, size := operandAMD64(code[at-1], code[at+1:])
		return uint64(binary.LittleEndian.Uint32(code[at+1+size:])), to
	}
	return 0, to
}

func extentARM64(code []byte, at int) (e extent) {
	const storePair, store, loadPair, loadWidePair = 0b1010100100, 0b1111100100, 0b1010100101, 0b1010110101
	word := func(at int) uint32 { return binary.LittleEndian.Uint32(code[at:]) }
	second := word(at) // unlink has put it in the place of the first
	if second>>22 != addARM64 {
		return extent{loaded: 1 << (second >> 30)}
	}
	register, next := second&31, at+8
	e.before, e.after = search(code, at, -4, reach, anywhere), search(code, next, 4, adjacent, anywhere)
	for i := next; word(i)>>5&31 == register && (word(i)>>22 == loadPair || word(i)>>22 == loadWidePair); i += 8 {
		e.loaded = uintptr(word(i)>>15&63+2) * wordSize << (word(i) >> 26 & 1)
	}
	for i := next; i <= next+4; i += 4 {
		if word(i)>>22 == storePair && word(i)&31 == register {
			e.length = search(code, i, -4, reach, place{register: int(word(i) >> 10 & 31)}.is)
			return e
		}
	}
	if word(next)>>22 != store || word(next)&31 != register {
		if e.length = search(code, next, 4, 0, place{register: int(register) + 1}.is); word(next)&^(31<<16) == 0xaa0003e0+register+1 { // MOV
			e.length = search(code, at, -4, reach, place{register: int(word(next) >> 16 & 31)}.is)
		}
		return e
	}
	for i := at; i > at-reach && e.length == 0; i -= 4 {
		if word(i)&^31 == word(next)&^31+1<<10 { // it stores the following word
			e.length = search(code, i, -4, reach, place{register: int(word(i) & 31)}.is)
		}
	}
	return e
}

// numberARM64 is numberAMD64 for arm64.
func numberARM64(code []byte, at int) (number uint64, to place) {
	word := binary.LittleEndian.Uint32(code[at:])
	switch {
	case word>>21 == 0b11010010100: // MOVZ
		number = uint64(word >> 5 & 0xffff)
	case word&0xffc003e0 == 0xb24003e0: // ORR of a rotated run of ones with zero
		number = bits.RotateLeft64(1<<(word>>10&63+1)-1, -int(word>>16&63))
	}
	return number, place{register: int(word & 31)}
}
