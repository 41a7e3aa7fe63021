package plain

import (
	"context"
	"errors"
	"io"
	"net"
	"os"
	"sync/atomic"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/kesita/platform/coordination/pgerr"
)

// connection watches one of the application's connections for errors. pgx does not trace Ping,
// WaitForNotification or the methods of PgConn, so their errors are seen only here.
type connection struct {
	business Business
	// holder is the context with which the connection was acquired. It is nil while the connection
	// is being opened or is idle in its pool, when its errors do not reach the application.
	holder atomic.Pointer[context.Context]
}

// connectionKey is the context key of a connection that is being opened.
type connectionKey struct{}

// watcherKey is where an open pgx connection keeps its *connection.
const watcherKey = "kesita.connection"

// TraceConnectStart implements pgx.ConnectTracer. pgx passes it a copy of the configuration that
// serves only this connection.
func (b Business) TraceConnectStart(ctx context.Context, data pgx.TraceConnectStartData) context.Context {
	c, config := &connection{business: b}, data.ConnConfig
	build, onError := config.BuildFrontend, config.OnPgError
	config.BuildFrontend = func(r io.Reader, w io.Writer) *pgproto3.Frontend {
		stream := watchedStream{r, w, c}
		return build(stream, stream)
	}
	config.OnPgError = func(conn *pgconn.PgConn, e *pgconn.PgError) bool {
		kept := onError == nil || onError(conn, e)
		c.noteError(e)
		return kept
	}
	return context.WithValue(ctx, connectionKey{}, c)
}

// TraceConnectEnd implements pgx.ConnectTracer. database/sql can use the connection without a pool,
// and then nobody knows which run holds it.
func (b Business) TraceConnectEnd(ctx context.Context, data pgx.TraceConnectEndData) {
	if c, watched := ctx.Value(connectionKey{}).(*connection); watched && data.Conn != nil {
		data.Conn.PgConn().CustomData()[watcherKey] = c
		c.holder.Store(new(context.Background()))
	}
	b.noteError(ctx, data.Err)
}

// TraceAcquireEnd implements pgxpool.AcquireTracer.
func (b Business) TraceAcquireEnd(ctx context.Context, _ *pgxpool.Pool, data pgxpool.TraceAcquireEndData) {
	if data.Conn != nil {
		setHolder(data.Conn, new(context.WithoutCancel(ctx))) // the connection may be used after ctx has ended
	}
	b.noteError(ctx, data.Err)
}

// TraceRelease implements pgxpool.ReleaseTracer.
func (Business) TraceRelease(_ *pgxpool.Pool, data pgxpool.TraceReleaseData) {
	setHolder(data.Conn, nil)
}

func setHolder(conn *pgx.Conn, holder *context.Context) { //nolint:gocritic // it is stored in an atomic.Pointer
	if c, watched := conn.PgConn().CustomData()[watcherKey].(*connection); watched {
		c.holder.Store(holder)
	}
}

func (c *connection) noteError(err error) {
	if holder := c.holder.Load(); holder != nil {
		c.business.noteError(*holder, err)
	}
}

// noteIO handles the result of a read or a write. pgx interrupts them with a deadline when a
// context ends, which says nothing about the connection.
func (c *connection) noteIO(err error) {
	if err != nil && !errors.Is(err, os.ErrDeadlineExceeded) && !errors.Is(err, net.ErrClosed) {
		c.noteError(&pgerr.ConnectionError{Err: err})
	}
}

// watchedStream is the stream of a connection, above TLS.
type watchedStream struct {
	r  io.Reader
	w  io.Writer
	of *connection
}

func (s watchedStream) Read(p []byte) (int, error) {
	n, err := s.r.Read(p)
	s.of.noteIO(err)
	return n, err
}

func (s watchedStream) Write(p []byte) (int, error) {
	n, err := s.w.Write(p)
	s.of.noteIO(err)
	return n, err
}

// Unwrap lets package pgwrite find the connection, to end it after an interrupted write.
func (s watchedStream) Unwrap() io.Writer { return s.w }
