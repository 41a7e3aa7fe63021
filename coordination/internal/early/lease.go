// Package early fences the pools that an application opens before it has a lease. A [Pool] works at once, and binds itself to a
// [Lease] as soon as the process has one in the pool's database. Its tracer then makes sure that each connection is fenced before it is used.
package early

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"weak"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/kesita/platform/coordination/internal/runfence"
	"github.com/kesita/platform/coordination/lease"
	"github.com/kesita/platform/internal/variables"
)

// process lets early pools and leases find each other.
var process struct { //nolint:gochecknoglobals // an early pool exists before anything that could be passed to it
	// leases counts the leases that this process has acquired. It changes under mu.
	leases atomic.Uint64

	mu    sync.Mutex
	live  []*Lease
	pools []weak.Pointer[Pool]
}

// Lease is one executor as early pools see it. The zero value has not begun.
type Lease struct {
	holder Holder
	// system is the pool that Claim has reserved, and sdk is the tracer of the SDK's statements on it.
	system *Pool
	sdk    pgx.QueryTracer
	// number is the value of process.leases that this lease has caused.
	number uint64
	ended  atomic.Bool
}

// Holder is what a pool needs from the executor to be fenced by its lease.
type Holder struct {
	Identity lease.Identity
	// Control is the executor's control pool, and Database the configuration of its connections.
	Control  *pgxpool.Pool
	Database *pgx.ConnConfig
	// RunOf returns the run that a context belongs to, or nil.
	RunOf func(context.Context) *runfence.Run
	// Bound is called with the configuration of each pool that the lease fences.
	Bound func(*pgxpool.Config)
}

type leaseKey struct{}

// CarriedBy returns a context that only pools of this lease serve.
func (l *Lease) CarriedBy(ctx context.Context) context.Context {
	return context.WithValue(ctx, leaseKey{}, l)
}

func leaseOf(ctx context.Context) *Lease {
	l, _ := ctx.Value(leaseKey{}).(*Lease)
	return l
}

// Claim reserves a pool as the lease's SystemDBPool.
func (l *Lease) Claim(p *Pool) error {
	if p.config.MaxConns <= 1 {
		return fmt.Errorf("%w: SystemDBPool needs at least 2 connections, because the SDK keeps one for notifications", variables.ErrConfiguration)
	}
	if earlier := p.claimant.Load(); earlier == nil || earlier.ended.Load() {
		if p.claimant.CompareAndSwap(earlier, l) {
			l.system = p
			return nil
		}
	}
	return fmt.Errorf("%w: SystemDBPool is in use by another context, and a pool can be fenced by only one lease", variables.ErrConfiguration)
}

// TraceSDK sets the tracer of the SDK's statements on the pool of Claim. Call it before Begin.
func (l *Lease) TraceSDK(tracer pgx.QueryTracer) { l.sdk = tracer }

// Begin makes the new lease known, and has each early pool consider it. The start waits
// only for those that name the same database, because the others' servers may not answer.
func (l *Lease) Begin(ctx context.Context, holder Holder) {
	l.holder = holder
	if l.system != nil {
		l.system.bind(l, holder.Identity, l.sdk)
	}
	process.mu.Lock()
	l.number = process.leases.Add(1)
	process.live = append(process.live, l)
	pools := slices.Clone(process.pools)
	process.mu.Unlock()
	for _, pool := range pools {
		switch p := pool.Value(); {
		case p == nil:
		case p.namesDatabaseOf(l):
			_, _ = p.resolve(ctx) // as in register
		default:
			go func() { _, _ = p.resolve(context.WithoutCancel(ctx)) }()
		}
	}
}

// End keeps further pools from being bound to this lease. A pool that could not find out
// whether it has this database can no longer do so, and goes by the database's name.
func (l *Lease) End() {
	process.mu.Lock()
	defer process.mu.Unlock()
	for _, pool := range process.pools {
		if p := pool.Value(); p != nil && p.considered.Load() < l.number && p.namesDatabaseOf(l) {
			p.missed.Store(l)
		}
	}
	l.ended.Store(true)
	process.live = slices.DeleteFunc(process.live, func(other *Lease) bool { return other == l })
}

// admit returns the identity with which l fences an early pool, or lease.ErrEndpoint if the pool has
// another database.
func (l *Lease) admit(ctx context.Context, config *pgxpool.Config) (lease.Identity, error) {
	if err := l.holder.Identity.Reaches(ctx, l.holder.Control, config); err != nil {
		return lease.Identity{}, err
	}
	if err := l.holder.Identity.Admits(l.holder.Database, config); err != nil {
		return lease.Identity{}, err
	}
	return l.holder.Identity.Route(ctx, config)
}
