package lease_test

import (
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/harness/fixture"
)

func replaceWorker(sql, worker string) string { return strings.ReplaceAll(sql, "{{worker}}", worker) }

// Which writes the guard refuses, and to whom.
func TestRefusal(t *testing.T) {
	t.Parallel()
	d := newStage(t)
	owner := d.Connect(t, d.OwnerURL)
	all := append(writings(), journalWritings(t, owner)...)

	// At every isolation level, with the reason in the SQLSTATE, and nothing is left behind.
	t.Run("EveryWriteWithoutAValidLeaseIsRefused", func(t *testing.T) {
		before := scan[string](t, owner, contentSQL)
		for _, c := range claimants(d) {
			t.Run(c.name, func(t *testing.T) {
				conn := c.open(t)
				for i, w := range all {
					isolation := isolations()[i%len(isolations())] // each write at one level, each level with many writes
					tx := begin(t, conn, isolation)
					require.Equal(t, c.refusal, state(w.run(t.Context(), tx)), "%s, %s", w.name, isolation)
					require.NoError(t, tx.Rollback(t.Context()))
				}
				require.Equal(t, before, scan[string](t, owner, contentSQL))
			})
		}
	})

	t.Run("EveryWriteOfAValidExecutorPasses", func(t *testing.T) {
		requireAllPass(t, d.As(t, d.Executor(t, longLease)), all)
	})

	t.Run("TheOwnerIsNotGuarded", func(t *testing.T) {
		requireAllPass(t, owner, all)
	})

	t.Run("TheAPILoginIsNotGuarded", func(t *testing.T) {
		d.Exec(t, d.OwnerURL, replaceWorker(`grant usage on schema dbos to "{{worker}}"`, d.API.Name))
		d.Exec(t, d.OwnerURL, replaceWorker(`grant all on all tables in schema shop, dbos to "{{worker}}"`, d.API.Name))
		requireAllPass(t, d.Connect(t, d.APIURL), all)
	})

	t.Run("TheReaderKeepsItsOrdinaryAuthorization", func(t *testing.T) {
		reader := d.Connect(t, d.ReaderURL)
		require.Equal(t, 1, scan[int](t, reader, `select count(*) from shop.orders`))
		require.Equal(t, "42501", state(write(t, begin(t, reader, pgx.ReadCommitted))))
	})

	t.Run("AnIdentityOnAnUnlistedLoginChangesNothing", func(t *testing.T) {
		conn := d.Connect(t, d.APIURL)
		_, err := conn.Exec(t.Context(), `set kesita.executor_id = 'nobody'`)
		require.NoError(t, err)
		require.NoError(t, write(t, begin(t, conn, pgx.ReadCommitted)))
	})
}

// The list tells workers from others, and an executor stays what it is when its login leaves the list or changes
// its name: a frozen one must not wake up unfenced.
func TestAnExecutorStaysFencedWhateverBecomesOfItsLogin(t *testing.T) {
	t.Parallel()
	d := fixture.New(t)
	lost, valid := d.Executor(t, longLease), d.Executor(t, longLease)
	frozen, live, renamed := d.As(t, lost), d.As(t, valid), d.As(t, valid)
	revoke(t, d, lost)
	d.Exec(t, d.OwnerURL, `delete from workflow_coordination.worker_login`)
	require.Equal(t, "KF002", state(write(t, begin(t, frozen, pgx.ReadCommitted))))
	require.NoError(t, write(t, begin(t, live, pgx.ReadCommitted)))

	d.Exec(t, d.AdminURL, replaceWorker(`alter role "{{worker}}" rename to "{{worker}}_old"`, d.Worker.Name))
	require.Equal(t, "KF003", state(write(t, begin(t, renamed, pgx.ReadCommitted))))
}

// requireAllPass runs each write in a transaction of its own and takes it back.
func requireAllPass(t *testing.T, conn *pgx.Conn, all []writing) {
	t.Helper()
	for i, w := range all {
		isolation := isolations()[i%len(isolations())]
		tx := begin(t, conn, isolation)
		require.NoError(t, w.run(t.Context(), tx), "%s, %s", w.name, isolation)
		require.NoError(t, tx.Rollback(t.Context()))
	}
}
