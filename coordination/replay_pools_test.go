//go:build integration

package coordination_test

import (
	"context"
	"testing"
	"time"

	"github.com/dbos-inc/dbos-transact-golang/dbos"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
)

// sharing opens an application whose early pool is also the SDK's, with a workflow that commits a
// transaction on it and then waits.
func sharing(t *testing.T, d *fixture.Database, version string, options ...coordination.Option) (*plainApp, dbos.Workflow[string, string]) {
	t.Helper()
	pool := earlyPool(t, d.WorkerURL)
	a := openPlain(t, dbos.Config{AppName: fixture.Application, ApplicationVersion: version, SystemDBPool: pool},
		append(options, coordination.WithTiming(patient()))...)
	a.pool = pool
	source, err := dbos.NewDataSource(a.sdk, pool)
	require.NoError(t, err)
	return a, func(ctx dbos.Context, _ string) (string, error) {
		_, err := dbos.RunAsTransaction(ctx, source, func(ctx context.Context, tx dbos.Tx) (bool, error) {
			_, err := tx.Exec(ctx, `insert into note default values`)
			return true, err
		}, dbos.WithStepName("note"))
		if err != nil {
			return "", err
		}
		return dbos.Recv[string](ctx, "go", time.Hour)
	}
}

func TestAReplayOnASharedEarlyPoolNeitherWritesNorSetsUpItsDataSource(t *testing.T) { //nolint:paralleltest // an early pool reads the process's environment
	d := adoptedWithNotes(t)
	o := harness.Watch(t, d)
	const state = `select concat_ws(' ', (select count(*) from note), (select count(*) from pg_tables where schemaname = 'dbos'))`
	old, order := sharing(t, d, "1")
	old.launch(t, order).start(t, order, "one")
	o.Await(t, "2", `select count(*) from dbos.operation_outputs where workflow_uuid = 'one'`)
	require.NoError(t, dbos.Shutdown(old.sdk, time.Minute))
	was := o.Text(t, state)

	t.Run("in the check", func(t *testing.T) {
		t.Setenv("KESITA_REPLAY", "check")
		status, report := make(chan int, 1), &log{}
		a, order := sharing(t, d, "2", replaying(status, report, "KESITA_REPLAY=check"))
		_, err := a.pool.Exec(t.Context(), `insert into note default values`)
		require.ErrorContains(t, err, "only runs the replay check")
		dbos.RegisterWorkflow(a.sdk, order, dbos.WithWorkflowName("order"))
		go func() { _ = dbos.Launch(a.sdk) }()
		require.Zero(t, <-status, report.text())
		require.Contains(t, report.text(), "fits 1")
	})
	next, order := sharing(t, d, "2", coordination.WithMoveWorkflows())
	require.NoError(t, dbos.Send(next.launch(t, order).sdk, "one", "done", "go"))
	o.AwaitStatus(t, "SUCCESS", "one")
	require.Equal(t, was, o.Text(t, state))
}
