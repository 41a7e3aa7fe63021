package lease

import (
	"context"
	"errors"
	"fmt"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/kesita/platform/coordination/pgerr"
)

var (
	// ErrIdentityLost means that the executor's ID does not reach the server, because a connection
	// pooler drops or rejects start-up parameters.
	ErrIdentityLost = errors.New("session identity lost: connect directly, not through a connection pooler")
	// ErrNotWorker means that the login is not a worker login of this database, so the fence would
	// not apply to it.
	ErrNotWorker = errors.New("login is not a worker login")
	// ErrOtherApplication means that the database belongs to another service.
	ErrOtherApplication = errors.New("database belongs to another application")
)

// Connection is a pool or a connection that should carry an executor's ID.
type Connection interface {
	QueryRow(ctx context.Context, sql string, args ...any) pgx.Row
	Exec(ctx context.Context, sql string, args ...any) (pgconn.CommandTag, error)
}

// Verify returns an error unless the fence applies to this worker. The session must carry the
// executor's ID, the login must be a worker login (unless the database was adopted), and the
// database must belong to the application.
func Verify(ctx context.Context, db Connection, executor uuid.UUID, application string) error {
	var login, seen, owner string
	var worker bool
	err := db.QueryRow(ctx, queries.Get("identity")).Scan(&login, &worker, &seen, &owner)
	switch {
	case pgerr.Of(err) == pgerr.IdentityLost:
		return fmt.Errorf("verify identity: %w: %w", ErrIdentityLost, err)
	case err != nil:
		return fmt.Errorf("verify identity: %w", err)
	case owner != application:
		return fmt.Errorf("verify identity: %w: %s, this is %s", ErrOtherApplication, owner, application)
	case !worker:
		return fmt.Errorf("verify identity: %w: %s", ErrNotWorker, login)
	case seen != executor.String():
		return fmt.Errorf("verify identity: %w", ErrIdentityLost)
	}
	return nil
}

// VerifyAdmission returns an error unless the fence lets this executor write through db. It detects
// a pool that uses another worker's login before the first write would.
func VerifyAdmission(ctx context.Context, db Connection, executor uuid.UUID) error {
	var milliseconds int64
	if err := db.QueryRow(ctx, queries.Get("check"), executor).Scan(&milliseconds); err != nil {
		return fmt.Errorf("verify admission: %w", err)
	}
	return nil
}

// VerifyGuards returns an error that names every table or role through which a worker could write
// without a valid lease. It examines the registered worker logins, so it finds nothing in an
// adopted database.
func VerifyGuards(ctx context.Context, db Connection) error {
	if _, err := db.Exec(ctx, queries.Get("verify_guards")); err != nil {
		return fmt.Errorf("verify guards: %w", err)
	}
	return nil
}
