package lease_test

import (
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination/lease"
	"github.com/kesita/platform/coordination/pgerr"
	"github.com/kesita/platform/test/harness/fixture"
)

// A fail-over leaves sessions on a node that only reads, where they would fail for ever. Each costs one write or one renewal; then a new
// one takes its place.
func TestASessionOnAReadOnlyNodeIsReplaced(t *testing.T) {
	t.Parallel()
	d := fixture.New(t)
	control, err := pgx.ParseConfig(d.WorkerURL)
	require.NoError(t, err)
	id := d.Executor(t, time.Hour.Milliseconds())
	pool, err := lease.OpenPool(t.Context(), control, lease.Identity{ExecutorID: id, Timing: fixture.ShortPolls()}, d.WorkerURL, 1)
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	h := acquire(t, d, d.WorkerURL)
	worker := pgx.Identifier{d.Worker.Name}.Sanitize()
	d.Exec(t, d.AdminURL, `alter role `+worker+` set default_transaction_read_only = on`)
	write := func() error {
		_, err := pool.Exec(t.Context(), `insert into shop.orders (id) values ('a')`)
		return err
	}
	err = write()
	require.ErrorContains(t, err, "25006")
	require.Equal(t, pgerr.Outage, pgerr.Of(err))
	err = h.RunOnce(t.Context())
	require.ErrorContains(t, err, "25006")
	require.Equal(t, pgerr.Outage, pgerr.Of(err))
	d.Exec(t, d.AdminURL, `alter role `+worker+` reset default_transaction_read_only`)
	require.NoError(t, write())
	require.NoError(t, h.RunOnce(t.Context()))
	require.Zero(t, h.lost.Load())
}
