package admission

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/kesita/platform/internal/startup"
)

// A session that is held read-only serves one use. In a pool it would fail writes long after the outage, if it leads to
// a standby. And it would occupy a connection of the server, which the renewal that it waits for may need.

const readOnly = "25006"

// Keeper is the tracer that each of the executor's pools needs.
type Keeper struct{ startup.Keeper }

// Keeper returns the gate's tracer.
func (g *Gate) Keeper() Keeper { return Keeper{startup.Keeper{Then: g.Admit, Failed: explain}} }

// TraceRelease implements pgxpool.ReleaseTracer. The pool drops a connection that is closed.
func (Keeper) TraceRelease(_ *pgxpool.Pool, data pgxpool.TraceReleaseData) {
	if IsHeld(data.Conn.PgConn()) {
		closeHeld(data.Conn.PgConn())
	}
}

func closeHeld(conn *pgconn.PgConn) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	_ = conn.Close(ctx)
}

// IsHeld reports whether a session is kept read-only because it could not be admitted.
func IsHeld(conn *pgconn.PgConn) bool {
	s, attached := conn.CustomData()[sessionKey].(*session)
	return attached && s.held
}

// IsStale reports whether a session is held, and was not opened just now. A pool may have opened it in advance.
func IsStale(conn *pgconn.PgConn) bool {
	s, attached := conn.CustomData()[sessionKey].(*session)
	return attached && s.held && time.Since(s.refused) > time.Second
}

// explain turns the server's refusal of a write after a release into the fence's error. In a session that is held,
// that refusal ends the session and becomes an outage, which no trial of another connection could confirm.
func explain(conn *pgconn.PgConn, err error) {
	const leaseEnded, mustRejoin = "KF002", "KF010"
	s, attached := conn.CustomData()[sessionKey].(*session)
	switch e, refused := errors.AsType[*pgconn.PgError](err); {
	case !refused || !attached || !refusesWrite(conn, e):
	case s.isReleased():
		e.Code, e.Message = leaseEnded, fmt.Sprintf("write refused: lease of executor %s was released", s.gate.executor)
	case s.held:
		e.Code = mustRejoin
		if conn.ParameterStatus("in_hot_standby") == "on" { // the application may look for this code
			e.Code, e.SeverityUnlocalized = readOnly, "FATAL"
		}
		closeHeld(conn) // database/sql does not say when it takes a connection back
	}
}

// refusesWrite also recognises a standby's answer to BEGIN READ WRITE, which it takes for an unsupported setting.
func refusesWrite(conn *pgconn.PgConn, e *pgconn.PgError) bool {
	const unsupported = "0A000"
	return e.Code == readOnly ||
		e.Code == unsupported && strings.HasSuffix(e.Routine, "_check_hook") && conn.ParameterStatus("in_hot_standby") == "on"
}

// CloseUnadmitted closes the connections that may not write, and returns how many there were.
func (g *Gate) CloseUnadmitted() (closed int) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, one := range g.sessions {
		if s := one.Value(); s != nil && !s.admitted.Load() && s.closeSocket() == nil {
			closed++
		}
	}
	return closed
}

// PauseDials makes new connections wait until resume is called, unless they are exempt. Calls must not overlap.
func (g *Gate) PauseDials() (resume func()) {
	resumed := make(chan struct{})
	g.dialsResumed.Store(&resumed)
	return func() {
		g.dialsResumed.Store(nil)
		close(resumed)
	}
}

// Dialer returns a dialer that respects PauseDials.
func (g *Gate) Dialer(dial pgconn.DialFunc) pgconn.DialFunc {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		if resumed := g.dialsResumed.Load(); resumed != nil && ctx.Value(exemptKey{}) == nil {
			select {
			case <-*resumed:
			case <-ctx.Done():
			}
		}
		return dial(ctx, network, address)
	}
}
