// Package scaffold writes the files of kesita init: the Terraform roots of staging and production, the staging test and a GitHub
// workflow. The folders deploy of the examples are its output.
package scaffold

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/kesita/platform/cmd/kesita/image"
)

const workflowFile = ".github/workflows/kesita.yml"

// Result is what Write has done.
type Result struct {
	// Files are relative to the module's root.
	Files []string `json:"files"`
	// Next are the commands that deploy staging.
	Next     []string `json:"next"`
	Warnings []string `json:"warnings"`
}

// Write writes the deployment of the Go module in the folder root. It writes nothing if a value is missing, or if one of the files
// exists with other content. A run that was interrupted can therefore be repeated.
func Write(root string, values Values) (Result, error) {
	kesita, err := readPin(root)
	if err != nil {
		return Result{}, err
	}
	programs, err := image.ProgramsOf(root)
	if err != nil {
		return Result{}, err
	}
	if err := values.check(programs); err != nil {
		return Result{}, err
	}
	values.Program, values.Secret = values.program(programs), slices.Compact(slices.Sorted(slices.Values(values.Secret)))
	d := deployment{Values: values, Kesita: kesita, Service: values.service(), Build: "go tool kesita release build " + values.Program}
	warnings := findObstacles(root, values)
	if recipe, err := os.ReadFile(filepath.Join(root, "Dockerfile")); err == nil && !bytes.Contains(recipe, []byte("${IMAGE}")) {
		d.Build += " --ignore-dockerfile"
		warnings = append(warnings, "your Dockerfile needs a container engine, so build with --ignore-dockerfile. The image then holds only the static program")
	}
	files, err := d.render()
	if err != nil {
		return Result{}, err
	}
	next := []string{
		"export TF_VAR_secrets='" + d.environment("staging").SecretValues() + "'",
		d.Build + " --registry " + values.Registry + " --to deploy/staging", "terraform -chdir=deploy/staging init", "terraform -chdir=deploy/staging apply",
	}
	return Result{Files: slices.Sorted(maps.Keys(files)), Next: next, Warnings: warnings}, create(root, files)
}

func create(root string, files map[string][]byte) error {
	var missing, different []string
	for _, name := range slices.Sorted(maps.Keys(files)) {
		if _, err := os.Lstat(filepath.Join(root, name)); errors.Is(err, fs.ErrNotExist) {
			missing = append(missing, name)
		} else if present, _ := os.ReadFile(filepath.Join(root, name)); !bytes.Equal(present, files[name]) {
			different = append(different, name)
		}
	}
	if err := listError("nothing was written. Edit these files yourself, or move them away", different); err != nil {
		return err
	}
	for _, name := range missing {
		file := filepath.Join(root, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o755), os.WriteFile(file, files[name], 0o644)); err != nil {
			return fmt.Errorf("write %s: %w", name, err)
		}
	}
	return nil
}

// findObstacles returns what the team must still change in its repository.
func findObstacles(root string, values Values) []string {
	warnings := []string{}
	switch {
	case values.Adopted != "" && !sourceContains(root, ".HandleCommands("):
		warnings = append(warnings, "call operator.HandleCommands first in main, or the image cannot run the migration and the console")
	case values.Schema != "" && !sourceContains(root, "operator.Commands("):
		warnings = append(warnings, "set Commands of your app.Service to operator.Commands(), or the image cannot run the console")
	}
	if _, err := os.Lstat(filepath.Join(root, ".git")); err != nil {
		warnings = append(warnings, "this folder is not the root of a git repository. GitHub finds "+workflowFile+" only there; if you move it, adjust its paths")
	}
	return warnings
}

// sourceContains reports whether one of a module's own Go files contains a text.
func sourceContains(root, text string) (found bool) {
	_ = fs.WalkDir(os.DirFS(root), ".", func(name string, entry fs.DirEntry, err error) error { // what cannot be read does not contain it
		switch {
		case err != nil || found:
			return fs.SkipDir
		case entry.IsDir() && name != "." && (entry.Name() == "vendor" || strings.HasPrefix(entry.Name(), ".")):
			return fs.SkipDir
		case strings.HasSuffix(name, ".go"):
			source, _ := os.ReadFile(filepath.Join(root, name))
			found = bytes.Contains(source, []byte(text))
		}
		return nil
	})
	return found
}
