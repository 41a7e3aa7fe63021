package journal

import (
	"context"
	_ "embed" // the SQL and its versions
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/kesita/platform/coordination/lease"
)

// serves is the oldest schema version whose builds still work with this SQL. Older builds refuse to
// start.
//
// Raise it to the current version when a function that older workers call is removed or changes its
// meaning. Dropping and recreating a function, for example to add a parameter, counts as removing
// it, because the new function gets its privileges only at the end of the migration.
const serves = 2

var (
	// ErrSchemaOld means that the database's schema is older than this build needs, or that the
	// migration has not finished.
	ErrSchemaOld = errors.New("coordination schema is too old: run the migration of this release")
	// ErrSchemaNew means that the database's schema is newer and no longer supports this build.
	ErrSchemaNew = errors.New("coordination schema is too new: deploy a newer release")
	// ErrFenceChanged means that the fence's functions differ from those that the last migration
	// installed.
	ErrFenceChanged = errors.New("functions of the fence were changed after the migration: run the migration again")
)

// versions has one line for each schema version, with the fingerprint of its SQL. go generate
// appends a line when the SQL has changed.
//
//go:embed versions.txt
var versions string

// Build is the SQL that one release installs in a database. The fence and the journal's functions
// are versioned together.
//
// The newest version stays installed, in whatever order migrations run. An older build that finds a
// newer version changes nothing, and only checks that the newer version still supports it. At its
// start, a worker checks that the fence in the database is the one that a migration installed.
type Build struct {
	// Version is the schema version, which increases with each change of the SQL.
	Version int
	// Serves is the oldest version whose builds work with this SQL.
	Serves int
	// SQL is executed in this order.
	SQL []string
}

// ThisBuild returns the schema of this build.
func ThisBuild() Build {
	return Build{
		Version: strings.Count(versions, "\n"), Serves: serves,
		SQL: slices.Concat(lease.Source(), Source(), []string{sqlText("sql/install_rights.sql")}),
	}
}

// Admits returns nil if this build may migrate the database and then work with it. It returns
// lease.ErrOtherApplication if the database belongs to another service, and ErrSchemaNew if its
// schema no longer supports this build. It also works on an empty database.
func (b Build) Admits(ctx context.Context, db Connection, application string) error {
	_, err := b.installed(ctx, db, application)
	return err
}

// Install upgrades the schema to this build's version. It changes nothing if the database has a
// newer version. Running it again repairs functions that were changed by hand. It returns the
// errors of Admits and those of the database.
//
// The migrator calls it inside its transaction, while holding the migration lock, after Create.
func (b Build) Install(ctx context.Context, tx pgx.Tx, application string) error {
	found, err := b.installed(ctx, tx, application)
	if err != nil || found.version > b.Version {
		return err
	}
	for _, source := range b.SQL {
		if _, err := tx.Exec(ctx, source); err != nil {
			return fmt.Errorf("install coordination schema: %w", err)
		}
	}
	fence, err := fingerprint(ctx, tx)
	if err != nil {
		return err
	}
	if _, err := tx.Exec(ctx, installQueries.Get("note"), application, b.Version, b.Serves, fence); err != nil {
		return fmt.Errorf("note version of coordination schema: %w", err)
	}
	return nil
}

// Verify returns nil if a worker of this build can rely on the database. It returns the errors of
// Admits, ErrSchemaOld and ErrFenceChanged.
func (b Build) Verify(ctx context.Context, db Connection, application string) error {
	found, err := b.installed(ctx, db, application)
	if err != nil {
		return err
	}
	if found.version < b.Version {
		return fmt.Errorf("%w: it has version %d, this release needs %d", ErrSchemaOld, found.version, b.Version)
	}
	if found.granted < b.Version {
		return fmt.Errorf("%w: the migration to version %d has not finished", ErrSchemaOld, found.version)
	}
	fence, err := fingerprint(ctx, db)
	if err == nil && fence != found.fence {
		err = fmt.Errorf("%w: they are not those of version %d", ErrFenceChanged, found.version)
	}
	return err
}

// schemaState is what a database records about its coordination schema.
type schemaState struct {
	application     string
	version, serves int
	fence           string // the fingerprint of the fence's functions when they were installed
	granted         int    // the last version whose migration finished
}

// installed reads the state of the schema, which is zero if the database has none. It returns the
// same errors as Admits.
func (b Build) installed(ctx context.Context, db Connection, application string) (s schemaState, err error) {
	var exists bool
	err = db.QueryRow(ctx, installQueries.Get("exists")).Scan(&exists)
	if err == nil && exists {
		err = db.QueryRow(ctx, installQueries.Get("installed")).Scan(&s.application, &s.version, &s.serves, &s.fence, &s.granted)
	}
	switch {
	case errors.Is(err, pgx.ErrNoRows), err == nil && !exists:
		return schemaState{}, nil
	case err != nil:
		return schemaState{}, fmt.Errorf("read coordination schema: %w", err)
	case s.application != application:
		return schemaState{}, fmt.Errorf("%w: %s, this is %s", lease.ErrOtherApplication, s.application, application)
	case b.Version < s.serves:
		return schemaState{}, fmt.Errorf("%w: it has version %d, which serves releases from %d on, this one has %d", ErrSchemaNew, s.version, s.serves, b.Version)
	}
	return s, nil
}

// fingerprint returns the current fingerprint of the fence's functions.
func fingerprint(ctx context.Context, db Connection) (fence string, err error) {
	if err := db.QueryRow(ctx, installQueries.Get("fence")).Scan(&fence); err != nil {
		return "", fmt.Errorf("read functions of the fence: %w", err)
	}
	return fence, nil
}

// ListWorker registers login as a worker login. From then on, its sessions can write only with an
// executor's ID and a valid lease.
func ListWorker(ctx context.Context, tx pgx.Tx, login string) error {
	if _, err := tx.Exec(ctx, installQueries.Get("list_worker"), login); err != nil {
		return fmt.Errorf("list worker login: %w", err)
	}
	return nil
}
