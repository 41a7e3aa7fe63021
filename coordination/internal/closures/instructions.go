package closures

import (
	"encoding/binary"
	"iter"
	"runtime"
	"strings"
)

// unlink erases the addresses in a function's code, because they differ between builds. It returns them by their offset in the code.
// It knows amd64 and arm64. Elsewhere it returns nil.
func (im *image) unlink(code []byte, entry uintptr) map[int]uintptr {
	switch runtime.GOARCH {
	case "amd64":
		return im.unlinkAMD64(code, entry)
	case "arm64":
		return unlinkARM64(code, entry)
	}
	return nil
}

// unlinkAMD64 does not decode instructions. It looks for the bytes that precede a relative address, and tests where that leads.
func (im *image) unlinkAMD64(code []byte, entry uintptr) map[int]uintptr {
	// The last bytes of the opcodes with which the compiler reaches a constant or a variable.
	const opcodes = "\x01\x03\x10\x11\x2b\x2e\x38\x39\x3a\x3b\x58\x59\x5c\x5e\x63\x80\x81\x83\x84\x85\x86\x87\x88\x89\x8b\x8d\xaf\xb6\xb7\xbe\xbf\xc6\xc7\xf6\xf7\xff"
	references := map[int]uintptr{}
	for at := 1; at+4 <= len(code); at++ {
		calls := code[at-1] == 0xe8 || code[at-1] == 0xe9
		loads := at > 1 && code[at-1]&0xc7 == 0x05 && strings.IndexByte(opcodes, code[at-2]) >= 0
		if !calls && !loads {
			continue
		}
		target := entry + uintptr(at+4+int(int32(binary.LittleEndian.Uint32(code[at:]))))
		if f := runtime.FuncForPC(target); f != nil && f.Entry() == target || loads && target-im.codeEnd < largest {
			references[at] = target
			at += copy(code[at:], "\xff\xff\xff\xff")
		}
	}
	return references
}

// addARM64 is the beginning of an ADD with a constant.
const addARM64 = 0b1001000100

func unlinkARM64(code []byte, entry uintptr) map[int]uintptr {
	references, words := map[int]uintptr{}, binary.LittleEndian
	for at := 0; at+8 <= len(code); at += 4 {
		word, next, here := words.Uint32(code[at:]), words.Uint32(code[at+4:]), entry+uintptr(at)
		switch {
		case word>>26 == 0b100101: // BL
			references[at] = here + uintptr(int32(word<<6)>>4)
			words.PutUint32(code[at:], 0)
		case word&0x9f000000 == 0x90000000: // ADRP has the page, and the next instruction the offset
			pages, offset := int32(word>>5<<13|word>>29&3<<11)>>11, next>>10&0xfff
			if next>>22 != addARM64 { // a load or a store, whose offset counts its operands
				offset <<= next >> 30
			}
			references[at] = here&^0xfff + uintptr(pages)<<12 + uintptr(offset)
			words.PutUint64(code[at:], uint64(next&^(0xfff<<10)))
		}
	}
	return references
}

// calls yields the address and the target of everything in the code that looks like a call.
func calls(code []byte, start uintptr) iter.Seq2[uintptr, uintptr] {
	return func(yield func(at, target uintptr) bool) {
		for at, more := 0, true; more && at+5 <= len(code); at++ {
			switch here := start + uintptr(at); {
			case runtime.GOARCH == "amd64" && code[at] == 0xe8:
				more = yield(here, here+5+uintptr(int32(binary.LittleEndian.Uint32(code[at+1:]))))
			case runtime.GOARCH == "arm64" && at%4 == 0 && code[at+3]>>2 == 0b100101:
				more = yield(here, here+uintptr(int32(binary.LittleEndian.Uint32(code[at:])<<6)>>4))
			}
		}
	}
}
