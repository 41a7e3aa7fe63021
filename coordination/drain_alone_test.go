//go:build integration

package coordination_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/dbos-inc/dbos-transact-golang/dbos"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/coordination/timing"
	"github.com/kesita/platform/coordination/workflow"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
)

func TestPlainDrain_AWorkflowThatNoPeerCanContinueRunsOn(t *testing.T) {
	t.Parallel()
	for name, peer := range map[string]func(*testing.T, *fixture.Database){
		"NoPeer": func(*testing.T, *fixture.Database) {},
		"AnotherVersion": func(t *testing.T, d *fixture.Database) {
			c := sdkConfig(d)
			c.ApplicationVersion = "next"
			openPlain(t, c, coordination.WithMoveWorkflows()).launch(t, untilTheEnd)
		},
		"AnotherWorkflow": func(t *testing.T, d *fixture.Database) {
			require.NoError(t, dbos.Launch(openPlain(t, sdkConfig(d)).sdk))
		},
		"AnotherQueue": func(t *testing.T, d *fixture.Database) {
			a := openPlain(t, sdkConfig(d))
			dbos.ListenQueues(a.sdk, "other")
			a.launch(t, untilTheEnd)
		},
		"APeerThatDrains": func(t *testing.T, d *fixture.Database) {
			a := openPlain(t, sdkConfig(d), coordination.WithDrainTime(longDrain)).launch(t, untilTheEnd)
			require.NoError(t, coordination.Drain(a.sdk))
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := fixture.Copy(t)
			o, y := harness.Watch(t, d), newDiary("charge")
			old, fn := drainable(t, d, "old", func(_ *plainApp, name string) dbos.Workflow[string, string] {
				return func(ctx dbos.Context, _ string) (string, error) {
					_, charge := y.plainSteps(ctx, name, "charge")
					_, sleep := dbos.Sleep(ctx, 3*time.Second)
					last, ship := y.plainSteps(ctx, name, "ship")
					return last, errors.Join(charge, sleep, ship)
				}
			})
			queue, err := dbos.RegisterQueue(old.sdk, "shipping")
			require.NoError(t, err)
			handle := old.start(t, fn, "one", dbos.WithQueue(queue))
			y.await(t, "charge")
			peer(t, d)
			drained := inBackground(t, o, old.id(), old.drain)
			y.open("charge")
			require.NoError(t, <-drained)
			require.Equal(t, "SUCCESS", o.Status(t, "one"))
			require.Equal(t, "old", resultOf(t, handle))
		})
	}
}

func TestDrain_AWorkflowThatNoPeerCanContinueRunsOnAndRetries(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	o, y := harness.Watch(t, d), newDiary("charge")
	var tries atomic.Int64
	old := launch(t, draining(d, longDrain), func(r *worker) {
		workflow.Register(r, "shop.order", func(ctx workflow.Context, _ harness.Order) (string, error) {
			if _, err := workflow.RunStep(ctx, "charge", y.step("old", "charge")); err != nil {
				return "", err
			}
			return workflow.RunStep(ctx, "ship", func(context.Context) (string, error) {
				if tries.Add(1) == 1 {
					return "", workflow.Transient(errors.New("busy"))
				}
				return "shipped", nil
			})
		})
	})
	harness.Submit(t, d, orders, "shop.order", "one")
	y.await(t, "charge")
	next := config(d)
	next.Version = "next"
	launch(t, next, y.twoSteps("next"))
	stopped := inBackground(t, o, old.id(), old.stop)
	y.open("charge")
	require.NoError(t, <-stopped)
	require.Equal(t, "SUCCESS", o.Status(t, "one"))
}

func TestPlainDrain_NoStepBeginsAfterItsTime(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	o, y := harness.Watch(t, d), newDiary("one/1")
	a := openPlain(t, sdkConfig(d), coordination.WithDrainTime(100*time.Millisecond))
	fn := y.twoPlainSteps(a, "only")
	a.launch(t, fn).start(t, fn, "one")
	y.await(t, "one/1")
	require.ErrorIs(t, coordination.Drain(a.sdk), coordination.ErrNotDrained)
	y.open("one/1")
	o.AwaitStatus(t, "ENQUEUED", "one")
	require.Empty(t, y.workers("one/2"))
}

func TestPlainDrain_DoesNotWaitForAWorkflowThatWorksOutsideSteps(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	a := openPlain(t, sdkConfig(d), coordination.WithDrainTime(time.Minute))
	a.launch(t, untilTheEnd).start(t, untilTheEnd, "one")
	require.NoError(t, coordination.Drain(a.sdk))
	require.Contains(t, a.log.text(), `"drained"`, "it did not run out of time")
}

func TestPlainDrain_TheErrorPathOfARunComesBeforeThePeersSteps(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	o, y := harness.Watch(t, d), newDiary("one/1", "clean-up")
	reporting := func(a *plainApp, name string) dbos.Workflow[string, string] {
		return func(ctx dbos.Context, id string) (string, error) {
			out, err := y.twoPlainSteps(a, name)(ctx, id)
			if err != nil {
				_, _ = y.step(name, "clean-up")(t.Context())
			}
			return out, err
		}
	}
	old, fn := drainable(t, d, "old", reporting)
	handle := old.start(t, fn, "one")
	y.await(t, "one/1")
	drainable(t, d, "peer", reporting)
	drained := inBackground(t, o, old.id(), old.drain)
	y.open("one/1")
	y.await(t, "clean-up")
	requireLasting(t, o, 5*timing.DrainPoll, "1", claimsOf, old.id())
	y.open("clean-up")
	require.NoError(t, <-drained)
	require.Equal(t, "peer", resultOf(t, handle))
	require.NoError(t, dbos.Shutdown(old.sdk, time.Minute))
	require.Equal(t, []string{"old"}, y.workers("clean-up"))
}
