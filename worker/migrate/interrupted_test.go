package migrate_test

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/url"
	"sync"
	"sync/atomic"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/coordination/lease"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
	"github.com/kesita/platform/worker/migrate"
)

// withFiles is the migration of the shop with more files, numbered from 3.
func withFiles(t *testing.T, d *fixture.Database, texts ...string) migrate.Config {
	t.Helper()
	config := d.MigrateConfig(t)
	files := copyOf(t, config.Service.Migrations)
	for i, text := range texts {
		files[fmt.Sprintf("%05d_more.sql", i+3)] = &fstest.MapFile{Data: []byte("-- +goose Up\n" + text)}
	}
	config.Service.Migrations = files
	return config
}

const (
	// replaceOrders makes a new table under the old name, on which no login has a right yet.
	replaceOrders = `alter table shop.orders rename to former;
		create table shop.orders (like shop.former including all);
		insert into shop.orders select * from shop.former;
		drop table shop.former;
		select workflow_coordination.guard_table('shop.orders');`
	noTransaction = "-- +goose NO TRANSACTION\nset lock_timeout = 0;\n"
)

// deployed makes the database one that the release before this one has migrated, and returns a check that its programs work.
func deployed(t *testing.T, d *fixture.Database) (requireWorking func()) {
	t.Helper()
	d.Exec(t, d.OwnerURL, `update workflow_coordination.application set schema_version = schema_version - 1, granted = granted - 1`)
	older := journal.ThisBuild()
	older.Version--
	worker, stale, api := d.As(t, d.Executor(t, leaseMS)), d.Connect(t, d.WorkerURL), d.Connect(t, d.APIURL)
	return func() {
		t.Helper()
		const write = `insert into shop.orders (id) values (gen_random_uuid())`
		_, err := worker.Exec(t.Context(), write)
		require.NoError(t, err, "a running worker writes")
		_, err = stale.Exec(t.Context(), write)
		require.Equal(t, "KF003", state(err), "the fence holds: %v", err)
		_, err = api.Exec(t.Context(), write)
		require.NoError(t, err, "the API writes")
		submitted := scan[bool](t, api, `select workflow_coordination.submit_workflow($1, $2, 'q', 'n', gen_random_uuid()::text, '{}')`,
			fixture.Application, fixture.Version)
		require.True(t, submitted, "the API submits")
		require.NoError(t, older.Verify(t.Context(), worker, fixture.Application), "a worker can start again")
		require.NoError(t, lease.VerifyGuards(t.Context(), worker), "a worker can start again")
	}
}

// runKilled runs a migration that is killed just after it has sent its nth statement: all of its connections close at once. It returns
// how many statements were sent, which is less than n if the migration came to its end.
func runKilled(t *testing.T, config migrate.Config, n int64) (sent int64) {
	t.Helper()
	address, err := url.Parse(config.OwnerURL)
	require.NoError(t, err)
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	ctx, kill := context.WithCancel(t.Context())
	context.AfterFunc(ctx, func() { _ = listener.Close() })
	var statements atomic.Int64
	var pumps sync.WaitGroup
	target := address.Host
	pumps.Go(func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			server, err := net.Dial("tcp", target)
			if err != nil {
				_ = client.Close()
				continue
			}
			context.AfterFunc(ctx, func() { _, _ = client.Close(), server.Close() })
			pumps.Go(func() { _, _ = io.Copy(client, server) })
			pumps.Go(func() {
				forward(client, server, func() {
					if statements.Add(1) == n {
						kill()
					}
				})
			})
		}
	})
	address.Host = listener.Addr().String()
	config.OwnerURL = address.String()
	_, err = migrate.Run(ctx, config)
	kill()
	pumps.Wait()
	if statements.Load() < n {
		require.NoError(t, err)
	}
	return statements.Load()
}

// forward passes on a client's messages, and calls sent after each that makes the server run a statement.
func forward(client, server net.Conn, sent func()) {
	defer func() { _ = server.Close() }()
	buffer := make([]byte, 1<<20)
	for {
		size, err := client.Read(buffer)
		if err != nil {
			return
		}
		if _, err := server.Write(buffer[:size]); err != nil {
			return
		}
		if buffer[0] == 'Q' || buffer[0] == 'B' { // a simple query, or the parameters of a prepared one
			sent()
		}
	}
}

func TestAFailedFileLeavesProgramsWorkingAndCanBeCorrected(t *testing.T) {
	t.Parallel()
	const unique = "create unique index concurrently one_amount on shop.orders "
	for name, c := range map[string]struct {
		broken, corrected string
		applied           []string
	}{
		"Statement":      {`select 1 / 0;`, `select 1;`, []string{"00003_more.sql"}},
		"Syntax":         {`select 'no semicolon'`, `select 1;`, nil},
		"GuardTakenAway": {`drop trigger workflow_lease_guard on shop.orders;`, `select 1;`, []string{"00003_more.sql"}},
		"GuardForgotten": {
			`create table shop.refund ();`,
			`create table shop.refund (); select workflow_coordination.guard_table('shop.refund');`,
			[]string{"00003_more.sql"},
		},
		"RightOnNothing": {`insert into workflow_coordination.allowed values ('api', 'shop.nothing', 'select');`, `select 1;`, []string{"00003_more.sql"}},
		"UniqueIndex":    {noTransaction + unique + "(amount);", noTransaction + unique + "(id, amount);", []string{"00003_more.sql"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := fixture.Copy(t)
			requireWorking := deployed(t, d)
			requireWorking()
			result, err := migrate.Run(t.Context(), withFiles(t, d, replaceOrders, c.broken))
			require.Error(t, err)
			require.Equal(t, c.applied, result.Applied)
			requireWorking()
			require.Zero(t, scan[int](t, d.Connect(t, d.OwnerURL), `select count(*) from pg_index where not indisvalid`))

			result, err = migrate.Run(t.Context(), withFiles(t, d, replaceOrders, c.corrected))
			require.NoError(t, err)
			require.Contains(t, result.Applied, "00004_more.sql")
			requireWorking()
		})
	}
}

// killWhen runs a migration, and cuts its connections as soon as the query is true.
func killWhen(t *testing.T, d *fixture.Database, config migrate.Config, query string) {
	t.Helper()
	var network *harness.Proxy
	network, config.OwnerURL = harness.Between(t, config.OwnerURL)
	ended := make(chan error, 1)
	go func() {
		_, err := migrate.Run(t.Context(), config)
		ended <- err
	}()
	watcher := d.Connect(t, d.AdminURL)
	harness.Await(t, query, func() bool { return scan[bool](t, watcher, query) })
	network.Cut()
	require.Error(t, <-ended)
}

func TestALongStatementOfAKilledMigrationGivesUpItsLocks(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	requireWorking := deployed(t, d)
	killWhen(t, d, withFiles(t, d, "lock table shop.orders;\nselect pg_sleep(3600);"),
		`select exists (select from pg_stat_activity where datname = current_database() and wait_event = 'PgSleep')`)
	requireWorking()
}

func TestAnIndexThatAKilledMigrationLeftInvalidIsBuiltAgain(t *testing.T) {
	t.Parallel()
	for _, unlessThere := range []string{"", "if not exists"} {
		d := fixture.Copy(t)
		writer, watcher := d.Connect(t, d.OwnerURL), d.Connect(t, d.AdminURL)
		_, err := writer.Exec(t.Context(), `begin; insert into shop.orders (id) values ('open')`)
		require.NoError(t, err)
		config := withFiles(t, d, noTransaction+`create index concurrently `+unlessThere+` "By Writer" on shop.orders (writer);`)
		const building = `exists (select from pg_stat_progress_create_index where datname = current_database() and phase like 'waiting%')`
		killWhen(t, d, config, `select `+building)
		harness.Await(t, "the build has ended", func() bool { return scan[bool](t, watcher, `select not `+building) })
		require.NoError(t, writer.Close(t.Context()))
		const valid = `select indisvalid from pg_index where indexrelid = 'shop."By Writer"'::regclass`
		require.False(t, scan[bool](t, watcher, valid))

		_, err = migrate.Run(t.Context(), config)
		require.NoError(t, err)
		require.True(t, scan[bool](t, watcher, valid))
	}
}

func TestAFileWithoutATransactionDoesNotPassOverANameThatIsTaken(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	for range 2 {
		_, err := migrate.Run(t.Context(), withFiles(t, d, noTransaction+`create index concurrently orders_pkey on shop.orders (writer);`))
		require.Equal(t, "42P07", state(err), err)
	}
}

// The workers of such a release cannot run on the new coordination SQL, and new workers not without the service's migrations.
func TestAFailedUpgradeFromASchemaThatIsNotServedChangesNothing(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	d.Exec(t, d.OwnerURL, `update workflow_coordination.application set schema_version = $1`, journal.ThisBuild().Serves-1)
	before := shape(t, d)
	result, err := migrate.Run(t.Context(), withFiles(t, d, replaceOrders, `select 1 / 0;`))
	require.ErrorContains(t, err, "00004_more.sql")
	require.Empty(t, result.Applied)
	require.Equal(t, before, shape(t, d))
}

// A value of an enum cannot be used in the transaction that adds it.
func TestEachFileIsATransactionOfItsOwn(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	_, err := migrate.Run(t.Context(), withFiles(t, d,
		`create type shop.size as enum ('small');`, `alter type shop.size add value 'large';`, `select 'large'::shop.size;`))
	require.NoError(t, err)
}

func TestAFileWithALowerNumberThanTheDatabaseHasIsRefused(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	d.Exec(t, d.OwnerURL, `insert into workflow_coordination.migration (version_id, is_applied) values (9, true)`)
	before := shape(t, d)
	_, err := migrate.Run(t.Context(), withFiles(t, d, replaceOrders))
	require.ErrorContains(t, err, "00003_more.sql")
	require.Equal(t, before, shape(t, d))
}

// Workers would get no rights on the tables.
func TestAServiceWithTablesMustNameASchemaThatExists(t *testing.T) {
	t.Parallel()
	config := fixture.Unmigrated(t).MigrateConfig(t)
	config.Service.Schema = "shops"
	_, err := migrate.Run(t.Context(), config)
	require.ErrorContains(t, err, `"shops"`)
}

func TestVerifyAsksForEveryMigrationOfItsBuildAndAcceptsLaterOnes(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	worker := d.Connect(t, d.WorkerURL)
	newer := withFiles(t, d, `select 1;`)
	err := migrate.Verify(t.Context(), worker, newer.Service)
	require.ErrorIs(t, err, journal.ErrSchemaOld)
	require.ErrorContains(t, err, "00003_more.sql")

	_, err = migrate.Run(t.Context(), newer)
	require.NoError(t, err)
	for _, service := range []migrate.Service{newer.Service, fixture.Service(t), {Application: fixture.Application}} {
		require.NoError(t, migrate.Verify(t.Context(), worker, service))
	}
}
