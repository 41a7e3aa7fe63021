//go:build integration

package coordination_test

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"testing"
	"time"

	"github.com/dbos-inc/dbos-transact-golang/dbos"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/coordination/timing"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
)

// script returns the workflow of one process. The input is the workflow's ID.
type script func(a *plainApp, name string) dbos.Workflow[string, string]

// drainable launches an application whose drain outlasts the test.
func drainable(t *testing.T, d *fixture.Database, name string, of script) (*plainApp, dbos.Workflow[string, string]) {
	t.Helper()
	a := openPlain(t, sdkConfig(d), coordination.WithDrainTime(longDrain))
	fn := of(a, name)
	return a.launch(t, fn), fn
}

// idlePeer launches a peer that claims the workflow "order", and does nothing with it.
func idlePeer(t *testing.T, d *fixture.Database) *plainApp {
	t.Helper()
	return openPlain(t, sdkConfig(d)).launch(t, untilTheEnd)
}

func untilTheEnd(ctx dbos.Context, _ string) (string, error) {
	<-ctx.Done()
	return "", ctx.Err()
}

func (a *plainApp) drain(context.Context) error { return coordination.Drain(a.sdk) }

// plainSteps runs the named steps, and returns the worker that ran the last.
func (y *diary) plainSteps(ctx dbos.Context, worker string, steps ...string) (last string, err error) {
	for _, step := range steps {
		if last, err = dbos.RunAsStep(ctx, y.step(worker, step), dbos.WithStepName(step)); err != nil {
			return "", err
		}
	}
	return last, nil
}

func (y *diary) twoPlainSteps(_ *plainApp, name string) dbos.Workflow[string, string] {
	return func(ctx dbos.Context, id string) (string, error) { return y.plainSteps(ctx, name, id+"/1", id+"/2") }
}

func TestPlainDrain_StepsFinishAndHandlesGetThePeersResults(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	o, y := harness.Watch(t, d), newDiary("direct/1", "queued/1", "late/2")
	old, fn := drainable(t, d, "old", y.twoPlainSteps)
	queue, err := dbos.RegisterQueue(old.sdk, "shipping")
	require.NoError(t, err)
	direct, queued, late := old.start(t, fn, "direct"), old.start(t, fn, "queued", dbos.WithQueue(queue)), old.start(t, fn, "late")
	y.await(t, "direct/1", "queued/1", "late/2")
	drained := inBackground(t, o, old.id(), old.drain)

	drainable(t, d, "peer", y.twoPlainSteps)
	request := old.start(t, fn, "request")
	y.open("direct/1")
	y.open("queued/1")
	for _, handle := range []dbos.WorkflowHandle[string]{direct, queued, request} {
		require.Equal(t, "peer", resultOf(t, handle))
		require.Equal(t, "1", o.Text(t, attemptsOf, handle.GetWorkflowID()))
	}
	require.Empty(t, drained)
	y.open("late/2")
	require.NoError(t, <-drained)
	require.Equal(t, "old", resultOf(t, late))

	require.Equal(t, "peer", resultOf(t, old.start(t, fn, "after")), "a request that comes after the drain")
	require.NoError(t, dbos.Shutdown(old.sdk, time.Minute))
	require.Equal(t, map[string][]string{
		"direct/1": {"old"}, "direct/2": {"peer"}, "queued/1": {"old"}, "queued/2": {"peer"}, "late/1": {"old"}, "late/2": {"old"},
		"request/1": {"peer"}, "request/2": {"peer"}, "after/1": {"peer"}, "after/2": {"peer"},
	}, y.began)
	require.Equal(t, "released", o.Lease(t, old.id()))
	require.NotContains(t, old.log.text(), `"level":"ERROR"`)
}

func TestPlainDrain_WorkflowsThatOnlyWaitDoNotHoldItUpAndMoveWhenTheyWake(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	o := harness.Watch(t, d)
	waits := func(_ *plainApp, name string) dbos.Workflow[string, string] {
		return func(ctx dbos.Context, id string) (out string, err error) {
			switch id {
			case "sleep":
				_, err = dbos.Sleep(ctx, time.Hour)
			case "message":
				if out, err = dbos.Recv[string](ctx, "answer", time.Hour); err == nil {
					err = dbos.SetEvent(ctx, "got", out)
				}
			case "event":
				out, err = dbos.GetEvent[string](ctx, "message", "got", time.Hour)
			case "handle":
				var other dbos.WorkflowHandle[string]
				if other, err = dbos.RetrieveWorkflow[string](ctx, "event"); err == nil {
					out, err = other.GetResult()
				}
			}
			return out + " " + name, err
		}
	}
	old, fn := drainable(t, d, "old", waits)
	handles := map[string]dbos.WorkflowHandle[string]{}
	for _, id := range []string{"sleep", "message", "event", "handle"} {
		handles[id] = old.start(t, fn, id)
	}
	o.Await(t, "4", `select count(*) from workflow_coordination.waiting_claim`)
	require.NoError(t, coordination.Drain(old.sdk))

	peer, _ := drainable(t, d, "peer", waits)
	require.NoError(t, dbos.Send(old.sdk, "message", "yes", "answer"))
	require.Equal(t, "yes peer", resultOf(t, handles["message"]))
	require.Equal(t, "yes peer", resultOf(t, handles["event"]))
	require.Equal(t, "yes peer old", resultOf(t, handles["handle"]), "it has no further step")
	require.NoError(t, dbos.Shutdown(old.sdk, time.Minute))
	o.Await(t, "1", claimsOf, peer.id())
	require.Equal(t, "1", o.Text(t, attemptsOf, "sleep"))
}

// There are more workflows than connections, so those that wait for their parallel steps must hold none.
func TestPlainDrain_ParallelStepsFinishAndNoOtherBegins(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	const count = 25
	o, y := harness.Watch(t, d), newDiary("parallel", "main")
	both := func(_ *plainApp, name string) dbos.Workflow[string, string] {
		return func(ctx dbos.Context, _ string) (string, error) {
			parallel, err := dbos.Go(ctx, y.step(name, "parallel"), dbos.WithStepName("parallel"))
			if err != nil {
				return "", err
			}
			_, first := y.plainSteps(ctx, name, "main")
			second := dbos.SetEvent(ctx, "by", name)
			last, third := y.plainSteps(ctx, name, "next")
			return last, errors.Join(first, second, third, (<-parallel).Err)
		}
	}
	old, fn := drainable(t, d, "old", both)
	ids := numbered("order", count)
	for _, id := range ids {
		old.start(t, fn, id)
	}
	harness.Await(t, "all steps run", func() bool { return len(y.workers("main")) == count && len(y.workers("parallel")) == count })
	drainable(t, d, "peer", both)
	drained := inBackground(t, o, old.id(), old.drain)
	y.open("main")
	o.Await(t, "25", `select count(*) from dbos.operation_outputs where function_name = 'main'`)
	requireLasting(t, o, 3*timing.DrainPoll, "25", claimsOf, old.id())
	y.open("parallel")
	require.NoError(t, <-drained)
	awaitAll(t, o, "SUCCESS", ids...)
	require.Equal(t, `"peer"`, o.Text(t, `select string_agg(distinct convert_from(decode(value, 'base64'), 'UTF8'), ' ') from dbos.workflow_events`))
	require.Len(t, y.workers("parallel"), count)
	require.Len(t, y.workers("main"), count)
	require.NotContains(t, y.workers("next"), "old")
}

func TestPlainDrain_AParentThatMovesDoesNotCancelItsChildsStep(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	o, y := harness.Watch(t, d), newDiary("parent/1", "child/1")
	family := func(a *plainApp, name string) dbos.Workflow[string, string] {
		child := y.twoPlainSteps(a, name)
		dbos.RegisterWorkflow(a.sdk, child, dbos.WithWorkflowName("child"))
		return func(ctx dbos.Context, _ string) (string, error) {
			limited, cancel := dbos.WithTimeout(ctx, time.Hour)
			defer cancel()
			handle, err := dbos.RunWorkflow(limited, child, "child", dbos.WithWorkflowID("child"))
			if err != nil {
				return "", err
			}
			if _, err := y.plainSteps(ctx, name, "parent/1", "parent/2"); err != nil {
				return "", err
			}
			return handle.GetResult()
		}
	}
	old, fn := drainable(t, d, "old", family)
	parent := old.start(t, fn, "parent")
	y.await(t, "parent/1", "child/1")
	drained := inBackground(t, o, old.id(), old.drain)
	drainable(t, d, "peer", family)
	y.open("parent/1")
	o.Await(t, "2", `select count(*) from dbos.operation_outputs where workflow_uuid = 'parent'`)
	requireLasting(t, o, 5*timing.DrainPoll, "2", claimsOf, old.id())
	y.open("child/1")
	require.NoError(t, <-drained)
	require.Equal(t, "peer", resultOf(t, parent))
	require.Equal(t, map[string][]string{"parent/1": {"old"}, "parent/2": {"peer"}, "child/1": {"old"}, "child/2": {"peer"}}, y.began)
}

// On the SDK's own pool, the transaction is the one in which the SDK looks for the checkpoint.
func TestPlainDrain_ATransactionCommitsAndTheNextDoesNotBegin(t *testing.T) {
	for _, shared := range []bool{true, false} {
		d := adoptedWithNotes(t)
		o, y, pool, c := harness.Watch(t, d), newDiary("book"), earlyPool(t, d.WorkerURL), sdkConfig(d)
		if shared {
			c.DatabaseURL, c.SystemDBPool = "", pool
		}
		a := openPlain(t, c, coordination.WithDrainTime(longDrain))
		source, err := dbos.NewDataSource(a.sdk, pool)
		require.NoError(t, err)
		books := func(ctx dbos.Context, _ string) (string, error) {
			for _, step := range []string{"book", "ship"} {
				_, err := dbos.RunAsTransaction(ctx, source, func(ctx context.Context, tx dbos.Tx) (string, error) {
					out, stepErr := y.step("old", step)(ctx)
					_, listErr := dbos.ListWorkflows(dbos.From(a.sdk, ctx)) // a running step can still use the SDK
					_, writeErr := tx.Exec(ctx, aNote)
					return out, errors.Join(stepErr, listErr, writeErr)
				}, dbos.WithStepName(step))
				if err != nil {
					return "", err
				}
			}
			return "", nil
		}
		a.launch(t, books).start(t, books, "one")
		y.await(t, "book")
		peer := idlePeer(t, d)
		drained := inBackground(t, o, a.id(), a.drain)
		y.open("book")
		require.NoError(t, <-drained)
		require.NoError(t, dbos.Shutdown(a.sdk, time.Minute))
		o.Await(t, "1", claimsOf, peer.id())
		require.Equal(t, "1", o.Steps(t, "one"))
		require.Equal(t, "1", o.Text(t, `select count(*) from note`))
		require.Empty(t, y.workers("ship"))
	}
}

func TestPlainDrain_AStepThatEndedWithoutACheckpointDoesNotHoldItUp(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	o, y := harness.Watch(t, d), newDiary("unencodable", "interrupted")
	a, fn := drainable(t, d, "old", func(a *plainApp, name string) dbos.Workflow[string, string] {
		return func(ctx dbos.Context, id string) (string, error) {
			step := func(ctx context.Context) (any, error) {
				if _, err := y.step(name, id)(ctx); err != nil || id == "unencodable" {
					return func() {}, err
				}
				_, err := a.pool.Exec(ctx, `select pg_terminate_backend(pg_backend_pid())`)
				return nil, err
			}
			if id == "unencodable" {
				_, _ = dbos.RunAsStep(ctx, step)
			} else if parallel, err := dbos.Go(ctx, step); err == nil {
				<-parallel
			}
			return y.plainSteps(ctx, name, "compensate")
		}
	})
	a.start(t, fn, "unencodable")
	a.start(t, fn, "interrupted")
	y.await(t, "unencodable", "interrupted")
	peer := idlePeer(t, d)
	drained := inBackground(t, o, a.id(), a.drain)
	y.open("unencodable")
	y.open("interrupted")
	o.Await(t, "2", claimsOf, peer.id())
	require.NoError(t, <-drained)
	require.Empty(t, y.workers("compensate"))
}

func TestPlainDrain_BeginsWhenTheContextOfNewContextEnds(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	signalled, signal := context.WithCancel(t.Context())
	defer signal()
	a, o, c, y := &plainApp{log: &log{}}, harness.Watch(t, d), sdkConfig(d), newDiary("one/1")
	c.Logger = event.JSON(a.log, slog.LevelInfo)
	a.sdk = attempt(t, func() (dbos.Context, error) {
		return coordination.NewContext(signalled, c, coordination.WithDrainTime(longDrain))
	})
	defer func() { _ = dbos.Shutdown(a.sdk, time.Minute) }()
	fn := y.twoPlainSteps(a, "old")
	a.launch(t, fn).start(t, fn, "one")
	y.await(t, "one/1")
	peer := idlePeer(t, d)
	drained := inBackground(t, o, dbos.GetExecutorID(a.sdk), func(ctx context.Context) error { signal(); return a.drain(ctx) })
	require.NoError(t, a.sdk.Err())
	y.open("one/1")
	require.NoError(t, <-drained)
	<-a.sdk.Done()
	require.NoError(t, dbos.Shutdown(a.sdk, time.Minute))
	o.Await(t, "1", claimsOf, peer.id())
	require.Equal(t, "1", o.Steps(t, "one"))
}

// The first caller that finds the worker empty ends the SDK's context. The other callers must not mistake
// the run that is still cleaning up for a running step.
func TestPlainDrain_EveryCallerLearnsThatItSucceeded(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	signalled, signal := context.WithCancel(t.Context())
	defer signal()
	a, o, c, y := &plainApp{log: &log{}}, harness.Watch(t, d), sdkConfig(d), newDiary("one/1")
	c.Logger = event.JSON(a.log, slog.LevelInfo)
	a.sdk = attempt(t, func() (dbos.Context, error) {
		return coordination.NewContext(signalled, c, coordination.WithDrainTime(longDrain))
	})
	defer func() { _ = dbos.Shutdown(a.sdk, time.Minute) }()
	checked := make(chan struct{})
	defer close(checked)
	fn := func(ctx dbos.Context, id string) (string, error) {
		defer func() { <-checked }() // stands for a slow clean-up
		return y.plainSteps(ctx, "old", id+"/1", id+"/2")
	}
	a.launch(t, fn).start(t, fn, "one")
	y.await(t, "one/1")
	idlePeer(t, d)
	signal()
	results := make([]<-chan error, 32)
	for i := range results {
		results[i] = inBackground(t, o, dbos.GetExecutorID(a.sdk), a.drain)
	}
	y.open("one/1")
	for _, drained := range results {
		require.NoError(t, <-drained)
	}
}

func TestPlainDrain_ThatAShutdownInterruptsReportsOnlyRunningSteps(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	o, y, checked := harness.Watch(t, d), newDiary("held/1"), make(chan struct{})
	a, fn := drainable(t, d, "only", func(a *plainApp, _ string) dbos.Workflow[string, string] {
		return func(ctx dbos.Context, id string) (string, error) {
			defer func() { a.count("clean-up"); <-checked }() // stands for a slow clean-up
			if id == "held" {
				return y.plainSteps(ctx, "only", "held/1", "held/2")
			}
			// This step ignores its cancellation.
			return dbos.RunAsStep(ctx, func(ctx context.Context) (string, error) {
				defer func() { <-checked }()
				return y.step("only", "stubborn")(ctx)
			})
		}
	})
	release := sync.OnceFunc(func() { close(checked) })
	defer release()
	a.start(t, fn, "held")
	a.start(t, fn, "stubborn")
	y.await(t, "held/1", "stubborn")
	idlePeer(t, d)
	results := make([]<-chan error, 32)
	for i := range results {
		results[i] = inBackground(t, o, a.id(), a.drain)
	}
	y.open("held/1")
	harness.Await(t, "the run has got its error", func() bool { return a.runs("clean-up") == 1 })
	stopped := make(chan error, 1)
	go func() { stopped <- dbos.Shutdown(a.sdk, time.Minute) }()
	for _, drained := range results {
		// A caller that came only after the shutdown had nothing to wait for.
		if err := <-drained; err != nil || drained == results[0] {
			require.EqualError(t, err, "steps are still running in 1 workflows")
		}
	}
	release()
	require.NoError(t, <-stopped)
}

func TestPlainShutdown_WithoutADrainLeavesNothingClaimed(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	o, y := harness.Watch(t, d), newDiary("one/1")
	a, fn := drainable(t, d, "only", y.twoPlainSteps)
	a.start(t, fn, "one")
	y.await(t, "one/1")
	require.NoError(t, dbos.Shutdown(a.sdk, time.Minute))
	require.Equal(t, "ENQUEUED", o.Status(t, "one"))
	require.Equal(t, "0", o.Text(t, attemptsOf, "one"))
}
