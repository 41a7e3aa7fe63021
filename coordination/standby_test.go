package coordination_test

import (
	"context"
	"errors"
	"net"
	"strconv"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/coordination/pgerr"
	"github.com/kesita/platform/coordination/timing"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
	"github.com/kesita/platform/test/harness/postgres"
)

// A fail-over can leave sessions on a standby, whose copy of the lease may be out of date. A
// standby therefore confirms no lease: the check counts as an outage, the request waits, the
// session is closed, and the next one finds the primary. Once the standby is promoted, the worker
// moves its lease there.
func TestAStandbyConfirmsNoLease(t *testing.T) {
	t.Parallel()
	primary := started(t, func() (*postgres.Server, error) { return postgres.Start(t.Context(), postgres.Options{}) })
	d := fixture.NewOn(t, primary)
	standby := started(t, func() (*postgres.Server, error) { return primary.Standby(t.Context(), "next", postgres.Options{}) })
	p := newProvider(t)
	// Use the production timing. The test is about which server answers, not how fast.
	r, network := between(t, d, timing.Production(), func(*worker) {})
	require.NoError(t, p.call(t.Context(), r, 0))
	awaitReplayed(t, standby, d, r)

	network.Lead(address(standby))
	network.Reset()
	sent := make(chan error, 1)
	go func() { sent <- p.call(context.Background(), r, 0) }()
	require.Equal(t, pgerr.Outage, pgerr.Of(awaitState(t, r, "25006")))
	harness.Await(t, "the SDK's kind of transaction is refused as a write is", func() bool {
		_, err := r.pool.BeginTx(t.Context(), pgx.TxOptions{AccessMode: pgx.ReadWrite})
		require.Equal(t, pgerr.Outage, pgerr.Of(err), err)
		return strings.Contains(err.Error(), "25006") // not before the old sessions are gone
	})
	failed := r.log.count(event.Coordination, event.RenewalFailed)
	harness.Await(t, "a renewal failed", func() bool { return r.log.count(event.Coordination, event.RenewalFailed) > failed })
	require.Empty(t, sent)
	require.EqualValues(t, 1, p.hits.Load())

	network.Lead(address(primary)) // and no reset: the sessions must leave the standby by themselves
	require.NoError(t, <-sent)
	require.EqualValues(t, 2, p.hits.Load())
	require.False(t, r.condemned())

	network.Lead(address(standby))
	network.Reset()
	_ = awaitState(t, r, "25006")
	require.NoError(t, standby.Promote(t.Context()))
	harness.Await(t, "the lease is confirmed", func() bool { _, err := r.CheckLease(t.Context()); return err == nil })
	require.Equal(t, 1, r.log.count(event.Coordination, event.ServerChanged))
}

// started returns a PostgreSQL server that belongs to this test.
func started(t *testing.T, start func() (*postgres.Server, error)) *postgres.Server {
	t.Helper()
	s, err := start()
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, s.Close(context.Background())) })
	return s
}

func address(s *postgres.Server) string { return net.JoinHostPort("127.0.0.1", strconv.Itoa(s.Port())) }

// awaitReplayed waits until the standby has the executor's row: without it nothing could be
// confirmed by mistake.
func awaitReplayed(t *testing.T, standby *postgres.Server, d *fixture.Database, r *worker) {
	t.Helper()
	conn, err := pgx.Connect(t.Context(), standby.AdminURL(d.Name))
	require.NoError(t, err)
	defer func() { _ = conn.Close(context.Background()) }()
	harness.Await(t, "the standby knows the executor", func() bool {
		var known bool
		err := conn.QueryRow(t.Context(), `select exists (select from workflow_coordination.executor where executor_id = $1)`, r.ExecutorID()).Scan(&known)
		require.NoError(t, err)
		return known
	})
}

// awaitState checks the lease until the database answers with this SQLSTATE, and returns that
// answer. A lease that is confirmed fails the test.
func awaitState(t *testing.T, r *worker, state string) (answer error) {
	t.Helper()
	harness.Await(t, "a check of the lease is answered with "+state, func() bool {
		_, answer = r.CheckLease(t.Context())
		require.Error(t, answer)
		var pg *pgconn.PgError
		return errors.As(answer, &pg) && pg.Code == state
	})
	return answer
}
