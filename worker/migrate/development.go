package migrate

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/coordination/lease"
	"github.com/kesita/platform/internal/dburl"
	"github.com/kesita/platform/internal/installation"
	"github.com/kesita/platform/internal/startup"
	"github.com/kesita/platform/internal/variables"
)

// ForDevelopment is an option of coordination.NewContext for tests and a developer's machine. At
// each start it does what [Adopt] does, so it creates a missing database and its journal.
//
// If the database was adopted under another AppName and none of that application's processes has a
// lease, it is given to this application. The other's workflows stay in the journal. A database
// that records an installation is refused, unless KESITA_INSTALLATION names it.
//
// Do not use it in production. A wrong URL would then create a database or take that of a stopped
// application, and a start could wait for an upgrade of the journal.
func ForDevelopment() coordination.Option {
	return func(c *coordination.Config) {
		c.Prepare = func(ctx context.Context, database *pgxpool.Config, application string) error {
			dburl.DescribeStatements(database.ConnConfig)
			own := Installation{Name: variables.Lookup(c.Environ, variables.Installation)}
			_, err := adopt(ctx, database, Adoption{Application: application, Installation: own}, true)
			return err
		}
	}
}

// takeFromOther gives an adopted database to this application, unless a lease is valid.
func (a *adopter) takeFromOther(ctx context.Context) error {
	recorded, err := lease.ReadAdoption(ctx, a.conn)
	if err != nil || recorded == nil {
		return err
	}
	switch found, err := installation.Read(ctx, a.conn); {
	case err != nil:
		return err
	case found.Name != "" && found.Name != a.Installation.Name:
		return found.Refuse(a.Installation.Name)
	}
	if _, err := a.conn.Exec(ctx, adoptQueries.Get("take_over"), a.Application); err != nil {
		return fmt.Errorf("take the database from another application: %w", err)
	}
	return nil
}

// connectOrCreate connects to the database, and first creates it if it is missing, as the SDK does.
func connectOrCreate(ctx context.Context, config *pgxpool.Config) (*pgx.Conn, error) {
	conn, err := connectLike(ctx, config)
	if !isMissingDatabase(err) {
		return conn, err
	}
	maintenance := config.Copy()
	maintenance.ConnConfig.Database, maintenance.AfterConnect = "postgres", nil
	creator, createErr := connectLike(ctx, maintenance)
	if createErr == nil {
		createErr = perform(ctx, creator, adoptQueries.Get("create_database"), config.ConnConfig.Database)
		_ = creator.Close(context.WithoutCancel(ctx))
	}
	// Another process may have created it meanwhile, so only the next attempt decides.
	if conn, err = connectLike(ctx, config); isMissingDatabase(err) && createErr != nil {
		return nil, fmt.Errorf("%w; it could not be created: %w", err, createErr)
	}
	return conn, err
}

func isMissingDatabase(err error) bool {
	const invalidCatalogName = "3D000"
	pg, found := errors.AsType[*pgconn.PgError](err)
	return found && pg.Code == invalidCatalogName
}

// connectLike opens one connection as a pool with this configuration would.
func connectLike(ctx context.Context, config *pgxpool.Config) (*pgx.Conn, error) {
	connection, err := startup.SignedIn(ctx, config)
	if err != nil {
		return nil, err
	}
	connection.RuntimeParams["application_name"] = "kesita-command"
	conn, err := connect(ctx, connection)
	if err != nil || config.AfterConnect == nil {
		return conn, err
	}
	if err := config.AfterConnect(ctx, conn); err != nil {
		_ = conn.Close(context.WithoutCancel(ctx))
		return nil, err
	}
	return conn, nil
}
