package plain

import (
	"context"
	"time"

	"github.com/kesita/platform/coordination/internal/goroutine"
	"github.com/kesita/platform/coordination/internal/undocumented"
	"github.com/kesita/platform/coordination/timing"
)

// An aborted run gets an error from each of its calls, and normally returns. One that ignores the
// errors and tries again for ever is stubborn, and would keep its workflow from running. It is taken
// off the SDK's list, so that the workflow continues in another run. Its calls go on failing.
const (
	// stubbornRefusals is how many calls must have been refused, over at least Timing.Lingering.
	stubbornRefusals = 10
	// quickRefusals is how many calls are refused without a pause.
	quickRefusals = 1000
)

// latestRun tells the latest run of a workflow from its stubborn ones. Before DBOS 1.6, the SDK cannot: when
// one of those returns after all, it takes the latest off its list, and records the outcome. Nothing shows when
// that can no longer happen, so a latestRun lasts as long as the process.
type latestRun struct {
	// goroutine is that of the latest run, or 0. listing is its entry, while its function runs.
	goroutine uint64
	listing   *undocumented.Listed
}

// noteRefusal counts a refused statement of an aborted run.
func (r *Runs) noteRefusal(ctx context.Context, own *run) {
	r.mu.Lock()
	d := own.pendingReturn
	if d != nil {
		r.adoptCaller(own)
		if d.refusals++; d.refusals == 1 {
			d.firstRefusal = time.Now()
		}
		if own.abandoned == nil && d.refusals > stubbornRefusals && time.Since(d.firstRefusal) > r.config.Timing.Lingering() {
			r.abandon(own)
		}
	}
	slow := d == nil || d.refusals > quickRefusals
	r.mu.Unlock()
	if slow {
		wait(ctx, timing.Batch)
	}
}

// Refused is called when an aborted run is refused a connection of the application, or a request. The SDK tries a step
// again whatever its error is, so a step with many retries makes its run stubborn too.
func (r *Runs) Refused(ctx context.Context) {
	if own := r.of(ctx); own != nil && undocumented.InStep() {
		r.noteRefusal(ctx, own)
	}
}

// adoptCaller treats the calling goroutine as part of an aborted run from now on. The caller holds mu.
func (r *Runs) adoptCaller(own *run) {
	if d := own.pendingReturn; d != nil && r.caller() == nil {
		d.cleanUps = append(d.cleanUps, r.noteCaller(&caller{run: own}))
	}
}

// abandon lets the workflow of a stubborn run continue without it. The caller holds mu.
func (r *Runs) abandon(own *run) {
	if own.fence.Superseded() || !own.pendingReturn.listing.Lasts() {
		return // the function has returned, and only a goroutine that it started goes on
	}
	r.abandoned[own.workflowID], own.abandoned = &latestRun{}, own.pendingReturn
	own.pendingReturn.listing.Remove()
}

// noteLatestRun is called on the goroutine of a run from a queue before its function, and the result after it.
func (r *Runs) noteLatestRun(own *run) (returned func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	s := r.abandoned[own.workflowID]
	if s == nil {
		return func() {}
	}
	listing, found := r.sdk.Load().Find(own.workflowID, own.token)
	if s.goroutine, s.listing = goroutine.ID(), nil; found {
		s.listing = &listing
	}
	return func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		if s.listing == &listing {
			s.listing = nil
		}
	}
}

// returnsLate reports whether the outcome that the SDK is recording on this goroutine is that of a stubborn run.
// It then lists the latest run again. The caller holds mu.
func (r *Runs) returnsLate(workflowID string) bool {
	s := r.abandoned[workflowID]
	if s == nil || s.goroutine == goroutine.ID() {
		return false
	}
	if s.listing != nil {
		s.listing.Restore()
	}
	return true
}
