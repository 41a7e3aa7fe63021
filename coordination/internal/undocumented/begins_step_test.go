package undocumented_test

import (
	"context"
	"testing"
	"time"

	"github.com/dbos-inc/dbos-transact-golang/dbos"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination/internal/undocumented"
	"github.com/kesita/platform/test/harness/fixture"
)

func (w *watched) TraceAcquireStart(ctx context.Context, _ *pgxpool.Pool, _ pgxpool.TraceAcquireStartData) context.Context {
	if undocumented.BeginsStep() {
		w.beginnings.Add(1)
	}
	return ctx
}

func (*watched) TraceAcquireEnd(context.Context, *pgxpool.Pool, pgxpool.TraceAcquireEndData) {}

func TestBeginsStep_IsTrueBeforeEachLookupAndNeverInsideAStep(t *testing.T) {
	t.Parallel()
	w, seen := watch(t, fixture.Copy(t), nil), map[string]int64{}
	after := func(call string) { seen[call] = w.beginnings.Swap(0) }
	child := func(dbos.Context, string) (string, error) { return "", nil }
	dbos.RegisterWorkflow(w.sdk, child, dbos.WithWorkflowName("child"))
	_, err := w.start(t, func(ctx dbos.Context, _ string) (string, error) {
		_, _ = dbos.RunAsStep(ctx, func(ctx context.Context) (string, error) {
			after("before a step")
			_, err := dbos.ListWorkflows(dbos.From(w.sdk, ctx))
			return "", err
		})
		after("in and after a step")
		_ = dbos.SetEvent(ctx, "key", 1)
		after("SetEvent")
		_, _ = dbos.Sleep(ctx, time.Millisecond)
		after("Sleep")
		_, _ = dbos.Recv[int](ctx, "never", time.Millisecond)
		after("Recv")
		handle, err := dbos.RunWorkflow(ctx, child, "")
		if err == nil {
			_, err = handle.GetResult()
		}
		after("GetResult")
		return "", err
	}).GetResult()
	require.NoError(t, err)
	require.Equal(t, map[string]int64{"before a step": 1, "in and after a step": 0, "SetEvent": 1, "Sleep": 1, "Recv": 3, "GetResult": 1}, seen)
}
