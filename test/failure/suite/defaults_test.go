package suite_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/coordination/timing"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
)

// takeOverWithDefaults starts two workers with no setting but their addresses, and strikes the first in the middle of a step. The
// second must finish the workflow without waiting for the lease. It returns the first.
func takeOverWithDefaults(t *testing.T, d *fixture.Database, o *harness.Observer, strike func(*harness.Worker, testing.TB)) *harness.Worker {
	t.Helper()
	environ := []string{"DATABASE_URL=" + d.WorkerURL, "HTTP_ADDRESS=127.0.0.1:0"}
	first := harness.Start(t, environ)
	lost := first.AwaitReady(t)
	harness.Submit(t, d, "orders", "shop.order", "a")
	o.AwaitOrder(t, "run/a/ship")
	second := harness.Start(t, environ)
	heir := second.AwaitReady(t)

	strike(first, t)
	o.Await(t, heir+"/2", `select coalesce(writer, '') || '/' || amount from shop.orders where id = 'run/a/ship'`)
	require.Equal(t, "revoked", o.Lease(t, lost))
	require.Equal(t, "true", o.Text(t, `select revoked_at < heartbeat_at + $2::interval from workflow_coordination.executor
		where executor_id::text = $1`, lost, timing.Production().Lease), "the takeover was early")

	o.Open(t, "a")
	o.AwaitStatus(t, "SUCCESS", "a")
	require.Equal(t, lost+"/1", o.Order(t, "run/a/reserve"), "the checkpointed step did not run again")
	require.Equal(t, heir+"/0", o.Order(t, "shipped/a"))
	second.MustStopCleanly(t)
	require.Equal(t, "released", o.Lease(t, heir))
	return first
}

func TestDefaults_AKilledWorkerIsTakenOverEarly(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	killed := takeOverWithDefaults(t, d, harness.Watch(t, d), (*harness.Worker).Kill)
	require.Equal(t, -1, killed.ExitCode(t))
}

func TestDefaults_AFrozenWorkerIsTakenOverEarlyAndWritesNothingAfterwards(t *testing.T) {
	t.Parallel()
	const orders = `select string_agg(o::text, ' ' order by id) from shop.orders o`
	d := fixture.Copy(t)
	o := harness.Watch(t, d)
	frozen := takeOverWithDefaults(t, d, o, (*harness.Worker).Pause)
	o.Exec(t, `delete from shop.orders where id = 'shipped/a'`) // so that the frozen step has a row to write
	before := o.Text(t, orders)
	frozen.Resume(t)
	require.Equal(t, coordination.ExitRestart, frozen.ExitCode(t))
	require.Equal(t, before, o.Text(t, orders))
}
