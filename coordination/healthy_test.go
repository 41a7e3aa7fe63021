//go:build integration

package coordination_test

import (
	"context"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/coordination/workflow"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
)

// owner returns an executor with a lease of an hour that has claimed each of the workflows the
// given number of times.
func owner(t *testing.T, d *fixture.Database, attempts int, ids ...string) uuid.UUID {
	t.Helper()
	harness.Submit(t, d, orders, "shop.order", ids...)
	id := d.Executor(t, time.Hour.Milliseconds())
	d.Exec(t, d.OwnerURL, `update dbos.workflow_status set status = 'PENDING', executor_id = $1, recovery_attempts = $2
		where workflow_uuid = any ($3)`, id.String(), attempts, ids)
	return id
}

func TestALockedWorkflowHoldsUpNoOtherOfItsLostWorker(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	o, forgotten := harness.Watch(t, d), harness.Watch(t, d)
	d.Expire(t, owner(t, d, 1, "locked", "free"))
	forgotten.Exec(t, `begin; select from dbos.workflow_status where workflow_uuid = 'locked' for update`)
	launch(t, config(d), single)
	o.AwaitStatus(t, "SUCCESS", "free")
	forgotten.Exec(t, `rollback`)
	o.AwaitStatus(t, "SUCCESS", "locked")
}

func TestALeaseOfAnotherServerHistoryIsOverAtOnce(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	o := harness.Watch(t, d)
	o.Exec(t, `update workflow_coordination.executor set timeline = '00000000' where executor_id = $1`, owner(t, d, 1, "a"))
	launch(t, config(d), single)
	o.AwaitStatus(t, "SUCCESS", "a")
}

// Calling the SDK's RunWorkflow with the ID of a held workflow overwrites the workflow's executor.
func TestAHeldWorkflowWhoseOwnerIsNoExecutorReturns(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	o := harness.Watch(t, d)
	lost := owner(t, d, 2, "a")
	d.Expire(t, lost)
	require.Equal(t, "1", o.Text(t, `select held from workflow_coordination.recover_executor(null, $1, 4, 100)`, lost))
	o.Exec(t, `update dbos.workflow_status set executor_id = 'local'`)
	launch(t, config(d, quickProbation), single)
	o.AwaitStatus(t, "SUCCESS", "a")
}

func TestHeldWorkFinishesAlthoughItExceedsItsQueuesSlots(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	d.Expire(t, owner(t, d, 2, numbered("held", 7)...))
	launch(t, config(d, quickProbation), single)
	harness.Watch(t, d).Await(t, "7", `select count(*) from dbos.workflow_status where status = 'SUCCESS' and queue_name = 'orders'`)
}

func TestAWorkerThatEndsItselfBlamesTheCulpritAndNotItsNeighbour(t *testing.T) {
	t.Parallel()
	for name, step := range map[string]func(t *testing.T){
		"AStepOverItsBudget": func(t *testing.T) { <-t.Context().Done() },
		"ARefusedCheckpoint": func(*testing.T) {},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := fixture.Copy(t)
			o := harness.Watch(t, d)
			harness.Inject(t, d, harness.AtCheckpoint("culprit", 0, "54000", 0))
			c := config(d, quickExit, quickShutdown)
			c.Timing.StepCooperate = time.Second
			r := launch(t, c, func(r *worker) {
				gated(nil, false)(r)
				workflow.Register(r, "shop.poison", func(ctx workflow.Context, _ harness.Order) (bool, error) {
					return workflow.RunStep(ctx, "poison", func(context.Context) (bool, error) { step(t); return true, nil }, workflow.Budget(2*time.Second))
				})
			})
			harness.Submit(t, d, orders, "shop.order", "neighbour")
			o.AwaitOrder(t, "running/neighbour")
			harness.Submit(t, d, orders, "shop.poison", "culprit")
			r.awaitExit(t)
			require.Error(t, r.stop(t.Context()))
			expire(t, d, r)
			o.Await(t, "recovered", `select outcome from workflow_coordination.recover_executor(null, $1, 4, 100)`, r.ExecutorID())
			require.Equal(t, []string{"1", "0"}, []string{claims{o}.attempts(t, "culprit"), claims{o}.attempts(t, "neighbour")})
		})
	}
}

// A rolling deploy adds a workflow. The new build serves another queue at first, so the old one
// gets every claim.
func TestAWorkflowThatOnlyANewerBuildKnowsNeedsNoOperator(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	o := claims{harness.Watch(t, d)}
	c := config(d, quickestStrays)
	old := launch(t, c, func(*worker) {})
	harness.Submit(t, d, orders, "shop.order", "a")
	harness.Await(t, "it is parked", func() bool { return old.log.count(event.Stray, event.UnknownWorkflow) == 1 })
	c.Queues = nil
	launch(t, c, single)
	harness.Await(t, "the old build gives it back", func() bool { return old.log.count(event.Stray, event.NeverStarted) > 0 })
	require.NoError(t, old.stop(t.Context()))
	launch(t, config(d), single)
	o.AwaitStatus(t, "SUCCESS", "a")
	require.Equal(t, "1", o.attempts(t, "a"))
	require.Equal(t, 1, old.log.count(event.Stray, event.UnknownWorkflow), "nobody is called while a living build knows the name")
}

func TestThePrivateQueuesOfARetiredVersionAreRemoved(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	o := harness.Watch(t, d)
	crashed, living := d.Executor(t, time.Hour.Milliseconds()), d.Executor(t, time.Hour.Milliseconds())
	d.Expire(t, crashed)
	o.Exec(t, `update workflow_coordination.executor set application_version = 'kesita-shop-v0'`)
	o.Exec(t, `insert into dbos.queues (queue_id, name) select 'old ' || executor_id, 'kesita-probe-' || executor_id from workflow_coordination.executor`)
	launch(t, config(d), single)
	o.Await(t, "old "+living.String(), `select string_agg(queue_id, ', ') from dbos.queues where queue_id like 'old %'`)
}
