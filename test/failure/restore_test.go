//go:build integration

package failure_test

import (
	"testing"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/coordination/inspect"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
)

// After a restore or a promotion that lost commits the database does not know an executor. Its process stops
// by itself; the next one starts anew, does not guess about what the lost one had, and goes on with it when a person has
// confirmed that it is gone.
func TestAnExecutorThatTheDatabaseForgotStopsAndItsWorkIsNotGuessedAt(t *testing.T) {
	wait(t)
	p := production()
	d := fixture.Copy(t)
	o := harness.Watch(t, d)
	first := harness.Start(t, p.environment(d))
	lost := first.AwaitReady(t)
	harness.Submit(t, d, "orders", "shop.order", "a")
	o.AwaitOrder(t, "run/a/ship")
	o.Exec(t, `delete from workflow_coordination.executor where executor_id = $1::uuid`, lost)
	require.Equal(t, coordination.ExitRestart, first.ExitCode(t))
	require.Len(t, watchdogLines(first), 1)

	second := harness.Start(t, p.environment(d))
	heir := second.AwaitReady(t)
	require.NotEqual(t, lost, heir)
	harness.Submit(t, d, "orders", "shop.sleep", "b")
	o.AwaitStatus(t, "SUCCESS", "b")
	seen := count([]*harness.Worker{second}, "executor_coordination", "lease_active")
	harness.Await(t, "it scanned a dozen times", func() bool {
		return count([]*harness.Worker{second}, "executor_coordination", "lease_active") > seen+1
	})
	require.Equal(t, lost, o.Text(t, `select executor_id from dbos.workflow_status where workflow_uuid = 'a' and status = 'PENDING'`))
	require.Equal(t, "0", o.Text(t, `select count(*) from workflow_coordination.takeover`))

	pool, err := pgxpool.New(t.Context(), d.OwnerURL)
	require.NoError(t, err)
	defer pool.Close()
	_, err = inspect.Revoke(t.Context(), pool, uuid.MustParse(lost), false)
	require.ErrorIs(t, err, inspect.ErrUnregistered)
	done, err := inspect.Revoke(t.Context(), pool, uuid.MustParse(lost), true)
	require.NoError(t, err)
	require.True(t, done.Buried)
	o.Open(t, "a")
	o.AwaitStatus(t, "SUCCESS", "a")
	require.Equal(t, heir+"/0", o.Order(t, "shipped/a"))
	second.MustStopCleanly(t)
}

// A restore to a moment before a revocation does not bring the revoked executor back: its lease is over by the
// database's clock, and it writes nothing and ends.
func TestARestoreDoesNotReviveARevokedExecutor(t *testing.T) {
	wait(t)
	p := production()
	d := fixture.Copy(t)
	o := harness.Watch(t, d)
	first := harness.Start(t, p.environment(d))
	lost := first.AwaitReady(t)
	harness.Submit(t, d, "orders", "shop.order", "a")
	o.AwaitOrder(t, "run/a/ship")
	first.Pause(t)
	o.Exec(t, `create table public.kept as select * from workflow_coordination.executor where executor_id = $1::uuid`, lost)
	second := harness.Start(t, p.environment(d))
	heir := second.AwaitReady(t)
	o.Await(t, heir, `select executor_id from dbos.workflow_status where workflow_uuid = 'a'`)
	second.Pause(t) // else its next scan would only revoke the row again
	o.Exec(t, `update workflow_coordination.executor e set state = k.state, revoked_at = null, revoked_by = null, expires_at = k.expires_at
		from public.kept k where k.executor_id = e.executor_id`)
	o.Open(t, "a")
	first.Resume(t)
	require.Equal(t, coordination.ExitRestart, first.ExitCode(t))
	require.Empty(t, o.Order(t, "shipped/a"))
	require.Equal(t, "true", o.Text(t, `select (expires_at = (select expires_at from public.kept))::text from workflow_coordination.executor where executor_id = $1::uuid`, lost))
	second.Kill(t)
	third := harness.Start(t, p.environment(d))
	third.AwaitReady(t)
	o.AwaitStatus(t, "SUCCESS", "a")
	third.MustStopCleanly(t)
}
