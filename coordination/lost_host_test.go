//go:build integration

package coordination_test

import (
	"context"
	"database/sql"
	"net/url"
	"testing"
	"time"

	"github.com/dbos-inc/dbos-transact-golang/dbos"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/coordination/workflow"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
	"github.com/kesita/platform/worker/migrate"
)

// withFirstHost returns a URL with two hosts that both lead to the database, and the network of the first.
func withFirstHost(t *testing.T, d *fixture.Database) (*harness.Proxy, string) {
	t.Helper()
	first, _ := harness.Between(t, d.WorkerURL)
	both, err := url.Parse(d.WorkerURL)
	require.NoError(t, err)
	both.Host = first.Address() + "," + both.Host
	return first, both.String() + "&target_session_attrs=read-write"
}

// awaitRenewal waits until the lease has been renewed twice, because the first may have been under way.
func awaitRenewal(t *testing.T, o *harness.Observer, r *coordination.Runtime) {
	t.Helper()
	expiry := func() string {
		return o.Text(t, `select expires_at from workflow_coordination.executor where executor_id = $1`, r.ExecutorID())
	}
	for range 2 {
		before := expiry()
		harness.Await(t, "a renewal", func() bool {
			select {
			case <-r.Verdict():
				require.FailNow(t, "the watchdog has tripped")
			default:
			}
			return expiry() != before
		})
	}
}

func TestLostHost_AWorkerContinuesOnTheNextHost(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	o := harness.Watch(t, d)
	first, both := withFirstHost(t, d)
	c := config(d, quickRenewals)
	c.DatabaseURL = both
	r := launch(t, c, single)
	awaitRenewal(t, o, r.Runtime)

	first.Silence()
	first.Reset()
	awaitRenewal(t, o, r.Runtime)
	harness.Submit(t, d, orders, "shop.order", "a")
	o.AwaitStatus(t, "SUCCESS", "a")
}

func TestLostHost_APlainApplicationStartsOnTheNextHost(t *testing.T) {
	t.Parallel()
	d := adopted(t)
	first, both := withFirstHost(t, d)
	first.Silence()
	c := sdkConfig(d)
	c.DatabaseURL, c.SystemDBPool = "", ordinaryPool(t, both+"&connect_timeout=60", func(*pgxpool.Config) {}) // too long for Kesita's connections
	a := openPlain(t, c, coordination.WithTiming(pace(quickRenewals)))
	order := a.saga(func(dbos.Context) error { return nil })
	require.Equal(t, "charged", resultOf(t, a.launch(t, order).start(t, order, "a")))
	awaitRenewal(t, harness.Watch(t, d), a.Runtime)
}

// It uses an early pool, so it does not run in parallel.
func TestLostHost_EarlyPoolsClientsAndAdoptionReachTheNextHost(t *testing.T) {
	d := adopted(t)
	first, both := withFirstHost(t, d)
	first.Silence()
	ctx, cancel := context.WithTimeout(t.Context(), 100*time.Second) // a pool's own default is two minutes
	defer cancel()
	var group errgroup.Group
	pool := earlyPool(t, both)
	group.Go(func() error { return pool.Ping(ctx) })
	group.Go(func() error {
		_, err := workflow.OpenClient(ctx, both, fixture.Application, fixture.Version)
		return err
	})
	group.Go(func() error {
		_, err := migrate.Adopt(ctx, both, migrate.Adoption{Application: fixture.Application})
		return err
	})
	require.NoError(t, group.Wait())
}

// The driver uses only the ConnConfig of an early pool, so none of the pool's hooks runs.
func TestLostHost_AConnectionOfTheDriverOutlivesTheTimeToConnect(t *testing.T) {
	_, both := withFirstHost(t, adopted(t))
	db, err := sql.Open(coordination.DriverName, both+"&connect_timeout=3")
	require.NoError(t, err)
	defer func() { _ = db.Close() }()
	_, err = db.ExecContext(t.Context(), `select pg_sleep(3.5)`)
	require.NoError(t, err)
}
