package cluster

import (
	"context"
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/infra/verify/internal/suite"
)

// SignalSender returns a function that sends a signal to the worker in a pod of a service, with the
// operator's hidden command executors signal. It fails the test at once if that cannot work.
//
// processOf returns the ID of the worker's process in a pod. The program is started through that process's entry in /proc, so
// neither its path nor the image's entry point matters.
func (s *Staging) SignalSender(t *testing.T, service string, processOf func(t *testing.T, pod string) int) func(t *testing.T, pod, signal string) {
	const otherwise = ", or leave out the scenarios that kill and freeze a worker with WithoutSignals (docs/verify.md)"
	suite.AwaitReplicas(t, service, s.Replicas)
	worker := s.workers(t, service)[0]
	container := worker.Spec.own()
	require.True(t, worker.Spec.ShareProcessNamespace, "apply staging with share_process_namespace = true"+otherwise)
	// A program without the commands might ignore its arguments, and start a second worker.
	require.True(t, s.runsCommands(t, service, container.Image), "use the workers' image for the migration and the console too"+otherwise)

	send := func(t *testing.T, pod, signal string) error {
		program := fmt.Sprintf("/proc/%d/exe", processOf(t, pod))
		ctx, cancel := context.WithTimeout(t.Context(), suite.Patience)
		defer cancel()
		_, err := s.tryKubectl(ctx, "exec", pod, "--container", container.Name, "--", program, "executors", "signal", signal)
		return err
	}
	require.NoError(t, send(t, worker.Metadata.Name, "0"), "allow kubectl exec to run the operator's commands in the workers"+otherwise)
	return func(t *testing.T, pod, signal string) {
		err := send(t, pod, signal)
		if err != nil && signal == "KILL" {
			t.Logf("the command may have ended with its container: %v", err) // the scenario requires the restart
			return
		}
		require.NoError(t, err)
	}
}

// runsCommands reports whether an image is also the console, or a service's migration.
func (s *Staging) runsCommands(t *testing.T, service, image string) bool {
	return slices.ContainsFunc(s.consoles(t), func(p pod) bool { return p.Spec.own().Image == image }) ||
		slices.ContainsFunc(s.migrations(t, service), func(j job) bool { return j.Spec.Template.Spec.own().Image == image })
}
