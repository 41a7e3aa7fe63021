package coordination_test

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/dbos-inc/dbos-transact-golang/dbos"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/coordination/lease"
	"github.com/kesita/platform/coordination/pgerr"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
	"github.com/kesita/platform/test/harness/gateway"
	"github.com/kesita/platform/test/harness/postgres"
)

// withoutTheLog makes a database behave like Aurora, where the functions that read the write-ahead log fail. A built-in function
// cannot be replaced in place, so it is renamed first.
const withoutTheLog = `alter function pg_catalog.pg_walfile_name rename to original_walfile_name;
	alter function pg_catalog.pg_current_wal_lsn rename to original_wal_lsn`

const anOrder = `insert into shop.orders (id) values (gen_random_uuid())`

// These executors cannot rejoin, like the workers of schema versions before 9.
func TestManaged_ALeaseThatCannotBeRejoinedEndsWithItsServerProcess(t *testing.T) {
	t.Parallel()
	server := started(t, func() (*postgres.Server, error) { return postgres.Start(t.Context(), postgres.Options{}) })
	d := fixture.NewOn(t, server)
	before := d.Executor(t, time.Hour.Milliseconds())
	_, err := d.As(t, before).Exec(t.Context(), `set timezone = 'Asia/Tokyo'; set datestyle = 'German'; set extra_float_digits = -10;`+anOrder)
	require.NoError(t, err, "a lease holds in every session")

	require.NoError(t, server.Restart(t.Context()))

	conn := d.As(t, before)
	_, err = conn.Exec(t.Context(), anOrder)
	require.ErrorContains(t, err, "KF002", "a write")
	require.ErrorContains(t, lease.VerifyAdmission(t.Context(), conn, before), "KF002", "a check")
	var renewed *time.Time
	require.NoError(t, conn.QueryRow(t.Context(), `select workflow_coordination.renew_executor($1)`, before).Scan(&renewed))
	require.Nil(t, renewed, "a renewal")
	_, err = d.As(t, d.Executor(t, time.Hour.Milliseconds())).Exec(t.Context(), anOrder)
	require.NoError(t, err, "a new lease")
}

func TestManaged_AWorkerRunsAndTakesOverWithoutTheLogBehindAProxyThatForwardsOnlyOptions(t *testing.T) {
	t.Parallel()
	d := fixture.Unmigrated(t)
	d.Exec(t, d.AdminURL, withoutTheLog)
	proxy := gateway.Start(t, d.AdminURL, gateway.Rules{Forwards: gateway.Only("options", "application_name")})
	d.OwnerURL, d.WorkerURL = proxy.URL(d.OwnerURL), proxy.URL(d.WorkerURL)
	d.Migrate(t)
	earlier := d.Executor(t, time.Hour.Milliseconds())
	d.Exec(t, d.OwnerURL, `update workflow_coordination.executor set timeline = 'started 1' where executor_id = $1`, earlier)

	a := openPlain(t, sdkConfig(d))
	order := a.saga(func(ctx dbos.Context) error {
		return a.step(ctx, "write", func(ctx context.Context) error { _, err := a.pool.Exec(ctx, anOrder); return err })
	})
	require.Equal(t, "charged", resultOf(t, a.launch(t, order).start(t, order, "a")))
	harness.Watch(t, d).Await(t, "revoked", `select state from workflow_coordination.executor where executor_id = $1`, earlier)

	var limits string
	require.NoError(t, d.As(t, earlier).QueryRow(t.Context(), `select string_agg(name, ' ' order by name) from pg_settings where source = 'client'`).Scan(&limits))
	require.Equal(t, "application_name default_transaction_isolation idle_in_transaction_session_timeout statement_timeout synchronous_commit tcp_user_timeout", limits)
}

// A proxy that has begun to drop the ID may also pass the session on to other clients.
func TestManaged_ASessionThatLostItsIDWritesNothingToAnAdoptedDatabase(t *testing.T) {
	t.Parallel()
	d := adopted(t)
	d.Exec(t, d.OwnerURL, `create table charge ()`)
	const charge = `insert into charge default values`
	var drops atomic.Bool
	d.WorkerURL = gateway.Start(t, d.WorkerURL, gateway.Rules{Forwards: func(string) bool { return !drops.Load() }}).URL(d.WorkerURL)
	a := openPlain(t, sdkConfig(d))
	own, err := pgxpool.ParseConfig(d.WorkerURL)
	require.NoError(t, err)
	require.NoError(t, a.ConfigurePool(own))
	configured, err := pgxpool.NewWithConfig(t.Context(), own)
	require.NoError(t, err)
	defer configured.Close()
	drops.Store(true)

	t.Run("AtTheStart", func(t *testing.T) {
		_, err := coordination.Open(t.Context(), config(d))
		require.Equal(t, coordination.Diagnosis{Reason: event.IdentityLost, ExitCode: coordination.ExitConfiguration}, coordination.Diagnose(err), err)
	})
	for name, pool := range map[string]*pgxpool.Pool{"LaterInNewPool": a.pool, "LaterInAConfiguredPool": configured} {
		t.Run(name, func(t *testing.T) {
			pool.Reset()
			_, err := pool.Exec(t.Context(), charge)
			require.ErrorIs(t, err, lease.ErrIdentityLost)
			require.True(t, pgerr.Infrastructure(err), "it must not become the result of a step")
		})
	}
	drops.Store(false)
	require.Equal(t, "0", harness.Watch(t, d).Text(t, `select count(*) from charge`))
	_, err = configured.Exec(t.Context(), charge)
	require.NoError(t, err, "the pool works again when the ID arrives")
}

func TestConfigurePool_AConfigurationCanServeTheNextExecutor(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	own, err := pgxpool.ParseConfig(d.WorkerURL + "&target_session_attrs=read-write")
	require.NoError(t, err)
	for range 2 {
		require.NoError(t, openPlain(t, sdkConfig(d)).ConfigurePool(own))
	}
	pool, err := pgxpool.NewWithConfig(t.Context(), own)
	require.NoError(t, err)
	defer pool.Close()
	_, err = pool.Exec(t.Context(), anOrder)
	require.NoError(t, err)
}
