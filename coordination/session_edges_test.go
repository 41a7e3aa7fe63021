//go:build integration

package coordination_test

import (
	"context"
	"errors"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/dbos-inc/dbos-transact-golang/dbos"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination/inspect"
	"github.com/kesita/platform/coordination/timing"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
	"github.com/kesita/platform/test/harness/journaltest"
	"github.com/kesita/platform/test/harness/postgres"
)

const (
	countNotes   = `select count(*) from note`
	awaitsLock   = `select count(*) from pg_locks l join pg_database d on d.oid = l.database where d.datname = current_database() and l.locktype = 'advisory' and not l.granted`
	aDelayedNote = `insert into note select from pg_advisory_xact_lock_shared(7)`
)

// delayNotes makes aDelayedNote wait until the result is called, which returns when the statement has ended.
func delayNotes(t *testing.T, d *fixture.Database) (goOn func()) {
	t.Helper()
	conn, o := d.Connect(t, d.AdminURL), harness.Watch(t, d)
	_, err := conn.Exec(t.Context(), `select pg_advisory_lock(7)`)
	require.NoError(t, err)
	return func() {
		_, err := conn.Exec(t.Context(), `select pg_advisory_unlock(7); select pg_advisory_lock(7)`)
		require.NoError(t, err)
		o.Await(t, "0", awaitsLock)
	}
}

func poolFor(t *testing.T, a *plainApp, url string, change func(*pgxpool.Config)) *pgxpool.Pool {
	t.Helper()
	config, err := pgxpool.ParseConfig(url)
	require.NoError(t, err)
	change(config)
	require.NoError(t, a.ConfigurePool(config))
	pool, err := pgxpool.NewWithConfig(t.Context(), config)
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	return pool
}

func TestSessionFence_TheJournalPoolOfOpenDoesNotWriteAfterAPromotion(t *testing.T) {
	t.Parallel()
	primary := started(t, func() (*postgres.Server, error) { return postgres.Start(t.Context(), postgres.Options{}) })
	d := fixture.UnmigratedOn(t, primary)
	adopt(t, d)
	network, through := harness.Between(t, d.WorkerURL)
	c := config(d)
	c.DatabaseURL, c.Timing = through, timing.Production()
	r := open(t, c)
	journaltest.Insert(t, d.Connect(t, d.OwnerURL), journaltest.Pending("order", r.ExecutorID(), fixture.Application, fixture.Version))
	standby := started(t, func() (*postgres.Server, error) { return primary.Standby(t.Context(), "next", postgres.Options{}) })

	network.Lead(address(standby))
	r.ResetPools()
	_, err := dbos.ListWorkflows(r.SDK())
	require.NoError(t, err)
	require.NoError(t, standby.Promote(t.Context()))
	d.Follow(standby)
	takeOverLost(t, d, hold(t, d.OwnerURL), r.ExecutorID())
	o := harness.Watch(t, d)
	require.Equal(t, "ENQUEUED", o.Status(t, "order"))

	limited, cancel := dbos.WithTimeout(r.SDK(), 10*time.Second)
	defer cancel()
	require.Error(t, dbos.DeleteWorkflows(limited, []string{"order"}))
	require.Equal(t, "1", o.Text(t, `select count(*) from dbos.workflow_status where workflow_uuid = 'order'`))
}

// The step's login gets no further connection, so its statement is neither cancelled nor terminated.
func TestSessionFence_AStatementOfAStoppedWorkerDoesNotCommitAfterItsSuccessor(t *testing.T) {
	t.Parallel()
	d := adoptedWithNotes(t)
	a, o, goOn := openPlain(t, sdkConfig(d)), harness.Watch(t, d), delayNotes(t, d)
	var unreachable atomic.Bool
	pool := poolFor(t, a, d.APIURL, func(config *pgxpool.Config) {
		dial := config.ConnConfig.DialFunc
		config.ConnConfig.DialFunc = func(ctx context.Context, network, address string) (net.Conn, error) {
			if unreachable.Load() {
				return nil, errors.New("no further connection")
			}
			return dial(ctx, network, address)
		}
	})
	order := func(write func(context.Context) error) dbos.Workflow[string, string] {
		return func(ctx dbos.Context, _ string) (string, error) {
			return dbos.RunAsStep(ctx, func(ctx context.Context) (string, error) { return "", write(ctx) }, dbos.WithStepName("write"))
		}
	}
	first := order(func(ctx context.Context) error { _, err := pool.Exec(ctx, aDelayedNote); return err })
	a.launch(t, first).start(t, first, "one")
	o.Await(t, "1", awaitsLock)
	unreachable.Store(true)
	require.NoError(t, dbos.Shutdown(a.sdk, timing.Production().Shutdown))
	harness.Await(t, "the stop", func() bool { return o.Status(t, "one") != "PENDING" })

	b := openPlain(t, sdkConfig(d))
	b.launch(t, order(func(ctx context.Context) error { return writeNote(ctx, b.pool) }))
	d.Exec(t, d.AdminURL, `grant pg_signal_backend to `+d.Owner.Name)
	o.AwaitStatus(t, "SUCCESS", "one")
	require.Equal(t, "1", o.Text(t, countNotes))
	goOn()
	require.Equal(t, "1", o.Text(t, countNotes))
}

// pgconn keeps a connection whose ValidateConnect says that its server is not the preferred one.
func TestSessionFence_PreferStandbyOnAPrimaryIsAdmitted(t *testing.T) {
	t.Parallel()
	d := adoptedWithNotes(t)
	a := openPlain(t, sdkConfig(d))
	pool := poolFor(t, a, d.WorkerURL+"&target_session_attrs=prefer-standby", func(*pgxpool.Config) {})
	takeOverLost(t, d, hold(t, d.WorkerURL), a.ExecutorID())
	conn, err := pgx.ConnectConfig(t.Context(), pool.Config().ConnConfig)
	if err == nil {
		defer func() { _ = conn.Close(context.Background()) }()
		err = conn.PgConn().Exec(t.Context(), aNote).Close()
	}
	require.ErrorContains(t, err, "KF002")
}

// A restore into the same database leaves the registry without the executor.
func TestSessionFence_RevokingAnUnregisteredExecutorEndsItsSessions(t *testing.T) {
	t.Parallel()
	d := adoptedWithNotes(t)
	lost, operator := hold(t, d.WorkerURL), hold(t, d.OwnerURL)
	session := lost.Session(t, d.WorkerURL)
	journaltest.Insert(t, d.Connect(t, d.OwnerURL), journaltest.Pending("order", lost.ExecutorID, fixture.Application, fixture.Version))
	d.Exec(t, d.OwnerURL, `delete from workflow_coordination.executor where executor_id = $1`, lost.ExecutorID)
	revoked, err := inspect.Revoke(t.Context(), operator.Control, lost.ExecutorID, true)
	require.NoError(t, err)
	require.Equal(t, 1, revoked.Reenqueued)
	require.Error(t, writeNote(t.Context(), session))
}

// The row stands for a session from before a clean restart of the server, whose process ID another client has now.
func TestSessionFence_AClientOfASecondLoginWithAReusedProcessIDIsLeftAlone(t *testing.T) {
	t.Parallel()
	d := adoptedWithNotes(t)
	d.Exec(t, d.AdminURL, `grant pg_signal_backend to `+d.Owner.Name)
	peer, lost, client := hold(t, d.WorkerURL), hold(t, d.WorkerURL), d.Connect(t, d.APIURL)
	d.Exec(t, d.AdminURL, `insert into workflow_coordination.session
		select $1, pid, usesysid, pg_postmaster_start_time() - interval '1 min', false from pg_stat_activity where pid = $2`, lost.ExecutorID, client.PgConn().PID())
	takeOverLost(t, d, peer, lost.ExecutorID)
	require.NoError(t, writeNote(t.Context(), client))
}
