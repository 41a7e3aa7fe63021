package release

import (
	"context"
	"os/exec"
	"strings"
)

// history returns each version of a file that git has, the newest first. A folder outside a repository has no history.
func history(ctx context.Context, folder, file string) (versions [][]byte) {
	git := func(args ...string) ([]byte, error) {
		command := exec.CommandContext(ctx, "git", args...)
		command.Dir = folder
		return command.Output()
	}
	commits, _ := git("log", "--full-history", "--format=%H", "--", file)
	for commit := range strings.FieldsSeq(string(commits)) {
		if text, err := git("show", commit+":./"+file); err == nil { // a commit may have deleted it
			versions = append(versions, text)
		}
	}
	return versions
}
