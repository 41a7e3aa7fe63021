//go:build integration

package failure_test

import (
	"net/http"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
)

// The code of a service forgets transactions until its pool is empty. The worker keeps its lease for longer
// than any watchdog waits, says which part is missing, and the server ends what was forgotten. What waits for a connection
// goes on at a peer.
func TestAServiceThatHoldsItsWholePoolKeepsItsLeaseAndIsToldOf(t *testing.T) {
	wait(t)
	p := production()
	d := fixture.Copy(t)
	o := harness.Watch(t, d)
	w := harness.Start(t, p.environment(d, "BUSINESS_CONNECTIONS=3"))
	executor := w.AwaitReady(t)
	harness.Submit(t, d, "orders", "shop.hoard", "a")
	o.AwaitStatus(t, "SUCCESS", "a")
	emptied := time.Now()
	const forgotten = `select count(*) from pg_stat_activity where datname = current_database() and state like 'idle in transaction%'
		and query like '%shop.orders%'`
	require.Equal(t, "3", o.Text(t, forgotten))
	require.Contains(t, awaitUnready(t, w), `"failing":[{"check":"pool","reason":"pool_exhausted"}]`)
	w.AwaitLine(t, "dbos_readiness", "pool_exhausted")
	harness.Submit(t, d, "orders", "shop.order", "b")
	o.Await(t, "0", forgotten)
	require.Less(t, time.Since(emptied), p.IdleInTransaction+allowance)

	harness.Await(t, "every watchdog would have ended it", func() bool { return time.Since(emptied) > p.Watchdog+p.ForcedExit })
	require.True(t, w.Running())
	require.Equal(t, "true", o.Text(t, `select (clock_timestamp() - heartbeat_at < interval '1 second' * $2)::text
		from workflow_coordination.executor where executor_id = $1::uuid and state = 'active'`, executor, (p.Renew+p.RenewAttempt).Seconds()))
	require.Equal(t, http.StatusServiceUnavailable, w.Ask(t, "ready"))
	require.Empty(t, o.Order(t, "run/b/ship"))
	w.Kill(t)
	d.Expire(t, uuid.MustParse(executor))
	o.Open(t, "b")
	peer := harness.Start(t, p.environment(d))
	peer.AwaitReady(t)
	o.AwaitStatus(t, "SUCCESS", "b")
	peer.MustStopCleanly(t)
}
