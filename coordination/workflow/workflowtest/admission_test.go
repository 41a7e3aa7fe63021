package workflowtest_test

import (
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination/workflow"
	"github.com/kesita/platform/coordination/workflow/workflowtest"
)

func TestKit_KeepsTheLimitsOnStarts(t *testing.T) {
	both(t, func(t *testing.T, kit *workflowtest.Kit) {
		workflowtest.WithRate("q", workflow.Rate{Starts: 2, Per: time.Minute})(kit)
		workflowtest.WithOpenPerPartition("q", 1)(kit)
		began := kit.Now()
		workflow.Register(kit, "call", func(ctx workflow.Context, _ string) (time.Duration, error) {
			now, err := workflow.Now(ctx)
			return now.Sub(began), errors.Join(err, workflow.Sleep(ctx, time.Hour))
		})
		for _, id := range []string{"a1", "a2", "b1", "c1"} {
			r := job("call", id)
			r.Partition, r.Delay = id[:1], time.Second
			kit.Submit(r)
		}
		kit.Advance(day)
		for id, want := range map[string]time.Duration{"a1": 0, "b1": 0, "c1": time.Minute, "a2": time.Hour} {
			require.Equal(t, want+time.Second, result[time.Duration](t, kit, id), id)
		}
	})
}

func TestKit_ReplacesAWorkflowThatHasNotBegun(t *testing.T) {
	both(t, func(t *testing.T, kit *workflowtest.Kit) {
		workflow.Register(kit, "index", func(ctx workflow.Context, edit string) (string, error) { return edit, workflow.Sleep(ctx, time.Hour) })
		edit := func(id string) workflow.Submission {
			r := job("index", id)
			r.Delay = time.Minute
			defer kit.Advance(40 * time.Second)
			return kit.SubmitOrReplace("k", r)
		}
		require.Equal(t, workflow.Submission{ID: "a", Outcome: workflow.Added}, edit("a"))
		require.Equal(t, workflow.Submission{ID: "a", Outcome: workflow.Replaced}, edit("b"))
		require.Equal(t, workflow.Submission{ID: "a", Outcome: workflow.Replaced}, edit("c"))
		kit.Advance(time.Minute)
		require.Equal(t, workflow.Submission{ID: "d", Outcome: workflow.Added}, edit("d"))
		require.Equal(t, workflow.Submission{ID: "a", Outcome: workflow.Duplicate}, edit("a"))
		kit.Advance(day)
		require.Equal(t, "c", result[string](t, kit, "a"))
		require.Equal(t, "d", result[string](t, kit, "d"))
	})
}

func TestKit_ClosesATopicUntilTheWorkflowContinues(t *testing.T) {
	both(t, func(t *testing.T, kit *workflowtest.Kit) {
		workflow.Register(kit, "collect", func(ctx workflow.Context, _ string) (any, error) {
			_, _ = workflow.ReceiveOrClose[int](ctx, "item", time.Hour)
			if err := workflow.Sleep(ctx, time.Hour); err != nil {
				return nil, err
			}
			return nil, workflow.ContinueOnCurrentVersion(ctx, "")
		})
		workflow.Register(kit, "send", func(ctx workflow.Context, _ string) (refused bool, _ error) {
			return errors.Is(workflow.Send(ctx, "a", "item", 1), workflow.ErrEnded), nil
		})
		kit.Submit(job("collect", "a"))
		kit.Advance(time.Hour)
		kit.Submit(job("send", "closed"))
		kit.Advance(time.Hour)
		kit.Submit(job("send", "open"))
		require.True(t, result[bool](t, kit, "closed"))
		require.False(t, result[bool](t, kit, "open"))
	})
}

func TestKit_RefusesAScheduleThatAWorkflowAdds(t *testing.T) {
	t.Parallel()
	kit := workflowtest.New(t)
	workflow.Register(kit, "subscribe", func(workflow.Context, string) (any, error) {
		return nil, workflow.Schedule(kit, workflow.Cron{Spec: "@daily", Queue: "q", Workflow: "subscribe"})
	})
	kit.Submit(job("subscribe", "a"))
	require.ErrorContains(t, kit.Result("a", nil), "after the launch")
}
