package runfence

import (
	"errors"
	"net"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/kesita/platform/coordination/pgerr"
)

// warnedKey is set on a connection when the server has announced that it is ending the session, or the end has been judged.
const warnedKey = "kesita.run.warned"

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
