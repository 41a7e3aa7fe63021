package coordination_test

import (
	"context"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/coordination/monitor"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
)

// The example of the package is a worker that works: it becomes ready, does what was submitted, and stops in order.
func TestTheExampleIsAWorker(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	o := harness.Watch(t, d)
	shipped := make(chan string, 1)
	carrier := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { shipped <- r.Header.Get("Idempotency-Key") }))
	t.Cleanup(carrier.Close)
	ctx, stop := context.WithCancel(t.Context())
	health, ended := monitor.NewHealth(event.New(nil), time.Minute), make(chan error, 1)
	go func() { ended <- work(ctx, health, d.WorkerURL, carrier.URL) }()
	require.NoError(t, submit(ctx, d.APIURL, "a"))
	o.AwaitStatus(t, "SUCCESS", "a")
	require.Equal(t, "a", <-shipped)
	require.NotEmpty(t, o.Order(t, "a"))
	awaitReady(t, health)
	stop()
	require.NoError(t, <-ended)
	require.Equal(t, "released", o.Text(t, `select state from workflow_coordination.executor`))
}

// go test runs only examples that need nothing; these need a database.
func TestTheExamplesOfTheRuntimeRun(t *testing.T) {
	d := fixture.Copy(t)
	o := harness.Watch(t, d)
	shipped := make(chan string, 1)
	carrier := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { shipped <- r.Header.Get("Idempotency-Key") }))
	t.Cleanup(carrier.Close)
	t.Setenv("DATABASE_URL", d.WorkerURL)
	t.Setenv("CARRIER_URL", carrier.URL)
	ExampleRuntime_OpenPool()
	require.NotEmpty(t, o.Order(t, "order-1"))
	ExampleRuntime_Transport()
	require.Equal(t, "order-1", <-shipped)
	ExampleRuntime_Readiness()
	require.Equal(t, "3", o.Text(t, `select count(*) from workflow_coordination.executor where state = 'released'`))
}
