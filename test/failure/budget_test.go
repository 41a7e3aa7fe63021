//go:build integration

package failure_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
)

// In production's timing a step uses its budget up and does not hear its cancellation. After the time to cooperate
// its process ends by force, with the line that names workflow and executor, and nothing of it is checkpointed, no timeout
// either; the lease is left to expire, and a peer starts the step again.
func TestAStepThatIgnoresItsProductionBudgetEndsItsProcess(t *testing.T) {
	wait(t)
	p := production()
	d := fixture.Copy(t)
	o := harness.Watch(t, d)
	first := harness.Start(t, p.environment(d))
	lost := first.AwaitReady(t)
	harness.Submit(t, d, "orders", "shop.stubborn", "a")
	o.AwaitOrder(t, "run/a/stubborn")
	began := time.Now()
	require.Equal(t, coordination.ExitRestart, first.ExitCode(t))
	took := time.Since(began)
	require.Greater(t, took, p.StepSettle) // it began before its row was seen, but its five seconds come on top
	require.Less(t, took, p.StepSettle+p.StepCooperate+p.ForcedExit+allowance)
	line := first.AwaitLine(t, "executor_watchdog", "step_over_budget")
	require.Equal(t, []string{lost, "a"}, []string{line.ExecutorID, line.WorkflowID})
	require.Len(t, watchdogLines(first), 1)
	require.Equal(t, []string{"PENDING", "0", "active"}, []string{o.Status(t, "a"), o.Steps(t, "a"), o.Lease(t, lost)})
	o.Open(t, "a")
	second := harness.Start(t, p.environment(d))
	heir := second.AwaitReady(t)
	o.AwaitStatus(t, "SUCCESS", "a")
	require.Equal(t, heir+"/2", o.Order(t, "run/a/stubborn"))
	second.MustStopCleanly(t)
}
