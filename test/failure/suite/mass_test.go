package suite_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
)

// What a recovery must carry over, and what it must not let loose.
func TestARecoveryKeepsMetadataAndCapsAndRemovesProbes(t *testing.T) {
	t.Parallel()
	for name, run := range map[string]func(*testing.T){
		"DirectAndChildWorkflowsKeepTheirMetadata": metadataIsKept,
		"TwoWorkersRecoverAMassUnderTheGlobalCap":  massRecovery,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			run(t)
		})
	}
}

// metadataIsKept: a direct workflow, a child and a queued one are recovered. Each goes on where it was, with all of its
// columns but those that say who runs it since when. The private queue of the lost worker is gone.
func metadataIsKept(t *testing.T) {
	d := fixture.Copy(t)
	o := harness.Watch(t, d)
	first, lost := running(t, d, o, []string{"direct", "queued"})
	harness.Submit(t, d, "orders", "shop.parent", "parent")
	o.AwaitOrder(t, "run/parent/child/ship")
	o.Exec(t, `update dbos.workflow_status set queue_name = null where workflow_uuid = 'direct'`)
	o.Exec(t, `update dbos.workflow_status set priority = 7, queue_partition_key = 'left', attributes = '{"a": 1}', deduplication_id = 'one',
		workflow_timeout_ms = 3600000, workflow_deadline_epoch_ms = 4102444800000 where workflow_uuid = 'queued'`)
	const kept = `select string_agg((to_jsonb(w) - 'executor_id' - 'owner_xid' - 'status' - 'updated_at' - 'started_at_epoch_ms' - 'recovery_attempts' - 'queue_name')::text
		|| coalesce((select inputs from dbos.workflow_input i where i.workflow_uuid = w.workflow_uuid), ''), ' ' order by workflow_uuid)
		from dbos.workflow_status w where workflow_uuid in ('direct', 'queued', 'parent/child')`
	before := o.Text(t, kept)
	first.Kill(t)
	endLease(t, d, lost)
	second := harness.Start(t, environment(d))
	heir := second.AwaitReady(t)
	o.Await(t, "3", `select count(*) from dbos.workflow_status where executor_id = $1 and status = 'PENDING' and workflow_uuid in ('direct', 'queued', 'parent/child')`, heir)
	require.Equal(t, before, o.Text(t, kept))
	require.Equal(t, "_dbos_internal_queue children orders", o.Text(t, `select string_agg(queue_name, ' ' order by queue_name) from dbos.workflow_status
		where workflow_uuid in ('direct', 'queued', 'parent/child')`))
	for _, id := range []string{"direct", "queued", "parent/child"} {
		require.Equal(t, lost+"/1", o.Order(t, "run/"+id+"/reserve"), "replayed, not run again")
		o.Open(t, id)
		o.AwaitStatus(t, "SUCCESS", id)
		require.Equal(t, heir+"/0", o.Order(t, "shipped/"+id))
	}
	require.Equal(t, 0, number(t, o, `select (select count(*) from dbos.workflow_status where workflow_uuid = p or queue_name = p)
		+ (select count(*) from dbos.queues where name = p) + (select count(*) from dbos.workflow_input where workflow_uuid = p)
		+ (select count(*) from dbos.operation_outputs where workflow_uuid = p) from (select 'kesita-probe-' || $1::text as p) q`, lost))
	second.MustStopCleanly(t)
}

// massRecovery: sixty workflows that one lost worker ran come back to two workers, which never run more than the cap of
// four at a time. Gates hold each group while an observer counts it: a claim itself would see no other claim of its moment.
func massRecovery(t *testing.T) {
	const total, limit = 60, 4
	d := fixture.Copy(t)
	o := harness.Watch(t, d)
	first, lost := running(t, d, o, nil)
	for _, id := range about("mass", total) {
		harness.Submit(t, d, "nobody", "shop.order", id)
	}
	first.Kill(t)
	o.Exec(t, `update dbos.workflow_status set queue_name = 'orders', status = 'PENDING', executor_id = $1, recovery_attempts = 1,
		started_at_epoch_ms = extract(epoch from now()) * 1000 where workflow_uuid like 'mass%'`, lost)
	endLease(t, d, lost)
	var workers []*harness.Worker
	for range 2 {
		workers = append(workers, harness.Start(t, environment(d, "QUEUE_CONCURRENCY=4")))
	}
	const claimed = `from dbos.workflow_status where queue_name = 'orders' and status = 'PENDING' and executor_id <> $1`
	for range total / limit {
		o.Await(t, "true", `select count(*) >= $2 `+claimed+` and exists (select from shop.orders where id = 'run/' || workflow_uuid || '/ship')`, lost, limit)
		require.Equal(t, limit, number(t, o, `select count(*) `+claimed, lost))
		o.Exec(t, `insert into shop.orders (id) select 'gate/' || workflow_uuid `+claimed, lost)
		o.Await(t, "0", `select count(*) `+claimed+` and exists (select from shop.orders where id = 'gate/' || workflow_uuid)`, lost)
	}
	require.Equal(t, total, number(t, o, `select count(*) from dbos.workflow_status where workflow_uuid like 'mass%' and status = 'SUCCESS' and recovery_attempts = 2`), "claimed once each")
	require.Equal(t, 1, takeovers(workers))
	for _, r := range workers {
		r.MustStopCleanly(t)
	}
}
