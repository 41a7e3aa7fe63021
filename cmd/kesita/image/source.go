package image

import (
	"cmp"
	"context"
	"fmt"
	"os/exec"
	"strconv"
	"strings"
	"time"

	"github.com/kesita/platform/cmd/kesita/internal/workspace"
)

// Source is a source tree and the names that its programs get.
type Source struct {
	// Folder is the root of the module.
	Folder string
	// Version and Revision are what the programs say of themselves.
	Version, Revision string
	// Time is the time of the revision, which all files of an image have.
	Time time.Time
}

// ReadSource asks git for the version and the revision that are not given. The revision is the last commit that changed
// more than the files that a release and terraform init write, so that a commit of digests alone makes no other images; the
// version is what git describe says of it. Other changes that are not committed add -dirty to both. A tree without git is
// (devel), of an unknown revision. The modules of a workspace and of replace directives count too, if they are in the same repository.
func ReadSource(ctx context.Context, folder, version, revision string) (Source, error) {
	git := func(args ...string) (string, error) {
		command := exec.CommandContext(ctx, "git", args...)
		command.Dir = folder
		out, err := command.Output()
		return strings.TrimSpace(string(out)), err
	}
	around, err := workspace.Of(folder)
	if err != nil {
		return Source{}, err
	}
	if around.Listed {
		around.Folders = append(around.Folders, around.File)
	}
	paths := []string{"."}
	for _, other := range around.Folders {
		if _, err := git("ls-files", "--error-unmatch", "--", other); err == nil {
			paths = append(paths, other)
		}
	}
	for _, written := range []string{"release.auto.tfvars.json", "evidence.json", "namespace.json", "trusted-keys.pub", ".terraform.lock.hcl", ".release/**"} {
		paths = append(paths, ":(top,exclude,glob)**/"+written)
	}
	last, err := git(append([]string{"log", "-1", "--format=%H %ct", "--"}, paths...)...)
	if err != nil || last == "" {
		return Source{folder, cmp.Or(version, "(devel)"), cmp.Or(revision, "unknown"), time.Unix(0, 0).UTC()}, ctx.Err()
	}
	commit, stamp, _ := strings.Cut(last, " ")
	seconds, err := strconv.ParseInt(stamp, 10, 64)
	if err != nil {
		return Source{}, fmt.Errorf("read the time of the revision: %w", err)
	}
	changed, err := git(append([]string{"status", "--porcelain", "--untracked-files=no", "--"}, paths...)...)
	if err != nil {
		return Source{}, fmt.Errorf("look for changes: %w", err)
	}
	dirty := ""
	if changed != "" {
		dirty = "-dirty"
	}
	// Without a length of its own an abbreviation grows with the repository, and the digest would change.
	described, err := git("describe", "--tags", "--always", "--abbrev=12", commit)
	if err != nil {
		return Source{}, fmt.Errorf("describe the revision: %w", err)
	}
	return Source{folder, cmp.Or(version, described+dirty), cmp.Or(revision, commit+dirty), time.Unix(seconds, 0).UTC()}, nil
}
