package coordination_test

import (
	"context"
	"testing"

	"github.com/dbos-inc/dbos-transact-golang/dbos"
	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/coordination/workflow"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
)

func TestQueryMode_OfTheURLAppliesToTheApplicationAndStopsNoWorkflow(t *testing.T) {
	t.Parallel()
	for parameter, mode := range map[string]pgx.QueryExecMode{
		"exec": pgx.QueryExecModeExec,
		"simple_protocol&statement_cache_capacity=0&description_cache_capacity=0": pgx.QueryExecModeSimpleProtocol,
	} {
		t.Run(mode.String(), func(t *testing.T) {
			t.Parallel()
			d := fixture.Copy(t)
			c := sdkConfig(d)
			c.DatabaseURL += "&default_query_exec_mode=" + parameter
			a := openPlain(t, c, coordination.WithQueues(coordination.Queue{Name: "orders", Concurrency: 1}))
			_, err := a.OpenPool(t.Context(), c.DatabaseURL, 1)
			require.NoError(t, err)
			workflow.Register(a, "own", func(ctx workflow.Context, _ map[string]int) (string, error) {
				return workflow.RunTransaction(ctx, "book", func(_ context.Context, tx pgx.Tx) (string, error) {
					return tx.Conn().Config().DefaultQueryExecMode.String(), nil
				})
			})
			order := a.saga(func(dbos.Context) error { return nil })

			require.Equal(t, "charged", resultOf(t, a.launch(t, order).start(t, order, "plain")))
			require.Equal(t, mode, a.pool.Config().ConnConfig.DefaultQueryExecMode)

			api := d.APIURL + "&default_query_exec_mode=" + parameter
			client, err := workflow.OpenClient(t.Context(), api, fixture.Application, fixture.Version)
			require.NoError(t, err)
			err = client.Submit(t.Context(), d.Connect(t, api), workflow.Request{Queue: "orders", Workflow: "own", ID: "own", Input: map[string]int{"a": 1}})
			require.NoError(t, err)
			harness.Watch(t, d).AwaitStatus(t, "SUCCESS", "own")
			handle, err := dbos.RetrieveWorkflow[string](a.sdk, "own")
			require.NoError(t, err)
			require.Equal(t, mode.String(), resultOf(t, handle))
		})
	}
}
