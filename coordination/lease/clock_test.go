package lease_test

import (
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/harness/fixture"
)

// No clock but the database's decides about a lease. A worker hands over no moment but the end of a wait and the tick of a schedule,
// which touch no lease, and the start of a session, which only identifies that session. The columns that hold moments can be written by
// nobody but these functions.
func TestNoWorkerCanTellTheDatabaseWhatTimeItIs(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	conn := d.Connect(t, d.OwnerURL)
	list := func(query string, args ...any) []string {
		rows, err := conn.Query(t.Context(), query, args...)
		require.NoError(t, err)
		names, err := pgx.CollectRows(rows, pgx.RowTo[string])
		require.NoError(t, err)
		return names
	}
	const functions = `select p.oid::regprocedure::text from pg_proc p where p.pronamespace = 'workflow_coordination'::regnamespace`
	require.Greater(t, len(list(functions)), 20)
	const withMoment = functions + ` and p.proargtypes::oid[] && array['timestamptz', 'timestamp', 'date', 'time', 'timetz']::regtype[]::oid[]
		and p.proname not in ('admit_session', 'record_session')`
	require.Empty(t, list(withMoment+` and p.proname not in ('suspend_workflow', 'pause_step', 'pass_schedule', 'pass_named_schedule')`))
	require.Empty(t, list(withMoment+` and p.prosrc ~ 'workflow_coordination\.executor|expires_at'`))
	require.Greater(t, len(list(`select attname::text from pg_attribute where attrelid = 'workflow_coordination.executor'::regclass and atttypid = 'timestamptz'::regtype`)), 3)
	require.Empty(t, list(`select c.relname::text from pg_class c where c.relnamespace = 'workflow_coordination'::regnamespace and c.relkind = 'r'
		and (has_any_column_privilege($1, c.oid, 'INSERT, UPDATE') or has_table_privilege($1, c.oid, 'DELETE, TRUNCATE'))`, d.Worker.Name))
}
