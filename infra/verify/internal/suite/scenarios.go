package suite

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/cmd/kesita/release"
	"github.com/kesita/platform/infra/verify/internal/root"
)

// tries is how many batches a scenario submits before it gives up on hitting a worker in the middle of a workflow.
const tries = 5

// RaisesAnAlert is the name of the scenario that needs a source of alerts.
const RaisesAnAlert = "ALostWorkerRaisesAnAlert"

// Scenarios returns the scenarios in the order in which they run, with or without those that need signals and alerts.
func Scenarios(signals, alerts bool, added ...Step[*Service]) []Step[*Service] {
	steps := []Step[*Service]{
		{"TheReleaseRunsAsItIsConfigured", (*Service).runsAsConfigured},
		{"DoctorFindsNoError", (*Service).doctorFindsNoError},
		{"TheWorkflowSucceeds", func(s *Service, t *testing.T) { RequireSuccess(t, s.database, s.submit(t)) }},
		{"APeerCompletesTheWorkOfARevokedWorker", (*Service).workerIsRevoked},
	}
	if signals {
		steps = append(steps,
			Step[*Service]{"APeerCompletesTheWorkOfAKilledWorker", func(s *Service, t *testing.T) { s.workerGetsSignal(t, "KILL") }},
			Step[*Service]{"APeerCompletesTheWorkOfAFrozenWorker", func(s *Service, t *testing.T) { s.workerGetsSignal(t, "STOP") }},
		)
	}
	if alerts {
		steps = append(steps, Step[*Service]{RaisesAnAlert, (*Service).alertFires})
	}
	steps = append(steps, Step[*Service]{"ARolloutUnderLoadLosesNothing", (*Service).rolloutLosesNothing})
	steps = append(steps, added...)
	return append(steps, Step[*Service]{"TheSameReleaseStillRuns", (*Service).runsAsConfigured})
}

func (s *Service) awaitReady(t *testing.T) (restarts int) {
	return AwaitReplicas(t, s.Name, s.Platform.Replicas)
}

func (s *Service) runsAsConfigured(t *testing.T) {
	for name, digest := range s.Platform.Running(t) {
		require.Equal(t, s.Release[name], digest, "another image of %s runs than %s names: apply staging", name, release.File)
	}
	s.awaitReady(t)
	root.RequireEmptyPlan(t, s.Options)
}

func (s *Service) workerIsRevoked(t *testing.T) {
	s.interrupt(t, func(victim worker) {
		status, said := s.kesita(t.Context(), "", "executors", "revoke", victim.executor, "--force")
		require.Zero(t, status, "kesita executors revoke: %s", said)
	})
}

func (s *Service) workerGetsSignal(t *testing.T, signal string) {
	s.interrupt(t, func(victim worker) { s.SendSignal(t, victim.host, signal) })
}

// interrupt calls fault for a worker that is running the workflow. It then requires that all workflows succeed, that one of them was
// taken from that worker, and that the platform restarts the worker.
func (s *Service) interrupt(t *testing.T, fault func(victim worker)) {
	// The suite cannot hold a team's workflow up, so the worker may be done with it before the fault.
	for range tries {
		restarts := s.awaitReady(t)
		ids := s.submit(t)
		victim := awaitWorker(t, s.database, ids)
		if victim == nil {
			continue
		}
		fault(*victim)
		s.lostHost = victim.host
		RequireSuccess(t, s.database, ids)
		awaitEvery(t, time.Second, victim.host+" is restarted", func() bool { return s.awaitReady(t) > restarts })
		if Query[bool](t, s.database, queries.Get("taken_over"), ids, victim.executor) {
			return
		}
	}
	require.FailNow(t, "no fault hit a worker in the middle of "+s.Workflow+": choose a workflow that runs for some seconds")
}

func (s *Service) alertFires(t *testing.T) {
	if s.lostHost == "" { // -run has left out the scenarios before this one
		s.workerIsRevoked(t)
	}
	s.Alerts.Await(t, s.Platform.LostWorkerAlert(s.lostHost))
}

func (s *Service) rolloutLosesNothing(t *testing.T) {
	s.awaitReady(t)
	old := Query[[]string](t, s.database, queries.Get("current_executors"))
	require.NotEmpty(t, old)
	var states []string
	ids := UnderLoad(t, s.database, s.submitOne, func() {
		s.Platform.RollOut(t, s.Name)
		Await(t, "the old workers have ended", func() bool {
			states = Query[[]string](t, s.database, queries.Get("executor_states"), old)
			return states[0] != "active"
		})
	})
	require.Equal(t, []string{"released"}, states, "an old worker did not stop in order; an adopted application must call dbos.Shutdown on SIGTERM")
	RequireSuccess(t, s.database, ids)
}
