package lease_test

import (
	"context"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination/lease"
	"github.com/kesita/platform/coordination/pgerr"

	"github.com/kesita/platform/test/harness/fixture"
)

// A renewal extends the lease by the database's clock.
func aRenewalExtendsTheLease(t *testing.T, d *fixture.Database) {
	h := acquire(t, d, d.WorkerURL)
	before := h.row(t)
	require.NoError(t, h.RunOnce(t.Context()))
	after := h.row(t)
	require.Equal(t, "active", after.State)
	require.True(t, after.Expires.After(before.Expires))
	require.Equal(t, limits().Lease, after.Expires.Sub(after.Heartbeat))
	require.Zero(t, h.lost.Load())
}

// The answer is held back on the wire after the database renewed. Trust counts from the sending.
func aSlowAnswerDoesNotExtendTheDeadline(t *testing.T, d *fixture.Database) {
	p := newProxy(t, d.Server.Port())
	h := acquire(t, d, through(t, d, p))
	require.NoError(t, h.RunOnce(t.Context()))
	before := h.row(t).Heartbeat
	p.holdAnswers()
	done := make(chan error, 1)
	go func() { done <- h.RunOnce(context.Background()) }()
	require.Eventually(t, func() bool { return h.row(t).Heartbeat.After(before) }, patience, poll)
	renewed := time.Now()
	p.speak()
	require.NoError(t, <-done)
	require.False(t, h.Deadline().Add(-limits().Lease).After(renewed))
	require.Equal(t, h.Deadline().Add(-limits().Lease), *h.renewed.Load(), "the watchdog is told the same time")
}

// The renewal has a connection of its own: every other one of this worker is in use.
func anExhaustedWorkerStillRenews(t *testing.T, d *fixture.Database) {
	h := acquire(t, d, d.WorkerURL)
	control, err := pgx.ParseConfig(d.WorkerURL)
	require.NoError(t, err)
	business, err := lease.OpenPool(t.Context(), control, lease.Identity{ExecutorID: h.id, Timing: limits()}, d.WorkerURL, 4)
	require.NoError(t, err)
	t.Cleanup(business.Close)
	for i := range 4 {
		tx, err := business.Begin(t.Context())
		require.NoError(t, err)
		_, err = tx.Exec(t.Context(), `insert into shop.orders (id) values ($1)`, string(rune('a'+i)))
		require.NoError(t, err)
		t.Cleanup(func() { _ = tx.Rollback(context.Background()) })
	}
	for range 2 {
		conn, err := h.control.Acquire(t.Context())
		require.NoError(t, err)
		t.Cleanup(conn.Release)
	}
	require.NoError(t, h.RunOnce(t.Context()))
	began := time.Now()
	_, err = h.Check(t.Context())
	require.Equal(t, pgerr.Outage, pgerr.Of(err), "nobody can tell, which heals and is no step's outcome: %v", err)
	require.Less(t, time.Since(began), limits().LeaseCheck+patience)
}

// A session that ended, for whatever reason, costs one attempt.
func aTerminatedConnectionIsReplaced(t *testing.T, d *fixture.Database) {
	h := acquire(t, d, d.WorkerURL)
	require.NoError(t, h.RunOnce(t.Context()))
	d.Exec(t, d.AdminURL, `select pg_terminate_backend(pid) from pg_stat_activity where application_name = 'kesita:' || $1::text`, h.id)
	err := h.RunOnce(t.Context())
	require.Equal(t, pgerr.Outage, pgerr.Of(err), "%v", err)
	require.NoError(t, h.RunOnce(t.Context()))
	require.Zero(t, h.lost.Load())
}

// Packets vanish and nothing is reset. Each attempt has its own limit, on the open connection and on a new one,
// and nobody who asks for the deadline waits with it.
func aSilentNetworkIsBoundedByTheAttempt(t *testing.T, d *fixture.Database) {
	p := newProxy(t, d.Server.Port())
	h := acquire(t, d, through(t, d, p))
	require.NoError(t, h.RunOnce(t.Context()))
	deadline := h.Deadline()
	p.silence()
	for _, what := range []string{"open connection", "new connection"} {
		began, done := time.Now(), make(chan error, 1)
		go func() { done <- h.RunOnce(context.Background()) }()
		for waiting := true; waiting; {
			select {
			case err := <-done:
				require.True(t, pgerr.Heals(err), "%s: %v", what, err)
				waiting = false
			case <-time.After(poll):
				asked := time.Now()
				require.Equal(t, deadline, h.Deadline())
				require.Less(t, time.Since(asked), limits().RenewAttempt/2, what)
			}
		}
		require.GreaterOrEqual(t, time.Since(began), limits().RenewAttempt, what)
		require.Less(t, time.Since(began), limits().RenewAttempt+limits().Statement, what)
	}
	p.speak()
	require.NoError(t, h.RunOnce(t.Context()))
	require.True(t, h.Deadline().After(deadline))
	require.Contains(t, h.log.String(), `"reason":"renewal_failed"`)
}

// The loop keeps a lease alive through an outage shorter than the lease.
func theLoopKeepsTheLeaseThroughAShortOutage(t *testing.T, d *fixture.Database) {
	p := newProxy(t, d.Server.Port())
	h := acquire(t, d, through(t, d, p))
	h.Start(context.Background())
	first := h.row(t).Heartbeat
	require.Eventually(t, func() bool { return h.row(t).Heartbeat.After(first) }, patience, poll)
	p.refuse(true)
	require.Eventually(t, func() bool { return time.Until(h.Deadline()) < limits().Lease-2*limits().Renew }, patience, poll)
	p.refuse(false)
	before := h.Deadline()
	require.Eventually(t, func() bool { return h.Deadline().After(before) }, patience, poll)
	require.Less(t, time.Since(before.Add(-limits().Lease)), 4*limits().Renew, "failures are retried sooner than a period")
	require.Zero(t, h.lost.Load())
	require.Equal(t, "active", h.row(t).State)
}
