package workflow_test

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

	"github.com/dbos-inc/dbos-transact-golang/dbos"
	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination/inspect"
	"github.com/kesita/platform/coordination/workflow"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
)

func TestPause_HoldsNoSlotObeysRetryAfterAndKeepsCountAcrossWorkers(t *testing.T) {
	t.Parallel()
	var requests atomic.Int64
	receiver := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		requests.Add(1)
		w.Header().Set("Retry-After", "600")
		w.WriteHeader(http.StatusTooManyRequests)
	}))
	t.Cleanup(receiver.Close)
	s := newSite(t)
	var client *http.Client
	s.register = func(r workflow.Registrar) { client = r.(interface{ HTTPClient() *http.Client }).HTTPClient() }
	deliver := func(ctx workflow.Context, id string) (string, error) {
		return workflow.RunStep(ctx, "post", func(ctx context.Context) (string, error) {
			if id == "healthy" {
				return "delivered", nil
			}
			request, _ := http.NewRequestWithContext(ctx, http.MethodGet, receiver.URL, http.NoBody)
			response, err := client.Do(request)
			if err != nil {
				return "", err
			}
			return "", errors.Join(errors.New("secret"), response.Body.Close())
		}, workflow.Tries(3))
	}
	_, stop := s.work(t, deliver)
	s.submit(t, "limited", "healthy")
	require.Equal(t, "delivered", s.result(t, "healthy"), "the queue has one slot")
	s.await(t, "DELAYED", "limited")
	e := s.explain(t, "limited")
	require.Equal(t, inspect.CauseRetrying, e.Cause)
	require.Regexp(t, `step post pauses after try 1, .* answered 429`, e.Why)
	require.WithinDuration(t, e.Now.Add(8*time.Minute), *e.Until, 3*time.Minute)
	require.NotContains(t, s.Text(t, `select (to_jsonb(a) - 'error')::text from workflow_coordination.wait a`), "secret")

	stop()
	s.work(t, deliver)
	const wake = `update dbos.workflow_status set status = 'ENQUEUED' where workflow_uuid = 'limited'`
	s.send(t, "limited", "a message does not end the pause")
	require.Equal(t, "DELAYED", s.Status(t, "limited"))
	s.Exec(t, wake)
	s.await(t, "DELAYED", "limited")
	require.EqualValues(t, 1, requests.Load(), "it was woken early")

	for _, status := range []string{"DELAYED", "ERROR"} {
		s.Exec(t, `update workflow_coordination.wait set until = now();`+wake)
		s.await(t, status, "limited")
	}
	require.EqualValues(t, 3, requests.Load())
	require.EqualError(t, s.client.Result(t.Context(), s.api, "limited", nil), "tried 3 times: secret")
	require.Equal(t, "1", s.Steps(t, "limited"))
	require.Equal(t, "0", s.Text(t, `select count(*) from workflow_coordination.wait`))
}

func TestTimeLimit_CostsATryAndIsNamedInTheError(t *testing.T) {
	t.Parallel()
	with := fast()
	with.Statement, with.IdleInTransaction = 5*time.Second, 5*time.Second
	d := fixture.Copy(t)
	b := set(t, d, with)
	// The fence does not restrict the bench's login, so its refusal is injected.
	harness.Inject(t, d, harness.AtOrder("Timing.Transaction", "KF004", 0))
	harness.Inject(t, d, harness.AtCheckpoint("the first write", 0, "KF004", 2))
	workflow.Register(b, "shop.order", func(ctx workflow.Context, id string) (string, error) {
		if id == "step of the SDK" {
			return dbos.RunAsStep(ctx, func(ctx context.Context) (string, error) {
				_, err := b.pool.Exec(ctx, `select pg_sleep(600)`)
				return "", errors.Join(err, b.count(ctx, id))
			})
		}
		return workflow.RunTransaction(ctx, "load", func(ctx context.Context, tx pgx.Tx) (_ string, err error) {
			if err := b.count(ctx, id); err != nil {
				return "", err
			}
			switch id {
			case "Timing.Statement":
				_, err = tx.Exec(ctx, `select pg_sleep(600)`)
			case "Timing.IdleInTransaction":
				for alive := true; alive && err == nil; { // until the server has ended the session
					err = b.pool.QueryRow(ctx, `select exists (select from pg_stat_activity where pid = $1) from pg_sleep(0.1)`, tx.Conn().PgConn().PID()).Scan(&alive)
				}
			default:
				_, err = tx.Exec(ctx, `insert into shop.orders (id) values ($1)`, id)
			}
			return "", err
		}, workflow.Tries(2))
	})
	b.launch(t)
	limits := map[string]string{
		"Timing.Statement": "a statement may take 5s", "Timing.IdleInTransaction": "may be idle for 5s",
		"Timing.Transaction": "may last 20s", "the first write": "may last 20s", "step of the SDK": "a statement may take 5s",
	}
	for id := range limits {
		b.enqueue(t, "shop.order", id)
	}
	for id, limit := range limits {
		b.observer.AwaitStatus(t, "ERROR", id)
		tries := "2"
		if id == "step of the SDK" {
			tries = "1"
		}
		require.Equal(t, tries, b.runs(t, id), id)
		handle, err := retrieve(b, id)
		require.NoError(t, err)
		_, err = handle.GetResult()
		require.ErrorContains(t, err, limit)
		require.ErrorContains(t, err, "TIMING")
		require.Empty(t, b.tripped(id), id)
	}
}
