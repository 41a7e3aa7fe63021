package coordination_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
)

// claims records every claim in a database, with its time.
type claims struct{ *harness.Observer }

func noteClaims(t *testing.T, d *fixture.Database) claims {
	t.Helper()
	o := claims{harness.Watch(t, d)}
	o.Exec(t, `create table public.claim (workflow_id text, at timestamptz default clock_timestamp())`)
	o.Exec(t, `create function public.note_claim() returns trigger language plpgsql security definer as $$
		begin insert into public.claim (workflow_id) values (new.workflow_uuid); return null; end $$`)
	o.Exec(t, `create trigger zz_claim after update on dbos.workflow_status for each row
		when (old.status = 'ENQUEUED' and new.status = 'PENDING' and new.queue_name not like 'kesita-probe-%') execute function public.note_claim()`)
	return o
}

// requireInTime checks that each claim that never ran was requeued within a minute, scaled to the
// tests' timing.
func (c claims) requireInTime(t *testing.T, workflow string) {
	t.Helper()
	minute := (2 * pace(quickStrays).UnrunClaim).Milliseconds()
	require.Equal(t, "0", c.Text(t, `select count(*) from (
		select takeover.happened_at - (select max(at) from public.claim where claim.workflow_id = takeover.workflow_id and at < takeover.happened_at) as took
		  from workflow_coordination.takeover where takeover.workflow_id = $1 and cause = 'stray') found where took > $2 * interval '1 ms'`, workflow, minute))
}

// putBack describes what happened to a workflow's claims, as "action/attempts, ...".
func (c claims) putBack(t *testing.T, workflow string) string {
	t.Helper()
	return c.Text(t, `select coalesce(string_agg(action || '/' || attempts, ', ' order by takeover_id), '') from workflow_coordination.takeover
		where workflow_id = $1 and cause = 'stray'`, workflow)
}

func (c claims) attempts(t *testing.T, workflow string) string {
	t.Helper()
	return c.Text(t, `select recovery_attempts from dbos.workflow_status where workflow_uuid = $1`, workflow)
}

// One batch holds healthy workflows, one whose name is not registered, and one that the SDK looks
// up under another name. The last two are set aside with one error each, lose no attempt, and are
// not tried again. The healthy ones are unaffected, and every slot of the queue is freed.
func TestAnUnknownWorkflowIsSetAsideOnceAndItsNeighboursRun(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	o := noteClaims(t, d)
	opened := make(chan struct{})
	r := open(t, config(d, quickStrays))
	gated(opened, false)(r)
	bad := []string{"unknown", "misnamed"}
	harness.Submit(t, d, orders, "shop.new", "unknown")
	harness.Submit(t, d, orders, "shop.order", "misnamed")
	o.Exec(t, `update dbos.workflow_status set config_name = null where workflow_uuid = 'misnamed'`)
	harness.Submit(t, d, orders, "shop.order", numbered("", 6)...)
	require.NoError(t, r.Launch(t.Context()))
	harness.Await(t, "the good neighbours of the batch run", func() bool { return len(r.Host().Active()) == 2 })
	require.Equal(t, "4", o.Text(t, `select count(distinct workflow_id) from public.claim`), "one batch")
	harness.Await(t, "every slot is used", func() bool { return len(r.Host().Active()) == 4 })
	close(opened)
	for i := range 6 {
		o.AwaitStatus(t, "SUCCESS", fmt.Sprint(i))
		require.Equal(t, "1", o.attempts(t, fmt.Sprint(i)))
	}
	for _, id := range bad {
		require.Equal(t, "DELAYED", o.Status(t, id))
		require.Equal(t, "parked/0", o.putBack(t, id))
		o.requireInTime(t, id)
		require.Equal(t, "1", o.Text(t, `select count(*) from public.claim where workflow_id = $1`, id))
	}
	require.Equal(t, 2, r.log.count(event.Stray, event.UnknownWorkflow))
	require.NoError(t, r.stop(t.Context()))
	require.Equal(t, 2, r.log.count(event.Stray, event.UnknownWorkflow), "never tried again")
}

// The read after the claim fails, so no workflow of the batch starts. All are requeued without
// losing an attempt, and complete.
func TestAClaimWhoseReadFailedGoesBackUncounted(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	o := noteClaims(t, d)
	// Make one row unreadable for workers. This affects neither the probe nor any writes.
	o.Exec(t, `create table public.unreadable (workflow_id text)`)
	o.Exec(t, `create function public.read(id text) returns boolean language plpgsql security definer as $$ begin
		if exists (select from public.unreadable where workflow_id = id) then raise exception 'cannot read' using errcode = 'XX001'; end if;
		return true; end $$`)
	o.Exec(t, `grant usage on schema public to public`)
	o.Exec(t, `alter table dbos.workflow_input enable row level security`)
	o.Exec(t, `create policy reading on dbos.workflow_input as restrictive for select using (public.read(workflow_uuid))`)
	o.Exec(t, `create policy writing on dbos.workflow_input for all using (true) with check (true)`)
	r := open(t, config(d, quickStrays))
	single(r)
	harness.Submit(t, d, orders, "shop.order", "a", "b", "c")
	o.Exec(t, `insert into public.unreadable values ('b')`)
	before := r.log.count(event.Workflow, event.SDK) // newer releases of the SDK warn of a deprecated option
	require.NoError(t, r.Launch(t.Context()))
	harness.Await(t, "the SDK cannot read what it claimed", func() bool { return r.log.count(event.Workflow, event.SDK) == before+1 })
	require.Equal(t, "3", o.Text(t, `select count(*) from dbos.workflow_status where status = 'PENDING' and queue_name = 'orders'`))
	require.Empty(t, r.Host().Active())
	o.Exec(t, `delete from public.unreadable`)
	for _, id := range []string{"a", "b", "c"} {
		o.AwaitStatus(t, "SUCCESS", id)
		require.Equal(t, "1", o.attempts(t, id))
		require.Equal(t, "returned/0", o.putBack(t, id))
		require.Equal(t, "1", o.Text(t, `select count(*) from shop.orders where id = $1`, id))
		o.requireInTime(t, id)
	}
	require.Equal(t, 3, r.log.count(event.Stray, event.NeverStarted))
	require.NoError(t, r.stop(t.Context()))
}

// If the write of the outcome is lost, the workflow stays claimed by a live executor that no longer
// runs it. The worker notices, and the workflow completes by replay: no step runs twice, the
// attempt counts, and the slot is freed.
func TestALostOutcomeIsFoundAndCompletedByReplay(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	o := noteClaims(t, d)
	lost := harness.Inject(t, d, harness.AtOutcome("a", "57014", 2)) // the write in the batch, and then the SDK's
	r := launch(t, config(d, quickStrays), single)
	harness.Submit(t, d, orders, "shop.order", "a")
	o.AwaitStatus(t, "SUCCESS", "a")
	require.NotEqual(t, "0", lost.Hits(t))
	require.Equal(t, "1", o.Steps(t, "a"))
	require.Equal(t, "returned/1", o.putBack(t, "a"))
	require.Equal(t, "2", o.attempts(t, "a"))
	o.requireInTime(t, "a")
	require.Equal(t, 1, r.log.count(event.Stray, event.OutcomeLost))
	require.False(t, r.condemned())
	require.NoError(t, r.stop(t.Context()))
}

// An outcome that is lost every time, for example because it is too large for the database, costs
// exactly four runs. The workflow is then quarantined with its queue and deduplication ID
// preserved, and the worker keeps running.
func TestAnOutcomeThatIsLostEachTimeEndsInTheQuarantine(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	o := noteClaims(t, d)
	harness.Inject(t, d, harness.AtOutcome("a", "54000", 0))
	r := launch(t, config(d, quickestStrays), single)
	harness.Submit(t, d, orders, "shop.order", "a")
	o.AwaitStatus(t, "MAX_RECOVERY_ATTEMPTS_EXCEEDED", "a")
	require.Equal(t, "returned/1, returned/2, returned/3, quarantined/4", o.putBack(t, "a"))
	require.Equal(t, "4", o.Text(t, `select count(*) from public.claim where workflow_id = 'a'`))
	require.Equal(t, "orders", o.Text(t, `select queue_name from workflow_coordination.set_aside where workflow_id = 'a'`))
	harness.Await(t, "the loss is signalled", func() bool { return r.log.count(event.RecoveryExhausted, event.AttemptsExhausted) == 1 })
	harness.Submit(t, d, orders, "shop.order", "b")
	o.AwaitStatus(t, "SUCCESS", "b")
	require.False(t, r.condemned())
	require.NoError(t, r.stop(t.Context()))
}
