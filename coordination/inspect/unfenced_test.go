package inspect_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination/inspect"
	"github.com/kesita/platform/test/harness/fixture"
)

func TestUnfencedTables_AreListedAndNotTried(t *testing.T) {
	t.Parallel()
	p := newPlace(t, fixture.Copy(t))
	p.exec(t, `create table shop.log (day int) partition by list (day); select workflow_coordination.guard_table('shop.log');
		create table shop.log_1 partition of shop.log default; grant insert on shop.log_1 to "`+p.Worker.Name+`"`)
	p.Exec(t, p.AdminURL, `create schema net; create table net.queue (url text); grant usage on schema net to public; grant all on net.queue to public;
		create schema cron; create table cron.run (id int); grant delete on cron.run to public`)

	report := p.examine(t, p.WorkerURL)
	require.Equal(t, inspect.Warning, report.Worst(), "%+v", report.Findings)
	require.True(t, report.Proof.Made)
	found := of(report, inspect.UnguardedTable)
	require.Len(t, found, 2)
	require.Equal(t, "shop.log_1", found[0].Object)
	require.Contains(t, found[0].Remedy, "guard_table('shop.log_1')")
	require.Equal(t, "net.queue", found[1].Object)
	require.Contains(t, found[1].Remedy, "exempt_table('net.queue')")

	p.exec(t, `select workflow_coordination.guard_table('shop.log_1'), workflow_coordination.exempt_table('net.queue')`)
	report = p.examine(t, p.WorkerURL)
	require.Empty(t, sick(report))
	require.Contains(t, report.Advice, "not fenced: net.queue")
}

func TestUnfencedTables_AreCountedBeyondTheLimit(t *testing.T) {
	t.Parallel()
	p := newPlace(t, fixture.Copy(t))
	p.exec(t, `do $$ begin for n in 1..60 loop execute format('create table shop.child_%s () inherits (shop.orders)', n); end loop; end $$;
		grant insert on all tables in schema shop to "`+p.Worker.Name+`"`)
	found := of(p.examine(t, ""), inspect.UnguardedTable)
	require.Len(t, found, 51)
	require.Equal(t, inspect.More, found[50].Object)
	require.EqualValues(t, 10, found[50].Count)
}

func TestProof_TriesAtMostAHundredPartitions(t *testing.T) {
	t.Parallel()
	p := newPlace(t, fixture.Copy(t))
	before := p.examine(t, p.WorkerURL).Proof.Tables
	p.exec(t, `do $$ begin for n in 1..110 loop execute format('create table shop.child_%s () inherits (shop.orders)', n); end loop; end $$`)
	p.Migrate(t)
	report := p.examine(t, p.WorkerURL)
	require.Empty(t, sick(report))
	require.Equal(t, before+100, report.Proof.Tables)
}
