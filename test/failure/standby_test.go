//go:build integration

package failure_test

import (
	"context"
	"net"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
	"github.com/kesita/platform/test/harness/postgres"
)

// A fail-over leaves every session of the workers - lease, runtime, business and the SDK's own - on a standby
// that only reads and has all their leases. It confirms none. When the endpoint leads back to the primary no session is
// ended: in a short fail-over each heals by itself; in a long one each worker ends and its replacement, which cannot
// register meanwhile, waits. When the standby takes over instead, each worker checks its runs there, and goes on.
func TestSessionsThatOnlyReadHealOrTheirWorkerIsReplaced(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]outage{
		"TheyHeal":                {10 * time.Second, failOver(leadBack), 0, 0},
		"IsReplaced":              {100 * time.Second, failOver(leadBack), 1, 1},
		"TheyHealAfterAPromotion": {10 * time.Second, failOver(promote), 0, 0},
	} {
		t.Run(name, func(t *testing.T) {
			p := production()
			p.alongside(t)
			primary, err := postgres.Start(t.Context(), postgres.Options{})
			require.NoError(t, err)
			t.Cleanup(func() { require.NoError(t, primary.Close(context.Background())) })
			workers := suffer(t, fixture.NewOn(t, primary), p, c)
			require.Positive(t, strings.Count(workers[0].Logs(), "25006"))
			require.Zero(t, count(workers, "executor_startup", "permission_denied"))
		})
	}
}

// failOver gives the database a standby and leads all sessions of the workers to it. over ends that.
func failOver(over func(t *testing.T, d *fixture.Database, network *harness.Proxy, standby *postgres.Server)) hurt {
	return func(t *testing.T, d *fixture.Database, network *harness.Proxy) func() {
		standby, err := d.Server.Standby(t.Context(), "next", postgres.Options{})
		require.NoError(t, err)
		t.Cleanup(func() { require.NoError(t, standby.Close(context.Background())) })
		awaitReplayed(t, d, standby)
		network.Lead(address(standby))
		network.Reset()
		return func() { over(t, d, network, standby) }
	}
}

func leadBack(_ *testing.T, d *fixture.Database, network *harness.Proxy, _ *postgres.Server) {
	network.Lead(address(d.Server))
}

func promote(t *testing.T, d *fixture.Database, _ *harness.Proxy, standby *postgres.Server) {
	awaitReplayed(t, d, standby)
	require.NoError(t, standby.Promote(t.Context()))
	d.Follow(standby)
}

// awaitReplayed waits until the standby has all that the primary has now.
func awaitReplayed(t *testing.T, d *fixture.Database, standby *postgres.Server) {
	t.Helper()
	var position string
	require.NoError(t, d.Connect(t, d.AdminURL).QueryRow(t.Context(), `select pg_current_wal_lsn()::text`).Scan(&position))
	there := d.Connect(t, standby.AdminURL(d.Name))
	harness.Await(t, "the standby has replayed "+position, func() bool {
		var replayed bool
		require.NoError(t, there.QueryRow(t.Context(), `select pg_last_wal_replay_lsn() >= $1::text::pg_lsn`, position).Scan(&replayed))
		return replayed
	})
}

func address(s *postgres.Server) string { return net.JoinHostPort("127.0.0.1", strconv.Itoa(s.Port())) }
