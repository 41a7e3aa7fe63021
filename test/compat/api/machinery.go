package api

import (
	"slices"
	"strings"

	"github.com/kesita/platform/test/compat"
)

// IsMachinery reports whether the importable package with this path is one that applications do not need.
func IsMachinery(path string) bool {
	return !slices.Contains([]string{
		"coordination", "coordination/workflow", "coordination/workflow/workflowtest",
		"worker/app", "worker/dev", "worker/metrics", "worker/metrics/otlp", "worker/migrate", "worker/operator",
	}, strings.TrimPrefix(path, compat.Module+"/"))
}

// NewMachinery returns a line for each package of machinery, and each exported name, method and field in one, that old lacks.
func NewMachinery(old, current API) []string {
	released := machineryNames(old)
	var added []string
	for name := range machineryNames(current) {
		if !released[name] {
			added = append(added, name+" is new")
		}
	}
	slices.Sort(added)
	return added
}

func machineryNames(a API) map[string]bool {
	names, p := map[string]bool{}, &program{imports: map[string]string{}}
	for _, pkg := range a.Packages {
		if !IsMachinery(pkg.Path()) {
			continue
		}
		path := strings.TrimPrefix(pkg.Path(), compat.Module+"/")
		names["package "+path] = true
		for _, name := range pkg.Scope().Names() {
			if object := pkg.Scope().Lookup(name); object.Exported() {
				names[path+"."+name] = true
				p.declaration(object)
			}
		}
	}
	for _, u := range p.uses { // they include each method and field
		names[u.subject] = true
	}
	return names
}
