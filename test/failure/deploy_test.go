//go:build integration

package failure_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
)

// Ten orderly deploys - four in production's timing - under one long workflow and one durable wait. Each
// peer has the work long before a lease could have expired, nothing is cancelled, multiplied or counted, and the wait ends
// when it was to end.
func TestTenDeploysLoseNothingAndCountNothing(t *testing.T) {
	wait(t)
	const deploys = 10
	p := scaled(0.5)
	d := fixture.Copy(t)
	o := harness.Watch(t, d)
	workers := []*harness.Worker{harness.Start(t, p.environment(d))}
	workers[0].AwaitReady(t)
	for _, id := range []string{"long", "nap"} {
		harness.Submit(t, d, "orders", map[string]string{"long": "shop.order", "nap": "shop.nap"}[id], id)
	}
	o.AwaitOrder(t, "run/long/ship")
	o.Await(t, "1", `select count(*) from dbos.operation_outputs where workflow_uuid = 'nap' and function_name = 'DBOS.sleep'`)
	due := o.Text(t, `select output from dbos.operation_outputs where workflow_uuid = 'nap' and function_name = 'DBOS.sleep'`)
	rows := o.Text(t, `select count(*) from dbos.workflow_status where workflow_uuid in ('long', 'nap')`)
	for deploy := range deploys {
		next := harness.Start(t, p.environment(d))
		heir := next.AwaitReady(t)
		workers[deploy].MustStopCleanly(t)
		left := clock(t, o)
		o.Await(t, heir, `select executor_id from dbos.workflow_status where workflow_uuid = 'long' and status = 'PENDING'`)
		claimed := number(t, o, `select started_at_epoch_ms from dbos.workflow_status where workflow_uuid = 'long'`)
		require.Less(t, claimed-left, (p.Lease / 2).Milliseconds(), "deploy %d", deploy)
		o.Await(t, heir, `select writer from shop.orders where id = 'run/long/ship'`)
		workers = append(workers, next)
	}
	o.Open(t, "long")
	for _, id := range []string{"long", "nap"} {
		o.AwaitStatus(t, "SUCCESS", id)
		require.Equal(t, "1", o.Text(t, `select recovery_attempts from dbos.workflow_status where workflow_uuid = $1`, id), id)
	}
	require.Equal(t, due, o.Text(t, `select output from dbos.operation_outputs where workflow_uuid = 'nap' and function_name = 'DBOS.sleep'`))
	require.Equal(t, "1", o.Text(t, `select amount from shop.orders where id = 'run/nap/wake'`), "one continuation")
	require.Equal(t, "1", o.Text(t, `select amount from shop.orders where id = 'run/long/reserve'`))
	require.Equal(t, fmt.Sprint(deploys+1), o.Text(t, `select amount from shop.orders where id = 'run/long/ship'`), "once for each worker")
	require.Equal(t, rows, o.Text(t, `select count(*) from dbos.workflow_status where workflow_uuid in ('long', 'nap')`))
	require.Zero(t, count(workers, "workflow_recovery_warning", "last_attempt"))
	workers[deploys].MustStopCleanly(t)
	require.Equal(t, fmt.Sprint(deploys+1), o.Text(t, `select count(*) from workflow_coordination.executor where state = 'released'`))
}

// Work of a version that nobody runs any more is told of, gives up its slot, is run by no other version, and is done
// as soon as a worker of its version is there.
func TestWorkOfAnEarlierVersionIsToldOfAndLeftAlone(t *testing.T) {
	wait(t)
	p := production()
	d := fixture.Copy(t)
	o := harness.Watch(t, d)
	first := harness.Start(t, p.environment(d))
	lost := first.AwaitReady(t)
	harness.Submit(t, d, "orders", "shop.order", "a")
	o.AwaitOrder(t, "run/a/ship")
	first.Kill(t)
	second := harness.Start(t, p.environment(d, "SHOP_VERSION=kesita-shop-v2"))
	second.AwaitReady(t)
	line := second.AwaitLine(t, "executor_recovery", "version_stranded")
	require.Contains(t, line.Text, fmt.Sprintf(`"stranded_version":"%s %s","workflows":1`, fixture.Application, fixture.Version))
	o.AwaitStatus(t, "ENQUEUED", "a")
	require.Equal(t, lost, o.Text(t, `select executor_id from dbos.workflow_status where workflow_uuid = 'a'`))
	again := harness.Start(t, p.environment(d))
	heir := again.AwaitReady(t)
	o.Open(t, "a")
	o.AwaitStatus(t, "SUCCESS", "a")
	require.Equal(t, heir+"/0", o.Order(t, "shipped/a"))
	again.MustStopCleanly(t)
	second.MustStopCleanly(t)
}
