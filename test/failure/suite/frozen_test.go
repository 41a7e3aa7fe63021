package suite_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/coordination/timing"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
)

// In production's timing a worker is stopped with SIGSTOP for longer than its lease of 75 s, and
// its peer takes over after it and within the bound, or with the early takeover after its silence.
// When it goes on with SIGCONT it writes nothing, in neither journal nor
// business tables, and ends by itself with the status that asks for a fresh process.
func TestAWorkerFrozenThroughTheProductionLeaseWritesNothing(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	o := harness.Watch(t, d)
	first := harness.Start(t, environment(d))
	lost := first.AwaitReady(t)
	harness.Submit(t, d, "orders", "shop.order", "a")
	o.AwaitOrder(t, "run/a/ship")
	first.Pause(t)
	second := harness.Start(t, environment(d))
	heir := second.AwaitReady(t)
	o.Await(t, heir, `select executor_id from dbos.workflow_status where workflow_uuid = 'a'`)
	took := time.Millisecond * time.Duration(number(t, o, `select started_at_epoch_ms - (select extract(epoch from heartbeat_at) * 1000
		from workflow_coordination.executor where executor_id::text = $1)::bigint from dbos.workflow_status where workflow_uuid = 'a'`, lost))
	if early() {
		require.Greater(t, took, timing.Silence)
		require.Less(t, took, timing.Production().Lease, "it did not wait for the lease")
	} else {
		require.Greater(t, took, timing.Production().Lease)
	}
	require.Equal(t, "0", o.Text(t, `select count(*) from workflow_coordination.executor where revoked_at < expires_at`))
	require.Less(t, took, timing.Production().TakeoverBound()+timing.Production().Transaction)

	// Every write from here on says who made it: the frozen worker's step finds its gate open when it thaws.
	o.Exec(t, `create table public.written (login name, executor text)`)
	o.Exec(t, `create function public.note() returns trigger language plpgsql security definer as $$
begin insert into public.written values (session_user, current_setting('kesita.executor_id', true)); return null; end $$`)
	for _, table := range []string{"shop.orders", "dbos.workflow_status", "dbos.operation_outputs", "dbos.workflow_output"} {
		o.Exec(t, `create trigger zz_note after insert or update or delete on `+table+` for each row execute function public.note()`)
	}
	o.Open(t, "a")
	first.Resume(t)
	thawed := time.Now()
	require.Equal(t, coordination.ExitRestart, first.ExitCode(t))
	require.Less(t, time.Since(thawed), timing.Production().ForcedExit+timing.Production().WatchdogTick)
	o.AwaitStatus(t, "SUCCESS", "a")
	require.Equal(t, "0", o.Text(t, `select count(*) from public.written where executor = $1`, lost))
	require.NotEqual(t, "0", o.Text(t, `select count(*) from public.written where executor = $1`, heir), "the trigger sees writes")
	require.Equal(t, "revoked", o.Lease(t, lost))
	require.Equal(t, heir+"/0", o.Order(t, "shipped/a"))
	second.MustStopCleanly(t)
}
