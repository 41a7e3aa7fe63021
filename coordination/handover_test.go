//go:build integration

package coordination_test

import (
	"context"
	"testing"
	"time"

	"github.com/dbos-inc/dbos-transact-golang/dbos"
	"github.com/google/uuid"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/coordination/workflow"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
)

// resumeOnPeer starts the workflow "one" in a, and waits until paused is closed. It then resumes the workflow on a queue that only a peer
// serves, where its step "reserve" does nothing, and returns when the peer has finished it.
func resumeOnPeer(t *testing.T, d *fixture.Database, a *plainApp, cancelFirst bool, paused <-chan struct{}, order dbos.Workflow[string, string]) {
	t.Helper()
	peer := openPlain(t, sdkConfig(d))
	_, err := dbos.RegisterQueue(peer.sdk, "rescue")
	require.NoError(t, err)
	peer.launch(t, func(ctx dbos.Context, _ string) (string, error) {
		return "by the peer", peer.step(ctx, "reserve", nothing)
	})
	dbos.ListenQueues(a.sdk, "none")
	a.launch(t, order).start(t, order, "one")
	<-paused
	if cancelFirst {
		require.NoError(t, dbos.CancelWorkflow(peer.sdk, "one"))
	}
	resumed, err := dbos.ResumeWorkflow[string](peer.sdk, "one", dbos.WithResumeQueue("rescue"))
	require.NoError(t, err)
	require.Equal(t, "by the peer", resultOf(t, resumed))
}

func TestHandover_AStepDoesNotWriteAfterAPeerHasClaimedItsWorkflow(t *testing.T) {
	t.Parallel()
	for name, cancelFirst := range map[string]bool{"Exec": true, "ATransactionThatIsOpen": true, "DatabaseSQL": false} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := fixture.Copy(t)
			a := openPlain(t, sdkConfig(d))
			paused, resume, wrote := make(chan struct{}), make(chan struct{}), make(chan error, 2)
			resumeOnPeer(t, d, a, cancelFirst, paused, func(ctx dbos.Context, _ string) (string, error) {
				return "", a.step(ctx, "reserve", func(step context.Context) error {
					wrote <- lateWrites[name](step, a, func() { close(paused); <-resume })
					wrote <- dbos.WriteStream(dbos.From(ctx, step), "words", "late")
					return nil
				})
			})
			close(resume)
			require.Error(t, <-wrote)
			require.Error(t, <-wrote)
			require.Equal(t, "0", harness.Watch(t, d).Text(t, countOrders, "late"))
			require.Zero(t, a.exit.Load())
		})
	}
}

func TestHandover_ARunThatHasNotBegunItsFirstStepRunsNone(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	a := openPlain(t, sdkConfig(d))
	paused, resume, wrote := make(chan struct{}), make(chan struct{}), make(chan error, 1)
	resumeOnPeer(t, d, a, true, paused, func(ctx dbos.Context, _ string) (string, error) {
		close(paused)
		<-resume
		_, err := a.pool.Exec(ctx, insertOrder, "late")
		wrote <- err
		return "", err
	})
	close(resume)
	require.Error(t, <-wrote)
}

func TestHandover_AStepOfACancelledWorkflowMayStillWrite(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	a, wrote := openPlain(t, sdkConfig(d)), make(chan error, 1)
	order := func(ctx dbos.Context, id string) (string, error) {
		return "", a.step(ctx, "reserve", func(ctx context.Context) error {
			err := dbos.CancelWorkflow(a.sdk, id)
			if err == nil {
				_, err = a.pool.Exec(ctx, `select pg_sleep(2); insert into shop.orders (id) values ('cleaned up')`)
			}
			wrote <- err
			return err
		})
	}
	a.launch(t, order).start(t, order, "one")
	require.NoError(t, <-wrote)
}

func TestHandover_AStepOfOurAPIDoesNotWriteAfterAPeerHasClaimedItsWorkflow(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	o, open := harness.Watch(t, d), make(chan struct{})
	wrote := make(chan error, 1)
	first := launch(t, config(d), func(r *worker) {
		workflow.Register(r, "shop.order", func(ctx workflow.Context, _ harness.Order) (string, error) {
			return workflow.RunStep(ctx, "note", func(ctx context.Context) (string, error) {
				_ = r.write(ctx, "running")
				<-open
				wrote <- r.write(ctx, "late")
				return "", nil
			})
		})
	})
	harness.Submit(t, d, orders, "shop.order", "one")
	o.Await(t, "1", countOrders, "running")
	c := config(d)
	c.Queues = []coordination.Queue{{Name: "rescue", Concurrency: 1}}
	launch(t, c, single)
	client, err := dbos.NewClient(t.Context(), dbos.ClientConfig{DatabaseURL: d.OwnerURL, AppName: fixture.Application})
	require.NoError(t, err)
	defer func() { _ = dbos.Shutdown(client, time.Minute) }()
	require.NoError(t, dbos.CancelWorkflow(client, "one"))
	_, err = dbos.ResumeWorkflow[string](client, "one", dbos.WithResumeQueue("rescue"))
	require.NoError(t, err)
	o.AwaitStatus(t, "SUCCESS", "one")
	close(open)
	require.Error(t, <-wrote)
	require.Equal(t, "0", o.Text(t, countOrders, "late"))
	require.NoError(t, first.stop(t.Context()))
}

// The former owner is only a row of the registry, so it never answers, like a frozen process.
func TestHandover_APeerWaitsForAnOwnerThatDoesNotAnswerUntilItsLeaseEnds(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	o := harness.Watch(t, d)
	frozen, older := d.Executor(t, time.Hour.Milliseconds()), d.Executor(t, time.Hour.Milliseconds())
	o.Exec(t, `update workflow_coordination.executor set hands_over = true where executor_id = $1`, frozen)
	for id, owner := range map[string]uuid.UUID{"awaited": frozen, "of an older release": older} {
		harness.Submit(t, d, orders, "shop.order", id)
		o.Exec(t, `update dbos.workflow_status set status = 'PENDING', executor_id = $2 where workflow_uuid = $1`, id, owner.String())
		o.Exec(t, `update dbos.workflow_status set status = 'ENQUEUED' where workflow_uuid = $1`, id)
	}
	launch(t, config(d), single)
	o.AwaitStatus(t, "SUCCESS", "of an older release")
	require.Equal(t, "ENQUEUED", o.Status(t, "awaited"))
	d.Expire(t, frozen)
	o.AwaitStatus(t, "SUCCESS", "awaited")
	require.Equal(t, "0", o.Text(t, `select count(*) from workflow_coordination.handover`))
}
