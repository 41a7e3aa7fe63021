package workflow_test

import (
	"cmp"
	"context"
	"log/slog"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/coordination/workflow"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/child"
	"github.com/kesita/platform/test/harness/fixture"
)

// site is a database with complete workers and an application, each with its own login.
type site struct {
	*harness.Observer
	d      *fixture.Database
	client *workflow.Client
	api    *pgx.Conn
	// queue is the next worker's queue. It has one slot.
	queue coordination.Queue
	// version, if set, is that of the next worker.
	version string
	// poll, if set, is its polling interval.
	poll time.Duration
	// limits are those of the next worker.
	limits workflow.Limits
	// register, if set, adds workflows to the next worker.
	register func(workflow.Registrar)

	log child.Buffer
}

func newSite(t *testing.T) *site {
	t.Helper()
	d := fixture.Copy(t)
	return &site{Observer: harness.Watch(t, d), d: d, client: open(t, d), api: d.Connect(t, d.APIURL), queue: coordination.Queue{Name: queue, Concurrency: 1}}
}

// code is a workflow whose input is its ID.
type code = func(ctx workflow.Context, id string) (string, error)

// work launches a worker with fn as shop.order.
func (s *site) work(t *testing.T, fn code) (rt *coordination.Runtime, stop func()) {
	t.Helper()
	with := fast()
	with.Monitor /= 20
	if s.poll > with.Watchdog { // the watchdog must allow for a poll
		retry := with.LeaseCheckRetry
		with = with.Scale(40)
		with.LeaseCheckRetry = retry
	}
	with.QueuePoll = cmp.Or(s.poll, with.QueuePoll)
	rt, err := coordination.Open(t.Context(), coordination.Config{
		Application: fixture.Application, Version: cmp.Or(s.version, fixture.Version), DatabaseURL: s.d.WorkerURL, Timing: with, Environ: []string{"KESITA_DRAIN_TIME=0s"},
		Queues: []coordination.Queue{s.queue}, Logger: event.JSON(&s.log, slog.LevelWarn), Limits: s.limits,
	})
	require.NoError(t, err)
	stop = sync.OnceFunc(func() { require.NoError(t, rt.Shutdown(context.WithoutCancel(t.Context()))) })
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(s.logged())
		}
		stop()
	})
	_, err = rt.OpenPool(t.Context(), s.d.WorkerURL, 2)
	require.NoError(t, err)
	workflow.Register(rt, "shop.order", fn)
	if s.register != nil {
		s.register(rt)
	}
	require.NoError(t, rt.Launch(t.Context()))
	return rt, stop
}

func (s *site) logged() string { return s.log.String() }

func job(id string) workflow.Request {
	return workflow.Request{Queue: queue, Workflow: "shop.order", ID: id, Input: id}
}

func (s *site) submit(t *testing.T, ids ...string) {
	t.Helper()
	for _, id := range ids {
		require.NoError(t, s.client.Submit(t.Context(), s.api, job(id)))
	}
}

func (s *site) send(t *testing.T, id string, message any) {
	t.Helper()
	require.NoError(t, s.client.Send(t.Context(), s.api, id, "go", message))
}

func (s *site) await(t *testing.T, status string, ids ...string) {
	t.Helper()
	for _, id := range ids {
		s.AwaitStatus(t, status, id)
	}
}

func (s *site) result(t *testing.T, id string) (out string) {
	t.Helper()
	s.await(t, "SUCCESS", id)
	require.NoError(t, s.client.Result(t.Context(), s.api, id, &out))
	return out
}

func receive(ctx workflow.Context, _ string) (string, error) {
	return workflow.Receive[string](ctx, "go", workflow.Forever)
}

// until blocks until the gate is open.
func until(ctx context.Context, gate <-chan struct{}) error {
	select {
	case <-gate:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
