// Package admission decides when each of an executor's sessions may write. Two conditions must hold before its first use:
//
//   - Its server is the one on which the executor has checked its runs; see server.go.
//   - In an adopted database, the server has recorded the session, so that a revocation finds it and ends it. The database's
//     half of that fence is coordination/lease/sql/sessions.sql.
//
// Until then the session is kept read-only, as on a standby; see held.go. So are all sessions of an adopted database after a clean stop, when
// the application may still be answering reads. That costs round trips before each statement. It does not stop a write that
// shares a round trip with BEGIN READ WRITE.
package admission

import (
	"context"
	_ "embed" // the queries
	"errors"
	"fmt"
	"net"
	"runtime"
	"sync"
	"sync/atomic"
	"time"
	"weak"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/kesita/platform/coordination/pgerr"
	"github.com/kesita/platform/coordination/sqlfile"
)

//go:embed queries.sql
var queries sqlfile.Queries

// Gate admits the sessions of one executor. It lets every session pass until Open is called.
type Gate struct {
	executor uuid.UUID
	// holder is nil until Open.
	holder   atomic.Pointer[Holder]
	released atomic.Bool
	// dialsResumed is set during PauseDials, and is closed at its end.
	dialsResumed atomic.Pointer[chan struct{}]
	// loginRefused is the argument of OnRefusedLogin.
	loginRefused atomic.Pointer[func()]

	// mu guards server, and the sessions whose servers are known.
	mu       sync.Mutex
	server   Server
	sessions []weak.Pointer[session]
}

// Holder is what a Gate needs from the executor's lease.
type Holder struct {
	// Control is a pool of the executor whose login may call all functions of the coordination schema. It is nil if
	// triggers fence the database, so that no session needs to be recorded.
	Control *pgxpool.Pool
	// RenewOnNewServer tries to move the lease to a server that a session has reached. If that succeeds, it has called Gate.AllowWritesTo.
	RenewOnNewServer func(ctx context.Context, server Server)
}

// gates has the gate of each executor for as long as a lease, a pool or a connection refers to it.
var gates = struct { //nolint:gochecknoglobals // a lease and its pools share nothing but the executor's ID
	sync.Mutex
	byExecutor map[uuid.UUID]weak.Pointer[Gate]
}{byExecutor: map[uuid.UUID]weak.Pointer[Gate]{}}

// Of returns the gate of an executor.
func Of(executor uuid.UUID) *Gate {
	gates.Lock()
	defer gates.Unlock()
	g := gates.byExecutor[executor].Value()
	if g == nil {
		g = &Gate{executor: executor}
		gates.byExecutor[executor] = weak.Make(g)
		runtime.AddCleanup(g, forget, executor)
	}
	return g
}

func forget(executor uuid.UUID) {
	gates.Lock()
	defer gates.Unlock()
	if gates.byExecutor[executor].Value() == nil {
		delete(gates.byExecutor, executor)
	}
}

// Open begins the admissions, once the executor has its lease on server. Sessions that are already open are admitted
// before their next use.
func (g *Gate) Open(holder Holder, server Server) {
	g.AllowWritesTo(server)
	g.holder.Store(&holder)
}

// Release makes all sessions of an adopted database read-only, because the executor has given up its lease.
func (g *Gate) Release() { g.released.Store(true) }

// OnRefusedLogin sets the function that NoteRefusedLogin calls.
func (g *Gate) OnRefusedLogin(notify func()) { g.loginRefused.Store(&notify) }

// NoteRefusedLogin reports that a connection of the executor has failed because its login was refused.
func (g *Gate) NoteRefusedLogin() {
	if notify := g.loginRefused.Load(); notify != nil {
		(*notify)()
	}
}

// session is what a connection keeps under sessionKey.
type session struct {
	gate           *Gate
	pooled, exempt bool
	// admitted is set once the session may write. held is set while it is kept read-only instead, and refused
	// is when that was last decided.
	admitted atomic.Bool
	held     bool
	refused  time.Time
	// server and socket are set once its server has been identified.
	server Server
	socket net.Conn
}

const sessionKey = "kesita.admission"

// isReleased reports whether the session must stay read-only because its executor has stopped. Triggers make that unnecessary.
func (s *session) isReleased() bool {
	holder := s.gate.holder.Load()
	return !s.exempt && holder != nil && holder.Control != nil && s.gate.released.Load()
}

type exemptKey struct{}

// Exempt returns a context with which to open a connection that is never admitted. It must not write to the journal or
// to the application's tables.
func Exempt(ctx context.Context) context.Context { return context.WithValue(ctx, exemptKey{}, true) }

// Attach records that a connection belongs to this gate, even if its pool also has the Keeper of another. ctx is the
// context with which it is being opened. pooled says that a pooler will pass its session on.
func (g *Gate) Attach(ctx context.Context, conn *pgconn.PgConn, pooled bool) {
	conn.CustomData()[sessionKey] = &session{gate: g, pooled: pooled, exempt: ctx.Value(exemptKey{}) != nil}
}

// Admit returns nil if a connection may be used. renamed says that it has lost the executor's session name or its
// mark, so that a revocation may have taken it for one that a pooler has passed on.
func (g *Gate) Admit(ctx context.Context, conn *pgconn.PgConn, renamed bool) error {
	s, attached := conn.CustomData()[sessionKey].(*session)
	if !attached { // the application's BeforeConnect has replaced our hook
		s = &session{gate: g}
		conn.CustomData()[sessionKey] = s
	}
	if renamed && s.pooled {
		s.admitted.Store(false)
	}
	if s.exempt || s.gate.holder.Load() == nil || conn.TxStatus() == 'E' { // a failed transaction can only end
		return nil
	}
	if !s.admitted.Load() && !s.gate.released.Load() {
		if err := s.admit(ctx, conn); err != nil {
			return fmt.Errorf("admit session: %w", err)
		}
	}
	if s.held || s.isReleased() {
		return conn.Exec(ctx, queries.Get("read_only")).Close()
	}
	return nil
}

// admit sets admitted or held, unless it returns an error.
func (s *session) admit(ctx context.Context, conn *pgconn.PgConn) error {
	if s.held && conn.TxStatus() != 'I' { // the transaction is read-only, whatever has become of the server
		return nil
	}
	server, err := Identify(ctx, conn)
	if err == nil && !s.gate.trackSession(s, server, conn.Conn()) {
		s.gate.holder.Load().RenewOnNewServer(ctx, server)
	}
	if server != (Server{}) && !s.gate.trackSession(s, server, conn.Conn()) && err == nil {
		err = errUnchecked
	}
	if err == nil {
		err = s.record(ctx, conn)
	}
	if pg, refused := errors.AsType[*pgconn.PgError](err); errors.Is(err, errUnchecked) || refused && pgerr.Of(pg) == pgerr.Outage && !conn.IsClosed() {
		s.held, s.refused = true, time.Now() // reads may still work
		return ctx.Err()
	}
	if err == nil && s.held {
		err = conn.Exec(ctx, queries.Get("writable")).Close()
		s.held = err != nil
	}
	s.admitted.Store(err == nil)
	return err
}

var errUnchecked = errors.New("the lease has not been moved to this server")

// record has an adopted database record the session. An open transaction would hide the record from a revocation, so another
// session writes it in that case.
func (s *session) record(ctx context.Context, conn *pgconn.PgConn) error {
	control := s.gate.holder.Load().Control
	if control == nil {
		return nil
	}
	if s.pooled {
		if err := conn.ExecParams(ctx, queries.Get("mark"), [][]byte{[]byte(s.gate.executor.String())}, nil, nil, nil).Read().Err; err != nil {
			return err
		}
	}
	if conn.TxStatus() == 'I' {
		return conn.Exec(ctx, fmt.Sprintf(queries.Get("admit"), s.gate.executor, s.pooled)).Close()
	}
	result := conn.ExecParams(ctx, queries.Get("describe"), nil, nil, nil, nil).Read()
	if result.Err != nil {
		return result.Err
	}
	_, err := control.Exec(ctx, queries.Get("record"), s.gate.executor, string(result.Rows[0][0]), string(result.Rows[0][1]), s.pooled)
	return err
}

// CanBeEnded reports whether the owner of the coordination schema can end the sessions of a login, and returns its name.
// The login "" is that of control.
func CanBeEnded(ctx context.Context, control *pgxpool.Pool, login string) (name string, can bool, err error) {
	err = control.QueryRow(ctx, queries.Get("can_be_ended"), login).Scan(&name, &can)
	return name, can, err
}
