package coordination

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/kesita/platform/coordination/lease"
	"github.com/kesita/platform/coordination/pgerr"
)

// NewPool replaces pgxpool.New. sdk must be the context that NewContext returned. The database
// refuses the pool's writes as soon as the process has lost its lease, and after dbos.Shutdown;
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
		if err = r.prove(sdk, pool); r.adopted && pgerr.Of(err) == pgerr.Permission {
			err = nil
		}
	}
	if err != nil {
		pool.Close()
		return nil, err
	}
	r.plain.addPool(pool)
	return pool, nil
}

// ConfigurePool changes a pool configuration so that the database refuses the pool's writes as soon
// as this process has lost its lease. Call it after all other changes to config, and then pass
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
