//go:build integration

package coordination_test

import (
	"context"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/dbos-inc/dbos-transact-golang/dbos"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination"
)

func tick(dbos.Context, dbos.ScheduledWorkflowInput) (any, error) { return nil, nil }

func TestKeptWorker_ChangesSchedulesInItsWorkButNotAtItsStart(t *testing.T) {
	r := newReleases(t)
	const before, now = "0 0 0 1 1 *", "30 0 0 1 1 *"
	spec := func(name, times string) dbos.ScheduleSpec {
		return dbos.ScheduleSpec{ScheduleName: name, Schedule: times, Workflow: tick}
	}
	apply := func(sdk dbos.Context, name, times string) error {
		return dbos.ApplySchedules(sdk, []dbos.ScheduleSpec{spec(name, times)})
	}
	current := openPlain(t, sdkConfig(r.db), coordination.WithTiming(pace())).sdk
	dbos.RegisterWorkflow(current, tick)
	require.NoError(t, dbos.Launch(current))
	require.NoError(t, apply(current, "digest", now))

	old := openPlain(t, sdkConfig(r.db), coordination.WithTiming(pace()), func(c *coordination.Config) { c.Environ = []string{kept} }).sdk
	subscribe := func(ctx dbos.Context, _ string) (string, error) {
		if err := dbos.CreateSchedule(ctx, spec("of-a-workflow", before)); err != nil {
			return "", err
		}
		return dbos.RunAsStep(ctx, func(context.Context) (string, error) { return "", apply(old, "of-a-step", before) })
	}
	dbos.RegisterWorkflow(old, tick)
	dbos.RegisterWorkflow(old, subscribe)
	require.NoError(t, dbos.Launch(old))
	require.NoError(t, dbos.DeleteSchedule(old, "digest"))
	require.NoError(t, apply(old, "digest", before))
	require.NoError(t, dbos.PauseSchedule(old, "digest"))
	require.NoError(t, dbos.CreateSchedule(old, spec("removed", before)))
	done := make(chan error)
	go func() { done <- apply(old, "removed-too", before) }()
	require.NoError(t, <-done)

	go func() { done <- dbos.CreateSchedule(old, spec("of-a-consumer", before)) }()
	require.NoError(t, <-done)
	handle, err := dbos.RunWorkflow(old, subscribe, "")
	require.NoError(t, err)
	resultOf(t, handle)
	api := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { assert.NoError(t, apply(old, "of-a-request", before)) }))
	defer api.Close()
	response, err := api.Client().Get(api.URL)
	require.NoError(t, err)
	require.NoError(t, response.Body.Close())

	var active map[string]string
	require.NoError(t, r.db.Connect(t, r.db.OwnerURL).QueryRow(t.Context(),
		`select json_object_agg(schedule_name, schedule) from dbos.workflow_schedules where status = 'ACTIVE'`).Scan(&active))
	require.Equal(t, map[string]string{"digest": now, "of-a-workflow": before, "of-a-step": before, "of-a-request": before, "of-a-consumer": before}, active)
}
