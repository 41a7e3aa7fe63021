package coordination

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"
	"weak"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/multitracer"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/kesita/platform/coordination/internal/runfence"
	"github.com/kesita/platform/coordination/lease"
	"github.com/kesita/platform/internal/startup"
)

// process lets early pools and Runtimes find each other.
var process struct { //nolint:gochecknoglobals // an early pool exists before anything that could be passed to it
	// leases counts the leases that this process has acquired. It changes under mu.
	leases atomic.Uint64

	mu    sync.Mutex
	live  []*Runtime
	pools []weak.Pointer[earlyPool]
}

// earlyPool decides which lease fences a pool that was opened without a context.
type earlyPool struct {
	// config is the application's, without our hooks.
	config *pgxpool.Config
	// opened is the value of process.leases when the pool was opened, and considered is its value when
	// the binding was last chosen.
	opened     uint64
	considered atomic.Uint64
	// binding is nil until the first lease, and never again.
	binding atomic.Pointer[binding]
	// claimant is the latest Runtime that was given the pool as SystemDBPool.
	claimant atomic.Pointer[Runtime]
	// missed is a Runtime with the pool's database name that ended before the pool had considered it.
	missed atomic.Pointer[Runtime]
	// mu serialises the changes of binding.
	mu sync.Mutex
}

// binding ties an early pool to one lease.
type binding struct {
	runtime  *Runtime
	identity lease.Identity
	// business traces the application's statements. journal traces the SDK's, and is nil unless the
	// SDK uses the pool.
	business, journal *multitracer.Tracer
	// older traces a transaction that began before the lease. Its snapshot may hide the lease, so a
	// refusal of its write must not end the process.
	older *multitracer.Tracer
}

// bindingKey is where a connection keeps the binding whose executor's ID it carries.
const bindingKey = "kesita.binding"

func newEarlyPool(config *pgxpool.Config) *earlyPool {
	if tracer, is := config.ConnConfig.Tracer.(earlyTracer); is { // the configuration of another early pool
		original := tracer.pool.config.Copy()
		original.MaxConns, original.MinConns, original.MinIdleConns = config.MaxConns, config.MinConns, config.MinIdleConns
		connection := config.ConnConfig.Copy()
		connection.Tracer, original.ConnConfig = original.ConnConfig.Tracer, connection
		config = original
	}
	return &earlyPool{config: config.Copy(), opened: process.leases.Load()}
}

// register makes the pool known to later Runtimes, and binds it to an earlier one.
func (p *earlyPool) register(ctx context.Context) {
	process.mu.Lock()
	process.pools = append(slices.DeleteFunc(process.pools, func(w weak.Pointer[earlyPool]) bool { return w.Value() == nil }), weak.Make(p))
	process.mu.Unlock()
	_, _ = p.resolve(ctx) // the pool's first use tries again, and gets the error
}

// fenceEarlyPools makes the new lease known, and has each early pool consider it. The start waits
// only for those that name the same database, because the others' servers may not answer.
func (r *Runtime) fenceEarlyPools(ctx context.Context) error {
	if r.plain != nil && r.plain.shared != nil {
		r.plain.shared.bind(r, r.identity, r.plain.journalTracer)
	}
	process.mu.Lock()
	r.number = process.leases.Add(1)
	process.live = append(process.live, r)
	pools := slices.Clone(process.pools)
	process.mu.Unlock()
	for _, pool := range pools {
		switch p := pool.Value(); {
		case p == nil:
		case p.namesDatabaseOf(r):
			_, _ = p.resolve(ctx) // as in register
		default:
			go func() { _, _ = p.resolve(context.WithoutCancel(ctx)) }()
		}
	}
	return nil
}

func (p *earlyPool) namesDatabaseOf(r *Runtime) bool {
	own := p.config.ConnConfig
	return cmp.Or(own.Database, own.User) == cmp.Or(r.database.Database, r.database.User)
}

// leaveProcess keeps further pools from being bound to this Runtime. A pool that could not find out
// whether it has this database can no longer do so, and goes by the database's name.
func (r *Runtime) leaveProcess() {
	process.mu.Lock()
	defer process.mu.Unlock()
	for _, pool := range process.pools {
		if p := pool.Value(); p != nil && p.considered.Load() < r.number && p.namesDatabaseOf(r) {
			p.missed.Store(r)
		}
	}
	r.ended.Store(true)
	process.live = slices.DeleteFunc(process.live, func(other *Runtime) bool { return other == r })
}

// claim reserves the pool as the SystemDBPool of r.
func (p *earlyPool) claim(r *Runtime) error {
	if p.config.MaxConns <= 1 {
		return fmt.Errorf("%w: SystemDBPool needs at least 2 connections, because the SDK keeps one for notifications", ErrConfiguration)
	}
	if earlier := p.claimant.Load(); earlier != nil && !earlier.ended.Load() || !p.claimant.CompareAndSwap(earlier, r) {
		return fmt.Errorf("%w: SystemDBPool is in use by another context, and a pool can be fenced by only one lease", ErrConfiguration)
	}
	return nil
}

// bind ties the pool to r, whatever it was tied to before. journal may be nil.
func (p *earlyPool) bind(r *Runtime, identity lease.Identity, journal pgx.QueryTracer) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.bindLocked(r, identity, journal)
}

func (p *earlyPool) bindLocked(r *Runtime, identity lease.Identity, journal pgx.QueryTracer) {
	b := &binding{runtime: r, identity: identity, business: multitracer.New(startup.Keeper{}, identity.BusinessTracer)}
	b.older = multitracer.New(startup.Keeper{}, runfence.Tracer{RunOf: r.runOf})
	if journal != nil {
		b.journal = multitracer.New(startup.Keeper{}, journal)
	}
	p.binding.Store(b)
	if !r.ended.Load() {
		r.addLogin(p.config)
		r.noteFencedPool()
	}
}

// resolve returns the pool's binding, or nil if the process has had no lease in its database. If that
// cannot be decided, it returns an error, and the pool must not be used.
func (p *earlyPool) resolve(ctx context.Context) (*binding, error) {
	if p.considered.Load() == process.leases.Load() {
		return p.binding.Load(), nil
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	candidates, leases := p.candidates()
	for _, r := range candidates {
		identity, err := r.admit(ctx, p.config)
		if err == nil {
			p.bindLocked(r, identity, nil)
			break
		}
		if errors.Is(err, lease.ErrEndpoint) {
			p.missed.CompareAndSwap(r, nil)
		} else if !r.ended.Load() {
			return nil, fmt.Errorf("fence the pool: %w", err)
		}
	}
	if r := p.missed.Swap(nil); r != nil && p.binding.Load() == nil {
		p.bindLocked(r, r.identity, nil)
	}
	p.considered.Store(leases)
	return p.binding.Load(), nil
}

// candidates returns the Runtimes that the pool has yet to consider, best first: those that began
// after it in their order, and then the earlier ones, latest first.
func (p *earlyPool) candidates() (candidates []*Runtime, leases uint64) {
	process.mu.Lock()
	defer process.mu.Unlock()
	if b := p.binding.Load(); b != nil && !b.runtime.ended.Load() && (b.journal != nil || b.runtime.number > p.opened) {
		return nil, process.leases.Load()
	}
	var earlier []*Runtime
	for _, r := range process.live {
		switch {
		case r.number <= p.considered.Load():
		case r.number > p.opened:
			candidates = append(candidates, r)
		default:
			earlier = append(earlier, r)
		}
	}
	slices.Reverse(earlier)
	return append(candidates, earlier...), process.leases.Load()
}

// admit returns the identity with which r fences an early pool, or lease.ErrEndpoint if the pool has
// another database.
func (r *Runtime) admit(ctx context.Context, config *pgxpool.Config) (lease.Identity, error) {
	if err := r.identity.Reaches(ctx, r.control, config); err != nil {
		return lease.Identity{}, err
	}
	if err := r.identity.Admits(r.database, config); err != nil {
		return lease.Identity{}, err
	}
	return r.identity.Route(ctx, config)
}

// beforeConnect fences a new connection, after the application's own hook.
func (p *earlyPool) beforeConnect(ctx context.Context, config *pgx.ConnConfig) error {
	b, err := p.resolve(ctx)
	if err == nil && p.config.BeforeConnect != nil {
		err = p.config.BeforeConnect(ctx, config)
	}
	if err != nil || b == nil {
		return err
	}
	b.identity.FenceConnection(config)
	if b.identity.Pooled {
		startup.Defer(config)
	}
	next := config.AfterConnect
	config.AfterConnect = func(ctx context.Context, conn *pgconn.PgConn) error {
		conn.CustomData()[bindingKey] = b
		return next(ctx, conn)
	}
	return nil
}

// outdated reports whether an idle connection is from before the current lease, and must be replaced.
func (p *earlyPool) outdated(conn *pgx.Conn) bool {
	return bindingOf(conn.PgConn()) != p.binding.Load()
}

func bindingOf(conn *pgconn.PgConn) *binding {
	own, _ := conn.CustomData()[bindingKey].(*binding)
	return own
}

// enlist fences a connection that was in use when the first lease began. One that carries the ID of
// an earlier lease keeps it, so its writes are refused.
func (b *binding) enlist(ctx context.Context, conn *pgconn.PgConn) error {
	if bindingOf(conn) != nil {
		return nil
	}
	if conn.TxStatus() == 'E' { // a failed transaction can only end
		startup.Postpone(conn)
		return nil
	}
	if err := b.identity.Enlist(ctx, conn); err != nil {
		return err
	}
	conn.CustomData()[bindingKey] = b
	return nil
}

// excuseFullPool keeps the watchdog from ending the process because the probe gets no connection from
// a pool that the application shares. Its statements may take any time, and may use every connection.
func (p *plainSide) excuseFullPool(context.Context) {
	if stat := p.config.SystemDBPool.Stat(); stat.AcquiredConns() >= stat.MaxConns() {
		p.r.watchdog.Progress(partProbe, time.Now())
	}
}
