package coordination

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/multitracer"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/kesita/platform/coordination/internal/pgwrite"
	"github.com/kesita/platform/coordination/lease"
	"github.com/kesita/platform/coordination/pgerr"
	"github.com/kesita/platform/internal/dburl"
	"github.com/kesita/platform/internal/startup"
)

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
	config, err := parseEarly(url)
	if err != nil {
		return nil, err
	}
	return NewEarlyPoolWithConfig(ctx, config)
}

func parseEarly(url string) (*pgxpool.Config, error) {
	config, err := dburl.ParsePool(url)
	if err != nil {
		return nil, fmt.Errorf("%w: database url: %w", ErrConfiguration, pgerr.WithoutURL(err))
	}
	return config, nil
}

// NewEarlyPoolWithConfig replaces pgxpool.NewWithConfig; see [NewEarlyPool]. The pool keeps the TLS
// settings, dialer, hooks and tracer of config, which is not changed.
func NewEarlyPoolWithConfig(ctx context.Context, config *pgxpool.Config) (*pgxpool.Pool, error) {
	if config == nil || config.ConnConfig == nil || config.ConnConfig.RuntimeParams == nil {
		return nil, fmt.Errorf("%w: NewEarlyPoolWithConfig needs a configuration from pgxpool.ParseConfig", ErrConfiguration)
	}
	p := newEarlyPool(config)
	pool, err := pgxpool.NewWithConfig(ctx, p.hooked())
	if err != nil {
		return nil, err
	}
	p.register(ctx)
	return pool, nil
}

// hooked returns the application's configuration with the hooks that fence its connections.
func (p *earlyPool) hooked() *pgxpool.Config {
	config := p.config.Copy()
	pgwrite.CloseWhenInterrupted(config.ConnConfig)
	protectEarly(config)
	if dburl.LimitHosts(config.ConnConfig) {
		startup.LimitDial(config) // the SDK may use the pool
	}
	config.BeforeConnect = p.beforeConnect
	prepare := lease.PrepareHook(p.config)
	config.PrepareConn = func(ctx context.Context, conn *pgx.Conn) (bool, error) {
		if p.outdated(conn) {
			return false, nil
		}
		return prepare(ctx, conn)
	}
	lease.AddTracer(config.ConnConfig, router{p})
	config.ConnConfig.Tracer = earlyTracer{multitracer.New(config.ConnConfig.Tracer), p}
	return config
}

// earlyTracer marks the configuration of an early pool.
type earlyTracer struct {
	*multitracer.Tracer
	pool *earlyPool
}

// earlyPoolOf returns the state of an early pool, or nil for any other pool.
func earlyPoolOf(pool *pgxpool.Pool) *earlyPool {
	tracer, _ := pool.Config().ConnConfig.Tracer.(earlyTracer)
	return tracer.pool
}
