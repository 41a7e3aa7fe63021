//go:build integration

package failure_test

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/coordination/timing"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
)

// Scans or probes of a real process stand still, while everything else of it is well. It is called unready
// with that reason long before the watchdog ends it for the same one, and is live all along.
func TestScansAndProbesThatStandStillMakeAWorkerUnreadyByName(t *testing.T) {
	t.Parallel()
	p := production()
	for name, c := range map[string]struct {
		check, reason string
		period        time.Duration
		stop          func(t *testing.T, d *fixture.Database, o *harness.Observer, executor string)
	}{
		"TheScans": {"scan", "scan_stalled", p.Scan, func(t *testing.T, _ *fixture.Database, o *harness.Observer, _ string) {
			o.Exec(t, `alter function workflow_coordination.recovery_candidates rename to out_of_reach`)
		}},
		"TheProbe": {"probe", "probe_stalled", p.Probe + p.ProbePoll(), func(t *testing.T, d *fixture.Database, _ *harness.Observer, executor string) {
			harness.Inject(t, d, harness.Fault{
				Table: "dbos.workflow_status", On: "update", Code: "55000", When: "new.queue_name = 'kesita-probe-" + executor + "' and new.status = 'PENDING'",
			})
		}},
	} {
		t.Run(name, func(t *testing.T) {
			wait(t)
			_, w, d, o := readyWorker(t, p)
			c.stop(t, d, o, w.AwaitReady(t))
			stalled := time.Now()
			harness.Await(t, "readiness names it", func() bool {
				require.Empty(t, watchdogLines(w), "readiness was too late")
				status, body := w.Health(t, "ready")
				return status == http.StatusServiceUnavailable && strings.Contains(body, `{"check":"`+c.check+`","reason":"`+c.reason+`"}`)
			})
			require.Less(t, time.Since(stalled), c.period+p.Renew+timing.ReadinessKept+allowance)
			require.Equal(t, http.StatusOK, w.Ask(t, "live"))
			require.Equal(t, coordination.ExitRestart, w.ExitCode(t))
			w.AwaitLine(t, "executor_watchdog", c.reason)
		})
	}
}

// The database is away for longer than a worker waits for it. The worker answers that it is live for as
// long as it is there. Its replacement is live too, and says at which attempt it is and how long it waits before the
// next; it is started when the database is back.
func TestAWorkerWithoutADatabaseIsLiveAndSaysWhatItWaitsFor(t *testing.T) {
	wait(t)
	p := production()
	d := fixture.Copy(t)
	network, through := harness.Between(t, d.WorkerURL)
	environ := p.environment(d, "DATABASE_URL="+through)
	w := harness.Start(t, environ)
	w.AwaitReady(t)
	status, body := w.Health(t, "startup")
	require.Equal(t, http.StatusOK, status)
	require.Regexp(t, `^{"status":"started","attempt":[1-9]\d*}`, body, "a busy machine may need several")
	network.Cut()
	cut := time.Now()
	harness.Await(t, "it answers no more", func() bool {
		status := w.Ask(t, "live")
		if status == 0 {
			return true
		}
		require.Equal(t, http.StatusOK, status)
		return false
	})
	require.Greater(t, time.Since(cut), p.Watchdog-p.Probe-allowance, "not before the watchdog decided")
	require.Equal(t, coordination.ExitRestart, w.ExitCode(t))

	next := harness.Start(t, environ)
	harness.Await(t, "its second attempt failed", func() bool { return count([]*harness.Worker{next}, "executor_startup", "database_unavailable") > 1 })
	require.Equal(t, http.StatusOK, next.Ask(t, "live"))
	status, body = next.Health(t, "ready")
	require.Equal(t, http.StatusServiceUnavailable, status)
	require.JSONEq(t, `{"status":"not ready","failing":[{"check":"launch","reason":"not_ready"}]}`, body)
	status, body = next.Health(t, "startup")
	require.Equal(t, http.StatusServiceUnavailable, status)
	said := struct {
		Status      string
		Attempt     int
		NextDelayMS int64 `json:"next_delay_ms"`
	}{}
	require.NoError(t, json.Unmarshal([]byte(body), &said))
	require.Equal(t, "starting", said.Status)
	require.Greater(t, said.Attempt, 1)
	require.GreaterOrEqual(t, said.NextDelayMS, p.StartupFirst.Milliseconds(), "the second pause and all later ones")
	require.LessOrEqual(t, said.NextDelayMS, p.StartupCap.Milliseconds())
	network.Heal()
	next.AwaitReady(t)
	status, body = next.Health(t, "startup")
	require.Equal(t, http.StatusOK, status)
	require.Contains(t, body, `"status":"started"`)
	next.MustStopCleanly(t)
}
