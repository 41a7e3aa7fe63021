package migrate

import (
	"context"
	"errors"

	"github.com/jackc/pgx/v5"

	"github.com/kesita/platform/coordination/lease"
)

const queries queryFile = "queries.sql"

const loginQueries queryFile = "logins.sql"

const adoptQueries queryFile = "adopt.sql"

const installationQueries queryFile = "installation.sql"

// perform runs the statement that a query returns, if it returns one: names and verifiers cannot be parameters of
// the statements themselves, so the server quotes them.
func perform(ctx context.Context, db lease.Connection, query string, args ...any) error {
	var statement string
	err := db.QueryRow(ctx, query, args...).Scan(&statement)
	if errors.Is(err, pgx.ErrNoRows) {
		return nil
	}
	if err != nil {
		return err
	}
	_, err = db.Exec(ctx, statement)
	return err
}
