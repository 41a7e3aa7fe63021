package workflow

import (
	"context"
	"fmt"
	"log/slog"
	"runtime"
	"slices"
	"strings"

	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/coordination/internal/errortext"
	"github.com/kesita/platform/coordination/internal/runfence"
)

// stackDepth is how many functions of a panic's stack are logged.
const stackDepth = 12

// longestPanic is how much of the text of a runtime error is logged.
const longestPanic = 500

// catch runs fn, and ends the run of ctx if fn panics. An uncaught panic would end the process and
// print its value, which may be an input or a document.
func catch[R any](ctx context.Context, h *Host, attrs []slog.Attr, fn func() (R, error)) (out R, err error) {
	defer func() {
		if value := recover(); value != nil {
			functions := stack()
			if err = sdkCallThatPanicked(runOf(ctx), functions); err == nil {
				err = h.endAtPanic(ctx, panicFailure(attrs, value, functions), append(slices.Clone(attrs), slog.String("panic", describe(value)), slog.Any("stack", functions)))
			}
		}
	}()
	return fn()
}

// endAtPanic ends the run of ctx, with any transaction that the panic has left open. A run that had
// ended before keeps its reason, because its workflow may have another claim by now.
func (h *Host) endAtPanic(ctx context.Context, cause *Failure, attrs []slog.Attr) error {
	if h.config.Panicked == nil {
		return h.endProcess(ctx, event.Panicked, nil, attrs...)
	}
	h.config.Log.Warn(ctx, event.Workflow, event.Panicked, attrs...)
	r := runOf(ctx)
	if r.aborted() == nil {
		r.panicked.Store(cause)
		_ = r.abortOn(errPanicked)
	}
	if r.fence != nil {
		r.fence.End()
	}
	return errPanicked
}

// payForPanic takes an attempt from the workflow if its run has panicked, so one that always panics
// ends in quarantine. If that fails, recovery.Claims does it later.
func (r *run) payForPanic() {
	cause := r.panicked.Load()
	if cause == nil {
		return
	}
	r.notePanic(cause)
	if r.host.config.Panicked(r.sdk, r.WorkflowID) {
		_ = r.abortOn(errReplaced) // the next claim owes nothing for this run
	}
}

// notePanic records a panic for the operator's commands. If that fails for each of its panics, the
// workflow is protected in quarantine like one that has crashed its workers.
func (r *run) notePanic(cause *Failure) {
	config := r.host.config
	if config.Failed == nil {
		return
	}
	ctx, cancel := context.WithTimeout(runfence.Detach(context.WithoutCancel(r.sdk)), config.Timing.Statement)
	defer cancel()
	if err := config.Failed(ctx, r.WorkflowID, -1, cause.Step, cause.Fault); err != nil {
		config.Log.Warn(ctx, event.Coordination, event.ObservationFailed, event.Fault(err))
	}
}

// panicFailure describes a panic with a part of what is logged about it. The SQL function
// has_only_panicked recognises the beginning of the fault.
func panicFailure(attrs []slog.Attr, value any, functions []string) *Failure {
	f := &Failure{Fault: "panic: " + errortext.Storable(describe(value))}
	if len(functions) > 0 {
		f.Fault += ", at " + functions[0]
	}
	for _, a := range attrs {
		if a.Key == "step" {
			f.Step = a.Value.String()
		}
	}
	return f
}

// describe returns the message of a runtime error. For any other panic value it returns only the
// type.
func describe(value any) string {
	if own, ok := value.(runtime.Error); ok {
		return shorten(own.Error(), longestPanic)
	}
	return fmt.Sprintf("%T", value)
}

// stack returns the functions on the panicking goroutine's stack, innermost first.
func stack() (functions []string) {
	callers := make([]uintptr, stackDepth)
	const own = 4 // Callers, stack, the deferred function, and the runtime's panic
	frames := runtime.CallersFrames(callers[:runtime.Callers(own, callers)])
	for {
		frame, more := frames.Next()
		if frame.Function != "" && !strings.HasPrefix(frame.Function, "runtime.") {
			functions = append(functions, fmt.Sprintf("%s:%d", frame.Function, frame.Line))
		}
		if !more {
			return functions
		}
	}
}
