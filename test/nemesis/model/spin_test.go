//go:build nightly

package model_test

import (
	"bytes"
	"fmt"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination/journal"
)

// exploration is what Spin says of a model after it has seen every reachable state of it, or a counterexample.
type exploration struct {
	// violated is the name of the property that does not hold, or empty.
	violated string
	// unreached are the statements that no run executes, as Spin prints them.
	unreached []string
}

// search is what is looked for, and how the verifier is compiled for it.
type search struct{ compiler, arguments []string }

// everywhere looks for broken properties in all states, endless for runs that never end, and first for what is found
// so soon that an optimising compiler would take longer.
func everywhere() search { return search{[]string{"-O1", "-DSAFETY"}, []string{"-m100000"}} }
func endless() search    { return search{[]string{"-O0", "-DNP"}, []string{"-m100000", "-l"}} }
func first() search      { return search{[]string{"-O0", "-DSAFETY"}, []string{"-m100000"}} }

// explore translates the model, compiles the verifier that Spin writes, and runs it. Nothing is approximated: no bit-state hashing, no hash compaction, no reduction.
func explore(t *testing.T, model string, search search, macros ...string) exploration {
	t.Helper()
	model, err := filepath.Abs(model)
	require.NoError(t, err)
	dir := t.TempDir()
	defines := []string{fmt.Sprintf("-DMAX_ATTEMPTS=%d", journal.MaxAttempts)}
	for _, m := range macros {
		defines = append(defines, "-D"+m)
	}
	command(t, dir, "spin", append(append([]string{"-a"}, defines...), model)...)
	command(t, dir, "gcc", append(slices.Clone(search.compiler), "-DNOREDUCE", "-DMEMLIM=4000", "-o", "pan", "pan.c")...)
	out := command(t, dir, "./pan", search.arguments...)
	require.NotContains(t, out, "max search depth too small")
	require.NotContains(t, out, "out of memory")
	var result exploration
	if match := regexp.MustCompile(`assertion violated +!\((\w+)\)`).FindStringSubmatch(out); match != nil {
		result.violated = match[1]
	}
	require.Equal(t, result.violated != "", number(t, out, `errors: (\d+)`) > 0, out)
	require.Equal(t, result.violated != "", strings.Contains(out, "Search not completed"), out)
	t.Logf("%d states in %s s", number(t, out, `(\d+) states, stored`), regexp.MustCompile(`elapsed time (\S+)`).FindStringSubmatch(out + "elapsed time 0")[1])
	for _, match := range regexp.MustCompile(`(?m)^\t\S+:(\d+, state \d+, ".*")$`).FindAllStringSubmatch(out, -1) {
		result.unreached = append(result.unreached, match[1])
	}
	return result
}

func command(t *testing.T, dir, name string, args ...string) string {
	t.Helper()
	var out bytes.Buffer
	c := exec.CommandContext(t.Context(), name, args...)
	c.Dir, c.Stdout, c.Stderr = dir, &out, &out
	require.NoError(t, c.Run(), "%s: %s", name, out.String())
	return out.String()
}

func number(t *testing.T, out, pattern string) int {
	t.Helper()
	match := regexp.MustCompile(pattern).FindStringSubmatch(out)
	require.NotNil(t, match, "%s: %s", pattern, out)
	n, err := strconv.Atoi(match[1])
	require.NoError(t, err)
	return n
}
