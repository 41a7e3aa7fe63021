package api_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/compat"
	"github.com/kesita/platform/test/compat/api"
)

// A listing of packages shows only that sentence.
func TestMachinery_SaysSoInItsFirstSentence(t *testing.T) {
	t.Parallel()
	dir, args := compat.Checkout(t).Dir, []string{"list", "-f", "{{.ImportPath}} {{.Doc}}"}
	for _, pkg := range load(t, dir).Packages {
		args = append(args, pkg.Path())
	}
	listed, err := compat.Run(t.Context(), dir, "go", args...)
	require.NoError(t, err)
	require.NotEmpty(t, listed)
	const words = "applications do not need it"
	for line := range strings.Lines(listed) {
		path, sentence, _ := strings.Cut(line, " ")
		if api.IsMachinery(path) {
			assert.Contains(t, sentence, words, path)
		} else {
			assert.NotContains(t, sentence, words, path)
		}
	}
}

func TestMachinery_GainsNoNameWithoutAReason(t *testing.T) {
	t.Parallel()
	newest := compat.Releases(t, compat.Machinery)[0]
	newest.Refuse(t, compat.Machinery, api.NewMachinery(load(t, newest.Tree(t).Dir), load(t, compat.Checkout(t).Dir)))
}

func TestMachinery_PlantedNamesAreFound(t *testing.T) {
	t.Parallel()
	const (
		module = "module " + compat.Module + "\ngo 1.26\n"
		before = "package p; type T struct{ A int }; type I interface{ M() }; func (T) M() {}"
		after  = "package p; type T struct{ A, B, c int }; type I interface{ M(); N() }; func (T) M() {}; func (*T) N() {}; func (T) o() {};" +
			"const C = 1; var V int; func F() {}; func g() {}"
	)
	old := compat.Files{"go.mod": module, "parts/p.go": before, "same/p.go": before, "worker/app/p.go": before}
	current := compat.Files{
		"go.mod": module, "parts/p.go": after, "same/p.go": before, "worker/app/p.go": after, "fresh/p.go": "package p", "internal/fresh/p.go": after,
	}
	require.Equal(t, []string{
		"package fresh is new", "parts.C is new", "parts.F is new", "parts.I.N is new", "parts.T.B is new", "parts.T.N is new", "parts.V is new",
	}, api.NewMachinery(load(t, old.Write(t, t.TempDir())), load(t, current.Write(t, t.TempDir()))))
}
