package coordination_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
)

// A worker serves its configured queues, its own probe queue and the SDK's internal queue, but no
// queue that belongs only to a peer.
func TestAWorkerServesItsOwnQueuesAndNothingOfItsPeers(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	o := harness.Watch(t, d)
	o.Exec(t, `create table public.claim (queue text, executor text)`)
	o.Exec(t, `create function public.note_claim() returns trigger language plpgsql security definer as $$
		begin insert into public.claim values (new.queue_name, new.executor_id); return null; end $$`)
	o.Exec(t, `create trigger zz_claim after update on dbos.workflow_status for each row
		when (old.status = 'ENQUEUED' and new.status = 'PENDING') execute function public.note_claim()`)
	// The SDK knows this queue, but no live worker is configured for it. A worker that wrongly
	// listened to all queues would be the only one to claim from it.
	former := config(d)
	former.Queues = []coordination.Queue{{Name: "nobody", Concurrency: 4}}
	require.NoError(t, launch(t, former, single).stop(t.Context()))
	first := launch(t, config(d, quickProbes), single)
	more := config(d, quickProbes)
	more.Queues = append(more.Queues, coordination.Queue{Name: "extras", Concurrency: 4})
	second := launch(t, more, single)

	harness.Submit(t, d, "extras", "shop.order", numbered("extra", 6)...)
	harness.Submit(t, d, orders, "shop.order", numbered("order", 6)...)
	harness.Submit(t, d, "nobody", "shop.order", "nobody")
	// Recovery moves a workflow that was started without a queue to the internal queue, which every
	// worker serves.
	harness.Submit(t, d, "later-internal", "shop.order", "direct")
	o.Exec(t, `update dbos.workflow_status set queue_name = $1 where workflow_uuid = 'direct'`, journal.InternalQueue)
	for i := range 6 {
		o.AwaitStatus(t, "SUCCESS", fmt.Sprint("extra", i))
		o.AwaitStatus(t, "SUCCESS", fmt.Sprint("order", i))
	}
	o.AwaitStatus(t, "SUCCESS", "direct")
	for _, r := range []*worker{first, second} {
		harness.Await(t, "two probes of each came back", func() bool {
			return o.Text(t, `select count(*) >= 2 from public.claim where queue = $1`, "kesita-probe-"+r.id()) == "true"
		})
	}
	require.Equal(t, "0", o.Text(t, `select count(*) from public.claim where queue like 'kesita-probe-%' and queue <> 'kesita-probe-' || executor`))
	require.Equal(t, "0", o.Text(t, `select count(*) from public.claim where queue = 'extras' and executor <> $1`, second.id()))
	require.Equal(t, "1", o.Text(t, `select count(*) from public.claim where queue = $1`, journal.InternalQueue))
	require.Equal(t, "ENQUEUED", o.Status(t, "nobody"))
	require.NoError(t, first.stop(t.Context()))
	require.NoError(t, second.stop(t.Context()))
}

// Two workers together run as many of a queue's workflows as its concurrency allows. Probes still
// complete while all slots are taken, so a busy worker does not look stalled.
func TestMoreWorkersDoNotMultiplyAQueuesConcurrency(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	o := harness.Watch(t, d)
	opened := make(chan struct{})
	first, second := launch(t, config(d, quickProbes), gated(opened, false)), launch(t, config(d, quickProbes), gated(opened, false))
	harness.Submit(t, d, orders, "shop.order", numbered("", 9)...)
	running := func() int { return len(first.Host().Active()) + len(second.Host().Active()) }
	harness.Await(t, "the queue is full", func() bool { return running() == 4 })
	awaitProbes(t, o, first, second)
	require.Equal(t, 4, running())
	o.Exec(t, `create table public.most (n int); insert into public.most values (0)`)
	o.Exec(t, `create function public.note_most() returns trigger language plpgsql security definer as $$ begin
		update public.most set n = greatest(n, (select count(*) from dbos.workflow_status where status = 'PENDING' and queue_name = 'orders')); return null; end $$`)
	o.Exec(t, `create trigger zz_most after update on dbos.workflow_status for each statement execute function public.note_most()`)
	o.Exec(t, `update dbos.workflow_status set priority = 0 where false`) // counts now: the queue may never be full again
	close(opened)
	for i := range 9 {
		o.AwaitStatus(t, "SUCCESS", fmt.Sprint(i))
	}
	require.Equal(t, "4", o.Text(t, `select n from public.most`))
	require.NoError(t, first.stop(t.Context()))
	require.NoError(t, second.stop(t.Context()))
}

// awaitProbes waits until each worker has collected two more probes. The second of them was
// submitted, claimed and completed after this call began.
func awaitProbes(t *testing.T, o *harness.Observer, workers ...*worker) {
	t.Helper()
	o.Exec(t, `create table public.probe (queue text)`)
	o.Exec(t, `create function public.note_probe() returns trigger language plpgsql security definer as $$
		begin insert into public.probe values (old.queue_name); return null; end $$`)
	o.Exec(t, `create trigger zz_probe after delete on dbos.workflow_status for each row
		when (old.status = 'SUCCESS' and old.queue_name like 'kesita-probe-%') execute function public.note_probe()`)
	for _, r := range workers {
		o.Await(t, "true", `select count(*) >= 2 from public.probe where queue = $1`, "kesita-probe-"+r.id())
		require.False(t, r.condemned())
	}
}
