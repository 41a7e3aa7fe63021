//go:build integration

package coordination_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/dbos-inc/dbos-transact-golang/dbos"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination/workflow"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
	"github.com/kesita/platform/test/harness/postgres"
)

func TestBudget_EndsAStepWhoseSessionsAreEndedWhileTheDatabaseIsWell(t *testing.T) {
	t.Parallel()
	b := newBank(t, true)
	warehouse, err := pgxpool.New(t.Context(), fixture.Copy(t).OwnerURL)
	require.NoError(t, err)
	t.Cleanup(warehouse.Close)
	a := b.prepare(t, pace())
	pools := map[string]*pgxpool.Pool{"step": warehouse, "transaction": warehouse, "own database": a.pool}
	workflow.Register(a, "own", func(ctx workflow.Context, id string) (_ string, err error) {
		query := func(ctx context.Context) (string, error) {
			_, err := pools[id].Exec(ctx, `select pg_terminate_backend(pg_backend_pid())`)
			return "", err
		}
		if budget := workflow.Budget(2 * time.Second); id == "transaction" {
			_, err = workflow.RunTransaction(ctx, "query", func(ctx context.Context, _ pgx.Tx) (string, error) { return query(ctx) }, budget)
		} else {
			_, err = workflow.RunStep(ctx, "query", query, budget)
		}
		if errors.Is(err, workflow.ErrStepBudget) {
			a.count("over budget")
		}
		return "", err
	})
	require.NoError(t, dbos.Launch(a.sdk))
	for id := range pools {
		b.submitOwn(t, id)
	}

	for id := range pools {
		require.Equal(t, "ERROR", endOf(t, harness.Watch(t, b.d), id), id)
	}
	require.Equal(t, len(pools), a.runs("over budget"))
}

func TestBudget_IsRenewedAfterARestartThatWasOverBeforeTheNextTry(t *testing.T) {
	t.Parallel()
	b := newBank(t, true)
	a := b.prepare(t, pace(quickRenewals))
	workflow.Register(a, "own", func(ctx workflow.Context, _ string) (string, error) {
		a.count("run")
		return workflow.RunStep(ctx, "import", func(ctx context.Context) (_ string, err error) {
			if a.count("try"); a.runs("try") == 1 {
				_, err = a.pool.Exec(ctx, `select pg_sleep(600)`)
				return "", errors.Join(err, b.await("back")(ctx, a, ""))
			}
			if a.runs("run") == 1 { // the rest of the budget is too short
				<-ctx.Done()
			}
			return "", ctx.Err()
		}, workflow.Budget(15*time.Second))
	})
	require.NoError(t, dbos.Launch(a.sdk))
	b.submitOwn(t, "one")
	harness.Watch(t, b.d).Await(t, "1", `select count(*) from pg_stat_activity where wait_event = 'PgSleep'`)

	b.restart(t, postgres.Fast)
	a.awaitCheck(t, 1)
	close(b.gate("back"))

	require.Equal(t, "SUCCESS", endOf(t, harness.Watch(t, b.d), "one"))
}
