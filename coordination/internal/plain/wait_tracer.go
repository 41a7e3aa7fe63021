package plain

import (
	"context"

	"github.com/dbos-inc/dbos-transact-golang/dbos"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/coordination/internal/runfence"
	"github.com/kesita/platform/coordination/internal/undocumented"
	"github.com/kesita/platform/coordination/loop"
	"github.com/kesita/platform/coordination/timing"
)

// WaitTracer reports waits in a worker that has no plain DBOS workflows, and therefore no Journal.
// A workflow of package workflow can still call dbos.Recv or dbos.Sleep, and keeps its claim while
// it waits in them. Call Attach, and then Start.
type WaitTracer struct {
	loop.Group
	progress *Progress
}

// NewWaitTracer returns a tracer for the SDK's pool that reports through note.
func NewWaitTracer(t timing.Timing, log *event.Log, fence *runfence.Fence, note NoteWaits) *WaitTracer {
	waits := NewWaits(t, log, note)
	progress := NewProgress(NewRuns(Config{Timing: t, Log: log, Fence: fence}), waits)
	progress.fenceOf = func(ctx context.Context) *runfence.Run {
		run, _ := runfence.From(ctx)
		return run
	}
	forgetEnded := loop.New(loop.Every(t.Summary), func(context.Context) { progress.Idle() })
	return &WaitTracer{Group: loop.Group{waits, forgetEnded}, progress: progress}
}

// Attach is Runs.Attach.
func (w *WaitTracer) Attach(sdk dbos.Context) error { return w.progress.runs.Attach(sdk) }

// Progress returns what the tracer knows about the SDK's steps and waits.
func (w *WaitTracer) Progress() *Progress { return w.progress }

// TraceAcquireStart implements pgxpool.AcquireTracer.
func (w *WaitTracer) TraceAcquireStart(ctx context.Context, _ *pgxpool.Pool, _ pgxpool.TraceAcquireStartData) context.Context {
	w.progress.holdBeforeStep(ctx)
	w.progress.holdStepInDoubt(ctx)
	return ctx
}

// TraceAcquireEnd implements pgxpool.AcquireTracer.
func (*WaitTracer) TraceAcquireEnd(context.Context, *pgxpool.Pool, pgxpool.TraceAcquireEndData) {}

// TraceQueryStart implements pgx.QueryTracer.
func (w *WaitTracer) TraceQueryStart(ctx context.Context, _ *pgx.Conn, q pgx.TraceQueryStartData) context.Context {
	ctx = w.progress.statementBegins(ctx, undocumented.UseOf(q.SQL, q.Args), q)
	w.progress.runs.recordQuarantine(ctx, q)
	return ctx
}

// TraceQueryEnd implements pgx.QueryTracer.
func (w *WaitTracer) TraceQueryEnd(ctx context.Context, conn *pgx.Conn, q pgx.TraceQueryEndData) {
	w.progress.noteReliance(ctx, conn, q)
	if ctx.Value(stepKey{}) != nil || ctx.Value(endedKey{}) != nil {
		w.progress.statementEnds(ctx, q)
	}
}
