package compat

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

// Module is the import path of the repository's root.
const Module = "github.com/kesita/platform"

// Tree is the source of a release or of the checkout.
type Tree struct {
	// Dir is the root of the source.
	Dir string
	// work holds what is built from it. Its path is the same in every run, so Go's build cache serves it.
	work string
}

// Checkout returns the working tree, with its uncommitted changes.
func Checkout(t testing.TB) Tree {
	t.Helper()
	out, err := Run(t.Context(), ".", "go", "list", "-m", "-f", "{{.Dir}}", Module)
	require.NoError(t, err)
	root := strings.TrimSpace(out)
	// go test caches a result until a file changes that the test process has seen. It cannot see what compilers read.
	require.NoError(t, filepath.WalkDir(root, func(_ string, entry fs.DirEntry, err error) error {
		if err == nil && entry.IsDir() && slices.Contains([]string{".git", ".terraform", "bin"}, entry.Name()) {
			return fs.SkipDir
		}
		return err
	}))
	return Tree{Dir: root, work: filepath.Join(root, "bin", "compat")}
}

// Tree returns the release's source. The first call extracts it from git history into the user's cache folder.
func (r Release) Tree(t testing.TB) Tree {
	t.Helper()
	work := filepath.Join(cacheFolder(t), r.Commit)
	tree, repository := Tree{Dir: filepath.Join(work, "source"), work: work}, Checkout(t).Dir
	require.NoError(t, RequireCommit(t.Context(), repository, r.Commit))
	defer lock(t, tree.Dir)()
	if _, err := os.Stat(tree.Dir); errors.Is(err, fs.ErrNotExist) {
		require.NoError(t, extract(t.Context(), repository, r.Commit, tree.Dir))
	}
	return tree
}

// RequireCommit returns an error that says what to do if the repository's history lacks the commit.
func RequireCommit(ctx context.Context, repository, commit string) error {
	if _, err := Run(ctx, repository, "git", "cat-file", "-e", commit+"^{commit}"); err != nil {
		return fmt.Errorf("the release %.7s is not in this clone's history: in a shallow clone run `git fetch --unshallow`, "+
			"and give actions/checkout `fetch-depth: 0`: %w", commit, err)
	}
	return nil
}

// extract writes a commit's files to dir. The folder appears only when it is complete.
func extract(ctx context.Context, repository, commit, dir string) error {
	partial := dir + ".partial"
	archive := partial + ".tar"
	if err := errors.Join(os.RemoveAll(partial), os.Mkdir(partial, 0o755)); err != nil {
		return err
	}
	if _, err := Run(ctx, repository, "git", "archive", "--output", archive, commit); err != nil {
		return err
	}
	if _, err := Run(ctx, partial, "tar", "-xf", archive); err != nil {
		return err
	}
	return errors.Join(os.Remove(archive), os.Rename(partial, dir))
}

// Read returns the text of a file of the tree.
func (tree Tree) Read(t testing.TB, path string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(tree.Dir, path))
	require.NoError(t, err)
	return string(text)
}

// Program builds cmd/NAME, unless the last build is still current, and returns the path of the binary.
func (tree Tree) Program(t testing.TB, name string) string {
	t.Helper()
	return tree.build(t, "./cmd/"+name, filepath.Join(tree.work, "programs", name))
}

// Tool is Program for the kesita that users add to their own module with `go get -tool`.
func (tree Tree) Tool(t testing.TB) string {
	t.Helper()
	return tree.build(t, "./worker/operator/kesita", filepath.Join(tree.work, "tool", "kesita"))
}

func (tree Tree) build(t testing.TB, source, path string) string {
	t.Helper()
	require.NoError(t, build(t, tree.Dir, "-o", path, source))
	return path
}

// build runs go build in dir. Builds take turns, also across test processes, because concurrent ones would each compile the packages
// that they have in common.
func build(t testing.TB, dir string, args ...string) error {
	t.Helper()
	defer lock(t, filepath.Join(cacheFolder(t), "build"))()
	_, err := Run(t.Context(), dir, "go", append([]string{"build", "-ldflags=-s -w"}, args...)...)
	return err
}

func cacheFolder(t testing.TB) string {
	t.Helper()
	cache, err := os.UserCacheDir()
	require.NoError(t, err)
	return filepath.Join(cache, "kesita", "compat")
}

// lock keeps other tests and processes away from a path until unlock is called. It creates the path's parent folder.
func lock(t testing.TB, path string) (unlock func()) {
	t.Helper()
	require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o755))
	file, err := os.Create(path + ".lock")
	require.NoError(t, err)
	require.NoError(t, syscall.Flock(int(file.Fd()), syscall.LOCK_EX))
	return func() { _ = file.Close() }
}

// Run runs a tool such as go or git in dir and returns its standard output. The error holds all that the tool printed.
func Run(ctx context.Context, dir, tool string, args ...string) (string, error) {
	var stdout, stderr bytes.Buffer
	command := exec.CommandContext(ctx, tool, args...)
	command.Dir, command.Stdout, command.Stderr = dir, &stdout, &stderr
	if err := command.Run(); err != nil {
		return "", fmt.Errorf("%s %s in %s: %w\n%s%s", tool, strings.Join(args, " "), dir, err, &stdout, &stderr)
	}
	return stdout.String(), nil
}

// Files are texts by their path, which has slashes and is relative.
type Files map[string]string

// Write writes the files below dir and returns dir.
func (f Files) Write(t testing.TB, dir string) string {
	t.Helper()
	for name, text := range f {
		path := filepath.Join(dir, name)
		require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o755))
		require.NoError(t, os.WriteFile(path, []byte(text), 0o644))
	}
	return dir
}

// ReadFiles returns all files below dir.
func ReadFiles(t testing.TB, dir string) Files {
	t.Helper()
	root, files := os.DirFS(dir), Files{}
	require.NoError(t, fs.WalkDir(root, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		text, err := fs.ReadFile(root, name)
		files[name] = string(text)
		return err
	}), "read the files of %s", dir)
	return files
}
