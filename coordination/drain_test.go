//go:build integration

package coordination_test

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/dbos-inc/dbos-transact-golang/dbos"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/coordination/timing"
	"github.com/kesita/platform/coordination/workflow"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
)

// longDrain outlasts every test, so a drain that returns nil has found the worker empty.
const longDrain = 6 * time.Minute

// draining returns the configuration of a worker whose drain lasts this long.
func draining(d *fixture.Database, limit time.Duration, shorten ...func(*timing.Timing)) coordination.Config {
	c := config(d, shorten...)
	c.DrainTime = limit
	return c
}

// diary records which worker began each step. A step returns when its gate is opened.
type diary struct {
	mu    sync.Mutex
	began map[string][]string
	gates map[string]chan struct{}
}

// newDiary returns a diary in which only the named steps have gates.
func newDiary(gated ...string) *diary {
	y := &diary{began: map[string][]string{}, gates: map[string]chan struct{}{}}
	for _, step := range gated {
		y.gates[step] = make(chan struct{})
	}
	return y
}

func (y *diary) step(worker, name string) func(context.Context) (string, error) {
	return func(ctx context.Context) (string, error) {
		y.mu.Lock()
		y.began[name] = append(y.began[name], worker)
		y.mu.Unlock()
		if y.gates[name] == nil {
			return worker, nil
		}
		select {
		case <-y.gates[name]:
			return worker, nil
		case <-ctx.Done():
			return "", ctx.Err()
		}
	}
}

func (y *diary) open(step string) { close(y.gates[step]) }

func (y *diary) workers(step string) []string {
	y.mu.Lock()
	defer y.mu.Unlock()
	return y.began[step]
}

func (y *diary) await(t *testing.T, steps ...string) {
	t.Helper()
	for _, step := range steps {
		harness.Await(t, "the step "+step+" runs", func() bool { return len(y.workers(step)) > 0 })
	}
}

// twoSteps registers a workflow with the steps ID/1 and ID/2.
func (y *diary) twoSteps(name string) func(*worker) {
	return func(r *worker) {
		workflow.Register(r, "shop.order", func(ctx workflow.Context, in harness.Order) (string, error) {
			if _, err := workflow.RunStep(ctx, "first", y.step(name, in.ID+"/1")); err != nil {
				return "", err
			}
			return workflow.RunStep(ctx, "second", y.step(name, in.ID+"/2"))
		})
	}
}

// inBackground calls stop, and returns once the worker has recorded that it stops.
func inBackground(t *testing.T, o *harness.Observer, executor string, stop func(context.Context) error) <-chan error {
	t.Helper()
	stopped := make(chan error, 1)
	go func() { stopped <- stop(t.Context()) }()
	o.Await(t, "true", `select culprits is not null from workflow_coordination.executor where executor_id = $1`, executor)
	return stopped
}

func awaitAll(t *testing.T, o *harness.Observer, status string, workflowIDs ...string) {
	t.Helper()
	for _, id := range workflowIDs {
		o.AwaitStatus(t, status, id)
	}
}

// requireLasting checks that a query keeps its result for this long.
func requireLasting(t *testing.T, o *harness.Observer, d time.Duration, want, query string, args ...any) {
	t.Helper()
	for end := time.Now().Add(d); time.Now().Before(end); <-time.After(d / 10) {
		require.Equal(t, want, o.Text(t, query, args...))
	}
}

const (
	claimsOf = `select count(*) from dbos.workflow_status where status = 'PENDING' and executor_id = $1 and workflow_uuid not like 'kesita-probe-%'`
	renewed  = `select heartbeat_at > registered_at + $2 * interval '1 ms' from workflow_coordination.executor where executor_id = $1`
)

func TestDrain_StepsFinishAndEachWorkflowMovesOnAtItsNextStep(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	o, y := harness.Watch(t, d), newDiary("early/1", "late/2")
	old := launch(t, draining(d, longDrain, quickWatchdog), y.twoSteps("old"))
	harness.Submit(t, d, orders, "shop.order", "early", "late")
	y.await(t, "early/1", "late/2")
	stopped := inBackground(t, o, old.id(), old.stop)

	harness.Submit(t, d, orders, "shop.order", "new")
	o.Await(t, "true", renewed, old.id(), hurried().Blind().Milliseconds())
	require.False(t, old.condemned(), "the watchdog expects no scan and no probe")
	require.Equal(t, "0", o.Text(t, attemptsOf, "new"), "nothing is claimed")

	launch(t, config(d), y.twoSteps("peer"))
	y.open("early/1")
	awaitAll(t, o, "SUCCESS", "early", "new")
	require.Empty(t, stopped, "the peer did not wait for the other step")
	y.open("late/2")
	require.NoError(t, <-stopped)

	require.Equal(t, "SUCCESS", o.Status(t, "late"), "a workflow without a further step ends on its worker")
	require.Equal(t, map[string][]string{
		"early/1": {"old"}, "early/2": {"peer"}, "late/1": {"old"}, "late/2": {"old"}, "new/1": {"peer"}, "new/2": {"peer"},
	}, y.began)
	require.Equal(t, "1", o.Text(t, attemptsOf, "early"))
	require.Equal(t, "released", o.Lease(t, old.id()))
	require.Equal(t, 1, old.log.count(event.Shutdown, event.Requested))
	require.Equal(t, 1, old.log.count(event.Shutdown, event.Drained))
	require.NotContains(t, old.log.text(), `"level":"ERROR"`)
}

func TestDrain_NeitherARetryNorAWaitInTheSDKHoldsItUp(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	o, c := harness.Watch(t, d), draining(d, longDrain)
	c.Timing.StepRetryFirst, c.Timing.StepRetryCap, c.Timing.StepRetryOthers = time.Hour, time.Hour, time.Hour
	var sawError atomic.Bool
	r := launch(t, c, func(r *worker) {
		workflow.Register(r, "shop.order", func(ctx workflow.Context, in harness.Order) (string, error) {
			if in.ID == "waits" {
				return dbos.Recv[string](ctx, "answer", time.Hour)
			}
			out, err := workflow.RunStep(ctx, "call", func(context.Context) (string, error) { return "", pgconn.ErrConnClosed }) // its pause keeps the claim
			sawError.Store(true)
			return out, err
		})
	})
	harness.Submit(t, d, orders, "shop.order", "retries", "waits")
	o.Await(t, "1", `select count(*) from workflow_coordination.waiting_claim`)
	harness.Await(t, "the step pauses", func() bool { return r.log.count(event.Workflow, event.Infrastructure) == 1 })

	require.NoError(t, r.Drain(t.Context()))
	require.Equal(t, "ENQUEUED", o.Status(t, "retries"))
	require.NoError(t, r.stop(t.Context()))
	require.Equal(t, "ENQUEUED", o.Status(t, "waits"))
	require.Equal(t, "0", o.Steps(t, "retries"))
	require.False(t, sawError.Load())
}

func TestDrain_WaitsForAParallelStepOfTheSDKBesideOurAPI(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	o, y := harness.Watch(t, d), newDiary("parallel", "own")
	register := func(name string) func(*worker) {
		return func(r *worker) {
			workflow.Register(r, "shop.order", func(ctx workflow.Context, _ harness.Order) (string, error) {
				parallel, err := dbos.Go(ctx, y.step(name, "parallel"), dbos.WithStepName("parallel"))
				if err != nil {
					return "", err
				}
				_, first := workflow.RunStep(ctx, "own", y.step(name, "own"))
				_, second := workflow.RunStep(ctx, "next", y.step(name, "next"))
				_, third := dbos.RunAsStep(ctx, y.step(name, "last"), dbos.WithStepName("last"))
				return "", errors.Join(first, second, third, (<-parallel).Err)
			})
		}
	}
	old := launch(t, draining(d, longDrain), register("old"))
	harness.Submit(t, d, orders, "shop.order", "one")
	y.await(t, "parallel", "own")
	stopped := inBackground(t, o, old.id(), old.stop)
	launch(t, config(d), register("peer"))
	y.open("own")
	harness.Await(t, "the step is recorded", func() bool { return o.Steps(t, "one") == "1" })
	requireLasting(t, o, 3*timing.DrainPoll, "1", claimsOf, old.id())
	y.open("parallel")
	require.NoError(t, <-stopped)
	o.AwaitStatus(t, "SUCCESS", "one")
	require.Equal(t, map[string][]string{"parallel": {"old"}, "own": {"old"}, "next": {"peer"}, "last": {"peer"}}, y.began)
}

func TestDrain_EndsWhenTheLeaseIsLostAndCostsNoAttempt(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	o, y := harness.Watch(t, d), newDiary("one/1")
	old := launch(t, draining(d, longDrain, quickRenewals, quickExit), y.twoSteps("old"))
	harness.Submit(t, d, orders, "shop.order", "one")
	y.await(t, "one/1")
	drained := inBackground(t, o, old.id(), old.Drain)
	expire(t, d, old)
	require.ErrorIs(t, <-drained, coordination.ErrNotDrained)
	require.Equal(t, coordination.ExitRestart, old.awaitExit(t))
	require.ErrorIs(t, old.stop(t.Context()), coordination.ErrNotClean)

	y.open("one/1")
	launch(t, config(d), y.twoSteps("peer"))
	o.AwaitStatus(t, "SUCCESS", "one")
	require.Equal(t, "1", o.Text(t, attemptsOf, "one"))
}

func TestDrain_AStepThatOutlastsItIsCancelledAndNothingStaysClaimed(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	o, y, c := harness.Watch(t, d), newDiary("one/1"), config(d)
	c.Environ = []string{"KESITA_DRAIN_TIME=200ms"}
	r := launch(t, c, y.twoSteps("only"))
	harness.Submit(t, d, orders, "shop.order", "one")
	y.await(t, "one/1")
	require.ErrorIs(t, r.Drain(t.Context()), coordination.ErrNotDrained)
	require.NoError(t, r.stop(t.Context()))
	require.Equal(t, 1, r.log.count(event.Shutdown, event.DrainTimedOut))
	require.Equal(t, "ENQUEUED", o.Status(t, "one"))
	require.Equal(t, "0", o.Text(t, attemptsOf, "one"))
	require.Equal(t, "0", o.Steps(t, "one"))
}

func TestDrain_LeavesPartOfTheCallersTimeToTheShutdown(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	o, y, c := harness.Watch(t, d), newDiary("one/1"), draining(d, longDrain)
	c.Timing = patient()
	r := launch(t, c, y.twoSteps("only"))
	harness.Submit(t, d, orders, "shop.order", "one")
	y.await(t, "one/1")
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	require.NoError(t, r.stop(ctx))
	require.Equal(t, "released", o.Lease(t, r.id()))
}

func TestDrainTime_IsCheckedAtTheStart(t *testing.T) {
	t.Parallel()
	c := coordination.Config{Application: "shop", Version: "shop-v1", DatabaseURL: "postgres://localhost/shop"}
	for _, text := range []string{"", "0", "0s", "90s", "30m"} {
		c.Environ = []string{"KESITA_DRAIN_TIME=" + text}
		require.NoError(t, c.Validate(), text)
	}
	for _, text := range []string{"90", "soon", "-1ns", "31m"} {
		c.Environ = []string{"KESITA_DRAIN_TIME=" + text}
		require.ErrorIs(t, c.Validate(), coordination.ErrConfiguration, text)
		require.ErrorContains(t, c.Validate(), "KESITA_DRAIN_TIME must be a duration such as 90s, and at most the budget of a step, 30m0s")
	}
	c.Environ, c.DrainTime = []string{}, time.Hour
	require.ErrorContains(t, c.Validate(), "DrainTime must be")
	require.ErrorIs(t, coordination.Drain(t.Context()), coordination.ErrConfiguration)
}
