//go:build nightly

package migrate_test

import (
	"fmt"
	"math"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/harness/fixture"
	"github.com/kesita/platform/worker/migrate"
)

func TestAMigrationKilledAtAnyStatementLeavesProgramsWorkingAndCanBeRepeated(t *testing.T) {
	t.Parallel()
	files := []string{
		replaceOrders,
		noTransaction + "alter table shop.orders add column note text;\ncreate index concurrently by_note on shop.orders (note);",
		`create table shop.refund (id text);
		 drop trigger workflow_lease_guard on shop.orders;`,
		`select workflow_coordination.guard_table('shop.refund'), workflow_coordination.guard_table('shop.orders');`,
		`insert into shop.refund values ('once');`,
	}
	statements := runKilled(t, withFiles(t, fixture.Copy(t), files...), math.MaxInt64)
	require.Greater(t, statements, int64(50))
	for n := range statements {
		t.Run(fmt.Sprint(n+1), func(t *testing.T) {
			t.Parallel()
			d := fixture.Copy(t)
			requireWorking, config := deployed(t, d), withFiles(t, d, files...)
			runKilled(t, config, n+1)
			requireWorking()

			result, err := migrate.Run(t.Context(), config)
			require.NoError(t, err)
			require.EqualValues(t, 7, result.Version)
			requireWorking()
			owner := d.Connect(t, d.OwnerURL)
			require.Equal(t, 1, scan[int](t, owner, `select count(*) from shop.refund`))
			require.True(t, scan[bool](t, owner, `select indisvalid from pg_index where indexrelid = 'shop.by_note'::regclass`))
		})
	}
}

// Most statements are the SDK's. Each run starts from what the one before has left, and is killed a little later.
func TestAFirstMigrationThatIsKilledAgainAndAgainComesToItsEnd(t *testing.T) {
	t.Parallel()
	d := fixture.Unmigrated(t)
	for n := int64(1); runKilled(t, d.MigrateConfig(t), n) >= n; n++ {
		require.Less(t, n, int64(1000))
	}
	const schema = `select string_agg(what, ';' order by what) from (
		select concat_ws(' ', table_schema, table_name, column_name, data_type) from information_schema.columns
		union all select concat(pg_get_indexdef(indexrelid), indisvalid) from pg_index where indrelid::regclass::text !~ '^pg_') s (what)`
	whole := fixture.Copy(t)
	require.Equal(t, scan[string](t, whole.Connect(t, whole.OwnerURL), schema), scan[string](t, d.Connect(t, d.OwnerURL), schema))
}
