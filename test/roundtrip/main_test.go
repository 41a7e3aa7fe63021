// Package roundtrip_test takes each workflow API and each bundled service from submission to result, with a real PostgreSQL and real
// workers in production's timing. It shows in a few seconds that the parts fit together. Their own packages test the details.
package roundtrip_test

import (
	"context"
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/worker/app"
	"github.com/kesita/platform/worker/corpus"
	"github.com/kesita/platform/worker/document/confine"
	"github.com/kesita/platform/worker/product"
)

// serviceVariable makes this test binary run as a worker of the named application. That saves linking a program for each service.
const serviceVariable = "ROUNDTRIP_SERVICE"

func TestMain(m *testing.M) {
	if confine.IsChild(os.Args[1:]) { // a corpus worker parses documents in a child process
		os.Exit(confine.Serve(os.Stdin, os.Stdout))
	}
	for _, service := range []app.Service{shop(), product.Service(), corpus.Service()} {
		if os.Getenv(serviceVariable) == service.Application {
			os.Exit(app.Main(context.Background(), service, os.Args[1:], os.Environ(), os.Stdout, os.Stderr))
		}
	}
	os.Exit(harness.Main(m))
}

// startWorker starts a worker process of the application, and returns it with its executor's ID once it is ready.
func startWorker(t *testing.T, application, databaseURL string, environ ...string) (w *harness.Worker, executor string) {
	t.Helper()
	self, err := os.Executable()
	require.NoError(t, err)
	w = harness.StartBinary(t, self, append([]string{
		serviceVariable + "=" + application, "DATABASE_URL=" + databaseURL, "HTTP_ADDRESS=127.0.0.1:0",
	}, environ...))
	executor = w.AwaitReady(t)
	return w, executor
}
