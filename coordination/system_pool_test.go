//go:build integration

package coordination_test

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/dbos-inc/dbos-transact-golang/dbos"
	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/coordination/lease"
	"github.com/kesita/platform/coordination/timing"
	"github.com/kesita/platform/test/harness/fixture"
)

// ordinaryPool returns a pool that Kesita does not know. change may be nil.
func ordinaryPool(t *testing.T, url string, change func(*pgxpool.Config)) *pgxpool.Pool {
	t.Helper()
	config, err := pgxpool.ParseConfig(url)
	require.NoError(t, err)
	if change != nil {
		change(config)
	}
	pool, err := pgxpool.NewWithConfig(t.Context(), config)
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	return pool
}

// settingsTracer records the settings of the sessions that register a lease.
type settingsTracer struct{ seen atomic.Pointer[string] }

func (s *settingsTracer) TraceQueryStart(ctx context.Context, conn *pgx.Conn, q pgx.TraceQueryStartData) context.Context {
	if strings.Contains(q.SQL, "register_executor($1") {
		const settings = `select concat_ws(', ', current_setting('transaction_isolation'), current_setting('synchronous_commit'),
			current_setting('statement_timeout'), current_setting('shop.region'), (select count(*) from pg_listening_channels()))`
		if result := conn.PgConn().ExecParams(ctx, settings, nil, nil, nil, nil).Read(); result.Err == nil {
			s.seen.Store(new(string(result.Rows[0][0])))
		}
	}
	return ctx
}

func (*settingsTracer) TraceQueryEnd(context.Context, *pgx.Conn, pgx.TraceQueryEndData) {}

func TestNewContext_AHookOfTheSystemPoolDoesNotOverrideOurSettings(t *testing.T) {
	t.Parallel()
	d, tracer := adoptedWithNotes(t), &settingsTracer{}
	pool := ordinaryPool(t, d.WorkerURL, func(config *pgxpool.Config) {
		config.ConnConfig.Tracer = tracer
		config.AfterConnect = func(ctx context.Context, conn *pgx.Conn) error {
			_, err := conn.Exec(ctx, `set default_transaction_isolation = serializable; set synchronous_commit = off; set statement_timeout = 0;
				set shop.region = 'north'; listen prices`)
			return err
		}
	})
	openPlain(t, dbos.Config{AppName: fixture.Application, ApplicationVersion: "1", SystemDBPool: pool})
	require.NotNil(t, tracer.seen.Load())
	require.Equal(t, "read committed, on, 15s, north, 0", *tracer.seen.Load())
}

func TestNewContext_TakesASystemPoolThatWasConfiguredOnlyInCode(t *testing.T) {
	t.Parallel()
	d := adoptedWithNotes(t)
	to, err := pgx.ParseConfig(d.WorkerURL)
	require.NoError(t, err)
	pool := ordinaryPool(t, "", func(config *pgxpool.Config) {
		c := config.ConnConfig
		c.Host, c.Port, c.Database, c.User, c.Password, c.TLSConfig, c.Fallbacks = to.Host, to.Port, to.Database, to.User, to.Password, to.TLSConfig, nil
	})
	sdk, err := coordination.NewContext(t.Context(), dbos.Config{AppName: fixture.Application, ApplicationVersion: "1", SystemDBPool: pool})
	require.NoError(t, err)
	require.NoError(t, dbos.Shutdown(sdk, time.Minute))
}

func TestNewContext_WorksWithASystemPoolThatResetsEachSession(t *testing.T) {
	t.Parallel()
	d := adoptedWithNotes(t)
	pool := ordinaryPool(t, d.WorkerURL, func(config *pgxpool.Config) {
		config.ConnConfig.DefaultQueryExecMode = pgx.QueryExecModeDescribeExec
		config.AfterRelease = func(conn *pgx.Conn) bool {
			_, err := conn.Exec(context.Background(), `discard all`)
			return err == nil
		}
	})
	a := openPlain(t, dbos.Config{AppName: fixture.Application, ApplicationVersion: "1", SystemDBPool: pool})
	order := a.saga(func(dbos.Context) error { return nil })
	a.launch(t, order)
	for i := range 10 {
		require.Equal(t, "charged", resultOf(t, a.start(t, order, fmt.Sprint(i))))
	}
	require.NotContains(t, a.log.text(), "26000", "a prepared statement was missing")
}

// The answer "another database" would leave an early pool unfenced.
func TestReaches_RecognisesTheDatabaseWhenAHookHasRenamedEverySession(t *testing.T) {
	t.Parallel()
	d := adoptedWithNotes(t)
	control := ordinaryPool(t, d.WorkerURL+"&application_name=shop", nil)
	config, err := pgxpool.ParseConfig(d.APIURL)
	require.NoError(t, err)
	require.NoError(t, lease.Identity{ExecutorID: uuid.New(), Timing: timing.Production()}.Reaches(t.Context(), control, config))
}
