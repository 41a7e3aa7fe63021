package inspect_test

import (
	"context"
	"fmt"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination/inspect"
	"github.com/kesita/platform/test/harness/fixture"
	"github.com/kesita/platform/test/harness/postgres"
)

func TestMultixactMembers_AreEstimatedWithoutPrivileges(t *testing.T) {
	t.Parallel()
	server, err := postgres.Start(t.Context(), postgres.Options{})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, server.Close(context.Background())) })
	p := newPlace(t, fixture.NewOn(t, server))
	estimate := func(url string, leastIDs int) (members int64) {
		require.NoError(t, p.Connect(t, url).QueryRow(t.Context(), `select workflow_coordination.multixact_members($1)`, leastIDs).Scan(&members))
		return members
	}
	require.Zero(t, estimate(p.ReaderURL, 1))

	// Each subtransaction makes a multixact of itself and of the transactions that already lock the row.
	p.exec(t, `insert into shop.orders (id) values ('lease')`)
	var holders []pgx.Tx
	for range 2 {
		for range 4 {
			tx, err := p.Connect(t, p.OwnerURL).Begin(t.Context())
			require.NoError(t, err)
			_, err = tx.Exec(t.Context(), `select from shop.orders for key share`)
			require.NoError(t, err)
			holders = append(holders, tx)
		}
		p.exec(t, `do $$ begin for n in 1..1000 loop
			begin perform from shop.orders for key share; raise division_by_zero; exception when division_by_zero then null; end;
		end loop; end $$`)
	}
	for _, tx := range holders {
		require.NoError(t, tx.Commit(t.Context()))
	}
	var exact int64
	p.Exec(t, p.AdminURL, `checkpoint`)
	require.NoError(t, p.Connect(t, p.AdminURL).QueryRow(t.Context(), `select next_multi_offset::text::bigint from pg_control_checkpoint()`).Scan(&exact))
	require.Greater(t, exact, int64(14_000))
	require.InEpsilon(t, exact, estimate(p.ReaderURL, 1), 0.05)
	require.InEpsilon(t, exact, estimate(p.WorkerURL, 1), 0.05)
	require.Zero(t, estimate(p.ReaderURL, 3000), "too few to be sampled")

	standby, err := server.Standby(t.Context(), "standby", postgres.Options{})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, standby.Close(context.Background())) })
	require.InEpsilon(t, exact, estimate(standby.AdminURL(p.Name), 1), 0.05)

	var databases []string
	p.Exec(t, p.AdminURL, `alter database template0 allow_connections true`)
	require.NoError(t, p.owner.QueryRow(t.Context(), `select array_agg(datname) from pg_database`).Scan(&databases))
	for _, name := range databases {
		p.Exec(t, server.AdminURL(name), `vacuum (freeze)`)
	}
	require.Zero(t, estimate(p.ReaderURL, 1))

	// A vacuum can remove multixacts after their range was read.
	p.Exec(t, p.AdminURL, `update pg_database set datminmxid = '1' where datname = 'template0'`)
	require.Zero(t, estimate(p.ReaderURL, 1))
}

// Filling the member space would take 20 GB, so this test replaces the estimate.
func TestMultixactMembers_WarnAtHalfOfTheSpaceAndFailAtThreeQuarters(t *testing.T) {
	t.Parallel()
	p := newPlace(t, fixture.Copy(t))
	for members, want := range map[int64]inspect.Severity{2_100_000_000: inspect.OK, 2_200_000_000: inspect.Warning, 3_300_000_000: inspect.Error} {
		p.exec(t, fmt.Sprintf(`create or replace function workflow_coordination.multixact_members(p_least_ids bigint) returns bigint
			language sql as 'select %d'`, members))
		found := of(p.examine(t, ""), inspect.MultixactMembers)
		require.Len(t, found, 1)
		require.Equal(t, want, found[0].Severity, members)
	}
}
