package runfence

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/kesita/platform/coordination/internal/undocumented"
)

// The keys of a connection's custom data.
const (
	// holderKey has the run whose statement or transaction is open on the connection.
	holderKey = "kesita.run"
	// keptKey is set while the holder has acquired the connection, and nobody else has used it. The
	// run then holds it between statements too, because it may go on to use pgconn, which has no tracer.
	keptKey = "kesita.run.kept"
)

// pidKey is where a connection keeps the process ID that the server itself has reported.
const pidKey = "kesita.pid"

// NotePID records the server's process ID of a session. A pooler announces one of its own instead.
func NotePID(conn *pgconn.PgConn, pid uint32) { conn.CustomData()[pidKey] = pid }

// PID returns the server's process ID of a session.
func PID(conn *pgconn.PgConn) uint32 {
	if pid, noted := conn.CustomData()[pidKey].(uint32); noted {
		return pid
	}
	return conn.PID()
}

func holderOf(conn *pgx.Conn) *Run {
	holder, _ := conn.PgConn().CustomData()[holderKey].(*Run)
	return holder
}

// Admit is called when a statement of run begins; run is nil if the statement belongs to none. It
// returns the context with which to send the statement. If run has been ended, or if the
// connection is in a transaction of a run that has, pgx fails with ErrEnded on that context and
// sends nothing.
func Admit(ctx context.Context, conn *pgx.Conn, run *Run) context.Context {
	holder := holderOf(conn)
	if holder != run {
		delete(conn.PgConn().CustomData(), keptKey)
	}
	switch {
	case holder.Ended() || run.Ended():
		return Refuse(ctx)
	case run == nil || holder == run:
		return ctx
	case run.AwaitEarlier(ctx) != nil || !run.hold(conn):
		return Refuse(ctx)
	}
	return ctx
}

// hold records that the run uses the connection. It returns false if the run has been ended. A
// transaction that two runs share stays with the first.
func (r *Run) hold(conn *pgx.Conn) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.ended.Load() {
		return false
	}
	if holderOf(conn) == nil && !conn.IsClosed() {
		if r.sessions == nil {
			r.sessions = map[uint32]Session{}
		}
		pid := PID(conn.PgConn())
		r.sessions[pid] = Session{PID: pid, Since: time.Now(), Pooled: pid != conn.PgConn().PID()}
		conn.PgConn().CustomData()[holderKey] = r
	}
	return true
}

// Done is called when a statement has ended. Unless a transaction is open or the run has acquired the
// connection, it no longer belongs to a run. A connection that broke stays with its run, because the
// server may still be executing the statement.
func Done(conn *pgx.Conn) {
	holder, session := holderOf(conn), conn.PgConn()
	if holder == nil || session.IsClosed() || session.IsBusy() || session.TxStatus() != 'I' || session.CustomData()[keptKey] != nil {
		return
	}
	delete(session.CustomData(), holderKey)
	holder.mu.Lock()
	delete(holder.sessions, PID(session))
	ended := holder.ended.Load()
	holder.mu.Unlock()
	if ended { // the session is being terminated, so nobody else may get it
		_ = session.Close(context.Background())
	}
}

// finish is Done for a statement with this context. If it was refused, the connection is closed: the
// statement may have been meant to release a session lock or to undo a SET.
func finish(ctx context.Context, conn *pgx.Conn, err error) {
	if w := witnessOf(conn); w != nil {
		w.reading.Store(false)
	}
	endUse(conn, statementKey)
	holderOf(conn).NoteCut(conn, err)
	Done(conn)
	if errors.Is(ctx.Err(), ErrEnded) {
		_ = conn.Close(context.Background())
	}
}

// Refuse returns a context that has already ended, with the error ErrEnded.
func Refuse(ctx context.Context) context.Context {
	NoteRefusal()
	ended, cancel := context.WithCancelCause(context.WithoutCancel(ctx))
	cancel(ErrEnded)
	return refused{ended}
}

// refused makes pgx return ErrEnded instead of context.Canceled, which it wraps.
type refused struct{ context.Context }

// Err implements context.Context.
func (refused) Err() error { return ErrEnded }

// Tracer applies the fence to every use of a pool.
type Tracer struct {
	// RunOf returns the run that a context belongs to, or nil.
	RunOf func(ctx context.Context) *Run
	// Writes is set for a pool of the application. The runs of that Fence then learn when their steps may have written.
	Writes *Fence
}

// TraceAcquireStart implements pgxpool.AcquireTracer.
func (t Tracer) TraceAcquireStart(ctx context.Context, _ *pgxpool.Pool, _ pgxpool.TraceAcquireStartData) context.Context {
	if t.RunOf(ctx).Ended() {
		return Refuse(ctx)
	}
	return ctx
}

// TraceAcquireEnd implements pgxpool.AcquireTracer. The connection is held from here on, because
// its user may go straight to pgconn, which has no tracer.
func (t Tracer) TraceAcquireEnd(ctx context.Context, _ *pgxpool.Pool, data pgxpool.TraceAcquireEndData) {
	if data.Conn == nil {
		return
	}
	run := t.RunOf(ctx)
	if run == nil && (t.Writes == nil || !undocumented.InStep()) {
		return
	}
	acquisition := undocumented.CurrentAcquisition()
	switch {
	case run == nil:
	case run.AwaitEarlier(ctx) != nil || !run.hold(data.Conn):
		_ = data.Conn.Close(ctx)
	case !acquisition.ByDatabaseSQL:
		data.Conn.PgConn().CustomData()[keptKey] = true
	}
	if acquisition.ForTransaction {
		t.beginUse(data.Conn, transactionKey)
	} else if acquisition.Exposed {
		t.beginUse(data.Conn, acquisitionKey)
	}
}

// TraceRelease implements pgxpool.ReleaseTracer.
func (t Tracer) TraceRelease(_ *pgxpool.Pool, data pgxpool.TraceReleaseData) {
	endUse(data.Conn, statementKey)
	endUse(data.Conn, acquisitionKey)
	endTransaction(data.Conn)
	delete(data.Conn.PgConn().CustomData(), keptKey)
	Done(data.Conn)
}

// begin returns the context with which to send a statement. barred says that Fence.Bar forbids it.
func (t Tracer) begin(ctx context.Context, conn *pgx.Conn, does effect, barred bool) context.Context {
	ctx = Admit(ctx, conn, t.RunOf(ctx))
	if barred {
		return Refuse(ctx)
	}
	ctx, counts := t.mayWrite(ctx, conn, does)
	if counts {
		t.beginUse(conn, statementKey)
	}
	return ctx
}

// TraceQueryStart implements pgx.QueryTracer.
func (t Tracer) TraceQueryStart(ctx context.Context, conn *pgx.Conn, data pgx.TraceQueryStartData) context.Context {
	return t.begin(ctx, conn, t.effectOf(data.SQL), t.Writes.refusesBarred(data.SQL))
}

// TraceQueryEnd implements pgx.QueryTracer.
func (t Tracer) TraceQueryEnd(ctx context.Context, conn *pgx.Conn, data pgx.TraceQueryEndData) {
	finish(ctx, conn, data.Err)
}

// TraceBatchStart implements pgx.BatchTracer.
func (t Tracer) TraceBatchStart(ctx context.Context, conn *pgx.Conn, data pgx.TraceBatchStartData) context.Context {
	refused := func(q *pgx.QueuedQuery) bool { return t.Writes.refusesBarred(q.SQL) }
	does := reads
	if slices.ContainsFunc(data.Batch.QueuedQueries, func(q *pgx.QueuedQuery) bool { return t.effectOf(q.SQL) != reads }) {
		does = writes
	}
	return t.begin(ctx, conn, does, t.Writes.Barred() && slices.ContainsFunc(data.Batch.QueuedQueries, refused))
}

// TraceBatchQuery implements pgx.BatchTracer.
func (Tracer) TraceBatchQuery(context.Context, *pgx.Conn, pgx.TraceBatchQueryData) {}

// TraceBatchEnd implements pgx.BatchTracer.
func (t Tracer) TraceBatchEnd(ctx context.Context, conn *pgx.Conn, data pgx.TraceBatchEndData) {
	finish(ctx, conn, data.Err)
}

// TraceCopyFromStart implements pgx.CopyFromTracer.
func (t Tracer) TraceCopyFromStart(ctx context.Context, conn *pgx.Conn, _ pgx.TraceCopyFromStartData) context.Context {
	return t.begin(ctx, conn, writes, t.Writes.Barred())
}

// TraceCopyFromEnd implements pgx.CopyFromTracer.
func (t Tracer) TraceCopyFromEnd(ctx context.Context, conn *pgx.Conn, data pgx.TraceCopyFromEndData) {
	finish(ctx, conn, data.Err)
}
