//go:build integration

package failure_test

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/coordination/timing"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
)

// outage is how long the database is away in production's timing, how it fails, and how often each worker may end.
type outage struct {
	lasts       time.Duration
	hurt        hurt
	least, most int
}

// hurt takes the database away and returns what brings it back.
type hurt func(t *testing.T, d *fixture.Database, network *harness.Proxy) (heal func())

func cut(_ *testing.T, _ *fixture.Database, network *harness.Proxy) func() {
	network.Cut()
	return network.Heal
}

func silence(_ *testing.T, _ *fixture.Database, network *harness.Proxy) func() {
	network.Silence()
	return network.Heal
}

// An outage of the database, seen by two workers of which one has a step under way. For ten seconds
// nobody ends; for less than the watchdog each ends once at most; for longer each ends once, starts again, waits, and is
// ready within the longest pause and a start of the return. Afterwards all queues work, and nothing was lost. That nobody
// ends is only true in production's time: the pauses of the SDK's own retries do not scale.
func TestAnOutageCostsEachWorkerAtMostOneEnd(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		profile
		outage
	}{
		"NoneInTenSecondsInProduction":      {production(), outage{10 * time.Second, cut, 0, 0}},
		"OneAtMostBelowTheWatchdog":         {production(), outage{35 * time.Second, cut, 0, 1}},
		"OneInALongOneInProduction":         {production(), outage{100 * time.Second, cut, 1, 1}},
		"OneWhenPacketsVanish":              {production(), outage{100 * time.Second, silence, 1, 1}},
		"NoneWhenPacketsVanishInProduction": {production(), outage{10 * time.Second, silence, 0, 0}},
	} {
		t.Run(name, func(t *testing.T) {
			c.alongside(t)
			suffer(t, fixture.Copy(t), c.profile, c.outage)
		})
	}
}

// starting is how long a start may take after the longest pause between two attempts.
const starting = 2 * time.Second

func suffer(t *testing.T, d *fixture.Database, p profile, c outage) []*harness.Worker {
	o := harness.Watch(t, d)
	network, through := harness.Between(t, d.WorkerURL)
	f := &fleet{environ: p.environment(d, "DATABASE_URL="+through), size: 2}
	launched := time.Now()
	f.awaitReady(t)
	start := starting
	if took := time.Since(launched); took > starting { // a busy machine, whose starts are no measure
		start = took + allowance
	}
	harness.Submit(t, d, "orders", "shop.order", "a")
	o.AwaitOrder(t, "run/a/ship")

	heal := c.hurt(t, d, network)
	began := time.Now()
	f.mustBeUnready(t)
	harness.Await(t, "the outage has lasted", func() bool {
		f.living(t)
		return time.Since(began) > time.Duration(float64(c.lasts)*p.factor)
	})
	heal()
	healed := time.Now()
	f.awaitReady(t)
	o = harness.Watch(t, d) // it may be on another server now
	if c.least > 0 {
		ready := time.Since(healed)
		t.Logf("ready %s after the return; a start takes %s", ready, start)
		require.Less(t, ready, p.StartupCap+start)
	}
	o.Open(t, "a")
	o.AwaitStatus(t, "SUCCESS", "a")
	require.Equal(t, "1", o.Text(t, `select recovery_attempts from dbos.workflow_status where workflow_uuid = 'a'`), "an outage costs no attempt")
	for queue, id := range map[string]string{"orders": "next", "children": "last"} {
		harness.Submit(t, d, queue, "shop.sleep", id)
		o.AwaitStatus(t, "SUCCESS", id)
	}
	f.mustHaveEnded(t, c)
	f.mustStopCleanly(t)
	// A renewal that was under way when the network fell silent arrives now, long after the end of its lease. After a
	// shorter outage the lease of a worker that ended may still run.
	if c.least == c.most {
		require.Equal(t, "0", o.Text(t, `select count(*) from workflow_coordination.executor where state = 'active' and expires_at > clock_timestamp()`))
	}
	return f.workers
}

// mustBeUnready: no lease is confirmed while the database is away, however short that is and however fresh the lease.
func (f *fleet) mustBeUnready(t *testing.T) {
	t.Helper()
	kept := time.Now().Add(timing.ReadinessKept)
	for _, w := range f.workers {
		harness.Await(t, "the worker is not ready", func() bool {
			asked := time.Now()
			status := w.Ask(t, "ready")
			require.False(t, status == http.StatusOK && asked.After(kept), "ready without a database")
			return status == http.StatusServiceUnavailable || !w.Running() // a starved machine may have ended it
		})
	}
}

// mustHaveEnded: each worker as often as it may, for one reason, and no replacement.
func (f *fleet) mustHaveEnded(t *testing.T, c outage) {
	t.Helper()
	deaths := f.living(t)
	require.GreaterOrEqual(t, deaths, 2*c.least)
	require.LessOrEqual(t, deaths, 2*c.most)
	for i, w := range f.workers {
		if !w.Running() {
			require.Less(t, i, 2, "a replacement ended too")
			require.Equal(t, coordination.ExitRestart, w.ExitCode(t))
			require.Len(t, watchdogLines(w), 1, "one reason")
		}
	}
}

func watchdogLines(w *harness.Worker) (lines []harness.Line) {
	for _, line := range w.Lines() {
		if line.Operation == "executor_watchdog" {
			lines = append(lines, line)
		}
	}
	return lines
}

// A server that ends all sessions again and again costs nobody more than one end, and when it stops every
// queue is listened to again.
func TestSessionsThatAreEndedAgainAndAgainLeaveNoQueueDeaf(t *testing.T) {
	wait(t)
	p := production()
	d := fixture.Copy(t)
	o := harness.Watch(t, d)
	f := &fleet{environ: p.environment(d), size: 2}
	f.awaitReady(t)
	for _, id := range about("before", 4) {
		harness.Submit(t, d, "orders", "shop.order", id)
	}
	every := time.NewTicker(p.Scan)
	defer every.Stop()
	for range 12 {
		<-every.C
		d.Exec(t, d.AdminURL, `select pg_terminate_backend(pid) from pg_stat_activity where datname = current_database() and usename = '`+d.Worker.Name+`'`)
		f.living(t)
	}
	ended := time.Now()
	f.awaitReady(t)
	for i, queue := range []string{"orders", "children"} {
		for _, id := range about("before", 4) {
			o.Open(t, id)
		}
		id := fmt.Sprint("after", i)
		harness.Submit(t, d, queue, "shop.sleep", id)
		o.AwaitStatus(t, "SUCCESS", id)
	}
	t.Logf("both queues were served %s after the last end", time.Since(ended))
	for _, id := range about("before", 4) {
		o.AwaitStatus(t, "SUCCESS", id)
		require.Equal(t, "0", o.Text(t, `select amount from shop.orders where id = 'shipped/' || $1::text`, id))
	}
	deaths := f.living(t)
	t.Logf("%d workers ended", deaths)
	require.LessOrEqual(t, deaths, 2)
	f.mustStopCleanly(t)
}
