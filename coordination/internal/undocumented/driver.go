package undocumented

import (
	"context"
	_ "embed" // the SQL
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/multitracer"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/kesita/platform/coordination/sqlfile"
)

//go:embed driver.sql
var driverQueries sqlfile.Queries

// ErrUnknownDriver means that the linked pgx does not let a tracer change or stop a statement.
var ErrUnknownDriver = errors.New("this release of github.com/jackc/pgx/v5 is not supported; use the one that Kesita's go.mod names")

// intervention is what a tracer does to a statement of CheckDriver, whose context carries it under interventionKey.
type intervention func(ctx context.Context, args []any) context.Context

type interventionKey struct{}

// DriverTracer returns the tracer that a pool needs for CheckDriver. next, which may be nil, sees all other statements.
func DriverTracer(next pgx.QueryTracer) pgx.QueryTracer {
	if next == nil {
		return driverTracer{multitracer.New()}
	}
	return driverTracer{multitracer.New(next)}
}

type driverTracer struct{ *multitracer.Tracer }

// TraceQueryStart implements pgx.QueryTracer.
func (t driverTracer) TraceQueryStart(ctx context.Context, conn *pgx.Conn, q pgx.TraceQueryStartData) context.Context {
	if intervene, found := ctx.Value(interventionKey{}).(intervention); found {
		return intervene(ctx, q.Args)
	}
	return t.Tracer.TraceQueryStart(ctx, conn, q)
}

// TraceQueryEnd implements pgx.QueryTracer.
func (t driverTracer) TraceQueryEnd(ctx context.Context, conn *pgx.Conn, q pgx.TraceQueryEndData) {
	if ctx.Value(interventionKey{}) == nil {
		t.Tracer.TraceQueryEnd(ctx, conn, q)
	}
}

// CheckDriver tests that pgx sends a statement with the arguments and the context that its tracer has left. Otherwise Refuse,
// Restrict, ClaimNothing and the fence of a run would silently have no effect. It returns ErrUnknownDriver, or a database error.
func CheckDriver(ctx context.Context, pool *pgxpool.Pool) error {
	query := func(ctx context.Context, sql string, args ...any) (pgconn.CommandTag, error) {
		rows, _ := pool.Query(ctx, sql, args...)
		rows.Close()
		return rows.CommandTag(), rows.Err()
	}
	// Each of these keeps the statement from returning its row.
	for what, intervene := range map[string]intervention{
		"replace an argument":  func(ctx context.Context, args []any) context.Context { args[0] = false; return ctx },
		"restrict a statement": func(ctx context.Context, args []any) context.Context { Restrict(args, "false"); return ctx },
		"refuse a statement":   func(ctx context.Context, args []any) context.Context { Refuse(args, context.Canceled); return ctx },
		"cancel a statement": func(ctx context.Context, _ []any) context.Context {
			ctx, cancel := context.WithCancel(ctx)
			cancel()
			return ctx
		},
	} {
		for _, send := range []func(context.Context, string, ...any) (pgconn.CommandTag, error){pool.Exec, query} {
			tag, err := send(context.WithValue(ctx, interventionKey{}, intervene), driverQueries.Get("echo"), true)
			if err != nil && !errors.Is(err, context.Canceled) {
				return fmt.Errorf("test whether pgx lets a tracer %s: %w", what, err)
			}
			if tag.RowsAffected() > 0 {
				return fmt.Errorf("a tracer cannot %s: %w", what, ErrUnknownDriver)
			}
		}
	}
	return ctx.Err()
}
