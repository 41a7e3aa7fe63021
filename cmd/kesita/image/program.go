package image

import (
	"errors"
	"fmt"
	"go/build"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/mod/modfile"
	"golang.org/x/mod/module"

	"github.com/kesita/platform/cmd/kesita/internal/oci"
)

// ErrNoProgram says that a name is not that of a program which can become an image.
var ErrNoProgram = errors.New("no program")

// checkName refuses a name that no repository can have. Such a name could also lead out of the folder of a build.
func checkName(program string) error {
	if !oci.IsName(program) {
		return fmt.Errorf("%w %q: the name of an image has lower-case letters and digits, with '-', '_' or '.' between them", ErrNoProgram, program)
	}
	return nil
}

// ProgramsOf returns the sorted names of the programs of the module in a folder, as Options.Programs takes them.
func ProgramsOf(folder string) ([]string, error) {
	all, err := findPrograms(folder)
	return slices.Sorted(maps.Keys(all)), err
}

// choosePrograms returns the main packages of the named programs of a module, by name; of all its programs if none is named.
func choosePrograms(folder string, names []string) (map[string]string, error) {
	all, err := findPrograms(folder)
	if err != nil {
		return nil, err
	}
	known := slices.Sorted(maps.Keys(all))
	hint := "write one of " + strings.Join(known, ", ")
	if len(all) == 0 {
		hint = "it must be a main package in the root of a Go module, or in a folder of its cmd; for any other, build the image yourself, and use kesita release stage"
	}
	if len(names) == 0 {
		names = known
	}
	if len(names) == 0 {
		return nil, fmt.Errorf("%w in %s: %s", ErrNoProgram, folder, hint)
	}
	chosen := map[string]string{}
	var faults []error
	for _, name := range names {
		if chosen[name] = all[name]; all[name] == "" {
			faults = append(faults, fmt.Errorf("%w %q: %s", ErrNoProgram, name, hint))
		} else {
			faults = append(faults, checkName(name))
		}
	}
	return chosen, errors.Join(faults...)
}

// findPrograms returns the main packages in the root of a module and in the folders of its cmd, as go build takes them, by name.
func findPrograms(folder string) (map[string]string, error) {
	found := map[string]string{}
	text, err := os.ReadFile(filepath.Join(folder, "go.mod"))
	if errors.Is(err, fs.ErrNotExist) {
		return found, nil
	} else if err != nil {
		return nil, fmt.Errorf("read the module: %w", err)
	}
	if isMain(folder) {
		withoutVersion, _, _ := module.SplitPathVersion(modfile.ModulePath(text))
		found[strings.ToLower(path.Base(withoutVersion))] = "."
	}
	entries, err := os.ReadDir(filepath.Join(folder, "cmd"))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("list the programs: %w", err)
	}
	for _, entry := range entries {
		if isMain(filepath.Join(folder, "cmd", entry.Name())) {
			found[entry.Name()] = "./cmd/" + entry.Name()
		}
	}
	return found, nil
}

// isMain says whether a folder holds a main package on Linux, which is where an image runs.
func isMain(folder string) bool {
	linux := build.Default
	linux.GOOS = "linux"
	found, _ := linux.ImportDir(folder, 0) // the compiler reports what is wrong with a program
	return found.IsCommand() && len(found.GoFiles) > 0
}
