package tracing

import (
	"context"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/propagation"
	"go.opentelemetry.io/otel/trace"
)

// Submit opens the span of a submission, with the provider of the caller's span or else the global
// one. It returns the Carrier to store with the workflow. Without a provider, that is the caller's.
// finish takes the class of the submission's error, or "".
func Submit(ctx context.Context, workflow, id string) (carrier map[string]string, finish func(class string)) {
	provider := Global()
	if caller := trace.SpanFromContext(ctx); caller.IsRecording() {
		provider = caller.TracerProvider()
	}
	if provider == nil {
		return Carrier(ctx), func(string) {}
	}
	ctx, span := provider.Tracer(Scope).Start(ctx, "submit "+workflow,
		trace.WithSpanKind(trace.SpanKindProducer), trace.WithAttributes(workflowKey.String(id)))
	return Carrier(ctx), func(class string) { end(span, class) }
}

// Origin is what the journal knows about a run that begins.
type Origin struct {
	Workflow string
	// Carrier is the one that is stored with the workflow or its nearest ancestor. It may be empty.
	Carrier map[string]string
	// Waited is how long ago the workflow's unfinished wait began, or 0.
	Waited time.Duration
	// Cause says why the workflow was put back into its queue, and is empty unless that is the last
	// thing that happened to it. Requeued is how long ago that was.
	Cause, LostExecutor string
	Requeued            time.Duration
}

// Journal is the part of journal.Journal that Runs needs.
type Journal interface {
	TraceOrigin(ctx context.Context, workflowID string) (Origin, error)
	StoreTrace(ctx context.Context, workflowID string, carrier map[string]string) error
}

// Runs opens the spans of one executor's runs. It traces nothing if it is nil or has no Journal.
type Runs struct {
	// Provider is nil if the global provider is to be used.
	Provider trace.TracerProvider
	Journal  Journal
	Executor string
	// Probe is the ID of the executor's probe, which is not traced.
	Probe string
	// Timeout limits how long a run waits for the journal.
	Timeout time.Duration
	// Class returns what a span records of an error, and "" for nil.
	Class func(error) string
}

// On reports whether there is a provider.
func (r *Runs) On() bool { return r.provider() != nil }

func (r *Runs) provider() trace.TracerProvider {
	switch {
	case r == nil || r.Journal == nil:
		return nil
	case r.Provider != nil:
		return r.Provider
	}
	return Global()
}

// Begin opens the span of a run in its workflow's trace. A workflow without a trace joins that of
// caller or, if caller is zero, begins one. Without a provider, Begin returns nil at once.
//
// An error of the journal must not stop the run. It only splits the trace.
func (r *Runs) Begin(workflowID string, caller trace.SpanContext) (*Span, Origin) {
	provider := r.provider()
	if provider == nil || workflowID == r.Probe {
		return nil, Origin{}
	}
	ctx, cancel := context.WithTimeout(context.Background(), r.Timeout)
	defer cancel()
	origin, err := r.Journal.TraceOrigin(ctx, workflowID)
	stored := trace.SpanContextFromContext(propagation.TraceContext{}.Extract(ctx, propagation.MapCarrier(origin.Carrier)))
	if stored.IsValid() {
		caller = stored
	}
	s := open(provider.Tracer(Scope), caller, origin.Workflow, "run "+origin.Workflow, trace.SpanKindConsumer,
		workflowKey.String(workflowID), attribute.String("kesita.executor_id", r.Executor))
	s.class = r.Class
	if carrier := s.Carrier(); err == nil && !stored.IsValid() && carrier != nil { // the spans of a no-op provider have none
		_ = r.Journal.StoreTrace(ctx, workflowID, carrier)
	}
	if origin.Cause != "" {
		s.Record("requeue", time.Now().Add(-origin.Requeued), nil,
			attribute.String("kesita.cause", origin.Cause), attribute.String("kesita.lost_executor_id", origin.LostExecutor))
	}
	return s, origin
}

// Outcome is how a run ended.
type Outcome string

// The outcomes. A suspended workflow waits or has continued. An interrupted one was cancelled, or is
// left to another run.
const (
	Succeeded   Outcome = "succeeded"
	Failed      Outcome = "failed"
	Suspended   Outcome = "suspended"
	Interrupted Outcome = "interrupted"
)

// FinishRun ends the span of a run. err counts only if the run has Failed.
func (s *Span) FinishRun(outcome Outcome, err error) {
	if s == nil {
		return
	}
	if outcome != Failed {
		err = nil
	}
	s.SetAttributes(attribute.String("kesita.outcome", string(outcome)))
	s.Finish(err)
}

// Step opens the span of a step of the run s.
func (s *Span) Step(name string) *Span {
	if s == nil {
		return nil
	}
	step := open(s.tracer, s.mark, name, "step "+name, trace.SpanKindInternal, append([]attribute.KeyValue{stepKey.String(name)}, s.attrs...)...)
	step.class = s.class
	return step
}

// RecordStep adds the span of a step that is known only once it has ended.
func (s *Span) RecordStep(name string, began time.Time, err error) {
	s.Record("step "+name, began, err, stepKey.String(name))
}
