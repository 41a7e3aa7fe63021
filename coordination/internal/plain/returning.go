package plain

import (
	"context"
	"slices"
	"time"

	"github.com/kesita/platform/coordination/internal/runfence"
)

// When the function of an aborted run has returned, the SDK tries to record its outcome. That is
// prevented, and the SDK then polls for the outcome of another run, for the sake of the run's
// handle. None of these statements carries the run's context.

// dropsOutcome reports whether the outcome that the SDK is recording on this goroutine is that of an
// aborted run. token identifies the run from DBOS 1.6 on. It may be called more than once for a
// run, because the SDK retries the write on the same goroutine when a connection breaks.
func (r *Runs) dropsOutcome(workflowID, token string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.forgetParent(workflowID)
	own := r.returning(workflowID, token)
	if own != nil && r.caller().aborted() != own {
		own.pendingReturn.cleanUps = append(own.pendingReturn.cleanUps, r.noteCaller(&caller{run: own}))
	}
	return r.returnsLate(workflowID) || own != nil
}

// returning returns the aborted run of the workflow whose function has returned on this
// goroutine, or nil if it was another run. The caller holds mu.
func (r *Runs) returning(workflowID, token string) *run {
	if len(r.unreturned[workflowID]) == 0 {
		return nil
	}
	candidates := slices.DeleteFunc(slices.Clone(r.unreturned[workflowID]), func(own *run) bool {
		return isClosed(own.pendingReturn.done) || token != "" && own.token != "" && own.token != token
	})
	if own := r.caller().aborted(); slices.Contains(candidates, own) {
		return own
	}
	// Without a token, the SDK has at most one run of a workflow listed. The outcome is therefore that
	// of the latest run, unless a run is listed now.
	isLatest := func(own *run) bool { return !own.fence.Superseded() }
	if len(candidates) > 0 && (token != "" || slices.ContainsFunc(candidates, isLatest) || r.sdk.Load().Has(workflowID)) {
		return candidates[0]
	}
	return nil
}

// Yielded records that a run has returned a conflict, after which the SDK writes no outcome for it.
// Call it on the run's goroutine.
func (r *Runs) Yielded(workflowID string) {
	r.sdk.Load().Forget(workflowID)
	r.Returned(workflowID)
}

// Returned records that the SDK is about to wait on this goroutine for the outcome of a workflow,
// because it has recorded none for the run that has just returned.
func (r *Runs) Returned(workflowID string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.unreturned) > 0 || r.caller() != nil {
		// If the run's context has ended, the SDK may not wait at all.
		time.AfterFunc(r.config.Timing.RunMemory(), r.noteCaller(&caller{awaits: workflowID, run: r.caller().aborted()}))
	}
}

// holdAwait is called before the first poll of the SDK's wait for an outcome. If the run was
// aborted and came from a queue, nobody has its handle, and the wait fails at once. Otherwise it
// is held until the workflow has ended. In neither case does the run go on polling.
func (r *Runs) holdAwait(ctx context.Context, workflowID string) context.Context {
	r.mu.Lock()
	own := r.returning(workflowID, "")
	var queued bool
	if own != nil {
		queued = own.pendingReturn.listing.Queued
		own.pendingReturn.markDone()
	}
	r.mu.Unlock()
	r.forgetCaller()
	if own != nil && (queued || !r.ends.await(ctx, r.sdk.Load(), workflowID)) {
		return runfence.Refuse(ctx)
	}
	return ctx
}
