//go:build integration

package coordination_test

import (
	"context"
	"testing"

	"github.com/dbos-inc/dbos-transact-golang/dbos"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/coordination/lease"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
)

// noteCommits records the synchronous_commit of each session that writes a checkpoint or a lease.
const noteCommits = `
create table public.commits (setting text);
grant select on public.commits to public;
create function public.note_commits() returns trigger language plpgsql security definer as $$
begin insert into public.commits values (current_setting('synchronous_commit')); return null; end $$;
create trigger note_commits after insert on dbos.operation_outputs execute function public.note_commits();
create trigger note_commits after insert on workflow_coordination.executor execute function public.note_commits()`

// requireCommits checks the recorded sessions, and a session of the pool after RESET ALL.
func requireCommits(t *testing.T, want string, d *fixture.Database, pool lease.Connection) {
	t.Helper()
	require.Equal(t, want, harness.Watch(t, d).Text(t, `select string_agg(distinct setting, ' ') from public.commits`))
	_, err := pool.Exec(t.Context(), `reset all`)
	require.NoError(t, err)
	var setting string
	require.NoError(t, pool.QueryRow(t.Context(), `show synchronous_commit`).Scan(&setting))
	require.Equal(t, want, setting)
}

func raisedCommits() map[string]string {
	return map[string]string{"off": "on", "remote_write": "on", "remote_apply": "remote_apply"}
}

func TestSynchronousCommit_OpenRaisesItAndNeverLowersIt(t *testing.T) {
	t.Parallel()
	for given, want := range raisedCommits() {
		for _, source := range []string{"database", "URL"} {
			t.Run(given+" in the "+source, func(t *testing.T) {
				t.Parallel()
				d := fixture.Copy(t)
				d.Exec(t, d.AdminURL, noteCommits)
				c := config(d)
				if source == "URL" {
					c.DatabaseURL += "&synchronous_commit=" + given
				} else {
					d.Exec(t, d.AdminURL, `alter database "`+d.Name+`" set synchronous_commit = `+given)
				}
				r := launch(t, c, single)
				harness.Submit(t, d, orders, "shop.order", "a")
				harness.Watch(t, d).AwaitStatus(t, "SUCCESS", "a")
				requireCommits(t, want, d, r.pool)
			})
		}
	}
}

// It uses an early pool, so it does not run in parallel.
func TestSynchronousCommit_NewContextRaisesItAndNeverLowersIt(t *testing.T) {
	for given, want := range raisedCommits() {
		t.Run(given, func(t *testing.T) {
			d := adoptedWithNotes(t)
			d.Exec(t, d.AdminURL, noteCommits+`; alter database "`+d.Name+`" set synchronous_commit = `+given)
			resetting, err := pgxpool.ParseConfig(d.WorkerURL)
			require.NoError(t, err)
			resetting.AfterRelease = func(conn *pgx.Conn) bool {
				_, err := conn.Exec(context.Background(), `reset all`)
				return err == nil
			}
			pool, err := coordination.NewEarlyPoolWithConfig(t.Context(), resetting)
			require.NoError(t, err)
			t.Cleanup(pool.Close)
			c := sdkConfig(d)
			c.SystemDBPool = pool
			a := openPlain(t, c)
			order := a.saga(func(dbos.Context) error { return nil })
			require.Equal(t, "charged", resultOf(t, a.launch(t, order).start(t, order, "a")))
			requireCommits(t, want, d, pool)
			requireCommits(t, want, d, a.pool)
		})
	}
}

func TestSynchronousCommit_AHookMayStrengthenIt(t *testing.T) {
	t.Parallel()
	d := adoptedWithNotes(t)
	d.Exec(t, d.AdminURL, noteCommits)
	pool := ordinaryPool(t, d.WorkerURL, func(config *pgxpool.Config) {
		config.AfterConnect = func(ctx context.Context, conn *pgx.Conn) error {
			_, err := conn.Exec(ctx, `set synchronous_commit = remote_apply`)
			return err
		}
	})
	openPlain(t, dbos.Config{AppName: fixture.Application, ApplicationVersion: "1", SystemDBPool: pool})
	require.Equal(t, "remote_apply", harness.Watch(t, d).Text(t, `select string_agg(distinct setting, ' ') from public.commits`))
}
