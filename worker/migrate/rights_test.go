package migrate_test

import (
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/coordination/timing"
	"github.com/kesita/platform/test/harness/fixture"
	"github.com/kesita/platform/test/harness/postgres"
	"github.com/kesita/platform/worker/migrate"
)

// A worker owns nothing, and nothing that the fence consists of is in its reach, valid lease or not.
func TestAWorkerCannotChangeTheFence(t *testing.T) {
	t.Parallel()
	d := fixture.New(t)
	worker := d.As(t, d.Executor(t, leaseMS))
	before := shape(t, d)
	for _, sql := range []string{
		`create or replace trigger workflow_lease_guard before insert on shop.orders for each statement when (false) execute function workflow_coordination.guard_write()`,
		`create trigger mine before insert on dbos.workflow_status for each row execute function suppress_redundant_updates_trigger()`,
		`alter table shop.orders disable trigger workflow_lease_guard`,
		`alter table dbos.workflow_status disable trigger all`,
		`alter table shop.orders add column mine text`,
		`drop trigger workflow_lease_guard on shop.orders`,
		`drop table shop.orders`,
		`drop schema workflow_coordination cascade`,
		`truncate shop.orders`,
		`create rule mine as on insert to shop.orders do instead nothing`,
		`insert into workflow_coordination.executor (executor_id) values (gen_random_uuid())`,
		`update workflow_coordination.executor set expires_at = 'infinity'`,
		`update workflow_coordination.executor set state = 'active'`,
		`delete from workflow_coordination.executor`,
		`select from workflow_coordination.executor for update`,
		`do $$ begin lock table workflow_coordination.executor; end $$`,
		`delete from workflow_coordination.worker_login`,
		`update workflow_coordination.application set application_name = 'mine'`,
		`insert into workflow_coordination.takeover default values`,
		`update dbos.dbos_migrations set version = 114`,
		`create or replace function workflow_coordination.guard_write() returns trigger language plpgsql as 'begin return null; end'`,
		`alter function workflow_coordination.guard_write() owner to current_user`,
		`select workflow_coordination.guard_table('shop.orders')`,
		`create table shop.mine (id int)`,
		`create table public.mine (id int)`,
		`create temporary table mine (id int)`,
		`create schema mine`,
		`set role "` + d.Owner.Name + `"`,
		`set session authorization "` + d.API.Name + `"`,
	} {
		_, err := worker.Exec(t.Context(), sql)
		require.Equal(t, "42501", state(err), "%s: %v", sql, err)
	}
	require.Equal(t, before, shape(t, d))
}

// The other logins get what they need and no more.
func TestOtherLoginsCannotLeadALeaseNorChangeTheFence(t *testing.T) {
	t.Parallel()
	d := fixture.New(t)
	executor := d.Executor(t, leaseMS)
	for name, url := range map[string]string{"api": d.APIURL, "reader": d.ReaderURL} {
		t.Run(name, func(t *testing.T) {
			conn := d.Connect(t, url)
			for _, sql := range []string{
				`select workflow_coordination.renew_executor('` + executor.String() + `')`,
				`select workflow_coordination.release_executor('` + executor.String() + `')`,
				`select workflow_coordination.recover_executor(gen_random_uuid(), '` + executor.String() + `', 4, 100)`,
				`select workflow_coordination.end_sessions('` + executor.String() + `')`,
				`select workflow_coordination.register_executor(gen_random_uuid(), 'kesita-shop', 'v', 1000, 100, '', '')`,
				`select workflow_coordination.install_journal_guards()`,
				`update workflow_coordination.executor set state = 'revoked'`,
				`alter table shop.orders disable trigger workflow_lease_guard`,
				`create table shop.mine (id int)`,
			} {
				_, err := conn.Exec(t.Context(), sql)
				require.Equal(t, "42501", state(err), "%s: %v", sql, err)
			}
		})
	}
	_, err := d.Connect(t, d.ReaderURL).Exec(t.Context(), `insert into shop.orders values ('read', 'only', 1)`)
	require.Equal(t, "42501", state(err))
	_, err = d.Connect(t, d.ReaderURL).Exec(t.Context(), `delete from dbos.workflow_status`)
	require.Equal(t, "42501", state(err))
}

// A scanner may end the sessions of an executor that is over, and of nobody else.
func TestAWorkerMayEndTheSessionsOfALostPeerOnly(t *testing.T) {
	t.Parallel()
	d := fixture.New(t)
	lost, alive := d.Executor(t, leaseMS), d.Executor(t, leaseMS)
	frozen, busy := d.As(t, lost), d.As(t, alive)
	scanner := d.As(t, d.Executor(t, leaseMS))
	require.Zero(t, scan[int](t, scanner, `select workflow_coordination.end_sessions($1)`, lost))
	d.Expire(t, lost)
	require.Positive(t, scan[int](t, scanner, `select workflow_coordination.end_sessions($1)`, lost))
	require.Zero(t, scan[int](t, scanner, `select workflow_coordination.end_sessions($1)`, alive))
	_, err := frozen.Exec(t.Context(), `select 1`)
	require.Error(t, err)
	require.Equal(t, 1, scan[int](t, busy, `select 1`))
}

// What the administrator does once may be repeated: it sets the passwords and keeps everything else.
func TestBootstrapMayBeRepeated(t *testing.T) {
	t.Parallel()
	d := fixture.New(t)
	before := shape(t, d)
	again := migrate.Bootstrap{
		AdminURL: d.AdminURL, Database: d.Name, Owner: d.Owner, API: d.API, Reader: d.Reader,
		Worker: migrate.Login{Name: d.Worker.Name, Password: `it's a "new" one`},
	}
	require.NoError(t, again.Create(t.Context()))
	require.Equal(t, before, shape(t, d))
	_, err := pgx.Connect(t.Context(), d.WorkerURL)
	require.Equal(t, "28P01", state(err))
	require.Equal(t, 1, scan[int](t, d.Connect(t, d.Server.URL(d.Worker.Name, again.Worker.Password, d.Name)), `select 1`))
}

// Azure's administrator is no superuser, and Terraform has made the database before there was an owner.
func TestAnAdministratorWhoIsNoSuperuserHandsADatabaseOver(t *testing.T) {
	t.Parallel()
	server := postgres.Shared(t)
	name, admin := postgres.Database(t, server)
	connection, err := pgx.Connect(t.Context(), admin)
	require.NoError(t, err)
	defer func() { _ = connection.Close(t.Context()) }()
	_, err = connection.Exec(t.Context(), `create role `+name+`_admin login createrole createdb password 'x'; alter database `+name+` owner to `+name+`_admin`)
	require.NoError(t, err)
	login := func(role string) migrate.Login { return migrate.Login{Name: name + "_" + role, Password: "x"} }
	bootstrap := migrate.Bootstrap{
		AdminURL: server.URL(name+"_admin", "x", name), Database: name,
		Owner: login("owner"), Worker: login("worker"), API: login("api"), Reader: login("reader"),
	}
	require.NoError(t, bootstrap.Create(t.Context()))
	var owner string
	require.NoError(t, connection.QueryRow(t.Context(), `select pg_get_userbyid(datdba) from pg_database where datname = current_database()`).Scan(&owner))
	require.Equal(t, name+"_owner", owner)
	require.NoError(t, bootstrap.Create(t.Context()), "it may be repeated")

	bootstrap.Database = name + "_new"
	require.NoError(t, bootstrap.Create(t.Context()))
	_, err = connection.Exec(t.Context(), `drop database `+name+`_new`)
	require.NoError(t, err)
}

// PostgreSQL's own schema may be open to everybody, belong to somebody else, as in Azure, or be away.
func TestAWorkerCreatesNothingInTheSchemaThatEverybodyHas(t *testing.T) {
	t.Parallel()
	for name, sql := range map[string]string{
		"Open":    `grant create on schema public to public`,
		"Foreign": `alter schema public owner to current_user`,
		"Away":    `drop schema public`,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := fixture.Unmigrated(t)
			d.Exec(t, d.AdminURL, sql)
			d.Migrate(t)
			_, err := d.As(t, d.Executor(t, leaseMS)).Exec(t.Context(), `create table public.mine (id int)`)
			require.Contains(t, []string{"42501", "3F000"}, state(err), "%v", err)
		})
	}
}

// Workers keep working while their database is migrated again: nothing that they hold stands in its way, so
// nothing of theirs queues up behind it.
func TestAMigrationThatHasNothingToDoWaitsForNoWorker(t *testing.T) {
	t.Parallel()
	d := fixture.New(t)
	executor, lost := d.Executor(t, leaseMS), d.Executor(t, leaseMS)
	d.Expire(t, lost)
	for _, sql := range []string{
		`insert into shop.orders (id) values ('open')`,
		`update dbos.workflow_status set name = name where false`,
		`delete from dbos.queues where false`,
		`select workflow_coordination.renew_executor('` + executor.String() + `')`,
		`select * from workflow_coordination.recovery_candidates('` + executor.String() + `', 100)`,
		`select * from workflow_coordination.recover_executor('` + executor.String() + `', '` + lost.String() + `', 4, 100)`,
	} {
		session := d.As(t, executor)
		_, err := session.Exec(t.Context(), `set idle_in_transaction_session_timeout = 0`)
		require.NoError(t, err)
		tx, err := session.Begin(t.Context())
		require.NoError(t, err)
		_, err = tx.Exec(t.Context(), sql)
		require.NoError(t, err, sql)
	}
	config := d.MigrateConfig(t)
	config.OwnerURL += "&lock_timeout=500"
	_, err := migrate.Run(t.Context(), config)
	require.NoError(t, err)
}

// And the whole of a real worker survives it.
func TestARunningWorkerSurvivesAMigration(t *testing.T) {
	t.Parallel()
	d := fixture.New(t)
	rt, err := coordination.Open(t.Context(), coordination.Config{
		Application: fixture.Application, Version: fixture.Version, DatabaseURL: d.WorkerURL, Timing: timing.Production(),
		Environ: []string{},
		Queues:  []coordination.Queue{{Name: "orders", Concurrency: 2}},
	})
	require.NoError(t, err)
	require.NoError(t, rt.Launch(t.Context()))
	pool, err := rt.OpenPool(t.Context(), d.WorkerURL, 2)
	require.NoError(t, err)
	for range 3 {
		d.Migrate(t)
		_, err := pool.Exec(t.Context(), `insert into shop.orders (id) values (gen_random_uuid()::text)`)
		require.NoError(t, err)
		require.NoError(t, rt.ConfirmLease(t.Context()))
	}
	select {
	case <-rt.Verdict():
		require.Fail(t, "the watchdog gave the worker up")
	default:
	}
	require.NoError(t, rt.Shutdown(t.Context()))
}

// A function is open to everybody when it is made; none may stay so, and none that runs as the owner may look up
// names where its caller wants.
func TestTheOwnersFunctionsAreClosedAndPinned(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	owner := d.Connect(t, d.OwnerURL)
	const functions = `select coalesce(string_agg(p.oid::regprocedure::text, '; ' order by p.proname), '') from pg_proc p
		where p.pronamespace = 'workflow_coordination'::regnamespace and `
	require.Empty(t, scan[string](t, owner, functions+`has_function_privilege('public', p.oid, 'EXECUTE')`))
	const unpinned = `not coalesce(p.proconfig @> array['search_path=pg_catalog, pg_temp'], false)`
	require.Equal(t, "workflow_coordination.session_mark(uuid); workflow_coordination.timeline()", scan[string](t, owner, functions+unpinned), "they are inlined into pinned functions")
	require.Empty(t, scan[string](t, owner, functions+`p.prosecdef and `+unpinned))
	require.Empty(t, scan[string](t, owner, functions+`p.proowner <> $1::regrole`, d.Owner.Name))
	require.Empty(t, scan[string](t, owner, `select coalesce(string_agg(c.oid::regclass::text, '; '), '') from pg_class c
		where c.relnamespace in ('workflow_coordination'::regnamespace, 'dbos'::regnamespace, 'shop'::regnamespace)
		and c.relkind in ('r', 'p', 'v') and has_table_privilege('public', c.oid, 'SELECT, INSERT, UPDATE, DELETE, TRUNCATE, TRIGGER')`))
}

// A query that needs a disabled plan gets an enormous cost, so PostgreSQL would JIT-compile it at every call, which takes up to a
// second. The setting also reaches the triggers that a function fires. The estimate for faults() is as high on a server with many roles.
func TestFunctionsWithInflatedEstimatesTurnJITOff(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	require.Empty(t, scan[string](t, d.Connect(t, d.OwnerURL), `select coalesce(string_agg(p.proname, ', '), '') from pg_proc p
		where p.pronamespace = 'workflow_coordination'::regnamespace and (p.proconfig::text ~ 'enable_\w+=off' or p.proname = 'faults')
		  and not p.proconfig @> array['jit=off']`))
}
