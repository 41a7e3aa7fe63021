package workflow

import (
	"context"
	"runtime"
	"time"
)

// Drain keeps every run from beginning another step, or another try of a step, unless
// HostConfig.RunsOn allows it. Call it once. A run that gets that far is held until its workflow has been
// handed over.
func (h *Host) Drain() { close(h.draining) }

// Standing returns the IDs of the workflows whose runs are in a step, and of those whose runs are
// held by [Host.Drain].
func (h *Host) Standing() (working, held []string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, r := range h.runs {
		switch {
		case r.held:
			held = append(held, r.WorkflowID)
		case r.inside > 0:
			working = append(working, r.WorkflowID)
		}
	}
	return working, held
}

// holdIfDraining returns nil unless the worker is draining; see awaitHandover.
func (r *run) holdIfDraining() error {
	select {
	case <-r.host.draining:
		if !r.runsOn(0) {
			return r.awaitHandover()
		}
	default:
	}
	return nil
}

func (r *run) runsOn(after time.Duration) bool {
	return r.host.config.RunsOn != nil && r.host.config.RunsOn(r.WorkflowID, after)
}

// pauseUnlessDraining is pause, for the time between two tries of a step. If a peer can make the next
// try, a drain does not wait for it.
func (r *run) pauseUnlessDraining(ctx context.Context, d time.Duration) error {
	end := time.Now().Add(d)
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(d):
		return nil
	case <-r.host.draining:
	}
	if !r.runsOn(time.Until(end)) {
		return r.awaitHandover()
	}
	return pause(ctx, time.Until(end))
}

// awaitHandover ends the run's goroutine, as a wait does, once the workflow is being handed over.
// That may take a while, because the run can have parallel steps of the SDK. If the workflow's
// context ends first, awaitHandover returns that error.
//
// A run that has called the SDK stays until its context ends. Its deferred calls could otherwise
// cancel a child of dbos.RunWorkflow whose step is still running here.
func (r *run) awaitHandover() error {
	r.host.mu.Lock()
	r.held = true
	r.host.mu.Unlock()
	if r.calledSDK() {
		<-r.sdk.Done()
	}
	select {
	case <-r.fenceEnded:
	case <-r.sdk.Done():
	}
	select {
	case <-r.fenceEnded:
		_ = r.abortOn(errReplaced)
		runtime.Goexit()
	default:
	}
	return r.sdk.Err()
}
