package coordination

import (
	"context"
	"database/sql"
	"fmt"
	"log/slog"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/coordination/internal/admission"
	"github.com/kesita/platform/coordination/internal/early"
	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/coordination/lease"
	"github.com/kesita/platform/coordination/pgerr"
	"github.com/kesita/platform/internal/dburl"
)

// NewPool replaces pgxpool.New. sdk must be the context that NewContext returned. The database
// refuses the pool's writes once the lease is revoked, or released by dbos.Shutdown;
// Runtime.ConfigurePool has the details. The caller must close the pool.
//
// Unlike pgxpool.New, it connects at once, to check that the fence admits the pool's login. It
// returns an error that matches ErrConfiguration for any other context or an invalid url, the
// errors of ConfigurePool, and connection errors.
func NewPool(sdk context.Context, url string) (*pgxpool.Pool, error) {
	r := RuntimeOf(sdk)
	if r == nil {
		return nil, fmt.Errorf("%w: NewPool needs the context that coordination.NewContext returned", ErrConfiguration)
	}
	config, err := r.identity.Parse(url)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrConfiguration, err)
	}
	if err := r.configurePool(sdk, config); err != nil {
		return nil, err
	}
	pool, err := pgxpool.NewWithConfig(context.Background(), config)
	if err != nil {
		return nil, fmt.Errorf("open pool: %w", err)
	}
	// In an adopted database the fence admits every login, even one that may not ask whether it does.
	if err = pool.Ping(sdk); err == nil {
		if err = r.prove(sdk, pool); r.adoptedDatabase && pgerr.Of(err) == pgerr.Permission {
			err = nil
		}
	}
	if err != nil {
		pool.Close()
		return nil, err
	}
	r.reportPool(businessPool, pool.Stat)
	return pool, nil
}

// ConfigurePool changes a pool configuration so that the database refuses the pool's writes once
// this process's lease is revoked or released. Call it after all other changes to config, and then pass
// config to pgxpool.NewWithConfig. The resulting pool works with sqlc and, through
// stdlib.OpenDBFromPool, with database/sql and GORM. The caller must close it.
//
// It connects once, to ask whether config leads to the Runtime's database. If not, the error matches
// lease.ErrEndpoint. Unless the database was adopted, config must also have the Runtime's login, or
// the error matches lease.ErrNotWorker.
//
// The tracer, dialer, hooks and timeouts of config are kept. Its application_name is replaced, and
// synchronous_commit is raised to at least on. Kesita puts no time limit on its statements or
// transactions.
func (r *Runtime) ConfigurePool(config *pgxpool.Config) error {
	return r.configurePool(context.Background(), config)
}

func (r *Runtime) configurePool(ctx context.Context, config *pgxpool.Config) error {
	if config == nil || config.ConnConfig == nil || config.ConnConfig.RuntimeParams == nil {
		return fmt.Errorf("%w: ConfigurePool needs a configuration from pgxpool.ParseConfig", ErrConfiguration)
	}
	dburl.FollowAuthorities(config.ConnConfig)
	identity, err := r.identity.Examine(ctx, r.control, r.database, config)
	if err != nil {
		return err
	}
	unfenced := config.Copy()
	if err := identity.FenceExamined(r.database, config); err != nil {
		return err
	}
	r.addLogin(unfenced)
	lease.AddTracer(config.ConnConfig, r.identity.BusinessTracer)
	r.noteFencedPool()
	return nil
}

// OpenPool opens a pool of at most maxConns connections for the service's own tables. The database
// refuses the pool's writes once the lease is revoked or released. Call OpenPool before Launch; Shutdown
// closes the pool. [workflow.RunTransaction] uses the first pool that was opened, and without one
// it shares the SDK's pool.
//
// The pool limits a statement to Timing.Statement (15 s), and a transaction to
// Timing.Transaction (20 s) from its first write, except in an adopted database. For longer work, use
// [Runtime.ConfigurePool].
//
// url must have the same host, port and database as [Config.DatabaseURL], or the error matches
// lease.ErrEndpoint. OpenPool connects at once, and returns an error if the fence does not admit
// the login. A maxConns below 1 is an [ErrConfiguration].
func (r *Runtime) OpenPool(ctx context.Context, url string, maxConns int32) (*lease.Pool, error) {
	if maxConns < 1 {
		return nil, fmt.Errorf("%w: %w", ErrConfiguration, journal.Invalid("maxConns", "must be at least 1"))
	}
	pool, err := lease.OpenPool(context.WithoutCancel(ctx), r.database, r.identity, url, maxConns)
	if err != nil {
		return nil, err
	}
	if err := r.prove(ctx, pool); err != nil {
		pool.Close()
		return nil, err
	}
	r.pools = append(r.pools, pool)
	r.reportPool(businessPool, pool.Stat)
	r.noteFencedPool()
	r.host.TransactIn(r.store(pool))
	return pool, nil
}

// prove checks on a real session that the executor's ID reaches the server, and that the fence
// admits the session's login.
func (r *Runtime) prove(ctx context.Context, pool lease.Connection) error {
	if err := lease.Verify(ctx, pool, r.identity.ExecutorID, r.config.Application); err != nil || r.Replaying() {
		return err
	}
	err := lease.VerifyAdmission(ctx, pool, r.identity.ExecutorID)
	if pgerr.Of(err) == pgerr.Fenced {
		if _, checkErr := r.lease.Check(ctx); checkErr == nil {
			return fmt.Errorf("%w that holds this lease: %w", lease.ErrNotWorker, err)
		}
	}
	return err
}

// NewEarlyPool replaces pgxpool.New where the pool is opened before [NewContext]. The pool works at
// once, as an ordinary one. From the moment that this process has a lease in the pool's database,
// the pool is fenced like one of [NewPool], including the connections that are in use. When that
// lease has ended, its writes are refused until the process acquires another.
//
// If the pool is given as dbos.Config.SystemDBPool, the SDK uses this very pool, so a data source on
// it commits each transaction together with its checkpoint. As without Kesita, dbos.Shutdown then
// closes it before DBOS 1.9. In every other case the caller must close it.
//
// If the process has several leases in the database, the pool belongs to the context whose
// SystemDBPool it is, or else to the first that was created after it. The workflows of other
// contexts get an error from it.
func NewEarlyPool(ctx context.Context, url string) (*pgxpool.Pool, error) {
	config, err := early.Parse(url)
	if err != nil {
		return nil, err
	}
	return NewEarlyPoolWithConfig(ctx, config)
}

// NewEarlyPoolWithConfig replaces pgxpool.NewWithConfig; see [NewEarlyPool]. The pool keeps the TLS
// settings, dialer, hooks and tracer of config, which is not changed.
func NewEarlyPoolWithConfig(ctx context.Context, config *pgxpool.Config) (*pgxpool.Pool, error) {
	if config == nil || config.ConnConfig == nil || config.ConnConfig.RuntimeParams == nil {
		return nil, fmt.Errorf("%w: NewEarlyPoolWithConfig needs a configuration from pgxpool.ParseConfig", ErrConfiguration)
	}
	return early.Open(ctx, config)
}

// DriverName replaces "pgx" in sql.Open, and in wrappers of a driver such as otelsql. The database handle works at
// once, and is fenced as [NewEarlyPool] describes.
const DriverName = "kesita"

// GORMDriverName is [DriverName] for GORM's postgres.Config. If the connection string has a TimeZone, it reads a
// timestamp without a zone as a time in that zone. GORM's postgres.Open does so too, but not when it is given a driver.
const GORMDriverName = "kesita-gorm"

func init() { //nolint:gochecknoinits // database/sql finds drivers only by name
	sql.Register(DriverName, &early.Driver{})
	sql.Register(GORMDriverName, &early.Driver{LocalTimestamps: true})
}

// noteNoPool records that the worker has no fenced pool for the application's tables yet.
func (r *Runtime) noteNoPool(ctx context.Context) error {
	if !r.adoptedDatabase {
		return nil
	}
	return r.lease.NoteFencedPool(ctx, false)
}

// noteFencedPool records that it has one now. A failure only causes a needless warning of doctor.
func (r *Runtime) noteFencedPool() {
	if !r.adoptedDatabase || r.Replaying() {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), r.config.Timing.Connect)
	defer cancel()
	if err := r.lease.NoteFencedPool(ctx, true); err != nil {
		r.log.Warn(ctx, event.Coordination, event.ObservationFailed, event.Fault(err))
	}
}

// addLogin lets the worker end sessions with the rights of this pool's login, and notice when it is refused.
func (r *Runtime) addLogin(config *pgxpool.Config) {
	r.loginWatch.pools.Add(r.identity, config)
	if r.adoptedDatabase {
		r.logins.Add(r.identity, config)
		if login := config.ConnConfig.User; login != r.database.User {
			r.checkLogin(login)
		}
	}
}

// checkLogin warns if a peer with other logins could not end the sessions of a login, where "" is the control pool's. The
// takeover of a frozen worker would then wait. A failure of the check is ignored, because such a takeover raises an alert.
func (r *Runtime) checkLogin(login string) {
	ctx, cancel := context.WithTimeout(context.Background(), r.config.Timing.Connect)
	defer cancel()
	if login, can, err := admission.CanBeEnded(ctx, r.control, login); err == nil && !can {
		r.log.Warn(ctx, event.Startup, event.CannotEndSessions, slog.String("login", login),
			slog.String("advice", "unless all workers have this login, grant pg_signal_backend to the owner of workflow_coordination; "+
				"whoever ends a session must also be allowed to execute pg_terminate_backend"))
	}
}
