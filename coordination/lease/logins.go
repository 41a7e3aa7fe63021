package lease

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/kesita/platform/coordination/pgerr"
	"github.com/kesita/platform/internal/startup"
)

// Logins ends sessions with the rights of each login that a worker uses. A login may end its own
// sessions but usually not those of another. A worker's peers run the same program, so they have the
// same logins. The zero value has only the login of the control pool.
type Logins struct {
	mu     sync.Mutex
	byUser map[string]login
}

type login struct {
	id     Identity
	config *pgxpool.Config
}

// Add remembers how a pool signs in. config must not have been fenced yet.
func (l *Logins) Add(id Identity, config *pgxpool.Config) {
	config = config.Copy()
	id.lendPassword(config)
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.byUser == nil {
		l.byUser = map[string]login{}
	}
	l.byUser[config.ConnConfig.User] = login{id, config}
}

func (l *Logins) all() []login {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Collect(maps.Values(l.byUser))
}

// run calls use with a new connection, because the login's pool may have none to spare.
func (o login) run(ctx context.Context, use func(Connection) error) error {
	ctx, cancel := context.WithTimeout(ctx, o.id.Timing.ConnectAny()+o.id.Timing.Statement)
	defer cancel()
	connection, err := o.id.trialConfig(ctx, o.config)
	if err != nil {
		return err
	}
	conn, err := startup.Connect(ctx, connection)
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close(ctx) }()
	return use(conn)
}

// Try opens a connection with each login, and returns the errors of those that failed.
func (l *Logins) Try(ctx context.Context) (failures []error) {
	for _, one := range l.all() {
		if err := one.run(ctx, func(Connection) error { return nil }); err != nil {
			failures = append(failures, err)
		}
	}
	return failures
}

// EndSessions is the function EndSessions, for the sessions of all these logins.
func (l *Logins) EndSessions(ctx context.Context, control *pgxpool.Pool, executor uuid.UUID) (int, error) {
	sessions, denied := EndSessions(ctx, control, executor)
	logins := l.all()
	if pgerr.Of(denied) != pgerr.Permission || len(logins) == 0 {
		return sessions, denied
	}
	var left []int32
	if err := control.QueryRow(ctx, queries.Get("lost_sessions"), executor).Scan(&left); err != nil {
		return 0, fmt.Errorf("end sessions: %w", err)
	}
	sessions = len(left)
	end := func(db Connection) error {
		return db.QueryRow(ctx, queries.Get("end_permitted_sessions"), left).Scan(&left)
	}
	failures := []error{denied, end(control)}
	for _, other := range logins {
		if len(left) > 0 {
			failures = append(failures, other.run(ctx, end))
		}
	}
	if len(left) > 0 {
		return 0, errors.Join(failures...)
	}
	return sessions, nil
}

// EndOwnSessions is the function EndOwnSessions, for the sessions of all these logins. A session of
// the executor that none of them may end counts as existing.
func (l *Logins) EndOwnSessions(ctx context.Context, control *pgxpool.Pool, executor uuid.UUID, ages map[uint32]time.Duration) (int, error) {
	existed, err := EndOwnSessions(ctx, control, ages)
	logins := l.all()
	if err != nil || len(logins) == 0 {
		return existed, err
	}
	var foreign []uint32
	pids, _ := columnsOf(ages)
	if err := control.QueryRow(ctx, queries.Get("run_sessions"), pids, executor, true).Scan(&foreign); err != nil || len(foreign) == 0 {
		return existed, err
	}
	for _, other := range logins {
		err = errors.Join(err, other.run(ctx, func(db Connection) error {
			_, err := endRunSessions(ctx, db, ages)
			return err
		}))
	}
	return existed + len(foreign), err
}
