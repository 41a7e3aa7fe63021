package plain

import (
	"context"
	"maps"
	"sync/atomic"
	"time"

	"github.com/kesita/platform/coordination/internal/goroutine"
	"github.com/kesita/platform/coordination/internal/runfence"
	"github.com/kesita/platform/coordination/internal/undocumented"
	"github.com/kesita/platform/coordination/timing"
)

// A draining worker holds each run where it asks for the connection with which its next step would
// begin. There it occupies no connection, and its parallel steps can still finish. Once the workflow
// has been handed over, the run stays where it is, or at its next call of the SDK if it was waiting.
// If it got an error instead, its deferred calls could cancel a child whose step is still running here.

// Standing is what a run is doing, as far as a drain is concerned. If several apply, the greatest
// counts.
type Standing int

// The standings of a run.
const (
	// Moving is a run in the workflow's own code. It will soon end, or reach a step.
	Moving Standing = iota
	// Resting is a run that only waits, or is held before its next step.
	Resting
	// Working is a run that has a step in progress.
	Working
)

// holds is the part of a Progress that holds the runs.
type holds struct {
	draining atomic.Bool

	// Progress.mu guards the fields below.

	// count is the number of goroutines that are held, by workflow ID.
	count map[string]int
	// released has the runs that were held until their workflows had ended.
	released map[*runfence.Run]bool
}

// Drain keeps every run from beginning another step of the SDK.
func (p *Progress) Drain() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.holds.count, p.holds.released = map[string]int{}, map[*runfence.Run]bool{}
	p.holds.draining.Store(true)
}

// Standing returns the standing of each running workflow, by its use of the SDK's steps and waits.
func (p *Progress) Standing() map[string]Standing {
	p.mu.Lock()
	defer p.mu.Unlock()
	standing := map[string]Standing{}
	for _, id := range p.runs.Running() {
		at := p.positionOf(id)
		switch _, working := at.workingSince(); {
		case working:
			standing[id] = Working
		case p.holds.count[id] > 0, at.onlyWaits():
			standing[id] = Resting
		default:
			standing[id] = Moving
		}
	}
	return standing
}

// holdBeforeStep is called before a connection is taken from the SDK's pool. During a drain it blocks
// a run that is about to begin a step, until the SDK is shut down. A run of dbos.RegisterWorkflow is
// also released when its workflow has ended elsewhere, because its handle gets the outcome only after
// its function has returned. In both cases the run has been ended, so the step is refused.
func (p *Progress) holdBeforeStep(ctx context.Context) {
	if !p.holds.draining.Load() {
		return
	}
	run, inRun := p.runs.runOf(ctx)
	// The SDK records the outcome of a child with its parent's context, and that must not be held.
	if !inRun || !undocumented.BeginsStep() && (!p.runs.wasSurrendered(run.WorkflowID) || !undocumented.ServesACall()) {
		return
	}
	fence := p.runs.FenceOf(ctx)
	// A run that was discarded for another reason must return, because its steps may never be recorded.
	if fence == nil || fence.Ended() && !p.runs.wasSurrendered(run.WorkflowID) || !p.beginHold(run.WorkflowID, fence) {
		return
	}
	sdk := p.runs.sdk.Load()
	if _, managed := p.runs.managed(ctx); managed {
		<-sdk.Done()
	} else {
		p.runs.ends.await(sdk, sdk, run.WorkflowID)
	}
	fence.End()
	p.mu.Lock()
	defer p.mu.Unlock()
	p.holds.count[run.WorkflowID]--
	p.holds.released[fence] = true
}

// beginHold counts a goroutine as held, and returns false if its run has been released before.
// A step that this goroutine began earlier is over, even if it has no checkpoint.
func (p *Progress) beginHold(workflowID string, fence *runfence.Run) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.holds.released[fence] {
		return false
	}
	p.holds.count[workflowID]++
	held, sequential := goroutine.ID(), undocumented.OnWorkflowGoroutine()
	maps.DeleteFunc(p.positionOf(workflowID).open, func(_ int, step openStep) bool {
		return step.goroutine == held || step.goroutine == 0 && sequential
	})
	return true
}

// leavesStepBehind reports whether a workflow whose function has returned has a step of dbos.Go that is
// held, and none that runs. Recording its outcome would lose that step, so a peer must replay it.
func (p *Progress) leavesStepBehind(workflowID string) bool {
	if !p.holds.draining.Load() {
		return false
	}
	time.Sleep(timing.DrainSettle) //nolint:forbidigo // nothing signals that a goroutine is on its way to a step
	p.mu.Lock()
	defer p.mu.Unlock()
	_, working := p.positionOf(workflowID).workingSince()
	return p.holds.count[workflowID] > 0 && !working
}

// wasSurrendered reports whether the workflow has been handed over.
func (r *Runs) wasSurrendered(workflowID string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	_, surrendered := r.surrendered[workflowID]
	return surrendered
}
