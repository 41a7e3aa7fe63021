package lease

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"
)

// Adoption is what an adopted database records about its adoption. In such a database the
// application keeps its single login, and the fence applies to the sessions that carry an
// executor's ID.
type Adoption struct {
	// Schemas and Tables name the tables that get a trigger when an earlier release adopts the database
	// again, for a rollback. A table is written as schema.table, and quoted as in SQL.
	Schemas []string `json:"schemas"`
	Tables  []string `json:"tables"`
	// Version is the application version that was the latest before the adoption, or "" if there
	// was none.
	Version string `json:"version"`
}

// Querier is a pool, a connection or a transaction.
type Querier interface {
	Query(ctx context.Context, sql string, args ...any) (pgx.Rows, error)
	QueryRow(ctx context.Context, sql string, args ...any) pgx.Row
}

// ReadAdoption returns the record of the adoption. It returns nil if the database has separate
// logins, or no coordination schema.
func ReadAdoption(ctx context.Context, db Querier) (adoption *Adoption, err error) {
	var installed bool
	if err = db.QueryRow(ctx, queries.Get("has_application")).Scan(&installed); err == nil && installed {
		err = db.QueryRow(ctx, queries.Get("adoption")).Scan(&adoption)
	}
	if err != nil {
		return nil, fmt.Errorf("read adoption: %w", err)
	}
	return adoption, nil
}

// Table is a table of the application.
type Table struct {
	OID uint32
	// Name is schema.table, quoted as in SQL.
	Name string
}

// Covered returns the tables that should have the guard.
//
// Deprecated: It returns none, because an adopted database fences sessions and not tables.
func (Adoption) Covered(context.Context, Querier) ([]Table, error) { return nil, nil }

// Unguarded returns the tables that a worker can write to after it has lost its lease.
//
// Deprecated: It returns none, because the fence of an adopted database covers every table.
func (Adoption) Unguarded(context.Context, Querier) ([]Table, error) { return nil, nil }

// NoteFencedPool records whether this executor has a fenced pool for the tables of an adopted
// database. kesita doctor warns of those that have none.
func (l *Lease) NoteFencedPool(ctx context.Context, has bool) error {
	if _, err := l.config.Control.Exec(ctx, queries.Get("note_fenced_pool"), l.config.Owner.ExecutorID, has); err != nil {
		return fmt.Errorf("record the fenced pool: %w", err)
	}
	return nil
}
