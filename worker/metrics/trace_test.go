package metrics_test

import (
	"context"
	"encoding/hex"
	"errors"
	"log/slog"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dbos-inc/dbos-transact-golang/dbos"
	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"
	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracehttp"
	sdk "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"
	"go.opentelemetry.io/otel/trace"
	"go.opentelemetry.io/otel/trace/noop"
	tracedata "go.opentelemetry.io/proto/otlp/trace/v1"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/coordination/workflow"
	"github.com/kesita/platform/internal/tracing"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
	"github.com/kesita/platform/test/harness/leak"
	"github.com/kesita/platform/test/harness/spans"
	"github.com/kesita/platform/worker/app"
	"github.com/kesita/platform/worker/metrics"
	"github.com/kesita/platform/worker/metrics/otlp"
)

// ship makes a span of the application's own. In the worker that is to be killed, it then never returns.
func ship(ctx context.Context) (string, error) {
	_, span := otel.Tracer("shop").Start(ctx, "call carrier")
	span.End()
	if os.Getenv("SHOP_HANGS") != "" {
		<-ctx.Done()
	}
	return "", ctx.Err()
}

func reserve(context.Context) (string, error) { return "", nil }

// registerTrip adds a workflow with a child and a sleep, and a route that submits it in a transaction.
func registerTrip(ctx context.Context, w *app.Worker) error {
	workflow.Register(w, "pack", func(ctx workflow.Context, note string) (string, error) {
		return workflow.RunStep(ctx, "wrap", func(context.Context) (string, error) { return "", errors.New(note) })
	})
	workflow.Register(w, "trip", func(ctx workflow.Context, note string) (string, error) {
		if _, err := workflow.RunStep(ctx, "reserve", reserve); err != nil {
			return "", err
		}
		if _, err := workflow.Call[string](ctx, workflow.Request{Queue: "orders", Workflow: "pack", Input: note}); workflow.EndsRun(err) {
			return "", err
		}
		if err := workflow.Sleep(ctx, 1500*time.Millisecond); err != nil {
			return "", err
		}
		return workflow.RunStep(ctx, "ship", ship)
	})
	client, err := workflow.OpenClient(ctx, w.Settings.DatabaseURL.Reveal(), fixture.Application, fixture.Version)
	w.Handle("POST /trips", http.HandlerFunc(func(answer http.ResponseWriter, r *http.Request) {
		if pgx.BeginFunc(r.Context(), w.Pool, func(tx pgx.Tx) error {
			return client.Submit(r.Context(), tx, workflow.Request{Queue: "orders", Workflow: "trip", ID: "trip", Input: r.FormValue("note")})
		}) != nil {
			answer.WriteHeader(http.StatusInternalServerError)
		}
	}))
	return err
}

func plainTrip(ctx dbos.Context, _ string) (string, error) {
	if _, err := dbos.RunAsStep(ctx, reserve, dbos.WithStepName("reserve")); err != nil {
		return "", err
	}
	return dbos.RunAsStep(ctx, ship, dbos.WithStepName("ship"))
}

// runPlainShop is a DBOS application with a tracer provider of its own. The process that is to be
// killed starts a workflow without a queue.
func runPlainShop(ctx context.Context) error {
	exporter, err := otlptracehttp.New(ctx)
	if err != nil {
		return err
	}
	otel.SetTracerProvider(sdk.NewTracerProvider(sdk.WithBatcher(exporter)))
	root, err := coordination.NewContext(ctx, dbos.Config{
		AppName: fixture.Application, ApplicationVersion: fixture.Version, DatabaseURL: os.Getenv("DATABASE_URL"), Logger: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		return err
	}
	dbos.RegisterWorkflow(root, plainTrip, dbos.WithWorkflowName("trip"))
	if err := dbos.Launch(root); err != nil {
		return err
	}
	if os.Getenv("SHOP_HANGS") != "" {
		request, span := otel.Tracer("shop").Start(root, "request")
		_, err = dbos.RunWorkflow(dbos.From(root, request), plainTrip, "", dbos.WithWorkflowID("trip"))
		span.End()
	}
	if err == nil {
		<-ctx.Done()
	}
	return err
}

// trace returns the received spans of every trace in which the workflow "trip" appears.
func (r *receiver) trace() (list []spans.Span, byName map[string][]*tracedata.Span) {
	r.mu.Lock()
	defer r.mu.Unlock()
	traces, byName := map[string]bool{}, map[string][]*tracedata.Span{}
	for _, named := range r.spans {
		for _, s := range named {
			if strings.HasPrefix(attribute(s.GetAttributes(), "kesita.workflow_id"), "trip") {
				traces[string(s.GetTraceId())] = true
			}
		}
	}
	for name, named := range r.spans {
		for _, s := range named {
			if traces[string(s.GetTraceId())] {
				byName[name] = append(byName[name], s)
				list = append(list, spans.Span{
					Trace: hex.EncodeToString(s.GetTraceId()), ID: hex.EncodeToString(s.GetSpanId()), Parent: hex.EncodeToString(s.GetParentSpanId()),
					Name: name, Failed: s.GetStatus().GetCode() == tracedata.Status_STATUS_CODE_ERROR,
				})
			}
		}
	}
	return list, byName
}

// killDuringShip starts a worker, kills it in the step "ship", and lets a second one finish the workflow.
func killDuringShip(t *testing.T, shop string, submit func(first *harness.Worker)) (paths []string, byName map[string][]*tracedata.Span) {
	d := fixture.Copy(t)
	o := harness.Watch(t, d)
	r, variables := receive(t, "http/protobuf")
	variables = append(variables, "SHOP_WORKER="+shop, "OTEL_BSP_SCHEDULE_DELAY=10", "OTEL_SERVICE_NAME="+fixture.Application)
	await := func(name string, has func(*tracedata.Span) bool) {
		harness.Await(t, "the span "+name+" has arrived", func() bool { _, byName := r.trace(); return slices.ContainsFunc(byName[name], has) })
	}
	first := start(t, d, append(variables, "SHOP_HANGS=1")...)
	submit(first)
	await("call carrier", func(*tracedata.Span) bool { return true })
	lost := o.Holder(t, "trip")
	first.Kill(t)
	d.Expire(t, uuid.MustParse(lost))
	start(t, d, variables...)
	await("run trip", func(s *tracedata.Span) bool { return attribute(s.GetAttributes(), "kesita.outcome") == "succeeded" })
	o.AwaitStatus(t, "SUCCESS", "trip")

	list, byName := r.trace()
	for _, s := range list {
		require.Equal(t, list[0].Trace, s.Trace, "%s is in the one trace", s.Name)
	}
	require.Len(t, byName["requeue"], 1)
	require.Equal(t, lost, attribute(byName["requeue"][0].GetAttributes(), "kesita.lost_executor_id"))
	require.NotEqual(t, lost, attribute(byName["requeue"][0].GetAttributes(), "kesita.executor_id"))
	return spans.Paths(list), byName
}

// The receiver searches the spans for the note, which is the input and the text of the child's error.
func TestOneConnectedTraceArrivesFromAKilledWorkerAndItsSuccessor(t *testing.T) {
	t.Parallel()
	paths, byName := killDuringShip(t, "trips", func(first *harness.Worker) {
		first.AwaitReady(t)
		answer, err := (&http.Client{Transport: &http.Transport{DisableKeepAlives: true}}).Post(urlOf(t, first)+"/trips?note="+leak.Secret(), "", nil)
		require.NoError(t, err)
		require.NoError(t, answer.Body.Close())
		require.Equal(t, http.StatusOK, answer.StatusCode)
	})
	// A wait takes another run only if it has not ended by then, so the number of runs varies.
	paths = slices.DeleteFunc(paths, func(path string) bool { return strings.HasSuffix(path, "run trip") })
	require.ElementsMatch(t, append(spans.Under("begin POST /trips > submit trip > begin trip",
		"begin reserve > step reserve", "start pack", "begin pack > begin wrap > step wrap!", "begin pack > run pack!", "await pack!", "sleep",
		"begin ship > call carrier", // the killed worker's
		"requeue", "begin ship > call carrier", "begin ship > step ship",
	), "begin POST /trips > POST /trips"), paths)
	sleep := byName["sleep"][0]
	require.GreaterOrEqual(t, time.Duration(sleep.GetEndTimeUnixNano()-sleep.GetStartTimeUnixNano()), 1500*time.Millisecond)
}

func TestAPlainWorkflowsTraceStaysConnectedAcrossAKill(t *testing.T) {
	t.Parallel()
	paths, byName := killDuringShip(t, "dbos", func(*harness.Worker) {})
	require.ElementsMatch(t, append(spans.Under("request > begin trip",
		"step reserve", "begin trip > requeue", "begin trip > call carrier", "begin trip > step ship", "begin trip > run trip",
	), "request > call carrier"), paths)
	require.Equal(t, "reserve", attribute(byName["step reserve"][0].GetAttributes(), "kesita.step"))
	require.Equal(t, "ship", attribute(byName["step ship"][0].GetAttributes(), "kesita.step"))
}

func TestExportInstallsAProviderUnlessTheApplicationHasOne(t *testing.T) {
	r, variables := receive(t, "http/protobuf")
	for _, entry := range variables {
		name, value, _ := strings.Cut(entry, "=")
		t.Setenv(name, value)
	}
	scan := func() trace.TracerProvider {
		observe, stop, err := otlp.Export(t.Context(), metrics.Source{
			Name: fixture.Application, Metrics: metrics.NewWorker("shop"), Timing: fixture.Timing(), Failed: func(error) {},
		})
		require.NoError(t, err)
		defer stop()
		_, end := observe(t.Context(), event.Scan)
		end(nil)
		return tracing.Global()
	}
	require.Nil(t, tracing.Global())
	require.NotNil(t, scan())
	require.Nil(t, tracing.Global(), "after the stop")
	require.Len(t, r.spans["scan"], 1)

	recorder := tracetest.NewSpanRecorder()
	own := sdk.NewTracerProvider(sdk.WithSpanProcessor(recorder))
	otel.SetTracerProvider(own)
	defer otel.SetTracerProvider(noop.NewTracerProvider())
	require.Same(t, own, scan())
	require.Len(t, recorder.Ended(), 1)
	require.Len(t, r.spans["scan"], 1)
}
