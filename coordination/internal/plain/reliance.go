package plain

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/kesita/platform/coordination/internal/goroutine"
	"github.com/kesita/platform/coordination/internal/undocumented"
)

// noteReliance tells the run of ctx about a step that begins, about a checkpoint that it has read or written, or about
// a write that one of its steps has made through the SDK, such as a message.
func (p *Progress) noteReliance(ctx context.Context, conn *pgx.Conn, q pgx.TraceQueryEndData) {
	step, ofStep := ctx.Value(stepKey{}).(stepStatement)
	hasRow := q.CommandTag.RowsAffected() > 0
	switch {
	case q.Err != nil:
	case !ofStep:
		// A write in a transaction counts at its commit. That saves most calls of InStep, which walks the stack.
		committed := hasRow && !q.CommandTag.Select() && conn.PgConn().TxStatus() == 'I' || q.CommandTag.String() == "COMMIT"
		if committed && undocumented.InStep() {
			p.runs.config.Fence.Wrote(p.fenceOf(ctx))
		}
	case hasRow:
		p.fenceOf(ctx).Recorded(step.Number, step.sent)
	case step.use == undocumented.StepSuccess, step.use == undocumented.StepFailure: // an earlier try has written it
		p.fenceOf(ctx).Recorded(step.Number, time.Time{})
	case step.use == undocumented.StepLookup && step.purpose == undocumented.Working && !step.selects:
		p.fenceOf(ctx).StepBegins(step.Number)
	}
}

// holdStepInDoubt is called before a connection is taken from the SDK's pool. If that is for the checkpoint of a step
// in doubt, it first lets the parallel steps finish. The wait is limited, because they may be waiting for this step.
func (p *Progress) holdStepInDoubt(ctx context.Context) {
	if !p.runs.config.Fence.ServerChangedSince(time.Time{}) {
		return
	}
	run, inRun := p.runs.runOf(ctx)
	if !inRun {
		return
	}
	fence := p.runs.config.Fence.Latest(run.WorkflowID)
	if !fence.HasStepInDoubt() || fence != p.fenceOf(ctx) || !undocumented.RecordsStep() {
		return
	}
	limited, cancel := context.WithTimeout(p.runs.sdk.Load(), p.runs.config.Timing.StepSettle)
	defer cancel()
	fence.AwaitOtherSteps(limited, p.stepOfCaller(run.WorkflowID))
}

// stepOfCaller returns the number of the latest open step on the calling goroutine, or -1.
func (p *Progress) stepOfCaller(workflowID string) int {
	own, sequential, latest := goroutine.ID(), undocumented.OnWorkflowGoroutine(), -1
	p.mu.Lock()
	defer p.mu.Unlock()
	for number, step := range p.positionOf(workflowID).open {
		if step.goroutine == own || step.goroutine == 0 && sequential {
			latest = max(latest, number)
		}
	}
	return latest
}
