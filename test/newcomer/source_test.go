//go:build integration

// Package newcomer_test does what a team does in its own repository: it follows the README and docs/add-a-service.md in folders
// outside the checkout, with Kesita from a git repository or a module zip that is made from the working tree.
package newcomer_test

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/mod/module"
	"golang.org/x/mod/zip"
)

const (
	root     = "../.."
	example  = root + "/examples/invoices"
	platform = "github.com/kesita/platform"
)

// shell returns a command line that runs in dir. It does not end with the test's context, which would kill only the shell.
func shell(dir, line string, environ ...string) *exec.Cmd {
	command := exec.CommandContext(context.Background(), "sh", "-ec", line)
	command.Dir = dir
	command.Env = slices.Concat(slices.DeleteFunc(command.Environ(), func(entry string) bool {
		return strings.HasPrefix(entry, "GIT_") // a hook sets GIT_DIR
	}), []string{"GOWORK=off"}, environ)
	return command
}

// run returns the output of a command line that must succeed.
func run(t *testing.T, dir, line string, environ ...string) string {
	t.Helper()
	output, err := shell(dir, line, environ...).CombinedOutput()
	require.NoError(t, err, "%s\n%s", line, output)
	return string(output)
}

// copyTracked copies what git tracks or would track below from, with uncommitted changes, to a new folder.
func copyTracked(t *testing.T, from string) string {
	t.Helper()
	to := t.TempDir()
	for name := range strings.SplitSeq(strings.TrimSuffix(run(t, from, "git ls-files -z -co --exclude-standard"), "\x00"), "\x00") {
		if info, err := os.Lstat(filepath.Join(from, name)); err != nil || !info.Mode().IsRegular() {
			continue // git also lists what was just removed, and a module holds no links
		}
		content, err := os.ReadFile(filepath.Join(from, name))
		require.NoError(t, err)
		write(t, filepath.Join(to, name), string(content))
	}
	return to
}

func write(t *testing.T, path, content string) {
	t.Helper()
	require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o755))
	require.NoError(t, os.WriteFile(path, []byte(content), 0o644))
}

// source is the environment in which the go command finds Kesita.
//
// It has a module cache of its own, so that no version made here is ever found by another run. It asks no server: all other modules
// come from the downloads in the machine's cache.
type source []string

func newSource(t *testing.T, proxies ...string) source {
	t.Helper()
	// This downloads what is missing. It starts without the requirement, as the guide does, so that tidy selects the same versions.
	run(t, copyOfExample(t), "go mod edit -droprequire "+platform+" -replace "+platform+"='"+absolute(t, root)+"' && go mod tidy")
	downloads := "file://" + filepath.Join(strings.TrimSpace(run(t, root, "go env GOMODCACHE")), "cache", "download")
	return source{
		"GOMODCACHE=" + t.TempDir(), "GOPROXY=" + strings.Join(append(proxies, downloads), ","), "GOSUMDB=off", "GONOPROXY=none", "GOTOOLCHAIN=local",
		"GOFLAGS=-modcacherw " + strings.TrimSpace(run(t, root, "go env GOFLAGS")),
	}
}

func absolute(t *testing.T, path string) string {
	t.Helper()
	path, err := filepath.Abs(path)
	require.NoError(t, err)
	return path
}

// fromGit serves Kesita as a git repository with one commit and no tag.
func fromGit(t *testing.T) source {
	t.Helper()
	repository := copyTracked(t, root)
	isolated := []string{"GIT_CONFIG_GLOBAL=" + os.DevNull, "GIT_CONFIG_NOSYSTEM=1"}
	run(t, repository, "git init -q -b main && git add -fA && git -c user.name=test -c user.email=test@example.com commit -qm test", isolated...)
	return slices.Concat(newSource(t), isolated, []string{
		"GONOPROXY=" + platform, "GIT_ALLOW_PROTOCOL=file", "GIT_CONFIG_COUNT=1",
		"GIT_CONFIG_KEY_0=url.file://" + repository + ".insteadOf", "GIT_CONFIG_VALUE_0=https://" + platform,
	})
}

// fromZip serves Kesita as a module proxy does.
func fromZip(t *testing.T) source {
	t.Helper()
	const version = "v0.0.1"
	tree, proxy := copyTracked(t, root), t.TempDir()
	files := filepath.Join(proxy, platform, "@v")
	write(t, filepath.Join(files, "list"), version+"\n")
	write(t, filepath.Join(files, version+".info"), fmt.Sprintf(`{"Version": %q}`, version))
	write(t, filepath.Join(files, version+".mod"), read(t, filepath.Join(tree, "go.mod")))
	archive, err := os.Create(filepath.Join(files, version+".zip"))
	require.NoError(t, err)
	require.NoError(t, zip.CreateFromDir(archive, module.Version{Path: platform, Version: version}, tree))
	require.NoError(t, archive.Close())
	return newSource(t, "file://"+proxy)
}

// get runs the commands that add Kesita to the module in dir.
//
// Then it points the module at the files that they fetched, and later commands use the machine's own cache for the other modules.
// In the private cache, their new paths would have the go command compile all of them again.
func (s source) get(t *testing.T, dir string, commands ...string) {
	t.Helper()
	for _, line := range commands {
		run(t, dir, line, s...)
	}
	fetched := strings.TrimSpace(run(t, dir, "go list -m -f '{{.Dir}}' "+platform, s...))
	require.Contains(t, fetched, strings.TrimPrefix(s[0], "GOMODCACHE="))
	run(t, dir, "go mod edit -replace "+platform+"=./.fetched && ln -s '"+fetched+"' .fetched")
}

// buildWithCheckout points the module in dir at the working tree, which is compiled already. Each fetched copy would be compiled again,
// so only one test shows that the fetched files are enough to build with.
func buildWithCheckout(t *testing.T, dir string) {
	t.Helper()
	run(t, dir, "go mod edit -replace "+platform+"='"+absolute(t, root)+"'")
}

func copyOfExample(t *testing.T) string {
	t.Helper()
	return copyTracked(t, example)
}

func read(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	require.NoError(t, err)
	return string(text)
}
