package operator_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestExecutorsSignal_FreezesAndKillsOnlyItsOwnProgramInAPod(t *testing.T) {
	// A copy, because the command would otherwise find this test. Not in parallel: a fork during the write would keep the file busy.
	content, err := os.ReadFile("/proc/self/exe")
	require.NoError(t, err)
	program := filepath.Join(t.TempDir(), "shop")
	require.NoError(t, os.WriteFile(program, content, 0o700))
	const inPod = "KUBERNETES_SERVICE_HOST=127.0.0.1"
	send := func(signal string, environ ...string) string {
		command := exec.CommandContext(t.Context(), program, "executors", "signal", signal)
		command.Env = append([]string{asTool + "=1"}, environ...)
		said, err := command.CombinedOutput()
		require.Equal(t, len(said) > 0, err != nil, "%v: %s", err, said)
		return string(said)
	}
	require.Contains(t, send("0", inPod), "no other process")

	worker := exec.CommandContext(t.Context(), program, "shell")
	worker.Env = []string{asTool + "=1"}
	_, err = worker.StdinPipe() // keeps it running
	require.NoError(t, err)
	require.NoError(t, worker.Start())
	require.Contains(t, send("KILL"), "only in the pod")
	require.Empty(t, send("0", inPod))

	require.Empty(t, send("STOP", inPod))
	var status syscall.WaitStatus
	_, err = syscall.Wait4(worker.Process.Pid, &status, syscall.WUNTRACED, nil)
	require.NoError(t, err)
	require.True(t, status.Stopped())

	require.Empty(t, send("KILL", inPod))
	require.EqualError(t, worker.Wait(), "signal: killed")
}
