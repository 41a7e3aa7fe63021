package lease_test

import (
	"bytes"
	"regexp"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/coordination/lease"
	"github.com/kesita/platform/coordination/timing"
	"github.com/kesita/platform/test/harness/fixture"
)

// pgNet is what the extension pg_net creates.
const pgNet = `admin: create schema net; create table net.queue (id bigserial, url text);
	grant usage on schema net to public; grant all on all sequences in schema net to public; grant all on all tables in schema net to public`

// newPartitionedSite has a guarded table shop.log without partitions.
func newPartitionedSite(t *testing.T) site {
	t.Helper()
	s := newSite(t)
	s.run(t, `create table shop.log (day int) partition by list (day)`, `select workflow_coordination.guard_table('shop.log')`)
	s.Migrate(t)
	return s
}

// write returns the SQLSTATE of an insert by a worker without a lease.
func (s site) write(t *testing.T, table string) string {
	t.Helper()
	_, err := s.Connect(t, s.WorkerURL).Exec(t.Context(), `insert into `+table+` select where false`)
	var refusal *pgconn.PgError
	require.ErrorAs(t, err, &refusal, table)
	return refusal.Code
}

func TestPartition_TakesTheGuardOfItsParent(t *testing.T) {
	t.Parallel()
	for name, pass := range map[string]func(*testing.T, site){
		"AtAMigration": func(t *testing.T, s site) { t.Helper(); s.Migrate(t) },
		"AtAStart": func(t *testing.T, s site) {
			t.Helper()
			s.run(t, `grant insert on all tables in schema shop to W`)
			require.NoError(t, s.start(t))
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newPartitionedSite(t)
			s.run(t, `create table shop.middle partition of shop.log for values in (1) partition by list (day)`,
				`create table shop.leaf partition of shop.middle default`,
				`create table shop.attached (day int)`, `alter table shop.log attach partition shop.attached default`,
				`create table shop.child () inherits (shop.orders)`)
			pass(t, s)
			require.Empty(t, s.faults(t))
			for _, table := range []string{"shop.log", "shop.middle", "shop.leaf", "shop.attached", "shop.child"} {
				require.Equal(t, "KF003", s.write(t, table), table)
			}
		})
	}
}

func TestPartition_InUseStopsNothingAndIsGuardedLater(t *testing.T) {
	t.Parallel()
	s := newPartitionedSite(t)
	s.run(t, `create table shop.written partition of shop.log for values in (1)`, `create table shop.reloaded partition of shop.log for values in (2)`,
		`create table shop.idle partition of shop.log for values in (3)`, `create table shop.guarded partition of shop.log for values in (4)`,
		`select workflow_coordination.guard_table('shop.guarded')`)
	job, err := s.Connect(t, s.OwnerURL).Begin(t.Context())
	require.NoError(t, err)
	_, err = job.Exec(t.Context(), `insert into shop.written values (1); truncate shop.reloaded, shop.guarded`)
	require.NoError(t, err)

	s.Migrate(t)
	require.NoError(t, s.start(t))
	require.Empty(t, s.faults(t))
	require.Equal(t, "KF003", s.write(t, "shop.idle"))
	require.Equal(t, "42501", s.write(t, "shop.written"), "no privilege without the guard")

	require.NoError(t, job.Commit(t.Context()))
	s.Migrate(t)
	for _, table := range []string{"shop.written", "shop.reloaded", "shop.guarded"} {
		require.Equal(t, "KF003", s.write(t, table), table)
	}
}

func TestPartition_OfAnotherOwnerStopsNothingAndIsNotGranted(t *testing.T) {
	t.Parallel()
	s := newPartitionedSite(t)
	s.run(t, `insert into workflow_coordination.allowed values ('reader', 'all tables in schema shop', 'select')`,
		`admin: create table shop.closed partition of shop.log for values in (1)`,
		`admin: create table shop.grantable partition of shop.log for values in (2); grant all on shop.grantable to O with grant option`,
		`admin: create table shop.state (id serial); create function shop.job() returns void language sql as ''; revoke all on function shop.job from public`)
	s.Migrate(t)
	require.Empty(t, s.faults(t))
	require.Equal(t, "42501", s.write(t, "shop.grantable"))
	_, err := s.As(t, s.Executor(t, longLease)).Exec(t.Context(), `insert into shop.log values (1), (2)`)
	require.NoError(t, err)
	require.Equal(t, 2, scan[int](t, s.Connect(t, s.ReaderURL), `select count(*) from shop.log`))

	s.run(t, `admin: alter default privileges grant all on tables to W`, `admin: create table shop.open partition of shop.log default`)
	s.Migrate(t)
	require.NoError(t, s.start(t))
	require.Equal(t, []string{"open_partition shop.open", "open_partition shop.open"}, s.faults(t), "it can be written, and given a trigger")
}

func TestPartition_MigrationGuardsMoreThanOneBatch(t *testing.T) {
	t.Parallel()
	s := newPartitionedSite(t)
	s.run(t, `do $$ begin for n in 1..450 loop execute format('create table shop.log_%1$s partition of shop.log for values in (%1$s)', n); end loop; end $$`)
	s.Migrate(t)
	require.Equal(t, 450, scan[int](t, s.owner, `select count(*) from pg_inherits where inhparent = 'shop.log'::regclass
		and workflow_coordination.is_guarded(inhrelid) and has_table_privilege($1, inhrelid, 'insert')`, s.Worker.Name))
}

func TestPublicTable_StopsNothingAndIsLogged(t *testing.T) {
	t.Parallel()
	d := fixture.Unmigrated(t)
	s := site{Database: d, owner: d.Connect(t, d.OwnerURL), admin: d.Connect(t, d.AdminURL)}
	s.run(t, pgNet, `admin: create table public.member (); grant insert on public.member to public; alter extension plpgsql add table public.member`)
	s.Migrate(t)
	require.Subset(t, s.faults(t), []string{"public_table net.queue", "public_table public.member"})

	s.run(t, `select workflow_coordination.exempt_table('public.member')`)
	var out bytes.Buffer
	rt, err := coordination.Open(t.Context(), coordination.Config{
		Application: fixture.Application, Version: fixture.Version, DatabaseURL: s.WorkerURL, Timing: timing.Production(),
		Environ: []string{}, Logger: event.JSON(&out, 0),
	})
	require.NoError(t, err)
	require.NoError(t, rt.Shutdown(t.Context()))
	require.Contains(t, out.String(), `"reason":"table_unguarded","count":1,"tables":["net.queue"]`)
}

func TestExemption_FollowsTheHintAndCanBeWithdrawn(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	const create = `admin: create schema ext; create table ext."it's" (n int) partition by list (n); create table ext.part partition of ext."it's" default;
		grant usage on schema ext to W; grant all on all tables in schema ext to W`
	s.run(t, create)
	var refusal *pgconn.PgError
	require.ErrorAs(t, lease.VerifyGuards(t.Context(), s.owner), &refusal)
	require.NotContains(t, refusal.Hint, "guard_table for the named tables in the migration", "the owner cannot")
	s.run(t, regexp.MustCompile(`select workflow_coordination.exempt_table\(.*?'\)`).FindString(refusal.Hint))
	s.Migrate(t)
	require.NoError(t, s.start(t))

	s.run(t, `admin: drop schema ext cascade`, create)
	require.NoError(t, s.start(t), "an exemption is kept by name")

	s.run(t, `delete from workflow_coordination.exemption`)
	s.requireRefused(t, "ext.part")
}

func TestExemption_IsRefusedForKesitasTablesAndForOtherLogins(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	const exempt = `select workflow_coordination.exempt_table($1)`
	for name, want := range map[string]string{
		"dbos.workflow_status": "cannot be exempted", `DBOS."streams"`: "cannot be exempted", "workflow_coordination.executor": "cannot be exempted",
		"workflow_migration.turn": "cannot be exempted", "orders": "schema.table", "a.b.c": "schema.table", "a b": "not a valid identifier",
	} {
		_, err := s.owner.Exec(t.Context(), exempt, name)
		require.ErrorContains(t, err, want, name)
	}
	for _, url := range []string{s.WorkerURL, s.APIURL, s.ReaderURL} {
		_, err := s.Connect(t, url).Exec(t.Context(), exempt, "shop.orders")
		require.ErrorContains(t, err, "permission denied")
	}
	require.Zero(t, scan[int](t, s.owner, `select count(*) from workflow_coordination.exemption`))
}
