package coordination_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination"

	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/coordination/timing"
	"github.com/kesita/platform/coordination/workflow"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
)

// between starts a worker whose network path to the database the test controls.
func between(t *testing.T, d *fixture.Database, with timing.Timing, register func(*worker)) (*worker, *harness.Proxy) {
	t.Helper()
	network, through := harness.Between(t, d.WorkerURL)
	c := config(d)
	c.DatabaseURL, c.Timing = through, with
	return launch(t, c, register), network
}

// stepwise registers a workflow of two steps; between them it waits until open is closed, outside
// of any step.
func stepwise(open <-chan struct{}) func(*worker) {
	return func(r *worker) {
		workflow.Register(r, "shop.order", func(ctx workflow.Context, in harness.Order) (string, error) {
			id := in.ID
			if _, err := workflow.RunStep(ctx, "first", func(ctx context.Context) (string, error) { return "", r.write(ctx, "first/"+id) }); err != nil {
				return "", err
			}
			select {
			case <-open:
			case <-ctx.Done():
				return "", ctx.Err()
			}
			return workflow.RunStep(ctx, "second", func(ctx context.Context) (string, error) { return "", r.write(ctx, "second/"+id) })
		})
	}
}

// In an outage that is shorter than the watchdog's limit, the next step waits and then continues.
// No worker exits, whether connections are refused or packets are dropped.
func TestAShortOutageEndsNoWorkerAndFailsNoWorkflow(t *testing.T) {
	t.Parallel()
	for name, hurt := range map[string]func(*harness.Proxy){"Cut": (*harness.Proxy).Cut, "Silence": (*harness.Proxy).Silence} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := fixture.Copy(t)
			o := harness.Watch(t, d)
			opened := make(chan struct{})
			// Half of the production timing, because a busy machine takes a while to reopen all
			// connections at once.
			r, network := between(t, d, scaled(0.5), stepwise(opened))
			harness.Submit(t, d, orders, "shop.order", "a")
			o.Await(t, "1", `select count(*) from dbos.operation_outputs where workflow_uuid = 'a'`)
			hurt(network)
			close(opened)
			failed := r.log.count(event.Coordination, event.RenewalFailed)
			harness.Await(t, "a renewal failed", func() bool { return r.log.count(event.Coordination, event.RenewalFailed) > failed })
			require.Empty(t, o.Order(t, "second/a"))
			network.Heal()
			o.AwaitStatus(t, "SUCCESS", "a")
			require.Equal(t, r.id()+"/0", o.Order(t, "second/a"))
			require.Equal(t, "2", o.Steps(t, "a"))
			require.False(t, r.condemned())
			require.NoError(t, r.stop(t.Context()))
		})
	}
}

// An outage that outlasts the watchdog's limit ends the process on time, however the network fails
// and whatever hangs. The limit counts from when the last successful renewal was sent, and the exit
// is forced.
func TestALongOutageEndsTheProcessOnTime(t *testing.T) {
	t.Parallel()
	for name, hurt := range map[string]func(*harness.Proxy){"Cut": (*harness.Proxy).Cut, "Silence": (*harness.Proxy).Silence} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := fixture.Copy(t)
			o := harness.Watch(t, d)
			opened := make(chan struct{})
			r, network := between(t, d, hurried(), stepwise(opened))
			harness.Submit(t, d, orders, "shop.order", "a")
			o.Await(t, "1", `select count(*) from dbos.operation_outputs where workflow_uuid = 'a'`)
			hurt(network)
			close(opened)
			began, timing := time.Now(), hurried()
			<-r.Verdict()
			require.Less(t, time.Since(began), timing.Watchdog*3/2)
			require.Equal(t, coordination.ExitRestart, r.awaitExit(t))
			require.Less(t, time.Since(began), timing.Watchdog*3/2+timing.ForcedExit)

			// A shutdown during the outage stays within its budget, and leaves the running work to
			// a peer.
			within(t, timing.Shutdown+time.Second, func() { require.ErrorIs(t, r.stop(t.Context()), coordination.ErrNotClean) })
			require.Equal(t, "PENDING", o.Status(t, "a"))
			require.Equal(t, "active", o.Lease(t, r.id()))
			network.Heal()
			peer := launch(t, config(d), stepwise(opened))
			expire(t, d, r)
			o.AwaitStatus(t, "SUCCESS", "a")
			require.Equal(t, peer.id()+"/0", o.Order(t, "second/a"))
			require.Equal(t, r.id()+"/0", o.Order(t, "first/a"))
			require.NoError(t, peer.stop(t.Context()))
		})
	}
}

// A stalled probe queue is enough to end the process, and the reason names it.
func TestAStalledPrivateQueueEndsTheProcessWhileTheRestWorks(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	o := harness.Watch(t, d)
	r := open(t, config(d, quickWatchdog))
	single(r)
	harness.Inject(t, d, harness.Fault{
		Table: "dbos.workflow_status", On: "update", Code: "55000", When: "new.queue_name = 'kesita-probe-" + r.id() + "' and new.status = 'PENDING'",
	})
	require.NoError(t, r.Launch(t.Context()))
	harness.Await(t, "a probe failed", func() bool { return r.log.count(event.Coordination, event.ProbeFailed) > 0 })
	harness.Submit(t, d, orders, "shop.order", "a")
	o.AwaitStatus(t, "SUCCESS", "a")
	<-r.Verdict()
	harness.Await(t, "the watchdog says why", func() bool { return r.log.count(event.Watchdog, event.ProbeStalled) == 1 })
	require.Equal(t, coordination.ExitRestart, r.awaitExit(t))
	require.Equal(t, "1", o.Text(t, `select count(*) from dbos.workflow_status where queue_name like 'kesita-probe-%'`), "given up on and joined, never doubled")
	require.ErrorIs(t, r.stop(t.Context()), coordination.ErrNotClean)
}
