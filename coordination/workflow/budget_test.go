package workflow_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/dbos-inc/dbos-transact-golang/dbos"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/coordination/timing"
	"github.com/kesita/platform/coordination/workflow"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
)

func retrieve(b *bench, id string) (dbos.WorkflowHandle[string], error) {
	return dbos.RetrieveWorkflow[string](b.sdk, id)
}

func tight() timing.Timing {
	t := fast()
	t.StepExecute, t.StepSettle, t.StepCooperate = time.Second, 50*time.Millisecond, time.Second
	return t
}

// A step that runs out of budget and returns when it is cancelled has ErrStepBudget recorded. The
// workflow continues with that error, in a replay too.
func TestACooperativeStepOverItsBudgetFailsDurably(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	heard := make(chan error, 2)
	open := make(chan struct{})
	var runs atomic.Int32
	register := func(b *bench) {
		workflow.Register(b, "shop.slow", func(ctx workflow.Context, _ string) (string, error) {
			_, err := workflow.RunStep(ctx, "slow", func(ctx context.Context) (string, error) {
				runs.Add(1)
				<-ctx.Done()
				return "", ctx.Err()
			}, workflow.Settle())
			heard <- err
			return workflow.RunStep(ctx, "wait", func(ctx context.Context) (string, error) {
				select {
				case <-open:
					return "went on", nil
				case <-ctx.Done():
					return "", ctx.Err()
				}
			})
		})
	}
	with := tight()
	with.StepExecute = time.Minute
	first := set(t, d, with)
	register(first)
	first.launch(t)
	first.enqueue(t, "shop.slow", "a")
	before := <-heard
	require.ErrorIs(t, before, workflow.ErrStepBudget)
	require.ErrorContains(t, before, "50ms")
	require.Equal(t, "1", first.observer.Steps(t, "a"))
	first.close()

	peer := set(t, d, with)
	register(peer)
	first.recover(t)
	peer.launch(t)
	after := <-heard
	require.Equal(t, before, after)
	require.ErrorIs(t, after, workflow.ErrStepBudget)
	close(open)
	peer.observer.AwaitStatus(t, "SUCCESS", "a")
	require.EqualValues(t, 1, runs.Load())
	require.Empty(t, peer.tripped("a"))
}

// A step that ignores its cancellation gets a grace period, and then the process ends. No
// checkpoint is written for it, even if it finally returns.
func TestAStepThatIgnoresItsBudgetEndsTheProcessAndLeavesNothing(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	b := set(t, d, tight())
	open, returned := make(chan struct{}), make(chan struct{})
	began := make(chan time.Time, 1)
	workflow.Register(b, "shop.stubborn", func(ctx workflow.Context, _ string) (string, error) {
		began <- time.Now() // the budget begins before the step's function does
		return workflow.RunStep(ctx, "stubborn", func(context.Context) (string, error) {
			defer close(returned)
			<-open
			return "late", nil
		}, workflow.Settle())
	})
	b.launch(t)
	b.enqueue(t, "shop.stubborn", "a")
	b.awaitTrip(t, event.StepOverBudget, "a")
	require.GreaterOrEqual(t, time.Since(<-began), tight().StepSettle+tight().StepCooperate)
	b.untouched(t, "a", "0")
	close(open)
	<-returned
	b.close()
	b.untouched(t, "a", "0")
}

// pastItsDeadline starts a workflow whose step ignores its context, and returns once the deadline
// has passed during that step.
func pastItsDeadline(t *testing.T, b *bench, budget time.Duration) (id string, finish func()) {
	t.Helper()
	open, began := make(chan struct{}), make(chan struct{}, 1)
	workflow.Register(b, "shop.deaf", func(ctx workflow.Context, _ string) (string, error) {
		return workflow.RunStep(ctx, "deaf", func(context.Context) (string, error) {
			began <- struct{}{}
			<-open
			return "late", nil
		}, workflow.Budget(budget))
	})
	b.launch(t)
	for deadline := 300 * time.Millisecond; len(began) == 0; deadline *= 2 { // on a busy machine it may pass before the step begins
		id = deadline.String()
		in := append(workflow.Options(fixture.Version, "shop.deaf", id), dbos.WithEnqueueTimeout(deadline))
		_, err := dbos.Enqueue[any](b.sdk, queue, "shop.deaf", id, in...)
		require.NoError(t, err)
		b.observer.AwaitStatus(t, "CANCELLED", id)
	}
	return id, func() {
		close(open)
		harness.Await(t, "the run has left", func() bool { return len(b.host.Active()) == 0 })
	}
}

func TestADeadlineDuringAStepWithinItsBudgetEndsNoWorker(t *testing.T) {
	t.Parallel()
	with := fast()
	with.StepCooperate = time.Millisecond
	b := set(t, fixture.Copy(t), with)
	id, finish := pastItsDeadline(t, b, time.Hour)
	assert.Never(t, func() bool { return len(b.tripped(id)) > 0 }, 500*with.StepCooperate, with.StepCooperate)
	finish()
	require.Equal(t, "0", b.observer.Steps(t, id), "the late result is dropped")
}

// A cancelled workflow's step must not keep writing indefinitely under a valid lease.
func TestADeadlineDoesNotLiftTheBudgetOfAStep(t *testing.T) {
	t.Parallel()
	b := set(t, fixture.Copy(t), tight())
	id, finish := pastItsDeadline(t, b, 3*time.Second)
	b.awaitTrip(t, event.StepOverBudget, id)
	finish()
	require.Equal(t, "0", b.observer.Steps(t, id))
}

// A step that returns within the grace period does not end the process.
func TestAStepMayUseItsTimeToCooperate(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	b := set(t, d, tight())
	workflow.Register(b, "shop.tidy", func(ctx workflow.Context, _ string) (string, error) {
		return workflow.RunStep(ctx, "tidy", func(ctx context.Context) (string, error) {
			<-ctx.Done()
			select {
			case <-time.After(tight().StepCooperate / 2):
				return "tidied up", nil
			case <-t.Context().Done():
				return "", t.Context().Err()
			}
		}, workflow.Settle())
	})
	b.launch(t)
	b.enqueue(t, "shop.tidy", "a")
	b.observer.AwaitStatus(t, "SUCCESS", "a")
	require.Empty(t, b.tripped("a"))
}

// All retries after temporary errors share one budget. If the error persists, the step fails, and
// its message gives the cause.
func TestAFaultThatNeverHealsEndsWithTheBudget(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	b := set(t, d, tight())
	workflow.Register(b, "shop.order", single(b))
	harness.Inject(t, d, harness.AtOrder("effect/a", "40001", 0))
	b.launch(t)
	b.enqueue(t, "shop.order", "a")
	b.observer.AwaitStatus(t, "ERROR", "a")
	handle, err := retrieve(b, "a")
	require.NoError(t, err)
	_, err = handle.GetResult()
	require.ErrorIs(t, err, workflow.ErrStepBudget)
	require.ErrorContains(t, err, "40001")
	require.Empty(t, b.tripped("a"))
}

// A graceful shutdown is not recorded as the step's outcome, and is not reported as ErrStepBudget.
func TestAnOrderlyStopIsNotOverBudget(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	b := set(t, d, fast())
	began, heard := make(chan struct{}, 1), make(chan error, 1)
	workflow.Register(b, "shop.wait", func(ctx workflow.Context, _ string) (string, error) {
		out, err := workflow.RunStep(ctx, "wait", func(ctx context.Context) (string, error) {
			began <- struct{}{}
			<-ctx.Done()
			return "", errors.New("told to stop")
		})
		heard <- err
		return out, err
	})
	b.launch(t)
	b.enqueue(t, "shop.wait", "a")
	harness.Await(t, "its step runs", func() bool { return len(began) == 1 })
	b.close()
	require.NotErrorIs(t, <-heard, workflow.ErrStepBudget)
	b.untouched(t, "a", "0")
}
