package plain

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/dbos-inc/dbos-transact-golang/dbos"
	"github.com/jackc/pgx/v5"

	"github.com/kesita/platform/coordination/internal/undocumented"
)

// A run whose code does not fit its history is aborted, and its workflow is parked instead of being put
// back into its queue. Its calls fail as at a shutdown, so it can record no compensation and no further try.

// fitting is what a run has shown about its history.
type fitting struct {
	// watched is set if the run came from a queue, and so may have a history. deadline is the workflow's, and is
	// set before. advanced is set once the run is past the end of the history.
	watched, advanced atomic.Bool
	deadline          time.Time
	// replayed is the last checkpoint that the run has found.
	replayed atomic.Pointer[replayedStep]
	// difference says why the run is a misfit.
	difference atomic.Pointer[string]
	// skippedWait is set if the latest GetResult has no checkpoint, although the history goes on. timeouts counts
	// those that were given a timeout.
	skippedWait atomic.Pointer[skippedWait]
	timeouts    undocumented.Timeouts
}

type replayedStep struct {
	number int
	// awaited says that it is a message, an event or the result of a child.
	awaited bool
}

// watchLookup prepares a statement of a run that may be replaying, and own may be nil. For a StepLookup, call
// the result with whether there was a checkpoint.
func (r *Runs) watchLookup(ctx context.Context, own *run, use undocumented.Use, q pgx.TraceQueryStartData) func(found bool) {
	if own == nil || !own.watched.Load() || own.advanced.Load() || use != undocumented.StepLookup && use != undocumented.History {
		return func(bool) {}
	}
	step := replayedStep{number: undocumented.StepOf(q.Args).Number, awaited: undocumented.CurrentPurpose() == undocumented.Awaiting}
	// Parallel steps are recorded in any order, so one without a checkpoint is not the end of the history.
	parallel := undocumented.InParallelStep()
	inHistory := parallel
	switch {
	case use == undocumented.StepLookup && step.awaited && undocumented.LooksUpResult():
		inHistory = r.checkSkippedWait(ctx, own, step.number, q.Args)
	case !undocumented.LooksUpCall(q.SQL, use):
	case parallel:
		undocumented.SeeTimer(q.Args, conditions.Get("is_timer"))
	default:
		undocumented.SeeTimer(q.Args, conditions.Get("is_timer")+"\n OR "+conditions.Get("may_be_timer"))
	}
	return func(found bool) {
		if found {
			own.replayed.Store(&step)
		} else if !inHistory {
			own.advanced.Store(true)
		}
	}
}

// Watch wraps the entry of a plain workflow, so that its runs stop at a history that they do not fit.
func (r *Runs) Watch(entry undocumented.Entry) undocumented.Entry {
	return func(ctx dbos.Context, input any, serialization string) (any, error) {
		own := r.of(ctx)
		own.deadline, _ = ctx.Deadline()
		own.watched.Store(true)
		defer r.noteLatestRun(own)()
		watched := undocumented.OnMismatch(dbos.From(ctx, decodingWatch{own.span.Load().Context(ctx), r, own}), own.workflowID, func(m undocumented.Mismatch) {
			m.Conceal("this run of the workflow was given up")
			r.misfit(own, m.String())
		})
		output, err := entry(watched, input, serialization)
		r.checkEnd(ctx, own, err)
		endTrace(ctx, own, err)
		return output, err
	}
}

// misfit aborts a run. What the calling goroutine does about the error is refused, whatever its context.
func (r *Runs) misfit(own *run, difference string) {
	if !own.fence.Ended() { // otherwise it may have taken another path because its calls are refused
		own.difference.CompareAndSwap(nil, &difference)
		own.fence.End()
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.adoptCaller(own)
}

// decodingWatch is a run's context. It notices a recorded result that no longer decodes.
type decodingWatch struct {
	context.Context
	runs *Runs
	own  *run
}

// Value implements context.Context.
func (w decodingWatch) Value(key any) any {
	if last := w.own.replayed.Load(); last != nil && undocumented.CurrentAsker() == undocumented.FailedDecoding {
		w.runs.misfit(w.own, noLongerDecodes(last.number))
	}
	return w.Context.Value(key)
}

func noLongerDecodes(step int) string {
	return fmt.Sprintf("the result of step %d no longer decodes into the code's type", step)
}

// checkEnd aborts a run whose function has returned before the end of its history, unless
// Config.MayEndEarly allows that. A run that has got to a step without a checkpoint is past that end.
func (r *Runs) checkEnd(ctx dbos.Context, own *run, err error) {
	if own.advanced.Load() || own.fence.Ended() || ctx.Err() != nil ||
		errors.Is(err, dbos.ErrConflictingWorkflowID) || errors.Is(err, dbos.ErrWorkflowCancelled) {
		return
	}
	if last := own.replayed.Load(); last != nil && last.awaited && undocumented.IsDecodingError(err) {
		r.misfit(own, noLongerDecodes(last.number))
		return
	}
	last, _ := ctx.GetStepID() // it fails only outside a workflow
	limited, cancel := context.WithTimeout(context.Background(), r.config.Timing.Statement)
	defer cancel()
	switch next, name, failure := r.config.StepAfter(limited, own.workflowID, last); {
	case failure != nil:
		r.abort(ctx, own, failure)
	case next < 0:
	case last < 0 && undocumented.IsInputError(err):
		r.misfit(own, "the input no longer decodes into the code's type")
	default:
		if may, failure := r.config.MayEndEarly(limited, own.workflowID, next); failure != nil {
			r.abort(ctx, own, failure)
		} else if !may {
			r.misfit(own, fmt.Sprintf("the code ends before step %d (%.200q)", next, name))
		}
	}
}
