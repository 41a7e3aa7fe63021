package workflow_test

import (
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/coordination/workflow"
	"github.com/kesita/platform/coordination/workflow/workflowtest"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
)

func summary(workflow.Context, time.Time) (any, error) { return nil, nil }

func TestATickRunsOnceHoweverManyWorkersAndOnlyTheLastMissedOneIsMadeUp(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	o := harness.Watch(t, d)
	// Three new workers tick at noon on a day in January. Retention then deletes what they
	// submitted.
	look := func(day int, spec string) string {
		var all sync.WaitGroup
		for range 3 {
			store := journal.Database{Pool: d.As(t, d.Executor(t, time.Hour.Milliseconds())), Application: fixture.Application, Version: fixture.Version}
			w := &bench{host: workflow.NewHost(workflow.HostConfig{Store: store})}
			workflow.Register(w, "sum", summary)
			require.NoError(t, workflow.Schedule(w, workflow.Cron{Spec: spec, Zone: "Europe/Berlin", Queue: queue, Workflow: "sum"}))
			all.Go(func() {
				if _, err := w.host.Tick(t.Context(), time.Date(2030, 1, day, 12, 0, 0, 0, time.UTC)); err != nil {
					assert.ErrorContains(t, err, "lock timeout", "only behind a slow peer")
				}
			})
		}
		all.Wait()
		defer o.Exec(t, `delete from dbos.workflow_status`)
		return o.Text(t, `select coalesce(string_agg(workflow_uuid, ' '), '') from dbos.workflow_status`)
	}
	require.Empty(t, look(1, "0 2 * * *"), "a new schedule begins with its next tick")
	require.Equal(t, "sum@2030-01-09T01:00:00Z", look(9, "0 2 * * *"))
	require.Empty(t, look(9, "0 2 * * *"))
	require.Empty(t, look(10, "0 3 * * *"), "a changed one too")
}

func TestANightlyRunIsNeitherLostNorDoubledWhenTheClocksChange(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		zone, spec, from string
		runs             int
	}{
		{"Europe/Berlin", "30 2 * * *", "2030-03-29", 4},
		{"Europe/Berlin", "30 2 * * *", "2030-10-25", 4},
		{"America/New_York", "30 2 * * *", "2030-03-08", 4},
		{"America/New_York", "30 1 * * *", "2030-11-01", 4},
		{"Europe/Berlin", "@hourly", "2030-10-25", 96},
	} {
		from, err := time.Parse(time.DateOnly, c.from)
		require.NoError(t, err)
		kit := workflowtest.New(t, workflowtest.At(from.Add(12*time.Hour)))
		workflow.Register(kit, "sum", func(ctx workflow.Context, _ time.Time) (time.Time, error) { return workflow.Now(ctx) })
		require.NoError(t, workflow.Schedule(kit, workflow.Cron{Spec: c.spec, Zone: c.zone, Queue: queue, Workflow: "sum"}))
		kit.Advance(96 * time.Hour)
		require.Equal(t, c.runs, kit.Tries("now"), "%v", c)
	}
}

func TestAScheduleThatCannotRunIsRefused(t *testing.T) {
	t.Parallel()
	kit := workflowtest.New(t)
	workflow.Register(kit, "sum", summary)
	for _, c := range []workflow.Cron{
		{Spec: "nightly", Queue: queue, Workflow: "sum"},
		{Spec: "0 0 30 2 *", Queue: queue, Workflow: "sum"},
		{Spec: "@every 1h", Queue: queue, Workflow: "sum"},
		{Spec: "TZ=UTC", Queue: queue, Workflow: "sum"},
		{Spec: "@daily", Zone: "Europe/Atlantis", Queue: queue, Workflow: "sum"},
		{Spec: "@daily", Workflow: "sum"},
		{Spec: "@daily", Queue: queue, Workflow: "unknown"},
	} {
		require.Error(t, workflow.Schedule(kit, c), "%v", c)
	}
}

func TestSchedule_IsRefusedAfterTheLaunch(t *testing.T) {
	t.Parallel()
	rt, _ := newSite(t).work(t, receive)
	err := workflow.Schedule(rt, workflow.Cron{Spec: "@daily", Queue: queue, Workflow: "shop.order"})
	require.ErrorIs(t, err, workflow.ErrRequest)
	require.ErrorContains(t, err, "after the launch")
	require.Empty(t, rt.Host().Schedules())
}
