//go:build integration

package coordination_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/dbos-inc/dbos-transact-golang/dbos"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/coordination/timing"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
	"github.com/kesita/platform/worker/metrics"
)

// sample returns the value of the first metric whose name starts with prefix and that has labels.
func sample(t *testing.T, page, prefix, labels string) (value float64) {
	t.Helper()
	for line := range strings.Lines(page) {
		if _, text, found := strings.Cut(line, labels+"} "); found && strings.HasPrefix(line, prefix) {
			_, err := fmt.Sscan(text, &value)
			require.NoError(t, err)
			return value
		}
	}
	require.Failf(t, "no such metric", "%s %s in\n%s", prefix, labels, page)
	return 0
}

func TestPlain_StepsAreMeasuredUnlessTheyAreReplayed(t *testing.T) {
	t.Parallel()
	const lasts = 200 * time.Millisecond
	a := openPlain(t, sdkConfig(fixture.Copy(t)))
	measured := metrics.Attach(a.Runtime)
	order := a.saga(func(ctx dbos.Context) error {
		_, _ = dbos.Sleep(ctx, time.Millisecond)
		return a.step(ctx, "charge", func(ctx context.Context) error {
			<-time.After(lasts)
			_, err := a.pool.Exec(ctx, a.cutOnce()) // the workflow is replayed once
			return errors.Join(err, errors.New("declined"))
		})
	})
	require.Equal(t, "compensated", resultOf(t, a.launch(t, order).start(t, order, "one")))
	answer := httptest.NewRecorder()
	measured.ServeHTTP(answer, httptest.NewRequest(http.MethodGet, "/metrics", nil))
	page := answer.Body.String()
	const steps = "kesita_worker_step_duration_seconds"
	require.InDelta(t, 1, sample(t, page, steps+"_count", `outcome="ok",step="reserve"`), 0)
	require.InDelta(t, 1, sample(t, page, steps+"_count", `outcome="failed",step="charge"`), 0)
	require.GreaterOrEqual(t, sample(t, page, steps+"_sum", `outcome="failed",step="charge"`), lasts.Seconds())
	require.NotContains(t, page, "DBOS.sleep")
}

// brisk has a watchdog of 15 s, and reports a workflow that has been idle for 17 s.
func brisk() timing.Timing {
	t := timing.Production().Scale(1.0 / 3)
	t.HungWorkflow, t.Summary = 17*time.Second, 500*time.Millisecond
	return t
}

func TestPlain_OnlyAWorkflowThatHangsBetweenStepsIsReported(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	a := openPlain(t, sdkConfig(d), coordination.WithTiming(brisk()))
	block := func(ctx context.Context) error { <-ctx.Done(); return ctx.Err() }
	inStep := func(ctx context.Context) (string, error) { return "", block(ctx) }
	const shortSleep = 15 * time.Second
	parent := family(a)
	healthy := map[string]func(ctx dbos.Context) error{
		"in a step":            func(ctx dbos.Context) error { return a.step(ctx, "wait", block) },
		"for a parallel step":  func(ctx dbos.Context) error { step, err := dbos.Go(ctx, inStep); <-step; return err },
		"in a sleep":           func(ctx dbos.Context) error { _, err := dbos.Sleep(ctx, time.Hour); return err },
		"for a message":        func(ctx dbos.Context) error { _, err := dbos.Recv[int](ctx, "go", time.Hour); return err },
		"for an event":         func(ctx dbos.Context) error { _, err := dbos.GetEvent[int](ctx, "other", "go", time.Hour); return err },
		"for a child":          func(ctx dbos.Context) error { _, err := parent(ctx, "family"); return err },
		"after a recent sleep": func(ctx dbos.Context) error { _, _ = dbos.Sleep(ctx, shortSleep); return block(ctx) },
	}
	order := func(ctx dbos.Context, id string) (string, error) {
		if id == "hangs before its first step" {
			return "", block(ctx)
		}
		if err := a.step(ctx, "reserve", nothing); err != nil {
			return "", err
		}
		if wait := healthy[id]; wait != nil {
			return "", wait(ctx)
		}
		return "", block(ctx)
	}
	a.launch(t, order)
	began := time.Now()
	for id := range healthy {
		a.start(t, order, id)
	}
	// The others start first, so that a false report about one of them would come first too.
	harness.Await(t, "they have done their first step", func() bool { return a.runs("reserve") == len(healthy) })
	harness.Watch(t, d).Await(t, "5", `select count(*) from dbos.operation_outputs where function_name = 'DBOS.sleep'`)
	hung := []string{"hangs before its first step", "hangs after a step"}
	for _, id := range hung {
		a.start(t, order, id)
	}
	harness.Await(t, "both are reported", func() bool { return a.log.count(event.Workflow, event.StandingStill) >= len(hung) })
	logged := a.log.text()
	if time.Since(began) > shortSleep+brisk().HungWorkflow {
		delete(healthy, "after a recent sleep") // on a very slow machine, it too has hung by now
	}
	for id := range healthy {
		require.NotContains(t, logged, `"workflow_id":"`+id+`"`)
	}
	require.NotContains(t, logged, `"workflow_id":"family/child"`)
}

// withSlowCheckpoints returns an application whose SDK has three connections for its workflows, in a
// database where writing a checkpoint takes the given time.
func withSlowCheckpoints(t *testing.T, takes time.Duration, pace timing.Timing) (*plainApp, *fixture.Database) {
	t.Helper()
	d := fixture.Copy(t)
	a := openPlain(t, sdkConfig(d), coordination.WithTiming(pace), func(c *coordination.Config) { c.JournalConnections = 5 })
	d.Exec(t, d.AdminURL, fmt.Sprintf(`create function public.slowly() returns trigger language plpgsql as $$
		begin perform pg_sleep(%f); return new; end $$;
		create trigger slowly before insert on dbos.operation_outputs for each row execute function public.slowly()`, takes.Seconds()))
	return a, d
}

func TestPlain_ABurstThatDelaysTheProbeDoesNotEndTheProcess(t *testing.T) {
	t.Parallel()
	const workflows = 500
	pace := brisk()
	a, _ := withSlowCheckpoints(t, 100*time.Millisecond, pace)
	var started sync.WaitGroup
	started.Add(workflows)
	order := func(ctx dbos.Context, _ string) (string, error) {
		started.Done()
		started.Wait()
		for a.step(ctx, "charge", nothing) == nil {
			continue
		}
		return "", ctx.Err()
	}
	a.launch(t, order)
	for i := range workflows {
		a.start(t, order, fmt.Sprint(i))
	}
	// Each of these probes is late for one period, so together they outlast the watchdog.
	late := a.log.count(event.Coordination, event.ProbeFailed) + int(pace.Watchdog/pace.Probe) + 2
	harness.Await(t, "no probe has returned for longer than the watchdog allows", func() bool {
		return a.log.count(event.Coordination, event.ProbeFailed) >= late || a.exit.Load() != 0
	})
	require.Zero(t, a.log.count(event.Watchdog, event.ProbeStalled))
	require.Zero(t, a.exit.Load())
}

func TestPlain_APoolWhoseConnectionsAreAllStuckEndsTheProcess(t *testing.T) {
	t.Parallel()
	a, d := withSlowCheckpoints(t, 0, brisk())
	// The server stops enforcing the statement timeout of the sessions that write a checkpoint.
	d.Exec(t, d.AdminURL, `create or replace function public.slowly() returns trigger language plpgsql as $$
		begin
			loop
				begin perform pg_sleep(120); return new; exception when query_canceled then null; end;
			end loop;
		end $$`)
	admin := d.Connect(t, d.AdminURL)
	t.Cleanup(func() {
		_, _ = admin.Exec(context.Background(), `select pg_terminate_backend(pid) from pg_stat_activity where datname = current_database() and wait_event = 'PgSleep'`)
	})
	var started sync.WaitGroup
	started.Add(10)
	order := func(ctx dbos.Context, _ string) (string, error) {
		started.Done()
		started.Wait()
		return "", a.step(ctx, "charge", nothing)
	}
	a.launch(t, order)
	for i := range 10 {
		a.start(t, order, fmt.Sprint(i))
	}
	harness.Await(t, "the watchdog's verdict", func() bool { return a.log.count(event.Watchdog, event.ProbeStalled) == 1 })
}
