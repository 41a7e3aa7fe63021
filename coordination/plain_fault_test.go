package coordination_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync/atomic"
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
	"github.com/kesita/platform/test/harness/postgres"
)

// cutOnce is a statement that ends its own session the first time that it is asked for.
func (a *plainApp) cutOnce() string {
	if a.count("statement"); a.runs("statement") == 1 {
		return `select pg_terminate_backend(pg_backend_pid()), pg_sleep(60)`
	}
	return `select 1`
}

func TestPlain_ACutConnectionIsNoResultOfAStep(t *testing.T) {
	t.Parallel()
	for name, use := range map[string]func(ctx context.Context, a *plainApp) error{
		"Exec": func(ctx context.Context, a *plainApp) error {
			_, err := a.pool.Exec(ctx, a.cutOnce())
			return err
		},
		"WithAnotherContext": func(_ context.Context, a *plainApp) error {
			_, err := a.pool.Exec(context.Background(), a.cutOnce())
			return err
		},
		"WithAnErrorThatHidesItsCause": func(ctx context.Context, a *plainApp) error {
			if a.pool.QueryRow(ctx, a.cutOnce()).Scan(new(any)) != nil {
				return errors.New("the charge failed")
			}
			return nil
		},
		"Batch": func(ctx context.Context, a *plainApp) error {
			batch := &pgx.Batch{}
			batch.Queue(a.cutOnce())
			return a.pool.SendBatch(ctx, batch).Close()
		},
		"APoolOfOpenPool": func(ctx context.Context, a *plainApp) error {
			pool, err := a.OpenPool(ctx, a.pool.Config().ConnString(), 1)
			if err == nil {
				_, err = pool.Exec(ctx, a.cutOnce())
			}
			return err
		},
		"DatabaseSQL": func(ctx context.Context, a *plainApp) error {
			db := stdlib.OpenDBFromPool(a.pool)
			defer func() { _ = db.Close() }()
			tx, err := db.BeginTx(ctx, nil)
			if err != nil {
				return err
			}
			_, err = tx.ExecContext(ctx, a.cutOnce())
			return errors.Join(err, tx.Commit())
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := fixture.Copy(t)
			a := openPlain(t, sdkConfig(d))
			order := a.saga(func(ctx dbos.Context) error {
				return a.step(ctx, "charge", func(ctx context.Context) error { return use(ctx, a) })
			})
			require.Equal(t, "charged", resultOf(t, a.launch(t, order).start(t, order, "one")))
			require.Zero(t, a.runs("compensate"))
			require.Equal(t, 1, a.runs("reserve"))
			require.Equal(t, 2, a.runs("charge"))
			require.Equal(t, "1", harness.Watch(t, d).Text(t, attemptsOf, "one"))
			require.Zero(t, a.log.count(event.Stray, event.NeverStarted), "it did not wait to be found")
			require.Zero(t, a.exit.Load())
		})
	}
}

func TestPlain_TheApplicationsOwnErrorsAreRecorded(t *testing.T) {
	t.Parallel()
	for name, use := range map[string]func(ctx context.Context, a *plainApp) error{
		"AViolatedConstraint": func(ctx context.Context, a *plainApp) error {
			_, err := a.pool.Exec(ctx, `insert into shop.orders (id) values ('a'), ('a')`)
			return err
		},
		"ItsOwnStatementTimeout": func(ctx context.Context, a *plainApp) error {
			_, err := a.pool.Exec(ctx, `set local statement_timeout = 1; select pg_sleep(60)`)
			return err
		},
		"ItsOwnDeadlineInATransaction": func(ctx context.Context, a *plainApp) error {
			return pgx.BeginFunc(ctx, a.pool, func(tx pgx.Tx) error {
				limited, cancel := context.WithTimeout(ctx, 100*time.Millisecond)
				defer cancel()
				_, err := tx.Exec(limited, `select pg_sleep(2)`)
				return err
			})
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			a := openPlain(t, sdkConfig(fixture.Copy(t)))
			order := a.saga(func(ctx dbos.Context) error {
				return a.step(ctx, "charge", func(ctx context.Context) error { return use(ctx, a) })
			})
			require.Equal(t, "compensated", resultOf(t, a.launch(t, order).start(t, order, "one")))
			require.Equal(t, 1, a.runs("charge"))
		})
	}
}

func TestPlain_AStepThatCopesWithAnOutageIsRecorded(t *testing.T) {
	t.Parallel()
	a := openPlain(t, sdkConfig(fixture.Copy(t)))
	order := a.saga(func(ctx dbos.Context) error {
		_, err := dbos.RunAsStep(ctx, func(ctx context.Context) (int, error) {
			_, err := a.pool.Exec(ctx, a.cutOnce())
			return 0, err
		}, dbos.WithStepMaxRetries(1))
		return err
	})
	require.Equal(t, "charged", resultOf(t, a.launch(t, order).start(t, order, "one")))
	require.Zero(t, a.log.count(event.Workflow, event.Infrastructure))
}

func TestPlain_ARequestThatTimedOutWaitingForTheLeaseIsNoResultOfAStep(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	a, p, o := openPlain(t, sdkConfig(d)), newProvider(t), harness.Watch(t, d)
	inStep, unreachable := make(chan struct{}), make(chan struct{})
	order := a.saga(func(ctx dbos.Context) error {
		return a.step(ctx, "charge", func(ctx context.Context) error {
			var patience time.Duration
			if a.runs("charge") == 1 {
				close(inStep)
				<-unreachable
				patience = time.Nanosecond
			}
			return p.call(ctx, &worker{Runtime: a.Runtime}, patience)
		})
	})
	handle := a.launch(t, order).start(t, order, "one")
	<-inStep
	// The next lease check of a request is held until the test has ended its session.
	o.Await(t, "true", `select phase % 2 = 0 from workflow_coordination.executor where executor_id = $1::uuid`, a.id())
	holder := d.Connect(t, d.AdminURL)
	_, err := holder.Exec(t.Context(), `begin; lock table workflow_coordination.executor in share mode`)
	require.NoError(t, err)
	close(unreachable)
	o.Await(t, "true", `select coalesce(bool_or(pg_terminate_backend(pid)), false) from pg_stat_activity
		where datname = current_database() and wait_event_type = 'Lock' and query like '%note_phase%'`)
	require.NoError(t, holder.Close(t.Context()))
	require.Equal(t, "charged", resultOf(t, handle))
	require.EqualValues(t, 1, p.hits.Load())
}

func TestPlain_ARefusedCheckpointIsNoResultOfAStep(t *testing.T) {
	t.Parallel()
	for _, code := range []string{"57014", "40P01", "53100", "25006"} {
		t.Run(code, func(t *testing.T) {
			t.Parallel()
			d := fixture.Copy(t)
			fault := harness.Inject(t, d, harness.AtCheckpoint("one", 1, code, 1))
			a := openPlain(t, sdkConfig(d))
			order := a.saga(func(ctx dbos.Context) error { return a.step(ctx, "charge", nothing) })
			require.Equal(t, "charged", resultOf(t, a.launch(t, order).start(t, order, "one")))
			require.NotEqual(t, "0", fault.Hits(t))
			require.Zero(t, a.runs("compensate"))
		})
	}
}

func TestPlain_AParentGetsTheResultOfAnAbortedChildsNextRun(t *testing.T) {
	t.Parallel()
	a := openPlain(t, sdkConfig(fixture.Copy(t)))
	child := a.saga(func(ctx dbos.Context) error {
		return a.step(ctx, "charge", func(ctx context.Context) error {
			_, err := a.pool.Exec(ctx, a.cutOnce())
			return err
		})
	})
	parent := func(ctx dbos.Context, _ string) (string, error) {
		a.count("parent")
		handle, err := dbos.RunWorkflow(ctx, child, "")
		if err != nil {
			return "", err
		}
		return handle.GetResult()
	}
	dbos.RegisterWorkflow(a.sdk, parent)
	require.Equal(t, "charged", resultOf(t, a.launch(t, child).start(t, parent, "one")))
	require.Equal(t, 1, a.runs("parent"))
}

// dataSource returns a data source on a fenced pool.
func (a *plainApp) dataSource(t *testing.T, d *fixture.Database, pool *pgxpool.Pool) *dbos.DataSource {
	t.Helper()
	// The owner lets the SDK create its tables, which differ between the SDK's releases.
	owner, err := pgxpool.New(t.Context(), d.OwnerURL)
	require.NoError(t, err)
	t.Cleanup(owner.Close)
	_, err = dbos.NewDataSource(a.sdk, owner, dbos.WithDataSourceSchema("shop"), dbos.WithDataSourceName("migration"))
	require.NoError(t, err)
	d.Exec(t, d.OwnerURL, fmt.Sprintf(`select workflow_coordination.guard_table(('shop.' || tablename)::regclass)
		from pg_tables where schemaname = 'shop' and tablename like '%%transaction_completion%%';
		grant select, insert on all tables in schema shop to %s`, d.Worker.Name))
	source, err := dbos.NewDataSource(a.sdk, pool, dbos.WithDataSourceSchema("shop"))
	require.NoError(t, err)
	return source
}

// The SDK returns the error of that lookup to the workflow without trying to record a checkpoint.
func TestPlain_AnOutageInTheLookupOfATransactionIsNoResult(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	a := openPlain(t, sdkConfig(d))
	config, err := pgxpool.ParseConfig(d.WorkerURL + "&sslmode=disable")
	require.NoError(t, err)
	var timesOut atomic.Bool
	dial := config.ConnConfig.DialFunc
	config.ConnConfig.DialFunc = func(ctx context.Context, network, address string) (net.Conn, error) {
		if timesOut.Swap(false) {
			<-ctx.Done()
		}
		return dial(ctx, network, address)
	}
	require.NoError(t, a.ConfigurePool(config))
	pool, err := pgxpool.NewWithConfig(t.Context(), config)
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	source := a.dataSource(t, d, pool)
	order := a.saga(func(ctx dbos.Context) error {
		if a.count("charge"); a.runs("charge") == 1 {
			pool.Reset()
			timesOut.Store(true)
		}
		_, err := dbos.RunAsTransaction(ctx, source, func(context.Context, dbos.Tx) (int, error) { return 0, nil })
		return err
	})
	require.Equal(t, "charged", resultOf(t, a.launch(t, order).start(t, order, "one")))
	require.Equal(t, 2, a.runs("charge"))
}

func TestPlain_AnOutageIsNoResultOfATransaction(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	a := openPlain(t, sdkConfig(d))
	source := a.dataSource(t, d, a.pool)
	order := a.saga(func(ctx dbos.Context) error {
		_, err := dbos.RunAsTransaction(ctx, source, func(ctx context.Context, tx dbos.Tx) (int, error) {
			if _, err := tx.Exec(ctx, `insert into shop.orders (id) values ('one');`+a.cutOnce()); err != nil {
				return 0, errors.New("the charge failed") // which the SDK does not repeat
			}
			return 0, nil
		})
		return err
	})
	require.Equal(t, "charged", resultOf(t, a.launch(t, order).start(t, order, "one")))
	require.Equal(t, "1", harness.Watch(t, d).Text(t, `select count(*) from shop.orders`))
}

func TestPlain_NoStepBeginsWithoutALease(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	a := openPlain(t, sdkConfig(d))
	between, proceed := make(chan struct{}), make(chan struct{})
	order := a.saga(func(ctx dbos.Context) error {
		close(between)
		<-proceed
		return a.step(ctx, "charge", nothing)
	})
	a.launch(t, order).start(t, order, "one")
	<-between
	d.Expire(t, a.ExecutorID())
	_, err := a.CheckLease(t.Context()) // ends the answer that steps share
	require.Error(t, err)
	close(proceed)
	harness.Await(t, "the forced exit", func() bool { return a.exit.Load() == coordination.ExitRestart })
	require.Zero(t, a.runs("charge"))
	require.Zero(t, a.runs("compensate"))
	require.Equal(t, "PENDING", harness.Watch(t, d).Status(t, "one"))
}

func TestPlain_ALostOutcomeOfAWorkflowWithoutAQueueIsFound(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	harness.Inject(t, d, harness.AtOutcome("one", "57014", 1))
	a := openPlain(t, sdkConfig(d), coordination.WithTiming(patient()))
	order := a.saga(func(ctx dbos.Context) error { return a.step(ctx, "charge", nothing) })
	a.launch(t, order).start(t, order, "one")
	harness.Watch(t, d).AwaitStatus(t, "SUCCESS", "one")
	require.Equal(t, 1, a.runs("charge"))
}

// After a write that has timed out, pgx by itself waits 15 s for a server that has no reason to hang up.
func TestPlain_AConnectionWhoseWriteWasInterruptedIsClosed(t *testing.T) {
	t.Parallel()
	config := sdkConfig(fixture.Copy(t))
	config.DatabaseURL = postgres.OverTLS(config.DatabaseURL)
	a := openPlain(t, config, coordination.WithTiming(patient()))
	conn, err := a.pool.Acquire(t.Context())
	require.NoError(t, err)
	defer conn.Release()
	session := conn.Conn().PgConn()
	require.NoError(t, session.Conn().SetDeadline(time.Now())) // as pgx does when a context ends
	_, err = conn.Exec(t.Context(), `select 1`)
	require.ErrorContains(t, err, "timeout")
	select {
	case <-session.CleanupDone():
	case <-time.After(12 * time.Second):
		require.Fail(t, "the connection is still open")
	}
}
