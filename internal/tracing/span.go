// Package tracing makes the OpenTelemetry spans of workflows. It uses only OpenTelemetry's API, so
// nothing is recorded until the application installs a tracer provider.
//
// A span is exported when it ends, and a worker that is killed never ends its open spans. Their
// children would be cut off from the trace. So an open span is never a parent here: each request,
// run and step first gets a mark, a span that ends at once, and everything else nests under that.
package tracing

import (
	"context"
	"reflect"
	"time"

	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/propagation"
	"go.opentelemetry.io/otel/trace"
)

// Scope is the name of the tracer.
const Scope = "github.com/kesita/platform/coordination"

const (
	workflowKey = attribute.Key("kesita.workflow_id")
	stepKey     = attribute.Key("kesita.step")
)

// Global returns the process's tracer provider, or nil if the application has installed none.
// OpenTelemetry has no function that tells. If its types were renamed, each run would cost one
// needless statement.
func Global() trace.TracerProvider {
	provider := otel.GetTracerProvider()
	if name := reflect.TypeOf(provider).String(); name == "*global.tracerProvider" || name == "noop.TracerProvider" {
		return nil
	}
	return provider
}

// Carrier returns the span of ctx as it is stored with a workflow: the W3C fields traceparent and
// tracestate. It returns nil if ctx has no span.
func Carrier(ctx context.Context) map[string]string {
	if !trace.SpanContextFromContext(ctx).IsValid() {
		return nil
	}
	fields := propagation.MapCarrier{}
	propagation.TraceContext{}.Inject(ctx, fields)
	return fields
}

// Span is an open span together with its mark. Attributes and events go to the open span, and
// children to the mark. A nil *Span stands for work that is not traced, and the methods that are
// declared in this package accept it.
type Span struct {
	trace.Span
	mark   trace.SpanContext
	tracer trace.Tracer
	// attrs are repeated on the spans that Record makes.
	attrs []attribute.KeyValue
	// class names the kind of an error, in place of its text.
	class func(error) string
}

// open makes the mark "begin <subject>" under parent, and opens the span name under the mark. It
// takes no context, because a provider's span may keep that alive.
func open(tracer trace.Tracer, parent trace.SpanContext, subject, name string, kind trace.SpanKind, attrs ...attribute.KeyValue) *Span {
	ctx, mark := tracer.Start(trace.ContextWithSpanContext(context.Background(), parent), "begin "+subject, trace.WithAttributes(attrs...))
	mark.End()
	_, span := tracer.Start(ctx, name, trace.WithSpanKind(kind), trace.WithAttributes(attrs...))
	return &Span{Span: span, mark: mark.SpanContext(), tracer: tracer, attrs: attrs}
}

// From returns the Span of ctx, or nil.
func From(ctx context.Context) *Span {
	s, _ := trace.SpanFromContext(ctx).(*Span)
	return s
}

// SpanContext implements trace.Span.
func (s *Span) SpanContext() trace.SpanContext { return s.mark }

// Context returns ctx with s as its span.
func (s *Span) Context(ctx context.Context) context.Context {
	if s == nil {
		return ctx
	}
	return trace.ContextWithSpan(ctx, s)
}

// Carrier returns the trace context for a workflow that is submitted under s, or nil.
func (s *Span) Carrier() map[string]string { return Carrier(s.Context(context.Background())) }

// Record adds a span under s for something that has just ended.
func (s *Span) Record(name string, began time.Time, err error, attrs ...attribute.KeyValue) {
	if s == nil {
		return
	}
	_, span := s.tracer.Start(s.Context(context.Background()), name,
		trace.WithTimestamp(began), trace.WithAttributes(s.attrs...), trace.WithAttributes(attrs...))
	end(span, s.class(err))
}

// Finish ends s.
func (s *Span) Finish(err error) {
	if s != nil {
		end(s.Span, s.class(err))
	}
}

// end ends a span, which has failed unless class is empty. Only an error's class is recorded, because its text may contain a
// service's data.
func end(span trace.Span, class string) {
	if class != "" {
		span.SetStatus(codes.Error, class)
	}
	span.End()
}
