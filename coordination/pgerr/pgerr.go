// Package pgerr classifies database errors for Kesita, and applications do not need it unless they want to know whether a retry of
// their own can succeed. An error that it does not recognise has the class Unknown, and is never retried.
package pgerr

import (
	"context"
	"errors"
	"net"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/puddle/v2"

	"github.com/kesita/platform/internal/startup"
)

// Class is the kind of a database error.
type Class string

// The classes.
const (
	// None is the class of a nil error.
	None Class = ""
	// Fenced means that the guard or the lease check refused this executor (KF001 to KF003). This
	// is permanent.
	Fenced Class = "fenced"
	// Outage means that the database is unreachable, starting, stopping, out of resources or
	// read-only. A later retry can succeed. An application's own statement can cause the same
	// SQLSTATEs on a healthy server; see Disconnected.
	Outage Class = "outage"
	// Transient means that the transaction conflicted with another one, or hit a timeout. A retry
	// can succeed.
	Transient Class = "transient"
	// Authentication means that the server refused the login.
	Authentication Class = "authentication"
	// Permission means that the login lacks a privilege.
	Permission Class = "permission"
	// DatabaseMissing means that the database does not exist.
	DatabaseMissing Class = "database_missing"
	// SchemaMissing means that a schema, table, column or function does not exist, usually because
	// a migration has not run.
	SchemaMissing Class = "schema_missing"
	// GuardsIncomplete means that a table that workers can write lacks the guard (KF007).
	GuardsIncomplete Class = "guards_incomplete"
	// CatalogMismatch means that the journal's catalog is not supported (KF008).
	CatalogMismatch Class = "catalog_mismatch"
	// OtherApplication means that the database belongs to another service (KF006).
	OtherApplication Class = "other_application"
	// NotAWorker means that the login is not a worker login (KF005).
	NotAWorker Class = "login_not_worker"
	// IdentityLost means that a pooler between the worker and the server rejects the executor's ID.
	IdentityLost Class = "identity_lost"
	// Configuration means that the connection string is not valid.
	Configuration Class = "configuration"
	// Unknown is the class of every other error, including those that do not come from the
	// database.
	Unknown Class = "unknown"
)

// ErrSignIn means that the source of this process's password, such as an identity provider, refused
// to supply one. Match it with errors.Is.
var ErrSignIn = errors.New("sign-in refused")

// Of returns the class of err. It searches the whole chain of wrapped errors, and an SQLSTATE takes
// precedence over everything else.
func Of(err error) Class {
	if err == nil {
		return None
	}
	if pg, found := errors.AsType[*pgconn.PgError](err); found {
		return classOfState(pg)
	}
	if _, found := errors.AsType[*pgconn.ParseConfigError](err); found {
		return Configuration
	}
	if errors.Is(err, ErrSignIn) {
		return Authentication
	}
	if isUnreachable(err) {
		return Outage
	}
	return Unknown
}

// ConnectionError is a network error on a connection to the database. Package lease wraps such
// errors in it, because pgx returns them unchanged. Without the wrapper, an io.ErrUnexpectedEOF
// from the database could not be told from one of a step's own file or HTTP stream.
type ConnectionError struct{ Err error }

// Error implements error.
func (e *ConnectionError) Error() string { return e.Err.Error() }

// Unwrap returns the network error.
func (e *ConnectionError) Unwrap() error { return e.Err }

// Timeout implements net.Error.
func (e *ConnectionError) Timeout() bool {
	var network net.Error
	return errors.As(e.Err, &network) && network.Timeout()
}

// Temporary implements net.Error.
func (e *ConnectionError) Temporary() bool { return e.Timeout() }

// isUnreachable reports whether err means that the database could not be reached or did not
// respond. Network errors of other connections do not count, and neither does a caller's own
// deadline.
func isUnreachable(err error) bool {
	var connect *pgconn.ConnectError
	var connection *ConnectionError
	return errors.As(err, &connect) || errors.As(err, &connection) || pgconn.Timeout(err) ||
		errors.Is(err, pgconn.ErrConnClosed) || errors.Is(err, puddle.ErrClosedPool)
}

// Heals reports whether a later retry can succeed. It returns false for a cancelled context,
// because the caller has given up.
func Heals(err error) bool {
	if errors.Is(err, context.Canceled) {
		return false
	}
	class := Of(err)
	return class == Outage || class == Transient
}

// Locked reports whether a statement gave up waiting for a lock.
func Locked(err error) bool {
	pg, found := errors.AsType[*pgconn.PgError](err)
	return found && pg.Code == "55P03"
}

// RolledBack reports whether err is the server's confirmation that the transaction failed. After
// any other error, the transaction may have committed.
func RolledBack(err error) bool {
	pg, found := errors.AsType[*pgconn.PgError](err)
	return found && pg.SeverityUnlocalized == "ERROR" && classOfState(pg) != Outage
}

// Infrastructure reports whether err is a failure of the platform (Fenced, Outage or Transient), as
// opposed to a result of the caller's business logic.
func Infrastructure(err error) bool {
	switch Of(err) {
	case Fenced, Outage, Transient:
		return true
	default:
		return false
	}
}

// RefusedWrite reports whether the fence refused a write, because the lease has ended or the
// transaction is too old. It returns false for a failed lease check, which has the same SQLSTATEs.
func RefusedWrite(pg *pgconn.PgError) bool {
	return strings.HasPrefix(pg.Code, "KF") && pg.Code != "KF010" && (strings.Contains(pg.Where, "guard_write()") || strings.Contains(pg.Where, "record_session("))
}

// Unrecorded returns the reason why record_step() wrote no checkpoint, or "" for any other error.
func Unrecorded(err error) (why string) {
	if pg, found := errors.AsType[*pgconn.PgError](err); found && pg.Code == "KF009" {
		return pg.Message
	}
	return ""
}

func classOfState(pg *pgconn.PgError) Class {
	switch {
	case startup.Refused(pg):
		// The start-up parameters carry the executor's ID.
		return IdentityLost
	case pg.Code == "0A000" && strings.Contains(pg.Message, "cached plan"):
		// A migration changed a table that a prepared statement uses. The driver prepares it again.
		return Transient
	}
	if class, known := states()[pg.Code]; known {
		return class
	}
	if len(pg.Code) != 5 {
		return Unknown
	}
	if class, known := stateClasses()[pg.Code[:2]]; known {
		return class
	}
	return Unknown
}

func states() map[string]Class {
	return map[string]Class{
		"KF001": Fenced, "KF002": Fenced, "KF003": Fenced,
		"KF004": Transient, // the transaction was too old, but the lease may be valid
		"KF010": Outage,    // the lease is not lost, but its executor must rejoin first
		"KF005": NotAWorker, "KF006": OtherApplication, "KF007": GuardsIncomplete, "KF008": CatalogMismatch,
		"28000": Authentication, "28P01": Authentication,
		"42501": Permission,
		"3D000": DatabaseMissing,
		"3F000": SchemaMissing, "42P01": SchemaMissing, "42883": SchemaMissing, "42703": SchemaMissing,
		"25006": Outage, // a session left on a read-only node
		"25P02": Transient, "25P03": Transient, "25P04": Transient, "57014": Transient, "57P05": Transient,
		"26000": Transient, // a prepared statement is now on a different server session
		"40001": Transient, "40P01": Transient, "55P03": Transient,
		"57P01": Outage, "57P02": Outage, "57P03": Outage, "57P04": DatabaseMissing,
	}
}

func stateClasses() map[string]Class {
	return map[string]Class{
		"08": Outage,
		"53": Outage, // too many connections, disk full, out of memory
		"58": Outage, // system error outside PostgreSQL
	}
}
