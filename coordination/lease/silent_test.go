package lease_test

import (
	"context"
	"net"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination/lease"
	"github.com/kesita/platform/coordination/pgerr"
	"github.com/kesita/platform/test/harness/fixture"
)

// The SDK repeats what a broken connection interrupted, and gives up at the end of a context. A server that takes
// connections and says nothing must not look like the latter, and must not be waited for longer than Timing.Connect.
func TestASilentServerIsABrokenConnectionToTheSDK(t *testing.T) {
	t.Parallel()
	listener, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, listener.Close()) })
	pace := fixture.ShortPolls()
	pace.Connect = 200 * time.Millisecond
	config, err := lease.Identity{ExecutorID: uuid.New(), Timing: pace}.JournalConfig("postgres://a@"+listener.Addr().String()+"/b?sslmode=disable", 1)
	require.NoError(t, err)
	pool, err := pgxpool.NewWithConfig(t.Context(), config)
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	began := time.Now()
	err = pool.Ping(t.Context())
	require.Less(t, time.Since(began), 10*time.Second)
	require.NotErrorIs(t, err, context.DeadlineExceeded)
	var refused *pgconn.ConnectError
	require.ErrorAs(t, err, &refused)
	require.Equal(t, pgerr.Outage, pgerr.Of(err))
}

// The deadline of the way to a connection is not that of what is asked on it.
func TestAConnectionOfTheJournalOutlivesTheTimeToConnect(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	pace := fixture.ShortPolls()
	pace.Connect = time.Second
	config, err := lease.Identity{ExecutorID: d.Executor(t, longLease), Timing: pace}.JournalConfig(d.WorkerURL, 1)
	require.NoError(t, err)
	pool, err := pgxpool.NewWithConfig(t.Context(), config)
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	require.Eventually(t, func() bool { return pool.Ping(t.Context()) == nil }, patience, poll, "a busy machine may need several attempts to connect")
	_, err = pool.Exec(t.Context(), `select pg_sleep(1.5)`)
	require.NoError(t, err)
}
