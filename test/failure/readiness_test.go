//go:build integration

package failure_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination/timing"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
)

// Readiness of a real process turns within one renewal interval of a loss, and its body names what was lost: a
// database that does not answer is no lost lease, and renewals that stall are told while the lease still holds.
func TestReadinessTurnsWithinARenewalOfTheLossAndSaysWhichItIs(t *testing.T) {
	t.Parallel()
	p := production()
	t.Run("TheDatabase", func(t *testing.T) {
		wait(t)
		network, w, _, _ := readyWorker(t, p)
		network.Cut()
		lost := time.Now()
		body := awaitUnready(t, w)
		require.Less(t, time.Since(lost), p.Renew)
		require.Contains(t, body, `{"check":"lease","reason":"database_unavailable"}`)
		require.NotContains(t, body, "lease_lost")
		require.Contains(t, w.AwaitLine(t, "dbos_readiness", "database_unavailable").Text, `"check":"lease"`)
		network.Heal()
		w.AwaitReady(t)
		w.MustStopCleanly(t)
	})
	t.Run("TheRenewals", func(t *testing.T) {
		wait(t)
		_, w, d, o := readyWorker(t, p)
		executor := w.AwaitReady(t)
		harness.Inject(t, d, harness.Fault{Table: "workflow_coordination.executor", On: "update", Code: "55000", When: "new.executor_id = '" + executor + "'"})
		body := awaitUnready(t, w)
		since := number(t, o, `select ((extract(epoch from clock_timestamp()) - extract(epoch from heartbeat_at)) * 1000)::bigint
			from workflow_coordination.executor where executor_id = $1::uuid`, executor)
		require.Contains(t, body, `"failing":[{"check":"renewal","reason":"renewal_stalled"}]`)
		// The renewal was due one interval after the last one; half an attempt is for the machine.
		require.Less(t, since, (2*p.Renew + p.RenewAttempt/2 + timing.ReadinessKept).Milliseconds())
		require.Equal(t, "active", o.Lease(t, executor))
	})
	t.Run("TheLease", func(t *testing.T) {
		wait(t)
		_, w, _, o := readyWorker(t, p)
		o.Exec(t, `update workflow_coordination.executor set expires_at = clock_timestamp()`)
		lost := time.Now()
		body := awaitUnready(t, w)
		require.Less(t, time.Since(lost), p.Renew)
		if !strings.Contains(body, `{"check":"lease","reason":"lease_lost"}`) { // its own renewal was first, and it stops
			require.Contains(t, body, `{"check":"launch","reason":"not_ready"}`)
			w.AwaitLine(t, "executor_watchdog", "lease_lost")
		}
	})
}

// One late renewal, its attempt over and the next one in time, is no reason to be called unready: that takes a
// whole interval of lateness.
func TestOneLateRenewalLeavesAWorkerReady(t *testing.T) {
	wait(t)
	p := production()
	_, w, d, o := readyWorker(t, p)
	executor := w.AwaitReady(t)
	age := func() int64 {
		return number(t, o, `select ((extract(epoch from clock_timestamp()) - extract(epoch from heartbeat_at)) * 1000)::bigint
			from workflow_coordination.executor where executor_id = $1::uuid`, executor)
	}
	held := d.Connect(t, d.OwnerURL)
	for _, sql := range []string{`begin`, `select from workflow_coordination.executor for no key update`} {
		_, err := held.Exec(t.Context(), sql)
		require.NoError(t, err)
	}
	late, oldest := false, int64(0)
	harness.Await(t, "the renewal came late", func() bool {
		if _, body := w.Health(t, "ready"); strings.Contains(body, "renewal_stalled") {
			// The worker counts from the send, the database from the arrival: a second for the way.
			require.Greater(t, max(oldest, age()), (2*p.Renew - time.Second).Milliseconds(), "only a machine that is too slow for the second attempt")
		}
		if _, failed := w.Find("executor_coordination", "renewal_failed"); failed && !late {
			late = true
			_, err := held.Exec(t.Context(), `rollback`)
			require.NoError(t, err)
		}
		now := age()
		oldest = max(oldest, now)
		return late && now < oldest
	})
	require.Greater(t, oldest, p.Renew.Milliseconds())
	w.MustStopCleanly(t)
}

func readyWorker(t *testing.T, p profile) (*harness.Proxy, *harness.Worker, *fixture.Database, *harness.Observer) {
	t.Helper()
	d := fixture.Copy(t)
	network, through := harness.Between(t, d.WorkerURL)
	w := harness.Start(t, p.environment(d, "DATABASE_URL="+through))
	w.AwaitReady(t)
	return network, w, d, harness.Watch(t, d)
}

// awaitUnready returns the first body that says so.
func awaitUnready(t *testing.T, w *harness.Worker) (body string) {
	t.Helper()
	harness.Await(t, "the worker is not ready", func() bool {
		var status int
		status, body = w.Health(t, "ready")
		return status == http.StatusServiceUnavailable
	})
	return body
}
