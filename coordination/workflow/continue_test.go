package workflow_test

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination/workflow"
)

// defect fails steps until an operator retries.
type defect struct{ repaired atomic.Bool }

func (d *defect) step(context.Context) (string, error) {
	if d.repaired.Load() {
		return "", nil
	}
	return "", errors.New("broken")
}

func (d *defect) retry(t *testing.T, s *site, ids ...string) {
	t.Helper()
	s.await(t, "ERROR", ids...)
	d.repaired.Store(true)
	s.Exec(t, `select workflow_coordination.operator_retry_failed($1)`, ids)
}

func TestARetryOfALoopRepeatsEachFailedStepAndNoOther(t *testing.T) {
	t.Parallel()
	s, d := newSite(t), &defect{}
	s.work(t, func(ctx workflow.Context, id string) (string, error) {
		errs := make([]error, 4)
		for i := range errs {
			switch id {
			case "parent":
				_, errs[i] = workflow.Call[string](ctx, job(fmt.Sprint(i)))
			case "batch":
				_, errs[i] = book(func(ctx context.Context, _ pgx.Tx, _ string) (_ float64, err error) {
					if i%2 == 0 {
						_, err = d.step(ctx)
					}
					return 0, err
				})(ctx, fmt.Sprint(i))
			case "0", "2":
				_, errs[i] = workflow.RunStep(ctx, "call", d.step)
			}
		}
		return "", errors.Join(errs...)
	})
	s.submit(t, "parent", "batch")
	d.retry(t, s, "parent", "0", "2", "batch")
	s.await(t, "SUCCESS", "parent", "batch")
}

func TestARetryGivesBackTheMessagesThatWereReceivedAfterTheFailedStep(t *testing.T) {
	t.Parallel()
	s, d := newSite(t), &defect{}
	s.submit(t, "a")
	for _, message := range []string{"1", "2", "3"} {
		s.send(t, "a", message)
	}
	s.work(t, func(ctx workflow.Context, id string) (string, error) {
		before, _ := receive(ctx, id)
		_, err := workflow.RunStep(ctx, "call", d.step)
		after, _ := receive(ctx, id)
		return before + after, err
	})
	d.retry(t, s, "a")
	require.Equal(t, "12", s.result(t, "a"))
}

// The reminder failed, then the money arrived, then an operator retried all that had failed.
func TestARetryRunsNothingThatWasCancelledAfterItFailed(t *testing.T) {
	t.Parallel()
	s, d := newSite(t), &defect{}
	s.work(t, func(ctx workflow.Context, id string) (string, error) {
		if id == "parent" {
			_, _ = workflow.Start[string](ctx, job("child"))
			return receive(ctx, id)
		}
		return workflow.RunStep(ctx, "remind", d.step)
	})
	s.submit(t, "paid", "unpaid", "parent")
	s.await(t, "ERROR", "paid", "child")
	require.NoError(t, errors.Join(s.client.Cancel(t.Context(), s.api, "paid"), s.client.Cancel(t.Context(), s.api, "parent")))
	d.retry(t, s, "paid", "unpaid", "child")
	require.Equal(t, []string{"CANCELLED", "CANCELLED"}, []string{s.Status(t, "paid"), s.Status(t, "child")})
	s.await(t, "SUCCESS", "unpaid")
}

func TestContinueOnCurrentVersion_LeavesTheOldWorkers(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	old := func(ctx workflow.Context, id string) (string, error) {
		if id == "" {
			return "old", nil
		} else if _, err := receive(ctx, ""); err != nil {
			return "", err
		} else if id == "stays" {
			return "", workflow.Continue(ctx, "")
		}
		return "", workflow.ContinueOnCurrentVersion(ctx, "")
	}
	s.register = func(rt workflow.Registrar) { workflow.Register(rt, "shop.dropped", old) }
	s.work(t, old)
	s.submit(t, "moves", "stays")
	require.NoError(t, s.client.Submit(t.Context(), s.api, workflow.Request{Queue: queue, Workflow: "shop.dropped", ID: "dropped", Input: "dropped"}))
	s.version, s.register = "the-next-version", nil
	s.work(t, func(workflow.Context, string) (string, error) { return "new", nil })

	for id, want := range map[string]string{"moves": "new", "stays": "old", "dropped": "old"} {
		s.send(t, id, "")
		require.Equal(t, want, s.result(t, id), id)
	}
}
