// Package admission is the worker's half of the fence of an adopted database. It has each of an executor's sessions
// admitted before its first use, so that a revocation finds the session and ends it. The database's half is
// coordination/lease/sql/sessions.sql.
//
// Two kinds of sessions are kept read-only instead: those on a standby, where nothing can be recorded, and all
// sessions after a clean stop, when the application may still be answering reads. That costs round trips before each
// statement. It does not stop a write that shares a round trip with BEGIN READ WRITE.
package admission

import (
	"context"
	_ "embed" // the queries
	"errors"
	"fmt"
	"runtime"
	"sync"
	"sync/atomic"
	"weak"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/kesita/platform/coordination/sqlfile"
	"github.com/kesita/platform/internal/startup"
)

//go:embed queries.sql
var queries sqlfile.Queries

// Gate admits the sessions of one executor. It lets every session pass until Open is called, which never happens in a
// database with separate logins.
type Gate struct {
	executor uuid.UUID
	// control is nil until Open.
	control  atomic.Pointer[pgxpool.Pool]
	released atomic.Bool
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

// Open begins the admissions, once the executor has its lease. Sessions that are already open are admitted before their
// next use. control is a pool of the executor whose login may call all functions of the coordination schema.
func (g *Gate) Open(control *pgxpool.Pool) { g.control.Store(control) }

// Release makes all sessions read-only, because the executor has given up its lease.
func (g *Gate) Release() { g.released.Store(true) }

// Keeper returns the tracer that each of the executor's pools needs.
func (g *Gate) Keeper() startup.Keeper { return startup.Keeper{Then: g.Admit, Failed: explain} }

// session is what a connection keeps under sessionKey.
type session struct {
	gate           *Gate
	pooled, exempt bool
	// admitted is set once the database has recorded the session. standby is set while its server could not do that.
	admitted, standby bool
}

const sessionKey = "kesita.admission"

// fenced reports whether the session needs an admission.
func (s *session) fenced() bool { return !s.exempt && s.gate.control.Load() != nil }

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
		s.admitted = false
	}
	if !s.fenced() || conn.TxStatus() == 'E' { // a failed transaction can only end
		return nil
	}
	released := s.gate.released.Load()
	if !s.admitted && !released {
		if err := s.admit(ctx, conn); err != nil {
			return fmt.Errorf("admit session: %w", err)
		}
	}
	if !s.admitted || released {
		return conn.Exec(ctx, queries.Get("read_only")).Close()
	}
	return nil
}

// admit has the session recorded, unless its server is a standby. An open transaction would hide the record from a
// revocation, so another session writes it in that case.
func (s *session) admit(ctx context.Context, conn *pgconn.PgConn) (err error) {
	idle := conn.TxStatus() == 'I'
	if s.standby && !idle { // the transaction is read-only, even if the server has been promoted
		return nil
	}
	result := conn.ExecParams(ctx, queries.Get("describe"), nil, nil, nil, nil).Read()
	if result.Err != nil {
		return result.Err
	}
	if s.pooled {
		if err := conn.ExecParams(ctx, queries.Get("mark"), [][]byte{[]byte(s.gate.executor.String())}, nil, nil, nil).Read().Err; err != nil {
			return err
		}
	}
	standby, pid, started := string(result.Rows[0][0]) == "t", string(result.Rows[0][1]), string(result.Rows[0][2])
	switch {
	case standby:
		s.standby = true
		return nil
	case idle:
		err = conn.Exec(ctx, fmt.Sprintf(queries.Get("admit"), s.gate.executor, s.pooled)).Close()
	default:
		_, err = s.gate.control.Load().Exec(ctx, queries.Get("record"), s.gate.executor, pid, started, s.pooled)
	}
	if err == nil && s.standby {
		err = conn.Exec(ctx, queries.Get("writable")).Close()
		s.standby = err != nil
	}
	s.admitted = err == nil
	return err
}

// explain turns the server's refusal of a write after a release into the fence's error.
func explain(conn *pgconn.PgConn, err error) {
	const readOnly, leaseEnded = "25006", "KF002"
	s, attached := conn.CustomData()[sessionKey].(*session)
	if e, refused := errors.AsType[*pgconn.PgError](err); refused && e.Code == readOnly && attached && s.fenced() && s.gate.released.Load() {
		e.Code, e.Message = leaseEnded, fmt.Sprintf("write refused: lease of executor %s was released", s.gate.executor)
	}
}

// CanBeEnded reports whether the sessions of a login can be ended by that login itself, or by the owner of the
// coordination schema.
func CanBeEnded(ctx context.Context, control *pgxpool.Pool, login string) (can bool, err error) {
	err = control.QueryRow(ctx, queries.Get("can_be_ended"), login).Scan(&can)
	return can, err
}
