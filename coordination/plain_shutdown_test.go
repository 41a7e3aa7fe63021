//go:build integration

package coordination_test

import (
	"context"
	"log/slog"
	"testing"
	"time"

	"github.com/dbos-inc/dbos-transact-golang/dbos"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
)

func TestPlainShutdown_TheLeaseLastsAsLongAsTheApplicationWaits(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	a, o, open := openPlain(t, sdkConfig(d), coordination.WithTiming(hurried())), harness.Watch(t, d), make(chan struct{})
	order := a.held(open)
	a.launch(t, order)
	_, err := dbos.RunWorkflow(dbos.WithoutCancel(a.sdk), order, "", dbos.WithWorkflowID("one"))
	require.NoError(t, err)
	harness.Await(t, "the step runs", func() bool { return a.runs("wait") == 1 })
	began, stopped := o.Text(t, `select clock_timestamp()::text`), make(chan error, 1)
	go func() { stopped <- dbos.Shutdown(a.sdk, time.Hour) }()
	o.Await(t, "true", `select heartbeat_at > $1::text::timestamptz + $2 * interval '1 ms' from workflow_coordination.executor`,
		began, hurried().Blind().Milliseconds())
	close(open)
	require.NoError(t, <-stopped)
	require.Equal(t, "SUCCESS", o.Status(t, "one"))
	require.Equal(t, "released", o.Lease(t, a.id()))
	require.Zero(t, a.exit.Load())
}

func TestPlainShutdown_RequestsCanWriteAfterTheSignalWhileAPeerContinuesTheWorkflows(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	signalled, signal := context.WithCancel(t.Context())
	defer signal()
	a, o, c := &plainApp{ran: map[string]int{}, log: &log{}}, harness.Watch(t, d), sdkConfig(d)
	c.Logger = event.JSON(a.log, slog.LevelInfo)
	a.sdk = attempt(t, func() (dbos.Context, error) {
		return coordination.NewContext(signalled, c, coordination.WithDrainTime(0))
	})
	defer func() { _ = dbos.Shutdown(a.sdk, time.Minute) }()
	pool, err := coordination.NewPool(a.sdk, d.WorkerURL)
	require.NoError(t, err)
	defer pool.Close()
	order := a.held(nil)
	a.launch(t, order).start(t, order, "one")
	harness.Await(t, "the step runs", func() bool { return a.runs("wait") == 1 })
	signal()
	<-a.sdk.Done()

	open := make(chan struct{})
	close(open)
	peer := openPlain(t, sdkConfig(d))
	peer.launch(t, peer.held(open))
	o.AwaitStatus(t, "SUCCESS", "one")
	require.Equal(t, "1", o.Text(t, attemptsOf, "one"))
	_, err = pool.Exec(t.Context(), insertOrder, "drained")
	require.NoError(t, err)

	require.NoError(t, dbos.Shutdown(a.sdk, time.Minute))
	require.Equal(t, "released", o.Lease(t, dbos.GetExecutorID(a.sdk)))
	require.NotContains(t, a.log.text(), `"level":"ERROR"`)
}

func TestPlainShutdown_AStepThatOutlastsItCostsNoAttempt(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	a, o := openPlain(t, sdkConfig(d)), harness.Watch(t, d)
	order := a.saga(func(ctx dbos.Context) error {
		return a.step(ctx, "wait", func(context.Context) error { <-t.Context().Done(); return nil })
	})
	a.launch(t, order).start(t, order, "one")
	harness.Await(t, "the step runs", func() bool { return a.runs("wait") == 1 })
	require.Error(t, dbos.Shutdown(a.sdk, time.Second))
	require.Equal(t, "active", o.Lease(t, a.id()), "the step may still be calling another system")

	o.Exec(t, `update dbos.workflow_status set recovery_attempts = 4 where workflow_uuid = 'one'`)
	d.Expire(t, a.ExecutorID())
	open := make(chan struct{})
	close(open)
	next := openPlain(t, sdkConfig(d))
	next.launch(t, next.held(open))
	o.AwaitStatus(t, "SUCCESS", "one")
}

func TestShutdown_AStepOfOurAPIThatOutlastsItCostsNoAttempt(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	o, open := harness.Watch(t, d), make(chan struct{})
	defer close(open)
	first := launch(t, config(d, quickShutdown), gated(open, true))
	harness.Submit(t, d, orders, "shop.order", "one")
	o.Await(t, "1", countOrders, "running/one")
	require.ErrorIs(t, first.stop(t.Context()), coordination.ErrNotClean)
	expire(t, d, first)
	opened := make(chan struct{})
	close(opened)
	launch(t, config(d), gated(opened, false))
	o.AwaitStatus(t, "SUCCESS", "one")
	require.Equal(t, "1", o.Text(t, attemptsOf, "one"))
}

func TestPlainShutdown_ACleanStopLogsNoError(t *testing.T) {
	t.Parallel()
	a := openPlain(t, sdkConfig(fixture.Copy(t)))
	queue, err := dbos.RegisterQueue(a.sdk, "shipping")
	require.NoError(t, err)
	order := a.saga(func(dbos.Context) error { return nil })
	require.Equal(t, "charged", resultOf(t, a.launch(t, order).start(t, order, "one", dbos.WithQueue(queue))))
	require.NoError(t, dbos.Shutdown(a.sdk, time.Minute))
	require.NotContains(t, a.log.text(), `"level":"ERROR"`)
}
