package metrics_test

import (
	"context"
	"errors"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	model "github.com/prometheus/client_model/go"
	"github.com/prometheus/common/expfmt"
	names "github.com/prometheus/common/model"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination/workflow"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
	"github.com/kesita/platform/worker/app"
	"github.com/kesita/platform/worker/metrics"
	"github.com/kesita/platform/worker/metrics/otlp"
	"github.com/kesita/platform/worker/operator/console"
)

// The test binary is its own worker, which saves linking another.
func TestMain(m *testing.M) {
	shop := os.Getenv("SHOP_WORKER")
	if shop == "dbos" {
		log.Fatal(runPlainShop(context.Background()))
	}
	if exporters, isWorker := map[string][]metrics.Exporter{"exporting": {otlp.Export}, "trips": {otlp.Export}, "plain": nil}[shop]; isWorker {
		service := app.Service{Application: fixture.Application, Version: fixture.Version, Queues: []string{"orders"}, Register: register}
		if shop == "trips" {
			service.Register = registerTrip
		}
		os.Exit(app.Main(context.Background(), service, nil, os.Environ(), os.Stdout, os.Stderr, exporters...))
	}
	os.Exit(harness.Main(m))
}

// register adds a workflow whose second step does what its ID says.
func register(_ context.Context, w *app.Worker) error {
	workflow.Register(w, "shop.order", func(ctx workflow.Context, order harness.Order) (string, error) {
		if _, err := workflow.RunStep(ctx, "reserve", func(context.Context) (string, error) { return order.Note, nil }); err != nil {
			return "", err
		}
		return workflow.RunStep(ctx, "ship", func(ctx context.Context) (_ string, err error) {
			switch {
			case order.ID == "fails":
				err = errors.New(order.Note)
			case order.ID == "refused":
				_, err = w.Pool.Exec(ctx, `set local kesita.executor_id = ''; insert into shop.orders (id) values ('a')`)
			case order.ID == "ignores-its-context":
				select {}
			case strings.HasPrefix(order.ID, "waits"):
				_, err = w.Pool.Exec(ctx, `select pg_advisory_xact_lock_shared(1)`)
			}
			return order.Note, err
		})
	})
	return nil
}

// hold keeps the workflows whose ID begins with waits in their second step.
func hold(t *testing.T, d *fixture.Database) (release func()) {
	conn := d.Connect(t, d.OwnerURL)
	_, err := conn.Exec(t.Context(), `select pg_advisory_lock(1)`)
	require.NoError(t, err)
	return func() { require.NoError(t, conn.Close(t.Context())) }
}

func start(t *testing.T, d *fixture.Database, more ...string) *harness.Worker {
	self, err := os.Executable()
	require.NoError(t, err)
	return harness.StartBinary(t, self, harness.Environment(d, append([]string{"SHOP_WORKER=exporting", "TIMING=production"}, more...)...))
}

func urlOf(t *testing.T, w *harness.Worker) string {
	return "http://" + w.AwaitLine(t, "executor_startup", "not_ready").HTTPAddress
}

// startConsole returns the URL of a console of the shop and of a database that is away. It reads anew for each scrape.
func startConsole(t *testing.T, d *fixture.Database, access console.Access) string {
	c, err := console.Open(t.Context(), console.Options{Every: time.Nanosecond, Access: access, Databases: []console.Database{
		{Service: "shop", URL: d.ReaderURL}, {Service: "away", URL: "postgres://nobody@127.0.0.1:1/away"},
	}})
	require.NoError(t, err)
	server := httptest.NewServer(c.Handler())
	t.Cleanup(func() { server.Close(); c.Close() })
	return server.URL
}

type families map[string]*model.MetricFamily

func get(t *testing.T, url string) *http.Response {
	response, err := (&http.Client{Transport: &http.Transport{DisableKeepAlives: true}}).Get(url + "/metrics")
	require.NoError(t, err)
	t.Cleanup(func() { _ = response.Body.Close() })
	return response
}

func scrape(t *testing.T, url string) families {
	response := get(t, url)
	require.Equal(t, http.StatusOK, response.StatusCode)
	parser := expfmt.NewTextParser(names.LegacyValidation)
	found, err := parser.TextToMetricFamilies(response.Body)
	require.NoError(t, err)
	return found
}

const absent = -1

// value is the whole part of the series that has these label values; of a histogram, its count.
func (f families) value(name string, values ...string) int {
	for _, m := range f["kesita_"+name].GetMetric() {
		lacks := func(value string) bool {
			return !slices.ContainsFunc(m.GetLabel(), func(l *model.LabelPair) bool { return l.GetValue() == value })
		}
		if !slices.ContainsFunc(values, lacks) {
			return int(m.GetGauge().GetValue()+m.GetCounter().GetValue()) + int(m.GetHistogram().GetSampleCount())
		}
	}
	return absent
}

// await returns the first scrape in which a series has at least this value.
func await(t *testing.T, url string, least int, name string, values ...string) (f families) {
	harness.Await(t, name+" has grown", func() bool { f = scrape(t, url); return f.value(name, values...) >= least })
	return f
}
