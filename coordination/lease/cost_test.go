package lease_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/harness/fixture"
)

func TestAnUpdateOfTheJournalCostsNothingUntilItFindsARow(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	executor := d.Executor(t, time.Hour.Milliseconds())
	conn := d.As(t, executor)
	exec := func(sql string) error { _, err := conn.Exec(t.Context(), sql); return err }
	require.NoError(t, exec(`insert into dbos.workflow_status (workflow_uuid, status) values ('one', 'PENDING'), ('two', null)`))
	require.NoError(t, exec(`do $$ begin update dbos.workflow_status set executor_id = 'me' where false;
		assert pg_current_xact_id_if_assigned() is null, 'there is something to commit'; end $$`))

	d.Expire(t, executor)
	for _, change := range []string{`executor_id = 'me'`, `priority = 1 where status is null`, `status = 'SUCCESS'`, `status = status`} {
		require.ErrorContains(t, exec(`update dbos.workflow_status set `+change), "KF001", change)
	}

	d.Exec(t, d.OwnerURL, `alter table dbos.workflow_status disable trigger workflow_row_guard`)
	require.ErrorContains(t, exec(`select workflow_coordination.verify_guards()`), "unguarded_table dbos.workflow_status")
	require.NoError(t, exec(`select workflow_coordination.install_journal_guards()`))
	require.ErrorContains(t, exec(`update dbos.workflow_status set executor_id = 'me'`), "KF001")
}

// The SDK writes a result with "on conflict do update", for which PostgreSQL fires the triggers of both statements.
func TestAResultIsGuardedOnce(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	executor := d.Executor(t, time.Hour.Milliseconds())
	conn := d.As(t, executor)
	_, err := conn.Exec(t.Context(), `insert into dbos.workflow_status (workflow_uuid) values ('one')`)
	require.NoError(t, err)
	var plan string
	require.NoError(t, conn.QueryRow(t.Context(), `explain (analyze, format yaml) insert into dbos.workflow_output (workflow_uuid, output) values ('one', '1')
		on conflict (workflow_uuid) do update set output = excluded.output`).Scan(&plan))
	require.Regexp(t, `"workflow_lease_guard"[^-]*Calls: 1\b`, plan)

	d.Expire(t, executor)
	for _, change := range []string{`output = '2'`, `workflow_uuid = 'two'`} {
		_, err := conn.Exec(t.Context(), `update dbos.workflow_output set `+change)
		require.ErrorContains(t, err, "KF001", change)
	}
}

// The server's time for one statement that writes no row, with the guard and without. The difference is what the guard costs:
//
//	go test ./coordination/lease -run '^$' -bench Guard
func BenchmarkGuard(b *testing.B) {
	d := fixture.Copy(b)
	conn := d.As(b, d.Executor(b, time.Hour.Milliseconds()))
	_, err := conn.Exec(b.Context(), `set synchronous_commit = off`) // the processor's time, not the disk's
	require.NoError(b, err)
	for _, state := range []string{"enable", "disable"} {
		d.Exec(b, d.OwnerURL, `alter table shop.orders `+state+` trigger workflow_lease_guard`)
		b.Run(state+"d", func(b *testing.B) {
			_, err := conn.Exec(b.Context(), fmt.Sprintf(`do $$ begin for i in 1..%d loop delete from shop.orders where false; commit; end loop; end $$`, b.N))
			require.NoError(b, err)
		})
	}
}
