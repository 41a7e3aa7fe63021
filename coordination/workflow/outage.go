package workflow

import (
	"context"
	"errors"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/kesita/platform/coordination/internal/signin"
	"github.com/kesita/platform/coordination/lease"
	"github.com/kesita/platform/coordination/pgerr"
)

// checkpointError is an error of the statement that writes a transaction's checkpoint. The
// statement is ours, so its SQLSTATE needs no confirmation.
type checkpointError struct{ error }

func (e checkpointError) Unwrap() error { return e.error }

// ofCheckpoint marks err as a checkpointError, unless the step may have caused it by making its
// transaction read-only.
func ofCheckpoint(err error) error {
	const readOnly = "25006"
	if pg, found := errors.AsType[*pgconn.PgError](err); err == nil || found && pg.Code == readOnly {
		return err
	}
	return checkpointError{err}
}

// isTemporary reports whether an error that the service's code returned is a conflict, a timeout of
// our own statement, a refusal of the worker's login, or an outage of the service's database. Errors that only have the SQLSTATE of an
// outage, such as an exceeded temp_file_limit, are the service's own.
func (h *Host) isTemporary(ctx context.Context, err error) bool {
	_, ours := errors.AsType[checkpointError](err)
	_, connecting := errors.AsType[*pgconn.ConnectError](err)
	_, tooSlow := errors.AsType[*timeLimitError](nameTimeLimit(err, h.config.Timing))
	switch {
	case signin.Refused(err):
		return h.config.IsOutage == nil || h.config.IsOutage(ctx, err) // which learns that a step needs this login
	case !pgerr.Heals(err), tooSlow:
		return false
	case ours, pgerr.Of(err) == pgerr.Transient:
		return true
	case connecting:
		return lease.FailedToConnect(err) // a failure of one of our pools confirms itself
	case h.config.IsOutage == nil:
		return pgerr.Disconnected(err)
	}
	// A confirmation that the end of ctx cuts short must not make the error the service's own.
	return h.config.IsOutage(context.WithoutCancel(ctx), err)
}
