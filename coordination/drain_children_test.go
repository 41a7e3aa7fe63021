//go:build integration

package coordination_test

import (
	"testing"
	"time"

	"github.com/dbos-inc/dbos-transact-golang/dbos"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/coordination/workflow"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
)

// family returns a parent that starts the child "slow" under a context which it cancels when it returns, and then calls next.
func (y *diary) family(next func(ctx dbos.Context, child dbos.Workflow[string, string]) error) script {
	return func(a *plainApp, name string) dbos.Workflow[string, string] {
		child := y.twoPlainSteps(a, name)
		dbos.RegisterWorkflow(a.sdk, child, dbos.WithWorkflowName("child"))
		return func(ctx dbos.Context, _ string) (string, error) {
			limited, cancel := dbos.WithTimeout(ctx, time.Hour)
			defer cancel()
			slow, err := dbos.RunWorkflow(limited, child, "slow", dbos.WithWorkflowID("slow"))
			if err == nil {
				err = next(ctx, child)
			}
			if err != nil {
				return "", err
			}
			return slow.GetResult()
		}
	}
}

func TestPlainDrain_AParentThatWakesDuringItDoesNotCancelItsChildsStep(t *testing.T) {
	t.Parallel()
	waits := map[string]func(ctx dbos.Context, child dbos.Workflow[string, string]) error{
		"for a child": func(ctx dbos.Context, child dbos.Workflow[string, string]) error {
			quick, err := dbos.RunWorkflow(ctx, child, "quick", dbos.WithWorkflowID("quick"))
			if err == nil {
				_, err = quick.GetResult()
			}
			return err
		},
		"for another workflow": func(ctx dbos.Context, _ dbos.Workflow[string, string]) error {
			other, err := dbos.Enqueue[string](ctx, "_dbos_internal_queue", "child", "quick")
			if err == nil {
				_, err = other.GetResult()
			}
			return err
		},
	}
	for name, wait := range waits {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := fixture.Copy(t)
			o, y := harness.Watch(t, d), newDiary("slow/1", "quick/2")
			old, fn := drainable(t, d, "old", y.family(wait))
			parent := old.start(t, fn, "parent")
			y.await(t, "slow/1", "quick/2")
			drained := inBackground(t, o, old.id(), old.drain)
			drainable(t, d, "peer", y.family(wait))
			y.open("quick/2")
			o.Await(t, "1", `select count(*) from dbos.workflow_status where name = 'child' and status = 'SUCCESS'`)
			time.Sleep(3 * time.Second / 2) //nolint:forbidigo // nothing must happen, and a handle polls once a second
			y.open("slow/1")
			require.NoError(t, <-drained)
			require.Equal(t, "peer", resultOf(t, parent))
			require.Equal(t, []string{"old"}, y.workers("slow/1"))
		})
	}
}

func TestDrain_AParentOfOurAPIDoesNotCancelTheStepOfAPlainChild(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	o, y := harness.Watch(t, d), newDiary("slow/1", "parent/1")
	start := func(name string) *plainApp {
		a := openPlain(t, sdkConfig(d), coordination.WithDrainTime(longDrain), coordination.WithQueues(coordination.Queue{Name: orders, Concurrency: 4}))
		parent := y.family(func(ctx dbos.Context, _ dbos.Workflow[string, string]) error {
			_, err := workflow.RunStep(ctx, "first", y.step(name, "parent/1"))
			if err == nil {
				_, err = workflow.RunStep(ctx, "second", y.step(name, "parent/2"))
			}
			return err
		})(a, name)
		workflow.Register(a.Runtime, "shop.order", func(ctx workflow.Context, in harness.Order) (string, error) { return parent(ctx, in.ID) })
		require.NoError(t, dbos.Launch(a.sdk))
		return a
	}
	old := start("old")
	harness.Submit(t, d, orders, "shop.order", "parent")
	y.await(t, "slow/1", "parent/1")
	drained := inBackground(t, o, old.id(), old.drain)
	start("peer")
	y.open("parent/1")
	y.await(t, "parent/2")
	y.open("slow/1")
	require.NoError(t, <-drained)
	awaitAll(t, o, "SUCCESS", "slow", "parent")
	require.Equal(t, map[string][]string{"parent/1": {"old"}, "parent/2": {"peer"}, "slow/1": {"old"}, "slow/2": {"peer"}}, y.began)
	require.NoError(t, dbos.Shutdown(old.sdk, time.Minute))
	require.NotContains(t, old.log.text(), `"level":"ERROR"`)
}

func TestPlainDrain_AParallelStepThatNobodyAwaitsIsNotLost(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	o, y := harness.Watch(t, d), newDiary("charge")
	notifies := func(_ *plainApp, name string) dbos.Workflow[string, string] {
		return func(ctx dbos.Context, _ string) (string, error) {
			charged, err := y.plainSteps(ctx, name, "charge")
			if err == nil {
				_, err = dbos.Go(ctx, y.step(name, "notify"), dbos.WithStepName("notify"))
			}
			return charged, err
		}
	}
	old, fn := drainable(t, d, "old", notifies)
	handle := old.start(t, fn, "one")
	y.await(t, "charge")
	drained := inBackground(t, o, old.id(), old.drain)
	drainable(t, d, "peer", notifies)
	y.open("charge")
	require.NoError(t, <-drained)
	require.Equal(t, "old", resultOf(t, handle))
	y.await(t, "notify")
	require.Equal(t, []string{"peer"}, y.workers("notify"))
}

func TestPlainDrain_AParallelStepThatAWorkflowOfOurAPILeavesBehindIsNotLost(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	o, y := harness.Watch(t, d), newDiary("charge")
	start := func(name string) *plainApp {
		a := openPlain(t, sdkConfig(d), coordination.WithDrainTime(longDrain), coordination.WithQueues(coordination.Queue{Name: orders, Concurrency: 4}))
		workflow.Register(a.Runtime, "shop.order", func(ctx workflow.Context, _ harness.Order) (string, error) {
			charged, err := workflow.RunStep(ctx, "charge", y.step(name, "charge"))
			if err == nil {
				_, err = dbos.Go(ctx, y.step(name, "notify"), dbos.WithStepName("notify"))
			}
			return charged, err
		})
		require.NoError(t, dbos.Launch(a.sdk))
		return a
	}
	old := start("old")
	harness.Submit(t, d, orders, "shop.order", "one")
	y.await(t, "charge")
	drained := inBackground(t, o, old.id(), old.drain)
	start("peer")
	y.open("charge")
	require.NoError(t, <-drained)
	o.AwaitStatus(t, "SUCCESS", "one")
	y.await(t, "notify")
	require.Equal(t, []string{"peer"}, y.workers("notify"))
}
