package plain

import (
	"context"
	"time"

	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/coordination/internal/goroutine"
	"github.com/kesita/platform/coordination/internal/undocumented"
	"github.com/kesita/platform/coordination/pgerr"
)

// fault is a platform error that was returned to the application.
type fault struct {
	err error
	at  time.Time
}

// unattributed keeps the faults of calls whose context belongs to no run. A step is free to use
// such a context, so these faults may still be the cause of its failure.
type unattributed struct {
	last fault
	// byGoroutine has the last of them on each goroutine.
	byGoroutine map[uint64]fault
}

func (u *unattributed) add(f fault) {
	const most = 10_000 // during an outage, each request of a web server adds one
	if u.byGoroutine == nil || len(u.byGoroutine) >= most {
		u.byGoroutine = map[uint64]fault{}
	}
	u.last, u.byGoroutine[goroutine.ID()] = f, f
}

// Fault records a platform error that is about to be returned to the code that uses ctx. If the
// current step then fails, its run is aborted. If the step handles the error and succeeds, its
// result is recorded as usual. A refusal by the fence also ends the process.
func (r *Runs) Fault(ctx context.Context, err error) {
	now, own := fault{err, time.Now()}, r.of(ctx)
	_, inRun := r.runOf(ctx)
	r.mu.Lock()
	switch {
	case own != nil:
		own.last = now
	case !inRun: // package workflow handles the faults of its own runs
		r.faults.add(now)
	}
	r.mu.Unlock()
	if pgerr.Of(err) == pgerr.Fenced {
		r.abort(ctx, own, err)
		r.config.Trip(event.FenceRefused, event.Fault(err))
	}
}

// causeOf returns the platform fault that may have made a step fail, or nil if the failure is the
// step's own. Call it on the step's goroutine.
//
// A fault that was returned to the step's run or on its goroutine always counts. Any other fault
// may have reached the step through a goroutine that it started, but more likely concerns other
// code. Such a fault repeats a step only once, unless it is a refused login that the step's error names.
func (r *Runs) causeOf(ctx context.Context, own *run, step undocumented.Step, began time.Time) error {
	r.mu.Lock()
	ofRun, ofGoroutine, ofProcess := own.last, r.faults.byGoroutine[goroutine.ID()], r.faults.last
	r.mu.Unlock()
	switch {
	case !ofRun.at.Before(began):
		return ofRun.err
	case !ofGoroutine.at.Before(began):
		return ofGoroutine.err
	case !ofProcess.at.Before(began) && r.config.WasRefused(step, ofProcess.err):
		return ofProcess.err
	case ofProcess.at.Before(began):
		return nil
	}
	limited, cancel := context.WithTimeout(context.WithoutCancel(ctx), r.config.Timing.Statement)
	defer cancel()
	if repeated, err := r.config.WasPutBack(limited, own.workflowID, step.Number); err == nil && repeated {
		return nil
	}
	return ofProcess.err
}

// mayHaveMetFault reports whether causeOf could find a fault for a step of the run of ctx that is
// failing now.
func (r *Runs) mayHaveMetFault(ctx context.Context) bool {
	own := r.of(ctx)
	if own == nil {
		return false
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, began := range own.open {
		if !own.last.at.Before(began) || !r.faults.last.at.Before(began) {
			return true
		}
	}
	return false
}
