// Package installation keeps environments such as staging and production out of each other's databases. Each process may name its
// installation, and a database records the name that its first named migration had.
//
// This prevents accidents, not attacks: a process without a name is admitted, as those of earlier releases must be.
package installation

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/kesita/platform/internal/variables"
)

// ErrOther matches every [OtherError].
var ErrOther = errors.New("belongs to another installation")

// OtherError says that a database or a login belongs to another installation.
type OtherError struct {
	// Object is what was refused, such as `the database "shop"`.
	Object string
	// Owner is the installation that has it. Own is that of this process, or "" if it has no name.
	Owner, Own string
}

func (e *OtherError) Error() string {
	if e.Own == "" {
		return fmt.Sprintf("%s belongs to the installation %q, and %s is not set; nothing was changed", e.Object, e.Owner, variables.Installation)
	}
	return fmt.Sprintf("%s belongs to the installation %q, not to %q; nothing was changed", e.Object, e.Owner, e.Own)
}

func (*OtherError) Unwrap() error { return ErrOther }

// Hint says what to do.
func (e *OtherError) Hint() string {
	if e.Own == "" {
		return fmt.Sprintf("check the database URL; if you do act for that installation, set %s=%s", variables.Installation, e.Owner)
	}
	return fmt.Sprintf("give each installation a database and logins of its own. To hand this one over on purpose, as after a restore, "+
		"run the migration or kesita adopt once with %s=%s (docs/migrations.md)", variables.PreviousInstallation, e.Owner)
}

// Querier is a pool, a connection or a transaction.
type Querier interface {
	QueryRow(ctx context.Context, sql string, args ...any) pgx.Row
}

// Record is what a database says about its installation.
type Record struct {
	// Installed reports whether the database has the coordination schema. If not, the other fields are empty.
	Installed bool
	Database  string
	// Name is "" until a named migration has run.
	Name string
}

// Read returns the record of a database, which may be empty or have an older schema.
func Read(ctx context.Context, db Querier) (r Record, err error) {
	if err = db.QueryRow(ctx, sqlText("installed.sql")).Scan(&r.Installed); err == nil && r.Installed {
		err = db.QueryRow(ctx, sqlText("recorded.sql")).Scan(&r.Database, &r.Name)
	}
	if err != nil {
		return Record{}, fmt.Errorf("read the database's installation: %w", err)
	}
	return r, nil
}

// Refuse returns the error for a process of the installation own.
func (r Record) Refuse(own string) error {
	return &OtherError{Object: fmt.Sprintf("the database %q", r.Database), Owner: r.Name, Own: own}
}

// Check returns an [OtherError] if the process and the database both have a name, and the names differ.
func Check(ctx context.Context, db Querier, own string) error {
	if own == "" {
		return nil
	}
	r, err := Read(ctx, db)
	if err != nil || r.Name == "" || r.Name == own {
		return err
	}
	return r.Refuse(own)
}
