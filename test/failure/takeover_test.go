//go:build integration

package failure_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/dbos-inc/dbos-transact-golang/dbos"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
)

// allowance is what a claim may come late on a machine that runs many tests.
const allowance = 15 * time.Second

// Whatever a killed worker had - queued work, work without a queue, a child, a step that would have taken
// hours - is claimed by a peer within the bound, never before the lease was over, and told once, however many peers
// look. Each process is an executor of its own.
func TestADeadWorkersWorkIsTakenOverWithinTheBoundWhateverItIs(t *testing.T) {
	wait(t)
	p := production()
	d := fixture.Copy(t)
	o := harness.Watch(t, d)
	wide := p.environment(d, "QUEUE_CONCURRENCY=9")
	first := harness.Start(t, wide)
	lost := first.AwaitReady(t)
	ids := append(about("queued", 3), "direct", "parent/child")
	for _, id := range ids[:4] {
		harness.Submit(t, d, map[bool]string{true: "nobody", false: "orders"}[id == "direct"], "shop.order", id)
	}
	o.Exec(t, `update dbos.workflow_status set queue_name = $1 where workflow_uuid = 'direct'`, journal.InternalQueue)
	harness.Submit(t, d, "orders", "shop.parent", "parent")
	for _, id := range ids {
		o.AwaitOrder(t, "run/"+id+"/ship")
	}
	f := &fleet{environ: wide, size: 2}
	f.awaitReady(t)
	killed := clock(t, o)
	first.Kill(t)
	for _, id := range ids {
		o.Await(t, "2", `select amount::text from shop.orders where id = $1`, "run/"+id+"/ship")
		o.Open(t, id)
	}
	for _, id := range ids {
		o.AwaitStatus(t, "SUCCESS", id)
		claimed := number(t, o, `select started_at_epoch_ms from dbos.workflow_status where workflow_uuid = $1`, id)
		require.Less(t, claimed-killed, (p.TakeoverBound() + allowance).Milliseconds(), id)
		require.Equal(t, "2", o.Text(t, `select recovery_attempts from dbos.workflow_status where workflow_uuid = $1`, id))
	}
	require.Equal(t, "true", o.Text(t, `select bool_and(t.happened_at >= e.expires_at) from workflow_coordination.takeover t
		join workflow_coordination.executor e on e.executor_id = t.lost_executor`))
	told := 0
	for _, w := range f.workers {
		require.NotEqual(t, lost, w.AwaitReady(t))
		for _, line := range w.Lines() {
			if line.Operation == "executor_recovery" && strings.Contains(line.Text, lost) {
				told++
			}
		}
	}
	require.Equal(t, 1, told)
	require.Zero(t, f.living(t))
	f.mustStopCleanly(t)
}

// With a limit of one on all workers together, the place of a dead holder comes back, and is taken by one at a
// time all along.
func TestThePlaceOfADeadWorkerComesBackAndIsNeverTakenTwice(t *testing.T) {
	share(t)
	d := fixture.Copy(t)
	o := harness.Watch(t, d)
	o.Exec(t, `create table public.crowded (running bigint)`)
	o.Exec(t, `create function public.watch_place() returns trigger language plpgsql security definer as $$ begin
		insert into public.crowded select count(*) from dbos.workflow_status where queue_name = 'orders' and status = 'PENDING' having count(*) > 1;
		return null; end $$`)
	o.Exec(t, `create trigger zz_watch after update on dbos.workflow_status for each statement execute function public.watch_place()`)
	holder := harness.Start(t, environment(d, "QUEUE_CONCURRENCY=1"))
	holder.AwaitReady(t)
	harness.Submit(t, d, "orders", "shop.order", "held")
	o.AwaitOrder(t, "run/held/ship")
	f := &fleet{environ: environment(d, "QUEUE_CONCURRENCY=1"), size: 2}
	f.awaitReady(t)
	waiting := about("waiting", 5)
	for _, id := range waiting {
		harness.Submit(t, d, "orders", "shop.sleep", id)
	}
	holder.Kill(t)
	o.Open(t, "held")
	for _, id := range append(waiting, "held") {
		o.AwaitStatus(t, "SUCCESS", id)
	}
	require.Equal(t, "0", o.Text(t, `select count(*) from public.crowded`))
	f.mustStopCleanly(t)
}

// A worker whose own queues are full still takes over from a dead peer: scanning is no work of a queue.
func TestAWorkerWithoutRoomStillTakesOver(t *testing.T) {
	share(t)
	d := fixture.Copy(t)
	o := harness.Watch(t, d)
	first := harness.Start(t, environment(d, "QUEUE_CONCURRENCY=2"))
	lost := first.AwaitReady(t)
	for _, id := range about("order", 2) {
		harness.Submit(t, d, "orders", "shop.order", id)
		o.AwaitOrder(t, "run/"+id+"/ship")
	}
	first.Pause(t)
	full := harness.Start(t, environment(d, "QUEUE_CONCURRENCY=2"))
	heir := full.AwaitReady(t)
	for _, id := range about("child", 3) {
		harness.Submit(t, d, "children", "shop.order", id)
	}
	o.Await(t, "2", `select count(*) from dbos.workflow_status where executor_id = $1 and status = 'PENDING' and queue_name = 'children'`, heir)
	first.Kill(t)
	o.Await(t, "revoked", `select state from workflow_coordination.executor where executor_id = $1::uuid`, lost)
	require.Equal(t, "2", o.Text(t, `select count(*) from dbos.workflow_status where executor_id = $1 and status = 'PENDING' and queue_name = 'children'`, heir))
	for _, id := range append(about("child", 3), about("order", 2)...) {
		o.Open(t, id)
		o.AwaitStatus(t, "SUCCESS", id)
	}
	full.MustStopCleanly(t)
}

// A healthy worker keeps a step that takes four times its lease, and runs it once.
func TestAHealthyWorkerKeepsAStepThatOutlastsItsLease(t *testing.T) {
	share(t)
	d := fixture.Copy(t)
	o := harness.Watch(t, d)
	f := &fleet{environ: environment(d), size: 2}
	f.awaitReady(t)
	harness.Submit(t, d, "orders", "shop.order", "long")
	o.AwaitOrder(t, "run/long/ship")
	owner := o.Text(t, `select executor_id from dbos.workflow_status where workflow_uuid = 'long'`)
	began := clock(t, o)
	o.Await(t, "true", `select (extract(epoch from heartbeat_at) * 1000 - $2::bigint > 4 * lease_ms)::text
		from workflow_coordination.executor where executor_id = $1::uuid`, owner, began)
	o.Open(t, "long")
	o.AwaitStatus(t, "SUCCESS", "long")
	require.Equal(t, owner+"/1", o.Order(t, "run/long/ship"))
	require.Equal(t, "0", o.Text(t, `select count(*) from workflow_coordination.takeover`))
	require.Zero(t, f.living(t))
	f.mustStopCleanly(t)
}

// Work that was cancelled while its worker was frozen stays cancelled: no scan brings it back, and the worker
// that wakes up does not finish it.
func TestCancelledWorkOfAFrozenWorkerStaysCancelled(t *testing.T) {
	share(t)
	d := fixture.Copy(t)
	o := harness.Watch(t, d)
	frozen := harness.Start(t, environment(d))
	lost := frozen.AwaitReady(t)
	harness.Submit(t, d, "orders", "shop.order", "a")
	o.AwaitOrder(t, "run/a/ship")
	frozen.Pause(t)
	cancelWorkflow(t, d, "a")
	peer := harness.Start(t, environment(d))
	peer.AwaitReady(t)
	o.Await(t, "revoked", `select state from workflow_coordination.executor where executor_id = $1::uuid`, lost)
	o.Open(t, "a")
	frozen.Resume(t)
	require.Equal(t, coordination.ExitRestart, frozen.ExitCode(t))
	// The summary comes every twelfth scan.
	seen := count([]*harness.Worker{peer}, "executor_coordination", "lease_active")
	harness.Await(t, "the peer scanned many times", func() bool {
		return count([]*harness.Worker{peer}, "executor_coordination", "lease_active") > seen
	})
	require.Equal(t, "CANCELLED", o.Status(t, "a"))
	require.Empty(t, o.Order(t, "shipped/a"))
	require.Equal(t, lost+"/1", o.Order(t, "run/a/ship"))
	peer.MustStopCleanly(t)
}

// cancelWorkflow cancels as the owner, with the SDK's own client.
func cancelWorkflow(t *testing.T, d *fixture.Database, id string) {
	t.Helper()
	pool, err := pgxpool.New(t.Context(), d.OwnerURL)
	require.NoError(t, err)
	defer pool.Close()
	client, err := dbos.NewClient(context.WithoutCancel(t.Context()), dbos.ClientConfig{AppName: fixture.Application, SystemDBPool: pool})
	require.NoError(t, err)
	require.NoError(t, dbos.CancelWorkflow(client, id))
	require.NoError(t, dbos.Shutdown(client, time.Minute))
}

// Ten thousand claims of a dead worker neither delay a start nor outlast one takeover.
func TestTenThousandOrphansDelayNoStartAndAreAllMoved(t *testing.T) {
	wait(t)
	d := fixture.Copy(t)
	o := harness.Watch(t, d)
	dead := d.Executor(t, 100)
	o.Exec(t, `insert into dbos.workflow_status (workflow_uuid, status, name, class_name, config_name, executor_id, application_name,
		application_version, queue_name, recovery_attempts, created_at, updated_at, priority, started_at_epoch_ms)
		select 'orphan' || i, 'PENDING', 'shop.order', 'Definition', 'shop.order', $1::text, $2::text, $3::text, 'orders', 1, 0, 0, 0, 0
		from generate_series(1, 10000) i`, dead.String(), fixture.Application, fixture.Version)
	// Nobody serves the queue, so that what is moved stays to be counted.
	o.Exec(t, `update dbos.workflow_status set queue_name = 'nobody'`)
	w := harness.Start(t, production().environment(d)) // once it is its turn
	began := time.Now()
	w.AwaitReady(t)
	require.Less(t, time.Since(began), 5*time.Second+allowance)
	o.Await(t, "0", `select count(*) from dbos.workflow_status where status = 'PENDING' and executor_id = $1`, dead.String())
	require.Equal(t, "10000", o.Text(t, `select count(*) from dbos.workflow_status where status = 'ENQUEUED' and queue_name = 'nobody' and recovery_attempts = 1`))
	require.Equal(t, "1", o.Text(t, `select count(distinct happened_at > now()) from workflow_coordination.takeover`))
	w.MustStopCleanly(t)
}
