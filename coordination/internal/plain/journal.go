package plain

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/kesita/platform/coordination/internal/admission"
	"github.com/kesita/platform/coordination/internal/runfence"
	"github.com/kesita/platform/coordination/internal/signin"
	"github.com/kesita/platform/coordination/internal/undocumented"
	"github.com/kesita/platform/coordination/pgerr"
)

// PoolTracer traces both the statements of a pool and the requests for its connections.
type PoolTracer interface {
	pgx.QueryTracer
	pgxpool.AcquireTracer
}

// Journal is the tracer of the SDK's pool.
type Journal struct {
	Runs *Runs
	// Next is called first, for every event.
	Next     PoolTracer
	Queues   *Queues
	Progress *Progress
	Backlog  Backlog
	// Failed is told of each platform fault.
	Failed func(error)
	// Launched is closed when the queue runner may begin.
	Launched <-chan struct{}
	// NoSchedules keeps the SDK from loading its schedules, so that this process fires none. It declares none either.
	NoSchedules bool
	// Opener is the goroutine that has created the application's dbos.Context.
	Opener uint64
}

// afterSuccess is what remains to be done when a statement has succeeded, given the number of its rows. The
// statement's context carries it under afterSuccessKey, because pgx does not pass the arguments to
// TraceQueryEnd.
type afterSuccess func(rows int64)

type afterSuccessKey struct{}

// TraceAcquireStart implements pgxpool.AcquireTracer. It blocks the queue runner until the launch
// is complete. It blocks it again once the watchdog has decided to end the process, because any
// workflow claimed then would lose an attempt.
func (j Journal) TraceAcquireStart(ctx context.Context, pool *pgxpool.Pool, data pgxpool.TraceAcquireStartData) context.Context {
	if c := j.Runs.caller(); c != nil && c.awaits != "" {
		ctx = j.Runs.holdAwait(ctx, c.awaits)
	}
	j.Progress.holdBeforeStep(ctx)
	j.Progress.holdStepInDoubt(ctx)
	if !isClosed(j.Launched) && undocumented.CurrentRunnerCall() != undocumented.NoRunnerCall {
		select {
		case <-j.Launched:
		case <-ctx.Done():
		}
	}
	if j.NoSchedules && undocumented.LoadsSchedules() {
		<-ctx.Done()
	}
	ctx = j.Next.TraceAcquireStart(ctx, pool, data)
	if isClosed(j.Runs.config.Verdict) && undocumented.CurrentRunnerCall() != undocumented.NoRunnerCall {
		<-ctx.Done()
	}
	return j.Backlog.acquireBegins(ctx, pool)
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// TraceAcquireEnd implements pgxpool.AcquireTracer.
func (j Journal) TraceAcquireEnd(ctx context.Context, pool *pgxpool.Pool, data pgxpool.TraceAcquireEndData) {
	j.Next.TraceAcquireEnd(ctx, pool, data)
	j.Backlog.acquireEnds(ctx, data.Conn)
	j.noteError(ctx, data.Err)
}

// TraceQueryStart implements pgx.QueryTracer.
func (j Journal) TraceQueryStart(ctx context.Context, conn *pgx.Conn, q pgx.TraceQueryStartData) context.Context {
	ctx = noteClosed(j.Next.TraceQueryStart(ctx, conn, q), conn)
	use := undocumented.UseOf(q.SQL, q.Args)
	ctx = j.Progress.statementBegins(ctx, use, q)
	switch statement := undocumented.Classify(q.SQL); {
	case !undocumented.IsRead(q.SQL) && len(q.Args) > 0 && j.Runs.config.Fence.Barred():
		return runfence.Refuse(ctx)
	case j.NoSchedules && j.declaresSchedule(ctx, q.SQL):
		undocumented.Skip(q.Args)
		return ctx
	case use == undocumented.Ending:
		return j.ending(ctx, q.Args)
	case statement == undocumented.Claim:
		claimed := undocumented.Claimed(q.Args)
		return then(ctx, func(int64) { j.Runs.claimed(claimed) })
	case len(q.Args) == 0 && j.Runs.sentByManaged(ctx):
		return runfence.Admit(ctx, conn, j.Runs.FenceOf(ctx))
	case statement == undocumented.Outcome, len(q.Args) == 0:
		// The outcome of a child is recorded with its parent's context, and so are BEGIN and COMMIT.
		return runfence.Admit(ctx, conn, nil)
	}
	own := j.Runs.of(ctx)
	if use == undocumented.Cancelling {
		if _, inRun := j.Runs.runOf(ctx); !inRun && own != nil && slices.Equal(undocumented.Cancelled(q.Args), []string{own.workflowID}) {
			return ctx // the caller that started the aborted run has cancelled it
		}
		if j.Runs.spares(own, undocumented.Cancelled(q.Args)) {
			return runfence.Refuse(ctx)
		}
	}
	ctx = j.prepare(ctx, own, use, q)
	if own == nil {
		return runfence.Admit(ctx, conn, j.Runs.FenceOf(ctx))
	}
	if own.fence.Ended() {
		j.Runs.noteRefusal(ctx, own)
	}
	return runfence.Admit(ctx, conn, own.fence)
}

func then(ctx context.Context, next afterSuccess) context.Context {
	return context.WithValue(ctx, afterSuccessKey{}, next)
}

// ending keeps a run from recording an outcome if it was aborted, if a drain holds one of its
// steps, or if another executor has claimed the workflow.
func (j Journal) ending(ctx context.Context, args []any) context.Context {
	workflowID := undocumented.EndedWorkflow(args)
	if !j.Runs.dropsOutcome(workflowID, undocumented.EndingToken(args)) && !j.Progress.leavesStepBehind(workflowID) {
		undocumented.Restrict(args, conditions.Get("own_claim"))
		return ctx
	}
	undocumented.Restrict(args, conditions.Get("no_row"))
	return then(ctx, func(int64) { j.Runs.Returned(workflowID) })
}

// prepare does what a statement needs before it is sent. own is its run, or nil. Before a step, it
// waits until the lease is confirmed. It aborts a run whose step has failed after a platform
// fault.
func (j Journal) prepare(ctx context.Context, own *run, use undocumented.Use, q pgx.TraceQueryStartData) context.Context {
	step := undocumented.StepOf(q.Args)
	ctx = j.Runs.endSkippedWait(ctx, own, step, q)
	j.Runs.recordQuarantine(ctx, q)
	noteReplay := j.Runs.watchLookup(ctx, own, use, q)
	switch use {
	case undocumented.StepLookup:
		if err := j.Runs.awaitLease(ctx, own); err != nil {
			undocumented.Refuse(q.Args, err)
		} else if own != nil {
			return then(ctx, func(rows int64) { noteReplay(rows > 0); j.Runs.lookedUp(own, step.Number, rows > 0) })
		}
	case undocumented.StepSuccess, undocumented.StepFailure:
		if own == nil {
			break
		}
		if began := j.Runs.stepEnded(own, step); use == undocumented.StepFailure && !own.fence.Ended() {
			if cause := j.Runs.causeOf(ctx, own, step, began); cause != nil {
				j.Runs.abort(ctx, own, cause)
			}
		}
	case undocumented.Starting:
		if workflowID, here := undocumented.Started(q.Args); here {
			j.Runs.starts(own, workflowID)
		}
		undocumented.KeepExecutor(q.Args)
	case undocumented.Listing:
		undocumented.Restrict(q.Args, conditions.Get("no_probe"))
	default:
		j.hideProbeQueues(q)
	}
	return ctx
}

func (j Journal) hideProbeQueues(q pgx.TraceQueryStartData) {
	switch {
	case undocumented.Classify(q.SQL) != undocumented.ListQueues:
	case undocumented.CurrentRunnerCall() == undocumented.ReadingQueues:
		undocumented.Restrict(q.Args, fmt.Sprintf(conditions.Get("no_probe_queue_but"), j.Queues.probe))
		j.Queues.listenToProbe()
	case undocumented.ListsAllQueues(q.SQL):
		undocumented.Restrict(q.Args, conditions.Get("no_probe_queue"))
	}
}

// TraceQueryEnd implements pgx.QueryTracer.
func (j Journal) TraceQueryEnd(ctx context.Context, conn *pgx.Conn, q pgx.TraceQueryEndData) {
	j.Next.TraceQueryEnd(ctx, conn, q)
	j.Progress.statementEnds(ctx, q)
	j.Progress.noteReliance(ctx, conn, q)
	j.Backlog.statementEnds(conn, q)
	if q.Err != nil && !undocumented.CalledBySDK() { // workflow.RunTransaction may use this pool
		j.Runs.FenceOf(ctx).NoteCut(conn, q.Err)
	}
	runfence.Done(conn)
	if next, found := ctx.Value(afterSuccessKey{}).(afterSuccess); found && q.Err == nil {
		next(q.CommandTag.RowsAffected())
	}
	if e, refused := errors.AsType[*pgconn.PgError](q.Err); refused && admission.IsHeld(conn.PgConn()) && pgerr.Of(e) == pgerr.Outage {
		undocumented.MakeRetryable(e) // on a pool that the application shares; see lease.Identity.JournalConfig
	}
	j.noteError(ctx, q.Err)
}

// TraceRelease implements pgxpool.ReleaseTracer.
func (Journal) TraceRelease(_ *pgxpool.Pool, data pgxpool.TraceReleaseData) { runfence.Done(data.Conn) }

// noteError handles an error on the SDK's pool. If it is a platform fault that the SDK will pass on to
// a workflow instead of retrying, that run is aborted.
func (j Journal) noteError(ctx context.Context, err error) {
	if !pgerr.Infrastructure(err) && !signin.Refused(err) || uninformative(ctx) {
		return
	}
	j.Failed(err)
	if _, inRun := j.Runs.runOf(ctx); !inRun {
		return // the SDK's loops try again, and other callers get the error
	}
	j.Runs.Fault(ctx, err)
	if !undocumented.Repeats(err) {
		j.Runs.abort(ctx, j.Runs.of(ctx), err)
	}
}

// closedKey marks the context of a statement whose connection was closed before it began.
type closedKey struct{}

func noteClosed(ctx context.Context, conn *pgx.Conn) context.Context {
	if conn.IsClosed() {
		return context.WithValue(ctx, closedKey{}, true)
	}
	return ctx
}

// uninformative reports whether a statement's error says nothing about the platform. That is so when the
// caller cancelled the statement, and when an earlier error had already closed the connection, as
// with the rollback after a failure.
func uninformative(ctx context.Context) bool {
	return ctx.Err() != nil || ctx.Value(closedKey{}) != nil
}
