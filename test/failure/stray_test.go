//go:build integration

package failure_test

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
)

// A worker claims work and cannot read it, so that no goroutine of it runs what is pending in its name. The same
// process finds that within a minute, tells it with the workflow's ID, and puts the claim back uncounted; the work ends
// well, and the process lives on.
func TestAClaimThatNobodyRunsIsFoundWithinAMinute(t *testing.T) {
	wait(t)
	p := production()
	d := fixture.Copy(t)
	o := harness.Watch(t, d)
	w := harness.Start(t, p.environment(d))
	executor := w.AwaitReady(t)
	// Rows that workers, and nobody else, cannot read while the table names them. All of it at once: probes go on.
	o.Exec(t, strings.Join([]string{
		`create table public.unreadable (workflow_id text)`,
		`create function public.read(id text) returns boolean language plpgsql security definer as $$ begin
			if session_user = '` + d.Worker.Name + `' and exists (select from public.unreadable where workflow_id = id) then raise exception 'cannot read' using errcode = 'XX001'; end if;
			return true; end $$`,
		`grant usage on schema public to public`,
		`alter table dbos.workflow_input enable row level security`,
		`create policy reading on dbos.workflow_input as restrictive for select using (public.read(workflow_uuid))`,
		`create policy writing on dbos.workflow_input for all using (true) with check (true)`,
		`insert into public.unreadable values ('a')`,
	}, ";"))
	harness.Submit(t, d, "orders", "shop.sleep", "a")
	w.AwaitLine(t, "workflow_execution", "sdk")
	require.Equal(t, "PENDING", o.Status(t, "a"))
	claimed := number(t, o, `select started_at_epoch_ms from dbos.workflow_status where workflow_uuid = 'a' and executor_id = $1`, executor)
	o.Exec(t, `delete from public.unreadable`)

	line := w.AwaitLine(t, "workflow_stray", "never_started")
	require.Equal(t, []string{executor, "a"}, []string{line.ExecutorID, line.WorkflowID})
	o.AwaitStatus(t, "SUCCESS", "a")
	found := number(t, o, `select (extract(epoch from happened_at) * 1000)::bigint from workflow_coordination.takeover
		where workflow_id = 'a' and cause = 'stray' and action = 'returned'`)
	require.Less(t, found-claimed, int64(float64(time.Minute.Milliseconds())*p.factor))
	require.Equal(t, "1", o.Text(t, `select recovery_attempts from dbos.workflow_status where workflow_uuid = 'a'`), "the first claim does not count")
	require.Equal(t, "1", o.Text(t, `select amount from shop.orders where id = 'run/a/wake'`))
	require.Equal(t, 1, count([]*harness.Worker{w}, "workflow_stray", "never_started"))
	w.MustStopCleanly(t)
}

// The name of a workflow is known to no worker. The process that claimed it says so once, with its ID, and parks it:
// its place is free again, it is tried no more, and its neighbours of the same queue run.
func TestAnUnknownWorkflowIsParkedOnceAndFreesItsPlace(t *testing.T) {
	wait(t)
	p := production()
	d := fixture.Copy(t)
	o := harness.Watch(t, d)
	w := harness.Start(t, p.environment(d, "QUEUE_CONCURRENCY=2"))
	executor := w.AwaitReady(t)
	submitted := clock(t, o)
	harness.Submit(t, d, "orders", "shop.new", "unknown")
	harness.Submit(t, d, "orders", "shop.sleep", "neighbour")
	line := w.AwaitLine(t, "workflow_stray", "unknown_workflow")
	require.Equal(t, []string{executor, "unknown"}, []string{line.ExecutorID, line.WorkflowID})
	o.AwaitStatus(t, "DELAYED", "unknown")
	found := number(t, o, `select (extract(epoch from happened_at) * 1000)::bigint from workflow_coordination.takeover
		where workflow_id = 'unknown' and cause = 'stray' and action = 'parked' and attempts = 0`)
	require.Less(t, found-submitted, (p.UnrunClaim*4/3 + allowance).Milliseconds())
	for _, id := range about("order", 2) {
		harness.Submit(t, d, "orders", "shop.order", id)
		o.AwaitOrder(t, "run/"+id+"/ship") // both at once: every place is there
	}
	for _, id := range about("order", 2) {
		o.Open(t, id)
		o.AwaitStatus(t, "SUCCESS", id)
	}
	o.AwaitStatus(t, "SUCCESS", "neighbour")
	require.Equal(t, "1", o.Text(t, `select recovery_attempts from dbos.workflow_status where workflow_uuid = 'neighbour'`))
	require.Equal(t, 1, count([]*harness.Worker{w}, "workflow_stray", "unknown_workflow"))
	w.MustStopCleanly(t)
}

// The write of an outcome is lost, so that the workflow is over for its goroutine and pending in the journal. The
// process finds that by itself; the workflow ends by replay, none of its steps runs twice, and the process lives on.
func TestALostOutcomeIsFoundAndNoStepRunsTwice(t *testing.T) {
	wait(t)
	p := production()
	d := fixture.Copy(t)
	o := harness.Watch(t, d)
	harness.Inject(t, d, harness.AtOutcome("a", "57014", 2)) // the write in the batch, and then the SDK's
	w := harness.Start(t, p.environment(d))
	executor := w.AwaitReady(t)
	harness.Submit(t, d, "orders", "shop.sleep", "a")
	o.AwaitOrder(t, "run/a/wake")
	ran := clock(t, o)
	line := w.AwaitLine(t, "workflow_stray", "outcome_lost")
	require.Equal(t, []string{executor, "a"}, []string{line.ExecutorID, line.WorkflowID})
	o.AwaitStatus(t, "SUCCESS", "a")
	found := number(t, o, `select (extract(epoch from happened_at) * 1000)::bigint from workflow_coordination.takeover
		where workflow_id = 'a' and cause = 'stray' and action = 'returned'`)
	require.Less(t, found-ran, (p.UnrunClaim*4/3 + allowance).Milliseconds())
	require.Equal(t, "1", o.Text(t, `select amount from shop.orders where id = 'run/a/wake'`))
	require.Equal(t, "2", o.Text(t, `select recovery_attempts from dbos.workflow_status where workflow_uuid = 'a'`), "a run that ended is counted")
	require.Equal(t, executor, o.Text(t, `select executor_id from dbos.workflow_status where workflow_uuid = 'a'`))
	w.MustStopCleanly(t)
}
