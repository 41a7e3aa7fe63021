// Package workspace finds the code outside a module's folder that go build compiles with it.
package workspace

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"golang.org/x/mod/modfile"
)

// Workspace is what surrounds a module. Its paths are absolute.
type Workspace struct {
	// File is the go.work that the go command finds, or empty.
	File string
	// Listed says whether File lists the module. If it does not, only GOWORK=off builds the module.
	Listed bool
	// Folders are those of the workspace's modules, and of replace directives.
	Folders []string
}

// Of returns the workspace of the module in a folder.
func Of(module string) (w Workspace, err error) {
	if module, err = filepath.Abs(module); err != nil {
		return w, err
	}
	text, _ := os.ReadFile(filepath.Join(module, "go.mod")) // the compiler reports what is wrong with it
	if file, err := modfile.Parse("go.mod", text, nil); err == nil {
		w.Folders = replacements(module, file.Replace)
	}
	if w.File = find(module); w.File == "" {
		return w, nil
	}
	if text, err = os.ReadFile(w.File); err != nil {
		return w, fmt.Errorf("read the workspace: %w", err)
	}
	file, err := modfile.ParseWork(w.File, text, nil)
	if err != nil {
		return w, fmt.Errorf("read the workspace: %w", err)
	}
	var used []string
	for _, one := range file.Use {
		used = append(used, absolute(filepath.Dir(w.File), one.Path))
	}
	if w.Listed = slices.Contains(used, module); w.Listed {
		w.Folders = slices.Concat(w.Folders, used, replacements(filepath.Dir(w.File), file.Replace))
	}
	return w, nil
}

// Setting returns the variable GOWORK with which the module is built.
func (w Workspace) Setting() string {
	if w.Listed {
		return "GOWORK=" + w.File
	}
	return "GOWORK=off"
}

func find(folder string) string {
	if named := os.Getenv("GOWORK"); named == "off" {
		return ""
	} else if named != "" && named != "auto" {
		return named
	}
	for below := ""; below != folder; below, folder = folder, filepath.Dir(folder) {
		if _, err := os.Stat(filepath.Join(folder, "go.work")); err == nil {
			return filepath.Join(folder, "go.work")
		}
	}
	return ""
}

func replacements(base string, directives []*modfile.Replace) (folders []string) {
	for _, one := range directives {
		if one.New.Version == "" {
			folders = append(folders, absolute(base, one.New.Path))
		}
	}
	return folders
}

func absolute(base, name string) string {
	if filepath.IsAbs(name) {
		return filepath.Clean(name)
	}
	return filepath.Join(base, name)
}
