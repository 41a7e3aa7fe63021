package workflow

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/kesita/platform/coordination/journal"
)

// Rehearsal describes to package workflowtest one run of a workflow without the SDK, and applications do not need it.
type Rehearsal struct {
	WorkflowID, Name string
	Input            json.RawMessage
	// Clock is the simulated time. The pauses between the tries of a step advance it.
	Clock *time.Time
	// Try is called for each try of a step that has no checkpoint. It returns the step's result or
	// error, which it may get by calling body. Returning journal.ErrTaken simulates a crash: the
	// run ends, and nothing is recorded.
	Try func(step string, body func() (any, error)) (any, error)
	// Fail fails the test with this message.
	Fail func(why string)
	// Queues are the sorted names of the queues that are known to exist. If AllQueues is set, there
	// are no others.
	Queues    []string
	AllQueues bool
}

// Rehearse runs or replays a workflow once, for the test kit. It returns the workflow's outcome, or
// nil if the run ended without one, and the number of steps that the run reached.
func (h *Host) Rehearse(ctx context.Context, rehearsal Rehearsal) (outcome *journal.Record, steps int) {
	fn, known := h.names[rehearsal.Name]
	if !known {
		rehearsal.Fail("no workflow is registered as " + rehearsal.Name)
		return nil, 0
	}
	h.setSealed(true) // the kit has no launch, but a workflow runs only after one
	defer h.setSealed(false)
	r := &run{Run: Run{WorkflowID: rehearsal.WorkflowID}, host: h, name: rehearsal.Name, rehearsal: &rehearsal}
	r.sdk = newKitContext(context.WithValue(ctx, runKey{}, r))
	out, err := fn(r, rehearsal.Input)
	if errors.Is(r.aborted(), errCodeChanged) {
		rehearsal.Fail(r.aborted().Error())
	}
	if r.aborted() != nil || ctx.Err() != nil {
		return nil, r.next()
	}
	if err != nil {
		return &journal.Record{Name: rehearsal.Name, Err: failure(err)}, r.next()
	}
	return &journal.Record{Name: rehearsal.Name, Value: out}, r.next()
}

// scripted returns fn unchanged on a worker. In the test kit it returns a function that goes
// through Rehearsal.Try, so that the test can replace the result.
func scripted[R any](r *run, name string, fn func(context.Context) (R, error)) func(context.Context) (R, error) {
	if r == nil || r.rehearsal == nil {
		return fn
	}
	return func(ctx context.Context) (R, error) {
		result, err := r.rehearsal.Try(name, func() (any, error) {
			if poll, stops := ctx.Value(pollKey{}).(func()); stops {
				poll()
			}
			return fn(ctx)
		})
		out, fits := result.(R)
		if !fits && result != nil {
			r.rehearsal.Fail(fmt.Sprintf("the step %s returns %T, its script %T", name, out, result))
			err = errTaken
		}
		if errors.Is(err, errTaken) {
			err = r.abortOn(err)
		}
		return out, err
	}
}

// scriptedOperation is scripted for a built-in step. A scripted error is recorded as the step's
// failure.
func scriptedOperation[R any](r *run, name string, op func(*run, journal.Tx) (R, error)) func(*run, journal.Tx) (R, error) {
	return func(_ *run, tx journal.Tx) (R, error) {
		ran := false
		out, err := scripted(r, name, func(context.Context) (R, error) { ran = true; return op(r, tx) })(r.sdk)
		if err != nil && !ran && r.aborted() == nil && builtinFailure(name, err) == nil {
			err = failure(err)
		}
		return out, err
	}
}
