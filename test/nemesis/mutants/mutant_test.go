//go:build integration

package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// Whether each is noticed takes minutes (make mutants). That each could be takes a second, and says at once which patch a change left
// behind.
func TestEachMutantAppliesAndItsTestIsThere(t *testing.T) {
	t.Chdir("../../..")
	all, err := load("test/nemesis/mutants", nil)
	require.NoError(t, err)
	for pkg, mutants := range all {
		files, err := filepath.Glob(filepath.Join(pkg, "*_test.go"))
		require.NoError(t, err)
		var tests strings.Builder
		for _, file := range files {
			text, err := os.ReadFile(file)
			require.NoError(t, err)
			tests.Write(text)
		}
		for _, m := range mutants {
			if err := m.apply(t.Context(), t.TempDir()); err != nil {
				t.Errorf("%s: %v", m.path, err)
			}
			if top, _, _ := strings.Cut(m.test, "/"); !strings.Contains(tests.String(), "\nfunc "+top+"(t *testing.T)") {
				t.Errorf("%s: %s has no test %s", m.path, pkg, top)
			}
		}
	}
}

func TestEachMutantOfSQLReachesThePackageThatEmbedsIt(t *testing.T) {
	t.Chdir("../../..")
	all, err := load("test/nemesis/mutants", nil)
	require.NoError(t, err)
	b, err := newBench(t.TempDir())
	require.NoError(t, err)
	for _, mutants := range all {
		for _, m := range mutants {
			for _, file := range m.files {
				if m.compiled() || isTerraform(file) {
					continue
				}
				pkg := strings.TrimSuffix(filepath.Dir(file), "/sql")
				if b.readers[filepath.Join(b.root, pkg, readerName)] == "" {
					t.Errorf("%s would change nothing: readSQL does not recognise how %s loads its SQL", m.path, pkg)
				}
			}
		}
	}
}
