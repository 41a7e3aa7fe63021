package early

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"weak"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/multitracer"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/coordination/internal/admission"
	"github.com/kesita/platform/coordination/internal/pgwrite"
	"github.com/kesita/platform/coordination/internal/replay"
	"github.com/kesita/platform/coordination/internal/runfence"
	"github.com/kesita/platform/coordination/lease"
	"github.com/kesita/platform/coordination/pgerr"
	"github.com/kesita/platform/internal/dburl"
	"github.com/kesita/platform/internal/startup"
	"github.com/kesita/platform/internal/variables"
)

// Pool decides which lease fences a pool that was opened without a context.
type Pool struct {
	// config is the application's, without our hooks.
	config *pgxpool.Config
	// opened is the value of process.leases when the pool was opened, and considered is its value when
	// the binding was last chosen.
	opened     uint64
	considered atomic.Uint64
	// binding is nil until the first lease, and never again.
	binding atomic.Pointer[binding]
	// claimant is the latest lease that was given the pool as SystemDBPool.
	claimant atomic.Pointer[Lease]
	// missed is a lease with the pool's database name that ended before the pool had considered it.
	missed atomic.Pointer[Lease]
	// mu serialises the changes of binding.
	mu sync.Mutex
}

// binding ties an early pool to one lease.
type binding struct {
	lease    *Lease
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

// Parse returns the configuration of a pool for url.
func Parse(url string) (*pgxpool.Config, error) {
	config, err := dburl.ParsePool(url)
	if err != nil {
		return nil, fmt.Errorf("%w: database url: %w", variables.ErrConfiguration, pgerr.WithoutURL(err))
	}
	return config, nil
}

// Open returns an early pool. It does not change config.
func Open(ctx context.Context, config *pgxpool.Config) (*pgxpool.Pool, error) {
	p := newPool(config)
	pool, err := pgxpool.NewWithConfig(ctx, p.hooked())
	if err != nil {
		return nil, err
	}
	p.register(ctx)
	return pool, nil
}

func newPool(config *pgxpool.Config) *Pool {
	if tracer, is := config.ConnConfig.Tracer.(markedTracer); is { // the configuration of another early pool
		original := tracer.pool.config.Copy()
		original.MaxConns, original.MinConns, original.MinIdleConns = config.MaxConns, config.MinConns, config.MinIdleConns
		connection := config.ConnConfig.Copy()
		connection.Tracer, original.ConnConfig = original.ConnConfig.Tracer, connection
		config = original
	}
	config = config.Copy()
	dburl.FollowAuthorities(config.ConnConfig)
	return &Pool{config: config, opened: process.leases.Load()}
}

// markedTracer marks the configuration of an early pool.
type markedTracer struct {
	*multitracer.Tracer
	pool *Pool
}

// Of returns the state of an early pool, or nil for any other pool.
func Of(pool *pgxpool.Pool) *Pool {
	tracer, _ := pool.Config().ConnConfig.Tracer.(markedTracer)
	return tracer.pool
}

// Config returns the application's configuration, without our hooks.
func (p *Pool) Config() *pgxpool.Config { return p.config }

// hooked returns the application's configuration with the hooks that fence its connections.
func (p *Pool) hooked() *pgxpool.Config {
	config := p.config.Copy()
	pgwrite.CloseWhenInterrupted(config.ConnConfig)
	if worker, _ := variables.ReadWorker(os.Environ()); worker.Replay.Mode != "" { // NewContext reports an invalid variable
		replay.Protect(config.ConnConfig, event.New(slog.Default()))
		lease.AddTracer(config.ConnConfig, replay.Tracer{})
	}
	if dburl.LimitHosts(config.ConnConfig) {
		startup.LimitDial(config) // the SDK may use the pool
	}
	config.BeforeConnect = p.beforeConnect
	prepare := lease.PrepareHook(p.config)
	config.PrepareConn = func(ctx context.Context, conn *pgx.Conn) (bool, error) {
		if p.outdated(conn) || admission.IsStale(conn.PgConn()) {
			return false, nil
		}
		return prepare(ctx, conn)
	}
	lease.AddTracer(config.ConnConfig, router{p})
	config.ConnConfig.Tracer = markedTracer{multitracer.New(config.ConnConfig.Tracer), p}
	return config
}

// register makes the pool known to later leases, and binds it to an earlier one.
func (p *Pool) register(ctx context.Context) {
	p.list()
	_, _ = p.resolve(ctx) // the pool's first use tries again, and gets the error
}

// list makes the pool known to later leases.
func (p *Pool) list() {
	process.mu.Lock()
	defer process.mu.Unlock()
	process.pools = append(slices.DeleteFunc(process.pools, func(w weak.Pointer[Pool]) bool { return w.Value() == nil }), weak.Make(p))
}

// unlist keeps later leases from considering a pool that has been closed.
func (p *Pool) unlist() {
	process.mu.Lock()
	defer process.mu.Unlock()
	process.pools = slices.DeleteFunc(process.pools, func(w weak.Pointer[Pool]) bool { return w.Value() == p })
}

func (p *Pool) namesDatabaseOf(l *Lease) bool {
	own := p.config.ConnConfig
	return cmp.Or(own.Database, own.User) == cmp.Or(l.holder.Database.Database, l.holder.Database.User)
}

// bind ties the pool to l, whatever it was tied to before. journal may be nil.
func (p *Pool) bind(l *Lease, identity lease.Identity, journal pgx.QueryTracer) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.bindLocked(l, identity, journal)
}

func (p *Pool) bindLocked(l *Lease, identity lease.Identity, journal pgx.QueryTracer) {
	keeper := admission.Of(identity.ExecutorID).Keeper()
	b := &binding{lease: l, identity: identity, business: multitracer.New(keeper, identity.BusinessTracer)}
	b.older = multitracer.New(keeper, runfence.Tracer{RunOf: l.holder.RunOf})
	if journal != nil {
		b.journal = multitracer.New(keeper, journal)
	}
	p.binding.Store(b)
	if !l.ended.Load() {
		l.holder.Bound(p.config)
	}
}

// resolve returns the pool's binding, or nil if the process has had no lease in its database. If that
// cannot be decided, it returns an error, and the pool must not be used.
func (p *Pool) resolve(ctx context.Context) (*binding, error) {
	if p.considered.Load() == process.leases.Load() {
		return p.binding.Load(), nil
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	candidates, leases := p.candidates()
	for _, l := range candidates {
		identity, err := l.admit(ctx, p.config)
		if err == nil {
			p.bindLocked(l, identity, nil)
			break
		}
		if errors.Is(err, lease.ErrEndpoint) {
			p.missed.CompareAndSwap(l, nil)
		} else if !l.ended.Load() {
			return nil, fmt.Errorf("fence the pool: %w", err)
		}
	}
	if l := p.missed.Swap(nil); l != nil && p.binding.Load() == nil {
		p.bindLocked(l, l.holder.Identity, nil)
	}
	p.considered.Store(leases)
	return p.binding.Load(), nil
}

// candidates returns the leases that the pool has yet to consider, best first: those that began
// after it in their order, and then the earlier ones, latest first.
func (p *Pool) candidates() (candidates []*Lease, leases uint64) {
	process.mu.Lock()
	defer process.mu.Unlock()
	if b := p.binding.Load(); b != nil && !b.lease.ended.Load() && (b.journal != nil || b.lease.number > p.opened) {
		return nil, process.leases.Load()
	}
	var earlier []*Lease
	for _, l := range process.live {
		switch {
		case l.number <= p.considered.Load():
		case l.number > p.opened:
			candidates = append(candidates, l)
		default:
			earlier = append(earlier, l)
		}
	}
	slices.Reverse(earlier)
	return append(candidates, earlier...), process.leases.Load()
}

// beforeConnect fences a new connection, after the application's own hook.
func (p *Pool) beforeConnect(ctx context.Context, config *pgx.ConnConfig) error {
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
func (p *Pool) outdated(conn *pgx.Conn) bool {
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
