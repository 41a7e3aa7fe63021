package coordination_test

import (
	"context"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/test/harness/fixture"
	"github.com/kesita/platform/test/harness/postgres"
)

// The connection is opened before any lease, so it has none of the hooks of a fenced one.
func TestEarlyPool_AConnectionWhoseWriteWasInterruptedReleasesItsLocks(t *testing.T) { //nolint:paralleltest // it has an early pool
	const lock = `select pg_advisory_xact_lock(1)`
	for name, interrupted := range map[string]func(context.Context, *pgconn.PgConn) error{
		"a statement": func(ctx context.Context, conn *pgconn.PgConn) error { return conn.Exec(ctx, lock).Close() },
		"a batch, which pgx writes directly to the connection": func(ctx context.Context, conn *pgconn.PgConn) error {
			var batch pgconn.Batch
			batch.ExecParams(lock, nil, nil, nil, nil)
			return conn.ExecBatch(ctx, &batch).Close()
		},
	} {
		t.Run(name, func(t *testing.T) {
			pool, err := coordination.NewEarlyPool(t.Context(), postgres.OverTLS(fixture.Copy(t).WorkerURL))
			require.NoError(t, err)
			defer pool.Close()

			err = pgx.BeginFunc(t.Context(), pool, func(tx pgx.Tx) error {
				_, err := tx.Exec(t.Context(), `set local idle_in_transaction_session_timeout = 0; `+lock)
				require.NoError(t, err)
				conn := tx.Conn().PgConn()
				require.NoError(t, conn.Conn().SetDeadline(time.Now())) // as pgx does when a context ends
				return interrupted(t.Context(), conn)
			})
			require.ErrorContains(t, err, "timeout")

			ctx, cancel := context.WithTimeout(t.Context(), 12*time.Second) // pgx alone would hold the lock for 15 s
			defer cancel()
			_, err = pool.Exec(ctx, lock)
			require.NoError(t, err)
		})
	}
}
