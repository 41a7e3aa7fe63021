//go:build integration

package coordination_test

import (
	"context"
	"strconv"
	"testing"

	"github.com/dbos-inc/dbos-transact-golang/dbos"
	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/coordination/timing"
	"github.com/kesita/platform/coordination/workflow"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/postgres"
)

// prepare returns a process that has no workflows and is not launched.
func (b *bank) prepare(t *testing.T, pace timing.Timing, options ...coordination.Option) *plainApp {
	t.Helper()
	c := sdkConfig(b.d)
	c.DatabaseURL = b.url
	return openPlain(t, c, append(options, coordination.WithTiming(pace), coordination.WithQueues(coordination.Queue{Name: "transfers", Concurrency: 20}))...)
}

// scripted runs the parts of a script as one step of the SDK.
func (a *plainApp) scripted(ctx dbos.Context, id, name string, parts ...func(context.Context, *plainApp, string) error) error {
	return a.step(ctx, name, func(ctx context.Context) error { return inTurn(parts...)(ctx, a, id) })
}

func (b *bank) submitOwn(t *testing.T, id string) {
	t.Helper()
	b.d.Exec(t, b.d.OwnerURL, `select workflow_coordination.submit_workflow(a.application_name, $1, 'transfers', 'own', $2, to_json($2::text))
		from workflow_coordination.application a`, sdkConfig(b.d).ApplicationVersion, id)
}

func TestFailOver_ACheckpointThatWaitedForTheServerDoesNotCoverALostWrite(t *testing.T) {
	t.Parallel()
	b := newBank(t, true)
	b.scripts = map[string]transfer{"late": {inTurn(b.await("begin"), execute(addOrder, "debit"), b.await("end")), execute(addOrder, "credit")}}
	a := b.open(t, patient())
	ids := b.submit(t, a, "late")
	awaitRuns(t, "at begin", 2, a)

	b.failOver(t, a, func() {
		close(b.gate("begin"))
		awaitRuns(t, "at end", 2, a)
		require.NoError(t, b.server.Stop(t.Context(), postgres.Immediate))
		close(b.gate("end"))
		harness.Await(t, "a checkpoint is retried", func() bool { return a.log.count(event.Workflow, event.Infrastructure) > 0 })
	})

	o := harness.Watch(t, b.d)
	for _, id := range ids {
		o.AwaitStatus(t, "SUCCESS", id)
		require.Equal(t, "1", o.Text(t, readOrders, id+" debit"), id)
	}
}

func TestFailOver_ACheckpointThatAReplayHasPassedDoesNotStandInForALostOne(t *testing.T) {
	t.Parallel()
	b := newBank(t, true)
	a := b.prepare(t, patient())
	child := func(dbos.Context, string) (string, error) { return "", nil }
	dbos.RegisterWorkflow(a.sdk, child, dbos.WithWorkflowName("child"))
	disconnectOnce := func(ctx context.Context, a *plainApp, _ string) (err error) {
		if a.runs("debit") == 1 {
			_, err = a.pool.Exec(ctx, `select pg_terminate_backend(pg_backend_pid())`)
		}
		return err
	}
	parent := func(ctx dbos.Context, id string) (string, error) {
		if _, err := dbos.RunWorkflow(ctx, child, ""); err != nil {
			return "", err
		}
		if err := a.scripted(ctx, id, "debit", disconnectOnce, b.await("begin"), execute(addOrder, "debit")); err != nil {
			return "", err
		}
		return "", a.scripted(ctx, id, "credit", b.await("end"), execute(addOrder, "credit"))
	}
	a.launch(t, parent).start(t, parent, "one")
	awaitRuns(t, "at begin", 1, a)

	b.failOver(t, a, func() { close(b.gate("begin")); awaitRuns(t, "at end", 1, a) })
	close(b.gate("end"))

	o := harness.Watch(t, b.d)
	o.AwaitStatus(t, "SUCCESS", "one")
	require.Equal(t, "1", o.Text(t, readOrders, "one debit"))
}

func TestFailOver_AParentDoesNotKeepTheLostOutcomeOfItsChild(t *testing.T) {
	t.Parallel()
	b := newBank(t, true)
	a := b.prepare(t, timing.Production().Scale(0.25))
	child := func(ctx dbos.Context, id string) (string, error) {
		err := a.scripted(ctx, id, "draw", b.await("begin"))
		return strconv.Itoa(a.runs("draw")), err
	}
	dbos.RegisterWorkflow(a.sdk, child, dbos.WithWorkflowName("child"))
	parent := func(ctx dbos.Context, id string) (string, error) {
		handle, err := dbos.RunWorkflow(ctx, child, "", dbos.WithWorkflowID("child"))
		if err == nil {
			err = a.scripted(ctx, id, "meanwhile", b.await("end"))
		}
		if err != nil {
			return "", err
		}
		return handle.GetResult()
	}
	a.launch(t, parent).start(t, parent, "parent")
	awaitRuns(t, "at begin", 1, a)
	awaitRuns(t, "at end", 1, a)

	b.failOver(t, a, func() { close(b.gate("begin")); harness.Watch(t, b.d).AwaitStatus(t, "SUCCESS", "child") })
	close(b.gate("end"))

	for _, id := range []string{"child", "parent"} {
		harness.Watch(t, b.d).AwaitStatus(t, "SUCCESS", id)
		handle, err := dbos.RetrieveWorkflow[string](a.sdk, id)
		require.NoError(t, err)
		require.Equal(t, "2", resultOf(t, handle), id)
	}
}

func TestFailOver_ARunDoesNotGoOnInTheHistoryThatContinueHadReplaced(t *testing.T) {
	t.Parallel()
	b := newBank(t, true)
	a := b.prepare(t, patient())
	workflow.Register(a, "own", func(ctx workflow.Context, round string) (string, error) {
		do := inTurn(b.await("begin"), execute(addOrder, "debit"))
		if round == "second" {
			do = inTurn(b.await("end"), execute(addOrder, "credit"))
		}
		if _, err := workflow.RunStep(ctx, "book", func(ctx context.Context) (string, error) { return "", do(ctx, a, "one") }); err != nil || round == "second" {
			return "", err
		}
		return "", workflow.Continue(ctx, "second")
	})
	require.NoError(t, dbos.Launch(a.sdk))
	b.submitOwn(t, "one")
	awaitRuns(t, "at begin", 1, a)

	b.failOver(t, a, func() { close(b.gate("begin")); awaitRuns(t, "at end", 1, a) })
	close(b.gate("end"))

	o := harness.Watch(t, b.d)
	o.AwaitStatus(t, "SUCCESS", "one")
	require.Equal(t, "1", o.Text(t, readOrders, "one debit"))

	b.gates.Delete("end")
	b.submitOwn(t, "two")
	awaitRuns(t, "at end", 3, a)
	b.restart(t, postgres.Immediate)
	a.awaitCheck(t, 2)
	close(b.gate("end"))
	harness.Watch(t, b.d).AwaitStatus(t, "SUCCESS", "two")
	require.Equal(t, 3, a.runs("at end"), "a history that the server has kept is no reason to repeat a step")
}

func TestFailOver_AWorkflowThatAStepHasEnqueuedWithTheRootContextIsNotLost(t *testing.T) {
	t.Parallel()
	b := newBank(t, true)
	enqueue := func(_ context.Context, a *plainApp, id string) error {
		_, err := dbos.Enqueue[string](a.sdk, "unserved", "order", "", dbos.WithEnqueueWorkflowID("mail of "+id))
		return err
	}
	b.scripts = map[string]transfer{"mail": {inTurn(b.await("begin"), enqueue, b.await("end")), inTurn()}}
	a := b.open(t, patient())
	ids := b.submit(t, a, "mail")
	awaitRuns(t, "at begin", 2, a)

	b.failOver(t, a, func() { close(b.gate("begin")); awaitRuns(t, "at end", 2, a) })
	close(b.gate("end"))

	o := harness.Watch(t, b.d)
	for _, id := range ids {
		o.AwaitStatus(t, "SUCCESS", id)
		require.Equal(t, "1", o.Text(t, `select count(*) from dbos.workflow_status where workflow_uuid = $1`, "mail of "+id), id)
	}
}

func TestFailOver_TheCheckpointOfAParallelStepDoesNotCoverALaterCommit(t *testing.T) {
	t.Parallel()
	b := newBank(t, true)
	a := b.prepare(t, patient())
	debit := func(ctx context.Context) (string, error) {
		err := pgx.BeginFunc(ctx, a.pool, func(tx pgx.Tx) error {
			if _, err := tx.Exec(ctx, addOrder, "one debit"); err != nil {
				return err
			}
			return b.await("begin")(ctx, a, "")
		})
		if err != nil {
			return "", err
		}
		return "", b.await("end")(ctx, a, "")
	}
	order := func(ctx dbos.Context, id string) (string, error) {
		outcome, err := dbos.Go(ctx, debit)
		if err == nil {
			err = a.scripted(ctx, id, "beside", b.await("written"))
		}
		if err != nil {
			return "", err
		}
		return "", (<-outcome).Err
	}
	a.launch(t, order).start(t, order, "one")
	awaitRuns(t, "at begin", 1, a)
	close(b.gate("written"))
	harness.Watch(t, b.d).Await(t, "1", `select count(*) from dbos.operation_outputs where workflow_uuid = 'one'`)

	b.failOver(t, a, func() { close(b.gate("begin")); awaitRuns(t, "at end", 1, a) })
	close(b.gate("end"))

	o := harness.Watch(t, b.d)
	o.AwaitStatus(t, "SUCCESS", "one")
	require.Equal(t, "1", o.Text(t, readOrders, "one debit"))
}
