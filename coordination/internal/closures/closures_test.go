package closures_test

import (
	"bytes"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"regexp"
	"runtime"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination/internal/closures"
)

// run builds and runs the test's program, after replacing each match of a pattern in its source.
func run[R any](t *testing.T, records []closures.Record, pattern, replacement string, flags ...string) (result R) {
	t.Helper()
	original, err := filepath.Abs("testdata/program/main.go")
	require.NoError(t, err)
	source, err := os.ReadFile(original)
	require.NoError(t, err)
	require.Regexp(t, pattern, string(source))
	edited, overlay := filepath.Join(t.TempDir(), "main.go"), filepath.Join(t.TempDir(), "overlay.json")
	require.NoError(t, os.WriteFile(edited, regexp.MustCompile(pattern).ReplaceAll(source, []byte(replacement)), 0o600))
	replacements, err := json.Marshal(map[string]any{"Replace": map[string]string{original: edited}})
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(overlay, replacements, 0o600))
	input, err := json.Marshal(records)
	require.NoError(t, err)
	command := exec.CommandContext(t.Context(), "go", append(append([]string{"run", "-overlay", overlay}, flags...), "./testdata/program")...)
	command.Stdin = bytes.NewReader(input)
	out, err := command.CombinedOutput()
	require.NoError(t, err, string(out))
	require.NoError(t, json.Unmarshal(out, &result))
	return result
}

// withoutDigests returns a record as workers before schema version 11 stored it.
func withoutDigests(record closures.Record) closures.Record {
	const unrelated = 7
	earlier := closures.Record{}
	for name, parts := range record {
		if !strings.HasPrefix(name, "=") {
			earlier[name] = append([]uint32{unrelated}, parts...)
		}
	}
	return earlier
}

func TestCompare_KnowsOnlyWhetherTheCodeIsTheSame(t *testing.T) {
	t.Parallel()
	const (
		first, second = `(.*// first\n)`, `(.*// second\n)`
		another       = "\tstep(func() (any, error) { return os.Getwd() })\n"
		// The linker sorts strings by their length, so these become the neighbours of the program's own.
		neighbours = "\tstep(func() (any, error) { return fmt.Println(`b`, `usd`, `mine`, `screen`, `one more text`, 3000, 1.3) })\n"
	)
	then := run[closures.Record](t, nil, first, "$1")
	for _, c := range []struct {
		name, pattern, replacement string
		flags                      []string
		want                       closures.Change
	}{
		{"stripped", first, "$1", []string{"-ldflags=-s -w"}, closures.Unchanged},
		{"with the pointer checks of -race", first, "$1", []string{"-gcflags=.=-d=checkptr"}, closures.Unchanged},
		{"lines and comments added", first, "// a comment\n\nfmt.Fprint(os.Stderr, \"a line\", total)\n$1\n\n", nil, closures.Unchanged},
		{"appended", second, "$1" + another, nil, closures.Unchanged},
		{"sibling replaced", second, neighbours, nil, closures.Unchanged},
		{"body changed", `func\(\) \(any, error\) \{ (.*// first)`, `func() (any, error) { _ = os.Setenv("a", "b"); $1`, nil, closures.Edited},
		{"replaced by a similar one", first + second, "$2" + another, nil, closures.Edited},
		{"inserted", first, another + "$1", nil, closures.Renumbered},
		{"swapped", first + second, "$2$1", nil, closures.Renumbered},
		{"copy inserted", first, "$1$1", nil, closures.Ambiguous},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			changes := run[map[string][]closures.Change](t, []closures.Record{then, withoutDigests(then)}, c.pattern, c.replacement, c.flags...)
			for _, function := range []string{"numbers", "calls", "texts", "arguments", "nested", "generic[...]", "fields", "lookalikes"} {
				assert.Equal(t, []closures.Change{c.want, c.want}, changes["main."+function+".func1"], function)
			}
			for _, function := range []string{"order", "fractions", "boxed", "structs", "clients", "values", "variables"} { // only a digest tells these apart
				assert.Equal(t, c.want, changes["main."+function+".func1"][0], function)
			}
			if runtime.GOARCH == "amd64" { // elsewhere the length of such a string is a guess
				assert.Equal(t, c.want, changes["main.choices.func1"][0], "choices")
			}
			assert.NotContains(t, changes["main.twins.func1"], closures.Unchanged)
		})
	}
}

func TestIsGenerated_TellsTheCompilersNameFromACopy(t *testing.T) {
	t.Parallel()
	name := runtime.FuncForPC(reflect.ValueOf(func() {}).Pointer()).Name()
	require.True(t, closures.IsGenerated(name))
	require.False(t, closures.IsGenerated(strings.Clone(name)))
	require.True(t, closures.IsGenerated(nameInGeneric[int]()))
	require.False(t, closures.IsGenerated("main.generic[...].func1"))
}

func nameInGeneric[T any]() string {
	return runtime.FuncForPC(reflect.ValueOf(func(T) {}).Pointer()).Name()
}
