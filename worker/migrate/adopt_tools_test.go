//go:build integration

package migrate_test

import (
	"context"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dbos-inc/dbos-transact-golang/dbos"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination"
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
