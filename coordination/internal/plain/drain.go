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

// A draining worker holds each run that a peer can continue where it asks for the connection with which its
// next step would begin. There it occupies no connection, and its parallel steps can still finish. So can the
// steps of its children, which its deferred calls might cancel. The run is then aborted, and the step fails.

// Standing is what a run is doing, as far as a drain is concerned. If several apply, the greatest
// counts.
type Standing int

// The standings of a run.
const (
	// Idling is a run that only waits, or has been outside any step for Timing.LeaseCheck.
	Idling Standing = iota
	// Moving is a run that will probably soon end, or reach a step.
	Moving
	// Held is a run that is held before its next step, and can be ended.
	Held
	// Working is a run that has a step in progress.
	Working
)

// holds is the part of a Progress that holds the runs.
type holds struct {
	// runsOn is the argument of Drain, and nil before.
	runsOn atomic.Pointer[func(workflowID string) bool]

	// Progress.mu guards the fields below. Their keys are workflow IDs.

	// asking counts the goroutines that wait for the answer of runsOn. held has the runs that were held.
	asking map[string]int
	held   map[string]*runfence.Run
}

// Drain keeps each run from beginning another step of the SDK, unless runsOn allows it.
func (p *Progress) Drain(runsOn func(workflowID string) bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.holds.asking, p.holds.held = map[string]int{}, map[string]*runfence.Run{}
	p.holds.runsOn.Store(&runsOn)
}

// Standing returns the standing of each running workflow, by its use of the SDK's steps and waits.
func (p *Progress) Standing() map[string]Standing {
	p.mu.Lock()
	defer p.mu.Unlock()
	standing := map[string]Standing{}
	for _, id := range p.runs.Running() {
		at, held := p.positionOf(id), p.holds.held[id]
		switch _, working := at.workingSince(); {
		case working:
			standing[id] = Working
		case held != nil && !held.Ended():
			standing[id] = Held
		case p.holds.asking[id] > 0, !at.onlyWaits() && time.Since(at.stepped) < p.runs.config.Timing.LeaseCheck:
			standing[id] = Moving
		default:
			standing[id] = Idling
		}
	}
	p.runs.awaitDescendants(standing)
	return standing
}

// awaitDescendants turns Held into Moving for each run whose context is that of a busy run too.
func (r *Runs) awaitDescendants(standing map[string]Standing) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for id, at := range standing {
		for above := r.parents[id]; above != nil && (at == Working || at == Moving); above = above.parent {
			if standing[above.workflowID] == Held {
				standing[above.workflowID] = Moving
			}
		}
	}
}

// holdBeforeStep is called before a connection is taken from the SDK's pool. During a drain it blocks a run that is
// about to begin a step until the run has been ended, so that the step is refused. A run of package workflow stays
// until the SDK is shut down: it has no handle, and its children are not known.
func (p *Progress) holdBeforeStep(ctx context.Context) {
	runsOn := p.holds.runsOn.Load()
	if runsOn == nil {
		return
	}
	run, inRun := p.runs.runOf(ctx)
	if !inRun || !undocumented.BeginsStep() {
		return
	}
	fence := p.runs.FenceOf(ctx)
	if fence == nil || fence.Ended() || !p.mustHold(run.WorkflowID, fence, *runsOn) {
		return
	}
	ended := fence.Quieted()
	if _, managed := p.runs.managed(ctx); managed {
		ended = nil
	}
	select {
	case <-ended:
	case <-p.runs.sdk.Load().Done():
		fence.End()
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.positionOf(run.WorkflowID).stepped = time.Now()
}

// mustHold decides whether the calling goroutine is held, and records it. A step that this goroutine began earlier
// is over, even if it has no checkpoint.
func (p *Progress) mustHold(workflowID string, fence *runfence.Run, runsOn func(workflowID string) bool) bool {
	own, sequential := goroutine.ID(), undocumented.OnWorkflowGoroutine()
	p.mu.Lock()
	defer p.mu.Unlock()
	maps.DeleteFunc(p.positionOf(workflowID).open, func(_ int, step openStep) bool {
		return step.goroutine == own || step.goroutine == 0 && sequential
	})
	p.holds.asking[workflowID]++
	p.mu.Unlock()
	goesOn := runsOn(workflowID)
	p.mu.Lock()
	p.holds.asking[workflowID]--
	if p.positionOf(workflowID).stepped = time.Now(); !goesOn {
		p.holds.held[workflowID] = fence
	}
	return p.holds.held[workflowID] == fence
}

// leavesStepBehind reports whether a workflow whose function has returned has a step of dbos.Go that is
// held, and none that runs. Recording its outcome would lose that step, so a peer must replay it.
func (p *Progress) leavesStepBehind(workflowID string) bool {
	if p.holds.runsOn.Load() == nil {
		return false
	}
	for {
		time.Sleep(timing.DrainSettle) //nolint:forbidigo // nothing signals that a goroutine is on its way to a step
		p.mu.Lock()
		_, working := p.positionOf(workflowID).workingSince()
		decided, held := p.holds.asking[workflowID] == 0, p.holds.held[workflowID] != nil
		p.mu.Unlock()
		if decided {
			return held && !working
		}
	}
}
