package lease

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
)

// Pool is a worker's connection pool for the service's own queries. It can only be created by
// OpenPool (through Runtime.OpenPool), so each of its sessions carries the executor's ID.
type Pool struct {
	pool *pgxpool.Pool
}

// OpenPool returns a pool for url, which must point to the same database as control, because a
// lease fences only one database. It does not connect until the pool is first used.
func OpenPool(ctx context.Context, control *pgx.ConnConfig, id Identity, url string, maxConns int32) (*Pool, error) {
	config, err := id.businessConfig(url, maxConns)
	if err != nil {
		return nil, err
	}
	if err := sameEndpoint(control, config.ConnConfig); err != nil {
		return nil, err
	}
	AddTracer(config.ConnConfig, id.BusinessTracer)
	pool, err := pgxpool.NewWithConfig(ctx, config)
	if err != nil {
		return nil, fmt.Errorf("open business pool: %w", err)
	}
	return &Pool{pool: pool}, nil
}

// Query runs a query; see pgxpool.Pool.Query.
func (p *Pool) Query(ctx context.Context, sql string, args ...any) (pgx.Rows, error) {
	return p.pool.Query(ctx, sql, args...)
}

// QueryRow runs a query for one row; see pgxpool.Pool.QueryRow.
func (p *Pool) QueryRow(ctx context.Context, sql string, args ...any) pgx.Row {
	return p.pool.QueryRow(ctx, sql, args...)
}

// Exec runs a statement; see pgxpool.Pool.Exec.
func (p *Pool) Exec(ctx context.Context, sql string, args ...any) (pgconn.CommandTag, error) {
	return p.pool.Exec(ctx, sql, args...)
}

// Begin starts a transaction at READ COMMITTED, whatever the server's default is; see
// pgxpool.Pool.Begin.
func (p *Pool) Begin(ctx context.Context) (pgx.Tx, error) { return p.pool.Begin(ctx) }

// BeginTx starts a transaction; see pgxpool.Pool.BeginTx.
func (p *Pool) BeginTx(ctx context.Context, options pgx.TxOptions) (pgx.Tx, error) {
	return p.pool.BeginTx(ctx, options)
}

// CopyFrom copies rows; see pgxpool.Pool.CopyFrom.
func (p *Pool) CopyFrom(ctx context.Context, table pgx.Identifier, columns []string, rows pgx.CopyFromSource) (int64, error) {
	return p.pool.CopyFrom(ctx, table, columns, rows)
}

// SendBatch sends a batch; see pgxpool.Pool.SendBatch.
func (p *Pool) SendBatch(ctx context.Context, batch *pgx.Batch) pgx.BatchResults {
	return p.pool.SendBatch(ctx, batch)
}

var errExhausted = errors.New("every connection of the pool is held")

// Free returns an error if all connections are in use and none is released before ctx ends. It
// sends no query.
func (p *Pool) Free(ctx context.Context) error {
	full := func() bool { stat := p.pool.Stat(); return stat.AcquiredConns() == stat.MaxConns() }
	select {
	case <-ctx.Done(): // no time to find out
		return nil
	default:
	}
	if !full() {
		return nil
	}
	conn, err := p.pool.Acquire(ctx)
	if err == nil {
		conn.Release()
		return nil
	}
	if full() {
		return errExhausted
	}
	return nil // a database error, which the lease checks report
}

// Stat returns the pool's statistics; see pgxpool.Pool.Stat.
func (p *Pool) Stat() *pgxpool.Stat { return p.pool.Stat() }

// Ping checks that the database answers.
func (p *Pool) Ping(ctx context.Context) error { return p.pool.Ping(ctx) }

// Close closes every connection and waits for those in use.
func (p *Pool) Close() { p.pool.Close() }
