package plain

import (
	"context"
	"log/slog"
	"runtime"
	"slices"
	"sync"
	"time"

	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/coordination/internal/undocumented"
	"github.com/kesita/platform/coordination/timing"
)

// pendingReturn is the state of an aborted run whose function was still running.
type pendingReturn struct {
	// listing is the SDK's record of the run, which lasts until the function has returned.
	listing undocumented.Listed
	// done is closed when the SDK has finished with the run, except for awaiting the outcome of a
	// later one.
	done     chan struct{}
	markDone func()

	// Runs.mu guards the fields below.

	// refusals counts the statements that were refused since firstRefusal.
	refusals     int
	firstRefusal time.Time
	// cleanUps remove the run's goroutines from Runs.callers.
	cleanUps []func()
}

func (d *pendingReturn) cleanUp() {
	for _, cleanUp := range d.cleanUps {
		cleanUp()
	}
}

type requeuePause struct {
	// pause is how long the workflow waited before it went back to its queue.
	pause time.Duration
	at    time.Time
}

// abort gives up a run because of a platform fault. own may be nil.
func (r *Runs) abort(ctx context.Context, own *run, cause error) {
	if own == nil || own.fence.Ended() {
		return
	}
	own.fence.End()
	r.config.Log.Warn(ctx, event.Workflow, event.Infrastructure, slog.String("workflow_id", own.workflowID), event.Fault(cause))
}

// onFenceEnded is called once when the fence of a run is ended. If the run's function has already
// returned, its outcome stands, and the fence alone deals with the goroutines that it left behind.
func (r *Runs) onFenceEnded(own *run) {
	if own.token == "" && own.fence.Superseded() {
		return // this SDK runs a workflow only once at a time, so the listing would be the later run's
	}
	anchor := own.anchor.Value()
	if listing, running := r.sdk.Load().Find(own.workflowID, own.token); running {
		r.watchForReturn(own, listing, anchor)
	}
}

// watchForReturn starts to wait for the end of an aborted run. The SDK stops referring to a run's context
// before it records the outcome, so the anchor is kept alive until then.
func (r *Runs) watchForReturn(own *run, listing undocumented.Listed, anchor *byte) {
	d := &pendingReturn{listing: listing, done: make(chan struct{})}
	d.markDone = sync.OnceFunc(func() { close(d.done) })
	r.mu.Lock()
	defer r.mu.Unlock()
	own.pendingReturn = d
	r.unreturned[own.workflowID] = append(r.unreturned[own.workflowID], own)
	go func() {
		defer runtime.KeepAlive(anchor)
		r.requeueAfterReturn(own)
	}()
}

// requeueAfterReturn returns the workflow of an aborted run to its queue when the run has ended. If that fails,
// recovery.Claims does it later. After a shutdown the run's record stays, because a run that ignores
// the shutdown must still not record its outcome.
func (r *Runs) requeueAfterReturn(own *run) {
	sdk, t, d := r.sdk.Load(), r.config.Timing, own.pendingReturn
	for pause := timing.FirstFollowUp; d.listing.Lasts() && sdk.Err() == nil; pause = min(2*pause, t.QueuePoll) {
		awaitEither(sdk, d.done, pause)
		if isClosed(d.done) {
			break
		}
	}
	if own.standsIn {
		d.markDone() // or the outcome of the next run would be taken for this one's
	}
	awaitEither(sdk, d.done, t.LeaseCheck)
	// A parallel step may still be calling another system. Its repetition should not overlap with it.
	for began := time.Now(); r.hasOpenStep(own) && time.Since(began) < t.Lingering() && sdk.Err() == nil; {
		wait(sdk, timing.FruitlessPause)
	}
	putBack := r.config.Claim(sdk, own.workflowID)
	switch difference := own.difference.Load(); {
	case putBack == nil:
	case difference != nil && !sdk.Has(own.workflowID):
		putBack(*difference)
	case wait(sdk, r.nextPause(own.workflowID)) && !sdk.Has(own.workflowID):
		putBack("")
	}
	// The SDK tries to record the outcome for as long as an outage lasts, and once more after its pause.
	for waits, limit := true, t.UnrunClaim+t.Lease; waits; {
		awaitEither(sdk, d.done, limit)
		waits = !isClosed(d.done) && sdk.Err() == nil && r.config.Unserved(limit+timing.LongestSDKRetry)
	}
	if sdk.Err() == nil {
		r.forgetPendingReturn(own)
	}
}

// awaitEither blocks until done is closed, ctx ends, or d has passed.
func awaitEither(ctx context.Context, done <-chan struct{}, d time.Duration) {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-done:
	case <-ctx.Done():
	case <-timer.C:
	}
}

func (r *Runs) hasOpenStep(own *run) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(own.open) > 0
}

func (r *Runs) forgetPendingReturn(own *run) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if own.abandoned == nil {
		own.pendingReturn.cleanUp()
	}
	own.pendingReturn = nil
	r.unreturned[own.workflowID] = slices.DeleteFunc(r.unreturned[own.workflowID], func(other *run) bool { return other == own })
	if len(r.unreturned[own.workflowID]) == 0 {
		delete(r.unreturned, own.workflowID)
	}
}

// nextPause returns how long a workflow waits before it is requeued. The pause doubles while the
// workflow keeps being aborted, so that a lasting fault does not use up its claims at once.
func (r *Runs) nextPause(workflowID string) time.Duration {
	t := r.config.Timing
	r.mu.Lock()
	defer r.mu.Unlock()
	for id, s := range r.requeuePauses {
		if time.Since(s.at) > t.RunMemory() {
			delete(r.requeuePauses, id)
		}
	}
	pause := min(max(t.StepRetryFirst, 2*r.requeuePauses[workflowID].pause), t.UnrunClaim/2)
	r.requeuePauses[workflowID] = requeuePause{pause, time.Now()}
	return pause
}
