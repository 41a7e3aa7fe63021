//go:build integration

package failure_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/uuid"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/coordination/workflow"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
)

// One worker is killed with a workflow in each kind of step, between the effect and the checkpoint; with one on its way into a
// wait, one that waits, one between two tries, one just cancelled, and a tick half submitted. Its peer does each thing once.
func TestEachKindOfStepHappensOnceWhenItsWorkerIsKilledInItsMiddle(t *testing.T) {
	wait(t)
	d := fixture.Copy(t)
	o := harness.Watch(t, d)
	client, err := workflow.OpenClient(t.Context(), d.APIURL, fixture.Application, fixture.Version)
	require.NoError(t, err)
	api := d.Connect(t, d.APIURL)
	o.Exec(t, `create function public.stop() returns trigger language plpgsql as 'begin perform pg_advisory_xact_lock_shared(tg_argv[0]::int); return new; end';
		create trigger stop before insert on dbos.operation_outputs for each row when (new.workflow_uuid = 'step' || new.function_id) execute function public.stop(1);
		create trigger stop after insert on shop.orders for each row when (new.id = 'booked/cancelled') execute function public.stop(1);
		create trigger stop after insert on workflow_coordination.wait for each row when (new.workflow_id = 'leaves') execute function public.stop(1);
		create trigger stop after insert on dbos.workflow_status for each row when (new.name = 'shop.tick') execute function public.stop(2)`)
	freeSteps := locked(t, d, `select pg_advisory_lock(1)`)
	ids := []string{"leaves", "waits"}
	for step := range 8 {
		ids = append(ids, fmt.Sprint("step", step))
	}
	send := func(ids []string) {
		for _, id := range ids {
			require.NoError(t, client.Send(t.Context(), api, id, "price", 7))
		}
	}
	harness.Submit(t, d, "orders", "shop.deal", ids...)
	harness.Submit(t, d, "orders", "shop.deal", "cancelled")
	harness.Submit(t, d, "orders", "shop.insist", "pauses")
	send(ids[2:])
	environ := production().environment(d, "QUEUE_CONCURRENCY=20", "JOURNAL_CONNECTIONS=20", "SHOP_SCHEDULE=* * * * * *")
	first := harness.Start(t, environ)
	lost := first.AwaitReady(t)
	const stopped = `select count(*) from pg_stat_activity where datname = current_database() and wait_event = 'advisory'`
	o.Await(t, "10", stopped)
	o.AwaitStatus(t, "DELAYED", "waits")
	harness.Await(t, "a step has failed three times, and so pauses for a second or more", func() bool {
		return strings.Count(first.Logs(), string(event.StepRetried)) >= 3
	})
	freeTicks := locked(t, d, `select pg_advisory_lock(2)`) // only now: the same loop of the worker looks for missed wake-ups
	o.Await(t, "11", stopped)
	require.NoError(t, client.Cancel(t.Context(), api, "cancelled"))
	first.Kill(t)
	// A checkpoint that waits has its commit behind it, and the server would go on with both.
	d.Exec(t, d.AdminURL, `select pg_terminate_backend(pid) from pg_stat_activity where datname = current_database() and wait_event = 'advisory'`)
	o.Await(t, "0", stopped)
	freeSteps()
	freeTicks()
	d.Expire(t, uuid.MustParse(lost))
	require.Empty(t, o.Order(t, "booked/step0"))

	send(ids[:2]) // while no worker lives
	killed := clock(t, o)
	peer := harness.Start(t, environ)
	heir := peer.AwaitReady(t)
	harness.Await(t, "the peer tries that step again", func() bool { return strings.Contains(peer.Logs(), string(event.StepRetried)) })
	o.Open(t, "pauses")
	o.AwaitStatus(t, "SUCCESS", "pauses")
	require.Equal(t, lost+"/1", o.Order(t, "booked/pauses"))
	require.Contains(t, o.Order(t, "run/pauses/insist"), heir)
	for _, id := range ids {
		o.AwaitStatus(t, "SUCCESS", id)
		var prices string
		require.NoError(t, client.Result(t.Context(), api, id, &prices))
		require.Equal(t, "7 7 7", prices, id)
	}
	o.Await(t, "true", `select count(*) > 0 from dbos.workflow_status where name = 'shop.tick' and status = 'SUCCESS' and created_at > $1`, killed)
	require.Equal(t, "1", o.Text(t, `select max(amount) from shop.orders where id like 'booked/%'`))
	require.Equal(t, "0", o.Text(t, `select count(*) from workflow_coordination.message where step is null`), "none was sent twice")
	require.Equal(t, fmt.Sprint(len(ids)), o.Text(t, `select count(*) from dbos.workflow_status where name = 'shop.offer'`))
	require.Equal(t, "1", o.Text(t, `select recovery_attempts from dbos.workflow_status where workflow_uuid = 'waits'`), "it lost no worker")
	o.Await(t, "0", `select count(*) from workflow_coordination.set_aside`) // it is settled
	require.Equal(t, []string{"CANCELLED", ""}, []string{o.Status(t, "cancelled"), o.Order(t, "booked/cancelled")})
	peer.MustStopCleanly(t)
}
