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
