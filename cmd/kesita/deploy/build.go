package deploy

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/kesita/platform/cmd/kesita/image"
	"github.com/kesita/platform/cmd/kesita/release"
	"github.com/kesita/platform/worker/operator"
)

type releaseBuildCommand struct {
	Source   string   `default:"." type:"path" placeholder:"DIR" help:"Root of the Go module. Default: here."`
	Version  string   `env:"VERSION" help:"What the programs call themselves. Default: the variable VERSION, else what git describe says."`
	Revision string   `env:"REVISION" help:"The commit. Default: git's HEAD."`
	Platform string   `default:"linux/amd64" enum:"linux/amd64,linux/arm64" help:"linux/amd64 or linux/arm64."`
	Out      string   `type:"path" placeholder:"DIR" help:"Folder for the result. Default: .release, which git is told to ignore."`
	Registry string   `placeholder:"HOST" help:"Also push the images to this registry, as release push does."`
	To       string   `type:"path" placeholder:"DIR" help:"Also make the images the release of this Terraform root, such as deploy/staging."`
	Programs []string `arg:"" optional:"" help:"Folders of the module's cmd; for a main package in its root, the last element of the module's path. Default: all."`

	IgnoreDockerfile bool `help:"Do not follow the module's Dockerfile. The image then holds only the static program."`
}

// builtRelease is what build prints, and writes to images.json.
type builtRelease struct {
	Version  string                 `json:"version"`
	Revision string                 `json:"revision"`
	Platform string                 `json:"platform"`
	Images   map[string]image.Built `json:"images"`
}

// Run implements kong's command.
func (c releaseBuildCommand) Run(ctx context.Context, s *operator.Session) error {
	if c.To != "" {
		if err := requireRoot("--to", c.To); err != nil {
			return err
		}
		warnOfOtherPins(s, c.Source, c.To)
	}
	if c.Out == "" {
		c.Out = workFolder
		if err := errors.Join(os.MkdirAll(c.Out, 0o755), os.WriteFile(filepath.Join(c.Out, ".gitignore"), []byte("*\n"), 0o644)); err != nil {
			return operator.Refused(err)
		}
	}
	from, err := image.ReadSource(ctx, c.Source, c.Version, c.Revision)
	if err != nil {
		return err
	}
	if c.Version != "" && c.Version == os.Getenv("VERSION") {
		step(s, "the version comes from the variable VERSION; unset it to take the version from git")
	}
	if err := c.noteDifferences(ctx, s); err != nil {
		return err
	}
	step(s, "compile %s as version %s; the first time takes minutes", shortRevision(from.Revision), from.Version)
	built, err := image.Build(ctx, image.Options{Source: from, Platform: c.Platform, Programs: c.Programs, Folder: c.Out, IgnoreDockerfile: c.IgnoreDockerfile})
	if errors.Is(err, image.ErrNoProgram) {
		return operator.Refused(err)
	} else if err != nil {
		return err
	}
	done := builtRelease{Version: from.Version, Revision: from.Revision, Platform: c.Platform, Images: built}
	if err := done.save(c.Out, c.Source); err != nil {
		return err
	}
	if c.Registry != "" {
		if _, err := done.push(ctx, s, c.Out, c.Registry, nil); err != nil {
			return err
		}
	}
	if c.To != "" {
		if err := done.digests(c.Source).Write(c.To); err != nil {
			return err
		}
		warnIfUnverified(s, c.To, done.digests(c.Source))
	}
	return s.Print(done)
}

func (r builtRelease) save(folder, source string) error {
	return errors.Join(writeJSON(filepath.Join(folder, "images.json"), r), r.digests(source).Write(folder))
}

func (r builtRelease) digests(source string) release.Digests {
	digests := release.Digests{}
	for name, built := range r.Images {
		digests[name] = built.Digest
	}
	if isOwnModule(source) {
		delete(digests, "provider") // the stand-in for a summary provider, which no environment on Azure runs
	}
	return digests
}

// isOwnModule says whether a source tree is Kesita's repository or a fork of it: one that builds this program.
func isOwnModule(source string) bool {
	_, err := os.Stat(filepath.Join(source, "cmd", "kesita"))
	return err == nil
}

func (r builtRelease) WriteText(out io.Writer) {
	_, _ = fmt.Fprintf(out, "version\t%s\nrevision\t%s\n", r.Version, r.Revision)
	for _, name := range slices.Sorted(maps.Keys(r.Images)) {
		_, _ = fmt.Fprintf(out, "%s\t%s\n", name, r.Images[name].Digest)
	}
}
