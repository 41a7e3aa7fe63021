package closures

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"hash"
	"hash/crc32"
	"maps"
	"reflect"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
)

const wordSize = 8

// code identifies a function's code, whatever its name, its lines and its address.
type code struct {
	// digest covers its instructions and, in their order, what they refer to.
	digest []uint32
	// parts are the checksums of its instructions, callees, types and strings, for a Record that has no digest.
	parts []uint32
}

// codeAt returns the code of the function that begins at entry, or nothing if it cannot be read.
func (im *image) codeAt(entry uintptr) code {
	if runtime.GOARCH != "amd64" && runtime.GOARCH != "arm64" {
		return code{}
	}
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() { _ = recover() }() // a misread address may lie in a gap between two segments
	h := hasher{image: im, name: runtime.FuncForPC(entry).Name(), sum: sha256.New()}
	h.function(entry)
	sum := h.sum.Sum(nil)
	return code{[]uint32{binary.BigEndian.Uint32(sum), binary.BigEndian.Uint32(sum[4:])}, h.parts}
}

// hasher computes the code of the function that has this name.
type hasher struct {
	*image
	name  string
	sum   hash.Hash
	parts []uint32
	// visited has the entries of the anonymous functions that have been hashed.
	visited []uintptr
}

func (h *hasher) add(value any) { _, _ = fmt.Fprintf(h.sum, "%x,", value) }

func (h *hasher) addPart(part []byte) {
	h.add(part)
	h.parts = append(h.parts, crc32.ChecksumIEEE(part))
}

// function adds a function by its name or, if that has a number which may shift, by its code.
func (h *hasher) function(address uintptr) {
	entry := runtime.FuncForPC(address).Entry()
	switch name := runtime.FuncForPC(entry).Name(); {
	case slices.Contains(h.visited, entry):
		h.add(slices.Index(h.visited, entry))
	case !numbered.MatchString(name):
		h.addPart([]byte(runtime.FuncForPC(address).Name()))
	case name == h.name || strings.HasPrefix(name, h.name+"."):
		h.instructions(entry)
	default: // the parts have only the name of a function that is not inside this one
		own := len(h.parts)
		h.instructions(entry)
		h.parts = append(h.parts[:own], crc32.ChecksumIEEE([]byte(name)))
	}
}

func (h *hasher) instructions(entry uintptr) {
	h.visited = append(h.visited, entry)
	body := slices.Clone(h.body(entry))
	references := h.unlink(body, entry)
	h.addPart(body)
	padded := slices.Concat(make([]byte, margin), body, make([]byte, margin))
	var last descriptor
	lastAt := 0
	for _, at := range slices.Sorted(maps.Keys(references)) {
		if inlined := runtime.FuncForPC(entry + uintptr(at)).Name(); !numbered.MatchString(inlined) {
			h.add(inlined)
		}
		if at-lastAt > adjacent {
			last = descriptor{}
		}
		last, lastAt = h.reference(references[at], extentAt(padded, margin+at), last), at
	}
}

// adjacent is the greatest distance in bytes between the instructions that load the two words of an interface value.
const adjacent = 24

// reference adds what an instruction refers to. If that is a type or a method table, it returns the type, which the caller
// passes as boxed for an adjacent reference.
func (h *hasher) reference(target uintptr, e extent, boxed descriptor) descriptor {
	if t := h.typeAt(target); t.valid() && h.from(target) != nil { // neighbouring variables can look like a type
		h.addPart(t[:])
		return t
	}
	if h.interfaceOf(target).valid() {
		h.pointer(target, 0)
		return h.typeAt(h.word(target + wordSize))
	}
	switch first := h.word(target); {
	case h.from(target) == nil:
		h.variable(first, e)
	case target < h.codeEnd:
		h.function(target)
	case h.from(first) != nil && first < h.codeEnd && (!boxed.valid() || boxed.pointers() > 0):
		h.function(first)
	case e.loaded > 0:
		h.value(target, e.loaded, e.loaded)
	case e.length > 0 && h.from(first) == nil:
		h.text(h.constant(target, e.length), e.isPart)
	case boxed.kind() == reflect.Pointer: // slog.Value keeps a string as its length and a pointer
		h.add(h.constant(target, e.before))
	case boxed.valid():
		h.value(target, boxed.size(), boxed.pointers())
	case h.from(first) != nil:
		h.value(target, wordSize, wordSize)
	default:
		h.add(h.constant(target, max(e.before, e.after, 1)))
	}
	return descriptor{}
}

// variable adds what lies outside the image, given its first word. A variable has no name, and its value may be a secret, so only
// a function or the type of an interface is added. From Go 1.27 on, constant function values lie outside the image too.
func (h *hasher) variable(first uintptr, e extent) {
	h.add(h.interfaceOf(first))
	entry := first
	if e.loaded > 0 { // a variable points to a function value
		entry = h.word(first)
	}
	if f := runtime.FuncForPC(entry); f != nil && f.Entry() == entry {
		own := len(h.parts)
		if h.function(entry); !strings.HasPrefix(f.Name(), h.name+".") {
			h.parts = h.parts[:own] // a Record without digests lacks it
		}
	}
}

func (h *hasher) text(text []byte, isPart bool) {
	if isPart {
		h.addPart(text)
	} else {
		h.add(text)
	}
}

func (h *hasher) constant(address, size uintptr) []byte {
	data := h.from(address)
	return data[:min(size, uintptr(len(data)))]
}

// value adds a constant of this size, of which the first bytes may have pointers.
func (h *hasher) value(address, size, pointers uintptr) {
	for at := uintptr(0); at < size; at += wordSize {
		word := h.word(address + at)
		if at+wordSize > pointers || word-h.start >= largest {
			h.add(h.constant(address+at, min(wordSize, size-at)))
		} else if text := h.pointer(word, h.word(address+at+wordSize)); at == 0 && len(text) > 0 {
			h.text(text, len(text) <= longestPart)
		}
	}
}

// pointer adds the target of a pointer within a constant. next is the word after it. If the two are a string, it returns that.
func (h *hasher) pointer(target, next uintptr) (text []byte) {
	switch {
	case h.typeAt(target).valid():
		h.add(h.typeAt(target))
	case h.interfaceOf(target).valid():
		h.add([]descriptor{h.interfaceOf(target), h.typeAt(h.word(target + wordSize))})
	case target >= h.codeEnd && next < longest && h.from(h.word(target)) == nil:
		text = h.constant(target, next)
		h.add(text)
	}
	return text
}

// descriptor is the beginning of the runtime's description of a type, which identifies it and has no address. It consists of the
// size, the number of leading bytes with pointers, a hash, flags, two alignments and the kind.
type descriptor [3 * wordSize]byte

func (d descriptor) size() uintptr      { return uintptr(binary.LittleEndian.Uint64(d[:])) }
func (d descriptor) pointers() uintptr  { return uintptr(binary.LittleEndian.Uint64(d[wordSize:])) }
func (d descriptor) kind() reflect.Kind { return reflect.Kind(d[23] & 31) }

func (d descriptor) valid() bool {
	return d.kind() != reflect.Invalid && d.size() < largest && d.pointers() <= d.size() && d[21] == d[22] && bytes.IndexByte([]byte{1, 2, 4, 8}, d[21]) >= 0
}

// typeAt returns the bytes at an address as a descriptor, which may not be valid.
func (im *image) typeAt(address uintptr) (d descriptor) {
	if address >= im.codeEnd && address%wordSize == 0 {
		for at := uintptr(0); at < uintptr(len(d)); at += wordSize {
			binary.LittleEndian.PutUint64(d[at:], uint64(im.word(address+at)))
		}
	}
	return d
}

// interfaceOf returns the interface whose method table is at an address, or the zero descriptor.
func (im *image) interfaceOf(address uintptr) descriptor {
	d, concrete := im.typeAt(im.word(address)), im.typeAt(im.word(address+wordSize))
	// The table's third field is the hash of the concrete type.
	if d.valid() && d.kind() == reflect.Interface && concrete.valid() && uint32(im.word(address+2*wordSize)) == binary.LittleEndian.Uint32(concrete[16:]) {
		return d
	}
	return descriptor{}
}
