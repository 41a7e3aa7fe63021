package metrics_test

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/google/uuid"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	metricsservice "go.opentelemetry.io/proto/otlp/collector/metrics/v1"
	traceservice "go.opentelemetry.io/proto/otlp/collector/trace/v1"
	common "go.opentelemetry.io/proto/otlp/common/v1"
	metricsdata "go.opentelemetry.io/proto/otlp/metrics/v1"
	tracedata "go.opentelemetry.io/proto/otlp/trace/v1"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
	"github.com/kesita/platform/test/harness/leak"
	"github.com/kesita/platform/worker/metrics"
	"github.com/kesita/platform/worker/metrics/otlp"
)

// receiver takes OTLP with the protocol's own services and messages.
type receiver struct {
	t       *testing.T
	mu      sync.Mutex
	spans   map[string][]*tracedata.Span
	metrics map[string]*metricsdata.Metric
}

type traceService struct {
	traceservice.UnimplementedTraceServiceServer
	*receiver
}

func (s traceService) Export(_ context.Context, request *traceservice.ExportTraceServiceRequest) (*traceservice.ExportTraceServiceResponse, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	assert.Empty(s.t, leak.Secrets(request.String()))
	for _, resource := range request.GetResourceSpans() {
		assert.Equal(s.t, fixture.Application, attribute(resource.GetResource().GetAttributes(), "service.name"))
		for _, scope := range resource.GetScopeSpans() {
			for _, span := range scope.GetSpans() {
				s.spans[span.GetName()] = append(s.spans[span.GetName()], span)
			}
		}
	}
	return &traceservice.ExportTraceServiceResponse{}, nil
}

type metricsService struct {
	metricsservice.UnimplementedMetricsServiceServer
	*receiver
}

func (s metricsService) Export(_ context.Context, request *metricsservice.ExportMetricsServiceRequest) (*metricsservice.ExportMetricsServiceResponse, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	assert.Empty(s.t, leak.Secrets(request.String()))
	for _, resource := range request.GetResourceMetrics() {
		for _, scope := range resource.GetScopeMetrics() {
			for _, m := range scope.GetMetrics() {
				s.metrics[m.GetName()] = m
			}
		}
	}
	return &metricsservice.ExportMetricsServiceResponse{}, nil
}

// receive returns a receiver of one protocol that expects a token, and the variables that lead there.
func receive(t *testing.T, protocol string) (*receiver, []string) {
	r, token := &receiver{t: t, spans: map[string][]*tracedata.Span{}, metrics: map[string]*metricsdata.Metric{}}, leak.Secret()
	rpc, mux := grpc.NewServer(), http.NewServeMux()
	traceservice.RegisterTraceServiceServer(rpc, traceService{receiver: r})
	metricsservice.RegisterMetricsServiceServer(rpc, metricsService{receiver: r})
	mux.Handle("POST /v1/traces", overHTTP(t, traceService{receiver: r}.Export))
	mux.Handle("POST /v1/metrics", overHTTP(t, metricsService{receiver: r}.Export))
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, request *http.Request) {
		assert.Equal(t, token, request.Header.Get("Api-Key"))
		map[string]http.Handler{"grpc": rpc, "http/protobuf": mux}[protocol].ServeHTTP(w, request)
	}))
	server.Config.Protocols = &http.Protocols{}
	server.Config.Protocols.SetHTTP1(true)
	server.Config.Protocols.SetUnencryptedHTTP2(true)
	server.Start()
	t.Cleanup(server.Close)
	return r, []string{"OTEL_EXPORTER_OTLP_ENDPOINT=" + server.URL, "OTEL_EXPORTER_OTLP_PROTOCOL=" + protocol, "OTEL_EXPORTER_OTLP_HEADERS=api-key=" + token}
}

func overHTTP[Request, Response any](t *testing.T, export func(context.Context, *Request) (Response, error)) http.HandlerFunc {
	return func(_ http.ResponseWriter, r *http.Request) {
		request := new(Request)
		body, err := io.ReadAll(r.Body)
		assert.NoError(t, err)
		assert.NoError(t, proto.Unmarshal(body, any(request).(proto.Message)))
		_, _ = export(r.Context(), request)
	}
}

// attribute is a text, or the texts of a list run together.
func attribute(list []*common.KeyValue, key string) string {
	var text strings.Builder
	for _, pair := range list {
		if pair.GetKey() == key {
			for _, value := range append(pair.GetValue().GetArrayValue().GetValues(), pair.GetValue()) {
				text.WriteString(value.GetStringValue())
			}
		}
	}
	return text.String()
}

func TestScanTakeoverAndStepAreExportedWithTheWorkflowsIDAndWithoutItsData(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	o, release := harness.Watch(t, d), hold(t, d)
	harness.Submit(t, d, "orders", "shop.order", "waits")
	first := start(t, d)
	lost := first.AwaitReady(t)
	o.Await(t, "1", `select count(*) from dbos.operation_outputs where workflow_uuid = 'waits'`)
	first.Kill(t)
	release()
	d.Expire(t, uuid.MustParse(lost))
	harness.Submit(t, d, "orders", "shop.order", "fails")
	r, variables := receive(t, "grpc")
	second := start(t, d, variables...)
	second.AwaitReady(t)
	second.AwaitLine(t, "executor_recovery", "peer_expired")
	o.AwaitStatus(t, "SUCCESS", "waits")
	o.AwaitStatus(t, "ERROR", "fails")
	served := scrape(t, urlOf(t, second))
	second.MustStopCleanly(t)

	r.mu.Lock()
	defer r.mu.Unlock()
	for name := range served {
		require.Contains(t, r.metrics, name)
	}
	var steps, takeovers []string
	var scans [][]byte
	for _, s := range slices.Concat(r.spans["step reserve"], r.spans["step ship"]) {
		steps = append(steps, attribute(s.GetAttributes(), "kesita.workflow_id")+" "+attribute(s.GetAttributes(), "kesita.step")+" "+s.GetStatus().GetCode().String())
	}
	require.ElementsMatch(t, []string{"waits ship STATUS_CODE_UNSET", "fails reserve STATUS_CODE_UNSET", "fails ship STATUS_CODE_ERROR"}, steps,
		"the step that was replayed has no span")
	for _, s := range r.spans["scan"] {
		scans = append(scans, s.GetSpanId())
	}
	for _, s := range r.spans["takeover"] {
		require.Contains(t, scans, s.GetParentSpanId())
		takeovers = append(takeovers, attribute(s.GetAttributes(), "kesita.lost_executor_id")+" "+attribute(s.GetAttributes(), "kesita.workflow_ids"))
	}
	require.Contains(t, takeovers, lost+" waits")
}

func TestAWorkerExportsTheRefusedWriteThatEndsIt(t *testing.T) {
	t.Parallel()
	for name, hangs := range map[string]bool{"it stops by itself": false, "its shutdown hangs until the watchdog ends it": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := fixture.Copy(t)
			r, variables := receive(t, "http/protobuf")
			// No periodic export comes to the rescue.
			w := start(t, d, append(variables, "OTEL_BSP_SCHEDULE_DELAY=3600000", "OTEL_METRIC_EXPORT_INTERVAL=3600000")...)
			w.AwaitReady(t)
			if hangs {
				harness.Submit(t, d, "orders", "shop.order", "ignores-its-context")
				await(t, urlOf(t, w), 0, "worker_step_duration_seconds", "ship")
			}
			harness.Submit(t, d, "orders", "shop.order", "refused")
			require.Equal(t, coordination.ExitRestart, w.ExitCode(t))
			r.mu.Lock()
			defer r.mu.Unlock()
			points := r.metrics["kesita_worker_refused_writes_total"].GetSum().GetDataPoints()
			require.Len(t, points, 1)
			require.Equal(t, 1, int(points[0].GetAsDouble()))
			require.True(t, slices.ContainsFunc(r.spans["step ship"], func(s *tracedata.Span) bool {
				return attribute(s.GetAttributes(), "kesita.workflow_id") == "refused" && attribute(s.GetAttributes(), "kesita.step") == "ship"
			}), "the span of the step whose write was refused")
		})
	}
}

// The harness searches the log for the token.
func TestAReceiverThatHangsOrRefusesStopsNoWorkAndIsLoggedWithoutTheToken(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		if r.URL.Path == "/v1/traces" {
			<-r.Context().Done()
		}
		http.Error(w, "unknown key "+r.Header.Get("Api-Key"), http.StatusUnauthorized)
	}))
	t.Cleanup(server.Close)
	d := fixture.Copy(t)
	harness.Submit(t, d, "orders", "shop.order", "a")
	w := start(t, d, "OTEL_EXPORTER_OTLP_ENDPOINT="+server.URL, "OTEL_EXPORTER_OTLP_HEADERS=api-key="+leak.Secret(), "TIMING=0.5",
		"OTEL_EXPORTER_OTLP_TIMEOUT=3600000", "OTEL_BSP_EXPORT_TIMEOUT=3600000", "OTEL_BSP_SCHEDULE_DELAY=10", "OTEL_METRIC_EXPORT_INTERVAL=200")
	w.AwaitReady(t)
	harness.Watch(t, d).AwaitStatus(t, "SUCCESS", "a")
	require.Contains(t, w.AwaitLine(t, "executor_coordination", "export_failed").Text, "401")
	w.MustStopCleanly(t)
	require.LessOrEqual(t, strings.Count(w.Logs(), "export_failed"), strings.Count(w.Logs(), "lease_active")+2, "about once a summary")
}

func TestAWorkerSaysWhyItCannotExport(t *testing.T) {
	t.Parallel()
	const endpoint = "OTEL_EXPORTER_OTLP_ENDPOINT=http://127.0.0.1:1"
	d := fixture.Copy(t)
	for name, value := range map[string]string{
		"OTEL_EXPORTER_OTLP_TRACES_ENDPOINT": "collector:4317", "OTEL_EXPORTER_OTLP_PROTOCOL": "http/json", "OTEL_EXPORTER_OTLP_HEADERS": "Key: " + leak.Secret(),
	} {
		w := start(t, d, endpoint, name+"="+value)
		require.Equal(t, coordination.ExitConfiguration, w.ExitCode(t))
		require.Contains(t, w.Logs(), name)
	}
	require.Contains(t, start(t, d, endpoint, "SHOP_WORKER=plain").AwaitLine(t, "executor_coordination", "export_failed").Text, "otlp.Export")
}

func TestNothingIsExportedUnlessTheVariablesAskForIt(t *testing.T) {
	for _, off := range []string{"OTEL_EXPORTER_OTLP_ENDPOINT=", "OTEL_SDK_DISABLED=true", "OTEL_TRACES_EXPORTER=none OTEL_METRICS_EXPORTER=none"} {
		t.Run(off, func(t *testing.T) {
			r, variables := receive(t, "http/protobuf")
			for _, entry := range append(variables, strings.Fields(off)...) {
				name, value, _ := strings.Cut(entry, "=")
				t.Setenv(name, value)
			}
			trace, stop, err := otlp.Export(t.Context(), metrics.Source{Metrics: metrics.NewWorker("shop"), Timing: fixture.Timing(), Failed: func(error) {}})
			require.NoError(t, err)
			stop()
			require.Nil(t, trace)
			require.Empty(t, r.metrics)
		})
	}
}
