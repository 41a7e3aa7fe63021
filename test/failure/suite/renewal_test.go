package suite_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
)

// Renewals that arrive late keep a lease alive for longer than its length. When none is granted any
// more, the worker is gone within the watchdog's time of the last one, and its peer waits for the lease's own end.
func TestDelayedRenewalsKeepTheLeaseAndMissingOnesEndTheWorker(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	o := harness.Watch(t, d)
	network, through := harness.Between(t, d.WorkerURL)
	first := harness.Start(t, scaled(d, "DATABASE_URL="+through))
	lost := first.AwaitReady(t)
	peer := harness.Start(t, environment(d))
	heir := peer.AwaitReady(t)

	// A probe takes some fifteen answers, and has to come back in time as well.
	network.DelayAnswers(pace().LeaseCheck / 16)
	const renewed = `select (extract(epoch from heartbeat_at - registered_at) * 1000)::bigint from workflow_coordination.executor where executor_id::text = $1`
	harness.Await(t, "late renewals carried the lease over twice its length", func() bool {
		return !first.Running() || number(t, o, renewed, lost) > int(2*pace().Lease.Milliseconds())
	})
	require.True(t, first.Running())
	require.Equal(t, "active", o.Lease(t, lost))

	// A lock on the lease holds renewals up and nothing else.
	network.Heal()
	tx, err := d.Connect(t, d.OwnerURL).Begin(t.Context())
	require.NoError(t, err)
	var since int64
	require.NoError(t, tx.QueryRow(t.Context(), `select (extract(epoch from clock_timestamp() - heartbeat_at) * 1000)::bigint
		from workflow_coordination.executor where executor_id::text = $1 for no key update`, lost).Scan(&since))
	locked := time.Now()
	require.Equal(t, coordination.ExitRestart, first.ExitCode(t))
	lived := time.Since(locked) + time.Duration(since)*time.Millisecond
	require.Less(t, lived, pace().Watchdog+pace().WatchdogTick+pace().ForcedExit+time.Second)
	require.Greater(t, lived, pace().Watchdog-pace().RenewAttempt)
	require.Equal(t, lost, first.AwaitLine(t, "executor_watchdog", "renewal_stalled").ExecutorID)
	require.Equal(t, "active", o.Lease(t, lost), "the worker is gone before its lease is")
	require.NoError(t, tx.Rollback(t.Context()))

	o.Await(t, "revoked", `select state from workflow_coordination.executor where executor_id::text = $1`, lost)
	require.Equal(t, heir, o.Text(t, `select revoked_by::text from workflow_coordination.executor where executor_id::text = $1`, lost))
	if !early() {
		require.Equal(t, "true", o.Text(t, `select revoked_at > expires_at from workflow_coordination.executor where executor_id::text = $1`, lost))
	}
	peer.MustStopCleanly(t)
}
