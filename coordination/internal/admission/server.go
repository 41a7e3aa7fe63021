package admission

import (
	"context"
	"crypto/tls"
	"net"
	"slices"
	"weak"

	"github.com/jackc/pgx/v5/pgconn"
)

// Server identifies a PostgreSQL server from one start to the next. Whenever it changes, commits may have been lost.
type Server struct {
	// Started is when the server was started, and Reset when it last reset its statistics.
	Started, Reset string
}

// Identify returns the server of a session. For a standby, it also returns the error that a write would get.
func Identify(ctx context.Context, conn *pgconn.PgConn) (Server, error) {
	result := conn.ExecParams(ctx, queries.Get("identify"), nil, nil, nil, nil).Read()
	if result.Err != nil {
		return Server{}, result.Err
	}
	server := Server{Started: string(result.Rows[0][1]), Reset: string(result.Rows[0][2])}
	if string(result.Rows[0][0]) == "t" {
		return server, &pgconn.PgError{Severity: "ERROR", Code: "25006", Message: "the server is a standby"}
	}
	return server, nil
}

// Server returns the server to which the executor's sessions may write. It is zero between SuspendWrites and AllowWritesTo.
func (g *Gate) Server() Server {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.server
}

// SuspendWrites admits no more sessions, and closes the connections to any server that was not started at the same time as next.
// A former primary may hang, or may still accept writes that its successor never gets.
func (g *Gate) SuspendWrites(next Server) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.server = Server{}
	g.closeOthers(next)
}

// closeOthers closes the connections to other servers. The caller holds mu.
func (g *Gate) closeOthers(next Server) {
	g.sessions = slices.DeleteFunc(g.sessions, func(one weak.Pointer[session]) bool {
		s := one.Value()
		if s == nil || s.server.Started == next.Started {
			return s == nil
		}
		_ = s.closeSocket()
		return true
	})
}

// closeSocket breaks the connection from any goroutine. The caller holds Gate.mu.
func (s *session) closeSocket() error {
	if secured, is := s.socket.(*tls.Conn); is { // closing TLS itself would wait to say goodbye
		return secured.NetConn().Close()
	}
	return s.socket.Close()
}

// AllowWritesTo lets sessions write to a server. It closes those that wait on another one, where each write would fail.
func (g *Gate) AllowWritesTo(server Server) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.server = server
	g.closeOthers(server)
}

// trackSession remembers a session for SuspendWrites and AllowWritesTo, and reports whether its server is the one that may be written to.
func (g *Gate) trackSession(s *session, server Server, socket net.Conn) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if s.socket == nil {
		g.sessions = append(slices.DeleteFunc(g.sessions, func(one weak.Pointer[session]) bool { return one.Value() == nil }), weak.Make(s))
	}
	s.server, s.socket = server, socket
	return server == g.server
}
