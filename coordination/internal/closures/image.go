package closures

import (
	"reflect"
	"regexp"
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
	// closures are the anonymous functions.
	closures []function
	// stepRunners has the entries of the SDK's functions that name a step.
	stepRunners []uintptr
	// stepCallers keeps the result of findStepCallers, which reads all the code.
	stepCallers func() []string
}

type function struct {
	name string
	code func() code
}

const sdkPackage = "github.com/dbos-inc/dbos-transact-golang/dbos."

var stepRunner = regexp.MustCompile(`^(RunAsStep|RunAsTransaction|Go)\[\.\.\.\]$`)

// largest bounds the size of a binary.
const largest = 1 << 28

// running returns the image of this process.
var running = sync.OnceValue(func() *image { //nolint:gochecknoglobals // it follows from the program's code
	anchor := reflect.ValueOf(enclosing).UnsafePointer()
	im := &image{codeEnd: uintptr(anchor) + uintptr(sort.Search(largest, func(i int) bool { return runtime.FuncForPC(uintptr(anchor)+uintptr(i)) == nil }))}
	for im.start = im.codeEnd; runtime.FuncForPC(im.start-1) != nil; {
		entry := runtime.FuncForPC(im.start - 1).Entry()
		if name := runtime.FuncForPC(entry).Name(); numberOf(name) != "" {
			im.closures = append(im.closures, function{name, sync.OnceValue(func() code { return im.codeAt(entry) })})
		} else if short, inSDK := strings.CutPrefix(name, sdkPackage); inSDK && stepRunner.MatchString(short) {
			im.stepRunners = append(im.stepRunners, entry)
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
	im.bytes = unsafe.Slice((*byte)(unsafe.Add(anchor, int(im.start-uintptr(anchor)))), end-im.start) //nolint:gosec // see codeAt
	im.stepCallers = sync.OnceValue(im.findStepCallers)
	return im
})

// from returns the bytes of the image from an address on, or nil if that is outside it.
func (im *image) from(address uintptr) []byte {
	if address-im.start >= uintptr(len(im.bytes)) {
		return nil
	}
	return im.bytes[address-im.start:]
}

// body returns the machine code of the function that begins at entry.
func (im *image) body(entry uintptr) []byte {
	size := sort.Search(int(im.codeEnd-entry), func(i int) bool { return runtime.FuncForPC(entry+uintptr(i)).Entry() != entry })
	return im.from(entry)[:size]
}

// word returns the word at an address of the binary, which may be that of a variable. It returns 0 if there is none.
// The pointer checks of -race would end the process when the address leads from the code to a variable.
//
//go:norace
//go:nocheckptr
func (im *image) word(address uintptr) uintptr {
	if address%wordSize != 0 || address-im.codeEnd >= largest {
		return 0
	}
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() { _ = recover() }()
	return *(*uintptr)(unsafe.Add(unsafe.Pointer(&im.bytes[0]), address-im.start)) //nolint:gosec // a fault is recovered
}

// findStepCallers returns the names of the functions outside the SDK that run steps.
func (im *image) findStepCallers() (names []string) {
	if len(im.stepRunners) == 0 {
		return nil
	}
	for at, target := range calls(im.bytes[:im.codeEnd-im.start], im.start) {
		// The entries are in descending order.
		if _, found := slices.BinarySearchFunc(im.stepRunners, target, func(a, b uintptr) int { return int(b - a) }); found {
			names = append(names, runtime.FuncForPC(at).Name())
		}
	}
	return slices.DeleteFunc(names, func(name string) bool { return strings.HasPrefix(name, sdkPackage) })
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
