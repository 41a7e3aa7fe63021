//go:build integration

package coordination_test

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/dbos-inc/dbos-transact-golang/dbos"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/coordination/workflow"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/postgres"
)

func TestAlerts_AnOutageStallsNoTask(t *testing.T) {
	t.Parallel()
	b := newBank(t, true)
	a := b.open(t, hurried())
	require.NoError(t, b.server.Stop(t.Context(), postgres.Fast))
	<-time.After(hurried().Blind() + 2*hurried().Scan)
	require.NoError(t, b.server.StartAgain(t.Context()))
	require.Zero(t, a.log.count(event.Coordination, event.LooksStalled))
}

func TestAlerts_AFailureToListenEndsWhenListeningBegins(t *testing.T) {
	t.Parallel()
	b := newBank(t, true)
	b.url += "&pool_max_conn_lifetime=1s"
	var failing atomic.Bool
	b.open(t, hurried()).Observe(func(ctx context.Context, activity event.Activity, attrs ...slog.Attr) (context.Context, event.End) {
		if activity != event.FailingPart || !slices.ContainsFunc(attrs, slog.String("part", "notifications").Equal) {
			return ctx, func(error, ...slog.Attr) {}
		}
		failing.Store(true)
		return ctx, func(error, ...slog.Attr) { failing.Store(false) }
	})
	o := harness.Watch(t, b.d)
	limit := `alter role "` + b.d.Owner.Name + `" connection limit `
	b.d.Exec(t, b.d.AdminURL, limit+"0") // the connection for renewals stays open
	harness.Await(t, "the failure is reported", func() bool {
		o.Exec(t, `select pg_terminate_backend(pid) from pg_stat_activity where query ~* '(?n)^listen '`)
		return failing.Load()
	})
	b.d.Exec(t, b.d.AdminURL, limit+"-1")
	harness.Await(t, "the failure has ended", func() bool { return !failing.Load() })
}

func TestAlerts_ALongTryDoesNotCountAsRetrying(t *testing.T) {
	t.Parallel()
	b := newBank(t, true)
	var tried sync.Map
	failOnce := func(_ context.Context, _ *plainApp, id string) error {
		if _, again := tried.LoadOrStore(id, true); again {
			return nil
		}
		return workflow.Transient(errors.New("busy"))
	}
	b.scripts = map[string]transfer{"import": {inTurn(failOnce, b.await("end")), inTurn()}}
	b.options = []dbos.StepOption{dbos.WithStepMaxRetries(1)}
	a, o := b.open(t, pace()), harness.Watch(t, b.d)
	ids := b.submit(t, a, "import")

	const retrying = `select count(*) from workflow_coordination.retrying_steps($1)`
	o.Await(t, "2", retrying, ids)
	o.Await(t, "0", retrying, ids)
	close(b.gate("end"))
	for _, id := range ids {
		require.Equal(t, "SUCCESS", endOf(t, o, id), id)
	}
}

func TestAlerts_AStepWhoseLongTriesKeepFailingCountsAsRetrying(t *testing.T) {
	t.Parallel()
	b, pace := newBank(t, true), pace()
	hangTwice := func(_ context.Context, a *plainApp, id string) error {
		if a.runs(id+" debit") > 2 {
			return nil
		}
		<-time.After(pace.LongTry() + time.Second)
		return workflow.Transient(errors.New("no answer"))
	}
	b.scripts = map[string]transfer{"call": {inTurn(hangTwice, b.await("end")), inTurn()}}
	b.options = []dbos.StepOption{dbos.WithStepMaxRetries(2)}
	a, o := b.open(t, pace), harness.Watch(t, b.d)
	ids := b.submit(t, a, "call")
	awaitRuns(t, "at end", len(ids), a)

	o.Await(t, "2", `select count(*) from workflow_coordination.retrying_steps($1) where noted_at > $2`, ids, time.Now().Add(pace.LongTry()+time.Second))
	close(b.gate("end"))
}
