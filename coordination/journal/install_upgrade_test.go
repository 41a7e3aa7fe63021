package journal_test

import (
	_ "embed"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/test/harness/fixture"
)

//go:embed testdata/version1.sql
var version1 string

// shapeSQL lists the columns, constraints and indexes of the coordination's tables.
const shapeSQL = `select string_agg(what, e'\n' order by what) from (
	select a.attrelid::regclass || '.' || a.attname || ' ' || format_type(a.atttypid, a.atttypmod) || ' ' || a.attnotnull
	  from pg_attribute a join pg_class c on c.oid = a.attrelid
	 where c.relnamespace = 'workflow_coordination'::regnamespace and c.relkind = 'r' and a.attnum > 0 and not a.attisdropped
	union all
	select conrelid::regclass || ' ' || conname || ' ' || pg_get_constraintdef(oid) from pg_constraint where connamespace = 'workflow_coordination'::regnamespace
	union all
	select indexdef from pg_indexes where schemaname = 'workflow_coordination') shape (what)`

// "if not exists" leaves a table as it is. What a later version added to one has to come to databases that have it already.
func TestASchemaOfAnEarlierVersionGetsWhatItLacksAndKeepsItsWork(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	conn, err := pgx.Connect(t.Context(), d.OwnerURL)
	require.NoError(t, err)
	defer func() { require.NoError(t, conn.Close(t.Context())) }()
	shape := func() (text string) {
		require.NoError(t, conn.QueryRow(t.Context(), shapeSQL).Scan(&text))
		return text
	}
	current := shape()
	_, err = conn.Exec(t.Context(), version1)
	require.NoError(t, err)
	require.NotEqual(t, current, shape())
	for range 2 {
		require.NoError(t, install(t, d, journal.ThisBuild()))
		require.Equal(t, current, shape())
	}
	var work []string
	require.NoError(t, conn.QueryRow(t.Context(), `select array_agg(concat_ws(' ', workflow_uuid || ':', status, kind, case when returned_at is not null then 'returned' end,
		coalesce(w.queue_name, s.queue_name), coalesce(w.deduplication_id, s.deduplication_id), recovery_attempts, 'failures ' || nullif(settle_failures, 0),
		'refunds ' || (select nullif(sum(refund), 0) from workflow_coordination.takeover t where t.workflow_id = workflow_uuid)) order by workflow_uuid)
		from dbos.workflow_status w left join workflow_coordination.set_aside s on s.workflow_id = workflow_uuid`).Scan(&work))
	require.Equal(t, []string{
		"exhausted: MAX_RECOVERY_ATTEMPTS_EXCEEDED quarantined orders once 4 failures 2", "held: PENDING held orders weekly 2 refunds 7",
		"parked: DELAYED parked orders nightly 0", "parked again: DELAYED parked orders 0", "resumed: ENQUEUED orders 0", "returned: PENDING held returned orders 3",
	}, work)
	d.Exec(t, d.OwnerURL, `update dbos.workflow_status set name = 'shop.order', status = 'ENQUEUED'; select workflow_coordination.operator_discard('returned')`)
	require.NoError(t, conn.QueryRow(t.Context(), `select array[workflow_name] from workflow_coordination.set_aside where workflow_id = 'returned'`).Scan(&work))
	require.Equal(t, []string{"shop.order"}, work, "the settlement needs a name, which version 1 did not note")
}

// A migration commits this SQL first and grants rights last, with the service's own migrations in between. So a function that is
// dropped and created again, for another parameter, is closed to the running workers for that long, and a refused checkpoint ends them.
func TestAWorkerOfVersion2WritesCheckpointsInTheMiddleOfAMigration(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	d.Exec(t, d.OwnerURL, `drop function workflow_coordination.record_step;
		create function workflow_coordination.record_step(p_executor text, p_application text, p_workflow text, p_step integer, p_name text,
			p_output text, p_error text, p_took_ms bigint default 0) returns text language sql return 'version 2';
		grant execute on function workflow_coordination.record_step to `+d.Worker.Name)
	worker := d.As(t, d.Executor(t, time.Hour.Milliseconds()))
	record := func() (answer string) {
		require.NoError(t, worker.QueryRow(t.Context(), `select workflow_coordination.record_step('e', '', $1, 0, 'n', '', '', 0)`, "a").Scan(&answer))
		return answer
	}
	require.Equal(t, "version 2", record())
	require.NoError(t, install(t, d, journal.ThisBuild()))
	require.Equal(t, "taken", record())
}

func TestASchemaOfVersion10GetsRestartMarksAndKeepsItsLeases(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	d.Exec(t, d.OwnerURL, `drop function workflow_coordination.replace_restart_mark, workflow_coordination.restart_mark_of;
		drop table workflow_coordination.restart_mark;
		update workflow_coordination.application set schema_version = 10, granted = 10`)
	executor := d.Executor(t, time.Hour.Milliseconds())
	worker := d.As(t, executor)
	require.ErrorIs(t, journal.ThisBuild().Verify(t.Context(), worker, fixture.Application), journal.ErrSchemaOld)

	d.Migrate(t)

	require.NoError(t, journal.ThisBuild().Verify(t.Context(), worker, fixture.Application))
	renewed, err := worker.Exec(t.Context(), `select where workflow_coordination.renew_executor($1) is not null`, executor)
	require.NoError(t, err)
	require.Positive(t, renewed.RowsAffected(), "a worker of version 10 has no mark")
	replace := func() (found, placed string) {
		require.NoError(t, worker.QueryRow(t.Context(), `select * from workflow_coordination.replace_restart_mark($1)`, executor).Scan(&found, &placed))
		return found, placed
	}
	found, first := replace()
	require.Empty(t, found)
	d.Migrate(t)
	found, second := replace()
	require.Equal(t, first, found, "a migration keeps the marks")
	require.NotEqual(t, first, second)
}
