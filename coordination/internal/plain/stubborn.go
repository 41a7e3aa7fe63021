package plain

import (
	"context"
	"runtime"
	"time"

	"github.com/kesita/platform/coordination/internal/undocumented"
	"github.com/kesita/platform/coordination/timing"
)

// A discarded run gets an error from each of its calls, and normally returns. One that ignores the
// errors and tries again for ever is stubborn, and would keep its workflow from running.
const (
	// stubbornRefusals is how many calls must have been refused, over at least Timing.Lingering.
	stubbornRefusals = 10
	// quickRefusals is how many calls are refused without a pause.
	quickRefusals = 1000
	// finalRefusals is how many more calls a stubborn run may make once its workflow has ended.
	finalRefusals = 10_000
)

// noteRefusal counts a refused statement of a discarded run, and from then on treats the calling
// goroutine as part of that run. inTransaction says that the SDK will release the statement's
// connection even if the goroutine is ended.
func (r *Runs) noteRefusal(ctx context.Context, own *run, inTransaction bool) {
	r.mu.Lock()
	d := own.departure
	if d == nil {
		r.mu.Unlock()
		wait(ctx, timing.Batch)
		return
	}
	if d.refusals++; d.refusals == 1 {
		d.firstRefusal = time.Now()
	}
	known, stubborn, slow := r.caller() != nil, r.isStubborn(d), d.refusals > quickRefusals
	if !known {
		d.cleanUps = append(d.cleanUps, r.noteCaller(&caller{run: own}))
	}
	r.mu.Unlock()
	if stubborn && !known && inTransaction { // it makes each try with dbos.Go
		runtime.Goexit()
	}
	if slow {
		wait(ctx, timing.Batch)
	}
}

// Refused is called when a discarded run is refused a connection of the application, or a request. The SDK tries a step
// again whatever its error is, so a step with many retries makes its run stubborn too.
func (r *Runs) Refused(ctx context.Context) {
	if own := r.of(ctx); own != nil && undocumented.InStep() {
		r.noteRefusal(ctx, own, false)
		r.stopIfStubborn(own)
	}
}

// isStubborn reports whether it is time to stop the run by force. The caller holds mu.
func (r *Runs) isStubborn(d *departure) bool {
	if d.released {
		return d.refusals > finalRefusals
	}
	return d.refusals > stubbornRefusals && time.Since(d.firstRefusal) > r.config.Timing.Lingering()
}

// stopIfStubborn is called on a goroutine of a discarded run before it takes a connection. It ends
// the goroutine of a stubborn run.
//
// The handle of a run gets a result only if the run's function returns. So a run that may have a
// handle is first held until another run has finished the workflow, and then gets another chance.
// Only the function's own goroutine is held. If the function could return beside the next run, an
// SDK before 1.6 would take that run off its list, and their outcomes could not be told apart.
func (r *Runs) stopIfStubborn(own *run) {
	r.mu.Lock()
	d := own.departure
	stubborn := d != nil && r.isStubborn(d)
	mayReturn := stubborn && !d.listing.Queued && !d.released
	r.mu.Unlock()
	if !stubborn {
		return
	}
	if !mayReturn || !undocumented.OnWorkflowGoroutine() {
		runtime.Goexit()
	}
	sdk := r.sdk.Load()
	d.listing.Remove()
	r.ends.await(sdk, sdk, own.workflowID)
	r.mu.Lock()
	defer r.mu.Unlock()
	d.released, d.refusals = true, 0
}
