package journal_test

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/dbos-inc/dbos-transact-golang/dbos"
	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/test/harness/fixture"
)

// recordedSQL gives the workflow "subject" a record of every kind for each of the steps 1 and 3.
// Step 2 has failed.
const recordedSQL = `
	insert into dbos.workflow_status (workflow_uuid, class_name, status, queue_name, completed_at, error) values ('subject', 'Definition', 'ERROR', 'orders', 1, 'of an old SDK');
	insert into dbos.workflow_input (workflow_uuid, inputs) values ('subject', '');
	insert into dbos.workflow_output (workflow_uuid, error) values ('subject', 'failed');
	insert into dbos.operation_outputs (workflow_uuid, function_id, function_name, output, error)
	values ('subject', 1, 'DBOS.recv', 'm1', null), ('subject', 2, 'charge', null, 'failed'), ('subject', 3, 'DBOS.recv', 'm3', null);
	insert into dbos.notifications (message_uuid, destination_uuid, message, consumed) select n, 'subject', 'm' || n, true from generate_series(1, 3, 2) n;
	insert into dbos.workflow_events (workflow_uuid, key, value) values ('subject', 'k', '');
	insert into dbos.workflow_events_history (workflow_uuid, function_id, key, value) select 'subject', n, 'k', '' from generate_series(1, 3, 2) n;
	insert into dbos.streams (workflow_uuid, key, value, "offset", function_id)
	values ('subject', 'k', '', 0, 1), ('subject', 'k', '', 1, 3), ('subject', 'k', '__DBOS_STREAM_CLOSED__', 2, 3);
	insert into dbos.transaction_completion (workflow_id, step_id) select 'subject', generate_series(1, 3);
	insert into "Billing".transaction_completion (workflow_id, step_id) select 'subject', generate_series(1, 3);
	insert into workflow_coordination.message (workflow_id, topic, body, step) select 'subject', 't', '', generate_series(1, 3, 2);
	insert into workflow_coordination.message_key values ('subject', 't', '');
	insert into workflow_coordination.closed_topic values ('subject', 't', 3);
	insert into workflow_coordination.shared_child values ('subject', 'child');
	insert into workflow_coordination.open_workflow values ('subject', 'orders', 0);
	insert into workflow_coordination.wait values ('subject', 1, '', 'message', 'subject', 't');
	delete from workflow_coordination.notice; -- as workers do within moments
	insert into workflow_coordination.notice (workflow_id, due) values ('subject', '2999-01-01');
	insert into workflow_coordination.handover values ('subject', gen_random_uuid());
	insert into workflow_coordination.misfit values ('subject', gen_random_uuid());
	insert into workflow_coordination.waiting_claim values ('subject', gen_random_uuid(), 1);
	insert into workflow_coordination.takeover (workflow_id, lost_executor, cause, action, attempts, checkpoints) values ('subject', gen_random_uuid(), 'expired', '', 1, 0);
	insert into workflow_coordination.set_aside (workflow_id, kind, reason, returned_at) values ('subject', 'held', 'lost_workers', now());
	insert into workflow_coordination.failure (workflow_id, step, fault, step_number) values ('subject', 'charge', '', 2);
	insert into workflow_coordination.slow_step (executor_id, workflow_id, step, since, try, pausing, fault, host) values (gen_random_uuid(), 'subject', '', now(), 1, false, '', '')`

// recorded is a database with two data sources, in which every table that can name a workflow names
// the workflow "subject".
type recorded struct {
	*fixture.Database
	owner, worker *pgx.Conn
	executor      uuid.UUID
}

func newRecorded(t *testing.T) recorded {
	t.Helper()
	d := fixture.Copy(t)
	r := recorded{Database: d, owner: d.Connect(t, d.OwnerURL), executor: d.Executor(t, time.Hour.Milliseconds())}
	r.worker = d.As(t, r.executor)
	sdk, err := dbos.NewContext(context.Background(), dbos.Config{AppName: fixture.Application, DatabaseURL: d.OwnerURL, Logger: slog.New(slog.DiscardHandler)})
	require.NoError(t, err)
	pool, err := pgxpool.New(t.Context(), d.OwnerURL)
	require.NoError(t, err)
	defer pool.Close()
	for _, schema := range []string{"dbos", "Billing"} {
		_, err := dbos.NewDataSource(sdk, pool, dbos.WithDataSourceSchema(schema), dbos.WithDataSourceName(schema))
		require.NoError(t, err)
	}
	require.NoError(t, dbos.Shutdown(sdk, time.Minute))
	d.Exec(t, d.OwnerURL, recordedSQL)
	for table, rows := range r.rows(t) {
		require.NotZero(t, rows, "%s is new: add it to recordedSQL, and decide what retention, retry and Continue do with it", table)
	}
	return r
}

// rows counts the rows of "subject" in each table that has a column for a workflow's ID.
func (r recorded) rows(t *testing.T) map[string]int {
	t.Helper()
	counts := map[string]int{}
	for table, column := range one[map[string]string](t, r.owner, `select json_object_agg(c.oid::regclass, a.attname order by a.attnum desc)
		from pg_class c join pg_attribute a on a.attrelid = c.oid
		where c.relkind = 'r' and c.relnamespace::regnamespace::text in ('dbos', 'workflow_coordination', '"Billing"')
		  and a.attname ~ '(workflow|destination)_(id|uuid)$'`) {
		counts[table] = one[int](t, r.owner, fmt.Sprintf(`select count(*) from %s where %s = 'subject'`, table, column))
	}
	return counts
}

func (r recorded) retire(t *testing.T) {
	t.Helper()
	require.Equal(t, 1, one[int](t, r.worker, `select deleted from workflow_coordination.retire_workflows($1, 1000, 10, 0, '')`, r.executor))
}

// removed returns by how many rows each table of the SDK shrinks during change.
func (r recorded) removed(t *testing.T, change func()) map[string]int {
	t.Helper()
	before, removed := r.rows(t), map[string]int{}
	change()
	for table, after := range r.rows(t) {
		if !strings.HasPrefix(table, "workflow_coordination.") {
			removed[table] = before[table] - after
		}
	}
	return removed
}

func TestRecords_AreAllDeletedWithTheirWorkflow(t *testing.T) {
	t.Parallel()
	for name, remove := range map[string]func(recorded, *testing.T){
		"Retention": recorded.retire,
		"Erase": func(r recorded, t *testing.T) {
			require.NoError(t, journal.NewOperator(r.owner).Erase(t.Context(), []string{"subject"}))
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newRecorded(t)
			r.Exec(t, r.OwnerURL, `insert into dbos.transaction_completion (workflow_id, step_id) values ('other', 1)`)
			remove(r, t)
			for table, rows := range r.rows(t) {
				require.Zero(t, rows, table)
			}
			require.Equal(t, "other", one[string](t, r.owner, `select workflow_id from dbos.transaction_completion`))
		})
	}
}

func TestRecords_KeepNoErrorOfARetryingStepOnceItsWorkflowIsDeleted(t *testing.T) {
	t.Parallel()
	for name, deletion := range map[string]string{
		"Erase": `select workflow_coordination.operator_erase('{subject}')`,
		"SDK":   `delete from dbos.workflow_status where workflow_uuid = 'subject'`,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newRecorded(t)
			r.Exec(t, r.OwnerURL, `update workflow_coordination.wait set kind = 'time', error = 'paused'`)
			afterReport := func() string {
				_, err := r.worker.Exec(t.Context(), `select workflow_coordination.note_slow_steps($1, $2)`,
					r.executor, []journal.StepReport{{WorkflowID: "subject", Error: "reported"}})
				require.NoError(t, err)
				return one[string](t, r.owner, `select concat_ws(' ',
					(select max(error) from workflow_coordination.wait), (select max(error) from workflow_coordination.slow_step))`)
			}
			require.Equal(t, "paused reported", afterReport())
			r.Exec(t, r.OwnerURL, deletion)
			require.Empty(t, afterReport(), "the worker learns of the deletion only at its next checkpoint")
		})
	}
}

func TestRecords_OfTheRepeatedStepsAreDeletedByARetry(t *testing.T) {
	t.Parallel()
	r := newRecorded(t)
	removed := r.removed(t, func() {
		require.Len(t, one[[]string](t, r.owner, `select workflow_coordination.operator_retry_failed('{subject}')`), 1)
	})
	require.Equal(t, map[string]int{
		"dbos.operation_outputs": 2, "dbos.transaction_completion": 2, `"Billing".transaction_completion`: 2, "dbos.workflow_output": 1,
		"dbos.workflow_events_history": 1, "dbos.streams": 1,
		"dbos.workflow_status": 0, "dbos.workflow_input": 0, "dbos.workflow_events": 0, "dbos.notifications": 0,
	}, removed)
	require.Equal(t, []string{"m3"}, one[[]string](t, r.owner, `select array(select message from dbos.notifications where not consumed)`))
	require.Zero(t, one[int](t, r.owner, `select count(*) from dbos.streams where value <> ''`), "the stream is open again")
	require.Zero(t, r.rows(t)["workflow_coordination.closed_topic"], "the topic is open again")
	require.True(t, one[bool](t, r.owner, `select error is null from dbos.workflow_status`))
}

func TestRecords_OfAllStepsAreDeletedByContinue(t *testing.T) {
	t.Parallel()
	r := newRecorded(t)
	r.Exec(t, r.OwnerURL, `update dbos.workflow_status set status = 'PENDING', executor_id = $1`, r.executor.String())
	removed := r.removed(t, func() {
		require.Empty(t, one[string](t, r.worker, `select workflow_coordination.continue_workflow($1, $2, 'subject', '', 'kesita.continued', '')`,
			r.executor.String(), fixture.Application))
	})
	require.Equal(t, map[string]int{
		"dbos.operation_outputs": 2, "dbos.transaction_completion": 3, `"Billing".transaction_completion`: 3, "dbos.workflow_events_history": 2, "dbos.notifications": 2,
		"dbos.workflow_status": 0, "dbos.workflow_input": 0, "dbos.workflow_output": 0, "dbos.workflow_events": 0, "dbos.streams": 0,
	}, removed)
}

func TestRecords_OfADataSourceThatIsNotOursAreKept(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]func(r recorded) string{
		"BesideAnotherJournal": func(recorded) string { return `create table "Billing".dbos_migrations ()` },
		"OfAnotherRole": func(r recorded) string {
			return fmt.Sprintf(`alter table "Billing".transaction_completion owner to %q; grant all on "Billing".transaction_completion to public`, r.API.Name)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newRecorded(t)
			r.Exec(t, r.AdminURL, change(r))
			r.retire(t)
			require.Equal(t, 3, r.rows(t)[`"Billing".transaction_completion`])
		})
	}
}
