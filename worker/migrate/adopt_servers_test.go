//go:build nightly

package migrate_test

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination/inspect"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
	"github.com/kesita/platform/test/harness/postgres"
	"github.com/kesita/platform/worker/migrate"
)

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
