// Package report writes the report of a verification, which kesita release signs.
package report

import (
	"encoding/json"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/cmd/kesita/image"
	"github.com/kesita/platform/cmd/kesita/release"
)

const folder = ".release"

// Begin deletes the report of an earlier run, and returns its path. An empty file stands for the default.
func Begin(t *testing.T, file string) string {
	module := moduleOf(t, ".")
	if file == "" {
		require.NotEmpty(t, module, "the test does not run in a Go module: set Report")
		file = filepath.Join(module, folder, "report.json")
	}
	if err := os.Remove(file); err != nil {
		require.ErrorIs(t, err, fs.ErrNotExist, "delete the earlier report")
	}
	if module != "" {
		preventCaching(t, module)
	}
	return file
}

// preventCaching keeps go test from repeating this result without a run. It does not cache a test
// that has opened a file of its module whose modification time is recent, or in the future.
func preventCaching(t *testing.T, module string) {
	marker := filepath.Join(module, folder, "no-test-cache")
	makeFolderOf(t, marker)
	require.NoError(t, os.WriteFile(marker, nil, 0o644))
	require.NoError(t, os.Chtimes(marker, time.Time{}, time.Now().AddDate(0, 0, 1)))
}

// makeFolderOf creates the folder of a file, and hides it from git if it is Kesita's own.
func makeFolderOf(t *testing.T, file string) {
	parent := filepath.Dir(file)
	require.NoError(t, os.MkdirAll(parent, 0o755))
	if filepath.Base(parent) == folder && !has(parent, ".gitignore") {
		require.NoError(t, os.WriteFile(filepath.Join(parent, ".gitignore"), []byte("*\n"), 0o644))
	}
}

// moduleOf returns the root of the Go module that a folder is in, or "".
func moduleOf(t *testing.T, folder string) string {
	folder, err := filepath.Abs(folder)
	require.NoError(t, err)
	for below := ""; below != folder; below, folder = folder, filepath.Dir(folder) {
		if has(folder, "go.mod") {
			return folder
		}
	}
	return ""
}

// applicationOf returns the Go module around a Terraform root in the same repository, or else the root. A go.mod in the root itself is
// that of the staging test.
func applicationOf(t *testing.T, root string) string {
	root, err := filepath.Abs(root)
	require.NoError(t, err)
	for folder := root; !has(folder, ".git") && folder != filepath.Dir(folder); {
		if folder = filepath.Dir(folder); has(folder, "go.mod") {
			return folder
		}
	}
	return root
}

func has(folder, name string) bool {
	_, err := os.Stat(filepath.Join(folder, name))
	return err == nil
}

// Revision returns the commit of the application that a Terraform root deploys.
func Revision(t *testing.T, root string) string {
	source, err := image.ReadSource(t.Context(), applicationOf(t, root), "", "")
	require.NoError(t, err)
	return source.Revision
}

// NotDeployed returns the names of the images that were built and do not run.
func NotDeployed(built, running release.Digests) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(built)), func(name string) bool { return running[name] != "" })
}

// Finish writes the report. If the test fails, even after this call, the report cannot be signed.
func Finish(t *testing.T, file string, seen release.Evidence) {
	seen.Finished = time.Now().UTC()
	Write(t, file, seen)
	t.Cleanup(func() {
		if t.Failed() {
			seen.Passed[t.Name()] = false
			Write(t, file, seen)
		}
	})
	if slices.Contains(slices.Collect(maps.Values(seen.Passed)), false) {
		t.Logf("%s cannot be signed, because a scenario failed or did not run", file)
	} else {
		t.Logf("the report is %s", file)
	}
}

// Write writes a report as it is.
func Write(t *testing.T, file string, seen release.Evidence) {
	text, err := json.MarshalIndent(seen, "", "  ")
	require.NoError(t, err)
	makeFolderOf(t, file)
	require.NoError(t, os.WriteFile(file, text, 0o644))
}
