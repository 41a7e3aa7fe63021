package replay

import (
	"strings"

	"github.com/kesita/platform/coordination/internal/runfence"
	"github.com/kesita/platform/internal/variables"
)

// A write outside a step need not carry the workflow's context. A replay refuses it all the same, so unchanged code takes its
// error path, and leaves its history. Code that ignores the error and follows its history to the end still fits.

// onlyChecks is in the error of each write and request that a process with KESITA_REPLAY refuses.
const onlyChecks = "this process only runs the replay check"

// bar implements Run.Bar.
func (r *Run) bar(fence *runfence.Fence) (lift func()) {
	stop, unbar := runfence.OnRefusal(r.noteRefusedWrite), fence.Bar(r.released)
	return func() { unbar(); stop() }
}

func (r *Run) noteRefusedWrite() {
	r.note(func() {
		if r.refusedWrite == "" && r.finding.Verdict != Misfit {
			r.refusedWrite = r.position()
		}
	})
}

// NoteReturned looks in the workflow's error for a refusal that another of its goroutines has met.
// It goes by the text, which survives %v.
func (r *Run) NoteReturned(err error) {
	if err != nil && strings.Contains(err.Error(), onlyChecks) {
		r.noteRefusedWrite()
	}
}

// explainByRefusal returns the doubt that replaces a result which may only be the consequence of a refused write.
func (r *Run) explainByRefusal(result Result) (_ Result, explained bool) {
	if r.refusedWrite == "" || r.refused || result.Verdict == Fits || strings.HasSuffix(result.Reason, undecodable) {
		return result, false
	}
	reason := r.refusedWrite + ", the code writes or sends a request outside a step, which a replay refuses"
	if r.finding.Verdict == Misfit {
		reason += "; it then leaves its history: " + r.finding.Reason
	}
	return doubt(variables.DoubtOutside, "%s", reason), true
}
