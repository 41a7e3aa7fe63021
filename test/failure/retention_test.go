//go:build integration

package failure_test

import (
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
)

// Workers delete finished work of great age, a batch of at most 500 at a time, and nothing else, however old: not
// what is pending, quarantined, parked or the child of somebody who still runs, and not what ended lately.
func TestOldFinishedWorkIsDeletedInBatchesAndNothingElse(t *testing.T) {
	share(t)
	p := fifth()
	d := fixture.Copy(t)
	o := harness.Watch(t, d)
	quarantined(t, p, d, o) // workflow a
	w := harness.Start(t, p.environment(d))
	w.AwaitReady(t)
	harness.Submit(t, d, "orders", "shop.order", "pending")
	o.AwaitOrder(t, "run/pending/ship")
	harness.Submit(t, d, "orders", "shop.new", "parked")
	o.AwaitStatus(t, "DELAYED", "parked")
	o.AwaitOrder(t, "settled/a")
	// All that must stay is looked at before what may go; a fifth of thirty days is six.
	const age = `(extract(epoch from clock_timestamp() - $1::interval) * 1000)::bigint`
	o.Exec(t, `update dbos.workflow_status set created_at = `+age+`, completed_at = `+age+` where workflow_uuid in ('a', 'parked', 'pending')`, "20 days")
	finished := `insert into dbos.workflow_status (workflow_uuid, status, name, class_name, config_name, executor_id, application_name,
		application_version, recovery_attempts, created_at, updated_at, priority, completed_at, parent_workflow_id)
		select $2::text || i, 'SUCCESS', 'shop.order', 'Definition', 'shop.order', 'gone', $3, $4, 1, 0, 0, 0, ` + age + `, $5::text from generate_series(1, $6) i`
	o.Exec(t, finished, "20 days", "child", fixture.Application, fixture.Version, "pending", 1)
	o.Exec(t, finished, "5 days", "fresh", fixture.Application, fixture.Version, nil, 1)
	o.Exec(t, finished, "10 days", "old", fixture.Application, fixture.Version, nil, 700)
	o.Await(t, "0", `select count(*) from dbos.workflow_status where workflow_uuid like 'old%'`)
	require.Equal(t, "a MAX_RECOVERY_ATTEMPTS_EXCEEDED, child1 SUCCESS, fresh1 SUCCESS, parked DELAYED, pending PENDING",
		o.Text(t, `select string_agg(workflow_uuid || ' ' || status, ', ' order by workflow_uuid) from dbos.workflow_status where workflow_uuid not like 'kesita-probe-%'`))
	deleted := 0
	for _, line := range w.Lines() {
		if line.Operation == "workflow_retention" && line.Reason == "workflows_deleted" {
			var batch struct{ Deleted int }
			require.NoError(t, json.Unmarshal([]byte(line.Text), &batch))
			require.LessOrEqual(t, batch.Deleted, 500)
			deleted += batch.Deleted
		}
	}
	require.GreaterOrEqual(t, deleted, 200, "the line of the last batch may come after its commit")
	o.Open(t, "pending")
	o.AwaitStatus(t, "SUCCESS", "pending")
	w.MustStopCleanly(t)
}
