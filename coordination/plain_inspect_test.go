package coordination_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/dbos-inc/dbos-transact-golang/dbos"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination/inspect"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
)

// family registers a workflow that waits for a child, which waits for a message. Neither has a queue.
func family(a *plainApp) dbos.Workflow[string, string] {
	child := func(ctx dbos.Context, _ string) (string, error) { return dbos.Recv[string](ctx, "go", time.Hour) }
	dbos.RegisterWorkflow(a.sdk, child, dbos.WithWorkflowName("child"))
	return func(ctx dbos.Context, id string) (string, error) {
		handle, err := dbos.RunWorkflow(ctx, child, "", dbos.WithWorkflowID(id+"/child"))
		if err != nil {
			return "", err
		}
		return handle.GetResult()
	}
}

func TestPlain_DoctorExplainAndTheConsoleUnderstandItsWorkflows(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	a, reader := openPlain(t, sdkConfig(d)), d.Connect(t, d.ReaderURL)
	order := family(a)
	a.launch(t, order).start(t, order, "one")
	for id, want := range map[string]inspect.Cause{"one": inspect.CauseWaitingForChild, "one/child": inspect.CauseWaitingForMessage} {
		harness.Await(t, id+" is "+string(want), func() bool {
			explained, err := inspect.Workflow(t.Context(), reader, id)
			require.NoError(t, err)
			return explained.Cause == want
		})
	}
	survey, err := inspect.TakeSurvey(t.Context(), reader)
	require.NoError(t, err)
	require.Empty(t, survey.Findings)
	require.NotEmpty(t, survey.Groups)
}

func TestPlain_StepsThatTheSDKRetriesAreShownAndCountAsFailing(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	a, reader, owner := openPlain(t, sdkConfig(d)), d.Connect(t, d.ReaderURL), d.Connect(t, d.OwnerURL)
	order := func(ctx dbos.Context, id string) (string, error) {
		charge := func(context.Context) (string, error) { return "", errors.New("no bank for " + id) }
		options := []dbos.StepOption{
			dbos.WithStepName("charge"), dbos.WithStepMaxRetries(3), dbos.WithStepBaseInterval(time.Hour), dbos.WithStepMaxInterval(time.Hour),
		}
		switch id {
		case "failed":
			return dbos.RunAsStep(ctx, charge)
		case "parallel":
			outcome, err := dbos.Go(ctx, charge, options...)
			if err != nil {
				return "", err
			}
			return "", (<-outcome).Err
		}
		return dbos.RunAsStep(ctx, charge, options...)
	}
	a.launch(t, order)
	ids := []string{"failed", "parallel", "a", "b", "c"}
	for _, id := range ids {
		a.start(t, order, id)
	}
	harness.Await(t, "the workflows count as failing", func() bool {
		survey, err := inspect.TakeSurvey(t.Context(), reader)
		require.NoError(t, err)
		return len(survey.Findings) > 0 && survey.Findings[0].Check == inspect.WorkflowsFailing
	})
	for _, id := range ids[1:] {
		e, err := inspect.Workflow(t.Context(), owner, id)
		require.NoError(t, err)
		require.Equal(t, inspect.CauseRetrying, e.Cause)
		require.Equal(t, []any{"charge", 1, "no bank for " + id}, []any{e.Retrying.Step, e.Retrying.Try, e.Retrying.Error})
		require.WithinDuration(t, e.Now.Add(time.Hour), *e.Until, 10*time.Minute)
	}
}
