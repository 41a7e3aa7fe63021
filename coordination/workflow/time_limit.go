package workflow

import (
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/kesita/platform/coordination/timing"
)

// timeLimitError is the error of a step whose statement or transaction took too long. The next try
// will probably take as long, so this is the step's own error, and not one of the platform.
type timeLimitError struct {
	error
	// limit names the limit, and how to raise it.
	limit string
}

func (e *timeLimitError) Error() string { return e.error.Error() + "; " + e.limit }
func (e *timeLimitError) Unwrap() error { return e.error }

// nameTimeLimit wraps a step's error in a *timeLimitError if it is one, and returns any other unchanged.
// A checkpoint that times out is not the step's fault. One that finds its transaction too old is.
func nameTimeLimit(err error, t timing.Timing) error {
	pg, found := errors.AsType[*pgconn.PgError](err)
	if !found {
		return err
	}
	const raise = "raise that with the setting TIMING or with Config.Timing"
	_, ofCheckpoint := errors.AsType[checkpointError](err)
	switch {
	case pg.Code == "57014" && !ofCheckpoint:
		return &timeLimitError{err, fmt.Sprintf("a statement may take %s (Timing.Statement): %s, or with SET LOCAL statement_timeout", t.Statement, raise)}
	case pg.Code == "KF004":
		return &timeLimitError{err, fmt.Sprintf("a transaction may last %s from its first write (Timing.Transaction): %s, or split the work", t.Transaction, raise)}
	case pg.Code == "25P03":
		return &timeLimitError{err, fmt.Sprintf("a transaction may be idle for %s (Timing.IdleInTransaction): %s", t.IdleInTransaction, raise)}
	case pg.Code == "25P04":
		return &timeLimitError{err, "the server limits how long a transaction may last: raise its transaction_timeout, or split the work"}
	}
	return err
}
