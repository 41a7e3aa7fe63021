package workflow_test

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/dbos-inc/dbos-transact-golang/dbos"
	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination/inspect"
	"github.com/kesita/platform/coordination/workflow"
)

func (s *site) explain(t *testing.T, id string) inspect.Explanation {
	t.Helper()
	e, err := inspect.Workflow(t.Context(), s.d.Connect(t, s.d.ReaderURL), id)
	require.NoError(t, err)
	return e
}

func TestPanic_CostsItsWorkflowAnAttemptAndNobodyElseAnything(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.queue.Concurrency = 2
	gate := make(chan struct{})
	var neighbours, once atomic.Int64
	poison := func(context.Context) (string, error) { panic("secret") }
	s.work(t, func(ctx workflow.Context, id string) (string, error) {
		switch id {
		case "neighbour":
			return workflow.RunStep(ctx, "work", func(ctx context.Context) (string, error) { neighbours.Add(1); return "done", until(ctx, gate) })
		case "step":
			for { // code that ignores errors does not go on
				_, _ = workflow.RunStep(ctx, "work", poison)
			}
		case "transaction":
			return book(func(context.Context, pgx.Tx, string) (float64, error) { panic("secret") })(ctx, id)
		case "sdk":
			return dbos.RunAsStep(ctx, poison)
		case "once":
			if once.Add(1) > 1 {
				return "done", nil
			}
		}
		return poison(ctx)
	})
	culprits := []string{"step", "transaction", "sdk", "function"}
	s.submit(t, "neighbour")
	s.submit(t, append(culprits, "once")...)

	for _, id := range culprits {
		s.await(t, "MAX_RECOVERY_ATTEMPTS_EXCEEDED", id)
		require.Equal(t, 4, strings.Count(s.logged(), `"workflow_id":"`+id+`","panic"`)+strings.Count(s.logged(), `"workflow_id":"`+id+`","step"`), id)
		require.Equal(t, "0", s.Steps(t, id), id)
	}
	require.Empty(t, s.Order(t, "transaction"))
	require.Contains(t, s.explain(t, "step").Move, "workflow_panicked")
	require.Equal(t, "done", s.result(t, "once"))
	close(gate)
	require.Equal(t, "done", s.result(t, "neighbour"))
	require.EqualValues(t, 1, neighbours.Load())
	require.NotContains(t, s.logged(), "executor_watchdog")
	require.NotContains(t, s.logged(), "secret")
}
