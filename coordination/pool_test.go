package coordination_test

import (
	"fmt"
	"net/url"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/coordination/lease"
	"github.com/kesita/platform/coordination/monitor"

	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
)

// A pool for any other database than the lease's is refused, and so is one that reaches the same
// server by another name.
func TestABusinessPoolLeadsToTheDatabaseOfTheLease(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	other := fixture.Copy(t)
	r := open(t, config(d))
	host := "@" + mustParse(t, d.WorkerURL).Host
	_, port, _ := strings.Cut(host, ":")
	for name, to := range map[string]string{
		"OtherDatabase":    other.WorkerURL,
		"Alias":            strings.Replace(d.WorkerURL, host, "@localhost:"+port, 1),
		"OtherHost":        strings.Replace(d.WorkerURL, host, "@127.0.0.2:"+port, 1),
		"OtherPort":        strings.Replace(d.WorkerURL, host, "@127.0.0.1:1", 1),
		"FailOverEndpoint": strings.Replace(d.WorkerURL, host, host+",127.0.0.1:1", 1),
		"UnixSocket":       strings.Replace(d.WorkerURL, host, "@", 1) + "&port=" + port + "&host=" + url.QueryEscape(d.Server.Dir()),
	} {
		_, err := r.OpenPool(t.Context(), to, 2)
		require.ErrorIs(t, err, lease.ErrEndpoint, name)
		require.Equal(t, coordination.ExitConfiguration, coordination.Diagnose(err).ExitCode)
		require.NotContains(t, err.Error(), d.Worker.Password)
	}
	require.NoError(t, r.stop(t.Context()))
}

// A pool with a login that the fence would not admit is refused when it is opened, not at its first
// write.
func TestABusinessPoolThatTheFenceWouldRefuseIsNotHandedOut(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	o := harness.Watch(t, d)
	r := open(t, config(d))
	_, err := r.OpenPool(t.Context(), d.APIURL, 2)
	require.Equal(t, coordination.ExitPermission, coordination.Diagnose(err).ExitCode, err)

	// A second worker login is on the list, but the lease belongs to the first.
	o.Exec(t, `insert into workflow_coordination.worker_login values ($1)`, d.API.Name)
	d.Exec(t, d.AdminURL, `grant execute on function workflow_coordination.check_lease(uuid) to "`+d.API.Name+`"`)
	_, err = r.OpenPool(t.Context(), d.APIURL, 2)
	require.ErrorIs(t, err, lease.ErrNotWorker)
	require.Equal(t, coordination.ExitPermission, coordination.Diagnose(err).ExitCode)
	o.Exec(t, `delete from workflow_coordination.worker_login where login = $1`, d.API.Name)
	require.NoError(t, r.stop(t.Context()))
}

// Every session of a pool carries the identity, whatever was done to it before.
func TestEverySessionOfAPoolCarriesTheIdentity(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	r := open(t, config(d))
	for range 3 {
		tx := attempt(t, func() (pgx.Tx, error) { return r.pool.Begin(t.Context()) })
		var identity string
		require.NoError(t, tx.QueryRow(t.Context(), `select current_setting('kesita.executor_id')`).Scan(&identity))
		require.Equal(t, r.id(), identity)
		require.NoError(t, tx.Commit(t.Context()))
		_, err := r.pool.Exec(t.Context(), `reset all`)
		require.NoError(t, err)
	}
	require.NoError(t, r.stop(t.Context()))
}

// A service that leaks transactions until its pool is exhausted delays no renewal. The server ends
// the leaked transactions, which bounds how long they can block a takeover. Meanwhile, the
// readiness check names the pool.
func TestAnExhaustedBusinessPoolDelaysNoRenewal(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	o := harness.Watch(t, d)
	c := config(d, quickRenewals)
	c.Timing.IdleInTransaction = 2 * c.Timing.Renew // it ends within the three renewals that the test waits for
	r := launch(t, c, single)
	leaked := make([]pgx.Tx, 4)
	for i := range leaked {
		leaked[i] = attempt(t, func() (pgx.Tx, error) { return r.pool.Begin(t.Context()) })
		_, err := leaked[i].Exec(t.Context(), `insert into shop.orders (id) values ($1)`, fmt.Sprint("leaked", i))
		require.NoError(t, err)
	}
	h := readiness(r)
	require.Contains(t, h.Evaluate(t.Context()), monitor.Failure{Check: "pool", Reason: event.PoolExhausted})
	beat := func() string {
		return o.Text(t, `select heartbeat_at::text from workflow_coordination.executor where executor_id = $1`, r.ExecutorID())
	}
	for range 3 {
		before := beat()
		harness.Await(t, "the next renewal", func() bool { return beat() != before })
	}
	require.False(t, r.condemned())
	harness.Await(t, "the server ended the leaked transactions", func() bool {
		return o.Text(t, `select count(*) from pg_stat_activity where datname = current_database() and state like 'idle in transaction%'`) == "0"
	})
	for _, tx := range leaked {
		require.Error(t, tx.Commit(t.Context()))
	}
	harness.Await(t, "the pool works again", func() bool { return r.write(t.Context(), "after") == nil })
	awaitReady(t, h)
	require.NoError(t, r.stop(t.Context()))
}

func mustParse(t *testing.T, s string) *url.URL {
	t.Helper()
	u, err := url.Parse(s)
	require.NoError(t, err)
	return u
}
