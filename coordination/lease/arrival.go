package lease

import (
	"context"
	"fmt"
	"strconv"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/kesita/platform/coordination/internal/admission"
	"github.com/kesita/platform/coordination/internal/runfence"
)

// arrivalChecked is the context key that tells an earlier executor's check, left in a reused
// configuration, to stand aside.
type arrivalChecked struct{}

// requireArrival makes each new connection fail with ErrIdentityLost unless the server has received
// the executor's ID. In an adopted database, it then has the session admitted.
//
// Checking only at the worker's start would not be enough, because a proxy can be replaced later, or
// be one of several.
func (id Identity) requireArrival(config *pgx.ConnConfig) {
	next, gate := config.ValidateConnect, admission.Of(id.ExecutorID)
	if next == nil {
		next = func(context.Context, *pgconn.PgConn) error { return nil }
	}
	config.ValidateConnect = func(ctx context.Context, conn *pgconn.PgConn) error {
		if ctx.Value(arrivalChecked{}) != nil {
			return next(ctx, conn)
		}
		result := conn.ExecParams(ctx, queries.Get("arrived"), nil, nil, nil, nil).Read()
		if result.Err != nil {
			return fmt.Errorf("read session identity: %w", result.Err)
		}
		if len(result.Rows) != 1 || string(result.Rows[0][0]) != id.ExecutorID.String() {
			return ErrIdentityLost
		}
		if pid, err := strconv.ParseUint(string(result.Rows[0][1]), 10, 32); err == nil {
			runfence.NotePID(conn, uint32(pid))
		}
		conn.CustomData()[beganReadOnly] = isReadOnly(conn)
		gate.Attach(ctx, conn, id.Pooled)
		// The URL's target_session_attrs come first, because another server's opinion of the lease does not count.
		if err := next(context.WithValue(ctx, arrivalChecked{}, true), conn); err != nil {
			return err
		}
		return gate.Admit(ctx, conn, false)
	}
}

// markSessions makes each new session take the advisory lock by which a takeover finds it, even if
// the application changes its application_name. If the application releases the lock, the session is
// still found: by its admission, or by the same lock, which the guard takes at each write.
func (id Identity) markSessions(config *pgx.ConnConfig) {
	next := config.AfterConnect
	config.AfterConnect = func(ctx context.Context, conn *pgconn.PgConn) error {
		if ctx.Value(sessionMarked{}) == nil {
			if err := conn.ExecParams(ctx, queries.Get("mark_session"), [][]byte{[]byte(id.ExecutorID.String())}, nil, nil, nil).Read().Err; err != nil {
				return fmt.Errorf("mark session: %w", err)
			}
		}
		// pgconn may keep a connection whose ValidateConnect has failed, if it finds no server that the URL prefers.
		if err := admission.Of(id.ExecutorID).Admit(ctx, conn, false); err != nil || next == nil {
			return err
		}
		return next(context.WithValue(ctx, sessionMarked{}, true), conn)
	}
}

// sessionMarked is to markSessions what arrivalChecked is to requireArrival.
type sessionMarked struct{}
