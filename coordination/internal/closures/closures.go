// Package closures tells whether the name of an anonymous function still stands for the same function in another build.
//
// The SDK names a step after its function, and the compiler numbers the anonymous functions of each function in the order of the
// source: order.func1, order.func2. After an insertion, a removal or a swap, a recorded name can belong to another step.
//
// A Record describes each anonymous function by hashes of its features: its machine code without addresses, the functions that it
// calls, and the constants that it uses. None of them depends on line numbers. An edit changes only some of them, so an edited
// function still resembles its earlier self more than its siblings do.
package closures

import (
	"maps"
	"regexp"
	"runtime/debug"
	"slices"
	"strings"
)

// Record has the sorted features of anonymous functions, by name.
type Record map[string][]uint32

// Inside an anonymous function the number has no prefix, and may follow the names of inlined functions: order.func1.helper.2.
var anonymous = regexp.MustCompile(`\.func\d+((\..+)?\.\d+)?$`)

// IsName reports whether the compiler could have given this name to an anonymous function.
func IsName(name string) bool { return anonymous.MatchString(name) }

// enclosing returns the beginning that a function's name shares with those of its siblings.
func enclosing(name string) string { return name[:strings.LastIndex(name, ".")+1] }

// OfApplication describes the anonymous functions of the main module, and of the packages of the named functions.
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
	for _, name := range functions {
		name, _, _ = strings.Cut(name, "[")
		if last := strings.LastIndex(name, "/") + 1; strings.Contains(name[last:], ".") {
			prefixes[name[:last+strings.Index(name[last:], ".")+1]] = true
		}
	}
	wanted := slices.Collect(maps.Keys(prefixes))
	return describe(func(name string) bool {
		return !strings.HasPrefix(name, library+".") && !strings.HasPrefix(name, library+"/") &&
			slices.ContainsFunc(wanted, func(prefix string) bool { return strings.HasPrefix(name, prefix) })
	})
}

// Around describes the anonymous function of this name and its siblings, as far as this binary has them.
func Around(name string) Record {
	return describe(func(other string) bool { return strings.HasPrefix(other, enclosing(name)) }).around(name)
}

func (r Record) around(name string) Record {
	siblings := Record{}
	for other, features := range r {
		if enclosing(other) == enclosing(name) {
			siblings[other] = features
		}
	}
	return siblings
}

// describe returns the Record of the chosen functions. The features of a function include those of the functions inside it, and
// those of all its instantiations.
func describe(chosen func(name string) bool) Record {
	record := Record{}
	for _, f := range running().closures {
		if !chosen(f.name) {
			continue
		}
		for name := f.name; strings.Contains(name, ".func"); name = strings.TrimSuffix(enclosing(name), ".") {
			if IsName(name) {
				record[name] = append(record[name], f.features()...)
			}
		}
	}
	for name, features := range record {
		slices.Sort(features)
		record[name] = slices.Compact(features)
	}
	return record
}

// Shifted reports whether name may stand for another function in now than it did in then. That is so if a sibling is a better match,
// or an equally good one while the number of siblings has changed.
func Shifted(name string, then, now Record) bool {
	then, now = then.around(name), now.around(name)
	for _, sibling := range slices.AppendSeq(slices.Collect(maps.Keys(then)), maps.Keys(now)) {
		stayed := max(shared(then[name], now[name]), shared(then[sibling], now[sibling]))
		crossed := max(shared(then[name], now[sibling]), shared(then[sibling], now[name]))
		if sibling != name && (crossed > stayed || crossed == stayed && len(then) != len(now)) {
			return true
		}
	}
	return false
}

func shared(a, b []uint32) (count int) {
	for _, feature := range a {
		if _, found := slices.BinarySearch(b, feature); found {
			count++
		}
	}
	return count
}
