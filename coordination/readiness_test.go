package coordination_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/coordination/monitor"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
)

// readiness is a launched worker together with its health checks.
func readiness(r *worker) *monitor.Health {
	h := monitor.NewHealth(r.Log(), hurried().Shutdown)
	h.Launched(r.Readiness())
	return h
}

func awaitReady(t *testing.T, h *monitor.Health) {
	t.Helper()
	harness.Await(t, "the worker is ready", func() bool { return len(h.Evaluate(t.Context())) == 0 })
}

// A worker with one stalled task becomes unready some time before it exits, and names that task.
func TestReadinessNamesThePartThatStandsStillBeforeTheWatchdogDoes(t *testing.T) {
	t.Parallel()
	for name, part := range map[string]struct {
		check  string
		reason event.Reason
		stop   func(t *testing.T, d *fixture.Database, r *worker)
	}{
		"Renewals": {"renewal", event.RenewalStalled, func(t *testing.T, d *fixture.Database, r *worker) {
			harness.Inject(t, d, harness.Fault{
				Table: "workflow_coordination.executor", On: "update", Code: "55000", When: "new.executor_id = '" + r.id() + "'",
			})
		}},
		"Scans": {"scan", event.ScanStalled, func(t *testing.T, d *fixture.Database, _ *worker) {
			harness.Watch(t, d).Exec(t, `alter function workflow_coordination.recovery_candidates rename to out_of_reach`)
		}},
		"Probes": {"probe", event.ProbeStalled, func(t *testing.T, d *fixture.Database, r *worker) {
			harness.Inject(t, d, harness.Fault{
				Table: "dbos.workflow_status", On: "update", Code: "55000", When: "new.queue_name = 'kesita-probe-" + r.id() + "' and new.status = 'PENDING'",
			})
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := fixture.Copy(t)
			r := launch(t, config(d, quickWatchdog), single)
			h := readiness(r)
			awaitReady(t, h)
			part.stop(t, d, r)
			harness.Await(t, "readiness names it", func() bool {
				failing := h.Evaluate(t.Context())
				require.False(t, r.condemned(), "readiness was too late: %v", failing)
				return len(failing) == 1 && failing[0] == monitor.Failure{Check: part.check, Reason: part.reason}
			})
			// The watchdog agrees.
			<-r.Verdict()
			harness.Await(t, "the watchdog says why", func() bool { return r.log.count(event.Watchdog, part.reason) == 1 })
			require.Equal(t, coordination.ExitRestart, r.awaitExit(t))
		})
	}
}

// Readiness asks the database about the lease, and does not rely on the worker's last renewal.
func TestReadinessAsksTheDatabaseForTheLease(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	r := launch(t, config(d, quickRenewals, quickExit), single)
	h := readiness(r)
	awaitReady(t, h)
	expire(t, d, r)
	require.Contains(t, h.Evaluate(t.Context()), monitor.Failure{Check: "lease", Reason: event.LeaseLost})
	<-r.Verdict()
	require.Contains(t, h.Evaluate(t.Context()), monitor.Failure{Check: "verdict", Reason: event.LeaseLost})
	require.Equal(t, coordination.ExitRestart, r.awaitExit(t))
}
