package workflow

import (
	"context"
	"errors"
)

// pollKey is the context key of a function that checks the claim for StopOnCancel. The test kit has
// no time in which a step could be polled, so it calls that function before the step's own.
type pollKey struct{}

// whileClaimed returns a context that also ends when the run has lost its claim. Call stop when the
// step has ended.
func (r *run) whileClaimed(ctx context.Context) (_ context.Context, stop func()) {
	claimed, cancel := context.WithCancelCause(ctx)
	poll := func() {
		// The end of the step must not cancel the query, which would cost its connection.
		if r.fence.Ended() || EndsRun(r.host.config.Store.Holds(r.sdk, r.WorkflowID)) {
			cancel(errTaken)
		}
	}
	if r.rehearsal != nil {
		return context.WithValue(claimed, pollKey{}, poll), func() { cancel(nil) }
	}
	go func() {
		for pause(claimed, r.host.config.Timing.QueuePoll) == nil {
			poll()
		}
	}()
	return claimed, func() { cancel(nil) }
}

// interrupted reports whether whileClaimed has ended ctx.
func interrupted(ctx context.Context) bool {
	return ctx.Err() != nil && errors.Is(context.Cause(ctx), errTaken)
}
