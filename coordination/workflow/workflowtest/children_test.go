package workflowtest_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination/workflow"
	"github.com/kesita/platform/coordination/workflow/workflowtest"
)

func TestAwait_AllAndFirstReportEachWayInWhichAChildEnds(t *testing.T) {
	both(t, func(t *testing.T, kit *workflowtest.Kit) {
		workflow.Register(kit, "child", func(ctx workflow.Context, id string) (any, error) {
			out, err := workflow.Receive[any](ctx, "result", workflow.Forever)
			if id == "fails" {
				err = errors.New("broken")
			}
			return out, err
		})
		workflow.Register(kit, "parent", func(ctx workflow.Context, _ string) (told []string, _ error) {
			var children []workflow.Child[int]
			for _, id := range []string{"succeeds", "fails", "cancelled", "other type"} {
				child, _ := workflow.Start[int](ctx, job("child", id))
				children = append(children, child)
			}
			first, err := workflow.AwaitFirst(ctx, children)
			told = append(told, fmt.Sprint(first, err))
			results, _ := workflow.AwaitAll(ctx, children)
			for _, r := range results {
				told = append(told, fmt.Sprint(r.Value, r.Err != nil, errors.Is(r.Err, workflow.ErrCancelled)))
			}
			first, err = workflow.AwaitFirst(ctx, children)
			told = append(told, fmt.Sprint(first, err))

			none, ofNone := workflow.AwaitAll[int](ctx, nil)
			_, ofEmpty := workflow.AwaitFirst[int](ctx, nil)
			_, ofZero := workflow.AwaitAll(ctx, make([]workflow.Child[int], 1))
			return append(told, fmt.Sprint(len(none), ofNone, errors.Is(ofEmpty, workflow.ErrRequest), errors.Is(ofZero, workflow.ErrRequest))), nil
		})
		kit.Submit(job("parent", "parent"))
		kit.Send("fails", "result", 0)
		kit.Cancel("cancelled")
		kit.Send("other type", "result", "seven")
		kit.Advance(time.Hour)
		require.ErrorIs(t, kit.Result("parent", nil), workflowtest.ErrWaiting)
		kit.Send("succeeds", "result", 7)
		require.Equal(t, []string{"1 <nil>", "7 false false", "0 true false", "0 true true", "0 true false", "1 <nil>", "0 <nil> true true"}, result[[]string](t, kit, "parent"))
	})
}

func TestAwaitAll_FailsIfTheResultsExceedTheLimit(t *testing.T) {
	t.Parallel()
	kit := workflowtest.New(t, workflowtest.WithLimits(workflow.Limits{StepResult: 1000}))
	workflow.Register(kit, "child", func(workflow.Context, string) (string, error) { return strings.Repeat("x", 600), nil })
	workflow.Register(kit, "parent", func(ctx workflow.Context, _ string) (bool, error) {
		a, _ := workflow.Start[string](ctx, job("child", "a"))
		b, _ := workflow.Start[string](ctx, job("child", "b"))
		_, err := workflow.AwaitAll(ctx, []workflow.Child[string]{a, b})
		return errors.Is(err, workflow.ErrLimit), nil
	})
	kit.Submit(job("parent", "parent"))
	require.True(t, result[bool](t, kit, "parent"))
}
