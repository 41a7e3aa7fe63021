//go:build integration

package coordination_test

import (
	"context"
	"runtime"
	"sync"
	"testing"
	"time"

	"github.com/dbos-inc/dbos-transact-golang/dbos"
	"github.com/jackc/pgx/v5/stdlib"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/coordination/workflow"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
)

// abortBeside runs a workflow whose first run is aborted while its parallel step is in pause. The step goes on when the
// second run has finished, and must then fail.
func abortBeside(t *testing.T, a *plainApp, step func(ctx context.Context, pause func()) error) {
	t.Helper()
	paused, resume, returned := make(chan struct{}), make(chan struct{}), make(chan error, 1)
	order := func(ctx dbos.Context, _ string) (string, error) {
		a.count("run")
		first := a.runs("run") == 1
		_, _ = dbos.Go(ctx, func(ctx context.Context) (string, error) {
			if first {
				returned <- step(ctx, func() { close(paused); <-resume })
			}
			return "", nil
		}, dbos.WithStepName("reserve"))
		<-paused
		return "charged", a.cutStep(ctx)
	}
	require.Equal(t, "charged", resultOf(t, a.launch(t, order).start(t, order, "one")))
	close(resume)
	require.Error(t, <-returned)
}

// The statement that would release the lock is refused, so the connection must not go back to its pool.
func TestAbort_ASessionLockOfTheRunIsReleased(t *testing.T) {
	t.Parallel()
	const lock, unlock = `select pg_advisory_lock(4711)`, `select pg_advisory_unlock(4711)`
	d := fixture.Copy(t)
	a := openPlain(t, sdkConfig(d), coordination.WithTiming(patient()))
	db := stdlib.OpenDBFromPool(a.pool)
	defer func() { _ = db.Close() }()
	abortBeside(t, a, func(ctx context.Context, pause func()) error {
		conn, err := db.Conn(ctx)
		if err != nil {
			return err
		}
		defer func() { _ = conn.Close() }()
		if _, err := conn.ExecContext(ctx, lock); err != nil {
			return err
		}
		pause()
		_, err = conn.ExecContext(ctx, unlock)
		return err
	})
	harness.Watch(t, d).Await(t, "true", `select pg_try_advisory_xact_lock(4711)`)
}

func TestAbort_AnIdleConnectionOfDatabaseSQLStaysUsable(t *testing.T) {
	t.Parallel()
	a := openPlain(t, sdkConfig(fixture.Copy(t)), coordination.WithTiming(patient()))
	db := stdlib.OpenDBFromPool(a.pool)
	defer func() { _ = db.Close() }()
	db.SetMaxIdleConns(1)
	var before, after int
	abortBeside(t, a, func(ctx context.Context, pause func()) error {
		_ = db.QueryRowContext(ctx, `select pg_backend_pid()`).Scan(&before)
		pause()
		_, err := a.pool.Exec(ctx, insertOrder, "late")
		return err
	})
	require.NoError(t, db.QueryRowContext(t.Context(), `select pg_backend_pid()`).Scan(&after))
	require.Equal(t, before, after)
}

func TestAbort_AGoroutineThatIgnoresItsErrorsDoesNotDisturbTheNextRun(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	a, open, goOn := openPlain(t, sdkConfig(d), coordination.WithTiming(patient())), make(chan struct{}), make(chan struct{})
	letFirstRunReturn := sync.OnceFunc(func() { close(goOn) })
	order := func(ctx dbos.Context, _ string) (string, error) {
		if err := a.cutStep(ctx); err != nil {
			go func() {
				defer letFirstRunReturn()
				for ctx.Err() == nil && dbos.WriteStream(ctx, "progress", "working") != nil {
					<-time.After(20 * time.Millisecond)
				}
			}()
			<-goOn
			return "", err
		}
		return "charged", a.step(ctx, "work", func(context.Context) error { letFirstRunReturn(); <-open; return nil })
	}
	handle := a.launch(t, order).start(t, order, "one")
	harness.Await(t, "the second run works", func() bool { return a.runs("work") == 1 })
	o := harness.Watch(t, d)
	outlastStrayCheck(t, a, o)
	require.Equal(t, "1", o.Text(t, `select count(*) from workflow_coordination.takeover where workflow_id = 'one'`))
	close(open)
	require.Equal(t, "charged", resultOf(t, handle))
	require.Equal(t, 1, a.runs("work"))
}

func TestAbort_AChildWithoutStepsRecordsTheOutcomeOfItsNextRun(t *testing.T) {
	t.Parallel()
	a, running := openPlain(t, sdkConfig(fixture.Copy(t)), coordination.WithTiming(patient())), make(chan struct{})
	child := func(ctx dbos.Context, _ string) (string, error) {
		if a.count("child"); a.runs("child") == 1 {
			close(running)
			<-ctx.Done()
		}
		return "packed", ctx.Err()
	}
	dbos.RegisterWorkflow(a.sdk, child)
	order := func(ctx dbos.Context, _ string) (string, error) {
		limited, cancel := dbos.WithCancel(ctx)
		defer cancel()
		handle, err := dbos.RunWorkflow(limited, child, "")
		if err != nil {
			return "", err
		}
		<-running
		if err := a.cutStep(ctx); err != nil {
			return "", err
		}
		return handle.GetResult()
	}
	require.Equal(t, "packed", resultOf(t, a.launch(t, order).start(t, order, "one")))
	require.Equal(t, 2, a.runs("child"))
}

func TestAbort_NoRecordOfAFinishedRunRemains(t *testing.T) {
	t.Parallel()
	a := openPlain(t, sdkConfig(fixture.Copy(t)), coordination.WithTiming(patient()))
	order := a.saga(a.cutStep)
	a.launch(t, order)
	for _, id := range []string{"aborted", "healthy"} {
		require.Equal(t, "charged", resultOf(t, a.start(t, order, id)))
		// A connection of pgx keeps the contexts of its last statements.
		a.ResetPools()
		a.pool.Reset()
		harness.Await(t, "the run is forgotten", func() bool {
			runtime.GC()
			return !a.RemembersRunOf(id)
		})
	}
}

// A wait ends the run. The workflow may be waiting for the very thing that its parallel step asks for.
func TestAbort_AParallelStepOfOurAPIGoesOnWhileItsWorkflowWaits(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	a := openPlain(t, sdkConfig(d), coordination.WithQueues(coordination.Queue{Name: orders, Concurrency: 2}))
	o, running, waits, wrote := harness.Watch(t, d), make(chan struct{}), make(chan struct{}), make(chan error, 1)
	workflow.Register(a.Runtime, "shop.order", func(ctx workflow.Context, _ harness.Order) (string, error) {
		_, _ = dbos.Go(ctx, func(ctx context.Context) (string, error) {
			close(running)
			<-waits
			_, err := a.pool.Exec(ctx, insertOrder, "asked")
			wrote <- err
			return "", err
		}, dbos.WithStepName("ask"))
		<-running
		return "", workflow.Sleep(ctx, time.Hour)
	})
	require.NoError(t, dbos.Launch(a.sdk))
	harness.Submit(t, d, orders, "shop.order", "one")
	o.AwaitStatus(t, "DELAYED", "one")
	harness.Await(t, "the run has left", func() bool { return len(a.Host().Running()) == 0 })
	close(waits)
	require.NoError(t, <-wrote)
	require.Equal(t, "1", o.Text(t, countOrders, "asked"))
}

func TestAbort_APlainChildOfOurAPIIsNoPartOfItsParentsRun(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	a, o := openPlain(t, sdkConfig(d), coordination.WithQueues(coordination.Queue{Name: orders, Concurrency: 2})), harness.Watch(t, d)
	open := make(chan struct{})
	child := a.held(open)
	dbos.RegisterWorkflow(a.sdk, child)
	workflow.Register(a.Runtime, "shop.order", func(ctx workflow.Context, _ harness.Order) (string, error) {
		if _, err := dbos.RunWorkflow(ctx, child, "", dbos.WithWorkflowID("child")); err != nil {
			return "", err
		}
		return "", workflow.Sleep(ctx, 1500*time.Millisecond)
	})
	require.NoError(t, dbos.Launch(a.sdk))
	harness.Submit(t, d, orders, "shop.order", "one")
	o.AwaitStatus(t, "SUCCESS", "one")
	close(open)
	handle, err := dbos.RetrieveWorkflow[string](a.sdk, "child")
	require.NoError(t, err)
	require.Equal(t, "charged", resultOf(t, handle))
	require.Equal(t, 1, a.runs("wait"))
}
