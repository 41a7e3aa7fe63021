package undocumented_test

import (
	"context"
	"slices"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination/internal/undocumented"
	"github.com/kesita/platform/test/harness/fixture"
)

// changedDriver calls a tracer as a later release of pgx might.
type changedDriver struct {
	pgx.QueryTracer
	copiesArguments, keepsContext bool
}

func (d changedDriver) TraceQueryStart(ctx context.Context, conn *pgx.Conn, q pgx.TraceQueryStartData) context.Context {
	if d.copiesArguments {
		q.Args = slices.Clone(q.Args)
	}
	if traced := d.QueryTracer.TraceQueryStart(ctx, conn, q); !d.keepsContext {
		return traced
	}
	return ctx
}

func TestCheckDriver_NoticesThatATracerHasNoEffect(t *testing.T) {
	t.Parallel()
	d := fixture.Unmigrated(t)
	check := func(driver changedDriver, mode pgx.QueryExecMode) error {
		config, err := pgxpool.ParseConfig(d.OwnerURL)
		require.NoError(t, err)
		driver.QueryTracer = undocumented.DriverTracer(nil)
		config.ConnConfig.Tracer, config.ConnConfig.DefaultQueryExecMode = driver, mode
		pool, err := pgxpool.NewWithConfig(t.Context(), config)
		require.NoError(t, err)
		defer pool.Close()
		defer func() { require.EqualValues(t, 1, pool.Stat().NewConnsCount(), "it breaks no connection") }()
		return undocumented.CheckDriver(t.Context(), pool)
	}
	for mode := pgx.QueryExecModeCacheStatement; mode <= pgx.QueryExecModeSimpleProtocol; mode++ {
		require.NoError(t, check(changedDriver{}, mode), mode)
		require.ErrorIs(t, check(changedDriver{copiesArguments: true}, mode), undocumented.ErrUnknownDriver, mode)
		require.ErrorIs(t, check(changedDriver{keepsContext: true}, mode), undocumented.ErrUnknownDriver, mode)
	}
}
