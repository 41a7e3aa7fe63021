package coordination_test

import (
	"context"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/coordination/workflow"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
)

// provider is an external system that counts its requests, together with a client that reaches it
// through the runtime's transport.
type provider struct {
	url     string
	hits    atomic.Int64
	connect *http.Transport
}

func newProvider(t *testing.T) *provider {
	t.Helper()
	p := &provider{connect: &http.Transport{}}
	s := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { p.hits.Add(1) }))
	p.url = s.URL
	t.Cleanup(func() { p.connect.CloseIdleConnections(); s.Close() })
	return p
}

// call sends one request. patience is the caller's own timeout, or 0 for none.
func (p *provider) call(ctx context.Context, r *worker, patience time.Duration) error {
	if patience > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, patience)
		defer cancel()
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, p.url, http.NoBody)
	if err != nil {
		return err
	}
	response, err := (&http.Client{Transport: r.Transport(p.connect)}).Do(request)
	if err != nil {
		return err
	}
	return response.Body.Close()
}

// When the lease has ended, nothing is sent and the process exits. The caller gets no error that it
// could mistake for the provider's.
func TestNothingIsSentAfterTheLeaseIsLost(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	p := newProvider(t)
	r := launch(t, config(d, quickExit), func(*worker) {})
	require.NoError(t, p.call(t.Context(), r, 0))
	require.EqualValues(t, 1, p.hits.Load())
	expire(t, d, r)
	answered := make(chan error, 1)
	go func() { answered <- p.call(context.Background(), r, time.Millisecond) }()
	<-r.Verdict()
	r.awaitExit(t)
	require.Empty(t, answered, "no answer before the process is gone, its own deadline or not")
	require.Error(t, r.stop(t.Context()))
	require.ErrorIs(t, <-answered, context.Canceled)
	require.EqualValues(t, 1, p.hits.Load())
}

// In an outage the step waits, even past its request's deadline, and the provider is neither
// contacted nor blamed. When the database is back, the request is sent once.
func TestARequestWaitsForTheDatabaseAndIsThenSent(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	o := harness.Watch(t, d)
	p := newProvider(t)
	r, network := between(t, d, pace(quickRenewals), func(r *worker) {
		workflow.Register(r, "shop.order", func(ctx workflow.Context, in harness.Order) (string, error) {
			id := in.ID
			return workflow.RunStep(ctx, "call", func(ctx context.Context) (string, error) { return id, p.call(ctx, r, 0) })
		})
	})
	network.Cut()
	sent := make(chan error, 2)
	go func() { sent <- p.call(context.Background(), r, 0) }()
	impatient := make(chan error, 1)
	go func() { impatient <- p.call(context.Background(), r, time.Millisecond) }()
	failed := r.log.count(event.Coordination, event.RenewalFailed)
	harness.Await(t, "a renewal failed", func() bool { return r.log.count(event.Coordination, event.RenewalFailed) > failed })
	require.Empty(t, sent)
	require.Empty(t, impatient)
	require.Zero(t, p.hits.Load())
	network.Heal()
	require.NoError(t, <-sent)
	require.ErrorIs(t, <-impatient, context.DeadlineExceeded, "only now, and nothing was sent")
	require.EqualValues(t, 1, p.hits.Load())
	harness.Submit(t, d, orders, "shop.order", "a")
	o.AwaitStatus(t, "SUCCESS", "a")
	require.EqualValues(t, 2, p.hits.Load())
	require.False(t, r.condemned())
	require.NoError(t, r.stop(t.Context()))
}

// If less than Timing.OutboundMinimum of the lease is left, a request waits for the next renewal.
func TestARequestWaitsUntilEnoughOfTheLeaseIsLeft(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	o := harness.Watch(t, d)
	p := newProvider(t)
	r := launch(t, config(d, quickRenewals), func(*worker) {})
	left := func() string {
		return o.Text(t, `select expires_at - clock_timestamp() >= $2 * interval '1 ms' from workflow_coordination.executor where executor_id = $1`,
			r.ExecutorID(), pace().OutboundMinimum().Milliseconds())
	}
	require.Equal(t, "true", left())
	o.Exec(t, `update workflow_coordination.executor set expires_at = clock_timestamp() + $2 * interval '1 ms' where executor_id = $1`,
		r.ExecutorID(), pace().OutboundMinimum().Milliseconds()-1)
	require.Equal(t, "false", left())
	require.NoError(t, p.call(t.Context(), r, 0))
	require.Equal(t, "true", left(), "it was sent after the renewal")
	require.EqualValues(t, 1, p.hits.Load())
	require.NoError(t, r.stop(t.Context()))
}

// The wait ends with the step's context, so a shutdown during an outage does not hang on a request.
func TestACancelledRequestDoesNotWait(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	p := newProvider(t)
	r, network := between(t, d, pace(), func(*worker) {})
	network.Cut()
	ctx, cancel := context.WithCancel(t.Context())
	answered := make(chan error, 1)
	go func() { answered <- p.call(ctx, r, 0) }()
	cancel()
	require.ErrorIs(t, <-answered, context.Canceled)
	budget, end := context.WithTimeoutCause(t.Context(), time.Millisecond, workflow.ErrStepBudget)
	defer end()
	require.ErrorIs(t, p.call(budget, r, 0), context.DeadlineExceeded)
	require.Zero(t, p.hits.Load())
	network.Heal()
	require.NoError(t, r.stop(t.Context()))
}
