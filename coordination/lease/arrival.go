package lease

import (
	"context"
	"fmt"
	"strconv"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/kesita/platform/coordination/internal/runfence"
)

// arrivalChecked is the context key that tells an earlier executor's check, left in a reused
// configuration, to stand aside.
type arrivalChecked struct{}

// requireArrival makes each new connection fail with ErrIdentityLost unless the server has received
// the executor's ID.
//
// In an adopted database a session without an ID is not fenced, so such a session must never be
// used. Checking only at the worker's start would not be enough, because a proxy can be replaced
// later, or be one of several.
func (id Identity) requireArrival(config *pgx.ConnConfig) {
	next := config.ValidateConnect
	config.ValidateConnect = func(ctx context.Context, conn *pgconn.PgConn) error {
		if ctx.Value(arrivalChecked{}) == nil {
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
		}
		conn.CustomData()[beganReadOnly] = isReadOnly(conn)
		if next == nil {
			return nil
		}
		return next(context.WithValue(ctx, arrivalChecked{}, true), conn)
	}
}

// markSessions makes each new session take the advisory lock by which a takeover finds it, even if
// the application changes its application_name. The guard takes such a lock at each write too, in
// case the application has released this one.
func (id Identity) markSessions(config *pgx.ConnConfig) {
	next := config.AfterConnect
	config.AfterConnect = func(ctx context.Context, conn *pgconn.PgConn) error {
		if ctx.Value(sessionMarked{}) == nil {
			if err := conn.ExecParams(ctx, queries.Get("mark_session"), [][]byte{[]byte(id.ExecutorID.String())}, nil, nil, nil).Read().Err; err != nil {
				return fmt.Errorf("mark session: %w", err)
			}
		}
		if next == nil {
			return nil
		}
		return next(context.WithValue(ctx, sessionMarked{}, true), conn)
	}
}

// sessionMarked is to markSessions what arrivalChecked is to requireArrival.
type sessionMarked struct{}
