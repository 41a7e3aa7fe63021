package suite_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
)

// A workflow kills four replacement processes, one after the other. It is quarantined, signalled and settled
// once, without a fifth run, and the survivor does healthy work.
func TestAPoisonWorkflowCostsFourProcessesAndTheSurvivorWorksOn(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	o := harness.Watch(t, d)
	harness.Submit(t, d, "orders", "shop.crash", "poison")
	var workers []*harness.Worker
	for range 4 {
		w := harness.Start(t, environment(d))
		workers = append(workers, w)
		require.Equal(t, -1, w.ExitCode(t), "killed")
		endLease(t, d, o.Holder(t, "poison"))
	}
	survivor := harness.Start(t, environment(d))
	workers = append(workers, survivor)
	survivor.AwaitReady(t)
	o.AwaitStatus(t, "MAX_RECOVERY_ATTEMPTS_EXCEEDED", "poison")
	o.AwaitOrder(t, "settled/poison")
	require.Equal(t, 4, number(t, o, `select amount from shop.orders where id = 'run/poison/crash'`), "four runs")
	require.Equal(t, 1, number(t, o, `select amount from shop.orders where id = 'settled/poison'`), "settled once")
	for _, id := range about("healthy", 4) {
		harness.Submit(t, d, "orders", "shop.sleep", id)
		o.AwaitStatus(t, "SUCCESS", id)
	}
	require.Equal(t, 1, count(workers, "workflow_recovery_exhausted", "attempts_exhausted"))
	require.Equal(t, 1, count(workers, "executor_recovery", "settled"))
	require.Equal(t, "true", o.Text(t, `select signalled_at is not null and settled_at is not null from workflow_coordination.set_aside where workflow_id = 'poison'`))
	survivor.MustStopCleanly(t)
}
