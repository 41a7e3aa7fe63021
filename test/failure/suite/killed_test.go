package suite_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
)

// A worker is killed with SIGKILL. Its peer goes on.
func TestAKilledWorkerIsReplacedByItsPeer(t *testing.T) {
	t.Parallel()
	for name, run := range map[string]func(*testing.T){
		"ItReplaysWhatWasCheckpointedAndLeavesOneEffect": peerCompletes,
		"AnOpenTransactionIsRolledBack":                  openTransactionIsRolledBack,
		"ChildrenAndDurableWaitsGoOn":                    childrenOutliveTheirWorker,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			run(t)
		})
	}
}

// openTransactionIsRolledBack: a worker is killed while a transaction of its has a write under way that waits for a lock of ours.
// The server ends it in its time, nothing of it is there, and the peer's write is the only one.
func openTransactionIsRolledBack(t *testing.T) {
	d := fixture.Copy(t)
	o := harness.Watch(t, d)
	first := harness.Start(t, environment(d))
	lost := first.AwaitReady(t)
	tx, err := d.Connect(t, d.OwnerURL).Begin(t.Context())
	require.NoError(t, err)
	_, err = tx.Exec(t.Context(), `insert into shop.orders (id) values ('reserved/a')`)
	require.NoError(t, err)
	harness.Submit(t, d, "orders", "shop.order", "a")
	o.Await(t, "true", `select exists (select from pg_stat_activity where wait_event_type = 'Lock' and application_name = 'kesita:' || $1::text)`, lost)
	first.Kill(t)
	o.Await(t, "false", `select exists (select from pg_stat_activity where application_name = 'kesita:' || $1::text)`, lost)
	require.NoError(t, tx.Rollback(t.Context()))
	require.Empty(t, o.Order(t, "reserved/a"))
	endLease(t, d, lost)
	second := harness.Start(t, environment(d))
	heir := second.AwaitReady(t)
	o.Open(t, "a")
	o.AwaitStatus(t, "SUCCESS", "a")
	require.Equal(t, []string{heir + "/0", heir + "/0"}, []string{o.Order(t, "reserved/a"), o.Order(t, "shipped/a")})
	require.Equal(t, "2", o.Text(t, `select recovery_attempts from dbos.workflow_status where workflow_uuid = 'a'`))
	second.MustStopCleanly(t)
}

// A worker that is killed in the middle of a step is replaced by its peer, which replays what was
// checkpointed, runs the unfinished step again, and leaves one effect.
func peerCompletes(t *testing.T) {
	d := fixture.Copy(t)
	o := harness.Watch(t, d)
	first := harness.Start(t, environment(d))
	lost := first.AwaitReady(t)
	harness.Submit(t, d, "orders", "shop.order", "a")
	o.AwaitOrder(t, "run/a/ship")
	second := harness.Start(t, environment(d))
	heir := second.AwaitReady(t)

	first.Kill(t)
	require.Equal(t, -1, first.ExitCode(t))
	o.Await(t, heir+"/2", `select coalesce(writer, '') || '/' || amount from shop.orders where id = 'run/a/ship'`)
	o.Open(t, "a")
	o.AwaitStatus(t, "SUCCESS", "a")
	require.Equal(t, "revoked", o.Lease(t, lost))
	reason := map[bool]string{false: "peer_expired", true: "peer_vanished"}[early()]
	require.Contains(t, second.AwaitLine(t, "executor_recovery", reason).Text, lost)
	require.Equal(t, lost+"/1", o.Order(t, "run/a/reserve"), "the checkpointed step was replayed, not run again")
	require.Equal(t, heir+"/0", o.Order(t, "shipped/a"))
	require.Equal(t, "2", o.Text(t, `select recovery_attempts from dbos.workflow_status where workflow_uuid = 'a'`))
	second.MustStopCleanly(t)
	require.Equal(t, "released", o.Lease(t, heir))
}

// Children and durable waits outlive the worker that started them. The peer enqueues no child twice.
func childrenOutliveTheirWorker(t *testing.T) {
	d := fixture.Copy(t)
	o := harness.Watch(t, d)
	first := harness.Start(t, environment(d))
	lost := first.AwaitReady(t)
	harness.Submit(t, d, "orders", "shop.parent", "p")
	harness.Submit(t, d, "orders", "shop.sleep", "s")
	o.AwaitOrder(t, "run/p/child/ship")
	o.AwaitStatus(t, "SUCCESS", "p")
	o.Await(t, "1", `select count(*) from dbos.operation_outputs where workflow_uuid = 's' and function_name = 'DBOS.sleep'`)
	first.Kill(t)
	endLease(t, d, lost)

	second := harness.Start(t, environment(d))
	heir := second.AwaitReady(t)
	o.Open(t, "p/child")
	o.AwaitStatus(t, "SUCCESS", "p/child")
	o.AwaitStatus(t, "SUCCESS", "s")
	require.Equal(t, heir+"/0", o.Order(t, "shipped/p/child"))
	require.Equal(t, "1", o.Text(t, `select count(*) from dbos.workflow_status where workflow_uuid = 'p/child' and queue_name = 'children'`))
	require.NotEmpty(t, o.Order(t, "woke/s"))
	second.MustStopCleanly(t)
}
