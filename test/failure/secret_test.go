//go:build integration

package failure_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
	"github.com/kesita/platform/test/harness/leak"
)

// Every worker process of these suites has planted secrets and inputs and is searched for them when it ends (see
// harness.Start). Here are the ways on which an input comes nearest to the log: a workflow's own error, a message of the
// server that quotes a value, in the SDK's words too, and a panic. A panic tells where it happened, and is no outcome.
func TestNoInputReachesTheLogByAnErrorOrAPanic(t *testing.T) {
	share(t)
	d := fixture.Copy(t)
	o := harness.Watch(t, d)
	first := harness.Start(t, environment(d))
	executor := first.AwaitReady(t)
	harness.Submit(t, d, "orders", "shop.fail", "fails")
	o.Open(t, "fails")
	o.AwaitStatus(t, "ERROR", "fails")
	fault := harness.AtOutcome("quoted", "22000", 2) // the write in the batch, and then the SDK's
	fault.Message = leak.Secret()
	harness.Inject(t, d, fault)
	harness.Submit(t, d, "orders", "shop.sleep", "quoted")
	first.AwaitLine(t, "workflow_execution", "sdk")
	first.AwaitLine(t, "workflow_stray", "outcome_lost")
	o.AwaitStatus(t, "SUCCESS", "quoted")

	harness.Submit(t, d, "orders", "shop.panic", "panics")
	line := first.AwaitLine(t, "workflow_execution", "workflow_panicked")
	require.Equal(t, []string{executor, "panics"}, []string{line.ExecutorID, line.WorkflowID})
	require.Contains(t, line.Text, `"step":"panic","panic":"string","stack":["main.shop.panic.func1:`)
	o.AwaitStatus(t, "MAX_RECOVERY_ATTEMPTS_EXCEEDED", "panics")
	require.Equal(t, "0", o.Steps(t, "panics"))
	first.MustStopCleanly(t)
}
