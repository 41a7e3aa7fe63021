//go:build integration

package failure_test

import (
	"fmt"
	"testing"

	"github.com/google/uuid"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
)

// A crowd of workers serves a queue with little room for all of them together.
const (
	crowd, room = 4, 8
	backlog     = 100
	// fewPolls is what "a few polling intervals" means here, as in coordination/journal.
	fewPolls = 5
	// business and journal are the connections that each worker may have.
	business, journaling = 2, 6
)

// A dead worker's backlog comes back at once, and four workers look for it. Their claims contend, and yet the
// queue never stands still for more than a few polls. Then a rolling restart doubles them: each of the eight gets ready and
// keeps to its connections, and together they never run more than the queue allows.
func TestACrowdTakesABacklogWithoutGapsAndKeepsItsLimits(t *testing.T) {
	wait(t)
	p := production()
	d := fixture.Copy(t)
	o := harness.Watch(t, d)
	environ := func(concurrency int) []string {
		return p.environment(d, fmt.Sprint("QUEUE_CONCURRENCY=", concurrency), fmt.Sprint("BUSINESS_CONNECTIONS=", business), fmt.Sprint("JOURNAL_CONNECTIONS=", journaling))
	}
	lost := claimAllAndDie(t, d, o, environ(backlog))
	old := &fleet{environ: environ(room), size: crowd}
	old.awaitReady(t)
	watchRoom(t, o)
	d.Expire(t, uuid.MustParse(lost)) // nobody learns more from waiting for it
	o.Await(t, fmt.Sprint(backlog), `select count(*) from dbos.workflow_status where queue_name = 'orders' and status = 'SUCCESS'`)
	gap := number(t, o, `select max(at - before) from (select started_at_epoch_ms as at, lag(started_at_epoch_ms, 1,
		(select (extract(epoch from max(happened_at)) * 1000)::bigint from workflow_coordination.takeover)) over (order by started_at_epoch_ms) as before
		from dbos.workflow_status where queue_name = 'orders') claim`)
	t.Logf("the longest time without a claim was %d ms", gap)
	require.LessOrEqual(t, gap, fewPolls*p.QueuePoll.Milliseconds())

	for _, id := range about("next", 2*room) {
		harness.Submit(t, d, "orders", "shop.order", id)
	}
	fresh := &fleet{environ: environ(room), size: crowd}
	fresh.awaitReady(t)
	require.Equal(t, fmt.Sprint(2*crowd), o.Text(t, `select count(*) from workflow_coordination.executor where state = 'active'`))
	connections := number(t, o, `select max(open) from (select count(*) as open from pg_stat_activity
		where datname = current_database() and application_name like 'kesita:%' group by application_name) executor`)
	t.Logf("an executor has %d connections at most", connections)
	require.LessOrEqual(t, connections, int64(business+coordination.Config{JournalConnections: journaling}.Connections()))
	require.Zero(t, old.living(t))
	old.mustStopCleanly(t)
	for _, id := range about("next", 2*room) {
		o.Open(t, id)
	}
	o.Await(t, fmt.Sprint(backlog+2*room), `select count(*) from dbos.workflow_status where queue_name = 'orders' and status = 'SUCCESS'`)
	require.Equal(t, fmt.Sprint(room), o.Text(t, `select max(running) from public.place`), "all of it was used, and no more")
	require.Zero(t, fresh.living(t))
	fresh.mustStopCleanly(t)
}

// claimAllAndDie has one worker claim a whole backlog of orders, and kills it. It returns its executor. Nothing keeps the orders
// from their end then.
func claimAllAndDie(t *testing.T, d *fixture.Database, o *harness.Observer, environ []string) (lost string) {
	t.Helper()
	for _, id := range about("order", backlog) {
		harness.Submit(t, d, "orders", "shop.order", id)
	}
	w := harness.Start(t, environ)
	lost = w.AwaitReady(t)
	o.Await(t, fmt.Sprint(backlog), `select count(*) from dbos.workflow_status where queue_name = 'orders' and status = 'PENDING'`)
	w.Kill(t)
	o.Exec(t, `insert into shop.orders (id) select 'gate/' || workflow_uuid from dbos.workflow_status where queue_name = 'orders'`)
	return lost
}

// watchRoom notes with each claim how many workflows of the queue run then.
func watchRoom(t *testing.T, o *harness.Observer) {
	t.Helper()
	o.Exec(t, `create table public.place (running bigint)`)
	o.Exec(t, `create function public.note_places() returns trigger language plpgsql security definer as $$ begin
		insert into public.place select count(*) from dbos.workflow_status where queue_name = 'orders' and status = 'PENDING'; return null; end $$`)
	o.Exec(t, `create trigger zz_places after update on dbos.workflow_status for each row
		when (new.queue_name = 'orders' and old.status = 'ENQUEUED' and new.status = 'PENDING') execute function public.note_places()`)
}
