package coordination

import (
	"context"
	"sync"
	"time"

	"github.com/kesita/platform/coordination/internal/plain"
	"github.com/kesita/platform/coordination/timing"
)

// endIdleRuns is for a shutdown that some workflows have outlasted. That is normal for a parent that awaits a queued child,
// because the SDK cannot cancel that wait. It ends their runs, and reports whether the lease may be released. It may not
// while a step or a call to another system is in progress, because the fence cannot stop those.
func (r *Runtime) endIdleRuns(ctx context.Context) bool {
	busy := func() bool { return r.count(plain.Working) > 0 || r.openCalls.Load() > 0 }
	if r.watchdogTripped() || busy() {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, r.config.Timing.LeaseCheck)
	defer cancel()
	active := r.runs.Active()
	for id := range active {
		r.endRun(id)
	}
	for id := range active {
		if run := r.fence.Latest(id); run != nil {
			select {
			case <-run.Quieted():
			case <-ctx.Done():
				return false
			}
		}
	}
	return !busy() // a step may have begun before its run was ended
}

// awaitParallelSteps gives the cancelled steps of dbos.Go a moment to return, which the SDK's shutdown does not.
func (r *Runtime) awaitParallelSteps(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, r.config.Timing.LeaseCheck)
	defer cancel()
	for len(r.progress.Outlasting()) > 0 {
		select {
		case <-ctx.Done():
			return errOverBudget
		case <-time.After(timing.DrainPoll):
		}
	}
	return nil
}

// beginCall is lease.Lease.BeginCall, and counts the call for endIdleRuns.
func (r *Runtime) beginCall() (check func(context.Context) (time.Duration, error), end func()) {
	r.openCalls.Add(1)
	check, ended := r.lease.BeginCall()
	return check, sync.OnceFunc(func() { ended(); r.openCalls.Add(-1) })
}
