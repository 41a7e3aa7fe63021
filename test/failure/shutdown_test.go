//go:build integration

package failure_test

import (
	"context"
	"net/http"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
)

// defaultDrain undoes the setting with which the harness switches the drain off.
const defaultDrain = "KESITA_DRAIN_TIME="

// phase brings a worker into a phase of its life, and returns what lets go of it.
type phase func(t *testing.T, d *fixture.Database, o *harness.Observer) (w *harness.Worker, after func())

// phases are those before a worker is ready, and those in which it has something under way.
func phases(p profile) map[string]phase {
	return map[string]phase{
		"BeforeTheDatabaseAnswered": func(t *testing.T, d *fixture.Database, _ *harness.Observer) (*harness.Worker, func()) {
			network, through := harness.Between(t, d.WorkerURL)
			network.Cut()
			w := harness.Start(t, p.environment(d, "DATABASE_URL="+through))
			w.AwaitLine(t, "executor_startup", "database_unavailable")
			return w, func() {}
		},
		"WhileTheDatabaseIsSilent": func(t *testing.T, d *fixture.Database, _ *harness.Observer) (*harness.Worker, func()) {
			network, through := harness.Between(t, d.WorkerURL)
			network.Silence()
			w := harness.Start(t, p.environment(d, "DATABASE_URL="+through))
			w.AwaitLine(t, "executor_startup", "not_ready")
			return w, func() {}
		},
		"WhileItRegisters": func(t *testing.T, d *fixture.Database, o *harness.Observer) (*harness.Worker, func()) {
			unlock := locked(t, d, `lock table workflow_coordination.executor in access exclusive mode`)
			w := harness.Start(t, p.environment(d))
			awaitWaiting(t, o, "register_executor")
			return w, unlock
		},
		"WhileItLaunches": func(t *testing.T, d *fixture.Database, o *harness.Observer) (*harness.Worker, func()) {
			unlock := locked(t, d, `lock table dbos.queues in access exclusive mode`)
			w := harness.Start(t, p.environment(d))
			awaitWaiting(t, o, "queues")
			return w, unlock
		},
		"WhileItTakesOver": func(t *testing.T, d *fixture.Database, o *harness.Observer) (*harness.Worker, func()) {
			w := harness.Start(t, p.environment(d))
			w.AwaitReady(t)
			harness.Submit(t, d, "nobody", "shop.order", "orphan")
			lost := d.Executor(t, time.Hour.Milliseconds())
			o.Exec(t, `update dbos.workflow_status set status = 'PENDING', executor_id = $1 where workflow_uuid = 'orphan'`, lost.String())
			unlock := locked(t, d, `lock table workflow_coordination.takeover in share mode`)
			d.Expire(t, lost)
			awaitWaiting(t, o, "recover_executor")
			return w, unlock
		},
		"WhileAStepRuns": func(t *testing.T, d *fixture.Database, o *harness.Observer) (*harness.Worker, func()) {
			w := harness.Start(t, p.environment(d))
			w.AwaitReady(t)
			harness.Submit(t, d, "orders", "shop.order", "a")
			harness.Submit(t, d, "orders", "shop.nap", "b")
			o.AwaitOrder(t, "run/a/ship")
			o.AwaitStatus(t, "DELAYED", "b")
			o.Exec(t, `update dbos.workflow_status set delay_until_epoch_ms = 9e12 where workflow_uuid = 'b'`) // however slow the stop is
			return w, func() {}
		},
	}
}

// locked takes a lock and holds it against everybody until the returned function is called.
func locked(t *testing.T, d *fixture.Database, statement string) (unlock func()) {
	t.Helper()
	conn := d.Connect(t, d.AdminURL)
	_, err := conn.Exec(t.Context(), `begin; `+statement)
	require.NoError(t, err)
	return func() { require.NoError(t, conn.Close(context.WithoutCancel(t.Context()))) }
}

// awaitWaiting waits until a statement with this word in it waits for a lock.
func awaitWaiting(t *testing.T, o *harness.Observer, word string) {
	t.Helper()
	o.Await(t, "true", `select count(*) > 0 from pg_stat_activity where datname = current_database() and wait_event_type = 'Lock' and query like $1`, "%"+word+"%")
}

// A termination is heard in every phase of a life: before the database answered, while it registers, while
// it launches, while it takes over from a peer, while a step runs. The process ends with status 0 within one budget, holds
// no lease afterwards, and cancels nothing.
func TestATerminationIsHeardInEveryPhase(t *testing.T) {
	t.Parallel()
	p := production()
	for name, reach := range phases(p) {
		t.Run(name, func(t *testing.T) {
			wait(t)
			d := fixture.Copy(t)
			o := harness.Watch(t, d)
			w, after := reach(t, d, o)
			began := time.Now()
			w.Signal(t, syscall.SIGTERM)
			code := w.ExitCode(t)
			took := time.Since(began)
			after()
			t.Logf("it ended after %s", took)
			require.Equal(t, coordination.ExitClean, code)
			require.Less(t, took, p.Shutdown+allowance)
			if line, launched := w.Find("executor_startup", "started"); launched {
				require.Equal(t, "released", o.Lease(t, line.ExecutorID))
			}
			// A registration that the server goes on with expires by itself.
			o.Await(t, "0", `select count(*) from workflow_coordination.executor where state = 'active' and expires_at > clock_timestamp()`)
			require.Equal(t, "0", o.Text(t, `select count(*) from dbos.workflow_status where status = 'CANCELLED'`))
			require.Equal(t, "0", o.Text(t, `select count(*) from dbos.workflow_status where status <> case workflow_uuid
				when 'b' then 'DELAYED' when 'orphan' then 'PENDING' else 'ENQUEUED' end`))
		})
	}
}

// The database is away when a worker is told to end. It does not wait for it for longer than its budget, and
// says by its status that nobody took its lease back: that and its work are a peer's when it has expired.
func TestATerminationDuringAnOutageLeavesTheLeaseToExpire(t *testing.T) {
	wait(t)
	p := production()
	network, w, d, o := readyWorker(t, p)
	executor := w.AwaitReady(t)
	harness.Submit(t, d, "orders", "shop.order", "a")
	o.AwaitOrder(t, "run/a/ship")
	network.Cut()
	began := time.Now()
	w.Signal(t, syscall.SIGTERM)
	require.Equal(t, coordination.ExitInternal, w.ExitCode(t))
	took := time.Since(began)
	t.Logf("it ended after %s", took)
	require.Less(t, took, p.Shutdown+allowance)
	require.Equal(t, []string{"active", "PENDING"}, []string{o.Lease(t, executor), o.Status(t, "a")})
	require.Empty(t, watchdogLines(w))
}

// A launch that hangs in the database does not hear a termination before its statement is over. Who signals again
// does not wait for it.
func TestASecondSignalEndsALaunchAtOnce(t *testing.T) {
	wait(t)
	p := production()
	d := fixture.Copy(t)
	w, unlock := phases(p)["WhileItLaunches"](t, d, harness.Watch(t, d))
	defer unlock()
	began := time.Now()
	harness.Await(t, "it ended", func() bool {
		_ = syscall.Kill(w.PID(), syscall.SIGTERM) // again and again: it may be gone
		return !w.Running()
	})
	require.Equal(t, coordination.ExitInternal, w.ExitCode(t))
	require.Less(t, time.Since(began), p.LeaseCheck)
}

// Whoever does not want to wait for the drain signals again: the process ends at once, and what it held is a peer's
// when the lease is over.
func TestASecondSignalEndsADrainAtOnce(t *testing.T) {
	wait(t)
	p := production() // a budget of 25 s, so that "at once" can be told from it on a busy machine
	d := fixture.Copy(t)
	o := harness.Watch(t, d)
	w := harness.Start(t, p.environment(d, "KESITA_DRAIN_TIME=30m"))
	executor := w.AwaitReady(t)
	harness.Submit(t, d, "orders", "shop.stubborn", "a")
	o.AwaitOrder(t, "run/a/stubborn")
	w.Signal(t, syscall.SIGTERM)
	w.AwaitLine(t, "executor_shutdown", "stop_requested")
	began := time.Now()
	w.Signal(t, syscall.SIGTERM)
	require.Equal(t, coordination.ExitInternal, w.ExitCode(t))
	require.Less(t, time.Since(began), p.Shutdown/2)
	require.Equal(t, "active", o.Lease(t, executor))
	require.Equal(t, "PENDING", o.Status(t, "a"))
	o.Open(t, "a")
	peer := harness.Start(t, p.environment(d))
	peer.AwaitReady(t)
	o.AwaitStatus(t, "SUCCESS", "a")
	peer.MustStopCleanly(t)
}

// A step that never returns does not keep a drain from its end: the
// process is gone within the budget of its stop, long before its lease is over, with the status and the line that say so.
// It leaves lease and work as they are, and a peer that takes over when the lease has expired finishes the work.
func TestADrainThatDoesNotEndIsLeftWithinItsBudget(t *testing.T) {
	wait(t)
	p := production()
	d := fixture.Copy(t)
	o := harness.Watch(t, d)
	w := harness.Start(t, p.environment(d, defaultDrain))
	executor := w.AwaitReady(t)
	harness.Submit(t, d, "orders", "shop.stubborn", "a")
	o.AwaitOrder(t, "run/a/stubborn")
	began := time.Now()
	w.Signal(t, syscall.SIGTERM)
	w.AwaitLine(t, "executor_shutdown", "stop_requested")
	require.Equal(t, []int{http.StatusOK, http.StatusServiceUnavailable}, []int{w.Ask(t, "live"), w.Ask(t, "ready")})
	require.Equal(t, coordination.ExitInternal, w.ExitCode(t))
	took := time.Since(began)
	require.Equal(t, "true", o.Text(t, `select (state = 'active' and expires_at > clock_timestamp())::text
		from workflow_coordination.executor where executor_id = $1::uuid`, executor), "left to expire, and not over yet")
	require.Greater(t, took, p.Shutdown-p.LeaseCheck)
	require.Less(t, took, p.Shutdown+allowance)
	require.Equal(t, executor, w.AwaitLine(t, "executor_shutdown", "stage_timed_out").ExecutorID)
	require.Contains(t, w.Logs(), "kesita-shop: stop: shutdown was not clean: work did not stop: the budget of the stop is used up")
	require.NotContains(t, w.Logs(), "hint:", "nothing is known of the database")
	require.Zero(t, count([]*harness.Worker{w}, "executor_shutdown", "lease_released"))
	require.Empty(t, watchdogLines(w))
	require.Equal(t, []string{"PENDING", "0"}, []string{o.Status(t, "a"), o.Steps(t, "a")})

	peer := harness.Start(t, p.environment(d))
	heir := peer.AwaitReady(t)
	o.Open(t, "a")
	o.AwaitStatus(t, "SUCCESS", "a")
	require.Equal(t, heir+"/0", o.Order(t, "done/a"))
	require.Equal(t, "true", o.Text(t, `select (t.happened_at >= e.expires_at)::text from workflow_coordination.takeover t
		join workflow_coordination.executor e on e.executor_id = t.lost_executor`))
	peer.MustStopCleanly(t)
}

func TestAStopReleasesTheLeaseIfAWorkflowIsStuckBetweenItsSteps(t *testing.T) {
	wait(t)
	p := production()
	d := fixture.Copy(t)
	o := harness.Watch(t, d)
	w := harness.Start(t, p.environment(d, defaultDrain))
	executor := w.AwaitReady(t)
	harness.Submit(t, d, "orders", "shop.stuck", "a")
	o.Await(t, "1", `select count(*) from dbos.operation_outputs where workflow_uuid = 'a'`)
	w.Signal(t, syscall.SIGTERM)
	require.Zero(t, w.ExitCode(t))
	require.Equal(t, "released", o.Lease(t, executor))

	peer := harness.Start(t, p.environment(d))
	heir := peer.AwaitReady(t)
	o.Open(t, "a")
	o.AwaitStatus(t, "SUCCESS", "a")
	require.Equal(t, heir+"/0", o.Order(t, "after/a"))
	peer.MustStopCleanly(t)
}

// A step that fails during the drain ends its workflow with that error.
func TestAStepThatFailsDuringTheDrainIsNotForgotten(t *testing.T) {
	wait(t)
	p := production()
	d := fixture.Copy(t)
	o := harness.Watch(t, d)
	w := harness.Start(t, p.environment(d, "KESITA_DRAIN_TIME=30m"))
	w.AwaitReady(t)
	harness.Submit(t, d, "orders", "shop.fail", "a")
	o.AwaitOrder(t, "run/a/fail")
	w.Signal(t, syscall.SIGTERM)
	w.AwaitLine(t, "executor_shutdown", "stop_requested")
	o.Open(t, "a")
	require.Equal(t, coordination.ExitClean, w.ExitCode(t))
	require.Equal(t, "ERROR", o.Status(t, "a"))
	require.Equal(t, "1", o.Text(t, `select amount from shop.orders where id = 'run/a/fail'`))
}

// A drain may last longer than Timing.Shutdown and the watchdog's limit. A kill during it costs no attempt.
func TestALongDrainKeepsItsLeaseAndAKillDuringItCostsNoAttempt(t *testing.T) {
	wait(t)
	p := scaled(0.2)
	d := fixture.Copy(t)
	o := harness.Watch(t, d)
	w := harness.Start(t, p.environment(d, "KESITA_DRAIN_TIME=6m"))
	executor := w.AwaitReady(t)
	harness.Submit(t, d, "orders", "shop.order", "finishes", "killed")
	o.AwaitOrder(t, "run/finishes/ship")
	o.AwaitOrder(t, "run/killed/ship")
	w.Signal(t, syscall.SIGTERM)
	w.AwaitLine(t, "executor_shutdown", "stop_requested")
	o.Await(t, "true", `select heartbeat_at > $1::text::timestamptz + $2 * interval '1 ms' from workflow_coordination.executor`,
		o.Text(t, `select clock_timestamp()::text`), p.Blind().Milliseconds())
	require.Equal(t, []int{http.StatusOK, http.StatusServiceUnavailable}, []int{w.Ask(t, "live"), w.Ask(t, "ready")})
	o.Open(t, "finishes")
	o.AwaitStatus(t, "SUCCESS", "finishes")
	require.Equal(t, executor+"/0", o.Order(t, "shipped/finishes"))
	w.Kill(t)

	o.Exec(t, `update workflow_coordination.executor set expires_at = now()`)
	o.Open(t, "killed")
	peer := harness.Start(t, p.environment(d))
	peer.AwaitReady(t)
	o.AwaitStatus(t, "SUCCESS", "killed")
	require.Equal(t, "1", o.Text(t, `select recovery_attempts from dbos.workflow_status where workflow_uuid = 'killed'`))
	peer.MustStopCleanly(t)
}
