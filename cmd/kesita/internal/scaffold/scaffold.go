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
	"github.com/kesita/platform/cmd/kesita/internal/workspace"
)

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
	around, err := workspace.Of(root)
	if err != nil {
		return Result{}, err
	}
	// release build follows only a Dockerfile that has this line.
	recipe, err := os.ReadFile(filepath.Join(root, "Dockerfile"))
	ownImage := values.Image != "" || err == nil && !bytes.Contains(recipe, []byte("COPY --from=build /image /"))
	if err := values.check(programs); err != nil {
		return Result{}, err
	}
	values.Program, values.Secret = values.program(programs), slices.Compact(slices.Sorted(slices.Values(values.Secret)))
	d := deployment{Values: values, Kesita: kesita, Service: values.service(), ownImage: ownImage, inWorkspace: around.File != ""}
	d.Folder = folderOf(root, d.Name())
	files, err := d.render()
	if err != nil {
		return Result{}, err
	}
	staging := d.environment("staging")
	next := slices.Concat(
		[]string{"go -C " + staging.Root + " mod tidy", "export TF_VAR_secrets='" + staging.SecretValues() + "'"},
		d.BuildCommands(values.Registry, "$(git rev-parse HEAD)"),
		[]string{"terraform -chdir=" + staging.Root + " init", "terraform -chdir=" + staging.Root + " apply"},
	)
	return Result{Files: slices.Sorted(maps.Keys(files)), Next: next, Warnings: d.findObstacles(root)}, create(root, files)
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
func (d deployment) findObstacles(root string) []string {
	warnings := []string{}
	switch {
	case d.Adopted != "" && !sourceContains(root, ".HandleCommands("):
		warnings = append(warnings, "call operator.HandleCommands first in main, or the image cannot run the migration and the console")
	case d.Schema != "" && !sourceContains(root, "operator.Commands("):
		warnings = append(warnings, "set Commands of your app.Service to operator.Commands(), or the image cannot run the console")
	}
	if _, err := os.Lstat(filepath.Join(root, ".git")); err != nil {
		warnings = append(warnings, "this folder is not the root of a git repository. GitHub finds "+d.workflowFile()+" only there; if you move it, adjust its paths")
	}
	if d.Folder != firstFolder {
		warnings = append(warnings, firstFolder+" has another application, so give release key and release promote --production "+d.Folder+"/production")
	}
	if d.Folder != firstFolder && d.ownImage {
		warnings = append(warnings, "check that docker build, here and in "+d.workflowFile()+", uses the Dockerfile of this application")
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
