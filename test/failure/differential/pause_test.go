//go:build integration

package differential_test

import (
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/failure/differential/program"
	"github.com/kesita/platform/test/harness"
)

// An idle instance may get no processor between two requests, and a developer may stop at a breakpoint.
func TestAnIdleProcessGoesOnAfterAPauseThatIsLongerThanItsLease(t *testing.T) {
	t.Parallel()
	w := newWorld(t, program.Program{}, true)
	o, paused := harness.Watch(t, w.database), w.replicas[0].process
	id := w.replicas[0].executorID()

	paused.Signal(t, syscall.SIGSTOP)
	o.Await(t, "true", `select now() > expires_at + 3 * $2::interval from workflow_coordination.executor where executor_id::text = $1`, id, program.Timing().Scan)
	require.Equal(t, "active", o.Lease(t, id), "the peer has left it alone")
	paused.Signal(t, syscall.SIGCONT)

	harness.Await(t, "it has renewed its lease for longer than its watchdog's time, or has exited", func() bool {
		return !paused.Running() || o.Text(t, `select (heartbeat_at > returned_at + $2::interval) is true from workflow_coordination.executor
			where executor_id::text = $1`, id, program.Timing().Watchdog) == "true"
	})
	require.True(t, paused.Running(), paused.Logs())
}
