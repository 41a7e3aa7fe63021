package tracing

import (
	"net/http"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/propagation"
	"go.opentelemetry.io/otel/trace"
)

// Route continues the trace of a request's traceparent header in the request's context. The span is
// named after pattern, because the URL may contain a user's data. class names the kind of an error, and must not be nil.
func Route(pattern string, next http.Handler, class func(error) string) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		ctx := propagation.TraceContext{}.Extract(r.Context(), propagation.HeaderCarrier(r.Header))
		if provider := Global(); provider != nil {
			s := open(provider.Tracer(Scope), trace.SpanContextFromContext(ctx), pattern, pattern, trace.SpanKindServer, attribute.String("kesita.route", pattern))
			s.class = class
			defer s.Finish(nil)
			ctx = s.Context(ctx)
		}
		next.ServeHTTP(w, r.WithContext(ctx))
	})
}
