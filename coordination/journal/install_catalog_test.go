package journal_test

import (
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/dbos-inc/dbos-transact-golang/dbos"
	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/internal/reviewed"
	"github.com/kesita/platform/test/harness/fixture"
)

// An SDK with another catalog is noticed here, not in production.
func TestTheCatalogOfTheSDKIsTheReviewedOne(t *testing.T) {
	t.Parallel()
	statements, err := dbos.MigrationStatements(journal.Schema, 1)
	require.NoError(t, err)
	require.True(t, slices.ContainsFunc(reviewed.Releases(), func(r reviewed.Release) bool {
		return r.Catalog == journal.Catalog() && r.Migrations == reviewed.Digest(statements)
	}), "no reviewed release has catalog %d with the digest %s", journal.Catalog(), reviewed.Digest(statements))
	require.Equal(t, fmt.Sprintf("UPDATE %q.dbos_migrations SET version = %d;", journal.Schema, journal.Catalog()), statements[len(statements)-1])
}

// The release that the messages name is the one that is linked.
func TestTheNamedSDKReleaseIsTheLinkedOne(t *testing.T) {
	t.Parallel()
	version, err := exec.CommandContext(t.Context(), "go", "list", "-m", "-f", "{{.Version}}", "github.com/dbos-inc/dbos-transact-golang").Output()
	require.NoError(t, err)
	i := slices.Index(reviewed.Versions(), strings.TrimSpace(string(version)))
	require.GreaterOrEqual(t, i, 0)
	// A test binary may know only the catalog, which releases can share.
	linked := reviewed.Releases()[i]
	require.Contains(t, []string{linked.Version, reviewed.FirstWith(linked.Catalog)}, "v"+journal.SDKVersion())
}

// The guarded tables are exactly those of the journal that a worker can write; the two others belong to the
// migrator.
func TestEveryJournalTableThatAWorkerCanWriteIsGuarded(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	owner := d.Connect(t, d.OwnerURL)
	list := func(query string, args ...any) []string {
		rows, err := owner.Query(t.Context(), query, args...)
		require.NoError(t, err)
		names, err := pgx.CollectRows(rows, pgx.RowTo[string])
		require.NoError(t, err)
		return names
	}
	const tables = `select c.oid::regclass::text from pg_class c where c.relnamespace = 'dbos'::regnamespace and c.relkind in ('r', 'p') `
	guarded := list(`select workflow_coordination.journal_tables()`)
	require.Len(t, guarded, 11)
	require.ElementsMatch(t, guarded, list(tables+`and has_table_privilege($1, c.oid, 'INSERT, UPDATE, DELETE, TRUNCATE')`, d.Worker.Name))
	require.ElementsMatch(t, guarded, list(tables+`and workflow_coordination.is_guarded(c.oid)`))
	require.ElementsMatch(t, append(guarded, "dbos.dbos_migrations", "dbos.event_dispatch_kv"), list(tables))
}
