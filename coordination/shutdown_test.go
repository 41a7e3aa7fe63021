package coordination_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
)

// A step that does not stop makes the shutdown unclean, but the shutdown keeps to its budget. The
// lease is neither renewed nor released, and the step's later writes are refused.
func TestAStopThatIsNotCleanLeavesTheLeaseToExpire(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	o := harness.Watch(t, d)
	opened := make(chan struct{})
	c := config(d, quickShutdown, quickRenewals)
	r := launch(t, c, gated(opened, true))
	harness.Submit(t, d, orders, "shop.order", "a")
	o.AwaitOrder(t, "running/a")
	budget := c.Timing.Shutdown

	stopped := make(chan error, 1)
	began := time.Now()
	go func() { stopped <- r.stop(context.Background()) }()
	harness.Await(t, "the stop is under way", func() bool { return r.log.count(event.Shutdown, event.Requested) == 1 })
	beats := `select heartbeat_at::text from workflow_coordination.executor where executor_id = $1`
	last := o.Text(t, beats, r.ExecutorID())
	err := <-stopped
	require.ErrorIs(t, err, coordination.ErrNotClean)
	require.Less(t, time.Since(began), budget+time.Second)
	require.Greater(t, time.Since(began), c.Timing.Renew, "long enough for a renewal that must not come")
	require.Equal(t, last, o.Text(t, beats, r.ExecutorID()))
	require.Equal(t, "active", o.Lease(t, r.id()))
	require.Equal(t, 1, r.log.count(event.Shutdown, event.StageTimedOut))

	close(opened)
	awaitNoSessions(t, o)
	require.Equal(t, "PENDING", o.Status(t, "a"))
	require.Equal(t, "0", o.Steps(t, "a"))
	require.Empty(t, o.Order(t, "a"))
}

// A clean shutdown leaves no session, no goroutine (TestMain checks that), no probe queue and no
// probe records.
func TestACleanStopLeavesNothing(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	o := harness.Watch(t, d)
	r := launch(t, config(d), single)
	harness.Submit(t, d, orders, "shop.order", "a")
	o.AwaitStatus(t, "SUCCESS", "a")
	require.NoError(t, r.stop(t.Context()))
	awaitNoSessions(t, o)
	require.Equal(t, "released", o.Lease(t, r.id()))
	for _, leftovers := range []string{
		`select count(*) from dbos.queues where name like 'kesita-probe-%'`,
		`select count(*) from dbos.workflow_status where workflow_uuid <> 'a'`,
		`select count(*) from dbos.workflow_input where workflow_uuid <> 'a'`,
		`select count(*) from dbos.workflow_output where workflow_uuid <> 'a'`,
		`select count(*) from dbos.operation_outputs where workflow_uuid <> 'a'`,
	} {
		require.Equal(t, "0", o.Text(t, leftovers), leftovers)
	}
	require.EqualValues(t, -1, r.exit.Load())
}

// A runtime that was opened and never launched stops cleanly too.
func TestAStopBeforeTheLaunchIsClean(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	o := harness.Watch(t, d)
	r := open(t, config(d))
	require.NoError(t, r.stop(t.Context()))
	require.Equal(t, "released", o.Lease(t, r.id()))
	awaitNoSessions(t, o)
}

// A shorter deadline of the caller's context bounds the shutdown.
func TestACallersShorterBudgetBoundsTheStop(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	o := harness.Watch(t, d)
	opened := make(chan struct{})
	r := launch(t, config(d), gated(opened, true))
	harness.Submit(t, d, orders, "shop.order", "a")
	o.AwaitOrder(t, "running/a")
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	within(t, pace().Shutdown/2, func() { require.ErrorIs(t, r.stop(ctx), coordination.ErrNotClean) })
	close(opened)
}
