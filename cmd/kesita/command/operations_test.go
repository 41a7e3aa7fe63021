package command_test

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/worker/app"
	"github.com/kesita/platform/worker/corpus"
	"github.com/kesita/platform/worker/product"
)

// operated is a place with the URLs that operators have.
func (p place) operated() []string {
	return append(p.as("reader"), "OPERATOR_DATABASE_URL="+p.url("owner"), "WORKER_DATABASE_URL="+p.url("worker"))
}

// executor adds an executor whose lease ended some minutes ago, or is good for an hour.
func (p place) executor(t testing.TB, state string, minutes int) uuid.UUID {
	t.Helper()
	id := uuid.New()
	p.exec(t, fmt.Sprintf(`insert into workflow_coordination.executor (executor_id, application_name, application_version, state, worker_login, build_version,
			lease_ms, transaction_ms, registered_at, heartbeat_at, expires_at, revoked_at)
		select '%s', 'kesita-product', 'kesita-product-v1', '%s', '%s_worker', 'v1.0.0', 75000, 20000, at - interval '3 h', at, at, case '%s' when 'revoked' then at end
		  from (select clock_timestamp() - %d * interval '1 min' as at) x`, id, state, p.name, state, minutes))
	return id
}

// workflow adds a workflow that an executor claimed nine minutes ago.
func (p place) workflow(t testing.TB, id, status string, owner uuid.UUID, attempts int) {
	t.Helper()
	p.exec(t, fmt.Sprintf(`insert into dbos.workflow_status (workflow_uuid, status, name, executor_id, application_name, application_version, queue_name,
			recovery_attempts, started_at_epoch_ms, created_at, updated_at)
		select '%s', '%s', 'product.run', '%s', 'kesita-product', 'kesita-product-v1', 'product-run', %d, at, at - 3600000, at
		  from (select floor(extract(epoch from clock_timestamp() - interval '9 min') * 1000)::bigint as at) x`, id, status, owner, attempts))
}

// told makes an output comparable: names of this database, counts that grow with the schema, ages.
func (p place) told(out string) string {
	out = strings.ReplaceAll(out, p.name, "product")
	for _, r := range [][2]string{
		{`\d+ tables, \d+ writes`, "17 tables, 816 writes"},
		{`"tables": \d+`, `"tables": 17`},
		{`"refusals": \d+`, `"refusals": 816`},
		{`"age_ms": [1-9]\d*`, `"age_ms": 1234`},
		{`for \d+s\b`, "for 1s"},
	} {
		out = regexp.MustCompile(r[0]).ReplaceAllString(out, r[1])
	}
	return out
}

// One look at a database that is well, and one at a database that is not; the status says which.
func TestDoctor(t *testing.T) {
	t.Parallel()
	p := migrated(t, "product")
	golden(t, "doctor-well.txt", p.told(ok(t, p.operated(), "", "doctor")))

	t.Run("WithoutAProofItWarns", func(t *testing.T) {
		a := call(t, p.as("reader"), "", "doctor")
		require.Equal(t, 1, a.code)
		require.Contains(t, a.stdout, "the fence was NOT proven")
	})

	t.Run("Sick", func(t *testing.T) {
		p.executor(t, "active", -60)
		lost := p.executor(t, "active", 10)
		p.workflow(t, "product.run/1", "PENDING", lost, 1)
		p.exec(t, `create table product.note (id int)`)
		p.exec(t, `grant insert on product.note to `+p.name+`_worker`)
		a := call(t, p.operated(), "", "doctor")
		require.Equal(t, answer{code: 2, stdout: a.stdout}, a)
		golden(t, "doctor.txt", p.told(a.stdout))
		a = call(t, append(p.operated(), "PRODUCT_DATABASE_URL="+p.url("reader")), "", "doctor", "-o", "json")
		require.Equal(t, 2, a.code)
		golden(t, "doctor.json", p.told(a.stdout))
	})

	t.Run("ManyOfAKindHideNothing", func(t *testing.T) {
		p := migrated(t, "product")
		p.exec(t, `insert into dbos.workflow_status (workflow_uuid, status) select 'poison/' || n, 'MAX_RECOVERY_ATTEMPTS_EXCEEDED' from generate_series(1, 70) n`)
		p.exec(t, `insert into workflow_coordination.set_aside (workflow_id, kind, reason, signalled_at, settled_at)
			select 'poison/' || n, 'quarantined', 'attempts_exhausted', now(), now() from generate_series(1, 70) n`)
		p.workflow(t, "product.run/1", "ENQUEUED", uuid.New(), 0)
		p.exec(t, `update workflow_coordination.set_aside set settled_at = null, settle_failures = 1, since = now() - interval '1 day' where workflow_id = 'poison/70'`)
		out := call(t, p.operated(), "", "doctor").stdout
		require.Contains(t, out, "errors 2, warnings 69\n")
		require.Regexp(t, `(?s)error no_worker: .*error unsettled: poison/70.*warning quarantined: .*warning quarantined: 64 more like these\n`, out)
		require.Less(t, strings.Count(out, "\n"), 40, "it fits a screen")
	})
}

// Where it is, why it stands there, what would move it.
func TestExplain(t *testing.T) {
	t.Parallel()
	p := migrated(t, "product")
	p.executor(t, "active", -60)
	lost := p.executor(t, "active", 5)
	p.workflow(t, "product.run/1", "PENDING", lost, 2)
	p.exec(t, `insert into workflow_coordination.takeover (workflow_id, lost_executor, cause, action, queue_name, attempts, checkpoints, happened_at)
		values ('product.run/1', gen_random_uuid(), 'expired', 'reenqueued', 'product-run', 1, 1, clock_timestamp() - interval '10 min')`)
	p.exec(t, `insert into dbos.operation_outputs (workflow_uuid, function_id, function_name, completed_at_epoch_ms)
		select 'product.run/1', 0, 'prepare', floor(extract(epoch from clock_timestamp()) * 1000) - 1800000`)
	golden(t, "explain.txt", ok(t, p.as("reader"), "", "explain", "product.run/1"))
	golden(t, "explain.json", ok(t, p.as("reader"), "", "explain", "product.run/1", "-o", "json"))

	golden(t, "explain-all.txt", ok(t, p.as("reader"), "", "explain"))
	golden(t, "explain-all.json", ok(t, p.as("reader"), "", "explain", "-o", "json"))

	t.Run("NotFound", func(t *testing.T) {
		a := call(t, p.as("reader"), "", "explain", "nowhere")
		require.Equal(t, coordination.ExitUsage, a.code)
		require.Contains(t, a.stdout, "not_found")
	})
}

// By hand, safely.
func TestExecutorsRevoke(t *testing.T) {
	t.Parallel()
	p := migrated(t, "product")
	lost, live := p.executor(t, "active", 10), p.executor(t, "active", -60)
	p.workflow(t, "product.run/1", "PENDING", lost, 1)
	p.workflow(t, "product.run/2", "PENDING", live, 3)
	golden(t, "executors-revoke.txt", ok(t, p.operated(), "", "executors", "revoke", lost.String()))

	a := call(t, p.operated(), "", "executors", "revoke", live.String())
	require.Equal(t, coordination.ExitUsage, a.code)
	require.Regexp(t, `executor is alive: kesita-product kesita-product-v1 \(build v1\.0\.0\), registered \d+h ago, renewed .* ago, pending workflows: 1; --force`, a.stderr)
	golden(t, "executors-revoke.json", ok(t, p.operated(), "", "executors", "revoke", live.String(), "--force", "-o", "json"))

	ghost := uuid.New()
	require.Equal(t, coordination.ExitUsage, call(t, p.operated(), "", "executors", "revoke", ghost.String()).code)
	p.workflow(t, "product.run/3", "PENDING", ghost, 1)
	a = call(t, p.operated(), "", "executors", "revoke", ghost.String())
	require.Equal(t, coordination.ExitUsage, a.code)
	require.Contains(t, a.stderr, "pending workflows name it: 1; when no such process runs any more, --force takes their work over")
	require.Contains(t, ok(t, p.operated(), "", "executors", "revoke", ghost.String(), "--force"), "was unregistered, is revoked")

	locked := p.executor(t, "active", 10)
	p.exec(t, `update workflow_coordination.executor set lease_ms = 1000, transaction_ms = 250 where executor_id = '`+locked.String()+`'`)
	person, err := pgx.Connect(t.Context(), p.admin)
	require.NoError(t, err)
	defer func() { _ = person.Close(context.WithoutCancel(t.Context())) }()
	_, err = person.Exec(t.Context(), `begin; select from workflow_coordination.executor for update`)
	require.NoError(t, err)
	a = call(t, p.operated(), "", "executors", "revoke", locked.String())
	require.Equal(t, 1, a.code)
	require.Contains(t, a.stderr, fmt.Sprintf("executor's lease row is locked by session %d (login postgres", person.PgConn().PID()))
	require.Contains(t, a.stderr, "nothing was changed")
}

// An outage of one service is when somebody looks at the rest: what can be read is shown, the fault comes last and decides
// the status. What is to be changed is looked for in every database.
func TestEveryDatabaseThatIsSetIsLookedAt(t *testing.T) {
	t.Parallel()
	p := migrated(t, "product")
	live := p.executor(t, "active", -60)
	p.executor(t, "active", -60)
	p.workflow(t, "product.run/1", "PENDING", live, 4)
	away := "postgres://u:" + password + "@127.0.0.1:1/x"
	environ := []string{
		"PRODUCT_DATABASE_URL=" + away, "CORPUS_DATABASE_URL=" + p.url("reader"),
		"PRODUCT_OPERATOR_DATABASE_URL=" + away, "CORPUS_OPERATOR_DATABASE_URL=" + p.url("owner"),
	}
	for _, c := range []struct {
		shows string
		args  []string
	}{
		{live.String(), []string{"executors"}},
		{`"more": true`, []string{"executors", "--limit", "1", "-o", "json"}},
		{"and more: --limit", []string{"executors", "--limit", "1"}},
		{"warning last_attempt: product.run/1", []string{"doctor"}},
		{"no workflow waits for an operator", []string{"quarantine", "list"}},
	} {
		a := call(t, environ, "", c.args...)
		require.Equal(t, coordination.ExitUnavailable, a.code, a.stderr)
		require.Contains(t, a.stdout, c.shows)
		require.Contains(t, a.stderr, "failed to connect to `user=u database=x`")
	}
	require.Contains(t, ok(t, environ, "", "explain", "product.run/1"), "running")
	require.Contains(t, ok(t, environ, "", "quarantine", "grant", "product.run/1"), "granted")
	for _, args := range [][]string{{"explain", "nowhere"}, {"quarantine", "grant", "nowhere"}, {"executors", "revoke", uuid.NewString()}} {
		a := call(t, environ, "", args...)
		require.Equal(t, coordination.ExitUnavailable, a.code, "it may be in the database that is away")
		require.Empty(t, a.stdout)
	}
}

// One workflow at a time, and nobody retries by accident.
func TestQuarantine(t *testing.T) {
	t.Parallel()
	p := migrated(t, "product")
	require.Equal(t, "no workflow waits for an operator\n", ok(t, p.as("reader"), "", "quarantine", "list"))
	lost := p.executor(t, "revoked", 10)
	p.executor(t, "active", -60)
	p.workflow(t, "product.run/1", "MAX_RECOVERY_ATTEMPTS_EXCEEDED", lost, 4)
	p.exec(t, `insert into workflow_coordination.set_aside (workflow_id, workflow_name, queue_name, deduplication_id, kind, reason, signalled_at, settled_at, since)
		values ('product.run/1', 'product.run', 'product-run', 'once', 'quarantined', 'attempts_exhausted', now(), now(), now() - interval '3 h')`)
	p.workflow(t, "product.run/2", "PENDING", lost, 2)
	p.exec(t, `select workflow_coordination.move_work('{product.run/2}', 'stray', 'held', null, 0, 'lost_workers')`)
	p.workflow(t, "product.run/3", "ENQUEUED", lost, 0)
	p.exec(t, `select workflow_coordination.move_work('{product.run/3}', 'stray', 'parked', null, 0, 'unknown_workflow')`)
	golden(t, "quarantine-list.txt", ok(t, p.as("reader"), "", "quarantine", "list"))
	golden(t, "quarantine-list.json", ok(t, p.as("reader"), "", "quarantine", "list", "-o", "json"))
	for id, cause := range map[string]string{"product.run/1": "quarantined", "product.run/2": "held_suspect", "product.run/3": "parked"} {
		require.Contains(t, ok(t, p.as("reader"), "", "quarantine", "show", id), cause)
	}

	t.Run("Refusals", func(t *testing.T) {
		for _, c := range []struct {
			says string
			args []string
		}{
			{"a retry gives the workflow 4 attempts again, and it lost 4 workers and has no attempt left; its business state was settled by its service. If you have repaired the cause, add --yes", []string{"retry", "product.run/1"}},
			{"not possible now: quarantined", []string{"grant", "product.run/1"}},
			{"settled by its service. Only an unfinished workflow is given attempts", []string{"grant", "product.run/1"}},
			{"there is no such workflow", []string{"grant", "nowhere"}},
			{"there is no such workflow", []string{"show", "nowhere"}},
			{"unexpected argument product.run/2", []string{"grant", "product.run/1", "product.run/2"}},
		} {
			a := call(t, p.operated(), "", append([]string{"quarantine"}, c.args...)...)
			require.Equal(t, coordination.ExitUsage, a.code, a.stderr)
			require.Contains(t, a.stderr, c.says)
		}
	})

	t.Run("AnotherWorkflowHasTheDeduplicationID", func(t *testing.T) {
		p.workflow(t, "product.run/4", "ENQUEUED", lost, 0)
		p.exec(t, `update dbos.workflow_status set deduplication_id = 'once' where workflow_uuid = 'product.run/4'`)
		a := call(t, p.operated(), "", "quarantine", "retry", "product.run/1", "--yes")
		require.Equal(t, coordination.ExitUsage, a.code)
		require.Contains(t, a.stderr, "another workflow of the queue has its deduplication ID")
		p.exec(t, `delete from dbos.workflow_status where workflow_uuid = 'product.run/4'`)
	})

	t.Run("TheOutputIsNotAffectedByAnImmediateClaim", func(t *testing.T) {
		p.workflow(t, "product.run/5", "ENQUEUED", lost, 2)
		// The trigger fires during the commit, and counts an attempt as a worker's claim would right after it.
		p.exec(t, `create function product.claim() returns trigger language plpgsql as
			'begin update dbos.workflow_status set recovery_attempts = 1 where workflow_uuid = ''product.run/5''; return null; end';
			create constraint trigger claim after insert on workflow_coordination.change deferrable initially deferred
			for each row execute function product.claim()`)
		defer p.exec(t, `drop function product.claim() cascade; delete from dbos.workflow_status where workflow_uuid = 'product.run/5'`)
		require.Contains(t, ok(t, p.operated(), "", "quarantine", "grant", "product.run/5"), "0 of 4, before 2")
	})

	golden(t, "quarantine-grant.json", ok(t, p.operated(), "", "quarantine", "grant", "product.run/2", "-o", "json"))
	golden(t, "quarantine-retry.txt", ok(t, p.operated(), "", "quarantine", "retry", "product.run/1", "--yes"))
	require.Contains(t, ok(t, p.operated(), "", "quarantine", "retry", "product.run/3"), "retried")
	require.Contains(t, call(t, p.operated(), "", "quarantine", "retry", "product.run/3").stderr, "Only a quarantined, held or parked workflow is retried")
	var left struct{ Workflows []struct{ Kind string } }
	require.NoError(t, json.Unmarshal([]byte(ok(t, p.as("reader"), "", "quarantine", "list", "-o", "json")), &left))
	require.Empty(t, left.Workflows)
	require.Equal(t, 3, p.count(t, `select count(*) from dbos.workflow_status where queue_name = 'product-run' and status = 'ENQUEUED' and recovery_attempts = 0`))
}

// What nobody wants any more is ended for good, also where a repair cannot help: it fails, nobody is called again, and a
// retry brings it back. What somebody runs is left alone, and nobody discards by accident.
func TestQuarantineDiscard(t *testing.T) {
	t.Parallel()
	p := migrated(t, "product")
	live, lost := p.executor(t, "active", -60), p.executor(t, "revoked", 10)
	expired := p.executor(t, "active", 10)
	p.workflow(t, "parked", "ENQUEUED", lost, 0)
	p.exec(t, `update dbos.workflow_status set deduplication_id = 'once' where workflow_uuid = 'parked'`)
	p.exec(t, `select workflow_coordination.move_work('{parked}', 'stray', 'parked', null, 0, 'unknown_workflow')`)
	p.workflow(t, "held", "PENDING", lost, 2)
	p.exec(t, `select workflow_coordination.move_work('{held}', 'stray', 'held', null, 0, 'lost_workers')`)
	p.workflow(t, "", "PENDING", uuid.New(), 1)
	for id, owner := range map[string]uuid.UUID{"runs": live, "expired": expired, "unregistered": uuid.New()} {
		p.workflow(t, id, "PENDING", owner, 1)
	}
	discard := func(args ...string) answer {
		return call(t, p.operated(), "", append([]string{"quarantine", "discard"}, args...)...)
	}
	for _, c := range []struct {
		says string
		args []string
	}{
		{"product.run would count as failed for anyone who waits for it. It is not running because it was claimed, but no worker had registered", []string{"parked"}},
		{"not possible now: running", []string{"runs", "--yes"}},
		{"not possible now: takeover_due", []string{"expired", "--yes"}},
		{"not possible now: owner_not_registered", []string{"unregistered", "--yes"}},
		{"there is no such workflow", []string{"nowhere", "--yes"}},
		{"the workflow's ID is empty: is a variable not set?", []string{"", "--yes"}},
		{"either an ID or --without-id", []string{"parked", "--without-id", "--yes"}},
	} {
		a := discard(c.args...)
		require.Equal(t, coordination.ExitUsage, a.code, a.stderr)
		require.Contains(t, a.stderr, c.says)
	}
	for _, args := range [][]string{{"parked"}, {"held"}, {"--without-id"}} {
		require.Equal(t, coordination.ExitClean, discard(append(args, "--yes")...).code)
	}
	listed := func() string { return ok(t, p.as("reader"), "", "quarantine", "list") }
	require.Regexp(t, `(?s)^KIND[^\n]*\nquarantined [^\n]* not yet +product.run +parked\nquarantined [^\n]* held\n$`, listed(), "until a worker settled them")
	p.exec(t, `update workflow_coordination.set_aside set settled_at = now() where workflow_id = 'held'`)
	p.exec(t, `update workflow_coordination.set_aside set settle_failures = 7 where workflow_id = 'parked'`)
	require.Contains(t, listed(), "failed 7 times")
	require.Equal(t, coordination.ExitClean, discard("parked", "--yes").code, "what cannot be settled is let go")
	require.Equal(t, "no workflow waits for an operator\n", listed())
	require.NotRegexp(t, "quarantined:|parked:|unsettled:|empty_workflow_id:", call(t, p.operated(), "", "doctor").stdout)

	require.Contains(t, ok(t, p.operated(), "", "quarantine", "retry", "parked", "--yes"), "product-run")
	require.Equal(t, 1, p.count(t, `select count(*) from dbos.workflow_status where workflow_uuid = 'parked' and status = 'ENQUEUED'
		and queue_name = 'product-run' and deduplication_id = 'once' and recovery_attempts = 0`))
}

// Whoever waits for discarded work is told that it failed, and a retry gets the work done after all: real workers of both
// services settle it, and finish it.
func TestARetryGetsTheWorkDone(t *testing.T) {
	t.Parallel()
	document := filepath.Join(t.TempDir(), "harbour.txt")
	require.NoError(t, os.WriteFile(document, []byte(text), 0o600))
	for name, c := range map[string]struct {
		service app.Service
		submit  []string
		status  []string
	}{
		"product": {product.Service(), []string{"task", "submit", "--tenant", "harbour", document}, []string{"task", "status", "--tenant", "harbour", "--wait"}},
		"corpus":  {corpus.Service(), []string{"corpus", "add", document}, []string{"corpus", "status", "--wait"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := migrated(t, name)
			var made struct {
				TaskID     string `json:"task_id"`
				WorkflowID string `json:"workflow_id"`
				Jobs       []struct {
					JobID      string `json:"job_id"`
					WorkflowID string `json:"workflow_id"`
				} `json:"jobs"`
			}
			api := p.as("api")
			if name == "product" {
				api = p.user(t, "harbour")
			}
			require.NoError(t, json.Unmarshal([]byte(ok(t, api, "", append(c.submit, "-o", "json")...)), &made))
			id, workflow := made.TaskID, made.WorkflowID
			if len(made.Jobs) > 0 {
				id, workflow = made.Jobs[0].JobID, made.Jobs[0].WorkflowID
			}
			ok(t, p.operated(), "", "quarantine", "discard", "--yes", workflow)
			p.work(t, c.service, "PROVIDER_URL="+summaries(t), "BLOB_URL="+filepath.Dir(document))
			a := call(t, p.as("reader"), "", append(c.status, id)...)
			require.Equal(t, 1, a.code, a.stdout)
			require.Contains(t, a.stderr, "failed: attempts_exhausted")
			ok(t, p.operated(), "", "quarantine", "retry", "--yes", workflow)
			require.Regexp(t, `state +done`, ok(t, p.as("reader"), "", append(c.status, id)...))
		})
	}
}

// The platform's own tables have one owner, and only that login operates on them.
func TestOnlyTheOwnersLoginOperates(t *testing.T) {
	t.Parallel()
	p := migrated(t, "product")
	live := p.executor(t, "active", -60)
	for _, args := range [][]string{
		{"executors", "revoke", live.String(), "--force"},
		{"quarantine", "retry", "x", "--yes"},
		{"quarantine", "grant", "x"},
		{"quarantine", "discard", "x", "--yes"},
		{"workflows", "cancel", "x", "--yes"},
		{"workflows", "retry", "x", "--yes"},
		{"queues", "pause", "x"},
	} {
		a := call(t, p.as("owner"), "", args...)
		require.Equal(t, coordination.ExitConfiguration, a.code)
		require.Contains(t, a.stderr, "set PRODUCT_OPERATOR_DATABASE_URL and CORPUS_OPERATOR_DATABASE_URL, or OPERATOR_DATABASE_URL")
		for _, login := range []string{"reader", "api", "worker"} {
			a := call(t, []string{"OPERATOR_DATABASE_URL=" + p.url(login)}, "", args...)
			require.Equal(t, coordination.ExitPermission, a.code, a.stderr)
			require.Contains(t, a.stderr, "login is not the owner of this database: it is "+p.name+"_"+login+", the owner is "+p.name+"_owner: set OPERATOR_DATABASE_URL")
		}
	}
	p.exec(t, `update dbos.dbos_migrations set version = 114`) // a newer SDK
	for _, args := range [][]string{{"executors", "revoke", live.String(), "--force"}, {"quarantine", "grant", "x"}, {"workflows", "send", "x", "go", "1"}} {
		a := call(t, p.operated(), "", args...)
		require.Equal(t, coordination.ExitSchema, a.code)
		require.Contains(t, a.stderr, "found catalog 114")
	}
	for _, args := range [][]string{{"workflows", "list"}, {"workflows", "failures"}, {"versions"}, {"schedules", "list"}} {
		ok(t, p.operated(), "", args...)
	}
	for _, args := range [][]string{{"explain", "x"}, {"workflows", "show", "x"}, {"workflows", "result", "x"}} {
		a := call(t, p.operated(), "", args...)
		require.Equal(t, coordination.ExitUsage, a.code, "%v finds no such workflow: %s", args, a.stderr)
	}
	require.Equal(t, 1, p.count(t, `select count(*) from workflow_coordination.executor where state = 'active' and expires_at > now()`))

	bare := empty(t)
	for _, args := range [][]string{{"doctor"}, {"explain", "x"}, {"quarantine", "list"}, {"quarantine", "grant", "x"}} {
		a := call(t, bare.operated(), "", args...)
		require.Equal(t, coordination.ExitSchema, a.code, a.stderr)
		require.Contains(t, a.stderr, "run the migration")
	}
}
