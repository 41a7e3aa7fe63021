package workflow

import (
	"context"
	"fmt"
	"log/slog"
	"runtime"
	"slices"
	"strings"

	"github.com/kesita/platform/coordination/event"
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
				err = h.endAtPanic(ctx, append(slices.Clone(attrs), slog.String("panic", describe(value)), slog.Any("stack", functions)))
			}
		}
	}()
	return fn()
}

// endAtPanic ends the run of ctx, with any transaction that the panic has left open. A run that had
// ended before keeps its reason, because its workflow may have another claim by now.
func (h *Host) endAtPanic(ctx context.Context, attrs []slog.Attr) error {
	if h.config.Panicked == nil {
		return h.endProcess(ctx, event.Panicked, nil, attrs...)
	}
	h.config.Log.Warn(ctx, event.Workflow, event.Panicked, attrs...)
	r := runOf(ctx)
	if r.aborted() == nil {
		r.panicked.Store(true)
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
	if r.panicked.Load() && r.host.config.Panicked(r.sdk, r.WorkflowID) {
		_ = r.abortOn(errReplaced) // the next claim owes nothing for this run
	}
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
