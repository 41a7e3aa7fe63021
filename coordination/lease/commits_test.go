package lease_test

import (
	"context"
	"testing"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination/lease"
	"github.com/kesita/platform/coordination/timing"
	"github.com/kesita/platform/test/harness/fixture"
)

// commitsOf returns synchronous_commit of the only connection of a pool, at its second use.
func commitsOf(t *testing.T, config *pgxpool.Config) (setting string) {
	t.Helper()
	config.MaxConns = 1
	pool, err := pgxpool.NewWithConfig(t.Context(), config)
	require.NoError(t, err)
	defer pool.Close()
	for range 2 {
		require.NoError(t, pool.QueryRow(t.Context(), `show synchronous_commit`).Scan(&setting))
	}
	return setting
}

func TestSynchronousCommit_IsRaisedButNeverLowered(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	parse := func(url string) *pgxpool.Config {
		config, err := pgxpool.ParseConfig(url)
		require.NoError(t, err)
		return config
	}
	check := func(want, source string, application *pgxpool.Config) {
		id := lease.Identity{ExecutorID: uuid.New(), Timing: timing.Production(), Template: application}
		own, err := id.PoolConfig(application.ConnString(), 1)
		require.NoError(t, err)
		require.Equal(t, want, commitsOf(t, own), "a pool of Kesita, with the setting of %s", source)
		if application.AfterConnect == nil && application.AfterRelease == nil { // in its own pool, the application's hooks decide
			require.NoError(t, id.Fence(own.ConnConfig, application))
			require.Equal(t, want, commitsOf(t, application), "a pool of the application, with the setting of %s", source)
		}
	}
	for given, want := range map[string]string{"off": "on", "local": "on", "remote_write": "on", "on": "on", "remote_apply": "remote_apply"} {
		d.Exec(t, d.AdminURL, `alter database "`+d.Name+`" reset synchronous_commit`)
		check(want, "the URL", parse(d.WorkerURL+"&synchronous_commit="+given))
		hooked := parse(d.WorkerURL)
		hooked.AfterConnect = func(ctx context.Context, conn *pgx.Conn) error {
			_, err := conn.Exec(ctx, `set synchronous_commit = `+given)
			return err
		}
		check(want, "a hook", hooked)

		d.Exec(t, d.AdminURL, `alter database "`+d.Name+`" set synchronous_commit = `+given)
		check(want, "the database", parse(d.WorkerURL))
		resetting := parse(d.WorkerURL)
		resetting.AfterRelease = func(conn *pgx.Conn) bool {
			_, err := conn.Exec(context.Background(), `reset all`)
			return err == nil
		}
		check(want, "the database, after RESET ALL", resetting)
	}
}
