//go:build infrastructure

package suite_test

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/deployment/verify/scenario"
)

const exitCodeOfSIGKILL = 137

func (s *staging) podIsKilled(t *testing.T) {
	victim := s.victim(t)
	s.interrupt(t, victim, func() { s.strike(t, victim, "kill") })
	require.Equal(t, exitCodeOfSIGKILL, s.awaitRestart(t, victim).LastState.Terminated.ExitCode)
	s.AwaitReady(t)
}

// A frozen process cannot run its own watchdog, so only the kubelet can end it.
func (s *staging) podIsFrozen(t *testing.T) {
	victim := s.victim(t)
	s.interrupt(t, victim, func() { s.strike(t, victim, "freeze") })
	scenario.Await(t, "the kubelet reports the failed liveness probe", func() bool {
		return slices.ContainsFunc(list[event](t, s.kubernetes, s.path("events"), ""), func(e event) bool {
			return e.InvolvedObject.Name == victim.Metadata.Name && e.Reason == "Killing" && strings.Contains(e.Message, "failed liveness probe")
		})
	})
	require.Equal(t, exitCodeOfSIGKILL, s.awaitRestart(t, victim).LastState.Terminated.ExitCode)
	s.AwaitReady(t)
}

// The outage lasts until every worker of the product has given up and was restarted without a database.
func (s *staging) databaseIsOut(t *testing.T) {
	s.interrupt(t, s.victim(t), func() {
		workers := s.workers(t, "product")
		s.call(t, http.MethodPost, s.fixture("database", "/stop"))
		for _, worker := range workers {
			s.awaitRestart(t, worker)
		}
		for _, worker := range s.workers(t, "product") {
			require.False(t, worker.ready(), "%s is ready without a database", worker.Metadata.Name)
		}
		s.call(t, http.MethodPost, s.fixture("database", "/start"))
		s.AwaitDatabase(t)
	})
	s.AwaitReady(t)
}

// awaitRestart waits until a pod's container has been restarted since the pod was read, and returns the container's new state.
func (s *staging) awaitRestart(t *testing.T, before pod) container {
	var now pod
	scenario.Await(t, before.Metadata.Name+" is restarted", func() bool {
		now = get[pod](t, s.kubernetes, before.path())
		return now.restarts() > before.restarts()
	})
	return now.Status.ContainerStatuses[0]
}
