package deploy

import (
	"context"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/kesita/platform/cmd/kesita/internal/workspace"
	"github.com/kesita/platform/worker/operator"
)

// noteDifferences says in what the images will differ from what go build makes in the same folder.
func (c releaseBuildCommand) noteDifferences(ctx context.Context, s *operator.Session) error {
	const otherwise = "build the image yourself, and use kesita release stage"
	step(s, "an image holds only the program, built with the tag production and without cgo; for other files, use go:embed, or %s", otherwise)
	around, err := workspace.Of(c.Source)
	switch {
	case err != nil:
		return err
	case around.Listed:
		step(s, "the code comes from the workspace %s; set GOWORK=off to build without it", around.File)
	case around.File != "":
		step(s, "the workspace %s does not list this module, and is ignored", around.File)
	}
	for _, variable := range []string{"GOFLAGS", "GOEXPERIMENT", "GOAMD64", "GOARM64", "GOFIPS140"} {
		if os.Getenv(variable) != "" {
			step(s, "warning: %s is ignored, so that every machine builds the same image; if the program needs it, %s", variable, otherwise)
		}
	}
	if packages := c.packagesWithCgo(ctx, around); len(packages) > 0 {
		step(s, "warning: the files that use cgo are left out of %s; if the program needs them, %s", strings.Join(packages, ", "), otherwise)
	}
	return nil
}

// packagesWithCgo matters because some packages, such as drivers for SQLite, compile without cgo and then fail when they are used.
func (c releaseBuildCommand) packagesWithCgo(ctx context.Context, around workspace.Workspace) []string {
	var mains []string
	for _, program := range c.Programs {
		if exists(filepath.Join(c.Source, "cmd", program)) {
			mains = append(mains, "./cmd/"+program)
		} else {
			mains = append(mains, ".")
		}
	}
	if len(mains) == 0 {
		mains = []string{".", "./cmd/..."}
	}
	const withCgo = "{{if and .CgoFiles (not .Standard)}}{{.ImportPath}}{{end}}"
	list := exec.CommandContext(ctx, "go", slices.Concat([]string{"list", "-e", "-deps", "-buildvcs=false", "-tags=production", "-f", withCgo}, mains)...)
	list.Dir = c.Source
	list.Env = append(list.Environ(), "CGO_ENABLED=1", "GOOS=linux", "GOARCH="+path.Base(c.Platform), "GOFLAGS=", "GOTOOLCHAIN=auto", around.Setting())
	listed, _ := list.Output() // the build reports what is wrong with the module
	return strings.Fields(string(listed))
}
