package compat

import (
	"maps"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// Workspace is a user's code beside a tree. Its packages have the import paths that they would have inside the tree.
type Workspace struct {
	// Dir is the root of the user's files.
	Dir string
	bin string
}

// Workspace writes a user's files into a Go workspace that uses the tree. The tree is neither copied nor changed, so its packages
// come from the build cache. The name must be unique among tests that run at the same time.
func (tree Tree) Workspace(t testing.TB, name string, files Files) Workspace {
	t.Helper()
	root := filepath.Join(tree.work, name)
	t.Cleanup(lock(t, root))
	w := Workspace{Dir: filepath.Join(root, "source"), bin: filepath.Join(root, "programs")}
	language := regexp.MustCompile(`(?m)^go .*\n`).FindString(tree.Read(t, "go.mod"))
	all, uses := maps.Clone(files), []string{`use "` + tree.Dir + `"`}
	for _, file := range slices.Sorted(maps.Keys(files)) {
		if folder := path.Dir(file); path.Ext(file) == ".go" && all[folder+"/go.mod"] == "" {
			all[folder+"/go.mod"] = "module " + Module + "/" + folder + "\n" + language
			uses = append(uses, "use ./"+folder)
		}
	}
	all["go.work"] = language + strings.Join(uses, "\n") + "\n"
	require.NoError(t, os.RemoveAll(w.Dir))
	all.Write(t, w.Dir)
	return w
}

// Build builds cmd/NAME with the given flags of go build. It returns the path of the binary, or what the compiler said.
func (w Workspace) Build(t testing.TB, name string, flags ...string) (string, error) {
	t.Helper()
	binary := filepath.Join(w.bin, name)
	return binary, build(t, w.Dir, slices.Concat([]string{"-o", binary}, flags, []string{"./cmd/" + name})...)
}

// Program is Build for a program that must compile.
func (w Workspace) Program(t testing.TB, name string) string {
	t.Helper()
	binary, err := w.Build(t, name)
	require.NoError(t, err)
	return binary
}
