//go:build integration

package coordination_test

import (
	"context"
	"database/sql"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/test/harness"
)

func TestAuthorities_EveryPoolOutlivesTheirReplacement(t *testing.T) {
	t.Parallel()
	b, file := newBank(t, true), filepath.Join(t.TempDir(), "ca.crt")
	trust := func() {
		certificate, err := b.server.Certificate()
		require.NoError(t, err)
		require.NoError(t, os.WriteFile(file, certificate, 0o600))
	}
	trust()
	b.url = strings.Replace(b.url, "sslmode=disable", "sslmode=verify-full&sslrootcert="+file, 1)
	b.scripts = map[string]transfer{"books": {execute(addOrder, "debit"), execute(addOrder, "credit")}}
	parsed := func() *pgxpool.Config {
		config, err := pgxpool.ParseConfig(b.url)
		require.NoError(t, err)
		return config
	}
	closed := func(pool *pgxpool.Pool, err error) *pgxpool.Pool {
		require.NoError(t, err)
		t.Cleanup(pool.Close)
		return pool
	}
	a := b.open(t, patient())
	lent := sdkConfig(b.d)
	lent.DatabaseURL, lent.SystemDBPool = "", closed(pgxpool.NewWithConfig(t.Context(), parsed()))
	borrower := openPlain(t, lent, coordination.WithTiming(patient()))
	opened, err := a.OpenPool(t.Context(), b.url, 1)
	require.NoError(t, err)
	t.Cleanup(opened.Close)
	handle, err := sql.Open(coordination.DriverName, b.url)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, handle.Close()) })
	pings := map[string]func(context.Context) error{
		"NewPool": a.pool.Ping, "OpenPool": opened.Ping, "database/sql": handle.PingContext,
		"ConfigurePool":          a.configuredPool(t, func(*pgxpool.Config) {}).Ping,
		"NewEarlyPool":           closed(coordination.NewEarlyPool(t.Context(), b.url)).Ping,
		"NewEarlyPoolWithConfig": closed(coordination.NewEarlyPoolWithConfig(t.Context(), parsed())).Ping,
	}

	require.NoError(t, b.server.ReplaceCertificate(t.Context()))
	trust()

	pings["the control pool of a process with SystemDBPool"] = func(ctx context.Context) error { _, err := borrower.CheckLease(ctx); return err }
	pings["a later NewPool of that process"] = func(context.Context) error {
		pool, err := coordination.NewPool(borrower.sdk, b.url)
		if err == nil {
			pool.Close()
		}
		return err
	}
	for name, ping := range pings {
		harness.Await(t, name+" connects", func() bool { return ping(t.Context()) == nil })
	}
	a.awaitCheck(t, 1)
	a.ResetPools()
	o := harness.Watch(t, b.d)
	for _, id := range b.submit(t, a, "books") {
		o.AwaitStatus(t, "SUCCESS", id)
	}
	require.Zero(t, a.log.count(event.Coordination, event.LeaseLost))
	require.Zero(t, a.exit.Load())
}
