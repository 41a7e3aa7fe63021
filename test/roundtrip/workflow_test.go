package roundtrip_test

import (
	"context"
	"log/slog"
	"testing"
	"time"

	"github.com/dbos-inc/dbos-transact-golang/dbos"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/coordination/workflow"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/child"
	"github.com/kesita/platform/test/harness/fixture"
	"github.com/kesita/platform/worker/app"
	"github.com/kesita/platform/worker/migrate"
)

// patience is far longer than a workflow of these tests takes on a busy machine.
const patience = 2 * time.Minute

type order struct {
	ID              string
	Quantity, Price int
}

// shop is a service on the fixture's database. Its workflow computes the amount of an order in one step, and stores it in another.
func shop() app.Service {
	return app.Service{
		Application: fixture.Application, Version: fixture.Version, Schema: "shop", Queues: []string{"orders"},
		Register: func(_ context.Context, w *app.Worker) error {
			workflow.Register(w, "shop.order", func(ctx workflow.Context, in order) (int, error) {
				amount, err := workflow.RunStep(ctx, "price", func(context.Context) (int, error) { return in.Quantity * in.Price, nil })
				if err != nil {
					return 0, err
				}
				return workflow.RunStep(ctx, "store", func(ctx context.Context) (int, error) {
					_, err := w.Pool.Exec(ctx, `insert into shop.orders (id, writer, amount) values ($1, $2, $3) on conflict do nothing`,
						in.ID, w.Runtime.ExecutorID().String(), amount)
					return amount, err
				})
			})
			return nil
		},
	}
}

func TestWorkflow_ReturnsItsResultToTheClient(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	w, executor := startWorker(t, fixture.Application, d.WorkerURL)
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	client, err := workflow.OpenClient(ctx, d.APIURL, fixture.Application, fixture.Version)
	require.NoError(t, err)
	api := d.Connect(t, d.APIURL)

	require.NoError(t, client.Submit(ctx, api, workflow.Request{
		Queue: "orders", Workflow: "shop.order", ID: "order-1", Input: order{ID: "a", Quantity: 6, Price: 7},
	}))
	var amount int
	require.NoError(t, client.Result(ctx, api, "order-1", &amount))

	require.Equal(t, 42, amount)
	o := harness.Watch(t, d)
	require.Equal(t, executor+"/42", o.Order(t, "a"))
	require.Equal(t, "2", o.Steps(t, "order-1"))
	w.MustStopCleanly(t)
	require.Equal(t, "released", o.Lease(t, executor))
}

func TestPlainWorkflow_WritesThroughTheFenceOfAnAdoptedDatabase(t *testing.T) {
	t.Parallel()
	d := fixture.Unmigrated(t)
	var log child.Buffer
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(log.String())
		}
	})
	config := dbos.Config{
		AppName: fixture.Application, ApplicationVersion: fixture.Version, DatabaseURL: d.OwnerURL, Logger: event.JSON(&log, slog.LevelInfo),
	}
	// The SDK creates its own schema, as it has done for an application that ran without Kesita.
	before, err := dbos.NewContext(t.Context(), config)
	require.NoError(t, err)
	require.NoError(t, dbos.Shutdown(before, patience))
	d.Exec(t, d.OwnerURL, `create table invoice (amount int, writer text default current_setting('kesita.executor_id'))`)
	_, err = migrate.Adopt(t.Context(), d.OwnerURL, migrate.Adoption{Application: fixture.Application})
	require.NoError(t, err)

	sdk, err := coordination.NewContext(context.Background(), config, coordination.WithTiming(fixture.ShortPolls()))
	require.NoError(t, err)
	t.Cleanup(func() { assert.NoError(t, dbos.Shutdown(sdk, patience)) })
	pool, err := coordination.NewPool(sdk, d.OwnerURL)
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	invoice := invoicing(pool)
	dbos.RegisterWorkflow(sdk, invoice, dbos.WithWorkflowName("invoice"))
	queue, err := dbos.RegisterQueue(sdk, "invoices")
	require.NoError(t, err)
	require.NoError(t, dbos.Launch(sdk))

	handle, err := dbos.RunWorkflow(sdk, invoice, order{Quantity: 6, Price: 7}, dbos.WithQueue(queue))
	require.NoError(t, err)
	amount, err := handle.GetResult(dbos.WithHandleTimeout(patience))
	require.NoError(t, err)

	require.Equal(t, 42, amount)
	o, executor := harness.Watch(t, d), coordination.RuntimeOf(sdk).ExecutorID().String()
	require.Equal(t, "42", o.Text(t, `select sum(amount) from invoice where writer = $1`, executor))
	require.Equal(t, "0", o.Text(t, `select count(*) from pg_trigger where tgrelid = 'invoice'::regclass`), "the adoption has left the table alone")
	require.Equal(t, "true", o.Text(t, `select count(*) > 0 from workflow_coordination.admitted_sessions($1)`, executor))
}

// invoicing returns a workflow of the SDK's own API, which stores the amount of an order and returns it.
func invoicing(pool *pgxpool.Pool) dbos.Workflow[order, int] {
	return func(ctx dbos.Context, in order) (int, error) {
		return dbos.RunAsStep(ctx, func(ctx context.Context) (amount int, err error) {
			err = pool.QueryRow(ctx, `insert into invoice (amount) values ($1) returning amount`, in.Quantity*in.Price).Scan(&amount)
			return amount, err
		})
	}
}
