//go:build integration

package failure_test

import (
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
)

// One business queue of one process stands still - its claims fail, or are retried without an end, or contend
// without an end - while its probe, its renewals and its other queue are well. The process ends with the status that asks
// for a fresh one, names the queue, what waits in it, what it had room for and for how long; and the fresh one listens
// again.
func TestAStalledQueueEndsItsProcessAndAFreshOneListensAgain(t *testing.T) {
	t.Parallel()
	for name, code := range map[string]string{
		"WhenItsClaimsFail":              "57014",
		"WhenItsClaimsAreRetriedForEver": "08006",
		"WhenItsClaimsContendForEver":    "55P03",
	} {
		t.Run(name, func(t *testing.T) {
			share(t)
			stalledQueueEndsItsProcess(t, fifth(), code)
		})
	}
	t.Run("InProduction", func(t *testing.T) {
		wait(t)
		stalledQueueEndsItsProcess(t, production(), "57014")
	})
}

func stalledQueueEndsItsProcess(t *testing.T, p profile, code string) {
	d := fixture.Copy(t)
	o := harness.Watch(t, d)
	stalled := harness.Start(t, p.environment(d, "QUEUE_CONCURRENCY=5"))
	executor := stalled.AwaitReady(t)
	harness.Inject(t, d, harness.Fault{
		Table: "dbos.workflow_status", On: "update", Code: code,
		When: "new.queue_name = 'orders' and new.status = 'PENDING' and new.executor_id = '" + executor + "'",
	})
	for _, id := range about("stuck", 3) {
		harness.Submit(t, d, "orders", "shop.parent", id)
	}
	harness.Submit(t, d, "children", "shop.sleep", "well")
	o.AwaitStatus(t, "SUCCESS", "well")
	require.Equal(t, coordination.ExitRestart, stalled.ExitCode(t))

	var said struct {
		Queue    string
		Backlog  int
		Capacity int
		Since    int64 `json:"since_last_claim_ms"`
	}
	line := stalled.AwaitLine(t, "executor_watchdog", "queue_stalled")
	require.NoError(t, json.Unmarshal([]byte(line.Text), &said))
	require.Equal(t, []any{"orders", 3, 5}, []any{said.Queue, said.Backlog, said.Capacity})
	require.Greater(t, said.Since, p.BacklogStall(0).Milliseconds())
	require.Equal(t, 1, count([]*harness.Worker{stalled}, "executor_watchdog", "queue_stalled"))
	require.Zero(t, count([]*harness.Worker{stalled}, "executor_watchdog", "probe_stalled"))

	fresh := harness.Start(t, p.environment(d))
	fresh.AwaitReady(t)
	for _, id := range about("stuck", 3) {
		o.AwaitStatus(t, "SUCCESS", id)
	}
	fresh.MustStopCleanly(t)
}

// The SDK's own queue, where recovered direct workflows wait, is watched like any other, although no table lists it.
func TestAStalledInternalQueueEndsItsProcessToo(t *testing.T) {
	share(t)
	d := fixture.Copy(t)
	o := harness.Watch(t, d)
	stalled := harness.Start(t, environment(d))
	executor := stalled.AwaitReady(t)
	harness.Inject(t, d, harness.Fault{
		Table: "dbos.workflow_status", On: "update", Code: "57014",
		When: "new.queue_name = '" + journal.InternalQueue + "' and new.status = 'PENDING' and new.executor_id = '" + executor + "'",
	})
	harness.Submit(t, d, "nobody", "shop.parent", "direct")
	o.Exec(t, `update dbos.workflow_status set queue_name = $1 where workflow_uuid = 'direct'`, journal.InternalQueue)
	require.Equal(t, coordination.ExitRestart, stalled.ExitCode(t))
	line := stalled.AwaitLine(t, "executor_watchdog", "queue_stalled").Text
	require.Contains(t, line, `"queue":"`+journal.InternalQueue+`","backlog":1`)
	require.NotContains(t, line, `"capacity"`, "it has no limit")
	fresh := harness.Start(t, environment(d))
	fresh.AwaitReady(t)
	o.AwaitStatus(t, "SUCCESS", "direct")
	fresh.MustStopCleanly(t)
}
