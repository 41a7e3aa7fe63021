package suite_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
)

// Several scanners, several versions, and workflows that ended.
func TestScannersMeetNeitherEachOtherNorWhatEnded(t *testing.T) {
	t.Parallel()
	for name, run := range map[string]func(*testing.T){
		"OneOfThreeScannersTakesOver":          oneScannerTakesOver,
		"AnotherVersionIsRequeuedAndNotRun":    otherVersionIsRequeued,
		"TerminalStatesAndDeadlinesAreKept":    terminalStatesAndDeadlines,
		"TheScannerThatRecoversIsKilledAsWell": scannerIsKilled,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			run(t)
		})
	}
}

// running starts a worker that runs the orders, which wait for their gates.
func running(t *testing.T, d *fixture.Database, o *harness.Observer, ids []string) (w *harness.Worker, executor string) {
	t.Helper()
	w = harness.Start(t, environment(d, "QUEUE_CONCURRENCY=8"))
	executor = w.AwaitReady(t)
	for _, id := range ids {
		harness.Submit(t, d, "orders", "shop.order", id)
	}
	for _, id := range ids {
		o.AwaitOrder(t, "run/"+id+"/ship")
	}
	return w, executor
}

func oneScannerTakesOver(t *testing.T) {
	d := fixture.Copy(t)
	o := harness.Watch(t, d)
	ids := about("order", 6)
	first, lost := running(t, d, o, ids)
	var peers []*harness.Worker
	for range 3 {
		peers = append(peers, harness.Start(t, environment(d, "QUEUE_CONCURRENCY=8")))
	}
	for _, p := range peers {
		p.AwaitReady(t)
	}
	first.Kill(t)
	endLease(t, d, lost)
	for _, id := range ids {
		o.Open(t, id)
	}
	for _, id := range ids {
		o.AwaitStatus(t, "SUCCESS", id)
	}
	require.Equal(t, "revoked", o.Lease(t, lost))
	require.Equal(t, 1, takeovers(peers), "one scanner")
	require.Equal(t, 6, number(t, o, `select count(*) from workflow_coordination.takeover where lost_executor::text = $1 and action = 'reenqueued'`, lost))
	require.Equal(t, 6, number(t, o, `select count(distinct workflow_id) from workflow_coordination.takeover`))
	require.Equal(t, 6, number(t, o, `select count(*) from dbos.workflow_status where workflow_uuid like 'order%' and recovery_attempts = 2`))
	for _, p := range peers {
		p.MustStopCleanly(t)
	}
}

// The scanner dies while its recovery waits for a lock of ours: nothing is half done, and the next one does it all.
func scannerIsKilled(t *testing.T) {
	d := fixture.Copy(t)
	o := harness.Watch(t, d)
	first, lost := running(t, d, o, about("order", 2))
	tx, err := d.Connect(t, d.OwnerURL).Begin(t.Context())
	require.NoError(t, err)
	_, err = tx.Exec(t.Context(), `lock table workflow_coordination.takeover in share mode`)
	require.NoError(t, err)
	second := harness.Start(t, environment(d))
	scanner := second.AwaitReady(t)
	first.Kill(t)
	endLease(t, d, lost)
	o.Await(t, "true", `select exists (select from pg_stat_activity where wait_event_type = 'Lock' and application_name = 'kesita:' || $1::text
		and query ~ 'recover_(executor|vanished)')`, scanner)
	second.Kill(t)
	require.Equal(t, "active", o.Lease(t, lost))
	require.Equal(t, 2, number(t, o, `select count(*) from dbos.workflow_status where status = 'PENDING' and executor_id = $1 and queue_name = 'orders'`, lost))
	require.NoError(t, tx.Rollback(t.Context()))
	third := harness.Start(t, environment(d))
	third.AwaitReady(t)
	for _, id := range about("order", 2) {
		o.Open(t, id)
		o.AwaitStatus(t, "SUCCESS", id)
	}
	require.Equal(t, "revoked", o.Lease(t, lost))
	third.MustStopCleanly(t)
}

// otherVersionIsRequeued: an executor of another version is lost beside one of this version. Both are taken over, but
// only the work of this version runs.
func otherVersionIsRequeued(t *testing.T) {
	d := fixture.Copy(t)
	o := harness.Watch(t, d)
	first, lost := running(t, d, o, []string{"own"})
	for _, id := range []string{"foreign", "waiting"} {
		harness.Submit(t, d, "nobody", "shop.sleep", id)
	}
	foreign := d.Executor(t, 1000).String()
	o.Exec(t, `update workflow_coordination.executor set application_version = 'kesita-shop-v2' where executor_id::text = $1`, foreign)
	o.Exec(t, `update dbos.workflow_status set queue_name = 'orders', application_version = 'kesita-shop-v2' where workflow_uuid in ('foreign', 'waiting')`)
	o.Exec(t, `update dbos.workflow_status set status = 'PENDING', executor_id = $1, recovery_attempts = 1 where workflow_uuid = 'foreign'`, foreign)
	first.Kill(t)
	endLease(t, d, lost)
	second := harness.Start(t, environment(d))
	second.AwaitReady(t)
	o.Open(t, "own")
	o.AwaitStatus(t, "SUCCESS", "own")
	require.Equal(t, "revoked", o.Lease(t, lost))
	o.AwaitStatus(t, "ENQUEUED", "foreign")
	require.Equal(t, "revoked", o.Lease(t, foreign))
	require.Equal(t, "foreign 1, waiting 0", o.Text(t, `select string_agg(workflow_uuid || ' ' || recovery_attempts, ', ' order by workflow_uuid)
		from dbos.workflow_status where application_version = 'kesita-shop-v2' and status = 'ENQUEUED'`))
	second.MustStopCleanly(t)
}

// terminalStatesAndDeadlines: what ended before the takeover keeps its state, and what goes on keeps its deadline.
func terminalStatesAndDeadlines(t *testing.T) {
	d := fixture.Copy(t)
	o := harness.Watch(t, d)
	harness.Submit(t, d, "nobody", "shop.order", "timed")
	o.Exec(t, `update dbos.workflow_status set queue_name = 'orders', workflow_timeout_ms = 3600000 where workflow_uuid = 'timed'`)
	first, lost := running(t, d, o, []string{"cancelled", "done"})
	o.AwaitOrder(t, "run/timed/ship")
	o.Open(t, "done")
	o.AwaitStatus(t, "SUCCESS", "done")
	const deadline = `select workflow_deadline_epoch_ms from dbos.workflow_status where workflow_uuid = 'timed'`
	before := o.Text(t, deadline)
	require.NotEqual(t, "<nil>", before)
	first.Kill(t)
	endLease(t, d, lost)
	o.Exec(t, `update dbos.workflow_status set status = 'CANCELLED', queue_name = null, started_at_epoch_ms = null where workflow_uuid = 'cancelled'`)
	second := harness.Start(t, environment(d))
	heir := second.AwaitReady(t)
	o.Await(t, heir, `select executor_id from dbos.workflow_status where workflow_uuid = 'timed'`)
	require.Equal(t, before, o.Text(t, deadline))
	o.Open(t, "timed")
	o.AwaitStatus(t, "SUCCESS", "timed")
	require.Equal(t, before, o.Text(t, deadline))
	require.Equal(t, []string{"CANCELLED", "SUCCESS", "revoked"}, []string{o.Status(t, "cancelled"), o.Status(t, "done"), o.Lease(t, lost)})
	require.Empty(t, o.Order(t, "shipped/cancelled"))
	second.MustStopCleanly(t)
}
