//go:build integration

package api_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/compat"
	"github.com/kesita/platform/test/compat/api"
)

func TestGoAPI_KeepsAllThatAReleaseExported(t *testing.T) {
	t.Parallel()
	compat.ForEach(t, compat.API, func(t *testing.T, r compat.Release) {
		r.Refuse(t, compat.API, breaks(t, r.Tree(t).Dir, compat.Checkout(t).Dir))
	})
}

func load(t *testing.T, dir string) api.API {
	loaded, err := api.Load(t.Context(), dir)
	require.NoError(t, err)
	require.NotEmpty(t, loaded.Packages)
	return loaded
}

func breaks(t *testing.T, oldDir, currentDir string) []string {
	found, err := api.Breaks(load(t, oldDir), load(t, currentDir))
	require.NoError(t, err)
	return found
}

func TestGoAPI_PlantedChangesAreJudged(t *testing.T) {
	t.Parallel()
	const (
		options = "type T struct{ A int }; func (T) M(int) {}; func F(T) []*T { return nil }"
		alias   = "type T = moved.U; func F(T) []*T { return nil }"
		kind    = "type T string; const C T = `c`"
		store   = "type T interface{ M() }"
	)
	// Each case is a package. moved is the source of a new package beside it, and want the name that must be reported.
	cases := map[string]struct{ old, current, moved, want string }{
		"added":          {old: "func F() {}", current: "func F() {}; func G() {}"},
		"removed":        {old: "func F() {}", current: "func G() {}", want: "F"},
		"variadic":       {old: "func F() {}", current: "func F(...int) {}", want: "F"},
		"constant":       {old: "const C = 1", current: "const C = 2", want: "C"},
		"typed":          {old: "const C = 1", current: "const C int = 1", want: "C"},
		"underlying":     {old: "type T int", current: "type T string", want: "T"},
		"widened":        {old: store, current: "type T interface{ M(); N() }", want: "T"},
		"incomparable":   {old: "type T struct{}", current: "type T struct{ a []int }", want: "T"},
		"constraint":     {old: "func F[P any](P) {}", current: "func F[P comparable](P) {}", want: "F"},
		"unspellable":    {old: "type u int; func F(u) {}", current: "type u int; func F(u, int) {}", want: "F"},
		"tag":            {old: "type T struct{ A int `json:\"a\"` }", current: "type T struct{ A int `json:\"b\"` }", want: "T.A"},
		"newtag":         {old: "type T struct{ A int }", current: "type T struct{ A int `json:\"b\"` }", want: "T.A"},
		"copied":         {old: options, current: "type T struct{ A int }; func (T) M(int) {}; func F(moved.T) []*T { return nil }", moved: options, want: "F"},
		"moved":          {old: options, current: alias, moved: "type U struct{ A, B int }; func (U) M(int) {}"},
		"movedgeneric":   {old: "type T[P any] struct{ A P }; func (*T[Q]) M(Q) {}", current: "type T[P any] = moved.T[P]", moved: "type T[P any] struct{ A P }; func (*T[Q]) M(Q) {}"},
		"movedkind":      {old: kind, current: "type T = moved.T; const C = moved.C", moved: kind},
		"movedinterface": {old: store, current: "type T = moved.T", moved: store},
		"movedfield":     {old: options, current: alias, moved: "type U struct{ A string }; func (U) M(int) {}", want: "T.A"},
		"movedembedded":  {old: options, current: alias, moved: "type E struct{ A int }; type U struct{ E }; func (U) M(int) {}", want: "T.A"},
		"movedmethod":    {old: options, current: alias, moved: "type U struct{ A int }", want: "T.M"},
		"movedreceiver":  {old: options, current: alias, moved: "type U struct{ A int }; func (*U) M(int) {}", want: "T.M"},
		"movedslice":     {old: options, current: alias, moved: "type U struct{ A int; b []int }; func (U) M(int) {}", want: "T"},
		"movedvalue":     {old: kind, current: "type T = moved.T; const C T = `d`", moved: kind, want: "C"},
		"movedwidened":   {old: store, current: "type T = moved.T", moved: "type T interface{ M(); N() }", want: "T"},
	}
	module := "module " + compat.Module + "\ngo 1.26\n"
	old := compat.Files{"go.mod": module, "gone/p.go": "package p", "internal/gone/p.go": "package p", "test/gone/p.go": "package p"}
	current := compat.Files{"go.mod": module}
	for name, c := range cases {
		old[name+"/p.go"], current[name+"/p.go"] = "package p;"+c.old, "package p;"+c.current
		if c.moved != "" {
			current[name+"/internal/moved/p.go"] = "package moved;" + c.moved
			current[name+"/p.go"] = `package p; import "` + compat.Module + "/" + name + `/internal/moved";` + c.current
		}
	}
	found := breaks(t, old.Write(t, t.TempDir()), current.Write(t, t.TempDir()))
	starting := func(prefix string) []string {
		return slices.DeleteFunc(slices.Clone(found), func(line string) bool { return !strings.HasPrefix(line, prefix) })
	}
	require.Equal(t, []string{"package gone: removed"}, starting("package "))
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			if c.want == "" {
				require.Empty(t, starting(name+"."))
			} else {
				require.NotEmpty(t, starting(name+"."+c.want+": "), "found: %q", starting(name+"."))
			}
		})
	}
}
