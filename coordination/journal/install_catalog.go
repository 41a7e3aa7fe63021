package journal

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"runtime/debug"
	"sort"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/dbos-inc/dbos-transact-golang/dbos"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/kesita/platform/coordination/lease"
	"github.com/kesita/platform/coordination/pgerr"
	"github.com/kesita/platform/coordination/timing"
	"github.com/kesita/platform/internal/dburl"
	"github.com/kesita/platform/internal/reviewed"
	"github.com/kesita/platform/internal/startup"
)

// ErrCatalog means that this build does not support the journal's catalog, that is, the version of
// the SDK's tables. Match it with errors.Is.
var ErrCatalog = errors.New("journal catalog not supported")

// Catalog returns the number of the catalog that the linked SDK creates, which is also the lowest
// that the SDK works with.
func Catalog() (number int) { return lastMigration() }

// lastMigration finds the highest number from which dbos.MigrationStatements still has something to execute.
var lastMigration = sync.OnceValue(func() int { //nolint:gochecknoglobals // a constant of the linked SDK
	const highest = 1 << 12
	return sort.Search(highest, func(number int) bool {
		later, err := dbos.MigrationStatements(Schema, number+1)
		return err != nil || len(later) == 0
	})
})

// SDKVersion returns the version of DBOS Go that is linked into this binary.
func SDKVersion() string {
	if info, ok := debug.ReadBuildInfo(); ok {
		for _, module := range info.Deps {
			if module.Path == "github.com/dbos-inc/dbos-transact-golang" {
				return strings.TrimPrefix(module.Version, "v")
			}
		}
	}
	return cmp.Or(strings.TrimPrefix(reviewed.FirstWith(Catalog()), "v"), "unknown") // test binaries list no modules
}

// supported returns ErrCatalog unless this build works with the catalog found. It accepts a
// reviewed catalog that is newer than the SDK's, because old workers restart during an upgrade and
// return after a rollback.
func supported(found int) error {
	switch needed := Catalog(); {
	case reviewed.FirstWith(needed) == "":
		return fmt.Errorf("%w: DBOS Go %s has catalog %d, which was not reviewed", ErrCatalog, SDKVersion(), needed)
	case found < needed || reviewed.FirstWith(found) == "":
		return fmt.Errorf("%w: found catalog %d, DBOS Go %s needs %d or a later one that was reviewed", ErrCatalog, found, SDKVersion(), needed)
	}
	return nil
}

// CheckCatalog returns ErrCatalog if the journal is missing, is older than the linked SDK needs, or
// has an unknown catalog. The error names the catalog found and the one needed.
//
// An adopted database may have any later catalog. Other programs may migrate its journal, and its
// fence covers new tables, because it refuses sessions.
func CheckCatalog(ctx context.Context, db Connection) error {
	_, err := CatalogWarning(ctx, db)
	return err
}

// CatalogWarning is CheckCatalog. It also returns a warning if it accepts a catalog that was not reviewed.
func CatalogWarning(ctx context.Context, db Connection) (warning string, err error) {
	var number *int
	if err := db.QueryRow(ctx, installQueries.Get("catalog")).Scan(&number); err != nil {
		return "", fmt.Errorf("read journal catalog: %w", err)
	}
	if number == nil {
		return "", fmt.Errorf("%w: the journal is missing, DBOS Go %s needs catalog %d: run the migration", ErrCatalog, SDKVersion(), Catalog())
	}
	refusal := supported(*number)
	switch {
	case refusal == nil, reviewed.OnlyReads(ctx):
		return "", nil
	case *number < Catalog(), supported(Catalog()) != nil:
		return "", refusal
	}
	if adoption, err := lease.ReadAdoption(ctx, db); adoption == nil {
		return "", cmp.Or(err, refusal)
	}
	return fmt.Sprintf("the journal has catalog %d, which was not reviewed; DBOS Go %s has catalog %d", *number, SDKVersion(), Catalog()), nil
}

// InstallGuards puts the write guard on every journal table that lacks it and returns how many it
// added. It changes nothing if CheckCatalog fails.
func InstallGuards(ctx context.Context, db Connection) (added int, err error) {
	if err := CheckCatalog(ctx, db); errors.Is(err, ErrCatalog) { // callers classify this by its SQLSTATE
		return 0, fmt.Errorf("install journal guards: %w", &pgconn.PgError{Severity: "ERROR", Code: "KF008", Message: err.Error()})
	} else if err != nil {
		return 0, err
	}
	if err := db.QueryRow(ctx, installQueries.Get("install_guards")).Scan(&added); err != nil {
		return 0, fmt.Errorf("install journal guards: %w", err)
	}
	return added, nil
}

// Create has the SDK create its tables, or upgrade older ones. It leaves a newer catalog unchanged,
// and returns ErrCatalog for an unknown one.
//
// Only the migrator may call it, while holding the migration lock: if two processes initialise a
// catalog concurrently, one of them fails. If another session holds a table for too long, Create
// returns the server's lock timeout error, and the next call continues from that point.
func Create(ctx context.Context, ownerURL, application string) error {
	config, err := dburl.ParseForCommand(ownerURL)
	if err != nil {
		return fmt.Errorf("parse owner url: %w", pgerr.WithoutURL(err))
	}
	return CreateWith(ctx, config, application)
}

// CreateWith is Create for a pool's configuration, which it does not change.
func CreateWith(ctx context.Context, config *pgxpool.Config, application string) error {
	config = config.Copy()
	settings, onError := config.ConnConfig.RuntimeParams, config.ConnConfig.OnPgError
	startup.Set(config.ConnConfig, "lock_timeout", cmp.Or(settings["lock_timeout"], fmt.Sprint(timing.MigrationLock.Milliseconds())))
	if role := settings["role"]; role != "" {
		startup.Set(config.ConnConfig, "role", role)
	}
	var cause atomic.Pointer[pgconn.PgError] // the SDK returns only the error's text
	config.ConnConfig.OnPgError = func(conn *pgconn.PgConn, e *pgconn.PgError) bool {
		cause.Store(e)
		return onError == nil || onError(conn, e)
	}
	pool, err := pgxpool.NewWithConfig(ctx, config)
	if err != nil {
		return fmt.Errorf("open migrator pool: %w", err)
	}
	defer func() { pool.Close() }()
	number, err := installed(ctx, pool)
	if startup.Refused(err) {
		if pool, err = startup.Reopen(ctx, pool); err == nil {
			number, err = installed(ctx, pool)
		}
	}
	if err != nil {
		return fmt.Errorf("read journal catalog: %w", err)
	}
	if err := supported(max(number, Catalog())); err != nil || number >= Catalog() {
		return err
	}
	sdk, err := dbos.NewContext(ctx, dbos.Config{
		AppName: application, SystemDBPool: pool, DatabaseSchema: Schema, Logger: slog.New(slog.DiscardHandler),
		ExecutorID: "migrator", ApplicationVersion: "migrator", SystemDBStartupTimeout: timing.MigrationCatalog,
	})
	if err == nil {
		err = dbos.Shutdown(sdk, timing.Production().Shutdown)
	} else if serverErr := cause.Load(); serverErr != nil {
		err = serverErr
	}
	if err != nil {
		return fmt.Errorf("create journal catalog: %w", err)
	}
	return nil
}

// installed returns the number of the database's catalog, or 0 if it has none.
func installed(ctx context.Context, db Connection) (number int, err error) {
	var exists bool
	if err = db.QueryRow(ctx, installQueries.Get("catalog_exists")).Scan(&exists); err == nil && exists {
		err = db.QueryRow(ctx, installQueries.Get("catalog_number")).Scan(&number)
	}
	return number, err
}
