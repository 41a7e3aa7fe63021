package lease

import (
	"crypto/tls"
	"errors"
	"io"
	"net"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgproto3"
)

// closeAfterInterruptedWrite makes a connection close its socket when a write times out, which it
// does when the statement's context ends at that moment.
//
// pgx gives such a connection up: it sends Terminate, and waits up to 15 s for the server to hang
// up. But TLS refuses every write after a failed one, and without TLS the server may take Terminate
// for the rest of a half-written message. For those 15 s the session would keep its locks and its
// place in the pool, and a shutdown would wait for it.
func closeAfterInterruptedWrite(config *pgx.ConnConfig) {
	build := config.BuildFrontend
	config.BuildFrontend = func(r io.Reader, w io.Writer) *pgproto3.Frontend {
		if socket := socketOf(w); socket != nil {
			w = closedOnTimeout{w, socket}
		}
		return build(r, w)
	}
}

// socketOf returns the connection below the writer of a Frontend. It returns nil if a later hook has
// wrapped that writer in one that has no Unwrap method.
func socketOf(w io.Writer) net.Conn {
	switch w := w.(type) {
	case *tls.Conn:
		return w.NetConn() // its own Close would write a record that the server cannot decrypt
	case net.Conn:
		return w
	case interface{ Unwrap() io.Writer }:
		return socketOf(w.Unwrap())
	}
	return nil
}

// closedOnTimeout closes socket when a write to w times out.
type closedOnTimeout struct {
	w      io.Writer
	socket net.Conn
}

func (c closedOnTimeout) Write(p []byte) (int, error) {
	n, err := c.w.Write(p)
	if failure, is := errors.AsType[net.Error](err); is && failure.Timeout() {
		go func() { _ = c.socket.Close() }() // a connection from an application's dialer may block in Close
	}
	return n, err
}
