package plain

import (
	"context"
	"sync/atomic"

	"github.com/jackc/pgx/v5"

	"github.com/kesita/platform/coordination/internal/runfence"
	"github.com/kesita/platform/coordination/internal/undocumented"
)

// The GetResult of a handle leaves no checkpoint when it times out, and when its result does not decode. Without
// recordQuarantine, as on plain DBOS, it also leaves none when the awaited workflow is quarantined. The workflow's next call
// then takes its number. So a history that goes on without a checkpoint can mean one of these, or that the call is new. The lookup
// is made to find nothing, and the first poll of the wait, which shows the awaited workflow and the timeout, repeats what has
// happened. The run is a misfit if the wait would block, or if the SDK tries to record it.

// recordQuarantine is called before each statement. It makes a wait in a run of either API record a quarantine.
func (r *Runs) recordQuarantine(ctx context.Context, q pgx.TraceQueryStartData) {
	if undocumented.PolledWorkflow(q.SQL, q.Args) == "" {
		return
	}
	run, inRun := r.runOf(ctx)
	if replaying, managed := ctx.Value(undocumented.ReplayingKey{}).(func(string) bool); inRun && (!managed || !replaying(run.WorkflowID)) {
		undocumented.RecordQuarantine(q.Args, conditions.Get("quarantine_as_failure"))
	}
}

// skippedWait is such a call.
type skippedWait struct {
	step int
	// difference is the reason in case the call is new.
	difference string
	polled     atomic.Bool
}

// checkSkippedWait is called before a run that may be replaying looks up the checkpoint of a GetResult.
func (r *Runs) checkSkippedWait(ctx context.Context, own *run, step int, args []any) (skipped bool) {
	limited, cancel := context.WithTimeout(context.Background(), r.config.Timing.Statement)
	defer cancel()
	next, name, err := r.config.StepAfter(limited, own.workflowID, step-1)
	if err != nil {
		r.abort(ctx, own, err)
	}
	if next < 0 || next == step && name == undocumented.GetResultStep {
		own.skippedWait.Store(nil)
		return false
	}
	if next > step && name == undocumented.SleepStep {
		name = undocumented.RecvStep // its timer
	}
	undocumented.Restrict(args, conditions.Get("no_row"))
	own.skippedWait.Store(&skippedWait{step: step, difference: undocumented.Mismatch{Step: step, Recorded: name, Called: undocumented.GetResultStep}.String()})
	return true
}

// endSkippedWait is called before each statement of a run, and returns its context. own may be nil. recorded is the
// step that the statement would record.
func (r *Runs) endSkippedWait(ctx context.Context, own *run, recorded undocumented.Step, q pgx.TraceQueryStartData) context.Context {
	if own == nil {
		return ctx
	}
	switch skipped := own.skippedWait.Load(); {
	case skipped == nil:
	case recorded.Name == undocumented.GetResultStep && recorded.Number == skipped.step:
		r.misfit(own, skipped.difference)
	case !skipped.polled.Load() && undocumented.PolledWorkflow(q.SQL, q.Args) != "":
		skipped.polled.Store(true)
		return r.repeatWait(ctx, own, skipped, q)
	}
	return ctx
}

func (r *Runs) repeatWait(ctx context.Context, own *run, skipped *skippedWait, q pgx.TraceQueryStartData) context.Context {
	fail := func(err error) context.Context {
		undocumented.Refuse(q.Args, err)
		return runfence.Refuse(ctx) // so that the error is not taken for a fault of the database
	}
	if deadline, timed := ctx.Deadline(); timed && !deadline.Equal(own.deadline) {
		if own.timeouts.Allow(skipped.step) {
			return fail(undocumented.HandleTimeout())
		}
		r.misfit(own, skipped.difference)
		return ctx
	}
	limited, cancel := context.WithTimeout(context.Background(), r.config.Timing.Statement)
	defer cancel()
	awaited := undocumented.PolledWorkflow(q.SQL, q.Args)
	switch quarantined, ended, err := r.config.Awaited(limited, awaited); {
	case err != nil:
		r.abort(ctx, own, err)
	case quarantined:
		return fail(undocumented.Quarantine(awaited))
	case !ended:
		r.misfit(own, skipped.difference)
	}
	return ctx
}
