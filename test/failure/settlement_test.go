//go:build integration

package failure_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
)

// A worker is killed at each point between the quarantine of a workflow and the end of its settlement. The next
// one goes on from there: the signal is never lost, and repeated only when the line was out and its mark was not; the
// business state is settled, twice at most, which a hook must bear; and the workflow is not run again.
func TestAKillAtAnyPointOfASettlementLosesNeitherSignalNorSettlement(t *testing.T) {
	t.Parallel()
	const quarantine = "workflow_coordination.set_aside"
	for name, c := range map[string]struct {
		stop             harness.Fault
		before, after    int // lines that the killed worker and its successor wrote
		settled          string
		marked, effected bool // what is there when it is killed
	}{
		"BeforeTheLine": {
			harness.Fault{Table: quarantine, On: "update", When: "new.signalled_at is not null"}, 0, 1, "1", false, false,
		},
		"BetweenTheLineAndItsMark": {
			harness.Fault{Table: quarantine, On: "update", When: "new.signalled_at is not null", AtCommit: true}, 1, 1, "1", false, false,
		},
		"BetweenTheMarkAndTheSettlement": {
			harness.Fault{Table: "shop.orders", On: "insert", When: "new.id = 'settled/a'"}, 1, 0, "1", true, false,
		},
		"BetweenTheSettlementAndItsMark": {
			harness.Fault{Table: quarantine, On: "update", When: "new.settled_at is not null"}, 1, 0, "2", true, true,
		},
	} {
		t.Run(name, func(t *testing.T) {
			p := production() // a statement of 15 s: long enough to be killed in
			p.alongside(t)
			d := fixture.Copy(t)
			o := harness.Watch(t, d)
			quarantined(t, p, d, o)
			c.stop.Code = harness.Hang
			fault := harness.Inject(t, d, c.stop)
			killed := harness.Start(t, p.environment(d))
			o.Await(t, "true", `select count(*) > 0 from pg_stat_activity where datname = current_database() and wait_event = 'PgSleep'`)
			killed.Kill(t)
			// As if the server had noticed at once: no statement's limit ends a commit.
			d.Exec(t, d.AdminURL, `select pg_terminate_backend(pid) from pg_stat_activity where datname = current_database() and wait_event = 'PgSleep'`)
			require.Equal(t, c.before, count([]*harness.Worker{killed}, "workflow_recovery_exhausted", "attempts_exhausted"))
			require.Equal(t, map[bool]string{true: "1", false: "0"}[c.marked], o.Text(t, `select count(*) from workflow_coordination.set_aside where signalled_at is not null`))
			require.Equal(t, map[bool]string{true: "1", false: "0"}[c.effected], o.Text(t, `select count(*) from shop.orders where id = 'settled/a'`))
			require.Equal(t, "0", o.Text(t, `select count(*) from workflow_coordination.set_aside where settled_at is not null`))
			fault.Heal(t)

			next := harness.Start(t, p.environment(d))
			o.Await(t, "1", `select count(*) from workflow_coordination.set_aside where workflow_id = 'a' and signalled_at is not null and settled_at is not null`)
			next.AwaitReady(t)
			require.Equal(t, c.after, count([]*harness.Worker{next}, "workflow_recovery_exhausted", "attempts_exhausted"))
			require.Equal(t, c.settled, o.Text(t, `select amount from shop.orders where id = 'settled/a'`))
			require.Equal(t, "MAX_RECOVERY_ATTEMPTS_EXCEEDED", o.Status(t, "a"))
			require.Equal(t, "1", o.Text(t, `select amount from shop.orders where id = 'run/a/ship'`), "no further run")
			next.MustStopCleanly(t)
		})
	}
}

// quarantined leaves workflow a as one whose fourth worker is dead and taken over: no worker has signalled or settled it yet.
func quarantined(t *testing.T, p profile, d *fixture.Database, o *harness.Observer) {
	t.Helper()
	fourth := harness.Start(t, p.environment(d))
	lost := fourth.AwaitReady(t)
	harness.Submit(t, d, "orders", "shop.order", "a")
	o.AwaitOrder(t, "run/a/ship")
	o.Exec(t, `update dbos.workflow_status set recovery_attempts = 4 where workflow_uuid = 'a'`)
	fourth.Kill(t)
	o.Exec(t, `update workflow_coordination.executor set expires_at = clock_timestamp() where executor_id = $1::uuid`, lost)
	o.Await(t, "recovered", `select outcome from workflow_coordination.recover_executor(null, $1::uuid, 4, 100)`, lost)
}
