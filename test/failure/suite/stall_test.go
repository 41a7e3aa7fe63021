package suite_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
)

// What stands still ends its process, and what must wait ends none.
func TestWhatStandsStillEndsItsProcessAndWhatMustWaitEndsNone(t *testing.T) {
	t.Parallel()
	for name, run := range map[string]func(*testing.T){
		"ABusinessQueueWhileProbeAndHeartbeatAreWell": stalledQueue,
		"ThePrivateQueueWhileTheBusinessIsWell":       stalledPrivateQueue,
		"AStepThatIgnoresItsCancellation":             stubbornStep,
		"WaitingForCapacity":                          waiting(forCapacity),
		"WaitingForTheRate":                           waiting(forRate),
		"WaitingForTimeAndForAnotherVersion":          waiting(forTimeAndAnotherVersion),
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			run(t)
		})
	}
}

// The claims of one queue contend without an end; the process says which queue, ends, and a fresh one listens again.
func stalledQueue(t *testing.T) {
	d := fixture.Copy(t)
	o := harness.Watch(t, d)
	stalled := harness.Start(t, scaled(d))
	executor := stalled.AwaitReady(t)
	harness.Inject(t, d, harness.Fault{
		Table: "dbos.workflow_status", On: "update", Code: "55P03",
		When: "new.queue_name = 'orders' and new.status = 'PENDING' and new.executor_id = '" + executor + "'",
	})
	harness.Submit(t, d, "orders", "shop.sleep", "stuck")
	harness.Submit(t, d, "children", "shop.sleep", "well")
	o.AwaitStatus(t, "SUCCESS", "well")
	require.Equal(t, coordination.ExitRestart, stalled.ExitCode(t))
	require.Contains(t, stalled.AwaitLine(t, "executor_watchdog", "queue_stalled").Text, `"queue":"orders"`)
	require.Zero(t, count([]*harness.Worker{stalled}, "executor_watchdog", "probe_stalled"))
	require.Zero(t, count([]*harness.Worker{stalled}, "executor_watchdog", "renewal_stalled"))
	fresh := harness.Start(t, environment(d))
	fresh.AwaitReady(t)
	o.AwaitStatus(t, "SUCCESS", "stuck")
	fresh.MustStopCleanly(t)
}

// Only the private queue is not served: that alone ends the process, and the reason names it.
func stalledPrivateQueue(t *testing.T) {
	d := fixture.Copy(t)
	o := harness.Watch(t, d)
	stalled := harness.Start(t, environment(d))
	executor := stalled.AwaitReady(t)
	harness.Inject(t, d, harness.Fault{
		Table: "dbos.workflow_status", On: "update", Code: "55000",
		When: "new.queue_name = 'kesita-probe-" + executor + "' and new.status = 'PENDING'",
	})
	harness.Submit(t, d, "orders", "shop.sleep", "well")
	o.AwaitStatus(t, "SUCCESS", "well")
	require.Equal(t, coordination.ExitRestart, stalled.ExitCode(t))
	require.Equal(t, executor, stalled.AwaitLine(t, "executor_watchdog", "probe_stalled").ExecutorID)
	require.Zero(t, count([]*harness.Worker{stalled}, "executor_watchdog", "queue_stalled"))
	o.Await(t, "0", `select count(*) from dbos.workflow_status where status = 'PENDING' and workflow_uuid not like 'kesita-probe-%'`)
}

// waiting: a worker whose queue must wait lives on for longer than the budget of a stall.
func waiting(must func(t *testing.T, d *fixture.Database, o *harness.Observer)) func(*testing.T) {
	return func(t *testing.T) {
		d := fixture.Copy(t)
		o := harness.Watch(t, d)
		w := harness.Start(t, scaled(d, "QUEUE_CONCURRENCY=4"))
		w.AwaitReady(t)
		must(t, d, o)
		workers := []*harness.Worker{w}
		seen := count(workers, "executor_coordination", "lease_active")
		require.Greater(t, 3*pace().Summary, pace().BacklogStall(0)+2*pace().Monitor, "four summaries take longer than the budget")
		harness.Await(t, "the worker lived on for longer than the budget", func() bool {
			return !w.Running() || count(workers, "executor_coordination", "lease_active") >= seen+4
		})
		require.True(t, w.Running())
		require.Zero(t, count(workers, "executor_watchdog", "queue_stalled"))
		require.Positive(t, number(t, o, `select count(*) from dbos.workflow_status where queue_name = 'orders' and status in ('ENQUEUED', 'DELAYED')`))
		w.MustStopCleanly(t)
	}
}

func forCapacity(t *testing.T, d *fixture.Database, o *harness.Observer) {
	for _, id := range about("order", 6) {
		harness.Submit(t, d, "orders", "shop.order", id) // none of their gates opens
	}
	o.Await(t, "4", `select count(*) from dbos.workflow_status where status = 'PENDING' and queue_name = 'orders'`)
}

func forRate(t *testing.T, d *fixture.Database, o *harness.Observer) {
	o.Exec(t, `update dbos.queues set rate_limit_max = 1, rate_limit_period_sec = 3600 where name = 'orders'`)
	// The SDK looks at its queues once a second: the first claim that counts uses the rate up.
	for i := 0; o.Text(t, `select count(*) from workflow_coordination.recent_start`) == "0"; i++ {
		id := fmt.Sprint("first", i)
		harness.Submit(t, d, "orders", "shop.parent", id)
		o.AwaitStatus(t, "SUCCESS", id)
	}
	harness.Submit(t, d, "orders", "shop.sleep", "second")
}

func forTimeAndAnotherVersion(t *testing.T, d *fixture.Database, o *harness.Observer) {
	harness.Submit(t, d, "nobody", "shop.sleep", "delayed")
	o.Exec(t, `update dbos.workflow_status set queue_name = 'orders', status = 'DELAYED',
		delay_until_epoch_ms = extract(epoch from now() + interval '1 hour') * 1000 where workflow_uuid = 'delayed'`)
	harness.Submit(t, d, "nobody", "shop.sleep", "foreign")
	o.Exec(t, `update dbos.workflow_status set queue_name = 'orders', application_version = 'kesita-shop-v2' where workflow_uuid = 'foreign'`)
}

// A step that ignores its cancellation ends its process by force, nothing of it is checkpointed, and the peer
// starts it again.
func stubbornStep(t *testing.T) {
	d := fixture.Copy(t)
	o := harness.Watch(t, d)
	first := harness.Start(t, environment(d))
	lost := first.AwaitReady(t)
	harness.Submit(t, d, "orders", "shop.stubborn", "a")
	o.AwaitOrder(t, "run/a/stubborn")
	require.Equal(t, coordination.ExitRestart, first.ExitCode(t))
	line, logged := first.Find("executor_watchdog", "step_over_budget")
	require.True(t, logged)
	require.Equal(t, lost, line.ExecutorID)
	require.Equal(t, "a", line.WorkflowID)
	require.Equal(t, "PENDING", o.Status(t, "a"))
	require.Equal(t, "0", o.Steps(t, "a"))
	require.Equal(t, "active", o.Lease(t, lost))

	endLease(t, d, lost)
	o.Open(t, "a")
	second := harness.Start(t, environment(d))
	heir := second.AwaitReady(t)
	o.AwaitStatus(t, "SUCCESS", "a")
	require.Equal(t, heir+"/2", o.Order(t, "run/a/stubborn"))
	second.MustStopCleanly(t)
}
