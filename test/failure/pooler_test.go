//go:build integration

package failure_test

import (
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/coordination/lease"
	"github.com/kesita/platform/coordination/timing"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
	"github.com/kesita/platform/test/harness/pooler"
)

// A pooler lends one server session to many clients, so it keeps no start-up parameter that it does not know,
// in session mode neither. A worker behind one says so and ends; it neither starts without a fence nor tries for ever.
func TestAPoolerThatLosesTheIdentityIsRefusedAtTheStart(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	const dropped = "kesita.executor_id, statement_timeout, idle_in_transaction_session_timeout, tcp_user_timeout, lock_timeout, " +
		"synchronous_commit, default_transaction_isolation, options"
	cases := []struct{ name, mode, ignored string }{
		{"TransactionModeThatRefusesIt", "transaction", ""},
		{"TransactionModeThatDropsIt", "transaction", dropped},
		{"SessionModeThatDropsIt", "session", dropped},
	}
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			_, err := coordination.Open(t.Context(), coordination.Config{
				Application: fixture.Application, Version: fixture.Version, DatabaseURL: pooler.Start(t, d.WorkerURL, c.mode, c.ignored),
				Timing: timing.Production(), Environ: []string{},
			})
			require.ErrorIs(t, err, lease.ErrIdentityLost)
			verdict := coordination.Diagnose(err)
			require.Equal(t, event.IdentityLost, verdict.Reason, err)
			require.False(t, verdict.Retry)
			require.Equal(t, coordination.ExitConfiguration, verdict.ExitCode)
			require.Equal(t, "0", harness.Watch(t, d).Text(t, `select count(*) from workflow_coordination.executor`))
		})
	}
}

// The same in the middle of the work: a session that reaches the server without its identity writes nothing.
func TestAWriteThroughAPoolerThatDropsTheIdentityIsRefused(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	config, err := pgx.ParseConfig(pooler.Start(t, d.WorkerURL, "transaction", "kesita.executor_id"))
	require.NoError(t, err)
	config.RuntimeParams["kesita.executor_id"] = d.Executor(t, time.Hour.Milliseconds()).String()
	config.DefaultQueryExecMode = pgx.QueryExecModeExec
	conn, err := pgx.ConnectConfig(t.Context(), config)
	require.NoError(t, err)
	t.Cleanup(func() { _ = conn.Close(t.Context()) })
	_, err = conn.Exec(t.Context(), `insert into shop.orders (id) values ('a')`)
	var refused *pgconn.PgError
	require.ErrorAs(t, err, &refused)
	require.Equal(t, "KF003", refused.Code)
}
