package workflow_test

import (
	"context"
	"sync/atomic"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination/inspect"
	"github.com/kesita/platform/coordination/workflow"
	"github.com/kesita/platform/test/harness"
)

func TestStopOnCancel_FreesTheSlotAndExplainNamesAStepThatKeepsIt(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	gate := make(chan struct{})
	var begun atomic.Int64
	s.work(t, func(ctx workflow.Context, id string) (string, error) {
		render := func(ctx context.Context) (string, error) {
			begun.Add(1)
			_ = until(ctx, gate)
			return "half a film", nil
		}
		switch id {
		case "step":
			return workflow.RunStep(ctx, "render", render, workflow.StopOnCancel())
		case "transaction":
			return workflow.RunTransaction(ctx, "render", func(ctx context.Context, tx pgx.Tx) (string, error) {
				begun.Add(1)
				_, err := tx.Exec(ctx, `set local statement_timeout = 0; select pg_sleep(600)`)
				return "", err
			}, workflow.StopOnCancel())
		}
		return workflow.RunStep(ctx, "render", render)
	})
	for i, id := range []string{"step", "transaction", "stubborn"} {
		s.submit(t, id)
		harness.Await(t, id+" has the only slot", func() bool { return begun.Load() == int64(i+1) })
		require.NoError(t, s.client.Cancel(t.Context(), s.api, id))
	}
	s.submit(t, "next")
	s.Await(t, "stubborn", `select coalesce(string_agg(workflow_id, ' '), '') from workflow_coordination.slow_step`)
	e := s.explain(t, "next")
	require.Equal(t, inspect.CauseWaitingForCapacity, e.Cause)
	require.Contains(t, e.Why, "run 1 of 1; cancelled workflows whose steps are still running: 1, such as stubborn")

	close(gate)
	s.await(t, "SUCCESS", "next")
	for _, id := range []string{"step", "transaction", "stubborn"} {
		require.Equal(t, "CANCELLED", s.Status(t, id), id)
		require.Equal(t, "0", s.Steps(t, id), id)
	}
}
