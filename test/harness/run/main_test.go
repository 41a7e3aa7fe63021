package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestAFailureAndASkippedTestEndWithTheCommandsThatRepeatThem(t *testing.T) {
	failures := filepath.Join(t.TempDir(), "failures")
	t.Setenv("FAILURES", failures)
	var out strings.Builder
	require.Equal(t, 1, run([]string{"-race=false", "./testdata/mixed"}, &out))
	require.Contains(t, out.String(), "a reason")
	require.Contains(t, out.String(), "probe_stalled")
	require.NotContains(t, out.String(), "INFO")
	const repeat = `To repeat it:  go test -count=1 -race=false -run '^TestFails$/^Inside$' ./test/harness/run/testdata/mixed
To repeat it:  go test -count=1 -race=false -run '^TestIsSkipped$' ./test/harness/run/testdata/mixed
`
	require.True(t, strings.HasSuffix(out.String(), repeat), out.String())
	noted, err := os.ReadFile(failures)
	require.NoError(t, err)
	require.Equal(t, repeat, string(noted))
}

func TestARunIsGoodWhenEachTestPassed(t *testing.T) {
	t.Setenv("FAILURES", "")
	var out strings.Builder
	require.Zero(t, run([]string{"-run=TestPasses", "./testdata/mixed"}, &out), out.String())
	require.Equal(t, 1, run([]string{"-run=TestIsNotThere", "./testdata/mixed"}, &out))
	require.Equal(t, 1, run([]string{"./testdata/nowhere"}, &out))
}

func TestAPackageThatTimesOutSaysWhichTestsWereRunning(t *testing.T) {
	t.Setenv("FAILURES", "")
	var out strings.Builder
	require.Equal(t, 1, run([]string{"-timeout=2s", "./testdata/hanging"}, &out))
	require.Contains(t, out.String(), "test timed out after 2s")
	require.Contains(t, out.String(), "TestHangs")
	require.Contains(t, out.String(), "its last words")
}
