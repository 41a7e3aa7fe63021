//go:build integration

package coordination_test

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/dbos-inc/dbos-transact-golang/dbos"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jackc/pgx/v5/stdlib"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
)

const (
	insertOrder = `insert into shop.orders (id) values ($1)`
	countOrders = `select count(*) from shop.orders where id = $1`
)

// cutStep is a step whose connection is cut the first time that any step of the application asks.
func (a *plainApp) cutStep(ctx dbos.Context) error {
	return a.step(ctx, "charge", func(ctx context.Context) error {
		_, err := a.pool.Exec(ctx, a.cutOnce())
		return err
	})
}

// lateWrites are the ways in which a step can write. Each calls pause, and commits the order "late" after that.
var lateWrites = map[string]func(ctx context.Context, a *plainApp, pause func()) error{
	"Exec": func(ctx context.Context, a *plainApp, pause func()) error {
		pause()
		_, err := a.pool.Exec(ctx, `insert into shop.orders (id) values ('late')`)
		return err
	},
	"ATransactionThatIsOpen": func(ctx context.Context, a *plainApp, pause func()) error {
		return pgx.BeginFunc(context.Background(), a.pool, func(tx pgx.Tx) error {
			_, err := tx.Exec(ctx, insertOrder, "late")
			pause()
			return err
		})
	},
	"Batch": func(ctx context.Context, a *plainApp, pause func()) error {
		pause()
		batch := &pgx.Batch{}
		batch.Queue(insertOrder, "late")
		return a.pool.SendBatch(ctx, batch).Close()
	},
	"CopyFrom": func(ctx context.Context, a *plainApp, pause func()) error {
		pause()
		_, err := a.pool.CopyFrom(ctx, pgx.Identifier{"shop", "orders"}, []string{"id"}, pgx.CopyFromRows([][]any{{"late"}}))
		return err
	},
	"PgConn": func(ctx context.Context, a *plainApp, pause func()) error {
		conn, err := a.pool.Acquire(ctx)
		if err != nil {
			return err
		}
		defer conn.Release()
		pause()
		return conn.Conn().PgConn().Exec(ctx, `insert into shop.orders (id) values ('late')`).Close()
	},
	"PgConnAfterAStatement": func(ctx context.Context, a *plainApp, pause func()) error {
		return a.pool.AcquireFunc(ctx, func(conn *pgxpool.Conn) error {
			_, _ = conn.Exec(ctx, `select 1`)
			pause()
			return conn.Conn().PgConn().Exec(ctx, `insert into shop.orders (id) values ('late')`).Close()
		})
	},
	"DatabaseSQL": func(ctx context.Context, a *plainApp, pause func()) error {
		db := stdlib.OpenDBFromPool(a.pool)
		defer func() { _ = db.Close() }()
		pause()
		_, err := db.ExecContext(ctx, insertOrder, "late")
		return err
	},
}

func TestAbort_NoWriteOfAParallelStepCommitsAfterwards(t *testing.T) {
	t.Parallel()
	for name, write := range lateWrites {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := fixture.Copy(t)
			a := openPlain(t, sdkConfig(d), coordination.WithTiming(patient()))
			abortBeside(t, a, func(ctx context.Context, pause func()) error { return write(ctx, a, pause) })
			require.Equal(t, "0", harness.Watch(t, d).Text(t, countOrders, "late"))
			require.Zero(t, a.exit.Load())
		})
	}
}

func TestAbort_AStatementThatWaitsForALockDoesNotCommitAfterwards(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	a, o := openPlain(t, sdkConfig(d), coordination.WithTiming(patient())), harness.Watch(t, d)
	holder := d.Connect(t, d.AdminURL)
	_, err := holder.Exec(t.Context(), `begin; lock table shop.orders`)
	require.NoError(t, err)
	waiting, wrote := make(chan struct{}), make(chan error, 1)
	order := func(ctx dbos.Context, _ string) (string, error) {
		a.count("run")
		first := a.runs("run") == 1
		_, _ = dbos.Go(ctx, func(ctx context.Context) (string, error) {
			if first {
				_, err := a.pool.Exec(ctx, insertOrder, "late")
				wrote <- err
			}
			return "", nil
		}, dbos.WithStepName("reserve"))
		<-waiting
		return "charged", a.cutStep(ctx)
	}
	handle := a.launch(t, order).start(t, order, "one")
	o.Await(t, "1", `select count(*) from pg_locks where relation = 'shop.orders'::regclass and not granted
		and database = (select oid from pg_database where datname = current_database())`)
	close(waiting)
	require.Equal(t, "charged", resultOf(t, handle))
	require.NoError(t, holder.Close(t.Context()))
	require.Error(t, <-wrote)
	require.Equal(t, "0", o.Text(t, countOrders, "late"))
}

func TestAbort_TheRunsOwnCleanUpHasNoEffect(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	a, p := openPlain(t, sdkConfig(d)), newProvider(t)
	order := func(ctx dbos.Context, _ string) (string, error) {
		err := a.cutStep(ctx)
		if err != nil {
			_, _ = a.pool.Exec(context.Background(), insertOrder, "failed")
			_ = p.call(ctx, &worker{Runtime: a.Runtime}, 0)
			_, _ = dbos.Enqueue[string](a.sdk, "refunds", "refund", "", dbos.WithEnqueueWorkflowID("refund"))
		}
		return "charged", err
	}
	require.Equal(t, "charged", resultOf(t, a.launch(t, order).start(t, order, "one")))
	o := harness.Watch(t, d)
	require.Equal(t, "0", o.Text(t, countOrders, "failed"))
	require.Equal(t, "0", o.Text(t, `select count(*) from dbos.workflow_status where workflow_uuid = 'refund'`))
	require.Zero(t, p.hits.Load())
}

// tree is a workflow that starts a chain of descendants, each with a context that its parent cancels when it returns. The input is the number
// of levels below it. The last one waits until open is closed, and the root calls middle once that one runs.
func (a *plainApp) tree(levels int, open <-chan struct{}, middle func(ctx dbos.Context, cancel func()) error) dbos.Workflow[string, string] {
	var node dbos.Workflow[string, string]
	reached := make(chan struct{})
	reach := sync.OnceFunc(func() { close(reached) })
	node = func(ctx dbos.Context, input string) (string, error) {
		below, _ := strconv.Atoi(input)
		if below == 0 {
			return "packed", a.step(ctx, "pack", func(ctx context.Context) error {
				reach()
				select {
				case <-open:
					return nil
				case <-ctx.Done():
					return ctx.Err()
				}
			})
		}
		limited, cancel := dbos.WithTimeout(ctx, time.Hour)
		defer cancel()
		child, err := dbos.RunWorkflow(limited, node, strconv.Itoa(below-1), dbos.WithWorkflowID(strconv.Itoa(below-1)))
		if err != nil {
			return "", err
		}
		if below == levels {
			<-reached
			if err := middle(ctx, cancel); err != nil {
				return "", err
			}
		}
		return child.GetResult()
	}
	return node
}

// The SDK cancels the levels of a tree in no particular order, and only some orders show a fault, so there are two deep trees.
func TestAbort_NoCancellationReachesADescendant(t *testing.T) {
	t.Parallel()
	for _, levels := range []int{1, 3, 12} {
		t.Run(fmt.Sprint(levels, "Levels"), func(t *testing.T) {
			t.Parallel()
			d := fixture.Copy(t)
			a, open := openPlain(t, sdkConfig(d), coordination.WithTiming(patient())), make(chan struct{})
			order := a.tree(levels, open, func(ctx dbos.Context, _ func()) error { return a.cutStep(ctx) })
			handle := a.launch(t, order).start(t, order, strconv.Itoa(levels))
			harness.Await(t, "the root runs again", func() bool { return a.runs("charge") == 2 })
			close(open)
			require.Equal(t, "packed", resultOf(t, handle))
			require.Equal(t, "0", harness.Watch(t, d).Text(t, `select count(*) from dbos.workflow_status where name = 'order' and status <> 'SUCCESS'`))
			require.NotContains(t, a.log.text(), `"level":"ERROR"`)
		})
	}
}

func TestAbort_AHealthyParentStillCancelsItsDescendants(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	a, o := openPlain(t, sdkConfig(d)), harness.Watch(t, d)
	order := a.tree(2, nil, func(_ dbos.Context, cancel func()) error { cancel(); return nil })
	a.launch(t, order).start(t, order, "2")
	o.AwaitStatus(t, "CANCELLED", "1")
	o.AwaitStatus(t, "CANCELLED", "0")
}

func TestAbort_AChildThatOutlivesItsParentsRunRecordsItsOutcome(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	a, open := openPlain(t, sdkConfig(d)), make(chan struct{})
	child := a.held(open)
	parent := func(ctx dbos.Context, _ string) (string, error) {
		handle, err := dbos.RunWorkflow(ctx, child, "")
		if err := errors.Join(err, a.cutStep(ctx)); err != nil {
			return "", err
		}
		return handle.GetResult()
	}
	dbos.RegisterWorkflow(a.sdk, parent)
	handle := a.launch(t, child).start(t, parent, "one")
	harness.Await(t, "the parent runs again", func() bool { return a.runs("charge") == 2 })
	close(open)
	require.Equal(t, "charged", resultOf(t, handle))
	require.Equal(t, 1, a.runs("wait"))
}

// outlastStrayCheck returns when a worker with the timing patient has looked for strays for longer than Timing.UnrunClaim.
func outlastStrayCheck(t *testing.T, a *plainApp, o *harness.Observer) {
	t.Helper()
	_, err := dbos.RegisterQueue(a.sdk, "later")
	require.NoError(t, err)
	_, err = dbos.Enqueue[string](a.sdk, "later", "unknown", "", dbos.WithEnqueueWorkflowID("stray"))
	require.NoError(t, err)
	o.Await(t, "parked", `select kind from workflow_coordination.set_aside where workflow_id = 'stray'`)
}

func TestAbort_ARunThatWaitsForItsOwnStepEndsNoProcess(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	a, open := openPlain(t, sdkConfig(d), coordination.WithTiming(patient())), make(chan struct{})
	order := func(ctx dbos.Context, _ string) (string, error) {
		rendering := make(chan struct{}, 1)
		slow, _ := dbos.Go(ctx, func(context.Context) (string, error) { rendering <- struct{}{}; <-open; return "", nil })
		<-rendering
		return "charged", errors.Join(a.cutStep(ctx), (<-slow).Err)
	}
	handle := a.launch(t, order).start(t, order, "one")
	harness.Await(t, "the run is aborted", func() bool { return a.log.count(event.Workflow, event.Infrastructure) == 1 })
	outlastStrayCheck(t, a, harness.Watch(t, d))
	close(open)
	require.Equal(t, "charged", resultOf(t, handle))
	require.NotContains(t, a.log.text(), `"operation":"`+string(event.Watchdog))
}

func TestAbort_ALaterRunIsNotTakenForOneThatWasCancelled(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	a, o, open := openPlain(t, sdkConfig(d), coordination.WithTiming(patient())), harness.Watch(t, d), make(chan struct{})
	request, giveUp := dbos.WithCancel(a.sdk)
	defer giveUp()
	order := func(ctx dbos.Context, _ string) (string, error) {
		if err := a.cutStep(ctx); err != nil {
			giveUp()
			return "", err
		}
		return "charged", a.step(ctx, "work", func(context.Context) error { <-open; return nil })
	}
	a.launch(t, order)
	_, err := dbos.RunWorkflow(request, order, "", dbos.WithWorkflowID("one"))
	require.NoError(t, err)
	o.AwaitStatus(t, "CANCELLED", "one")
	resumed, err := dbos.ResumeWorkflow[string](a.sdk, "one")
	require.NoError(t, err)
	harness.Await(t, "the second run works", func() bool { return a.runs("work") == 1 })
	outlastStrayCheck(t, a, o)
	close(open)
	require.Equal(t, "charged", resultOf(t, resumed))
	require.Equal(t, 1, a.runs("work"))
	require.NotContains(t, a.log.text(), `"operation":"`+string(event.Watchdog))
}

func TestAbort_ARunThatIgnoresItsErrorsIsReplacedAndEndsNoProcess(t *testing.T) {
	t.Parallel()
	inParallel := func(a *plainApp, ctx dbos.Context) error {
		done, _ := dbos.Go(ctx, func(ctx context.Context) (string, error) {
			_, err := a.pool.Exec(ctx, a.cutOnce())
			return "", err
		})
		return (<-done).Err
	}
	for name, c := range map[string]struct {
		queued bool
		try    func(*plainApp, dbos.Context) error
	}{
		"FromAQueue":        {true, (*plainApp).cutStep},
		"StartedDirectly":   {false, (*plainApp).cutStep},
		"WithParallelSteps": {true, inParallel},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := fixture.Copy(t)
			a := openPlain(t, sdkConfig(d), coordination.WithTiming(patient()))
			queue, err := dbos.RegisterQueue(a.sdk, "shipping", dbos.WithWorkerConcurrency(1))
			require.NoError(t, err)
			var options []dbos.WorkflowOption
			if c.queued {
				options = append(options, dbos.WithQueue(queue))
			}
			var slot sync.Mutex
			try := func(ctx dbos.Context) error {
				slot.Lock()
				err := c.try(a, ctx)
				slot.Unlock()
				return err
			}
			order := func(ctx dbos.Context, _ string) (string, error) {
				for ctx.Err() == nil && try(ctx) != nil {
					<-time.After(20 * time.Millisecond)
				}
				return "charged", nil
			}
			a.launch(t, order).start(t, order, "one", options...)
			harness.Watch(t, d).AwaitStatus(t, "SUCCESS", "one")
			require.Equal(t, 2, a.runs("statement"))
			require.NotContains(t, a.log.text(), `"operation":"`+string(event.Watchdog))
		})
	}
}

func TestAbort_TheHandleOfARunThatGivesUpLateGetsTheResult(t *testing.T) {
	t.Parallel()
	a := openPlain(t, sdkConfig(fixture.Copy(t)), coordination.WithTiming(patient()))
	order := func(ctx dbos.Context, _ string) (string, error) {
		for a.runs("charge") < 2 && ctx.Err() == nil {
			if a.cutStep(ctx) == nil {
				return "charged", nil
			}
			<-time.After(20 * time.Millisecond)
		}
		return "given up", nil
	}
	require.Equal(t, "charged", resultOf(t, a.launch(t, order).start(t, order, "one")))
}

func TestAbort_ARunThatGivesUpBesideTheNextOneDoesNotDisturbIt(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	a, o, open := openPlain(t, sdkConfig(d), coordination.WithTiming(patient())), harness.Watch(t, d), make(chan struct{})
	order := func(ctx dbos.Context, _ string) (string, error) {
		for a.cutStep(ctx) != nil {
			if <-time.After(20 * time.Millisecond); a.runs("work") > 0 {
				return "given up", nil
			}
		}
		return "charged", a.step(ctx, "work", func(context.Context) error { <-open; return nil })
	}
	handle := a.launch(t, order).start(t, order, "one")
	harness.Await(t, "the second run works", func() bool { return a.runs("work") == 1 })
	outlastStrayCheck(t, a, o)
	require.Equal(t, "PENDING", o.Status(t, "one"))
	close(open)
	require.Equal(t, "charged", resultOf(t, handle))
	require.Equal(t, 1, a.runs("work"))
}

func TestAbort_NoRunGoesOnPollingForItsWorkflow(t *testing.T) {
	t.Parallel()
	const workflows = 20
	d := fixture.Copy(t)
	a, o := openPlain(t, sdkConfig(d)), harness.Watch(t, d)
	queue, err := dbos.RegisterQueue(a.sdk, "shipping")
	require.NoError(t, err)
	order := func(ctx dbos.Context, id string) (string, error) {
		err := a.step(ctx, id, func(ctx context.Context) (err error) {
			if a.runs(id) == 1 {
				_, err = a.pool.Exec(ctx, `select pg_terminate_backend(pg_backend_pid()), pg_sleep(60)`)
			}
			return err
		})
		if err != nil {
			return "", err
		}
		return dbos.Recv[string](ctx, "approval", time.Hour)
	}
	a.launch(t, order)
	handles := map[string]dbos.WorkflowHandle[string]{}
	for _, id := range numbered("direct", workflows/2) {
		handles[id] = a.start(t, order, id)
		a.start(t, order, "not "+id, dbos.WithQueue(queue))
	}
	o.Await(t, strconv.Itoa(workflows), `select count(*) from dbos.operation_outputs where function_name = 'DBOS.sleep'`)

	// A poll for an outcome would now wait for this lock. Nothing else reads that table, except the probe.
	holder := d.Connect(t, d.AdminURL)
	_, err = holder.Exec(t.Context(), `begin; lock table dbos.workflow_output`)
	require.NoError(t, err)
	o.Exec(t, `select pg_sleep(1.5)`)
	const polls = `select count(*) from pg_stat_activity
		where datname = current_database() and wait_event_type = 'Lock' and query like 'SELECT status,%'`
	require.Equal(t, "0", o.Text(t, polls))
	// The query does find the poll of a handle.
	retrieved, err := dbos.RetrieveWorkflow[string](a.sdk, numbered("direct", 1)[0])
	require.NoError(t, err)
	go func() { _, _ = retrieved.GetResult() }()
	o.Await(t, "1", polls)
	require.NoError(t, holder.Close(t.Context()))

	for id, handle := range handles {
		require.NoError(t, dbos.Send(a.sdk, id, "approved", "approval"))
		defer func() { require.Equal(t, "approved", resultOf(t, handle)) }() //nolint:gocritic // all messages are sent first
	}
}

func TestAbort_AFaultElsewhereRepeatsAStepAtMostOnce(t *testing.T) {
	t.Parallel()
	const cut = `select pg_terminate_backend(pg_backend_pid()), pg_sleep(60)`
	d := fixture.Copy(t)
	a := openPlain(t, sdkConfig(d))
	order := a.saga(func(ctx dbos.Context) error {
		return a.step(ctx, "charge", func(context.Context) error {
			var request sync.WaitGroup
			request.Go(func() { _, _ = a.pool.Exec(context.Background(), cut) })
			request.Wait()
			return errors.New("the card was declined")
		})
	})
	require.Equal(t, "compensated", resultOf(t, a.launch(t, order).start(t, order, "one")))
	require.Equal(t, 2, a.runs("charge"))
}

func TestAbort_AStepsOwnFaultsCountWhateverItsContext(t *testing.T) {
	t.Parallel()
	a := openPlain(t, sdkConfig(fixture.Copy(t)))
	order := a.saga(func(ctx dbos.Context) error {
		return a.step(ctx, "charge", func(context.Context) (err error) {
			if a.runs("charge") < 3 {
				_, err = a.pool.Exec(context.Background(), `select pg_terminate_backend(pg_backend_pid()), pg_sleep(60)`)
			}
			return err
		})
	})
	require.Equal(t, "charged", resultOf(t, a.launch(t, order).start(t, order, "one")))
}
