package runfence

import (
	"context"
	_ "embed" // the queries
	"io"
	"sync/atomic"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgproto3"

	"github.com/kesita/platform/coordination/sqlfile"
	"github.com/kesita/platform/internal/startup"
)

//go:embed queries.sql
var queries sqlfile.Queries

// witness proves that the transaction of a connection has only read. The text of the statements is no proof, because a
// view can write, and so the server is asked before the commit. Its answer is not enough either, because a call of
// pgconn may have committed and begun again. Such a call has no tracer, but it reads from the connection.
type witness struct {
	io.Reader
	// reading is set during a traced statement that seems not to write. Any other traffic sets mayHaveWritten.
	reading, mayHaveWritten atomic.Bool
	// begun is set once the transaction has begun for which the connection was acquired.
	begun bool
}

// witnessKey is where a connection keeps its *witness. While it is being opened, the context has that under openingKey.
const witnessKey = "kesita.run.witness"

type openingKey struct{}

func (w *witness) Read(p []byte) (int, error) {
	if !w.reading.Load() {
		w.mayHaveWritten.Store(true)
	}
	return w.Reader.Read(p)
}

// witnessOf returns nil for a connection that is older than its tracer.
func witnessOf(conn *pgx.Conn) *witness {
	w, _ := conn.PgConn().CustomData()[witnessKey].(*witness)
	return w
}

// TraceConnectStart implements pgx.ConnectTracer. The configuration serves only this connection.
func (Tracer) TraceConnectStart(ctx context.Context, data pgx.TraceConnectStartData) context.Context {
	w, build := &witness{}, data.ConnConfig.BuildFrontend
	data.ConnConfig.BuildFrontend = func(r io.Reader, out io.Writer) *pgproto3.Frontend {
		w.Reader = r
		return build(w, out)
	}
	return context.WithValue(ctx, openingKey{}, w)
}

// TraceConnectEnd implements pgx.ConnectTracer.
func (Tracer) TraceConnectEnd(ctx context.Context, data pgx.TraceConnectEndData) {
	if data.Conn != nil {
		data.Conn.PgConn().CustomData()[witnessKey] = ctx.Value(openingKey{})
	}
}

// mayWrite reports whether a statement that is about to be sent is a use; see usage. It also returns its context.
func (t Tracer) mayWrite(ctx context.Context, conn *pgx.Conn, does effect) (context.Context, bool) {
	w, session := witnessOf(conn), conn.PgConn()
	if w == nil {
		return ctx, does != reads
	}
	w.reading.Store(does != writes)
	if session.TxStatus() == 'I' { // the proof covers one transaction
		w.mayHaveWritten.Store(w.begun)
		w.begun = session.CustomData()[transactionKey] != nil
	}
	if does != commits || w.mayHaveWritten.Load() || session.TxStatus() != 'T' || session.IsBusy() || t.Writes.usageOf(holderOf(conn)) == nil {
		return ctx, does != reads
	}
	answer := session.ExecParams(ctx, queries.Get("has_only_read"), nil, nil, nil, nil).Read()
	if answer.Err != nil && ctx.Err() == nil {
		ctx = startup.Refuse(ctx, answer.Err) // the commit would only find its transaction gone
	}
	return ctx, answer.Err != nil || string(answer.Rows[0][0]) != "t"
}

// endTransaction ends the use of a connection that was acquired for a transaction. It does not count if that has only read.
func endTransaction(conn *pgx.Conn) {
	w, session := witnessOf(conn), conn.PgConn()
	if u, open := session.CustomData()[transactionKey].(*usage); open {
		delete(session.CustomData(), transactionKey)
		u.end(w == nil || w.mayHaveWritten.Load() || session.IsBusy())
	}
	if w != nil {
		w.begun = false
	}
}
