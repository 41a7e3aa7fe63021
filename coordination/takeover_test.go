package coordination_test

import (
	"context"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
)

// A refused checkpoint trips the watchdog, which ends the process with ExitRestart whatever else is
// running. The lease is not released, and a peer completes the work with a single effect.
func TestARefusedCheckpointEndsInAForcedExitAndAPeerCompletesTheWork(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	o := harness.Watch(t, d)
	harness.Inject(t, d, harness.AtCheckpoint("a", 0, "XX000", 1))
	first := launch(t, config(d, quickExit), single)
	harness.Submit(t, d, orders, "shop.order", "a")
	<-first.Verdict()
	harness.Await(t, "the watchdog says why", func() bool { return first.log.count(event.Watchdog, event.CheckpointFailed) == 1 })
	require.Equal(t, coordination.ExitRestart, first.awaitExit(t))
	require.Equal(t, "PENDING", o.Status(t, "a"))
	require.ErrorContains(t, first.stop(context.Background()), string(event.CheckpointFailed))
	require.Equal(t, "active", o.Lease(t, first.id()), "a condemned worker gives nothing back")

	second := launch(t, config(d), single)
	expire(t, d, first)
	o.AwaitStatus(t, "SUCCESS", "a")
	require.Equal(t, first.id()+"/0", o.Order(t, "a"), "the effect is the first worker's; the second found it")
	require.Equal(t, "revoked", o.Lease(t, first.id()))
	require.NoError(t, second.stop(t.Context()))
}

// Since DBOS 1.6, the SDK locks the workflow and then, through the guard, the lease. A takeover
// locks them in the opposite order.
func TestACheckpointThatLockedItsWorkflowDoesNotWaitForATakeover(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	lost := d.Executor(t, pace().Lease.Milliseconds())
	harness.Submit(t, d, orders, "shop.order", "a")
	checkpoint, takeover := d.As(t, lost), harness.Watch(t, d)
	d.Expire(t, lost)
	takeover.Exec(t, `begin; select from workflow_coordination.executor for update`)
	_, err := checkpoint.Exec(t.Context(), `begin; select from dbos.workflow_status for no key update;
		insert into dbos.operation_outputs (workflow_uuid, function_id) values ('a', 0)`)
	require.ErrorContains(t, err, "KF001")
	takeover.Exec(t, `select from dbos.workflow_status for no key update nowait`)
}

// A graceful shutdown leaves running workflows pending and releases the lease, so a peer continues
// them at once.
func TestAnOrderlyStopHandsRunningWorkOver(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	o := harness.Watch(t, d)
	opened := make(chan struct{})
	first := launch(t, config(d), gated(opened, false))
	harness.Submit(t, d, orders, "shop.order", "a")
	harness.Await(t, "a runs", func() bool { return len(first.Host().Active()) == 1 })
	second := launch(t, config(d), gated(opened, false))

	require.NoError(t, first.stop(t.Context()))
	require.Equal(t, "released", o.Lease(t, first.id()))
	require.Equal(t, 1, first.log.count(event.Shutdown, event.Released))
	harness.Await(t, "the peer runs it", func() bool { return len(second.Host().Active()) == 1 })
	close(opened)
	o.AwaitStatus(t, "SUCCESS", "a")
	require.Equal(t, second.id()+"/0", o.Order(t, "a"))
	require.Equal(t, "1", o.Text(t, `select recovery_attempts from dbos.workflow_status where workflow_uuid = 'a'`), "a deploy costs no attempt")
	require.NoError(t, second.stop(t.Context()))
	require.Zero(t, first.exit.Load()+1, "nobody forced an exit")
}

// Cancelling the context with which the runtime was started does not cancel its workflows.
func TestTheCancellationOfTheParentCancelsNoWorkflow(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	o := harness.Watch(t, d)
	opened := make(chan struct{})
	var once sync.Once
	t.Cleanup(func() { once.Do(func() { close(opened) }) })
	parent, cancel := context.WithCancel(t.Context())
	r := openIn(parent, t, config(d))
	gated(opened, false)(r)
	require.NoError(t, r.Launch(parent))
	harness.Submit(t, d, orders, "shop.order", "a")
	harness.Await(t, "a runs", func() bool { return len(r.Host().Active()) == 1 })
	cancel()
	harness.Submit(t, d, orders, "shop.order", "b")
	harness.Await(t, "b runs too", func() bool { return len(r.Host().Active()) == 2 })
	require.Equal(t, "PENDING", o.Status(t, "a"))
	once.Do(func() { close(opened) })
	o.AwaitStatus(t, "SUCCESS", "a")
	o.AwaitStatus(t, "SUCCESS", "b")
	require.NoError(t, r.stop(t.Context()))
}
