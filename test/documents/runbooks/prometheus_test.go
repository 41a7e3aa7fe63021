//go:build integration

package runbooks_test

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/documents/operations"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/worker/operator/console"
)

// repeated holds a value for half an hour, in the notation of promtool.
const repeated = "x30"

// requirePrometheusAlert checks that the rule fires if the metrics stay as the fault has left them.
func requirePrometheusAlert(t *testing.T, alert string, metrics operations.Series) {
	t.Helper()
	operations.Promtool(t, []string{root + "/" + operations.RuleFile}, operations.PromTest{
		Series: metrics,
		Queries: []operations.QueryCheck{{
			At: "6m", Expr: fmt.Sprintf(`group(ALERTS{runbook=%q, alertstate="firing"})`, alert), Samples: []operations.Sample{{Labels: "{}", Value: 1}},
		}},
	})
}

// scrape reads a console and the latest worker of each replica, and repeats each value for half an hour.
func (s *scene) scrape(t *testing.T) operations.Series {
	t.Helper()
	c, err := console.Open(t.Context(), console.Options{Databases: []console.Database{{Service: "shop", URL: s.environment["DATABASE_URL"]}}})
	require.NoError(t, err)
	defer c.Close()
	// A scrape gives up after 5 s, which a busy machine may need. This reading is kept for the scrape.
	c.Read(t.Context())
	server := httptest.NewServer(c.Handler())
	defer server.Close()

	all := operations.Series{}
	addTarget(all, `job="kesita-console", instance="console"`, server.URL)
	latest := map[string]*harness.Worker{}
	for _, w := range s.workers {
		latest[w.name] = w.Worker
	}
	for name, w := range latest {
		url := ""
		if line, listens := w.Find("executor_startup", "not_ready"); listens && w.Running() {
			url = "http://" + line.HTTPAddress
		}
		addTarget(all, fmt.Sprintf(`job="kesita-workers", instance=%q`, name), url)
	}
	return all
}

// addTarget adds the series of one target as Prometheus would store them. The url is empty for a
// process that has exited.
func addTarget(all operations.Series, target, url string) {
	all["up{"+target+"}"] = "0" + repeated
	response, err := http.Get(url + "/metrics")
	if err != nil {
		return
	}
	defer func() { _ = response.Body.Close() }()
	text, err := io.ReadAll(response.Body)
	if err != nil || response.StatusCode != http.StatusOK {
		return
	}
	all["up{"+target+"}"] = "1" + repeated
	for line := range strings.Lines(string(text)) {
		if name, rest, _ := strings.Cut(line, "{"); strings.HasPrefix(name, "kesita_") {
			labels, value, _ := strings.Cut(rest, "} ")
			all[name+"{"+target+", "+labels+"}"] = strings.TrimSpace(value) + repeated
		}
	}
}

// awaitUnservedQueue returns the series of a queue that a worker has not served for more than a
// minute, with its value stretched to production's pace.
func awaitUnservedQueue(t *testing.T, w *harness.Worker) operations.Series {
	t.Helper()
	url, found := "http://"+w.AwaitLine(t, "executor_startup", "not_ready").HTTPAddress, operations.Series{}
	harness.Await(t, "a scrape shows the stall", func() bool {
		all := operations.Series{}
		addTarget(all, `job="kesita-workers", instance="replica-1"`, url)
		for name, values := range all {
			seconds, err := strconv.ParseFloat(strings.TrimSuffix(values, repeated), 64)
			if err == nil && strings.HasPrefix(name, "kesita_worker_queue_unserved_seconds") && haste*seconds > 60 {
				found[name] = fmt.Sprint(haste*seconds, repeated)
			}
		}
		return len(found) > 0
	})
	return found
}
