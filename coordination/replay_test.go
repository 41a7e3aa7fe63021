package coordination_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dbos-inc/dbos-transact-golang/dbos"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/coordination/workflow"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
)

// deployment is a database in which the workflows of some changes wait.
type deployment struct {
	*fixture.Database
	o          *harness.Observer
	changes    []change
	serializer dbos.Serializer[any]
}

func before(c change) code { return c.before }
func after(c change) code  { return c.after }

// open returns a process of this version with one side of each change.
func (d *deployment) open(t *testing.T, version string, side func(change) code, options ...coordination.Option) *plainApp {
	t.Helper()
	c := sdkConfig(d.Database)
	c.ApplicationVersion, c.EnablePatching, c.Serializer = version, true, d.serializer
	a := openPlain(t, c, append([]coordination.Option{
		coordination.WithTiming(patient()), coordination.WithQueues(coordination.Queue{Name: orders, Concurrency: 50}),
	}, options...)...)
	_, err := dbos.RegisterQueue(a.sdk, "plain")
	require.NoError(t, err)
	dbos.RegisterWorkflow(a.sdk, leaf, dbos.WithWorkflowName("leaf"))
	for _, c := range d.changes {
		side(c)(a, c.name)
	}
	return a
}

func (d *deployment) launch(t *testing.T, version string, side func(change) code, options ...coordination.Option) *plainApp {
	t.Helper()
	a := d.open(t, version, side, options...)
	require.NoError(t, dbos.Launch(a.sdk))
	return a
}

func isManaged(c change) bool { return strings.HasPrefix(c.name, "own-") }

// deploy runs each change's workflow on a worker of version "v-1" until it waits.
func deploy(t *testing.T, changes []change) (*deployment, *plainApp) {
	t.Helper()
	d := &deployment{Database: fixture.Copy(t), changes: changes}
	old := d.begin(t)
	return d, old
}

func (d *deployment) begin(t *testing.T) *plainApp {
	t.Helper()
	d.o = harness.Watch(t, d.Database)
	a := d.launch(t, "v-1", before)
	for _, c := range d.changes {
		queue, instance, class := "plain", instance(c.name).ConfigName(), "instance"
		if isManaged(c) {
			queue, instance, class = orders, c.name, "Definition"
		}
		_, err := dbos.Enqueue[string](a.sdk, queue, c.name, c.input, dbos.WithEnqueueWorkflowID(c.name), dbos.WithEnqueueApplicationVersion("v-1"),
			dbos.WithEnqueueConfigName(instance), dbos.WithEnqueueClassName(class))
		require.NoError(t, err)
	}
	for _, c := range d.changes {
		d.o.Await(t, fmt.Sprint(c.steps), `select count(*) from dbos.operation_outputs where workflow_uuid = $1`, c.name)
		if isManaged(c) && !strings.HasSuffix(c.name, "sdk-wait") {
			d.o.AwaitStatus(t, "DELAYED", c.name)
		}
	}
	d.o.Await(t, "0", `select count(*) from dbos.workflow_status where name like '%-quote' and status <> 'SUCCESS'`)
	return a
}

// wake sends each workflow the message that it waits for.
func (d *deployment) wake(t *testing.T, through *plainApp) {
	t.Helper()
	client, err := workflow.OpenClient(t.Context(), d.APIURL, fixture.Application, "v-1")
	require.NoError(t, err)
	api := d.Connect(t, d.APIURL)
	for _, c := range d.changes {
		if isManaged(c) && !strings.HasSuffix(c.name, "sdk-wait") {
			require.NoError(t, client.Send(t.Context(), api, c.name, "go", ""))
		} else {
			require.NoError(t, dbos.Send(through.sdk, c.name, "", "go"))
		}
	}
}

// replayed is the outcome of a process that ran with KESITA_REPLAY.
type replayed struct {
	*plainApp
	status int
	report string
}

func replaying(status chan int, report *log, variables ...string) coordination.Option {
	return func(c *coordination.Config) {
		c.Environ, c.ReplayReport, c.Exit = variables, report, func(code int) { status <- code }
	}
}

func (d *deployment) replay(t *testing.T, version string, side func(change) code, variables ...string) replayed {
	t.Helper()
	status, report := make(chan int, 1), &log{}
	a := d.open(t, version, side, replaying(status, report, variables...))
	go func() { _ = dbos.Launch(a.sdk) }()
	return replayed{a, <-status, report.text()}
}

// line returns the first word of a workflow's line in the report, and the whole line.
func (r replayed) line(id string) (word, line string) {
	for line := range strings.Lines(r.report) {
		if words := strings.Fields(line); len(words) > 1 && words[1] == id {
			return words[0], line
		}
	}
	return "", r.report
}

func (r replayed) word(id string) string {
	word, _ := r.line(id)
	return word
}

// digest changes with any write to the journal or the registry, other than those of a running worker's probe and lease.
const digest = `select md5(concat(
	(select string_agg(w::text, '' order by workflow_uuid) from dbos.workflow_status w where name <> 'kesita.probe'),
	(select string_agg(o::text, '' order by workflow_uuid, function_id) from dbos.operation_outputs o where workflow_uuid not like 'kesita-probe%'),
	(select string_agg(q::text, '' order by name) from dbos.queues q), (select string_agg(v::text, '' order by version_name) from dbos.application_versions v),
	(select count(*) from workflow_coordination.executor), (select count(*) from shop.orders)))`

func TestTheReplayCheckJudgesEachChangeBesideARunningWorker(t *testing.T) {
	t.Parallel()
	d, _ := deploy(t, append(plainChanges(), managedChanges()...))
	d.o.Exec(t, anotherExecutable)
	was := d.o.Text(t, digest)
	checked := d.replay(t, "v-2", after, "KESITA_REPLAY=check")
	for _, c := range d.changes {
		word, line := checked.line(c.name)
		assert.Equal(t, c.verdict, word, line)
		assert.Contains(t, line, c.reason)
	}
	require.Equal(t, coordination.ExitRefused, checked.status)
	require.NotContains(t, checked.report, "secret")
	require.Empty(t, checked.ran, "no step ran, and no code saw a mismatch")

	same := d.replay(t, "v-1", before, "KESITA_REPLAY=check")
	for _, c := range d.changes {
		if word, line := same.line(c.name); !slices.Contains([]string{"reads-outside", "message-ignored"}, c.name) {
			assert.Equal(t, "fits", word, line)
		}
	}
	require.Zero(t, d.replay(t, "v-1", before, "KESITA_REPLAY=check", "KESITA_REPLAY_DOUBTFUL=accept").status)
	require.Equal(t, was, d.o.Text(t, digest))
}

// anotherExecutable makes the workers so far seem to have had other code. In a test, all have the same executable.
const anotherExecutable = `update workflow_coordination.sdk_workflows set executable = 'earlier'`

func TestChangedCodeIsSetAsideAndContinuesWithCodeThatFits(t *testing.T) {
	t.Parallel()
	d, old := deploy(t, slices.DeleteFunc(append(plainChanges(), managedChanges()...), func(c change) bool { return !c.parks }))
	require.NoError(t, dbos.Shutdown(old.sdk, time.Minute))
	d.o.Exec(t, anotherExecutable)
	const histories = `select string_agg(o::text, '' order by workflow_uuid, function_id) from dbos.operation_outputs o where workflow_uuid not like 'kesita-%'`
	was := d.o.Text(t, histories)

	changed := d.launch(t, "v-1", after)
	d.wake(t, changed)
	for _, c := range d.changes {
		d.o.Await(t, "parked code_changed", `select kind || ' ' || reason from workflow_coordination.set_aside where workflow_id = $1`, c.name)
		assert.Contains(t, d.o.Text(t, `select difference from workflow_coordination.set_aside where workflow_id = $1`, c.name), c.reason, c.name)
		assert.Equal(t, "0", d.o.Text(t, `select recovery_attempts from dbos.workflow_status where workflow_uuid = $1`, c.name), c.name)
	}
	require.Equal(t, "DELAYED", d.o.Status(t, "own-renamed"), "it gives up its slot")
	require.Equal(t, was, d.o.Text(t, histories))
	require.Empty(t, changed.ran, "no step ran, and no code saw a mismatch")
	require.NotContains(t, changed.log.text(), "secret")
	harness.Await(t, "each is logged", func() bool { return changed.log.count(event.Stray, event.CodeChanged) == len(d.changes) })
	require.NoError(t, dbos.Shutdown(changed.sdk, time.Minute))
	require.Equal(t, "released", d.o.Lease(t, changed.id()))
	require.Zero(t, changed.log.count(event.Recovery, event.Unparked), "the same worker does not try again")

	mended := d.launch(t, "v-1", before)
	for _, c := range d.changes {
		d.o.AwaitStatus(t, "SUCCESS", c.name)
	}
	require.Empty(t, mended.ran)
}

func TestAPatchBeforeAWaitAndAHandleThatTimedOutAreNoMisfits(t *testing.T) {
	t.Parallel()
	impatient := func(_ *plainApp, ctx dbos.Context) error {
		handle, err := dbos.RetrieveWorkflow[string](ctx, "patched")
		if err == nil {
			_, err = handle.GetResult(dbos.WithHandleTimeout(time.Second))
		}
		if errors.Is(err, context.DeadlineExceeded) && errors.Is(err, &dbos.Error{Code: dbos.ErrorCodeTimeout}) {
			return nil
		}
		return errors.Join(err, errors.New("no timeout"))
	}
	thenStep, thenWait := calls(impatient, named("after"), recvGo), calls(impatient, recvGo)
	d, old := deploy(t, append(pick("patched", "patched-before-open-step"),
		change{name: "then-step", before: thenStep, after: thenStep, steps: 3}, change{name: "then-wait", before: thenWait, after: thenWait, steps: 2}))
	require.Contains(t, d.replay(t, "v-1", after, "KESITA_REPLAY=check").report, ": fits 4\n")
	require.NoError(t, dbos.Shutdown(old.sdk, time.Minute))
	next := d.launch(t, "v-1", after)
	d.wake(t, next)
	d.o.AwaitStatus(t, "SUCCESS", "patched")
	d.o.AwaitStatus(t, "SUCCESS", "patched-before-open-step")
	d.o.AwaitStatus(t, "SUCCESS", "then-step")
	d.o.AwaitStatus(t, "SUCCESS", "then-wait")
	require.Empty(t, next.ran)
}

func pick(names ...string) []change {
	return slices.DeleteFunc(append(plainChanges(), managedChanges()...), func(c change) bool { return !slices.Contains(names, c.name) })
}

const versionOf = `select application_version from dbos.workflow_status where workflow_uuid = $1`

func TestTheMoveTakesWhatFitsAndNobodyHoldsAndWorksBackwards(t *testing.T) {
	t.Parallel()
	d, old := deploy(t, pick("appended", "renamed", "field", "own-unchanged", "own-renamed"))
	first := d.replay(t, "v-2", after, "KESITA_REPLAY=move")
	require.Equal(t, coordination.ExitRefused, first.status)
	for id, want := range map[string]string{"appended": "held", "renamed": "misfit", "field": "doubtful", "own-unchanged": "moved", "own-renamed": "misfit"} {
		require.Equal(t, want, first.word(id), first.report)
	}
	require.Equal(t, "v-1", d.o.Text(t, versionOf, "appended"))

	d.Expire(t, old.ExecutorID()) // the last worker is lost, and the command takes it over
	second := d.replay(t, "v-2", after, "KESITA_REPLAY=move")
	require.Equal(t, "moved", second.word("appended"), second.report)
	require.Empty(t, second.word("own-unchanged"))
	require.Equal(t, "appended own-unchanged", d.o.Text(t,
		`select string_agg(workflow_uuid, ' ' order by workflow_uuid) from dbos.workflow_status where application_version = 'v-2'`))

	back := d.replay(t, "v-1", before, "KESITA_REPLAY=move")
	require.Zero(t, back.status, back.report)
	require.Equal(t, "0", d.o.Text(t, `select count(*) from workflow_coordination.executor where state = 'active'`))
	d.wake(t, d.launch(t, "v-1", before))
	for _, c := range d.changes {
		d.o.AwaitStatus(t, "SUCCESS", c.name)
	}
}

func TestAWorkflowWhoseHistoryHasGrownSinceTheCheckIsNotMoved(t *testing.T) {
	t.Parallel()
	d, old := deploy(t, pick("own-unchanged"))
	mark := d.o.Text(t, `select workflow_coordination.history_mark('own-unchanged')`)
	require.NoError(t, dbos.Shutdown(old.sdk, time.Minute))
	d.o.Exec(t, `insert into dbos.operation_outputs (workflow_uuid, function_id, function_name) values ('own-unchanged', 4, 'receive go')`)
	mover, done := d.Executor(t, time.Hour.Milliseconds()), ""
	require.NoError(t, d.As(t, mover).QueryRow(t.Context(), `select workflow_coordination.move_to_version($1, 'own-unchanged', 'v-1', $2)`, mover, mark).Scan(&done))
	require.Equal(t, "changed", done)
	require.Equal(t, "v-1", d.o.Text(t, versionOf, "own-unchanged"))
}

func TestNewWorkersMoveWhatFitsOnceItsVersionHasNoWorkerLeft(t *testing.T) {
	t.Parallel()
	d, old := deploy(t, pick("unchanged", "anonymous", "appended", "renamed", "field", "own-unchanged", "own-renamed"))
	next := d.launch(t, "v-2", after, coordination.WithMoveWorkflows())
	scans := d.o.Text(t, `select (now() + interval '2.5 s')::text`)
	d.o.Await(t, "true", `select now() > $1::timestamptz`, scans)
	require.Equal(t, "v-1", d.o.Text(t, versionOf, "own-unchanged"), "its version still has a worker")

	require.NoError(t, dbos.Shutdown(old.sdk, time.Minute))
	harness.Await(t, "the others are reported", func() bool { return next.log.count(event.Recovery, event.WorkflowNotMoved) == 3 })
	d.wake(t, next)
	for _, id := range []string{"unchanged", "anonymous", "appended", "own-unchanged"} {
		d.o.AwaitStatus(t, "SUCCESS", id)
	}
	for _, id := range []string{"renamed", "field", "own-renamed"} {
		require.Equal(t, "v-1", d.o.Text(t, versionOf, id))
	}
	require.Equal(t, map[string]int{"b": 2}, next.ran, "only the appended steps ran")
	require.Equal(t, 3, next.log.count(event.Recovery, event.WorkflowNotMoved))
}

func TestWorkIsNotMovedToABinaryThatDoesNotListenToItsQueue(t *testing.T) {
	t.Parallel()
	d, old := deploy(t, pick("appended"))
	require.NoError(t, dbos.Shutdown(old.sdk, time.Minute))
	deaf := func(c change) code {
		return func(a *plainApp, name string) { dbos.ListenQueues(a.sdk, "other"); c.after(a, name) }
	}
	require.Contains(t, d.replay(t, "v-2", deaf, "KESITA_REPLAY=move").report, `does not listen to the queue "plain"`)
	require.Equal(t, "v-1", d.o.Text(t, versionOf, "appended"))
}

func TestAStepBeforeAWaitIsNoticedWithACustomSerializer(t *testing.T) {
	t.Parallel()
	d := &deployment{Database: fixture.Copy(t), changes: pick("before-wait"), serializer: dbos.NewGobSerializer()}
	old := d.begin(t)
	require.Equal(t, "misfit", d.replay(t, "v-1", after, "KESITA_REPLAY=check").word("before-wait"))
	require.NoError(t, dbos.Shutdown(old.sdk, time.Minute))
	changed := d.launch(t, "v-1", after)
	d.o.Await(t, "code_changed", `select reason from workflow_coordination.set_aside`)
	require.Empty(t, changed.ran)
}

func TestTheGateRefusesWorkThatWouldHaveNoWorker(t *testing.T) {
	t.Parallel()
	d, _ := deploy(t, pick("appended"))
	gate := func(version string, variables ...string) replayed {
		return d.replay(t, version, after, append(variables, "KESITA_REPLAY=gate")...)
	}
	require.Zero(t, gate("v-1").status)
	require.Zero(t, gate("v-2", "KESITA_MOVE_WORKFLOWS=true").status)
	require.Zero(t, gate("v-2", "KESITA_KEPT_VERSIONS=v-0, v-1").status)
	require.Equal(t, coordination.ExitRefused, gate("v-2").status)

	summary := filepath.Join(t.TempDir(), "summary")
	require.Zero(t, gate("v-2", "KESITA_REPLAY_VERDICT=summary", "KESITA_REPLAY_SUMMARY="+summary).status)
	text, err := os.ReadFile(summary)
	require.NoError(t, err)
	require.Regexp(t, `^refused\nstranded  appended  v-1 `, string(text))
}

func TestTheStartUpOfAReplayCheckWritesNothing(t *testing.T) {
	t.Parallel()
	d, old := deploy(t, pick("appended"))
	_, err := old.pool.Exec(t.Context(), `insert into shop.orders (id) values ('present')`)
	require.NoError(t, err)
	was := d.o.Text(t, digest)
	status, report := make(chan int, 1), &log{}
	a := d.open(t, "v-2", after, replaying(status, report, "KESITA_REPLAY=check"))
	require.True(t, a.Replaying())
	queue, err := dbos.RegisterQueue(a.sdk, "new", dbos.WithPartitionConcurrency(1))
	require.NoError(t, err)
	require.True(t, queue.GetPartitionQueue())
	require.NoError(t, dbos.ApplySchedules(a.sdk, []dbos.ScheduleSpec{{ScheduleName: "nightly", WorkflowName: "leaf", Schedule: "0 0 0 * * *"}}))
	_, err = dbos.NewDataSource(a.sdk, a.pool, dbos.WithDataSourceSchema("shop"))
	require.NoError(t, err)
	require.GreaterOrEqual(t, strings.Count(a.log.text(), "has skipped: queues"), 1)
	require.Contains(t, a.log.text(), "has skipped: workflow_schedules")
	t.Run("schema changes and row locks are skipped", func(t *testing.T) { skipsSchemaChanges(t, a) })
	t.Run("other writes fail", func(t *testing.T) { refusesWrites(t, a) })
	require.NoError(t, a.pool.AcquireFunc(t.Context(), func(conn *pgxpool.Conn) error {
		_, err := conn.Exec(t.Context(), `reset all`)
		readOnly := ""
		err = errors.Join(err, conn.QueryRow(t.Context(), `show transaction_read_only`).Scan(&readOnly))
		assert.Equal(t, "on", readOnly)
		return err
	}))
	request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://127.0.0.1:1", nil)
	require.NoError(t, err)
	_, err = a.Transport(http.DefaultTransport).RoundTrip(request)
	require.ErrorIs(t, err, coordination.ErrReplaying)

	require.ErrorIs(t, a.Launch(t.Context()), coordination.ErrReplaying)
	require.Zero(t, <-status, report.text())
	require.Equal(t, was, d.o.Text(t, digest))
	require.Equal(t, "0", d.o.Text(t, `select count(*) from dbos.workflow_schedules`))
}

func skipsSchemaChanges(t *testing.T, a *plainApp) {
	t.Helper()
	conn, err := a.pool.Acquire(t.Context())
	require.NoError(t, err)
	defer conn.Release()
	for script, skips := range map[string]int{
		`create table if not exists shop.orders (id text)`:                                                   1,
		`begin; create table if not exists shop.orders (id text); commit;`:                                   1,
		"-- it's idempotent;\nBEGIN READ WRITE; /* ; */ ALTER TABLE shop.orders ADD n int; DROP VIEW v; END": 2,
		`create function f() returns void language plpgsql as $f$ begin delete from t; end $f$; select 1`:    1,
		`create function f() returns int begin atomic select 1; select 2; end; comment on table t is ';'`:    2,
		`do $$ begin create type mood as enum ('a'); exception when duplicate_object then null; end $$`:      1,
		`begin; select from shop.orders o for no key update of o nowait; commit`:                             1,
		`select 'for update; create table', E'\'; drop'`:                                                     0,
	} {
		before := a.log.count(event.Startup, event.WriteSkipped)
		_, err := conn.Exec(t.Context(), script)
		require.NoError(t, err, script)
		require.Equal(t, skips, a.log.count(event.Startup, event.WriteSkipped)-before, script)
		require.EqualValues(t, 'I', conn.Conn().PgConn().TxStatus(), script)
	}
	id := ""
	require.NoError(t, conn.QueryRow(t.Context(), `select id from shop.orders where id = $1 for update`, "present").Scan(&id))
	require.Equal(t, "present", id)
}

func refusesWrites(t *testing.T, a *plainApp) {
	t.Helper()
	const insert, cause = `insert into shop.orders (id) values ('seed')`, "only runs the replay check"
	for _, script := range []string{
		insert, `update shop.orders set id = 'a'`, `delete from shop.orders`, `select from shop.orders for update skip locked`,
		`create table if not exists shop.orders (id text); ` + insert, `begin read write; ` + insert + `; commit`,
		`set transaction_read_only = off; ` + insert, `do $$ begin create table t (); ` + insert + `; end $$`,
	} {
		_, err := a.pool.Exec(t.Context(), script)
		require.ErrorContains(t, err, cause, script)
	}
	require.ErrorContains(t, a.pool.QueryRow(t.Context(), insert+` returning id`).Scan(new(string)), cause)
	_, err := a.pool.CopyFrom(t.Context(), pgx.Identifier{"shop", "orders"}, []string{"id"}, pgx.CopyFromRows([][]any{{"seed"}}))
	require.ErrorContains(t, err, cause)
	batch := &pgx.Batch{}
	batch.Queue(insert)
	require.ErrorContains(t, a.pool.SendBatch(t.Context(), batch).Close(), cause)
	require.ErrorIs(t, pgx.BeginTxFunc(t.Context(), a.pool, pgx.TxOptions{AccessMode: pgx.ReadWrite}, func(tx pgx.Tx) error {
		_, err := tx.Exec(t.Context(), insert)
		assert.ErrorContains(t, err, cause)
		return nil
	}), pgx.ErrTxCommitRollback, "the commit does not succeed either")

	_, err = dbos.Enqueue[string](a.sdk, "plain", "leaf", "")
	require.ErrorContains(t, err, cause)
	require.ErrorContains(t, dbos.Send(a.sdk, "appended", "", "go"), cause)
	require.ErrorContains(t, dbos.CancelWorkflow(a.sdk, "appended"), cause)
}

func TestAProcessWithoutAVersionIsWarnedUnlessItMovesWork(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	for _, c := range []struct {
		version  string
		options  []coordination.Option
		warnings int
	}{{"", nil, 1}, {"1", nil, 0}, {"", []coordination.Option{coordination.WithMoveWorkflows()}, 0}} {
		config := sdkConfig(d)
		config.ApplicationVersion = c.version
		require.Equal(t, c.warnings, openPlain(t, config, c.options...).launch(t, leaf).log.count(event.Startup, event.VersionUnset))
	}
}
