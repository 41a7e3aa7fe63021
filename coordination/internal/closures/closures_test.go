package closures_test

import (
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

// recordOf builds and runs the test's program, after replacing each match of a pattern in its source.
func recordOf(t *testing.T, pattern, replacement string, flags ...string) (record closures.Record) {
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
	out, err := exec.CommandContext(t.Context(), "go", append(append([]string{"run", "-overlay", overlay}, flags...), "./testdata/program")...).CombinedOutput()
	require.NoError(t, err, string(out))
	require.NoError(t, json.Unmarshal(out, &record))
	return record
}

func TestShifted_TellsMovedFunctionsFromHarmlessEdits(t *testing.T) {
	t.Parallel()
	const (
		first, second = `(.*// first\n)`, `(.*// second\n)`
		another       = "\tstep(func() (any, error) { return os.Getwd() })\n"
	)
	then := recordOf(t, first, "$1")
	for _, c := range []struct {
		name, pattern, replacement string
		flags                      []string
		shifted                    bool
	}{
		{"stripped", first, "$1", []string{"-ldflags=-s -w"}, false},
		{"lines and comments added", first, "// a comment\n\nfmt.Fprint(os.Stderr, \"a line\", total)\n$1\n\n", nil, false},
		{"inlined function changed", `strings.ToUpper\(text\)`, `strings.Repeat(text, 3)`, nil, false},
		{"body changed", `\{ (.*// first)`, `{ _ = os.Setenv("a", "b"); $1`, nil, false},
		{"appended", second, "$1" + another, nil, false},
		{"inserted", first, another + "$1", nil, true},
		{"copy inserted", first, "$1$1", nil, true},
		{"removed", first, "", nil, true},
		{"swapped", first + second, "$2$1", nil, true},
		{"first removed and another appended", first + second, "$2" + another, nil, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			now := recordOf(t, c.pattern, c.replacement, c.flags...)
			for _, function := range []string{"numbers", "calls", "texts", "arguments", "nested", "generic[...]"} {
				name := "main." + function + ".func1"
				require.Contains(t, then, name)
				assert.Equal(t, c.shifted, closures.Shifted(name, then, now), name)
			}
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
