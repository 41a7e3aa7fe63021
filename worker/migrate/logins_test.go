package migrate_test

import (
	"context"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/test/harness/fixture"
	"github.com/kesita/platform/worker/corpus"
	"github.com/kesita/platform/worker/migrate"
	"github.com/kesita/platform/worker/product"
)

// permission is a row of the table of logins. A login that has it may run each of its statements, and the others may run none.
type permission struct {
	what, who  string
	statements []string
}

const (
	everybody = "api reader worker owner"
	anyID     = `gen_random_uuid()`
)

// changes are all ways to change, delete or lock the rows of the tables that match the pattern.
func changes(t *testing.T, d *fixture.Database, pattern string) []string {
	t.Helper()
	return scan[[]string](t, d.Connect(t, d.OwnerURL), `select array_agg(format(f, c.oid::regclass, a.attname))
		from pg_class c join pg_attribute a on a.attrelid = c.oid and a.attnum = 1,
		     unnest(array['update %s set %I = default where false', 'delete from %s where false', 'select from %s for share', 'lock %s in share mode']) f
		where c.relkind = 'r' and c.oid::regclass::text ~ $1`, pattern)
}

func permissionsOfProduct(t *testing.T, d *fixture.Database) []permission {
	t.Helper()
	d.Exec(t, d.OwnerURL, `insert into product.tenant values (gen_random_uuid(), 'a');
		insert into product.member select tenant_id, 'ada', sha256('key') from product.tenant`)
	inserts := scan[[]string](t, d.Connect(t, d.OwnerURL), `select array_agg(format('insert into %s select where false', j)) from workflow_coordination.journal_tables() j`)
	return []permission{
		{"see whether a worker is alive", everybody, []string{`select application_version, state, expires_at from workflow_coordination.executor`}},
		{"see leases, queues and the states of workflows", "reader worker owner", []string{
			`select * from workflow_coordination.executor`, `select * from dbos.queues`, `select status from dbos.workflow_status`, `select function_name from dbos.operation_outputs`,
		}},
		{"read the journal's tables of inputs, results, errors and messages", "worker owner", []string{
			`select inputs from dbos.workflow_input`, `select output from dbos.workflow_output`, `select error from dbos.workflow_output`,
			`select inputs from dbos.workflow_status`, `select output from dbos.workflow_status`, `select error from dbos.workflow_status`,
			`select output from dbos.operation_outputs`, `select error from dbos.operation_outputs`, `select message from dbos.notifications`,
			`select value from dbos.workflow_events`, `select value from dbos.workflow_events_history`, `select value from dbos.streams`,
			`select context from dbos.workflow_schedules`, `select body from workflow_coordination.message`,
		}},
		{"add rows to the journal's tables", "worker owner", append(inserts, `select dbos.enqueue_workflow('n', 'q')`)},
		{"change, delete or lock anything in the journal", "worker owner", changes(t, d, `^dbos\.(?!dbos_migrations|event_dispatch_kv)`)},
		{"take the lock that a starting worker waits for", "worker owner", []string{`select workflow_coordination.install_journal_guards()`}},
		{"take the lock that a migration waits for", "owner", []string{`lock workflow_migration.turn`}},
		{"change leases directly, or act as an operator", "owner", append(changes(t, d, `^workflow_coordination\.`), `select workflow_coordination.operator_expire(`+anyID+`, true)`)},
		{"create tables, or switch the fence off", "owner", []string{
			`create table product.mine ()`, `create temporary table mine ()`, `create schema mine`, `alter table product.task disable trigger workflow_lease_guard`,
		}},
		{"product: with a user's key, act for that user's tenant", "api worker owner", []string{
			`select product.read_task('a', 'key', (product.submit_task('a', 'key', 'v', '', '', 'Text.', 1, null) ->> 'task_id')::uuid)`,
		}},
		{"product: without a key, submit, list or cancel a workflow", "worker owner", []string{
			`select workflow_coordination.submit_workflow('kesita-product', 'v', 'q', 'n', 'id', '{}')`, `select workflow_coordination.cancel_workflow('a')`,
			`select workflow_coordination.list_workflows(null, '', '', null, 0, '', 1)`,
		}},
		{"product: without a key, add a tenant, a user, a document, a task", "worker owner", []string{
			`insert into product.tenant (name) select '' where false`, `insert into product.member (name) select '' where false`,
			`insert into product.document (title) select '' where false`,
			`insert into product.revision (body) select '' where false`, `insert into product.task (kind) select '' where false`,
		}},
		{"product: without a key, see the state of a task", "reader worker owner", []string{`select product.task_state(` + anyID + `, ` + anyID + `)`}},
		{"product: without a key, read a document whose ID it knows", "worker owner", []string{`select product.revision_body(` + anyID + `, ` + anyID + `, 1)`}},
		{"product: list tenants, and the IDs of documents and tasks", "reader worker owner", []string{
			`select name from product.tenant`, `select document_id from product.document`, `select document_id from product.revision`,
			`select document_id from product.task`, `select task_id from product.task`, `select task_id from product.run`, `select idempotency_key from product.receipt`,
		}},
		{"product: read the texts of all tenants", "worker owner", []string{
			`select title from product.document`, `select body from product.revision`, `select author_user from product.revision`, `select summary from product.receipt`,
			`select body from product.question`, `select answer from product.question`, `select request_hash from product.task`, `select key_hash from product.member`,
		}},
		{"product: write results; change, delete or lock rows", "worker owner", append(changes(t, d, `^product\.`),
			`insert into product.run select where false`, `insert into product.receipt select where false`,
			`insert into product.task (state) select '' where false`, `insert into product.revision (author_run) select null where false`)},
	}
}

func permissionsOfCorpus(t *testing.T, d *fixture.Database) []permission {
	t.Helper()
	return []permission{
		{"corpus: list, cancel and send to workflows; read their results and events", "api worker owner", calls(`list_workflows(null, '', '', null, 0, '', 1)`,
			`cancel_workflow('a')`, `send_message('a', 't', '1')`, `read_result('a')`, `read_events('a')`)},
		{"act for a workflow: read or record steps, receive, set events, start children, wait", "worker owner", calls(`read_past('e', 'a')`,
			`record_step('e', '', 'a', 0, 'n', '', '')`, `take_answer('message', 'a', 't', 0)`, `set_event('a', 'k', '1')`, `pass_schedule('s', now())`,
			`start_workflow('kesita-corpus', 'v', 'q', 'n', 'b', '1', '{}', 'a')`, `suspend_workflow('e', 'a', 0, '', '', '', '', null)`, `attend_notices(null, 1)`, `wake_sleepers(null, 1)`,
			`pause_step('e', 'a', 0, '', null, null)`, `await_children('e', 'a', 0, '', '{b}', true)`,
			`next_due()`, `read_histories('e', '{}')`, `record_steps('e', '', '{}', '{}', '{}', '{}', '{}', '{}')`, `finish_workflows('e', '{}', '{}', '{}')`)},
		{"corpus: add or cancel a job", "api worker owner", []string{`insert into corpus.job (job_id, source) values ('a', 'b')`, `select corpus.cancel_job('a')`}},
		{"corpus: submit a workflow", "api worker owner", []string{`select workflow_coordination.submit_workflow('kesita-corpus', 'v', 'q', 'n', 'id', '{}')`}},
		{"corpus: see jobs and their sources", everybody, []string{`select * from corpus.job`, `select * from corpus.item`, `select * from corpus.fault`}},
		{"corpus: search and read the texts", "api worker owner", []string{
			`select title from corpus.document`, `select body from corpus.passage`, `select heading from corpus.passage`, `select section from corpus.passage`, `select tsv from corpus.passage`,
		}},
		{"corpus: write the index; change, delete or lock rows", "worker owner", append(changes(t, d, `^corpus\.`),
			`insert into corpus.item select where false`, `insert into corpus.document select where false`, `insert into corpus.passage select where false`)},
	}
}

// calls are statements that call functions of the coordination.
func calls(functions ...string) (statements []string) {
	for _, f := range functions {
		statements = append(statements, "select workflow_coordination."+f)
	}
	return statements
}

// try lets each login try each permission, and returns the rows of the table.
func try(t *testing.T, d *fixture.Database, permissions []permission) string {
	t.Helper()
	worker := d.Connect(t, d.WorkerURL)
	_, err := worker.Exec(t.Context(), `select workflow_coordination.register_executor(set_config('kesita.executor_id', gen_random_uuid()::text, false)::uuid,
		application_name, 'v', 600000, 300000, '', '') from workflow_coordination.application`)
	require.NoError(t, err)
	sessions := map[string]*pgx.Conn{"api": d.Connect(t, d.APIURL), "reader": d.Connect(t, d.ReaderURL), "worker": worker, "owner": d.Connect(t, d.OwnerURL)}
	var rows strings.Builder
	for _, one := range permissions {
		require.NotEmpty(t, one.statements, one.what)
		rows.WriteString("| " + one.what)
		for login := range strings.FieldsSeq(everybody) {
			want, cell := "42501", " | no"
			if strings.Contains(one.who, login) {
				want, cell = "", " | **yes**"
			}
			for _, statement := range one.statements {
				_, err := sessions[login].Exec(t.Context(), "begin; "+statement)
				assert.Equal(t, want, state(err), "%s: %s: %v", login, statement, err)
				_, err = sessions[login].Exec(t.Context(), "rollback")
				require.NoError(t, err)
			}
			rows.WriteString(cell)
		}
		rows.WriteString(" |\n")
	}
	return rows.String()
}

//go:generate env UPDATE_PAGES=1 go test -run TestEachLoginCanDoOnlyItsWork .

// In a new database, and in one where an earlier release or a person gave more.
func TestEachLoginCanDoOnlyItsWork(t *testing.T) {
	t.Parallel()
	old, fresh := fixture.Deploy(t, product.Service()), fixture.Deploy(t, corpus.Service())
	for _, what := range []string{"schema", "all tables in schema", "all sequences in schema", "all functions in schema"} {
		old.Exec(t, old.OwnerURL, fmt.Sprintf(`grant all on %s product, dbos, workflow_coordination to %q, %q`, what, old.API.Name, old.Reader.Name))
	}
	old.Migrate(t)
	table := "| | api | reader | worker | owner |\n| --- | --- | --- | --- | --- |\n" + try(t, old, permissionsOfProduct(t, old)) + try(t, fresh, permissionsOfCorpus(t, fresh))

	const page, begin, end = "../../SECURITY.md", "<!-- logins: begin -->\n", "<!-- logins: end -->"
	text, err := os.ReadFile(page)
	require.NoError(t, err)
	if os.Getenv("UPDATE_PAGES") != "" && !t.Failed() {
		text = regexp.MustCompile(`(?s)`+begin+`.*`+end).ReplaceAllLiteral(text, []byte(begin+table+end))
		require.NoError(t, os.WriteFile(page, text, 0o600))
	}
	require.Contains(t, string(text), begin+table+end, "stale: go generate ./worker/migrate")
}

// Every login can take any advisory lock. These are the ones that earlier releases waited for.
func TestNoAdvisoryLockStopsAStartOrAMigration(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	_, err := d.Connect(t, d.ReaderURL).Exec(t.Context(),
		`select pg_advisory_lock(hashtextextended('workflow_coordination.' || k, 0)) from unnest(array['journal', 'migrate']) k`)
	require.NoError(t, err)
	_, err = journal.InstallGuards(t.Context(), d.As(t, d.Executor(t, leaseMS)))
	require.NoError(t, err)
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	_, err = migrate.Run(ctx, d.MigrateConfig(t))
	require.NoError(t, err)
}

// A transaction that stays open keeps every table that it read from being altered.
func TestNeitherAPINorReaderHoldsAMigrationOff(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	bystander := d.Connect(t, d.APIURL)
	for _, url := range []string{d.APIURL, d.ReaderURL} {
		_, err := d.Connect(t, url).Exec(t.Context(), `begin; select from shop.orders`)
		require.NoError(t, err)
	}
	config := d.MigrateConfig(t)
	files := copyOf(t, config.Service.Migrations)
	files["00003_note.sql"] = &fstest.MapFile{Data: []byte("-- +goose Up\nalter table shop.orders add column note text;")}
	config.Service.Migrations, config.Patience = files, time.Millisecond
	_, err := migrate.Run(t.Context(), config)
	require.NoError(t, err)
	require.NoError(t, bystander.Ping(t.Context()))
}

// A server that logs statements, or one that fails, would keep the password.
func TestTheServerNeverSeesANewPassword(t *testing.T) {
	t.Parallel()
	d := fixture.Unmigrated(t)
	for _, method := range []string{"scram-sha-256", "md5"} {
		secret := "planted-for-" + method
		b := migrate.Bootstrap{
			AdminURL: d.AdminURL + "&log_statement=all&password_encryption=" + method, Database: d.Name, Owner: d.Owner, Worker: d.Worker, Reader: d.Reader,
			API: migrate.Login{Name: d.API.Name, Password: secret + " it's\u00a0cafe\u0301"},
		}
		require.NoError(t, b.Create(t.Context()))
		log, err := os.ReadFile(d.Server.LogPath())
		require.NoError(t, err)
		require.Empty(t, regexp.MustCompile(secret).Find(log))
		require.NotEmpty(t, regexp.MustCompile(`(?i)alter role "?`+d.API.Name+`.* password '`+method).Find(log))
		d.Connect(t, d.Server.URL(b.API.Name, b.API.Password, d.Name))
	}
}
