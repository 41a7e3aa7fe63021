package migrate_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/harness"
)

// asEarlierRelease does what the adoption of an earlier release does in a database of this one. It writes its record without the key
// sessions_only, and then guards the tables.
func (p plainDatabase) asEarlierRelease(t *testing.T) {
	t.Helper()
	p.exec(t, `update workflow_coordination.application set adoption = adoption - 'sessions_only';
		select workflow_coordination.guard_table('workflow_coordination.gate'), workflow_coordination.install_journal_guards(),
		       workflow_coordination.guard_table('dbos.transaction_completion'),
		       workflow_coordination.guard_table(c.oid) or workflow_coordination.add_portable_guard(c.oid)
		  from pg_class c where c.relnamespace = 'public'::regnamespace and c.relkind = 'r'`)
}

func (p plainDatabase) guards(t *testing.T) int {
	t.Helper()
	return scan[int](t, p.conn, `select count(*) from pg_trigger where tgname like 'workflow\_%guard'`)
}

func TestAdopt_RemovesTheTriggersOnlyWhenNoEarlierWorkerCanWrite(t *testing.T) {
	t.Parallel()
	p := newAdopted(t)
	fresh := p.objects(t)
	_, session, err := p.registerEarlier(t)
	require.Equal(t, "KF008", state(err), "such a worker would run unfenced")
	require.NoError(t, session.Close(t.Context()))

	p.asEarlierRelease(t)
	guards := p.guards(t)
	earlier, session, err := p.registerEarlier(t)
	require.NoError(t, err)
	current, admitted := p.register(t, p.url, "v1")
	require.Empty(t, insertOrder(t, admitted))
	require.Contains(t, p.adopt(t, shop()).GuardsKept, "still running")

	p.revoke(t, earlier)
	stopped := shop()
	stopped.AssumeStopped = true
	require.Contains(t, p.adopt(t, stopped).GuardsKept, "still running", "it is frozen, and has a session")
	require.Equal(t, "KF002", insertOrder(t, session))
	require.NoError(t, session.Close(t.Context()))
	harness.Await(t, "it may still be frozen", func() bool { return strings.Contains(p.adopt(t, shop()).GuardsKept, "--assume-stopped") })
	stopped.DryRun = true
	require.Empty(t, p.adopt(t, stopped).StillGuarded)
	require.Equal(t, guards, p.guards(t))

	p.exec(t, `update workflow_coordination.executor set revoked_at = revoked_at - interval '25 hours'`)
	report := p.adopt(t, shop())
	require.Positive(t, report.GuardedBefore)
	require.Empty(t, report.StillGuarded)
	require.Equal(t, fresh, p.objects(t))
	_, _, err = p.registerEarlier(t)
	require.Equal(t, "KF008", state(err))
	require.Empty(t, insertOrder(t, admitted))
	p.revoke(t, current)
	requireEnded(t, admitted)
}

func TestAdopt_LeavesTheTriggerOfATableInUseToALaterRun(t *testing.T) {
	t.Parallel()
	p := newAdopted(t)
	p.exec(t, `create table public."Refunds" ()`)
	p.asEarlierRelease(t)
	report := p.Connect(t, p.url)
	_, err := report.Exec(t.Context(), `begin; table public.orders`)
	require.NoError(t, err)
	kept := p.adopt(t, shop())
	require.Equal(t, []string{"public.orders"}, kept.StillGuarded)
	require.Contains(t, kept.GuardsKept, "long transaction")
	_, worker := p.register(t, p.url, "v1")
	require.Empty(t, insertOrder(t, worker))

	require.NoError(t, report.Close(t.Context()))
	require.Empty(t, p.adopt(t, shop()).StillGuarded)
	require.Zero(t, p.guards(t))
}

// Logical replication copies the rows, and leaves the sequences at their start.
func TestAdopt_AndAStartingWorkerAdvanceTheSequences(t *testing.T) {
	t.Parallel()
	p := newAdopted(t)
	const takeover = `insert into workflow_coordination.takeover (workflow_id, lost_executor, cause, action, attempts, checkpoints)
		values ('order', gen_random_uuid(), 'expired', 'reenqueued', 1, 0)`
	p.exec(t, takeover)
	for _, mend := range []func(){func() { p.adopt(t, shop()) }, func() { p.register(t, p.url, "v1") }} {
		p.exec(t, `alter table workflow_coordination.takeover alter takeover_id restart`)
		mend()
		p.exec(t, takeover)
	}
}

func TestAdopt_NamesTheLoginsWhoseSessionsAPeerCouldNotEnd(t *testing.T) {
	t.Parallel()
	p := newAdopted(t)
	require.Empty(t, p.adopt(t, shop()).Unstoppable, "one login")
	p.Exec(t, p.AdminURL, fmt.Sprintf(`revoke %[2]s, pg_signal_backend from %[1]s; alter role %[1]s inherit;
		grant usage on schema dbos to %[2]s; grant all on all tables in schema dbos to %[2]s`, p.Owner.Name, p.Worker.Name))
	require.Equal(t, []string{p.Worker.Name}, p.adopt(t, shop()).Unstoppable)
	id, _ := p.register(t, p.WorkerURL, "v1")
	p.expire(t, id)
	const endSessions = `select workflow_coordination.end_sessions($1)`
	_, err := p.conn.Exec(t.Context(), endSessions, id)
	require.Equal(t, "42501", state(err))

	p.Exec(t, p.AdminURL, `grant pg_signal_backend to `+p.Owner.Name)
	require.Empty(t, p.adopt(t, shop()).Unstoppable)
	require.Equal(t, 1, scan[int](t, p.conn, `select workflow_coordination.end_sessions(executor_id) from workflow_coordination.executor`))
}
