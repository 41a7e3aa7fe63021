// Package otlp sends a process's metrics and traces to a receiver of OpenTelemetry. It brings gRPC along, so only programs import it.
// It is meant for services.
package otlp

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"os"
	"regexp"
	"strings"
	"sync"
	"time"

	"github.com/go-logr/logr"
	"github.com/google/uuid"
	bridge "go.opentelemetry.io/contrib/bridges/prometheus"
	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/exporters/otlp/otlpmetric/otlpmetricgrpc"
	"go.opentelemetry.io/otel/exporters/otlp/otlpmetric/otlpmetrichttp"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracegrpc"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracehttp"
	"go.opentelemetry.io/otel/sdk/metric"
	"go.opentelemetry.io/otel/sdk/resource"
	"go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/trace/noop"

	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/internal/tracing"
	"github.com/kesita/platform/worker/metrics"
)

// The protocols.
const (
	overGRPC = "grpc"
	overHTTP = "http/protobuf"
)

// Export is a metrics.Exporter that the OTEL_ variables of the process configure. Unless they name an endpoint or the exporter otlp
// it does nothing. It sends in the background: a receiver that is away delays no work.
//
// It installs its tracer provider as the global one, so the application's own spans are sent too. If the application has installed a
// provider before, all spans go to that one instead.
func Export(ctx context.Context, source metrics.Source) (event.Observer, func(), error) {
	forMetrics, metricsErr := protocol("METRICS")
	forTraces, tracesErr := protocol("TRACES")
	if err := cmp.Or(metricsErr, tracesErr); err != nil || forMetrics+forTraces == "" {
		return nil, func() {}, err
	}
	// OpenTelemetry has one of each for the process. Its own log is no JSON, and prints a header that it cannot read.
	otel.SetLogger(logr.Discard())
	otel.SetErrorHandler(seldom(source))
	self, err := resource.New(ctx, resource.WithAttributes(attribute.String("service.name", source.Name),
		attribute.String("service.version", source.Version), attribute.String("service.instance.id", uuid.NewString())),
		resource.WithHost(), resource.WithFromEnv())
	if err != nil {
		return nil, nil, fmt.Errorf("read OTEL_RESOURCE_ATTRIBUTES: %w", err)
	}
	e := &export{source: source, self: self}
	if err := errors.Join(e.sendMetrics(ctx, forMetrics), e.sendTraces(ctx, forTraces)); err != nil {
		e.stop()
		return nil, nil, fmt.Errorf("start otlp export: %w", err)
	}
	return e.trace, e.stop, nil
}

// protocol returns how METRICS or TRACES are sent, and "" when they are not. The exporters read all other variables themselves, but
// pass over one that is wrong: they would send to localhost, or without the token.
func protocol(signal string) (string, error) {
	setting := func(suffix string) (name, value string) {
		if name = "OTEL_EXPORTER_OTLP_" + signal + suffix; os.Getenv(name) == "" {
			name = "OTEL_EXPORTER_OTLP" + suffix
		}
		return name, strings.TrimSpace(os.Getenv(name))
	}
	name, endpoint := setting("_ENDPOINT")
	exporters := strings.ToLower(os.Getenv("OTEL_" + signal + "_EXPORTER"))
	wanted := strings.Contains(exporters, "otlp") || exporters == "" && endpoint != ""
	if !wanted || strings.EqualFold(os.Getenv("OTEL_SDK_DISABLED"), "true") {
		return "", nil
	}
	if u, err := url.Parse(endpoint); endpoint != "" && (err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https") {
		return "", fmt.Errorf("%s is no URL; write http://HOST:PORT or https://HOST", name)
	}
	if name, headers := setting("_HEADERS"); headers != "" && !headerList.MatchString(headers) {
		return "", fmt.Errorf("%s cannot be read; write NAME=VALUE,NAME=VALUE", name)
	}
	name, chosen := setting("_PROTOCOL")
	if chosen = cmp.Or(chosen, overHTTP); chosen != overHTTP && chosen != overGRPC {
		return "", fmt.Errorf("%s is not supported; write %s or %s", name, overHTTP, overGRPC)
	}
	return chosen, nil
}

var headerList = regexp.MustCompile(`^(\s*[\w.-]+\s*=[^,]*(,|$))+$`)

// answer is the text of a receiver's refusal, over HTTP and gRPC. It may quote the token.
var answer = regexp.MustCompile(`(?s)(?: \(?body:|(Unauthenticated|PermissionDenied) desc).*`)

// seldom keeps a receiver that is away from filling the log.
func seldom(source metrics.Source) otel.ErrorHandlerFunc {
	var mu sync.Mutex
	var told time.Time
	return func(err error) {
		mu.Lock()
		defer mu.Unlock()
		if time.Since(told) >= source.Timing.Summary {
			told = time.Now()
			source.Failed(errors.New(answer.ReplaceAllString(err.Error(), "$1")))
		}
	}
}

// export is what runs after Export.
type export struct {
	source    metrics.Source
	self      *resource.Resource
	trace     event.Observer
	shutdowns []func(context.Context) error
}

func (e *export) sendMetrics(ctx context.Context, protocol string) (err error) {
	var exporter metric.Exporter
	switch protocol {
	case overGRPC:
		exporter, err = otlpmetricgrpc.New(ctx)
	case overHTTP:
		exporter, err = otlpmetrichttp.New(ctx)
	}
	if err != nil || exporter == nil {
		return err
	}
	reader := metric.NewPeriodicReader(exporter, metric.WithProducer(bridge.NewMetricProducer(bridge.WithGatherer(e.source.Metrics))))
	provider := metric.NewMeterProvider(metric.WithReader(reader), metric.WithResource(e.self))
	e.manage(provider.ForceFlush, provider.Shutdown)
	return nil
}

func (e *export) sendTraces(ctx context.Context, protocol string) (err error) {
	if own := tracing.Global(); own != nil && protocol != "" {
		e.trace = spans(own.Tracer(tracing.Scope))
		return nil
	}
	var exporter trace.SpanExporter
	switch protocol {
	case overGRPC:
		exporter, err = otlptracegrpc.New(ctx)
	case overHTTP:
		exporter, err = otlptracehttp.New(ctx)
	}
	if err != nil || exporter == nil {
		return err
	}
	provider := trace.NewTracerProvider(trace.WithBatcher(exporter), trace.WithResource(e.self))
	otel.SetTracerProvider(provider)
	e.trace = spans(provider.Tracer(tracing.Scope))
	e.manage(provider.ForceFlush, func(ctx context.Context) error {
		if tracing.Global() == provider { // a later Export would take it for the application's
			otel.SetTracerProvider(noop.NewTracerProvider())
		}
		return provider.Shutdown(ctx)
	})
	return nil
}

// manage calls a provider's shutdown in stop, and its flush if stop comes late after the watchdog
// has tripped.
func (e *export) manage(flush, shutdown func(context.Context) error) {
	running, stopping := context.WithCancel(context.Background())
	go e.flushIfLate(running, flush)
	e.shutdowns = append(e.shutdowns, func(ctx context.Context) error {
		stopping()
		return shutdown(ctx)
	})
}

// flushIfLate flushes after each fifth of the time between the watchdog's trip and the forced exit,
// until running ends. A worker whose shutdown does not hang has called stop before the first flush, so
// that a slow receiver gets only one request. The later flushes send the spans of steps that ended late.
func (e *export) flushIfLate(running context.Context, flush func(context.Context) error) {
	select {
	case <-e.source.Ending:
	case <-running.Done():
		return
	}
	const parts = 5
	for range parts - 1 {
		select {
		case <-time.After(e.source.Timing.ForcedExit / parts):
			e.withinForcedExit(func(ctx context.Context) error {
				if err := flush(ctx); running.Err() == nil { // stop cancels a flush of metrics, and sends them itself
					return err
				}
				return nil
			})
		case <-running.Done():
			return
		}
	}
}

func (e *export) stop() {
	var all sync.WaitGroup
	for _, shutdown := range e.shutdowns {
		all.Go(func() { e.withinForcedExit(shutdown) })
	}
	all.Wait()
}

// withinForcedExit gives send at most Timing.ForcedExit, and reports its error.
func (e *export) withinForcedExit(send func(context.Context) error) {
	ctx, cancel := context.WithTimeout(context.Background(), e.source.Timing.ForcedExit)
	defer cancel()
	if err := send(ctx); err != nil {
		otel.Handle(err)
	}
}
