//go:build integration

package coordination_test

import (
	"context"
	"testing"
	"time"

	"github.com/dbos-inc/dbos-transact-golang/dbos"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/coordination/timing"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
)

// outlast waits until the database's clock has advanced by more than span.
func outlast(t *testing.T, o *harness.Observer, span time.Duration) {
	t.Helper()
	o.Await(t, "true", `select clock_timestamp() > $1::text::timestamptz + $2::interval`, o.Text(t, `select clock_timestamp()::text`), span)
}

func TestPlain_ATransactionMayOutlastTheLeaseThatItBeganWith(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	a, o, ctx := openPlain(t, sdkConfig(d), coordination.WithTiming(hurried())), harness.Watch(t, d), t.Context()
	const insert = `insert into shop.orders (id) values (gen_random_uuid())`
	begin := func(level pgx.TxIsoLevel, first string) pgx.Tx {
		tx, err := a.configuredPool(t, func(*pgxpool.Config) {}).BeginTx(ctx, pgx.TxOptions{IsoLevel: level})
		require.NoError(t, err)
		t.Cleanup(func() { _ = tx.Rollback(context.Background()) })
		_, err = tx.Exec(ctx, first)
		require.NoError(t, err)
		return tx
	}
	open := []pgx.Tx{begin(pgx.ReadCommitted, insert), begin(pgx.RepeatableRead, insert), begin(pgx.Serializable, `select 1`)}
	stale := begin(pgx.RepeatableRead, `select 1`)
	outlast(t, o, hurried().Lease)
	for _, tx := range open {
		_, err := tx.Exec(ctx, insert)
		require.NoError(t, err)
		require.NoError(t, tx.Commit(ctx))
	}
	require.Equal(t, "5", o.Text(t, `select count(*) from shop.orders`))
	require.Zero(t, a.exit.Load())

	o.Exec(t, `update workflow_coordination.executor set state = 'revoked', revoked_at = now()`)
	_, err := stale.Exec(ctx, insert)
	require.ErrorContains(t, err, "KF002", "its snapshot does not hide a revocation")
}

func TestPlain_WaitingForALockIsNeitherAnErrorNorAStall(t *testing.T) {
	t.Parallel()
	for _, table := range []string{"shop.orders", "dbos.operation_outputs", "dbos.workflow_status"} {
		t.Run(table, func(t *testing.T) {
			t.Parallel()
			d := fixture.Copy(t)
			a, o := openPlain(t, sdkConfig(d), coordination.WithTiming(hurried())), harness.Watch(t, d)
			inStep, locked := make(chan struct{}, 2), make(chan struct{})
			order := a.saga(func(ctx dbos.Context) error {
				return a.step(ctx, "charge", func(ctx context.Context) error {
					inStep <- struct{}{}
					<-locked
					return pgx.BeginFunc(ctx, a.pool, func(tx pgx.Tx) error {
						_, err := tx.Exec(ctx, `insert into shop.orders (id) values ('a')`)
						return err
					})
				})
			})
			handle := a.launch(t, order).start(t, order, "one")
			<-inStep
			migration := d.Connect(t, d.AdminURL)
			_, err := migration.Exec(t.Context(), `begin; lock table `+table)
			close(locked)
			require.NoError(t, err)
			sent := make(chan error, 1)
			go func() { sent <- dbos.Send(a.sdk, "one", "hello", "topic") }()
			outlast(t, o, hurried().Watchdog+hurried().Probe)
			require.NoError(t, migration.Close(t.Context()))

			require.Equal(t, "charged", resultOf(t, handle))
			require.NoError(t, <-sent)
			require.Equal(t, 1, a.runs("charge"))
			select {
			case <-a.Verdict():
				t.Fatal("the watchdog ended a process that only waited")
			default:
			}
		})
	}
}

func TestPlain_AStopBesideAnOpenTransactionEndsTheLeaseAndLetsItCommit(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	a, o := openPlain(t, sdkConfig(d)), harness.Watch(t, d)
	inStep := make(chan struct{})
	order := func(ctx dbos.Context, _ string) (string, error) {
		return "", a.step(ctx, "wait", func(ctx context.Context) error { close(inStep); <-ctx.Done(); return ctx.Err() })
	}
	a.launch(t, order).start(t, order, "one")
	<-inStep
	tx, err := a.pool.Begin(t.Context())
	require.NoError(t, err)
	defer func() { _ = tx.Rollback(context.Background()) }()
	_, err = tx.Exec(t.Context(), `insert into shop.orders (id) values ('a')`)
	require.NoError(t, err)

	require.NoError(t, a.Shutdown(t.Context()))
	require.Equal(t, "true", o.Text(t, `select expires_at <= clock_timestamp() from workflow_coordination.executor`))
	require.NoError(t, tx.Commit(t.Context()))
	scanner, _ := scannerOf(t, d, timing.Production())
	require.NoError(t, scanner.RunOnce(t.Context()))
	require.Equal(t, "ENQUEUED", o.Status(t, "one"))
	require.Equal(t, "0", o.Text(t, attemptsOf, "one"))
}
