//go:build infrastructure

package scenario

import (
	"context"
	"crypto/ed25519"
	"encoding/json"
	"slices"
	"testing"

	"github.com/gruntwork-io/terratest/modules/terraform"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/cmd/kesita/release"
	"github.com/kesita/platform/infra/verify"
	"github.com/kesita/platform/infra/verify/parts"
)

// RestartsTheDatabase is the name of the only step that calls Platform.RestartDatabase.
const RestartsTheDatabase = "WorkSurvivesARestartOfTheDatabase"

// Steps returns the scenarios that all platforms share, in the order in which they run.
func Steps() []Step[*Staging] {
	return []Step[*Staging]{
		{Name: "TheReleaseRunsAsItIsConfigured", Run: (*Staging).runsAsConfigured},
		{Name: "TheFenceHolds", Run: (*Staging).fenceHolds},
		{Name: "BothServicesDoTheirWork", Run: (*Staging).servicesWork},
		{Name: "APeerCompletesTheWorkOfARevokedWorker", Run: (*Staging).peerTakesOver},
		{Name: RaisesAnAlert, Run: (*Staging).alertFires},
		{Name: "DriftIsHealedUnderLoad", Run: (*Staging).driftIsHealed},
		{Name: RestartsTheDatabase, Run: (*Staging).databaseRestarts},
		{Name: "TheSameReleaseStillRuns", Run: (*Staging).runsAsConfigured},
	}
}

// WithoutAlert removes the step that needs a source of alerts, and warns that the report will lack it.
func WithoutAlert[D any](t *testing.T, steps []Step[D]) []Step[D] {
	t.Log("warning: ALERTS is not set, so the report will not show that an alert fires (test/deployment/README.md)")
	return slices.DeleteFunc(steps, func(s Step[D]) bool { return s.Name == RaisesAnAlert })
}

// RequireSignable requires that kesita release sign accepts a report for the build in a folder, and returns what it has signed.
func RequireSignable(t *testing.T, report, build string) release.Evidence {
	_, key, err := ed25519.GenerateKey(nil)
	require.NoError(t, err)
	verdict, err := release.Sign(report, build, key)
	require.NoError(t, err)
	require.Empty(t, verdict.Refusals)
	return verdict.Evidence
}

func (s *Staging) runsAsConfigured(t *testing.T) {
	wanted, err := release.Read(s.Options.TerraformDir)
	require.NoError(t, err)
	require.Equal(t, wanted, s.Platform.Running(t))
	s.AwaitReady(t)
	RequireEmptyPlan(t, s.Options)
}

// With a worker's login, doctor tries the writes that the fence must refuse.
func (s *Staging) fenceHolds(t *testing.T) { s.Kesita(t, "", "doctor") }

func (s *Staging) servicesWork(t *testing.T) {
	tasks := s.Submit(t)
	var added struct {
		Jobs [1]struct {
			Status struct{ Indexed, Unchanged int }
		}
	}
	require.NoError(t, json.Unmarshal(s.Kesita(t, "", "corpus", "add", "--wait", "--output=json", s.Source), &added))
	require.Positive(t, added.Jobs[0].Status.Indexed+added.Jobs[0].Status.Unchanged)
	s.RequireOnce(t, tasks)
}

func (s *Staging) peerTakesOver(t *testing.T) {
	// Nobody can hold the provider of a real staging, so the worker may be done before it is revoked.
	Await(t, "a worker is revoked in the middle of a task", func() bool {
		restarts := s.AwaitReady(t)
		tasks := s.Submit(t)
		var executor string
		Await(t, "a task runs", func() bool {
			executor = Ask[string](t, s, `select coalesce(min(executor_id), '') from dbos.workflow_status where workflow_uuid = any($1) and status = 'PENDING'`, tasks)
			return executor != "" || s.finished(t, tasks)
		})
		if executor == "" {
			return false
		}
		s.Kesita(t, "", "executors", "revoke", executor, "--force")
		s.lostHost = Ask[string](t, s, `select host from workflow_coordination.executor where executor_id::text = $1`, executor)
		s.RequireOnce(t, tasks)
		Await(t, "the revoked worker ends", func() bool { return s.AwaitReady(t) > restarts })
		return Ask[bool](t, s, `select bool_or(recovery_attempts > 1 and executor_id <> $2) from dbos.workflow_status where workflow_uuid = any($1)`, tasks, executor)
	})
}

func (s *Staging) alertFires(t *testing.T) {
	if s.lostHost == "" { // ONLY has left out the step before this one
		s.peerTakesOver(t)
	}
	source := parts.AlertSource(func(ctx context.Context, alert parts.Alert) (bool, error) { return s.Alerts(ctx, verify.Alert(alert)) })
	alert := s.Platform.LostWorkerAlert(s.lostHost)
	source.RequireAnswer(t, alert)
	source.Await(t, alert)
}

func (s *Staging) driftIsHealed(t *testing.T) {
	tasks := s.Submit(t)
	repair := s.Platform.Scale(t, "product", 1)
	tasks = append(tasks, s.Submit(t)...)
	require.Contains(t, terraform.ApplyContext(t, t.Context(), s.Options), repair)
	s.AwaitReady(t)
	s.RequireOnce(t, tasks)
}

func (s *Staging) databaseRestarts(t *testing.T) {
	tasks := s.Submit(t)
	s.Platform.RestartDatabase(t)
	s.AwaitDatabase(t)
	s.RequireOnce(t, append(tasks, s.Submit(t)...))
}
