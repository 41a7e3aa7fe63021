//go:build infrastructure

package replica_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/deployment/azure/replica"
	"github.com/kesita/platform/test/harness/engine"
)

func TestManyReplicasListenOnTheSamePort(t *testing.T) {
	t.Parallel()
	w := build()
	first, second := w.start(t, w.spec()), w.start(t, w.spec())
	w.await(t, first, "the first is ready", ready)
	w.await(t, second, "the second is ready", ready)
	require.NotEqual(t, first.State().Containers[0].PID, second.State().Containers[0].PID)
	require.Equal(t, "stdout", w.line(t, "listening as 65532").Stream)
}

func TestReadinessFollowsItsProbeAndRestartsNothing(t *testing.T) {
	t.Parallel()
	w := build()
	one := w.start(t, w.spec())
	before := w.await(t, one, "ready", ready)
	require.Equal(t, http.StatusOK, one.Ask(t.Context(), "/break/ready", 8080))
	w.await(t, one, "not ready", func(s replica.State) bool { return !s.Ready })
	require.Equal(t, http.StatusOK, one.Ask(t.Context(), "/break/nothing", 8080))
	after := w.await(t, one, "ready again", ready)
	require.Equal(t, before.Containers[0].PID, after.Containers[0].PID)
}

func TestAFailedLivenessProbeRestartsTheContainer(t *testing.T) {
	t.Parallel()
	w := build()
	one := w.start(t, w.spec())
	before := w.await(t, one, "ready", ready)
	require.Equal(t, http.StatusOK, one.Ask(t.Context(), "/break/live", 8080))
	waits := w.await(t, one, "waits to run again", func(s replica.State) bool { return s.Containers[0].Phase == "Waiting" })
	require.Contains(t, waits.Containers[0].Reason, "the liveness probe failed 3 times in a row")
	after := w.await(t, one, "ready again", ready)
	require.NotEqual(t, before.Containers[0].PID, after.Containers[0].PID)
	require.Equal(t, 1, after.Containers[0].Restarts)
	w.line(t, "goodbye")
}

// A process that stands still answers nothing: liveness sees it, and SIGKILL ends what SIGTERM does not reach.
func TestAFrozenContainerIsKilledAndRestarted(t *testing.T) {
	t.Parallel()
	w := build()
	one := w.start(t, w.spec())
	before := w.await(t, one, "ready", ready)
	require.NoError(t, one.Signal(syscall.SIGSTOP))
	after := w.await(t, one, "ready again", func(s replica.State) bool { return s.Ready && s.Containers[0].Restarts == 1 })
	require.NotEqual(t, before.Containers[0].PID, after.Containers[0].PID)
}

func TestAStubbornContainerIsKilledAfterTheGrace(t *testing.T) {
	t.Parallel()
	w := build()
	spec := w.spec("stubborn")
	one := node.Start(spec)
	pid := w.await(t, one, "ready", ready).Containers[0].PID
	one.Stop()
	require.ErrorIs(t, syscall.Kill(pid, 0), syscall.ESRCH)
}

func TestAContainerThatNeverStartsIsTriedAgainWithGrowingPauses(t *testing.T) {
	t.Parallel()
	w := build()
	one := w.start(t, w.spec("fail"))
	state := w.await(t, one, "the second restart", func(s replica.State) bool { return s.Containers[0].Restarts > 1 })
	require.False(t, state.Ready)
	missing := w.spec()
	missing.Containers[0].Program = "/no/such/program"
	state = w.await(t, w.start(t, missing), "the reason", func(s replica.State) bool {
		return s.Containers[0].Phase == "Waiting" && s.Containers[0].Reason != "PodInitializing"
	})
	require.Contains(t, state.Containers[0].Reason, "/no/such/program")
}

func TestASidecarSharesTheNetworkAndTheVolumesOfItsReplica(t *testing.T) {
	t.Parallel()
	w := build()
	spec := w.spec()
	spec.Containers[0].Mounts = map[string]string{"/in": "shared"}
	spec.Containers = append(spec.Containers, replica.Container{
		Name: "sidecar", Program: puppet, Args: []string{"fetch", "http://localhost:8080/health/live", "/out/status"}, Mounts: map[string]string{"/out": "shared"},
	})
	one := w.start(t, spec)
	require.Equal(t, "sidecar", w.line(t, "200 OK").Container)
	require.Equal(t, http.StatusOK, one.Ask(t.Context(), "/in/status", 8080))
}

func TestAReplicaReachesItsGatesAndNothingElse(t *testing.T) {
	t.Parallel()
	outside := httptest.NewServer(http.NotFoundHandler())
	defer outside.Close()
	fetch := func(url string) error {
		spec := build().spec("fetch", url, "/tmp/status")
		spec.Gates = map[string]string{"library.example:80": outside.Listener.Addr().String()}
		return node.Run(t.Context(), spec)
	}
	require.NoError(t, fetch("http://library.example"))
	require.ErrorContains(t, fetch(outside.URL), "exit status 3")
}

// As make staging and make containers do, side by side.
func TestWhoGivesTheEngineBackLeavesItToTheOthers(t *testing.T) {
	owner := fmt.Sprint("kesita-borrower-", os.Getpid())
	_, first, err := engine.Borrow(t.Context(), owner+"-first")
	require.NoError(t, err)
	docker, second, err := engine.Borrow(t.Context(), owner+"-second")
	require.NoError(t, err)
	defer func() { require.NoError(t, second()) }()
	for _, name := range []string{"-first", "-second"} {
		_, err = docker.Docker(t.Context(), "volume", "create", owner+name+"-test-data")
		require.NoError(t, err)
	}
	require.NoError(t, first())
	left, err := docker.Docker(t.Context(), "volume", "ls", "--quiet", "--filter", "name="+owner)
	require.NoError(t, err)
	require.Equal(t, owner+"-second-test-data", left)
}
