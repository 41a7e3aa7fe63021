package early

import (
	"cmp"
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/multitracer"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/kesita/platform/coordination/internal/replay"
	"github.com/kesita/platform/coordination/internal/undocumented"
	"github.com/kesita/platform/internal/startup"
	"github.com/kesita/platform/internal/variables"
)

var errOtherContext = fmt.Errorf("%w: this pool is not fenced by the lease of the context that uses it; "+
	"give each context a pool of its own, as its SystemDBPool or from NewPool", variables.ErrConfiguration)

// router is the tracer of an early pool. Before each use, it makes sure that the connection is fenced
// if there is a lease. It then passes the use on to that lease's tracer for the application or for
// the SDK.
type router struct{ pool *Pool }

// routeKey is the context key of the tracer that saw the start of a use, and must see its end.
type routeKey struct{}

func routed(ctx context.Context) *multitracer.Tracer {
	if tracer, _ := ctx.Value(routeKey{}).(*multitracer.Tracer); tracer != nil {
		return tracer
	}
	return &multitracer.Tracer{}
}

// route chooses the tracer for one use. conn is nil when a connection is being acquired.
func (t router) route(ctx context.Context, conn *pgx.Conn) context.Context {
	b, err := t.pool.resolve(ctx)
	user := leaseOf(ctx)
	if err == nil && user != nil && (b == nil || b.lease != user) {
		starting := user == t.pool.claimant.Load() && !user.ended.Load() // the SDK is opened before the lease exists
		if !starting && (b != nil || user.ended.Load()) {
			err = errOtherContext
		}
	}
	if err == nil && b != nil && conn != nil {
		err = b.enlist(ctx, conn.PgConn())
		b = cmp.Or(bindingOf(conn.PgConn()), b) // a refusal concerns the lease whose ID the connection carries
	}
	var tracer *multitracer.Tracer
	if err != nil {
		ctx = startup.Refuse(ctx, err)
	} else if b != nil {
		tracer = b.tracerOf(ctx, conn)
	}
	return context.WithValue(ctx, routeKey{}, tracer)
}

// tracerOf returns the tracer for one use of a pool that has this binding.
func (b *binding) tracerOf(ctx context.Context, conn *pgx.Conn) *multitracer.Tracer {
	switch {
	case replay.From(ctx) != nil && undocumented.CalledBySDK():
		return multitracer.New(replay.Tracer{OnlySDK: true})
	case b.journal != nil && undocumented.CalledBySDK():
		return b.journal
	case conn != nil && startup.Provisional(conn.PgConn()):
		return b.older
	}
	return b.business
}

// TraceQueryStart implements pgx.QueryTracer.
func (t router) TraceQueryStart(ctx context.Context, conn *pgx.Conn, data pgx.TraceQueryStartData) context.Context {
	ctx = t.route(ctx, conn)
	return routed(ctx).TraceQueryStart(ctx, conn, data)
}

// TraceQueryEnd implements pgx.QueryTracer.
func (router) TraceQueryEnd(ctx context.Context, conn *pgx.Conn, data pgx.TraceQueryEndData) {
	routed(ctx).TraceQueryEnd(ctx, conn, data)
}

// TraceBatchStart implements pgx.BatchTracer.
func (t router) TraceBatchStart(ctx context.Context, conn *pgx.Conn, data pgx.TraceBatchStartData) context.Context {
	ctx = t.route(ctx, conn)
	return routed(ctx).TraceBatchStart(ctx, conn, data)
}

// TraceBatchQuery implements pgx.BatchTracer.
func (router) TraceBatchQuery(ctx context.Context, conn *pgx.Conn, data pgx.TraceBatchQueryData) {
	routed(ctx).TraceBatchQuery(ctx, conn, data)
}

// TraceBatchEnd implements pgx.BatchTracer.
func (router) TraceBatchEnd(ctx context.Context, conn *pgx.Conn, data pgx.TraceBatchEndData) {
	routed(ctx).TraceBatchEnd(ctx, conn, data)
}

// TraceCopyFromStart implements pgx.CopyFromTracer.
func (t router) TraceCopyFromStart(ctx context.Context, conn *pgx.Conn, data pgx.TraceCopyFromStartData) context.Context {
	ctx = t.route(ctx, conn)
	return routed(ctx).TraceCopyFromStart(ctx, conn, data)
}

// TraceCopyFromEnd implements pgx.CopyFromTracer.
func (router) TraceCopyFromEnd(ctx context.Context, conn *pgx.Conn, data pgx.TraceCopyFromEndData) {
	routed(ctx).TraceCopyFromEnd(ctx, conn, data)
}

// TracePrepareStart implements pgx.PrepareTracer.
func (t router) TracePrepareStart(ctx context.Context, conn *pgx.Conn, data pgx.TracePrepareStartData) context.Context {
	ctx = t.route(ctx, conn)
	return routed(ctx).TracePrepareStart(ctx, conn, data)
}

// TracePrepareEnd implements pgx.PrepareTracer.
func (router) TracePrepareEnd(ctx context.Context, conn *pgx.Conn, data pgx.TracePrepareEndData) {
	routed(ctx).TracePrepareEnd(ctx, conn, data)
}

// TraceAcquireStart implements pgxpool.AcquireTracer.
func (t router) TraceAcquireStart(ctx context.Context, pool *pgxpool.Pool, data pgxpool.TraceAcquireStartData) context.Context {
	ctx = t.route(ctx, nil)
	return routed(ctx).TraceAcquireStart(ctx, pool, data)
}

// TraceAcquireEnd implements pgxpool.AcquireTracer.
func (router) TraceAcquireEnd(ctx context.Context, pool *pgxpool.Pool, data pgxpool.TraceAcquireEndData) {
	routed(ctx).TraceAcquireEnd(ctx, pool, data)
}

// TraceRelease implements pgxpool.ReleaseTracer. The application's tracer does all that the SDK's would.
func (t router) TraceRelease(pool *pgxpool.Pool, data pgxpool.TraceReleaseData) {
	if b := t.pool.binding.Load(); b != nil {
		b.business.TraceRelease(pool, data)
	}
}

// TraceConnectStart implements pgx.ConnectTracer.
func (t router) TraceConnectStart(ctx context.Context, data pgx.TraceConnectStartData) context.Context {
	if b := t.pool.binding.Load(); b != nil {
		ctx = context.WithValue(ctx, routeKey{}, b.business)
	}
	return routed(ctx).TraceConnectStart(ctx, data)
}

// TraceConnectEnd implements pgx.ConnectTracer.
func (router) TraceConnectEnd(ctx context.Context, data pgx.TraceConnectEndData) {
	routed(ctx).TraceConnectEnd(ctx, data)
}
