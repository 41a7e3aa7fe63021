package closures

import (
	"encoding/binary"
	"hash/crc32"
	"reflect"
	"runtime"
	"runtime/debug"
	"slices"
	"sort"
	"strings"
	"sync"
	"syscall"
	"unsafe"
)

// image is the read-only part of the running binary: its code, and then its constants. It has no variable, and so no secret.
type image struct {
	bytes []byte
	// start and codeEnd are addresses.
	start, codeEnd uintptr
	// closures are the anonymous functions, and the wrappers that the compiler has put inside them.
	closures []function
}

type function struct {
	name     string
	features func() []uint32
}

// largest bounds the size of a binary.
const largest = 1 << 28

// running returns the image of this process.
var running = sync.OnceValue(func() *image { //nolint:gochecknoglobals // it follows from the program's code
	anchor := reflect.ValueOf(IsName).UnsafePointer()
	im := &image{codeEnd: uintptr(anchor) + uintptr(sort.Search(largest, func(i int) bool { return runtime.FuncForPC(uintptr(anchor)+uintptr(i)) == nil }))}
	for im.start = im.codeEnd; runtime.FuncForPC(im.start-1) != nil; {
		entry, end := runtime.FuncForPC(im.start-1).Entry(), im.start
		if name := runtime.FuncForPC(entry).Name(); strings.Contains(name, ".func") {
			im.closures = append(im.closures, function{name, sync.OnceValue(func() []uint32 { return im.features(name, entry, end) })})
		}
		im.start = entry
	}
	// The linker puts the table of functions after the constants, and before the variables. In a position-independent binary, the
	// constants that have pointers follow it, with the method tables of interfaces after the small ones.
	var methods error = syscall.EINVAL
	end := im.codeEnd
	for _, address := range []uintptr{reflect.ValueOf(runtime.FuncForPC(uintptr(anchor))).Pointer(), *(*uintptr)(unsafe.Pointer(&methods))} { //nolint:gosec // only compared
		if address-im.codeEnd < largest {
			end = max(end, address)
		}
	}
	im.bytes = unsafe.Slice((*byte)(unsafe.Add(anchor, int(im.start-uintptr(anchor)))), end-im.start) //nolint:gosec // see features
	return im
})

// from returns the bytes of the image from an address on, or nil if that is outside it.
func (im *image) from(address uintptr) []byte {
	if address-im.start >= uintptr(len(im.bytes)) {
		return nil
	}
	return im.bytes[address-im.start:]
}

// features returns the features of one function. A misread instruction adds one that no other build has, which matches nothing.
func (im *image) features(name string, entry, end uintptr) (features []uint32) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() { _ = recover() }() // a misread address may lie in a gap between two segments
	add := func(feature []byte) { features = append(features, crc32.ChecksumIEEE(feature)) }
	code := slices.Clone(im.from(entry)[:end-entry])
	references := im.unlink(code, entry)
	add(code)
	for at, target := range references {
		// A string's length is a constant near its address. The first 24 bytes of a type's descriptor identify that type.
		const near, longest, descriptor = 20, 4096, 24
		lengths := []uint64{descriptor}
		for i := max(at-near, 0); i < at+near && i+4 <= len(code); i++ {
			lengths = append(lengths, constantAt(code, i))
		}
		if data := im.from(target); target >= im.codeEnd && len(data) >= 16 && im.from(uintptr(binary.NativeEndian.Uint64(data))) != nil {
			// It is a function value, or the header of a string.
			target, lengths = uintptr(binary.NativeEndian.Uint64(data)), []uint64{binary.NativeEndian.Uint64(data[8:])}
		}
		if called := runtime.FuncForPC(target); called != nil {
			if !strings.HasPrefix(called.Name(), name) { // the names of its own closures have its number
				add([]byte(called.Name()))
			}
			continue
		}
		for _, length := range lengths {
			if data := im.from(target); length > 0 && length <= min(longest, uint64(len(data))) {
				add(data[:length])
			}
		}
	}
	return features
}

// IsGenerated reports whether a name came from runtime.FuncForPC, as opposed to a string of the program with the same text. It goes
// by the address of the text. The runtime builds the name of a generic function anew each time, so only a literal differs from that.
func IsGenerated(name string) bool {
	im, address := running(), reflect.ValueOf(unsafe.StringData(name)).Pointer() //nolint:gosec // only compared
	if strings.Contains(name, "[...]") {
		return im.from(address) == nil
	}
	return slices.ContainsFunc(im.closures, func(f function) bool { return unsafe.StringData(f.name) == unsafe.StringData(name) }) //nolint:gosec // only compared
}
