package runfence

import (
	"context"
	"time"
)

// A step is in doubt if the server may have lost one of its writes; see Fence.Account. It goes on and may write, because
// it could otherwise not note what it does in other systems. But its result is not recorded: when it has returned, its
// run is aborted, and the next run repeats it. The methods in this file accept a nil *Run.

// openStep is a step that has begun and has no checkpoint. Run.mu guards it.
type openStep struct {
	began   time.Time
	inDoubt bool
	// returned is set by StepReturned, and waiting by AwaitOtherSteps.
	returned, waiting bool
}

func (s *openStep) isInDoubt() bool { return s != nil && s.inDoubt }

// StepBegins notes the start of a step. Call it again for each try of a transaction that commits its own checkpoint,
// because such a try relies on no earlier one.
func (r *Run) StepBegins(step int) {
	r.note(func(now time.Time) {
		if r.open == nil {
			r.open = map[int]*openStep{}
		}
		r.open[step] = &openStep{began: now}
	})
}

// AbortIfInDoubt must precede each attempt to write a step's checkpoint. It must follow the admission of the session
// for that attempt, which is where a changed server makes the worker check its runs.
func (r *Run) AbortIfInDoubt(step int) {
	inDoubt := false
	r.note(func(time.Time) { inDoubt = r.open[step].isInDoubt() })
	if inDoubt {
		r.Abort()
	}
}

// StepReturned is AbortIfInDoubt for a caller that has no session yet. A check that puts the step in doubt later
// aborts the run at once.
func (r *Run) StepReturned(step int) {
	r.note(func(time.Time) {
		if open := r.open[step]; open != nil {
			open.returned = true
		}
	})
	r.AbortIfInDoubt(step)
}

// HasStepInDoubt reports whether any step of the run is in doubt.
func (r *Run) HasStepInDoubt() bool { return r.hasStep((*openStep).isInDoubt) }

func (r *Run) hasStep(matches func(*openStep) bool) (found bool) {
	r.note(func(time.Time) {
		for _, step := range r.open {
			found = found || matches(step)
		}
	})
	return found
}

// AwaitOtherSteps blocks a step that is in doubt and has returned, until the run's parallel steps have returned too or
// ctx ends. Aborting the run any earlier would refuse their writes.
func (r *Run) AwaitOtherSteps(ctx context.Context, step int) {
	const poll = 50 * time.Millisecond
	waits := false
	r.note(func(time.Time) {
		if open := r.open[step]; open.isInDoubt() && !open.waiting {
			open.waiting, waits = true, true
		}
	})
	for waits && !r.Ended() && r.hasStep(func(other *openStep) bool { return !other.waiting }) {
		select {
		case <-ctx.Done():
			return
		case <-time.After(poll):
		}
	}
}

// onlyWaitingStepsAreOpen reports whether steps are open, and all are in AwaitOtherSteps. The caller holds mu.
func (r *Run) onlyWaitingStepsAreOpen() bool {
	for _, step := range r.open {
		if !step.waiting {
			return false
		}
	}
	return len(r.open) > 0
}

// Abort ends the run, and tells Fence.Aborted.
func (r *Run) Abort() {
	if r == nil || r.Ended() {
		return
	}
	r.End()
	if r.fence.Aborted != nil {
		r.fence.Aborted(r.WorkflowID)
	}
}
