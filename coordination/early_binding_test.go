//go:build integration

package coordination_test

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/dbos-inc/dbos-transact-golang/dbos"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
)

const ownExecutor = `select coalesce(current_setting('kesita.executor_id', true), '')`

func textOf(t *testing.T, pool *pgxpool.Pool, query string) (text string) {
	t.Helper()
	require.NoError(t, pool.QueryRow(t.Context(), query).Scan(&text))
	return text
}

func acquire(t *testing.T, pool *pgxpool.Pool, statements string) *pgxpool.Conn {
	t.Helper()
	conn, err := pool.Acquire(t.Context())
	require.NoError(t, err)
	t.Cleanup(conn.Release)
	_, err = conn.Exec(t.Context(), statements)
	require.NoError(t, err)
	return conn
}

func requireNoVerdict(t *testing.T, a *plainApp) {
	t.Helper()
	select {
	case <-a.Verdict():
		t.Fatal("the watchdog tripped, although the lease is valid")
	default:
	}
}

func TestEarlyPool_ThatWasIdleDuringTheWholeLeaseIsFencedAfterIt(t *testing.T) {
	d, ctx := adoptedWithNotes(t), t.Context()
	open := func(database string, before func(context.Context, *pgx.ConnConfig) error) *pgxpool.Pool {
		config, err := pgxpool.ParseConfig(d.WorkerURL)
		require.NoError(t, err)
		config.ConnConfig.Database, config.BeforeConnect = database, before
		pool, err := coordination.NewEarlyPoolWithConfig(ctx, config)
		require.NoError(t, err)
		t.Cleanup(pool.Close)
		return pool
	}
	var signsIn atomic.Bool
	unreachable := open(d.Name, func(context.Context, *pgx.ConnConfig) error {
		if !signsIn.Load() {
			return errors.New("no token")
		}
		return nil
	})
	aliased := open("alias", func(_ context.Context, config *pgx.ConnConfig) error { config.Database = d.Name; return nil })
	a := openPlain(t, dbos.Config{AppName: fixture.Application, ApplicationVersion: "1", SystemDBPool: ordinaryPool(t, d.WorkerURL, nil)})
	t.Run("UnderAnotherName", func(t *testing.T) {
		harness.Watch(t, d).Await(t, "true", `select bool_or(fenced_pool) from workflow_coordination.executor`)
		require.NoError(t, dbos.Shutdown(a.sdk, time.Minute))
		require.ErrorContains(t, writeNote(ctx, aliased), "KF002")
	})
	t.Run("WithoutAnAnswer", func(t *testing.T) {
		require.NoError(t, dbos.Shutdown(a.sdk, time.Minute))
		signsIn.Store(true)
		require.ErrorContains(t, writeNote(ctx, unreachable), "KF002")
	})
}

func TestEarlyPool_ConnectionsThatOutlastTheStartOrEndOfALease(t *testing.T) {
	d, ctx := adoptedWithNotes(t), t.Context()
	// As during an upgrade, the table has a guard, which looks for the lease in the transaction's snapshot.
	d.Exec(t, d.OwnerURL, `update workflow_coordination.application set adoption = adoption - 'sessions_only'; select workflow_coordination.guard_table('note')`)
	pool := earlyPool(t, d.WorkerURL+"&pool_max_conns=8")
	snapshot := acquire(t, pool, `begin isolation level repeatable read; select from note`)
	open, failed, idle := acquire(t, pool, `begin`), acquire(t, pool, `begin`), acquire(t, pool, `select`)
	_, err := failed.Exec(ctx, `select 1 / 0`)
	require.Error(t, err)
	first := openPlain(t, sdkConfig(d))
	t.Run("ASnapshotWithoutTheLeaseDoesNotEndTheProcess", func(t *testing.T) {
		require.ErrorContains(t, writeNote(ctx, snapshot), "KF003")
		requireNoVerdict(t, first)
	})
	require.NoError(t, dbos.Shutdown(first.sdk, time.Minute))

	for name, conn := range map[string]*pgxpool.Conn{"AnOpenTransaction": open, "AFailedTransaction": failed} {
		t.Run("ARollbackOf"+name, func(t *testing.T) {
			_, err := conn.Exec(ctx, "rollback;"+aNote)
			require.ErrorContains(t, err, "would not be fenced")
			_, err = conn.Exec(ctx, "rollback")
			require.NoError(t, err)
			require.ErrorContains(t, writeNote(ctx, conn), "KF002")
			_, err = conn.Exec(ctx, "begin; rollback; select")
			require.NoError(t, err, "later rollbacks leave the ID")
		})
	}
	t.Run("AResetAfterAComment", func(t *testing.T) {
		_, err := idle.Exec(ctx, "-- name: clean\n/* up */ reset all;"+aNote)
		require.ErrorContains(t, err, "would not be fenced")
	})
	t.Run("ARefusalUnderTheOldLeaseDoesNotEndTheNext", func(t *testing.T) {
		second := openPlain(t, sdkConfig(d))
		require.ErrorContains(t, writeNote(ctx, idle), "KF002")
		requireNoVerdict(t, second)
	})
}

func TestEarlyPool_BelongsToOneOfTwoLiveContexts(t *testing.T) {
	d := adoptedWithNotes(t)
	before := earlyPool(t, d.WorkerURL)
	first := openPlain(t, sdkConfig(d))
	between := earlyPool(t, d.WorkerURL)
	require.Equal(t, first.id(), textOf(t, between, ownExecutor))
	second := openPlain(t, sdkConfig(d))
	after := earlyPool(t, d.WorkerURL)
	for pool, owner := range map[*pgxpool.Pool]*plainApp{before: first, between: second, after: second} {
		require.Equal(t, owner.id(), textOf(t, pool, ownExecutor))
	}
	require.ErrorIs(t, writeNote(second.sdk, before), coordination.ErrConfiguration)
	require.NoError(t, dbos.Shutdown(first.sdk, time.Minute))
	require.ErrorContains(t, writeNote(t.Context(), before), "KF002", "it does not pass to a context that already existed")
	require.NoError(t, writeNote(t.Context(), between))
	requireNoVerdict(t, second)
}

func TestEarlyPool_OfTheDefaultSizeServesARetriedStartAndManyTransactions(t *testing.T) {
	d := adoptedWithNotes(t)
	_, err := coordination.NewContext(t.Context(), dbos.Config{AppName: fixture.Application, SystemDBPool: earlyPool(t, d.WorkerURL+"&pool_max_conns=1")})
	require.ErrorContains(t, err, "at least 2")

	config, err := pgxpool.ParseConfig(d.WorkerURL)
	require.NoError(t, err)
	config.ConnConfig.OnNotification = func(*pgconn.PgConn, *pgconn.Notification) {}
	listening, err := coordination.NewEarlyPoolWithConfig(t.Context(), config)
	require.NoError(t, err)
	defer listening.Close()
	_, err = coordination.NewContext(t.Context(), dbos.Config{AppName: fixture.Application, SystemDBPool: listening})
	require.ErrorContains(t, err, "OnNotification")

	pool := earlyPool(t, d.WorkerURL+"&pool_max_conns=4")
	_, err = coordination.NewContext(t.Context(), dbos.Config{AppName: "another", SystemDBPool: pool})
	require.Error(t, err)
	require.NoError(t, writeNote(t.Context(), pool), "a failed start leaves the pool as it was")
	a := openPlain(t, dbos.Config{AppName: fixture.Application, ApplicationVersion: "1", SystemDBPool: pool})
	require.EqualValues(t, 4, a.Usage().Pools["journal"][0].MaxConns())
	source, err := dbos.NewDataSource(a.sdk, pool)
	require.NoError(t, err)
	var cut atomic.Bool
	order := func(ctx dbos.Context, _ string) (string, error) {
		return dbos.RunAsTransaction(ctx, source, func(ctx context.Context, tx dbos.Tx) (string, error) {
			_, err := tx.Exec(ctx, aNote)
			if err == nil && !cut.Swap(true) {
				_, err = tx.Exec(ctx, `select pg_terminate_backend(pg_backend_pid())`)
			}
			return "done", err
		})
	}
	a.launch(t, order)
	const orders = 12
	for i := range orders {
		a.start(t, order, fmt.Sprint("order-", i))
	}
	o := harness.Watch(t, d)
	o.Await(t, fmt.Sprint(orders), `select count(*) from dbos.workflow_status where status = 'SUCCESS' and workflow_uuid like 'order-%'`)
	require.Equal(t, fmt.Sprint(orders+1), o.Text(t, `select count(*) from note`))
	requireNoVerdict(t, a)
}
