package migrate

import (
	"cmp"
	"context"
	"fmt"
	"io/fs"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/coordination/lease"
	"github.com/kesita/platform/coordination/pgerr"
	"github.com/kesita/platform/coordination/timing"
	"github.com/kesita/platform/internal/dburl"
	"github.com/kesita/platform/internal/startup"
)

// Service is what a service brings to its database.
type Service struct {
	// Application owns the database; another one is refused.
	Application string
	// Schema is the schema of the business tables.
	Schema string
	// Migrations holds the goose files, numbered from 2: number 1 is the shared coordination SQL. It is nil for a service
	// without tables.
	Migrations fs.FS
}

// Logins are the roles besides the owner. The worker's login must serve nothing else, because the fence refuses every write of it
// that has no lease.
type Logins struct {
	Worker, API, Reader string
}

func (l Logins) names() []string { return []string{l.Worker, l.API, l.Reader} }

// Config is one migration.
type Config struct {
	// OwnerURL leads to the service's database as its owner, or as a member of that role.
	OwnerURL string
	Service  Service
	Logins   Logins
	// Installation is the environment that the database belongs to. Default: that of KESITA_INSTALLATION.
	Installation Installation
	// Patience is how long API and reader may hold the migration up. After it, their sessions that it waits for are ended.
	// Default: as long as a worker's transaction may last.
	Patience time.Duration
	// RevokeLegacyRights takes from API and reader the access to all tables that coordination schema 1 gave them. Programs that
	// were built for that schema stop working, and no later run gives the rights back. Default: a database that has them keeps them.
	RevokeLegacyRights bool
}

// Result is what a migration did.
type Result struct {
	// Applied are the service's migrations that were new, by file name. After an error they are those that were committed.
	Applied []string
	// Version is the service's migration number afterwards.
	Version int64
}

// Run brings the database to the current shape: catalog, coordination SQL, the service's migrations, privileges and guards.
// It waits for another migration of the same database until ctx ends, and for tables that others hold, without holding workers up.
//
// Errors: coordination.ErrConfiguration for logins that cannot be used and for an adopted database, lease.ErrOtherApplication for
// another service's database, journal.ErrCatalog for an unknown catalog, SQLSTATE KF007 when a table would be left unguarded, database
// errors otherwise. For another installation's database, coordination.Diagnose gives the reason event.OtherInstallation.
func Run(ctx context.Context, config Config) (Result, error) {
	connection, err := dburl.Parse(config.OwnerURL)
	if err != nil {
		return Result{}, fmt.Errorf("parse owner url: %w", pgerr.WithoutURL(err))
	}
	if err := lease.CheckTransport(connection); err != nil {
		return Result{}, err
	}
	if config.Installation, err = config.Installation.resolve(); err != nil {
		return Result{}, err
	}
	conn, err := connect(ctx, connection)
	if err != nil {
		return Result{}, fmt.Errorf("connect as owner: %w", err)
	}
	defer func() { _ = conn.Close(context.WithoutCancel(ctx)) }()
	role, err := becomeOwner(ctx, conn)
	if err != nil {
		return Result{}, err
	}
	if role != "" {
		startup.Set(connection, "role", role)
		config.OwnerURL = withRole(config.OwnerURL, role)
	}
	if err := yielding(ctx, func() error { return refuseAdopted(ctx, conn) }); err != nil {
		return Result{}, err
	}
	if err := yielding(ctx, func() error { _, err := config.Installation.check(ctx, conn); return err }); err != nil {
		return Result{}, err
	}
	if err := yielding(ctx, func() error { return checkLogins(ctx, conn, config.Logins) }); err != nil {
		return Result{}, err
	}
	unlock, err := lock(ctx, connection)
	if err != nil {
		return Result{}, fmt.Errorf("wait for other migrations: %w", err)
	}
	defer unlock()
	stop := evict(ctx, connection, config)
	defer stop()
	m := migration{conn: conn, config: config}
	if err := m.plan(ctx); err != nil {
		return Result{}, err
	}
	err = m.run(ctx)
	return m.result, err
}

// connect opens a session that gives way when it cannot have a lock, and that the server ends when this process is gone.
func connect(ctx context.Context, connection *pgx.ConnConfig) (*pgx.Conn, error) {
	connection = connection.Copy()
	startup.Set(connection, "lock_timeout", cmp.Or(connection.RuntimeParams["lock_timeout"], fmt.Sprint(timing.MigrationLock.Milliseconds())))
	conn, err := startup.Connect(ctx, connection)
	if err != nil {
		return nil, err
	}
	t := timing.Production()
	if _, err := conn.Exec(ctx, queries.Get("session"), t.SilentPeer.Milliseconds(), t.Transaction.Milliseconds()); err != nil {
		_ = conn.Close(context.WithoutCancel(ctx))
		return nil, err
	}
	_, _ = conn.Exec(ctx, queries.Get("watch_client"), timing.MigrationPoll.Milliseconds()) // a server on Windows refuses it
	return conn, nil
}

// plan reads and checks everything that the migration depends on. It changes nothing.
func (m *migration) plan(ctx context.Context) error {
	build := journal.ThisBuild()
	if err := build.Admits(ctx, m.conn, m.config.Service.Application); err != nil {
		return err
	}
	if _, err := m.config.Installation.check(ctx, m.conn); err != nil { // another migration may have had the lock first
		return err
	}
	found, err := readState(ctx, m.conn)
	if err != nil {
		return err
	}
	files, err := pending(ctx, m.config.Service.Migrations, found.applied)
	if err != nil {
		return err
	}
	m.found, m.result.Version = found, found.version()
	m.steps = append([]step{{}}, files...)
	m.nothingNew = len(files) == 0 && found.schema >= build.Version
	m.together = found.schema > 0 && found.schema < build.Serves
	return nil
}
