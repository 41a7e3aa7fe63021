package policy_test

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// run returns the words that a command prints in the repository's root.
func run(t *testing.T, name string, args ...string) []string {
	t.Helper()
	var problems strings.Builder
	command := exec.CommandContext(t.Context(), name, args...)
	command.Dir, command.Stderr = "../../..", &problems
	out, err := command.Output()
	require.NoError(t, err, problems.String())
	return strings.Fields(string(out))
}

// linkedBy returns the packages that the tests of a stage import, directly or not.
func linkedBy(t *testing.T, stage string) []string {
	t.Helper()
	return run(t, "go", append([]string{"list", "-test", "-deps"}, run(t, "bash", "test/stage.sh", "--list", stage)...)...)
}

// The README promises that Go, git and make are enough for make test.
func TestMakeTest_NeedsNoBrowserPoolerOrContainerEngine(t *testing.T) {
	t.Parallel()
	const harness = "github.com/kesita/platform/test/harness/"
	linked := linkedBy(t, "test")
	require.Contains(t, linked, harness+"postgres")
	for _, tool := range []string{harness + "browser", "github.com/chromedp/chromedp", harness + "pooler", harness + "engine"} {
		require.NotContains(t, linked, tool, "move the test that imports it to another stage")
	}
	require.Contains(t, linkedBy(t, "library"), harness+"pooler", "the check no longer recognises the pooler")
	require.Contains(t, linkedBy(t, "commands"), harness+"browser", "the check no longer recognises the browser")
}
