//go:build integration

package coordination_test

import (
	"context"
	"fmt"
	"strconv"
	"testing"
	"time"

	"github.com/dbos-inc/dbos-transact-golang/dbos"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/coordination/timing"
	"github.com/kesita/platform/coordination/workflow"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
)

// quickScans is production's timing with five scans a second.
func quickScans() timing.Timing {
	t := patient()
	t.Scan = 200 * time.Millisecond
	return t
}

// lose ends the lease of an executor as a crash does: without a release, and without naming a culprit. It returns once the work has moved.
func lose(t *testing.T, d *fixture.Database, executor string) {
	t.Helper()
	d.Exec(t, d.OwnerURL, fmt.Sprintf(`select workflow_coordination.operator_expire('%s', true)`, executor))
	harness.Watch(t, d).Await(t, "recovered", `select outcome from workflow_coordination.recover_executor(null, $1::text::uuid, $2, $3)`,
		executor, journal.MaxAttempts, journal.ClaimCeiling)
}

func (a *plainApp) crash(t *testing.T, d *fixture.Database) {
	t.Helper()
	lose(t, d, a.id())
	_ = dbos.Shutdown(a.sdk, 200*time.Millisecond) // it cannot release a lease that was revoked
}

func forever(ctx context.Context) error { <-ctx.Done(); return ctx.Err() }

const (
	waitingOnes = `select coalesce(string_agg(workflow_id, ' ' order by workflow_id), '') from workflow_coordination.waiting_claim
		where workflow_coordination.is_waiting(workflow_id)`
	setAsideCount = `select count(*) from workflow_coordination.set_aside where kind in ('held', 'quarantined')`
)

// awaitCheckpoints waits until each of the workflows has n checkpoints. Recv and GetEvent record their deadline in a step after their
// wait has begun. On a slow machine the wait is reported before that step, and the report is withdrawn while the step is open.
func awaitCheckpoints(t *testing.T, o *harness.Observer, n int, workflows ...string) {
	t.Helper()
	for _, id := range workflows {
		o.Await(t, strconv.Itoa(n), `select count(*) from dbos.operation_outputs where workflow_uuid = $1`, id)
	}
}

func TestPlain_WaitingWorkflowsLoseNothingWithTheirWorkers(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	o := harness.Watch(t, d)
	var order dbos.Workflow[string, string]
	order = func(ctx dbos.Context, id string) (_ string, err error) {
		var other dbos.WorkflowHandle[string]
		switch id {
		case "sleep":
			_, err = dbos.Sleep(ctx, time.Hour)
			return "", err
		case "event":
			return dbos.GetEvent[string](ctx, "sleep", "never", time.Hour)
		case "parent":
			other, err = dbos.RunWorkflow(ctx, order, "message", dbos.WithWorkflowID("message"))
		case "handle":
			other, err = dbos.RetrieveWorkflow[string](ctx, "parent")
		case "parallel":
			if _, err = dbos.Go(ctx, func(context.Context) (int, error) { return 0, nil }); err != nil {
				return "", err
			}
			fallthrough
		default:
			return dbos.Recv[string](ctx, "approval", time.Hour)
		}
		if err != nil {
			return "", err
		}
		return other.GetResult()
	}
	a := openPlain(t, sdkConfig(d), coordination.WithTiming(quickScans())).launch(t, order)
	for _, id := range []string{"sleep", "event", "parent", "handle", "parallel"} {
		a.start(t, order, id)
	}
	awaitCheckpoints(t, o, 1, "event", "message")
	awaitCheckpoints(t, o, 2, "parallel")
	for range journal.MaxAttempts + 1 {
		o.Await(t, "event handle message parallel parent sleep", waitingOnes)
		a.crash(t, d)
		require.Equal(t, "6", o.Text(t, `select count(*) from dbos.workflow_status where status = 'ENQUEUED' and recovery_attempts = 0 and name = 'order'`))
		a = openPlain(t, sdkConfig(d), coordination.WithTiming(quickScans())).launch(t, order)
	}
	require.NoError(t, dbos.Send(a.sdk, "message", "yes", "approval"))
	o.AwaitStatus(t, "SUCCESS", "handle")
	o.Await(t, "event parallel sleep", `select string_agg(workflow_id, ' ' order by workflow_id) from workflow_coordination.waiting_claim`)
	require.Equal(t, "0", o.Text(t, setAsideCount))
}

func TestPlain_AWorkflowThatIsNotOnlyWaitingLosesItsAttempt(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	o := harness.Watch(t, d)
	var a *plainApp
	replayed, giveUp := false, make(chan struct{})
	work := func(ctx context.Context) (int, error) { a.count("work"); return 0, forever(ctx) }
	order := func(ctx dbos.Context, id string) (_ string, err error) {
		switch id {
		case "beside a step":
			_, _ = dbos.Go(ctx, work)
		case "hangs in its replay":
			if replayed {
				_, err = work(ctx)
				return "", err
			}
		case "gives up its sleep":
			impatient, cancel := dbos.WithTimeout(ctx, time.Hour)
			go func() { <-giveUp; cancel() }()
			_, _ = dbos.Sleep(impatient, time.Hour)
			_, err = dbos.RunAsStep(ctx, work)
			return "", err
		}
		if _, err = dbos.Recv[string](ctx, "approval", time.Hour); err == nil {
			_, err = work(ctx)
		}
		return "", err
	}
	a = openPlain(t, sdkConfig(d), coordination.WithTiming(quickScans()))
	a.launch(t, order)
	for _, id := range []string{"beside a step", "hangs in its replay", "gives up its sleep", "woken"} {
		a.start(t, order, id)
	}
	awaitCheckpoints(t, o, 1, "hangs in its replay", "woken")
	o.Await(t, "gives up its sleep hangs in its replay woken", waitingOnes)
	close(giveUp)
	require.NoError(t, dbos.Send(a.sdk, "woken", "yes", "approval"))
	harness.Await(t, "three of them work", func() bool { return a.runs("work") == 3 })
	a.crash(t, d)
	const losses = `select string_agg(workflow_uuid || ': ' || recovery_attempts, ', ' order by workflow_uuid) from dbos.workflow_status where name = 'order'`
	require.Equal(t, "beside a step: 1, gives up its sleep: 1, hangs in its replay: 0, woken: 1", o.Text(t, losses))

	replayed = true
	a = openPlain(t, sdkConfig(d), coordination.WithTiming(quickScans()))
	a.launch(t, order)
	harness.Await(t, "all four work", func() bool { return a.runs("work") == 4 })
	a.crash(t, d)
	require.Equal(t, "beside a step: 2, gives up its sleep: 2, hangs in its replay: 1, woken: 2", o.Text(t, losses))
}

// The SDK records nothing when a handle's timeout ends a wait. On a replay the timeout passes again, and so would a crash that follows it.
func TestPlain_AWorkflowWhoseHandleHasTimedOutLosesItsAttempt(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	o := harness.Watch(t, d)
	a := openPlain(t, sdkConfig(d), coordination.WithTiming(quickScans()))
	timeouts := map[string]time.Duration{"impatient": 2 * time.Second, "patient": time.Hour}
	order := func(ctx dbos.Context, id string) (string, error) {
		if id == "approval" {
			return dbos.Recv[string](ctx, "approval", time.Hour)
		}
		other, err := dbos.RetrieveWorkflow[string](ctx, "approval")
		if err != nil {
			return "", err
		}
		_, _ = other.GetResult(dbos.WithHandleTimeout(timeouts[id]))
		a.count("timed out")
		return "", forever(ctx)
	}
	a.launch(t, order)
	for _, id := range []string{"approval", "impatient", "patient"} {
		a.start(t, order, id)
	}
	harness.Await(t, "the timeout", func() bool { return a.runs("timed out") == 1 })
	awaitCheckpoints(t, o, 1, "approval")
	o.Await(t, "approval patient", waitingOnes)
	a.crash(t, d)
	require.Equal(t, "impatient", o.Text(t, `select string_agg(workflow_uuid, ' ') from dbos.workflow_status where name = 'order' and recovery_attempts > 0`))
}

func TestPlain_AWorkflowThatCrashesAfterEachTimeoutOfAHandleIsQuarantined(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	o := harness.Watch(t, d)
	d.Exec(t, d.OwnerURL, `insert into dbos.workflow_status (workflow_uuid, status, name) values ('slow', 'DELAYED', 'other')`)
	for run := range journal.MaxAttempts + 1 { // it may be acquitted once
		a := openPlain(t, sdkConfig(d), coordination.WithTiming(quickScans()))
		order := func(ctx dbos.Context, _ string) (string, error) {
			other, err := dbos.RetrieveWorkflow[string](ctx, "slow")
			if err != nil {
				return "", err
			}
			_, _ = other.GetResult(dbos.WithHandleTimeout(1200 * time.Millisecond))
			a.count("timed out")
			return "", forever(ctx)
		}
		a.launch(t, order)
		if run == 0 {
			a.start(t, order, "one")
		}
		harness.Await(t, "the timeout", func() bool { return a.runs("timed out") == 1 })
		o.Await(t, "", waitingOnes)
		a.crash(t, d)
		if o.Status(t, "one") == "MAX_RECOVERY_ATTEMPTS_EXCEEDED" {
			return
		}
	}
	t.Fatal("each probation has given it its attempts back")
}

func TestPlain_AHeldWorkflowKeepsItsReadersItsSlotAndItsKey(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	o := harness.Watch(t, d)
	var a *plainApp
	var serial dbos.Queue
	open := make(chan struct{})
	order := func(ctx dbos.Context, id string) (string, error) {
		if err := dbos.WriteStream(ctx, "lines", "opening"); err != nil {
			return "", err
		}
		if _, err := a.held(open)(ctx, id); err != nil {
			return "", err
		}
		return id, dbos.WriteStream(ctx, "lines", "closing")
	}
	restart := func() {
		a = openPlain(t, sdkConfig(d), coordination.WithTiming(quickScans()))
		var err error
		serial, err = dbos.RegisterQueue(a.sdk, "serial", dbos.WithGlobalConcurrency(1))
		require.NoError(t, err)
		a.launch(t, order)
	}
	restart()
	a.start(t, order, "first", dbos.WithQueue(serial), dbos.WithDeduplicationID("key"))
	harness.Await(t, "the first one runs", func() bool { return a.runs("wait") == 1 })
	a.start(t, order, "second", dbos.WithQueue(serial))
	a.crash(t, d)
	restart()
	harness.Await(t, "it runs again", func() bool { return a.runs("wait") == 1 })
	a.crash(t, d)

	// A lock on its row keeps it held, while a worker polls its queue.
	lock, err := d.Connect(t, d.AdminURL).Begin(t.Context())
	require.NoError(t, err)
	_, err = lock.Exec(t.Context(), `select from dbos.workflow_status where workflow_uuid = 'first' for no key update`)
	require.NoError(t, err)
	restart()
	lines, err := dbos.ReadStreamAsync[string](a.sdk, "first", "lines")
	require.NoError(t, err)
	require.Equal(t, "opening", (<-lines).Value)
	require.Equal(t, "1", o.Text(t, setAsideCount))
	require.Equal(t, "PENDING", o.Status(t, "first"))
	_, err = dbos.RunWorkflow(a.sdk, order, "third", dbos.WithQueue(serial), dbos.WithDeduplicationID("key"))
	require.ErrorIs(t, err, dbos.ErrQueueDeduplicated)
	require.Never(t, func() bool { return a.runs("reserve") > 0 }, 1500*time.Millisecond, 50*time.Millisecond, "the second one passed it")
	require.NoError(t, lock.Rollback(t.Context()))

	close(open)
	require.Equal(t, "closing", (<-lines).Value)
	o.AwaitStatus(t, "SUCCESS", "second")
	require.Equal(t, "first second", o.Text(t, `select string_agg(workflow_uuid, ' ' order by started_at_epoch_ms) from dbos.workflow_status where name = 'order'`))
}

func TestPlain_AnExplicitLimitOfRecoveriesReplacesTheDefault(t *testing.T) {
	t.Parallel()
	for recoveries, runs := range map[int]int{1: 2, 2: 3, 5: 6} {
		t.Run(strconv.Itoa(recoveries), func(t *testing.T) {
			t.Parallel()
			d := fixture.Copy(t)
			o := harness.Watch(t, d)
			for run := range runs {
				a := openPlain(t, sdkConfig(d), coordination.WithTiming(quickScans()))
				order := a.held(nil)
				dbos.RegisterWorkflow(a.sdk, order, dbos.WithWorkflowName("order"), dbos.WithMaxRecoveryAttempts(recoveries))
				require.NoError(t, dbos.Launch(a.sdk))
				if run == 0 {
					a.start(t, order, "one")
				}
				harness.Await(t, "it runs", func() bool { return a.runs("wait") == 1 })
				a.crash(t, d)
				require.Equal(t, run == runs-1, o.Status(t, "one") == "MAX_RECOVERY_ATTEMPTS_EXCEEDED", "after run %d", run)
			}
		})
	}
}

func TestPlain_AWorkflowStartedUnderAnotherVersionIsContinuedByThatVersion(t *testing.T) {
	t.Parallel()
	for name, end := range map[string]func(*testing.T, *fixture.Database, *plainApp){
		"stopped": func(t *testing.T, _ *fixture.Database, a *plainApp) {
			t.Helper()
			require.NoError(t, dbos.Shutdown(a.sdk, 10*time.Second))
		},
		"lost": func(t *testing.T, d *fixture.Database, a *plainApp) {
			t.Helper()
			d.Exec(t, d.OwnerURL, fmt.Sprintf(`select workflow_coordination.operator_expire('%s', true)`, a.id()))
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := fixture.Copy(t)
			old := openPlain(t, sdkConfig(d))
			stuck := old.held(nil)
			old.launch(t, stuck).start(t, stuck, "pinned", dbos.WithApplicationVersion("next"))
			old.start(t, stuck, "own")
			harness.Await(t, "both run", func() bool { return old.runs("wait") == 2 })
			end(t, d, old)
			config := sdkConfig(d)
			config.ApplicationVersion = "next"
			next := openPlain(t, config, coordination.WithTiming(quickScans()))
			open := make(chan struct{})
			close(open)
			next.launch(t, next.held(open))
			o := harness.Watch(t, d)
			o.AwaitStatus(t, "SUCCESS", "pinned")
			o.AwaitStatus(t, "ENQUEUED", "own")
			require.Equal(t, 1, next.runs("wait"), "the other is left to its own version")
		})
	}
}

func TestPlain_AStepThatOutlastsTheBudgetIsReportedAndAWaitIsNot(t *testing.T) {
	t.Parallel()
	short := hurried()
	short.StepSettle = short.Watchdog + short.ForcedExit + time.Millisecond
	short.StepExecute, short.Summary = short.StepSettle+time.Millisecond, 500*time.Millisecond
	d := fixture.Copy(t)
	a := openPlain(t, sdkConfig(d), coordination.WithTiming(short))
	order := func(ctx dbos.Context, id string) (string, error) {
		if id == "waits" {
			return dbos.Recv[string](ctx, "approval", time.Hour)
		}
		return "", a.step(ctx, "charge", forever)
	}
	a.launch(t, order).start(t, order, "waits")
	harness.Watch(t, d).Await(t, "waits", waitingOnes)
	a.start(t, order, "hangs")
	harness.Await(t, "the report", func() bool { return a.log.count(event.Workflow, event.StandingStill) > 0 })
	require.Contains(t, a.log.text(), `"workflow_id":"hangs"`)
	require.NotContains(t, a.log.text(), `"workflow_id":"waits"`)
}

func TestAWorkflowOfOurAPIThatWaitsInTheSDKLosesNoAttempt(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	o := harness.Watch(t, d)
	r := open(t, config(d))
	workflow.Register(r, "shop.order", func(ctx workflow.Context, _ harness.Order) (string, error) {
		return dbos.Recv[string](ctx, "approval", time.Hour)
	})
	harness.Submit(t, d, orders, "shop.order", "one")
	require.NoError(t, r.Launch(t.Context()))
	awaitCheckpoints(t, o, 1, "one")
	o.Await(t, "one", waitingOnes)
	lose(t, d, r.ExecutorID().String())
	require.Equal(t, "0", o.Text(t, attemptsOf, "one"))
}
