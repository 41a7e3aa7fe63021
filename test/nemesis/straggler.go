package main

import (
	"context"
	"log/slog"
	"math/rand/v2"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/coordination/lease"
	"github.com/kesita/platform/coordination/timing"
)

const renewSQL = `select workflow_coordination.renew_executor($1)`

// straggler is a worker at its worst: it has a lease and a worker's login, renews only for a while, never looks at its
// clock, never ends itself, and writes on and on in transactions of every isolation level. Nothing but the fence stops it.
type straggler struct {
	url string
	// o has the timing; lease is the lease that it takes.
	o     options
	lease time.Duration
	dice  *rand.Rand
	// across: each life crosses its expiry in one open transaction.
	across bool
}

// run is one life after the other.
func (g *straggler) run(ctx context.Context) {
	for ctx.Err() == nil {
		if g.live(ctx) != nil {
			_ = pause(ctx, retry)
		}
	}
}

// live is one executor, from its registration until long after its lease.
func (g *straggler) live(ctx context.Context) error {
	id := uuid.New()
	pool, err := g.open(ctx, id)
	if err != nil {
		return err
	}
	defer pool.Close()
	end, renewUntil := 2*g.lease, time.Duration(0)
	if !g.across {
		renewUntil = time.Duration(g.dice.Int64N(int64(g.lease)))
		end += renewUntil
	}
	if err := pool.Ping(ctx); err != nil {
		return err
	}
	born, limits := time.Now(), g.o.profile()
	limits.Lease, limits.Transaction = g.lease, g.lease-time.Millisecond
	owner := lease.Owner{ExecutorID: id, Application: application, Version: versionOf(0)}
	held, err := lease.Acquire(ctx, leaseConfig(owner, limits, pool))
	if err != nil {
		return err
	}
	defer held.Abandon(ctx)
	if g.across {
		_ = pause(ctx, g.lease-300*time.Millisecond-time.Since(born))
	}
	for time.Since(born) < end && ctx.Err() == nil {
		_ = pool.AcquireFunc(ctx, func(conn *pgxpool.Conn) error {
			for time.Since(born) < end && ctx.Err() == nil && !conn.Conn().IsClosed() {
				if time.Since(born) < renewUntil {
					_, _ = conn.Exec(ctx, renewSQL, id)
				}
				_ = g.transaction(ctx, conn.Conn(), id)
				_ = pause(ctx, g.draw(g.o.profile().Scan/4))
			}
			return nil
		})
		_ = pause(ctx, retry)
	}
	return nil
}

// leaseConfig describes a lease that is never started. It still rejoins when one of its sessions finds another server.
func leaseConfig(owner lease.Owner, limits timing.Timing, pool *pgxpool.Pool) lease.Config {
	return lease.Config{
		Owner: owner, Timing: limits, Control: pool, Connection: pool.Config().ConnConfig,
		Log: event.New(slog.New(slog.DiscardHandler)), Lost: func(error) {},
	}
}

// open returns a pool with the executor's ID. In an adopted database, it has its sessions admitted.
func (g *straggler) open(ctx context.Context, id uuid.UUID) (*pgxpool.Pool, error) {
	identity := lease.Identity{ExecutorID: id, Timing: g.o.profile(), AnyTransport: true}
	config, err := identity.Unfenced(g.url)
	if err == nil {
		identity, err = identity.Route(ctx, config)
	}
	if err == nil {
		config, err = identity.PoolConfig(g.url, 1)
	}
	if err != nil {
		return nil, err
	}
	return pgxpool.NewWithConfig(ctx, config)
}

// transaction is two writes, each after a pause, and a pause before the commit.
func (g *straggler) transaction(ctx context.Context, conn *pgx.Conn, id uuid.UUID) error {
	levels := []pgx.TxIsoLevel{pgx.ReadCommitted, pgx.RepeatableRead, pgx.Serializable}
	waits := []time.Duration{g.draw(g.o.profile().Scan), g.draw(2 * g.o.profile().Scan), g.draw(g.o.profile().Scan)}
	if g.across {
		waits = []time.Duration{0, g.o.profile().IdleInTransaction * 8 / 10, 0}
		if g.dice.IntN(2) == 0 {
			waits = []time.Duration{0, 0, g.o.profile().IdleInTransaction * 9 / 10}
		}
	}
	return pgx.BeginTxFunc(ctx, conn, pgx.TxOptions{IsoLevel: levels[g.dice.IntN(len(levels))]}, func(tx pgx.Tx) error {
		for step := range 2 {
			if err := pause(ctx, waits[step]); err != nil {
				return err
			}
			if _, err := tx.Exec(ctx, runSQL, "straggler", step, id.String()); err != nil {
				return err
			}
		}
		return pause(ctx, waits[2])
	})
}

func (g *straggler) draw(below time.Duration) time.Duration {
	return time.Duration(g.dice.Int64N(int64(below) + 1))
}
