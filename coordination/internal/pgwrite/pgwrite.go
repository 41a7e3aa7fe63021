// Package pgwrite ends a connection promptly when one of its writes has been interrupted.
package pgwrite

import (
	"errors"
	"io"
	"net"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgproto3"
)

// CloseWhenInterrupted makes pgx close a connection right after its cancel request when a write has
// timed out, which it does when the statement's context ends at that moment.
//
// pgx gives such a connection up: it sends Terminate, and waits up to 15 s for the server to hang
// up. But TLS refuses every write after a failed one, and without TLS the server may take Terminate
// for the rest of a half-written message. For those 15 s the session would keep its locks and its
// place in the pool, and a shutdown would wait for it.
func CloseWhenInterrupted(config *pgx.ConnConfig) {
	build := config.BuildFrontend
	config.BuildFrontend = func(r io.Reader, w io.Writer) *pgproto3.Frontend {
		if conn := connOf(w); conn != nil {
			w = &writer{w: w, conn: conn}
		}
		return build(r, w)
	}
}

// connOf returns the connection below the writer of a Frontend. It returns nil if a later hook has
// wrapped that writer in one that has no Unwrap method.
func connOf(w io.Writer) net.Conn {
	switch w := w.(type) {
	case net.Conn:
		return w
	case interface{ Unwrap() io.Writer }:
		return connOf(w.Unwrap())
	}
	return nil
}

// writer refuses every write after one that timed out, and makes the read that follows fail at once.
// It leaves closing to pgx, which still uses the connection to send its cancel request.
type writer struct {
	w       io.Writer
	conn    net.Conn
	timeout error
}

func (w *writer) Write(p []byte) (n int, err error) {
	if err = w.timeout; err == nil {
		n, err = w.w.Write(p)
	}
	// Before it sends Terminate, pgx moves the deadline 15 s ahead. Terminate may also be the first
	// timeout that is seen here, because pgx writes a batch directly to the connection.
	if failure, is := errors.AsType[net.Error](err); is && failure.Timeout() {
		w.timeout = err
		_ = w.conn.SetReadDeadline(time.Now()) // a connection that refuses this is closed already
	}
	return n, err
}
