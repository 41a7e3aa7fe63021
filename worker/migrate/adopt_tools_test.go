package migrate_test

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/dbos-inc/dbos-transact-golang/dbos"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/coordination/inspect"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
	"github.com/kesita/platform/test/harness/postgres"
	"github.com/kesita/platform/worker/migrate"
)

// copyWithDump restores a dump of one database into another, and fails at the first error.
func copyWithDump(t *testing.T, from, to string, flags ...string) {
	t.Helper()
	file := filepath.Join(t.TempDir(), "dump")
	for _, line := range [][]string{
		append([]string{"pg_dump", "--format=custom", "--file", file, "--dbname", from}, flags...),
		{"pg_restore", "--exit-on-error", "--no-owner", "--dbname", to, file},
	} {
		said, err := exec.CommandContext(t.Context(), filepath.Join(postgres.Shared(t).BinDir(), line[0]), line[1:]...).CombinedOutput()
		require.NoError(t, err, "%s", said)
	}
}

func plainOf(t *testing.T, d *fixture.Database) plainDatabase {
	t.Helper()
	return plainDatabase{d, d.OwnerURL, d.Connect(t, d.OwnerURL)}
}

// requireFenced checks that a worker starts, and that the table of orders is fenced.
func (p plainDatabase) requireFenced(t *testing.T) {
	t.Helper()
	sdk, err := coordination.NewContext(t.Context(), dbos.Config{AppName: "shop", ApplicationVersion: "v1", DatabaseURL: p.url})
	require.NoError(t, err)
	require.NoError(t, dbos.Launch(sdk))
	require.NoError(t, dbos.Shutdown(sdk, patience))
	id, worker := p.register(t, p.url, "v1")
	require.Empty(t, insertOrder(t, worker))
	p.revoke(t, id)
	requireEnded(t, worker)
}

func TestDump_RestoresIntoAnEmptyDatabase(t *testing.T) {
	t.Parallel()
	source := newAdopted(t)
	source.exec(t, `insert into public.orders values ('old')`)
	for flags, adoptAgain := range map[string]bool{
		"": false, "--table=orders": true, "--exclude-schema=dbos": true, "--exclude-schema=dbos --exclude-schema=workflow_coordination": true,
	} {
		t.Run(flags, func(t *testing.T) {
			t.Parallel()
			p := plainOf(t, fixture.Unmigrated(t))
			copyWithDump(t, source.url, p.url, strings.Fields(flags)...)
			require.Equal(t, "old", scan[string](t, p.conn, `select id from public.orders`))
			require.Empty(t, insertOrder(t, p.conn))
			if adoptAgain {
				p.adopt(t, shop())
			}
			p.requireFenced(t)
		})
	}
}

// holdEverything keeps the locks of a backup on every table and view, and those of a writer on
// every table that workers write.
func holdEverything(t *testing.T, d *fixture.Database) {
	t.Helper()
	conn := d.Connect(t, d.AdminURL)
	_, err := conn.Exec(t.Context(), `begin;`+scan[string](t, conn, `select string_agg(format('lock table %s in %s mode', c.oid::regclass,
		case when c.relname in ('migration', 'turn') then 'access share' else 'row exclusive' end), ';')
		from pg_class c where c.relkind in ('r', 'p', 'v') and c.relnamespace::regnamespace::text !~ '^(pg_|information_schema)'`))
	require.NoError(t, err)
}

func TestADeployThatChangesNothingTakesNoExclusiveLock(t *testing.T) {
	t.Parallel()
	t.Run("Adopted", func(t *testing.T) {
		t.Parallel()
		p := newAdopted(t)
		holdEverything(t, p.Database)
		ctx, cancel := context.WithTimeout(t.Context(), patience)
		defer cancel()
		_, err := migrate.Adopt(ctx, p.url, shop())
		require.NoError(t, err)
		p.requireFenced(t)
	})
	t.Run("SeparateLogins", func(t *testing.T) {
		t.Parallel()
		d := fixture.New(t)
		holdEverything(t, d)
		d.Migrate(t)
		r, err := coordination.Open(t.Context(), coordination.Config{
			Application: fixture.Application, Version: fixture.Version, DatabaseURL: d.WorkerURL, Queues: []coordination.Queue{{Name: "orders", Concurrency: 1}},
		})
		require.NoError(t, err)
		require.NoError(t, r.Launch(t.Context()))
		require.NoError(t, r.Shutdown(t.Context()))
	})
}

func ownServer(t *testing.T, settings map[string]string) *postgres.Server {
	t.Helper()
	server, err := postgres.Start(t.Context(), postgres.Options{Settings: settings})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, server.Close(context.Background())) })
	return server
}

func TestServerTools_ASubscriptionOfAllTablesContinuesAfterTheStepThatDoctorNames(t *testing.T) {
	t.Parallel()
	p := plainOf(t, fixture.UnmigratedOn(t, ownServer(t, map[string]string{"wal_level": "logical", "max_wal_senders": "10", "max_replication_slots": "10"})))
	p.exec(t, `create table public.orders (id text primary key)`)
	p.leavePending(t, "v1", "pending")
	subscriberURL := ownServer(t, map[string]string{"wal_retrieve_retry_interval": "100ms", "max_replication_slots": "10"}).AdminURL("postgres")
	copyWithDump(t, p.url, subscriberURL, "--schema-only", "--no-acl")
	subscriber := p.Connect(t, subscriberURL)
	p.Exec(t, p.AdminURL, `create publication everything for all tables`)
	p.Exec(t, subscriberURL, fmt.Sprintf(`create subscription replica connection '%s' publication everything`, p.AdminURL))
	copied := func() bool {
		return scan[bool](t, subscriber, `select bool_and(srsubstate = 'r') from pg_subscription_rel`)
	}
	harness.Await(t, "the tables are copied", copied)

	p.adopt(t, shop())
	report, err := inspect.Database(t.Context(), p.conn, inspect.Options{})
	require.NoError(t, err)
	require.Contains(t, report.Advice, "pg_dump --schema-only --schema workflow_coordination")
	copyWithDump(t, p.url, subscriberURL, "--schema-only", "--no-acl", "--schema=workflow_coordination")
	copyWithDump(t, p.url, subscriberURL, "--schema-only", "--no-acl", "--table=dbos.transaction_completion")
	p.Exec(t, subscriberURL, `alter subscription replica refresh publication`)
	harness.Await(t, "the new tables are copied", copied)

	p.requireFenced(t)
	harness.Await(t, "a worker's write arrives", func() bool { return scan[int](t, subscriber, `select count(*) from public.orders`) == 1 })
	require.Empty(t, scan[[]string](t, p.conn, `select array(select c.relname::text from pg_class c
		where c.relnamespace = 'workflow_coordination'::regnamespace and c.relkind = 'r' and c.relpersistence = 'p'
		  and not exists (select from pg_index i where i.indrelid = c.oid and i.indisprimary))`), "a published table without a key refuses updates")
	p.Exec(t, subscriberURL, `drop subscription replica`)
}

func TestServerTools_AnAdoptedDatabaseSurvivesPgUpgrade(t *testing.T) {
	t.Parallel()
	old, next := ownServer(t, nil), ownServer(t, nil)
	_, err := migrate.Adopt(t.Context(), old.AdminURL("postgres"), shop())
	require.NoError(t, err)
	d := fixture.Unmigrated(t) // only for its helpers
	d.Exec(t, old.AdminURL("postgres"), `create table public.orders (id text primary key); select workflow_coordination.guard_table('public.orders')`)
	data := func(s *postgres.Server) string { return filepath.Join(s.Dir(), "data") }
	for _, server := range []*postgres.Server{old, next} {
		require.NoError(t, server.Stop(t.Context(), postgres.Fast))
		require.NoError(t, os.WriteFile(filepath.Join(data(server), "pg_hba.conf"), []byte("local all all trust\nhost all all 127.0.0.1/32 trust\n"), 0o600))
	}
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	upgrade := exec.CommandContext(ctx, filepath.Join(next.BinDir(), "pg_upgrade"), "--no-sync", "--link", "--username", postgres.Superuser,
		"--old-bindir", old.BinDir(), "--old-datadir", data(old), "--new-datadir", data(next))
	upgrade.Dir = next.Dir()
	if os.Geteuid() == 0 { // PostgreSQL refuses to run as root
		info, err := os.Stat(data(next))
		require.NoError(t, err)
		owner, known := info.Sys().(*syscall.Stat_t)
		require.True(t, known)
		upgrade.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: owner.Uid, Gid: owner.Gid}}
	}
	said, err := upgrade.CombinedOutput()
	require.NoError(t, err, "%s", said)

	require.NoError(t, next.StartAgain(t.Context()))
	url := next.AdminURL("postgres")
	plainDatabase{d, url, d.Connect(t, url)}.requireFenced(t)
}
