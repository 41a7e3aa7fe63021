package metrics_test

import (
	"context"
	"fmt"
	"log/slog"
	"net/http/httptest"
	"os/exec"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/coordination/pgerr"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
	"github.com/kesita/platform/worker/metrics"
)

func TestAWorkerServesItsOwnMetricsAlsoDuringAnOutage(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	network, through := harness.Between(t, d.WorkerURL)
	hold(t, d)
	harness.Submit(t, d, "orders", "shop.order", "ends", "fails", "waits")
	w := start(t, d, "DATABASE_URL="+through, "TIMING=0.4", "BUSINESS_CONNECTIONS=7", "JOURNAL_CONNECTIONS=9")
	executor, url := w.AwaitReady(t), urlOf(t, w)
	o := harness.Watch(t, d)
	o.AwaitStatus(t, "SUCCESS", "ends")
	o.AwaitStatus(t, "ERROR", "fails")
	o.Await(t, "1", `select count(*) from dbos.operation_outputs where workflow_uuid = 'waits'`)
	await(t, url, 1, "worker_pool_used_connections", "business")
	await(t, url, 1, "worker_probe_duration_seconds", "ok")
	f := await(t, url, 1, "worker_renewals_total", "ok")
	require.Equal(t, 1, f.value("worker_info", fixture.Application, fixture.Version, executor))
	require.Equal(t, 3, f.value("worker_step_duration_seconds", "reserve", "ok"))
	require.Equal(t, 1, f.value("worker_step_duration_seconds", "ship", "ok"))
	require.Equal(t, 1, f.value("worker_step_duration_seconds", "ship", "failed"))
	require.Equal(t, 1, f.value("worker_running_workflows"))
	require.Equal(t, 7, f.value("worker_pool_max_connections", "business"))
	require.Equal(t, 9, f.value("worker_pool_max_connections", "journal"))

	network.Cut()
	failed := f.value("worker_renewals_total", "failed")
	harness.Await(t, "a lease of 30 s has missed a renewal after 4 s", func() bool { // the watchdog leaves little time for a second one
		f = scrape(t, url)
		return f.value("worker_renewals_total", "failed") > failed && f.value("worker_lease_left_seconds") < 27
	})
	require.Positive(t, f.value("worker_lease_left_seconds"))
	await(t, url, 1, "worker_database_failures")
}

func serve(t *testing.T) (*metrics.Worker, string) {
	w := metrics.NewWorker(fixture.Application)
	server := httptest.NewServer(metrics.Handler(w))
	t.Cleanup(server.Close)
	return w, server.URL
}

func TestOnlyAWriteThatTheFenceRefusedIsCountedAsOne(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	w, url := serve(t)
	r, err := coordination.Open(t.Context(), coordination.Config{
		Application: fixture.Application, Version: fixture.Version, DatabaseURL: d.WorkerURL, Observer: w.Observe, Exit: func(int) {},
	})
	require.NoError(t, err)
	defer func() { _ = r.Shutdown(t.Context()) }()
	pool, err := r.OpenPool(t.Context(), d.WorkerURL, 2)
	require.NoError(t, err)
	_, err = pool.Exec(t.Context(), `insert into shop.orders (id) values (null)`)
	require.Error(t, err)
	d.Expire(t, r.ExecutorID())
	_, err = pool.Exec(t.Context(), `select workflow_coordination.check_lease($1)`, r.ExecutorID())
	require.Equal(t, pgerr.Fenced, pgerr.Of(err))
	require.Zero(t, scrape(t, url).value("worker_refused_writes_total"))
	_, err = pool.Exec(t.Context(), `insert into shop.orders (id) values ('late')`)
	require.Equal(t, pgerr.Fenced, pgerr.Of(err))
	require.Equal(t, 1, scrape(t, url).value("worker_refused_writes_total"))
}

func TestStepsWithEverNewNamesMakeABoundedNumberOfSeries(t *testing.T) {
	t.Parallel()
	w, url := serve(t)
	steps := []string{"\xff", strings.Repeat("x", 10_000), "\"}\n"}
	for i := range 1000 {
		steps = append(steps, fmt.Sprint("page ", i))
	}
	for _, name := range append(steps, "page 0") {
		_, end := w.Observe(t.Context(), event.Step, slog.String("step", name))
		end(nil)
	}
	f := scrape(t, url)
	require.Len(t, f["kesita_worker_step_duration_seconds"].GetMetric(), 3*(metrics.MaxValues+1))
	require.Equal(t, len(steps)-metrics.MaxValues, f.value("worker_step_duration_seconds", metrics.Other, "ok"))
	require.Equal(t, absent, f.value("worker_step_duration_seconds", steps[1]))
	require.Equal(t, 2, f.value("worker_step_duration_seconds", "page 0", "ok"))
}

// rate() misses the increase with which a series appears.
func TestCounters_ExistAtZeroBeforeTheirFirstEvent(t *testing.T) {
	t.Parallel()
	w, url := serve(t)
	w.Observe(t.Context(), event.Step, slog.String("step", "ship"))
	f := scrape(t, url)
	for _, outcome := range []string{"ok", "failed", "interrupted"} {
		require.Zero(t, f.value("worker_step_duration_seconds", "ship", outcome), outcome)
		require.Zero(t, f.value("worker_probe_duration_seconds", outcome), outcome)
		require.Zero(t, f.value("worker_renewals_total", outcome), outcome)
	}
}

func TestAStepThatAStopInterruptsHasNotFailed(t *testing.T) {
	t.Parallel()
	w, url := serve(t)
	ctx, stop := context.WithCancel(t.Context())
	_, end := w.Observe(ctx, event.Step, slog.String("step", "ship"))
	stop()
	end(ctx.Err())
	f := scrape(t, url)
	require.Equal(t, 1, f.value("worker_step_duration_seconds", "interrupted"))
	require.Zero(t, f.value("worker_step_duration_seconds", "failed"))
}

func TestOnlyAProgramThatExportsLinksTheExporters(t *testing.T) {
	t.Parallel()
	const exporters = `opentelemetry\.io/(otel/sdk|otel/exporters|proto|contrib)|grpc`
	for room, forbidden := range map[string]string{"../../coordination/...": "prometheus|" + exporters, "../app": exporters} {
		imported, err := exec.Command("go", "list", "-deps", room).Output()
		require.NoError(t, err)
		require.NotRegexp(t, forbidden, string(imported), room)
	}
}

func TestWorker_ShrinksOnlyItsDefaultPoolsOnASmallServer(t *testing.T) {
	t.Parallel()
	for set, want := range map[string]struct{ business, journal int }{
		"BUSINESS_CONNECTIONS=10": {10, 8},
		"JOURNAL_CONNECTIONS=20":  {4, 20},
	} {
		d := fixture.Copy(t)
		d.Exec(t, d.AdminURL, `alter database `+d.Name+` connection limit 35`)
		w := start(t, d, "BUSINESS_CONNECTIONS=", "JOURNAL_CONNECTIONS=", set)
		w.AwaitReady(t)
		f := scrape(t, urlOf(t, w))
		require.Equal(t, want.business, f.value("worker_pool_max_connections", "business"), set)
		require.Equal(t, want.journal, f.value("worker_pool_max_connections", "journal"), set)
	}
}

func TestWorker_SaysHowManyConnectionsItNeeds(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	d.Exec(t, d.AdminURL, `alter database `+d.Name+` connection limit 10`)
	w := start(t, d)
	require.Equal(t, 78, w.ExitCode(t))
	require.Contains(t, w.Logs(), "needs at least 11 connections")
}
