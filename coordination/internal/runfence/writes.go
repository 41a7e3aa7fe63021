package runfence

import (
	"context"
	"errors"
	"net"
	"slices"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/kesita/platform/coordination/internal/undocumented"
	"github.com/kesita/platform/coordination/pgerr"
)

// The keys of a connection's custom data.
const (
	// effectKey has the effect of the latest statement since the connection was acquired.
	effectKey = "kesita.run.effect"
	// unsavedKey is set while the connection's transaction may have written.
	unsavedKey = "kesita.run.unsaved"
	// warnedKey is set when the server has announced that it is ending the session, or the end has been judged.
	warnedKey = "kesita.run.warned"
)

// HearWarnings makes a connection remember that the server has ended it because another process crashed, or for an
// immediate shutdown. The server says that in a notice. The connection of a process that crashes just breaks.
func HearWarnings(config *pgconn.Config) {
	next := config.OnNotice
	config.OnNotice = func(conn *pgconn.PgConn, notice *pgconn.Notice) {
		if notice.Code == "57P01" || notice.Code == "57P02" {
			conn.CustomData()[warnedKey] = true
		}
		if next != nil {
			next(conn, notice)
		}
	}
}

// begins notes what a use of one of the application's connections may do. It is noted at its start, because its end
// may come only after the check of the runs, and again at its end, because that is when it commits.
// It returns the context for that use, which is refused if Fence.Bar forbids it.
func (t Tracer) begins(ctx context.Context, conn *pgx.Conn, e effect, statements ...string) context.Context {
	if e == writes {
		if strict := t.Writes.bar(); strict != nil && (isClosed(strict) || slices.ContainsFunc(statements, evidentWrite.MatchString)) {
			return Refuse(ctx)
		}
	}
	if t.Writes != nil {
		conn.PgConn().CustomData()[effectKey] = e
		t.noteEffect(conn, e)
	}
	return ctx
}

// ends must be called before the connection is separated from its run.
func (t Tracer) ends(conn *pgx.Conn, err error) {
	data := conn.PgConn().CustomData()
	if e, noted := data[effectKey].(effect); noted {
		t.noteEffect(conn, e)
	}
	if conn.PgConn().TxStatus() == 'I' {
		delete(data, unsavedKey)
	}
	holderOf(conn).NoteCut(conn, err)
}

// NoteCut notes whether a statement of the run has failed because its connection broke without a word from the server. r may be nil.
func (r *Run) NoteCut(conn *pgx.Conn, err error) {
	data := conn.PgConn().CustomData()
	if err == nil || !conn.IsClosed() || data[warnedKey] != nil {
		return
	}
	data[warnedKey] = true // later statements only find the connection closed
	if _, told := errors.AsType[*pgconn.PgError](err); !told && pgerr.Disconnected(err) && !pgconn.Timeout(err) && !errors.Is(err, net.ErrClosed) {
		r.cut()
	}
}

func (t Tracer) noteEffect(conn *pgx.Conn, e effect) {
	data := conn.PgConn().CustomData()
	if e == reads || e == commits && data[unsavedKey] == nil {
		return
	}
	data[unsavedKey] = true
	if run := holderOf(conn); run != nil {
		run.Wrote()
	} else if undocumented.InStep() {
		t.Writes.WroteWithoutRun()
	}
}

// released notes a connection that a run has acquired and used only through pgconn, which has no tracer.
func (t Tracer) released(conn *pgx.Conn) {
	data := conn.PgConn().CustomData()
	if t.Writes != nil && data[effectKey] == nil && data[keptKey] != nil {
		holderOf(conn).Wrote()
	}
	delete(data, effectKey)
}
