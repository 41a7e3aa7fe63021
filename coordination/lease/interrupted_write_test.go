package lease_test

import (
	"context"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination/lease"
	"github.com/kesita/platform/test/harness/fixture"
	"github.com/kesita/platform/test/harness/postgres"
)

// A context that ends just before a statement is written makes the write time out. TLS then refuses
// all further writes, so pgx cannot say goodbye, and would wait 15 s for the server to hang up.
func TestAConnectionWhoseWriteWasInterruptedEndsItsTransactionAndLeavesItsPool(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	url := postgres.OverTLS(d.WorkerURL)
	for name, configure := range map[string]func(lease.Identity, *pgxpool.Config){
		"our own pool": func(id lease.Identity, config *pgxpool.Config) { id.Apply(config.ConnConfig) },
		"a copy of the application's pool": func(id lease.Identity, config *pgxpool.Config) {
			id.Template = config.Copy()
			id.Apply(config.ConnConfig)
		},
		"the application's pool": func(id lease.Identity, config *pgxpool.Config) { id.FenceConnection(config.ConnConfig) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			config, err := pgxpool.ParseConfig(url)
			require.NoError(t, err)
			config.MaxConns = 1
			id := lease.Identity{ExecutorID: d.Executor(t, longLease), Timing: limits()}
			id.Timing.IdleInTransaction = time.Minute // or the server would end the session first
			configure(id, config)
			pool, err := pgxpool.NewWithConfig(t.Context(), config)
			require.NoError(t, err)
			defer pool.Close()
			lock := func(ctx context.Context, tx pgx.Tx) error {
				_, err := tx.Exec(ctx, `select pg_advisory_xact_lock(hashtext($1))`, name)
				return err
			}

			err = pgx.BeginFunc(t.Context(), pool, func(tx pgx.Tx) error {
				require.NoError(t, lock(t.Context(), tx))
				require.NoError(t, tx.Conn().PgConn().Conn().SetDeadline(time.Now())) // as pgx does when a context ends
				return lock(t.Context(), tx)
			})
			require.ErrorContains(t, err, "timeout")

			// This needs both the pool's only place and the lock.
			ctx, cancel := context.WithTimeout(t.Context(), 12*time.Second)
			defer cancel()
			require.NoError(t, pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) error { return lock(ctx, tx) }))
		})
	}
}
