package coordination_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/coordination/timing"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
)

// rollout is a database on which workers of one version come and go.
type rollout struct {
	*diary
	d *fixture.Database
	o *harness.Observer
}

// newRollout launches the worker "a", lets it begin the step one/1, and launches "b". Both then seem
// to have started an hour ago, b a moment later.
func newRollout(t *testing.T, drain time.Duration) (r rollout, a, b *worker) {
	t.Helper()
	d := fixture.Copy(t)
	r = rollout{newDiary("one/1", "one/2"), d, harness.Watch(t, d)}
	a = r.start(t, "a", drain)
	harness.Submit(t, d, orders, "shop.order", "one")
	r.await(t, "one/1")
	b = r.start(t, "b", drain)
	r.o.Exec(t, `update workflow_coordination.executor set registered_at = registered_at - interval '1 hour'`)
	return r, a, b
}

// start launches a worker with the production timing, so that a reservation outlasts any delay of the test.
func (r rollout) start(t *testing.T, name string, drain time.Duration) *worker {
	t.Helper()
	c := draining(r.d, drain)
	c.Timing = timing.Production()
	return launch(t, c, r.twoSteps(name))
}

// slow makes a worker unable to claim, without making it look stopped, until the returned function is called.
func (r rollout) slow(t *testing.T, w *worker) (resume func()) {
	t.Helper()
	r.d.Exec(t, r.d.OwnerURL, `create function shop.refuse() returns trigger language plpgsql as 'begin return null; end';
		create trigger a_slow_worker before update on dbos.workflow_status for each row
			when (new.executor_id = '`+w.id()+`' and new.workflow_uuid = 'one') execute function shop.refuse()`)
	return func() { r.d.Exec(t, r.d.OwnerURL, `drop function shop.refuse cascade`) }
}

// requireUnclaimed gives the workers that may not claim the workflow time to poll for it.
func (r rollout) requireUnclaimed(t *testing.T) {
	t.Helper()
	r.o.AwaitStatus(t, "ENQUEUED", "one")
	requireLasting(t, r.o, timing.Production().QueuePoll*3/2, "ENQUEUED", `select status from dbos.workflow_status where workflow_uuid = 'one'`)
}

func TestRollout_AStepThatWasCutOffGoesToTheNewWorker(t *testing.T) {
	t.Parallel()
	r, a, b := newRollout(t, 100*time.Millisecond)
	resume := r.slow(t, r.start(t, "new", coordination.NoDrain))
	require.NoError(t, a.stop(t.Context()))
	r.requireUnclaimed(t)
	resume()
	harness.Await(t, "the step runs again", func() bool { return len(r.workers("one/1")) == 2 })
	require.NoError(t, b.stop(t.Context()))
	require.Equal(t, []string{"a", "new"}, r.workers("one/1"))
}

func TestRollout_AStepThatWasCutOffWaitsForAWorkerThatStartsAfterTheStop(t *testing.T) {
	t.Parallel()
	r, a, _ := newRollout(t, 100*time.Millisecond)
	require.NoError(t, a.stop(t.Context()))
	r.requireUnclaimed(t)
	r.start(t, "new", coordination.NoDrain)
	harness.Await(t, "the step runs again", func() bool { return len(r.workers("one/1")) == 2 })
	require.Equal(t, []string{"a", "new"}, r.workers("one/1"))
}

func TestRollout_TheNextStepBeginsOnTheNewWorker(t *testing.T) {
	t.Parallel()
	r, a, _ := newRollout(t, longDrain)
	resume := r.slow(t, r.start(t, "new", coordination.NoDrain))
	stopped := inBackground(t, r.o, a.id(), a.stop)
	r.open("one/1")
	r.requireUnclaimed(t)
	r.o.Exec(t, `update workflow_coordination.reservation set expires_at = 'infinity'`)
	resume()
	r.await(t, "one/2")
	require.NoError(t, <-stopped)
	require.Equal(t, []string{"new"}, r.workers("one/2"))
	r.open("one/2")
}

func TestScaleDown_WorkGoesOnWithoutANewWorker(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	y := newDiary("one/1")
	a := launch(t, draining(d, 100*time.Millisecond, quickShutdown), y.twoSteps("a"))
	harness.Submit(t, d, orders, "shop.order", "one")
	y.await(t, "one/1")
	launch(t, config(d), y.twoSteps("b"))
	harness.Watch(t, d).Exec(t, `update workflow_coordination.executor set registered_at = registered_at - interval '1 hour'`)
	require.NoError(t, a.stop(context.Background()))
	harness.Await(t, "the step runs again", func() bool { return len(y.workers("one/1")) == 2 })
	require.Equal(t, []string{"a", "b"}, y.workers("one/1"))
}

// All four slots are taken by a version that has no worker: two by claims, and two by workflows that
// are set aside.
func TestAVersionWithoutWorkersHoldsNoSlot(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	const retired = "kesita-shop-v0"
	o, y := harness.Watch(t, d), newDiary("a/1", "b/1", "c/1", "d/1")
	lost, released := d.Executor(t, time.Hour.Milliseconds()), d.Executor(t, time.Hour.Milliseconds())
	harness.Submit(t, d, orders, "shop.order", "lost", "released", "held", "parked")
	o.Exec(t, `update workflow_coordination.executor set application_version = $1`, retired)
	o.Exec(t, `update dbos.workflow_status set application_version = $1, status = 'PENDING', recovery_attempts = 1, started_at_epoch_ms = 1,
		executor_id = case workflow_uuid when 'lost' then $2 else $3 end`, retired, lost.String(), released.String())
	o.Exec(t, `insert into dbos.operation_outputs (workflow_uuid, function_id, function_name, output) values ('parked', 0, 'first', 'Ingi')`)
	o.Exec(t, `select workflow_coordination.move_work('{held}', 'expired', 'held', null, 0, 'lost_workers'),
		workflow_coordination.move_work('{parked}', 'stray', 'parked', null, 1, 'unknown_workflow')`)
	o.Exec(t, `update workflow_coordination.executor set state = 'released' where executor_id = $1`, released)
	d.Expire(t, lost)

	current := launch(t, config(d), y.twoSteps("current"))
	harness.Submit(t, d, orders, "shop.order", "a", "b", "c", "d")
	y.await(t, "a/1", "b/1")
	require.Equal(t, "PENDING", o.Status(t, "held"), "the released worker may be restarting")
	require.Equal(t, "1", o.Text(t, attemptsOf, "lost"))
	require.Equal(t, "0", o.Text(t, attemptsOf, "released"))
	o.Exec(t, `update workflow_coordination.executor set expires_at = now() where executor_id = $1`, released)
	y.await(t, "c/1", "d/1")
	require.Equal(t, "4", o.Text(t, `select count(*) from dbos.workflow_status where application_version = $1`, retired))
	require.NoError(t, current.stop(t.Context()))

	c := config(d)
	c.Version = retired
	launch(t, c, y.twoSteps("retired"))
	awaitAll(t, o, "SUCCESS", "lost", "released", "held", "parked")
	require.Equal(t, []string{"retired"}, y.workers("held/2"))
}
