package replay

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/kesita/platform/coordination/internal/undocumented"
	"github.com/kesita/platform/coordination/timing"
	"github.com/kesita/platform/internal/variables"
)

// How a replay ends, and what that says about its history.

// call runs the workflow's function, and records how it ends.
func (r *Run) call(function func() error) {
	defer func() {
		p := recover()
		r.note(func() {
			if r.halted = true; p != nil { // its value may be a payload
				r.misfit("%s, the code panics", r.position())
			}
		})
	}()
	err := function()
	r.NoteReturned(err)
	r.note(func() {
		r.end = "ends"
		switch {
		case err == nil:
		case r.last < 0 && undocumented.IsInputError(err):
			r.misfit("the input " + undecodable)
		case undocumented.IsDecodingError(err) && isAwaited(r.nameAt(r.last)):
			r.misfit("%s "+undecodable, r.lastResult())
		case len(r.unread) == 0 && !r.anyFailed():
			r.doubt(variables.DoubtError, "%s, the code ends with an error, although no step has failed", r.position())
			fallthrough
		default:
			r.end = "ends with an error"
		}
	})
}

// isAwaited reports whether a step of this name is a message, an event or the result of a child.
func isAwaited(name string) bool {
	return name == undocumented.RecvStep || name == undocumented.GetEventStep || name == undocumented.GetResultStep
}

func (r *Run) anyFailed() bool {
	for _, step := range r.snapshot.Steps {
		if step.Error != nil {
			return true
		}
	}
	return false
}

// await returns when the replay has nothing more to show, and freezes what it has found.
func (r *Run) await(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, timing.ReplayLimit)
	defer cancel()
	for quiet := false; !quiet; {
		r.mu.Lock()
		wait := r.patience()
		r.mu.Unlock()
		still := time.AfterFunc(timing.ReplayQuiet/2, r.standsStill)
		select {
		case <-r.moved:
			quiet = wait == 0
		case <-time.After(wait):
			quiet = len(r.moved) == 0
		case <-ctx.Done():
			quiet = true
		}
		still.Stop()
	}
	r.note(func() { r.over = true })
}

// patience returns how long to wait for the next change. The caller holds mu.
func (r *Run) patience() time.Duration {
	complete := len(r.unread) == 0
	switch {
	case r.finding.Verdict == Misfit, r.refused, r.halted && !r.parallel:
		return 0
	case complete && (r.halted || r.beyond >= 0):
		return timing.ReplaySettle // the results of parallel steps may still be decoded
	case complete || r.halted:
		return timing.ReplayQuiet
	}
	return timing.ReplayStall
}

// firstUnread returns the first checkpoint that the code has not asked for, or -1.
func (r *Run) firstUnread() int {
	if len(r.unread) == 0 {
		return -1
	}
	return slices.Min(slices.Collect(maps.Keys(r.unread)))
}

// judge is Run.result, except that it allows for a refused write, and lets a plain workflow end before its history does if a worker would.
func (c *Checker) judge(ctx context.Context, w *registered, r *Run) (result Result, err error) {
	result, explained := r.explainByRefusal(r.result())
	if explained || w.managed || result.Verdict != Misfit || r.finding.Verdict == Misfit { // an early end is the only other misfit
		return result, nil
	}
	may := c.config.Accepted.Has(variables.EarlyEnd)
	if !may {
		may, err = c.config.Journal.MayEndEarly(ctx, r.snapshot.WorkflowID, r.firstUnread())
	}
	if may {
		return r.finding.and(Result{Reason: result.Reason + ", which is allowed"}), nil
	}
	return misfit("%s; if that is right, add end to %s", result.Reason, variables.ReplayDoubtful), err
}

// result returns the verdict on a replay that is over.
func (r *Run) result() Result {
	first := r.firstUnread()
	switch {
	case r.finding.Verdict == Misfit, r.refused, first < 0:
		return r.finding.and(Result{})
	case !r.halted:
		return r.finding.and(doubt(variables.DoubtStalled, "%s, the code stands still and does not reach %s", r.position(), r.describe(first)))
	case strings.HasPrefix(r.end, "ends"):
		return misfit("the code %s before %s", r.end, r.describe(first))
	case r.beyond < 0 && r.finding.Verdict == Doubtful: // that doubt says why the replay has stopped
		return r.finding
	}
	// A call that failed before it was recorded leaves such a gap too.
	return r.finding.and(doubt(variables.DoubtGap, "the code %s as step %d, which has no checkpoint although %s has one", r.end, r.beyond, r.describe(first)))
}
