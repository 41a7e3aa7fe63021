//go:build integration

package coordination_test

import (
	"context"
	"testing"
	"time"

	"github.com/dbos-inc/dbos-transact-golang/dbos"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/coordination/workflow"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
)

// outlasting returns a context that ends with the test, and not at a shutdown.
func outlasting(t *testing.T, ctx dbos.Context) dbos.Context {
	t.Helper()
	ctx, cancel := dbos.WithCancel(dbos.WithoutCancel(ctx))
	context.AfterFunc(t.Context(), cancel)
	return ctx
}

func TestPlainShutdown_ReleasesTheLeaseIfWorkflowsOnlyWait(t *testing.T) {
	t.Parallel()
	for name, database := range map[string]func(*testing.T) *fixture.Database{
		"adopted": adopted, "migrated": func(t *testing.T) *fixture.Database { t.Helper(); return fixture.Copy(t) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := database(t)
			o := harness.Watch(t, d)
			start := func() (*plainApp, dbos.Workflow[string, string]) {
				a := openPlain(t, sdkConfig(d))
				queue, err := dbos.RegisterQueue(a.sdk, "jobs")
				require.NoError(t, err)
				var order dbos.Workflow[string, string]
				order = func(ctx dbos.Context, id string) (string, error) {
					if id == "detached" {
						ctx = outlasting(t, ctx)
					}
					if id != "parent" {
						return dbos.Recv[string](ctx, "go", time.Hour)
					}
					handle, err := dbos.RunWorkflow(ctx, order, "child", dbos.WithQueue(queue), dbos.WithWorkflowID("child"))
					if err != nil {
						return "", err
					}
					return handle.GetResult()
				}
				return a.launch(t, order), order
			}
			a, order := start()
			a.start(t, order, "parent")
			a.start(t, order, "detached")
			o.Await(t, "2", `select count(*) from dbos.operation_outputs where function_name = 'DBOS.sleep'`)
			require.ErrorContains(t, dbos.Shutdown(a.sdk, time.Second), "workflows")
			require.Equal(t, "released", o.Lease(t, a.id()))
			require.Equal(t, "ENQUEUED", o.Status(t, "parent"))

			next, _ := start()
			for _, id := range []string{"child", "detached"} {
				require.NoError(t, dbos.Send(next.sdk, id, "yes", "go"))
				o.AwaitStatus(t, "SUCCESS", id)
			}
			o.AwaitStatus(t, "SUCCESS", "parent")
			require.Equal(t, "1", o.Text(t, attemptsOf, "parent"))
			require.Zero(t, a.log.count(event.Watchdog, event.LeaseLost))
		})
	}
}

func TestPlainShutdown_KeepsTheLeaseDuringACallOutsideAStep(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	a, calling := openPlain(t, sdkConfig(d)), make(chan error)
	order := a.saga(func(dbos.Context) error {
		calling <- a.ConfirmLease(t.Context())
		<-t.Context().Done()
		return nil
	})
	a.launch(t, order).start(t, order, "one")
	require.NoError(t, <-calling)
	require.Error(t, dbos.Shutdown(a.sdk, time.Second))
	require.Equal(t, "active", harness.Watch(t, d).Lease(t, a.id()))
}

func TestShutdown_ReleasesTheLeaseIfAWorkflowOfOurAPIOnlyWaits(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	o := harness.Watch(t, d)
	w := launch(t, config(d), func(r *worker) {
		workflow.Register(r, "shop.order", func(ctx workflow.Context, _ harness.Order) (string, error) {
			return dbos.Recv[string](outlasting(t, ctx), "go", time.Hour)
		})
	})
	harness.Submit(t, d, orders, "shop.order", "one")
	o.Await(t, "1", `select count(*) from dbos.operation_outputs where function_name = 'DBOS.sleep'`)
	ctx, cancel := context.WithTimeout(t.Context(), 4*time.Second)
	defer cancel()
	require.NoError(t, w.stop(ctx))
	require.Equal(t, "released", o.Lease(t, w.id()))
	require.Equal(t, "ENQUEUED", o.Status(t, "one"))
}

// The adoption guide teaches this test.
func TestPlainDrain_TheErrorOfAHandoverMatchesCanceled(t *testing.T) {
	t.Parallel()
	d, failures := fixture.Copy(t), make(chan error, 1)
	peer := openPlain(t, sdkConfig(d))
	peer.launch(t, peer.saga(func(ctx dbos.Context) error { return peer.step(ctx, "charge", nothing) }))
	a := openPlain(t, sdkConfig(d), coordination.WithDrainTime(time.Minute))
	order := a.saga(func(ctx dbos.Context) (err error) {
		for err == nil {
			err = a.step(ctx, "charge", nothing)
		}
		failures <- err
		return err
	})
	a.launch(t, order).start(t, order, "one")
	harness.Await(t, "a step runs", func() bool { return a.runs("charge") > 0 })
	require.NoError(t, coordination.Drain(a.sdk))
	require.ErrorIs(t, <-failures, context.Canceled)
}

// selectOne runs a step with dbos.Go. A shutdown ends the wait for it, so the workflow returns before the step does.
func selectOne(ctx dbos.Context, step dbos.Step[string]) (string, error) {
	outcome, err := dbos.Go(ctx, step)
	if err != nil {
		return "", err
	}
	return dbos.Select(ctx, []<-chan dbos.StepOutcome[string]{outcome})
}

// slowStep returns a step that closes begun. If it cooperates, it returns soon after its cancellation, and otherwise after the test.
func slowStep(t *testing.T, cooperates bool) (_ dbos.Step[string], begun chan struct{}) {
	t.Helper()
	begun = make(chan struct{})
	return func(ctx context.Context) (string, error) {
		close(begun)
		if !cooperates {
			<-t.Context().Done()
		}
		<-ctx.Done()
		<-time.After(100 * time.Millisecond)
		return "", ctx.Err()
	}, begun
}

func TestPlainShutdown_KeepsTheLeaseOnlyWhileAStepRuns(t *testing.T) {
	t.Parallel()
	afterAwaiting := func(ctx dbos.Context, step dbos.Step[string]) (string, error) {
		return dbos.RunAsStep(ctx, func(ctx context.Context) (string, error) {
			handle, err := dbos.RetrieveWorkflow[string](ctx.(dbos.Context), "waits")
			if err != nil {
				return "", err
			}
			_, _ = handle.GetResult(dbos.WithHandleTimeout(time.Second))
			return step(ctx)
		})
	}
	for name, c := range map[string]struct {
		run                      func(dbos.Context, dbos.Step[string]) (string, error)
		cooperates, anotherWaits bool
		lease, status            string
	}{
		"Parallel":             {selectOne, false, false, "active", "PENDING"},
		"ParallelBesideAWait":  {selectOne, false, true, "active", "PENDING"},
		"ParallelThatReturns":  {selectOne, true, false, "released", "ENQUEUED"},
		"ThatAwaitedAWorkflow": {afterAwaiting, false, true, "active", "PENDING"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := fixture.Copy(t)
			a, o := openPlain(t, sdkConfig(d)), harness.Watch(t, d)
			step, begun := slowStep(t, c.cooperates)
			order := func(ctx dbos.Context, id string) (string, error) {
				if id == "waits" {
					return dbos.Recv[string](outlasting(t, ctx), "go", time.Hour)
				}
				return c.run(ctx, step)
			}
			if a.launch(t, order); c.anotherWaits {
				a.start(t, order, "waits")
				o.Await(t, "1", `select count(*) from dbos.operation_outputs where function_name = 'DBOS.sleep'`)
			}
			a.start(t, order, "works")
			<-begun
			_ = dbos.Shutdown(a.sdk, time.Second)
			require.Equal(t, c.lease, o.Lease(t, a.id()))
			require.Equal(t, c.status, o.Status(t, "works"))
		})
	}
}

func TestShutdown_KeepsTheLeaseWhileAParallelStepOutlastsAWorkflowOfOurAPI(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	step, begun := slowStep(t, false)
	w := launch(t, config(d), func(r *worker) {
		workflow.Register(r, "shop.order", func(ctx workflow.Context, _ harness.Order) (string, error) { return selectOne(ctx, step) })
	})
	harness.Submit(t, d, orders, "shop.order", "one")
	<-begun
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
	defer cancel()
	require.ErrorIs(t, w.stop(ctx), coordination.ErrNotClean)
	require.Equal(t, "active", harness.Watch(t, d).Lease(t, w.id()))
}
