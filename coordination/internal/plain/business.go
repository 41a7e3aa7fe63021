package plain

import (
	"context"
	"errors"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/kesita/platform/coordination/internal/runfence"
	"github.com/kesita/platform/coordination/internal/undocumented"
	"github.com/kesita/platform/coordination/pgerr"
)

// Business is the tracer of the application's own pools. It reports platform faults to Runs:
// outages, and writes that the fence refused. Deadlocks, conflicts and the application's own
// timeouts remain the application's errors, as they are without Kesita.
type Business struct {
	Runs *Runs
	// IsOutage is lease.Lease.IsOutage.
	IsOutage func(ctx context.Context, err error) bool
}

var errLeftToJournal = errors.New("left to the journal, because a fault of the database may have caused this failure")

func (b Business) noteError(ctx context.Context, err error) {
	if err != nil && !uninformative(ctx) && (pgerr.Of(err) == pgerr.Fenced || b.IsOutage(ctx, err)) {
		b.Runs.Fault(ctx, err)
		if !undocumented.Repeats(err) && undocumented.LooksUpTransaction() { // no failed step will follow
			b.Runs.abort(ctx, b.Runs.of(ctx), err)
		}
	}
}

// TraceQueryStart implements pgx.QueryTracer.
//
// A data source records the error of a failed transaction before the journal does, and a later run
// would read the error from there. That record is optional, so it is suppressed after a fault
// during the step. The journal's tracer then decides whether the error is kept.
func (b Business) TraceQueryStart(ctx context.Context, conn *pgx.Conn, q pgx.TraceQueryStartData) context.Context {
	if undocumented.UseOf(q.SQL, q.Args) == undocumented.TransactionFailure && b.Runs.mayHaveMetFault(ctx) {
		undocumented.Refuse(q.Args, errLeftToJournal)
	}
	return noteClosed(ctx, conn)
}

// TraceQueryEnd implements pgx.QueryTracer.
func (b Business) TraceQueryEnd(ctx context.Context, _ *pgx.Conn, q pgx.TraceQueryEndData) {
	b.noteError(ctx, q.Err)
}

// TraceAcquireStart implements pgxpool.AcquireTracer.
func (b Business) TraceAcquireStart(ctx context.Context, _ *pgxpool.Pool, _ pgxpool.TraceAcquireStartData) context.Context {
	if errors.Is(ctx.Err(), runfence.ErrEnded) {
		b.Runs.Refused(ctx)
	}
	return ctx
}

// TracePrepareStart implements pgx.PrepareTracer.
func (Business) TracePrepareStart(ctx context.Context, conn *pgx.Conn, _ pgx.TracePrepareStartData) context.Context {
	return noteClosed(ctx, conn)
}

// TracePrepareEnd implements pgx.PrepareTracer.
func (b Business) TracePrepareEnd(ctx context.Context, _ *pgx.Conn, data pgx.TracePrepareEndData) {
	b.noteError(ctx, data.Err)
}

// TraceBatchStart implements pgx.BatchTracer.
func (Business) TraceBatchStart(ctx context.Context, conn *pgx.Conn, _ pgx.TraceBatchStartData) context.Context {
	return noteClosed(ctx, conn)
}

// TraceBatchQuery implements pgx.BatchTracer.
func (b Business) TraceBatchQuery(ctx context.Context, _ *pgx.Conn, data pgx.TraceBatchQueryData) {
	b.noteError(ctx, data.Err)
}

// TraceBatchEnd implements pgx.BatchTracer.
func (b Business) TraceBatchEnd(ctx context.Context, _ *pgx.Conn, data pgx.TraceBatchEndData) {
	b.noteError(ctx, data.Err)
}

// TraceCopyFromStart implements pgx.CopyFromTracer.
func (Business) TraceCopyFromStart(ctx context.Context, conn *pgx.Conn, _ pgx.TraceCopyFromStartData) context.Context {
	return noteClosed(ctx, conn)
}

// TraceCopyFromEnd implements pgx.CopyFromTracer.
func (b Business) TraceCopyFromEnd(ctx context.Context, _ *pgx.Conn, data pgx.TraceCopyFromEndData) {
	b.noteError(ctx, data.Err)
}
