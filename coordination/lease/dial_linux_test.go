package lease_test

import (
	"net"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/kesita/platform/coordination/lease"
	"github.com/kesita/platform/test/harness/fixture"
)

// A network that swallows packets and resets nothing is bounded on the connection itself, by the kernel: of data
// that nobody acknowledges, and of silence. Read back from a live connection to the server.
func TestEachConnectionIsBoundedAgainstASilentPeer(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	id := d.Executor(t, time.Hour.Milliseconds())
	config, err := lease.Identity{ExecutorID: id, Timing: fixture.ShortPolls()}.PoolConfig(d.WorkerURL, 1)
	require.NoError(t, err)
	conn, err := pgx.ConnectConfig(t.Context(), config.ConnConfig)
	require.NoError(t, err)
	t.Cleanup(func() { _ = conn.Close(t.Context()) })

	limit := fixture.ShortPolls().SilentPeer
	options := options(t, conn.PgConn().Conn())
	require.EqualValues(t, limit.Milliseconds(), options("TCP_USER_TIMEOUT", unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT))
	require.Equal(t, 1, options("SO_KEEPALIVE", unix.SOL_SOCKET, unix.SO_KEEPALIVE))
	// The server's side of the same connection.
	var server int64
	require.NoError(t, conn.QueryRow(t.Context(), `select setting::bigint from pg_settings where name = 'tcp_user_timeout'`).Scan(&server))
	require.Equal(t, limit.Milliseconds(), server)
}

// options reads the options of the socket of a connection.
func options(t *testing.T, conn net.Conn) func(name string, level, option int) int {
	t.Helper()
	socket, ok := conn.(syscall.Conn)
	require.True(t, ok, "no socket")
	raw, err := socket.SyscallConn()
	require.NoError(t, err)
	return func(name string, level, option int) (value int) {
		var failed error
		require.NoError(t, raw.Control(func(fd uintptr) { value, failed = unix.GetsockoptInt(int(fd), level, option) }))
		require.NoError(t, failed, name)
		return value
	}
}
