package plain

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/coordination/internal/goroutine"
	"github.com/kesita/platform/coordination/internal/runfence"
	"github.com/kesita/platform/coordination/internal/undocumented"
	"github.com/kesita/platform/coordination/timing"
)

// errStepFailed is what observers get for a failed step. The step's own error has already been
// encoded when the checkpoint is written.
var errStepFailed = errors.New("the step returned an error")

// Progress works out from the SDK's statements what each running workflow is doing. A step begins
// when the SDK finds no checkpoint for it, and ends when its checkpoint has been written.
type Progress struct {
	runs  *Runs
	waits *Waits
	holds holds
	// fenceOf returns the run that a context belongs to, or nil.
	fenceOf func(context.Context) *runfence.Run

	// mu guards the fields below.
	mu         sync.Mutex
	byWorkflow map[string]*position
	lastNumber int64
	// byGoroutine has the step that each goroutine began last. Retries removes those that have ended.
	byGoroutine map[uint64]stepID
}

// Idle is a running workflow that shows no progress.
type Idle struct {
	WorkflowID string
	// Number is positive, and stays the same for as long as the workflow keeps running here.
	Number int64
	// Moved is when it last did.
	Moved time.Time
}

// NewProgress returns a Progress for the workflows that runs follows. It passes their waits on to
// waits.
func NewProgress(runs *Runs, waits *Waits) *Progress {
	return &Progress{runs: runs, waits: waits, fenceOf: runs.FenceOf, byWorkflow: map[string]*position{}, byGoroutine: map[uint64]stepID{}}
}

// Idle returns the running workflows that are not inside a step. It also forgets workflows that
// have stopped running without an outcome, so it must be called periodically.
func (p *Progress) Idle() (idle []Idle) {
	p.mu.Lock()
	defer p.mu.Unlock()
	running := map[string]bool{}
	// Listed under the lock, so that a workflow which has just begun a step is not forgotten.
	for _, id := range p.runs.Running() {
		if at := p.positionOf(id); len(at.open) == 0 && !running[id] {
			idle = append(idle, Idle{WorkflowID: id, Number: at.number, Moved: at.moved})
		}
		running[id] = true
	}
	for id := range p.byWorkflow {
		if !running[id] && p.runs.sdk.Load().Err() == nil { // Outlasting needs those that a shutdown has interrupted
			p.forget(id)
		}
	}
	return idle
}

// InStep returns the workflows that have a step open, other than a wait. Moved is when the oldest of
// those steps began. Call Idle first, which forgets the workflows that no longer run.
func (p *Progress) InStep() (working []Idle) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for id, at := range p.byWorkflow {
		if since, is := at.workingSince(); is {
			working = append(working, Idle{WorkflowID: id, Number: at.number, Moved: since})
		}
	}
	return working
}

// forget removes the record of a workflow that no longer runs here. The caller holds mu.
func (p *Progress) forget(workflowID string) {
	if at := p.byWorkflow[workflowID]; at != nil {
		at.leaveWait()
	}
	delete(p.byWorkflow, workflowID)
	p.waits.end(workflowID, false)
}

// positionOf returns the record of a workflow, and creates it if necessary. The caller holds mu.
func (p *Progress) positionOf(workflowID string) *position {
	if p.byWorkflow[workflowID] == nil {
		p.lastNumber++
		p.byWorkflow[workflowID] = &position{number: p.lastNumber, moved: time.Now(), stepped: time.Now(), open: map[int]openStep{}, wait: notWaiting}
	}
	return p.byWorkflow[workflowID]
}

// stepStatement is a statement that reads or writes the checkpoint of one step. Its context carries
// it under stepKey, because pgx does not pass the arguments to TraceQueryEnd.
type stepStatement struct {
	undocumented.Step
	use undocumented.Use
	// purpose, selects and goroutine are set for a StepLookup.
	selects   bool
	purpose   undocumented.Purpose
	goroutine uint64
	// sent is set if the statement writes the checkpoint.
	sent time.Time
}

type stepKey struct{}

// endedKey is the context key of the ID of the workflow whose outcome a statement records.
type endedKey struct{}

// statementBegins must be called before the statement's arguments are rewritten.
func (p *Progress) statementBegins(ctx context.Context, use undocumented.Use, q pgx.TraceQueryStartData) context.Context {
	args := q.Args
	switch use {
	case undocumented.StepLookup:
		from := undocumented.CurrentLookup()
		lookup := stepStatement{Step: undocumented.StepOf(args), use: use, purpose: from.Purpose, selects: from.Selects}
		if !from.Sequential {
			lookup.goroutine = goroutine.ID()
		}
		if observe, managed := ctx.Value(undocumented.LookupKey{}).(undocumented.LookupObserver); managed {
			run, _ := p.runs.runOf(ctx)
			observe(run.WorkflowID, lookup.Number, lookup.purpose)
		}
		return context.WithValue(ctx, stepKey{}, lookup)
	case undocumented.StepSuccess, undocumented.StepFailure:
		p.fenceOf(ctx).AbortIfInDoubt(undocumented.StepOf(args).Number)
		return context.WithValue(ctx, stepKey{}, stepStatement{Step: undocumented.StepOf(args), use: use, sent: time.Now()})
	case undocumented.History:
		if !undocumented.RecordsCall(q.SQL) {
			return ctx
		}
		return context.WithValue(ctx, stepKey{}, stepStatement{Step: undocumented.Step{Number: undocumented.StepOf(args).Number}, sent: time.Now()})
	case undocumented.Ending:
		return context.WithValue(ctx, endedKey{}, undocumented.EndedWorkflow(args))
	default:
		return ctx
	}
}

// statementEnds records that the workflow of ctx has moved. If the statement wrote the checkpoint
// of one of the application's steps, it reports that step to the observers.
func (p *Progress) statementEnds(ctx context.Context, q pgx.TraceQueryEndData) {
	hasRow := q.Err == nil && q.CommandTag.RowsAffected() > 0
	// The outcome of an aborted run matches no row, and a later run may own the record by now.
	if id, ends := ctx.Value(endedKey{}).(string); ends && hasRow {
		p.mu.Lock()
		p.forget(id)
		p.mu.Unlock()
	}
	run, inRun := p.runs.runOf(ctx)
	if !inRun {
		return
	}
	step, _ := ctx.Value(stepKey{}).(stepStatement)
	if deadline, limited := ctx.Deadline(); limited && step.use == undocumented.OtherUse {
		p.limitWait(run, deadline)
	}
	if q.Err != nil {
		step = stepStatement{} // the SDK may send it again
	}
	if p.advance(run, step, hasRow) {
		// The step may crash the process, so the report of the wait is withdrawn before it runs.
		p.waits.flush(context.WithoutCancel(ctx))
	}
	if step.Name != "" && hasRow {
		p.runs.traceStep(ctx, step)
	}
	if step.Name != "" && !step.Internal() && hasRow {
		p.report(ctx, run.WorkflowID, step)
	}
}

// advance applies a statement to the position of a run. It returns true if a step is about to run
// while the database may still take the workflow for a waiting one.
func (p *Progress) advance(run undocumented.Run, step stepStatement, hasRow bool) (misleading bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	at := p.positionOf(run.WorkflowID)
	at.moved = time.Now()
	endsWait := false
	switch step.use {
	case undocumented.OtherUse:
		return false
	case undocumented.StepLookup:
		at.lookedUp(run.Anchor, step, hasRow)
		if step.purpose == undocumented.Working && !hasRow {
			p.byGoroutine[cmp.Or(step.goroutine, at.goroutine)] = stepID{run.WorkflowID, step.Number}
		}
	default:
		endsWait = at.recorded(step.Number)
	}
	if at.stepped = at.moved; at.onlyWaits() {
		p.waits.begin(run.WorkflowID, at.wait)
		return false
	}
	return p.waits.end(run.WorkflowID, endsWait) && step.use == undocumented.StepLookup && step.purpose == undocumented.Working
}

// limitWait withdraws the report of a run's wait in time for deadline, which is that of a statement
// with which the wait polls. The timeout of a handle ends a wait without a checkpoint. It passes
// again in each replay, so a crash that follows it would otherwise never cost an attempt.
func (p *Progress) limitWait(run undocumented.Run, deadline time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	at := p.byWorkflow[run.WorkflowID]
	if at == nil || at.timeout != nil || !at.onlyWaits() || at.run.Value() != run.Anchor {
		return
	}
	var timeout *time.Timer
	timeout = time.AfterFunc(time.Until(deadline)-timing.WaitWithdrawal, func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		if at.timeout == timeout {
			at.leaveWait()
			p.waits.end(run.WorkflowID, false)
		}
	})
	at.timeout = timeout
}

// report tells the observers of a step that has already ended. It cannot be done earlier, because
// the name of a step first appears in its checkpoint.
func (p *Progress) report(ctx context.Context, workflowID string, step stepStatement) {
	_, end := p.runs.config.Log.Begin(ctx, event.Step,
		slog.String("workflow_id", workflowID), slog.String("step", step.Name), slog.Time(event.StartedAt, step.Began))
	if step.use == undocumented.StepFailure {
		end(errStepFailed)
		return
	}
	end(nil)
}
