//go:build nightly

package sdk_test

import (
	"context"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/postgres"
)

// The guards do not disturb the SDK while the database stops and starts again.
func TestTheSDKsChaosTestsPassInAGuardedDatabase(t *testing.T) {
	t.Parallel()
	chaos := compileChaos(t)
	for _, test := range chosen(t, "chaos_tests") {
		t.Run(test, func(t *testing.T) {
			t.Parallel()
			harness.Admit(t)
			server := guarded(t)
			var stops atomic.Int64
			control := httptest.NewServer(switches(server, &stops))
			defer control.Close()
			run(t, chaos, server, test, "KESITA_SDK_SERVER="+control.URL, "KESITA_SDK_FILE="+tool(t), "CHAOS_SEED=1")
			require.Equal(t, 1, requireAsked(t, server))
			require.Equal(t, strings.HasPrefix(test, "TestChaos"), stops.Load() > 0, "the server stops in all but the test of cancellations")
		})
	}
}

// switches stop and start a server for the command that stands in for the SDK's. It stops as a container does: the SDK
// does not retry a write whose connection breaks without a word, as in a crash.
func switches(server *postgres.Server, stops *atomic.Int64) http.Handler {
	handler := http.NewServeMux()
	answer := func(err error, w http.ResponseWriter) {
		if err == nil {
			return
		}
		http.Error(w, err.Error(), http.StatusInternalServerError)
	}
	handler.HandleFunc("POST /start", func(w http.ResponseWriter, r *http.Request) {
		answer(server.StartAgain(context.WithoutCancel(r.Context())), w)
	})
	handler.HandleFunc("POST /stop", func(w http.ResponseWriter, r *http.Request) {
		stops.Add(1)
		answer(server.Stop(context.WithoutCancel(r.Context()), postgres.Fast), w)
	})
	return handler
}

// smaller makes the chaos tests as small as they can be and still see the server stop: ten thousand workflows in a row take
// minutes. And each finds the command that stops and starts its server beside a file that the environment names, where
// the original looks beside its own source: so they run side by side.
func smaller() []change {
	return []change{
		{`numWorkflows := 10000`, `numWorkflows := 2000`, 2},
		{`numWorkflows := 5000`, `numWorkflows := 2000`, 1},
		{`numWorkflows := 30`, `numWorkflows := 6`, 1},
		{`time.Duration(5+rand.Float64()*35) * time.Second`, `time.Duration(4+rand.Float64()*4) * time.Second`, 1},
		{`_, filename, _, ok := runtime.Caller(0)`, `filename, ok := os.LookupEnv("KESITA_SDK_FILE")`, 1},
		{"\t\"runtime\"\n", "", 1},
	}
}

// compileChaos makes a program of the SDK's chaos tests, changed. They know the SDK from outside: they are compiled as if they stood here.
func compileChaos(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	here, err := filepath.Abs("chaos")
	require.NoError(t, err)
	texts := map[string]string{}
	for _, name := range []string{"chaos_test.go", "cancellation_chaos_test.go"} {
		text, err := os.ReadFile(filepath.Join(module(t), "chaos_tests", name))
		require.NoError(t, err)
		texts[name] = string(text)
	}
	for _, c := range smaller() {
		require.Equal(t, c.times, strings.Count(texts["chaos_test.go"], c.old), c.old)
		texts["chaos_test.go"] = strings.ReplaceAll(texts["chaos_test.go"], c.old, c.new)
	}
	places := map[string]string{}
	for name, text := range texts {
		places[filepath.Join(here, name)] = filepath.Join(dir, name)
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	overlay, err := json.Marshal(map[string]any{"Replace": places})
	require.NoError(t, err)
	list, program := filepath.Join(dir, "overlay.json"), filepath.Join(dir, "tests")
	require.NoError(t, os.WriteFile(list, overlay, 0o600))
	command(t, ".", nil, "go", "test", "-c", "-vet=off", "-ldflags=-s", "-overlay", list, "-o", program, "./chaos")
	return program
}

// tool makes a folder as the chaos tests expect it around them, with the source of the command that stops and starts their
// server; the original needs a container engine. It returns the file that they take for their own.
func tool(t *testing.T) string {
	t.Helper()
	root := t.TempDir()
	source, err := os.ReadFile("testdata/main.go")
	require.NoError(t, err)
	for path, text := range map[string]string{"cmd/dbos/main.go": string(source), "go.mod": "module dbos\n", "chaos_tests/it": ""} {
		path = filepath.Join(root, path)
		require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o700))
		require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
	}
	return filepath.Join(root, "chaos_tests", "it")
}
