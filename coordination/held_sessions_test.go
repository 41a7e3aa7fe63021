//go:build integration

package coordination_test

import (
	"database/sql"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/coordination/pgerr"
	"github.com/kesita/platform/coordination/timing"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/postgres"
)

func TestHeldSessions_DoNotKeepTheRenewalOut(t *testing.T) {
	t.Parallel()
	b, pace := newBank(t, true), timing.Production().Scale(0.5)
	a := b.prepare(t, pace) // it is not launched, so only the pool and the lease connect
	b.d.Exec(t, b.d.AdminURL, `alter database "`+b.d.Name+`" connection limit 0`)
	b.restart(t, postgres.Fast)
	restarted := time.Now()
	a.pool.Reset()
	b.d.Exec(t, b.d.AdminURL, `alter database "`+b.d.Name+`" connection limit 1`)

	if conn, err := a.pool.Acquire(t.Context()); err == nil {
		defer conn.Release()
	}

	harness.Await(t, "a renewal", func() bool { return a.Usage().LeaseLeft > pace.Lease-time.Since(restarted) })
}

func TestHeldSessions_DoNotStayInAPool(t *testing.T) { //nolint:paralleltest // it has early pools
	b := newBank(t, true)
	early := earlyPool(t, b.url)
	db, err := sql.Open(coordination.DriverName, b.url)
	require.NoError(t, err)
	defer func() { _ = db.Close() }()
	a := b.prepare(t, patient())
	standby := started(t, func() (*postgres.Server, error) { return b.server.Standby(t.Context(), "next", postgres.Options{}) })
	requireStandby := func(want bool) {
		const query = `select pg_is_in_recovery()`
		for i, row := range []pgx.Row{a.pool.QueryRow(t.Context(), query), early.QueryRow(t.Context(), query), db.QueryRowContext(t.Context(), query)} {
			var isStandby bool
			assert.NoError(t, row.Scan(&isStandby)) //nolint:testifylint // each row must be scanned, to release its connection
			assert.Equal(t, want, isStandby, "pool %d", i)
		}
	}

	b.network.Lead(address(standby))
	a.pool.Reset()
	_, err = early.BeginTx(t.Context(), pgx.TxOptions{AccessMode: pgx.ReadWrite})
	assert.True(t, pgerr.Disconnected(err), "an outage, which fails no step: %v", err)
	requireStandby(true)
	b.network.Lead(address(b.server))
	requireStandby(false)
}
