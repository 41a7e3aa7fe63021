package workflowtest_test

import (
	"context"
	"errors"
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination/workflow"
	"github.com/kesita/platform/coordination/workflow/workflowtest"
)

func TestRetryAfter_LengthensThePauseWithinTheBudget(t *testing.T) {
	both(t, func(t *testing.T, kit *workflowtest.Kit) {
		var header func() string
		client := workflowtest.HTTP(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Retry-After", header())
			w.WriteHeader(http.StatusServiceUnavailable)
		})
		workflow.Register(kit, "post", func(ctx workflow.Context, _ string) (int, error) {
			return workflow.RunStep(ctx, "post", func(ctx context.Context) (int, error) {
				request, _ := http.NewRequestWithContext(ctx, http.MethodGet, "https://receiver.example", http.NoBody)
				response, err := client.Do(request)
				if err != nil {
					return 0, err
				}
				return 0, errors.Join(errors.New("busy"), response.Body.Close())
			}, workflow.Tries(3))
		})
		const backoff = 750 * time.Millisecond
		for _, c := range []struct {
			value, failure string
			tries          int
			took           time.Duration
		}{
			{"date", "tried 3 times", 3, 10 * time.Minute},
			{"600", "tried 3 times", 3, 20 * time.Minute},
			{"1000", "the next try would be due in 16m40s: busy", 2, 30 * time.Minute},
			{"99999999999999999999", workflow.ErrStepBudget.Error(), 1, 30 * time.Minute},
			{"-5", "tried 3 times", 3, backoff},
			{"soon", "tried 3 times", 3, backoff},
			{"Sun, 06 Nov 1994 08:49:37 GMT", "tried 3 times", 3, backoff},
		} {
			header = func() string {
				if c.value == "date" {
					return kit.Now().Add(5 * time.Minute).Format(http.TimeFormat)
				}
				return c.value
			}
			id, began, before := "after "+c.value, kit.Now(), kit.Tries("post")
			kit.Submit(job("post", id))
			require.ErrorContains(t, kit.Result(id, nil), c.failure, id)
			require.Equal(t, c.tries, kit.Tries("post")-before, id)
			require.Equal(t, c.took, kit.Now().Sub(began), id)
		}
	})
}

func TestThrottling_CostsNoTryUnlessTheStepSetsTries(t *testing.T) {
	both(t, func(t *testing.T, kit *workflowtest.Kit) {
		cases := map[string]struct {
			status          int
			header, failure string
			options         []workflow.StepOption
		}{
			"429":       {status: 429},
			"header":    {status: 503, header: "0"},
			"no header": {status: 503, failure: "tried 12 times"},
			"malformed": {status: 503, header: "soon", failure: "tried 12 times"},
			"tries":     {status: 429, header: "10", options: []workflow.StepOption{workflow.Tries(12)}, failure: "tried 12 times"},
			"budget":    {status: 429, options: []workflow.StepOption{workflow.Budget(5 * time.Minute)}, failure: workflow.ErrStepBudget.Error()},
		}
		var refusals int
		workflow.Register(kit, "mail", func(ctx workflow.Context, id string) (int, error) {
			client := workflowtest.HTTP(func(w http.ResponseWriter, _ *http.Request) {
				if refusals++; refusals <= 14 {
					w.Header().Set("Retry-After", cases[id].header)
					w.WriteHeader(cases[id].status)
				}
			})
			return workflow.RunStep(ctx, "send", func(ctx context.Context) (int, error) {
				request, _ := http.NewRequestWithContext(ctx, http.MethodPost, "https://provider.example", http.NoBody)
				response, err := client.Do(request)
				if err != nil {
					return 0, err
				} else if response.StatusCode != http.StatusOK {
					err = errors.New("refused")
				}
				return 0, errors.Join(err, response.Body.Close())
			}, cases[id].options...)
		})
		for id, c := range cases {
			refusals = 0
			kit.Submit(job("mail", id))
			if err := kit.Result(id, nil); c.failure == "" {
				require.NoError(t, err, id)
			} else {
				require.ErrorContains(t, err, c.failure, id)
			}
		}
	})
}

func TestCancelIn_EndsTheContextOnlyOfAStepThatAsksForIt(t *testing.T) {
	both(t, func(t *testing.T, kit *workflowtest.Kit) {
		ended := map[string]bool{}
		workflow.Register(kit, "film", func(ctx workflow.Context, id string) (int, error) {
			options := map[string][]workflow.StepOption{"asks": {workflow.StopOnCancel()}}[id]
			_, _ = workflow.RunStep(ctx, "render", func(ctx context.Context) (int, error) { ended[id] = ctx.Err() != nil; return 1, nil }, options...)
			return workflow.RunStep(ctx, "publish", one)
		})
		for _, id := range []string{"asks", "does not"} {
			kit.CancelIn("render")
			kit.Submit(job("film", id))
			require.ErrorIs(t, kit.Result(id, nil), workflow.ErrCancelled)
		}
		require.Equal(t, map[string]bool{"asks": true, "does not": false}, ended)
		require.Zero(t, kit.Tries("publish"))
	})
}
