package coordination_test

import (
	"context"
	"net/http"
	"net/http/httptest"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/coordination/monitor"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
)

// The worker of the package's example becomes ready, runs the submitted workflow, and shuts down
// gracefully.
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

// These examples need a database, so they have no Output and go test does not run them by itself.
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
	ExampleRuntime_HTTPClient()
	require.Equal(t, "order-1", <-shipped)
	ExampleRuntime_Readiness()
	require.Equal(t, "3", o.Text(t, `select count(*) from workflow_coordination.executor where state = 'released'`))
}

// Not parallel, because the example reads the environment and is stopped with a signal.
func TestThePackageExampleRunsUntilASignal(t *testing.T) {
	d := fixture.Copy(t)
	o := harness.Watch(t, d)
	carrier := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	t.Cleanup(carrier.Close)
	t.Setenv("DATABASE_URL", d.WorkerURL)
	t.Setenv("API_DATABASE_URL", d.APIURL)
	t.Setenv("CARRIER_URL", carrier.URL)
	t.Setenv("HTTP_ADDRESS", "127.0.0.1:0")
	ended := make(chan struct{})
	go func() { defer close(ended); Example() }()
	o.AwaitStatus(t, "SUCCESS", "order-1")
	self, err := os.FindProcess(os.Getpid())
	require.NoError(t, err)
	require.NoError(t, self.Signal(os.Interrupt))
	<-ended
	require.Equal(t, "released", o.Text(t, `select state from workflow_coordination.executor order by registered_at desc limit 1`))
}
