// Package closures tells whether the name of an anonymous function still stands for the same function in another build.
//
// The SDK names a step after its function, and the compiler numbers the anonymous functions of each function in the order of the
// source: order.func1, order.func2. After an insertion, a removal or a swap, a recorded name can belong to another step.
//
// Two functions are the same if they have the same machine code, apart from addresses, and refer to the same functions, types and
// constants. The package knows only that equality. It cannot tell an edited function from a replaced one.
package closures

import (
	"maps"
	"regexp"
	"runtime/debug"
	"slices"
	"strings"
)

// Record is what a worker stores about the anonymous functions of its build. Under each name it has code.parts, and under
// digestKey and the name it has code.digest.
//
// Workers before schema version 11 read and write only the parts. Theirs include checksums of unrelated bytes.
type Record map[string][]uint32

const digestKey = "="

// has reports whether the function of this name had this code.
func (r Record) has(name string, c code) bool {
	if digest, stored := r[digestKey+name]; stored {
		return slices.Equal(digest, c.digest)
	}
	return len(c.parts) > 0 && !slices.ContainsFunc(c.parts, func(part uint32) bool { return !slices.Contains(r[name], part) })
}

// Inside an anonymous function the number has no prefix, and may follow the names of inlined functions: order.func1.helper.2.
var anonymous = regexp.MustCompile(`\.func\d+((\..+)?\.\d+)?$`)

// numbered also matches helper.1, and the wrappers that the compiler puts inside an anonymous function, such as order.func1.deferwrap1.
var numbered = regexp.MustCompile(`\.(func\d|\d[^/]*$)`)

// IsName reports whether the compiler could have given this name to an anonymous function.
//
// From Go 1.27 on, helper.func1 is called helper.1 where helper is inlined into an anonymous function. Programs choose such names
// for their steps too, so the binary must have that function.
func IsName(name string) bool {
	return anonymous.MatchString(name) ||
		numberOf(name) != "" && slices.ContainsFunc(running().closures, func(f function) bool { return f.name == name })
}

// numberOf returns "1" for both helper.func1 and helper.1. It returns "" for any other name, and for main.init.1.
func numberOf(name string) string {
	number := strings.TrimPrefix(name[len(enclosing(name)):], "func")
	if enclosing(name) == "" || strings.HasSuffix(name, ".init."+number) || strings.Trim(number, "0123456789") != "" {
		return ""
	}
	return number
}

// enclosing returns the beginning that a function's name shares with those of its siblings.
func enclosing(name string) string { return name[:strings.LastIndex(name, ".")+1] }

// OfApplication describes the anonymous functions of the main module, of the packages of the named functions, and of
// the packages that run steps.
func OfApplication(functions []string) Record {
	const library = "github.com/kesita/platform/coordination"
	prefixes := map[string]bool{"main.": true}
	if build, known := debug.ReadBuildInfo(); known {
		// After "go build main.go", and in a workspace, the application's own modules are dependencies without a version.
		for _, module := range append(build.Deps, &build.Main) {
			if module == &build.Main || module.Version == "(devel)" {
				prefixes[module.Path+"."], prefixes[module.Path+"/"] = true, true
			}
		}
	}
	for _, name := range slices.Concat(functions, running().stepCallers()) {
		name, _, _ = strings.Cut(name, "[")
		if last := strings.LastIndex(name, "/") + 1; strings.Contains(name[last:], ".") {
			prefixes[name[:last+strings.Index(name[last:], ".")+1]] = true
		}
	}
	wanted := slices.Collect(maps.Keys(prefixes))
	codes := describe(func(name string) bool {
		return !strings.HasPrefix(name, library+".") && !strings.HasPrefix(name, library+"/") &&
			slices.ContainsFunc(wanted, func(prefix string) bool { return strings.HasPrefix(name, prefix) })
	})
	return recordOf(codes)
}

func recordOf(codes map[string]code) Record {
	record := Record{}
	for name, c := range codes {
		record[name], record[digestKey+name] = c.parts, c.digest
	}
	return record
}

// describe returns the code of the chosen functions. That of a generic function combines all its instantiations.
func describe(chosen func(name string) bool) map[string]code {
	codes := map[string]code{}
	for _, f := range running().closures {
		if !chosen(f.name) {
			continue
		}
		if own, all := f.code(), codes[f.name]; own.digest != nil {
			codes[f.name] = code{union(all.digest, own.digest), union(all.parts, own.parts)}
		}
	}
	return codes
}

func union(a, b []uint32) []uint32 {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(a, b))))
}

// Change is what has become of a recorded function in this binary.
type Change int

// The changes, from the least to the most alarming.
const (
	// Unknown means that the record lacks the function.
	Unknown Change = iota
	// Unchanged means that it has the same code, which no sibling has or had.
	Unchanged
	// Ambiguous means that it has the same code, but so has or had a sibling. They may differ in their variables.
	Ambiguous
	// Edited means that the name has other code, and that the recorded code has not appeared elsewhere.
	Edited
	// Renumbered means that the name has other code, and that the recorded code now has another name.
	Renumbered
)

// Compare returns what has become of a recorded function. name must satisfy IsName.
func (r Record) Compare(name string) Change {
	if r[name] == nil {
		return Unknown
	}
	outermost := name[:numbered.FindStringIndex(name)[0]+1]
	now := describe(func(other string) bool { return strings.HasPrefix(other, outermost) })
	if !r.has(name, now[name]) {
		for other, c := range now {
			if r.has(name, c) && !r.has(other, c) {
				return Renumbered
			}
		}
		return Edited
	}
	for _, other := range slices.AppendSeq(slices.Collect(maps.Keys(r)), maps.Keys(now)) {
		if numberOf(other) != numberOf(name) && enclosing(other) == enclosing(name) && (r.has(other, now[name]) || r.has(name, now[other])) {
			return Ambiguous
		}
	}
	return Unchanged
}
