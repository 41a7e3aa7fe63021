//go:build integration

package coordination_test

import (
	"context"
	"database/sql"
	"net"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/dbos-inc/dbos-transact-golang/dbos"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/coordination/inspect"
	"github.com/kesita/platform/coordination/lease"
	"github.com/kesita/platform/coordination/timing"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
	"github.com/kesita/platform/test/harness/pooler"
	"github.com/kesita/platform/worker/migrate"
)

const aNote = `insert into note default values`

// adoptedWithNotes returns an adopted database with a table, which the API's login may write too. The owner has no
// rights over that login's sessions. Like an ordinary login, it inherits the rights of a role that a test grants it.
func adoptedWithNotes(t *testing.T) *fixture.Database {
	t.Helper()
	d := adopted(t)
	d.Exec(t, d.OwnerURL, `create table note ()`)
	d.Exec(t, d.AdminURL, `grant all on note to public; grant usage on schema public to public; grant connect on database "`+d.Name+`" to public`)
	d.Exec(t, d.AdminURL, `revoke `+d.API.Name+`, pg_signal_backend from `+d.Owner.Name+`; alter role `+d.Owner.Name+` inherit`)
	return d
}

func earlyPool(t *testing.T, url string) *pgxpool.Pool {
	t.Helper()
	pool, err := coordination.NewEarlyPool(t.Context(), url)
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	return pool
}

func writeNote(ctx context.Context, db lease.Connection) error {
	_, err := db.Exec(ctx, aNote)
	return err
}

// The tests of early pools do not run in parallel. Such a pool asks every worker of the process whether it has the same database, and
// the workers of other tests are often cut off from theirs.

func TestEarlyPool_EveryConnectionIsFencedOnceThereIsALease(t *testing.T) {
	d, ctx := adoptedWithNotes(t), t.Context()
	pool, elsewhere := earlyPool(t, d.WorkerURL), earlyPool(t, adoptedWithNotes(t).WorkerURL)
	held, err := pool.Acquire(ctx)
	require.NoError(t, err)
	defer held.Release()
	tx, err := pool.Begin(ctx)
	require.NoError(t, err)
	defer func() { _ = tx.Rollback(ctx) }()
	require.NoError(t, writeNote(ctx, pool), "before the lease")
	db, err := sql.Open(coordination.DriverName, d.APIURL)
	require.NoError(t, err)
	defer func() { _ = db.Close() }()
	throughSQL := func() error { _, err := db.ExecContext(ctx, aNote); return err }
	require.NoError(t, throughSQL())

	first := openPlain(t, sdkConfig(d))
	require.NoError(t, writeNote(ctx, pool))
	require.NoError(t, throughSQL())
	require.NoError(t, dbos.Shutdown(first.sdk, time.Minute))

	require.ErrorContains(t, writeNote(ctx, pool), "KF002")
	require.ErrorContains(t, writeNote(ctx, tx), "KF002")
	require.ErrorContains(t, throughSQL(), "KF002")
	for _, reset := range []string{"select", "reset all", "discard all"} {
		_, err = held.Exec(ctx, reset)
		require.NoError(t, err)
		require.ErrorContains(t, writeNote(ctx, held), "KF002", reset)
	}
	_, err = held.Exec(ctx, "reset all;"+aNote)
	require.ErrorContains(t, err, "would not be fenced")
	require.NoError(t, writeNote(ctx, elsewhere), "a pool of another database")

	openPlain(t, sdkConfig(d))
	require.NoError(t, writeNote(ctx, pool), "under the next lease")
	require.NoError(t, throughSQL())
	require.ErrorIs(t, writeNote(context.WithoutCancel(first.sdk), pool), coordination.ErrConfiguration, "work of the first context")
	require.ErrorContains(t, writeNote(ctx, held), "KF002")
}

func TestEarlyPool_AsSystemPoolItCommitsATransactionWithItsCheckpoint(t *testing.T) {
	d := adoptedWithNotes(t)
	pool := earlyPool(t, d.WorkerURL)
	c := dbos.Config{AppName: fixture.Application, ApplicationVersion: "1", SystemDBPool: pool}
	a := openPlain(t, c)
	_, err := coordination.NewContext(t.Context(), c)
	require.ErrorContains(t, err, "in use by another context")
	source, err := dbos.NewDataSource(a.sdk, pool)
	require.NoError(t, err)
	order := func(ctx dbos.Context, _ string) (string, error) {
		return dbos.RunAsTransaction(ctx, source, func(ctx context.Context, tx dbos.Tx) (limit string, err error) {
			// The SDK's statements with this alias get a further condition, which would fail here.
			const likeAListing = `insert into note select WHERE $1 returning current_setting('idle_in_transaction_session_timeout') AS s0`
			err = tx.QueryRow(ctx, likeAListing, true).Scan(&limit)
			return limit, err
		})
	}
	a.launch(t, order)
	require.Equal(t, "0", resultOf(t, a.start(t, order, "one")))
	require.Equal(t, "1 0", harness.Watch(t, d).Text(t, `select (select count(*) from note) || ' ' || count(*) from dbos.transaction_completion`),
		"a separate data source would have recorded the transaction")
	queues, err := dbos.ListQueues(a.sdk)
	require.NoError(t, err)
	require.Empty(t, queues, "the SDK's statements are recognised, so the probe's queue is hidden")
}

func TestEarlyPool_AnApplicationThatUsesEveryConnectionDoesNotEndItsProcess(t *testing.T) {
	d := adoptedWithNotes(t)
	pool := earlyPool(t, d.WorkerURL+"&pool_max_conns=3")
	a := openPlain(t, dbos.Config{AppName: fixture.Application, ApplicationVersion: "1", SystemDBPool: pool}, coordination.WithTiming(hurried()))
	a.launch(t, a.held(nil))
	for range 2 { // the SDK listens on the third
		conn, err := pool.Acquire(t.Context())
		require.NoError(t, err)
		t.Cleanup(conn.Release)
	}
	select {
	case <-a.Verdict():
		t.Fatal("the watchdog tripped")
	case <-time.After(hurried().Lease):
	}
}

// The SDK's longest pause between two polls does not scale, so this takes more than two minutes.
func TestEarlyPool_AQueueThatGetsNoConnectionEndsNoProcessHoweverBusyThePoolIs(t *testing.T) {
	d, pace := adoptedWithNotes(t), hurried()
	pool := earlyPool(t, d.WorkerURL+"&pool_max_conns=3")
	a := openPlain(t, dbos.Config{AppName: fixture.Application, ApplicationVersion: "1", SystemDBPool: pool}, coordination.WithTiming(pace))
	_, err := dbos.RegisterQueue(a.sdk, "orders")
	require.NoError(t, err)
	a.launch(t, func(dbos.Context, string) (string, error) { return "done", nil })
	var held []*pgxpool.Conn
	for range 2 { // the SDK listens on the third
		conn, err := pool.Acquire(t.Context())
		require.NoError(t, err)
		t.Cleanup(conn.Release)
		held = append(held, conn)
	}
	client, err := dbos.NewClient(t.Context(), dbos.ClientConfig{DatabaseURL: d.OwnerURL, AppName: fixture.Application})
	require.NoError(t, err)
	t.Cleanup(func() { _ = dbos.Shutdown(client, time.Second) })
	_, err = dbos.Enqueue[string](client, "orders", "order", "", dbos.WithEnqueueWorkflowID("one"), dbos.WithEnqueueApplicationVersion("1"))
	require.NoError(t, err)
	select {
	case <-a.Verdict():
		t.Fatal("the watchdog tripped")
	case <-time.After(pace.BacklogStall(timing.Production().ClaimBackoff) + 3*pace.Monitor):
	}
	for _, conn := range held {
		conn.Release()
	}
	harness.Watch(t, d).AwaitStatus(t, "SUCCESS", "one")
}

func TestEarlyPool_ARevocationEndsTheSessionsFromBeforeTheLease(t *testing.T) {
	d, ctx := adoptedWithNotes(t), t.Context()
	pool := earlyPool(t, d.WorkerURL)
	held, err := pool.Acquire(ctx)
	require.NoError(t, err)
	defer held.Release()
	tx, err := pool.BeginTx(ctx, pgx.TxOptions{IsoLevel: pgx.RepeatableRead})
	require.NoError(t, err)
	defer func() { _ = tx.Rollback(ctx) }()
	require.NoError(t, writeNote(ctx, tx), "its snapshot hides the lease from here on")

	a := openPlain(t, sdkConfig(d))
	require.NoError(t, writeNote(ctx, held))
	require.NoError(t, writeNote(ctx, tx))
	takeOverLost(t, d, hold(t, d.WorkerURL), a.ExecutorID())
	require.Error(t, writeNote(ctx, held))
	require.Error(t, tx.Commit(ctx))
	require.Equal(t, "1", harness.Watch(t, d).Text(t, `select count(*) from note`))
}

func TestNewContext_ConnectsAsTheSystemPoolDoes(t *testing.T) {
	t.Parallel()
	d := adoptedWithNotes(t)
	address := mustParse(t, d.WorkerURL).Host
	own, err := pgxpool.ParseConfig(strings.Replace(d.WorkerURL, address, "127.0.0.1:1", 1))
	require.NoError(t, err)
	var dialled, welcomed atomic.Int64
	tracer := &countingTracer{}
	own.ConnConfig.Tracer = tracer
	own.ConnConfig.DialFunc = func(ctx context.Context, network, _ string) (net.Conn, error) {
		dialled.Add(1)
		return new(net.Dialer).DialContext(ctx, network, address)
	}
	own.AfterConnect = func(ctx context.Context, conn *pgx.Conn) error {
		welcomed.Add(1)
		_, err := conn.Exec(ctx, `set application_name = 'shop'`)
		return err
	}
	open := func() dbos.Config {
		pool, err := pgxpool.NewWithConfig(t.Context(), own.Copy())
		require.NoError(t, err)
		t.Cleanup(pool.Close)
		return dbos.Config{AppName: fixture.Application, ApplicationVersion: "1", SystemDBPool: pool}
	}
	a := openPlain(t, open())
	order := a.saga(func(dbos.Context) error { return nil })
	require.Equal(t, "charged", resultOf(t, a.launch(t, order).start(t, order, "one")))
	require.Positive(t, min(dialled.Load(), welcomed.Load(), tracer.statements.Load()))
	harness.Watch(t, d).Await(t, "0", `select count(*) from pg_stat_activity where datname = current_database() and application_name = 'shop'`)

	own.ConnConfig.OnNotification = func(*pgconn.PgConn, *pgconn.Notification) {}
	require.Contains(t, openPlain(t, open()).log.text(), "OnNotification", "earlier releases accepted such a pool")
}

func TestLogins_EndTheSessionsOfAnotherLoginUnderAnotherHostName(t *testing.T) {
	t.Parallel()
	d, ctx := adoptedWithNotes(t), t.Context()
	a, o := openPlain(t, sdkConfig(d)), harness.Watch(t, d)
	second := strings.Replace(d.APIURL, "127.0.0.1", "localhost", 1)
	pool, err := coordination.NewPool(a.sdk, second)
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	config, err := pgxpool.ParseConfig(second)
	require.NoError(t, err)
	var logins lease.Logins
	logins.Add(lease.Identity{Timing: timing.Production()}, config)
	begin := func() uint32 {
		tx, err := pool.Begin(ctx)
		require.NoError(t, err)
		require.NoError(t, writeNote(ctx, tx))
		t.Cleanup(func() { _ = tx.Rollback(context.Background()) })
		return tx.Conn().PgConn().PID()
	}
	control, err := pgxpool.New(ctx, d.OwnerURL)
	require.NoError(t, err)
	defer control.Close()
	const exists = `select count(*) from pg_stat_activity where pid = $1`

	t.Run("OfARun", func(t *testing.T) {
		pid := begin()
		existed, err := logins.EndOwnSessions(ctx, control, a.ExecutorID(), map[uint32]time.Duration{pid: 0})
		require.NoError(t, err)
		require.Equal(t, 1, existed)
		o.Await(t, "0", exists, pid)
	})
	t.Run("OfALostWorker", func(t *testing.T) {
		pid := begin()
		d.Expire(t, a.ExecutorID())
		require.ErrorContains(t, writeNote(ctx, pool), "KF001", "a new connection")
		_, err := logins.EndSessions(ctx, control, a.ExecutorID())
		require.NoError(t, err)
		o.Await(t, "0", exists, pid)
	})
}

func TestPooler_InSessionModeTheFenceSurvivesAReset(t *testing.T) {
	t.Parallel()
	for name, ignored := range map[string]string{"Refusing": "", "Dropping": "options,kesita.arrives"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := adoptedWithNotes(t)
			c := sdkConfig(d)
			c.DatabaseURL = pooler.Start(t, d.WorkerURL, "transaction", ignored)
			_, err := coordination.NewContext(t.Context(), c)
			require.ErrorIs(t, err, lease.ErrIdentityLost)
			require.ErrorContains(t, err, "transaction mode")

			c.DatabaseURL = pooler.Start(t, d.WorkerURL, "session", ignored)
			a := openPlain(t, c)
			conn, err := a.pool.Acquire(t.Context())
			require.NoError(t, err)
			defer conn.Release()
			for _, reset := range []string{"select", "reset all", "discard all"} {
				require.NoError(t, writeNote(t.Context(), conn))
				_, err = conn.Exec(t.Context(), reset)
				require.NoError(t, err)
			}
			takeOverLost(t, d, hold(t, d.WorkerURL), a.ExecutorID()) // the session looks like one that the pooler has passed on
			require.ErrorContains(t, writeNote(t.Context(), conn), "KF002")
		})
	}
}

func TestForDevelopment_CreatesTheDatabaseAndGivesItToTheNextApplication(t *testing.T) {
	t.Parallel()
	d := fixture.Unmigrated(t)
	fresh := mustParse(t, d.AdminURL)
	fresh.Path = "/" + url.PathEscape(d.Name+"_new")
	t.Cleanup(func() {
		conn, err := pgx.Connect(context.Background(), d.AdminURL)
		require.NoError(t, err)
		_, err = conn.Exec(context.Background(), `drop database "`+d.Name+`_new" with (force)`)
		require.NoError(t, err)
		require.NoError(t, conn.Close(context.Background()))
	})
	_, err := coordination.NewContext(t.Context(), dbos.Config{AppName: "shop", DatabaseURL: fresh.String()})
	require.ErrorContains(t, err, "kesita adopt")
	for _, name := range []string{"shop", "shop-test"} {
		a := openPlain(t, dbos.Config{AppName: name, ApplicationVersion: name, DatabaseURL: fresh.String()}, migrate.ForDevelopment())
		order := a.saga(func(dbos.Context) error { return nil })
		require.Equal(t, "charged", resultOf(t, a.launch(t, order).start(t, order, name)))
		_, err := coordination.NewContext(t.Context(), dbos.Config{AppName: "third", DatabaseURL: fresh.String()}, migrate.ForDevelopment())
		require.ErrorContains(t, err, "a database of its own")
		require.NoError(t, dbos.Shutdown(a.sdk, time.Minute))
	}
}

func TestDoctor_WarnsOfAWorkerWithoutAFencedPool(t *testing.T) {
	t.Parallel()
	d := adoptedWithNotes(t)
	pool, err := pgxpool.New(t.Context(), d.OwnerURL)
	require.NoError(t, err)
	defer pool.Close()
	a := openPlain(t, dbos.Config{AppName: fixture.Application, ApplicationVersion: "1", SystemDBPool: pool})
	warned := func() (objects []string) {
		report, err := inspect.Database(t.Context(), pool, inspect.Options{OwnURL: d.OwnerURL})
		require.NoError(t, err)
		for _, finding := range report.Findings {
			if finding.Check == inspect.Fence && finding.Severity != inspect.OK {
				objects = append(objects, finding.Object)
			}
		}
		return objects
	}
	require.Equal(t, []string{a.id()}, warned())
	fenced, err := coordination.NewPool(a.sdk, d.OwnerURL)
	require.NoError(t, err)
	defer fenced.Close()
	require.Empty(t, warned())
}
