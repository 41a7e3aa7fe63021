package coordination_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/dbos-inc/dbos-transact-golang/dbos"
	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/coordination/inspect"
	"github.com/kesita/platform/coordination/timing"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
	"github.com/kesita/platform/test/harness/journaltest"
	"github.com/kesita/platform/test/harness/pooler"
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

func configuredPool(t *testing.T, a *plainApp, url string, change func(*pgxpool.Config)) *pgxpool.Pool {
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

func TestSessionFenceGap_TheJournalPoolOfOpenDoesNotWriteAfterAPromotion(t *testing.T) {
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
	t.Log("the write returned:", dbos.DeleteWorkflows(limited, []string{"order"}))
	require.Equal(t, "1", o.Text(t, `select count(*) from dbos.workflow_status where workflow_uuid = 'order'`))
}

func TestSessionFenceGap_APooledSessionThatRenamesItselfIsEnded(t *testing.T) {
	t.Parallel()
	for _, cleanUp := range []string{`discard all`, `select pg_advisory_unlock_all()`} {
		t.Run(cleanUp, func(t *testing.T) {
			t.Parallel()
			d := adoptedWithNotes(t)
			peer, lost, o := hold(t, d.WorkerURL), hold(t, d.WorkerURL), harness.Watch(t, d)
			conn, goOn := lost.Session(t, pooler.Start(t, d.WorkerURL, "session", "")), delayNotes(t, d)
			_, err := conn.Exec(t.Context(), cleanUp)
			require.NoError(t, err)
			var writing sync.WaitGroup
			writing.Go(func() { _, _ = conn.Exec(t.Context(), `set local application_name = 'invoicing'; `+aDelayedNote) })
			o.Await(t, "1", awaitsLock)
			takeOverLost(t, d, peer, lost.ExecutorID)
			goOn()
			writing.Wait()
			require.Equal(t, "0", o.Text(t, countNotes))
		})
	}
}

// The step's login gets no further connection, so its statement is neither cancelled nor terminated.
func TestSessionFenceGap_AStatementOfAStoppedWorkerDoesNotCommitAfterItsSuccessor(t *testing.T) {
	t.Parallel()
	d := adoptedWithNotes(t)
	a, o, goOn := openPlain(t, sdkConfig(d)), harness.Watch(t, d), delayNotes(t, d)
	var unreachable atomic.Bool
	pool := configuredPool(t, a, d.APIURL, func(config *pgxpool.Config) {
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
	t.Log("lease:", o.Lease(t, a.id()), "handovers:", o.Text(t, `select count(*) from workflow_coordination.handover`))

	b := openPlain(t, sdkConfig(d))
	b.launch(t, order(func(ctx context.Context) error { return writeNote(ctx, b.pool) }))
	d.Exec(t, d.AdminURL, `grant pg_signal_backend to `+d.Owner.Name)
	o.AwaitStatus(t, "SUCCESS", "one")
	require.Equal(t, "1", o.Text(t, countNotes))
	goOn()
	require.Equal(t, "1", o.Text(t, countNotes))
}

func TestSessionFenceGap_AHookOfARevokedWorkerCannotWrite(t *testing.T) {
	t.Parallel()
	d := adoptedWithNotes(t)
	a, o := openPlain(t, sdkConfig(d)), harness.Watch(t, d)
	pool := configuredPool(t, a, d.WorkerURL, func(config *pgxpool.Config) {
		config.ConnConfig.ValidateConnect = func(ctx context.Context, conn *pgconn.PgConn) error { return conn.Exec(ctx, aNote).Close() }
	})
	takeOverLost(t, d, hold(t, d.WorkerURL), a.ExecutorID())
	before := o.Text(t, countNotes)
	require.ErrorContains(t, pool.Ping(t.Context()), "KF002")
	require.Equal(t, before, o.Text(t, countNotes))
}

// pgconn keeps a connection whose ValidateConnect says that its server is not the preferred one.
func TestSessionFenceGap_PreferStandbyOnAPrimaryIsAdmitted(t *testing.T) {
	t.Parallel()
	d := adoptedWithNotes(t)
	a := openPlain(t, sdkConfig(d))
	pool := configuredPool(t, a, d.WorkerURL+"&target_session_attrs=prefer-standby", func(*pgxpool.Config) {})
	takeOverLost(t, d, hold(t, d.WorkerURL), a.ExecutorID())
	conn, err := pgx.ConnectConfig(t.Context(), pool.Config().ConnConfig)
	if err == nil {
		defer func() { _ = conn.Close(context.Background()) }()
		err = conn.PgConn().Exec(t.Context(), aNote).Close()
	}
	require.ErrorContains(t, err, "KF002")
}

// A restore into the same database leaves the registry without the executor.
func TestSessionFenceGap_RevokingAnUnregisteredExecutorEndsItsSessions(t *testing.T) {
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
func TestSessionFenceGap_AClientOfASecondLoginWithAReusedProcessIDIsLeftAlone(t *testing.T) {
	t.Parallel()
	d := adoptedWithNotes(t)
	d.Exec(t, d.AdminURL, `grant pg_signal_backend to `+d.Owner.Name)
	peer, lost, client := hold(t, d.WorkerURL), hold(t, d.WorkerURL), d.Connect(t, d.APIURL)
	d.Exec(t, d.AdminURL, `insert into workflow_coordination.session
		select $1, pid, usesysid, pg_postmaster_start_time() - interval '1 min', false from pg_stat_activity where pid = $2`, lost.ExecutorID, client.PgConn().PID())
	takeOverLost(t, d, peer, lost.ExecutorID)
	require.NoError(t, writeNote(t.Context(), client))
}

func TestSessionFenceGap_APreparedTransactionOfAnotherLoginDelaysNoTakeover(t *testing.T) {
	t.Parallel()
	d := fixture.UnmigratedOn(t, started(t, func() (*postgres.Server, error) {
		return postgres.Start(t.Context(), postgres.Options{Settings: map[string]string{"max_prepared_transactions": "2"}})
	}))
	adopt(t, d)
	peer, lost, other := hold(t, d.WorkerURL), hold(t, d.WorkerURL), d.Connect(t, d.AdminURL)
	_, err := other.Exec(t.Context(), `begin; prepare transaction 'unrelated'`)
	require.NoError(t, err)
	defer func() { _, _ = other.Exec(context.Background(), `rollback prepared 'unrelated'`) }()
	d.Expire(t, lost.ExecutorID)
	var outcome string
	for range 10 {
		outcome = tryTakeover(t, peer, lost.ExecutorID)
	}
	require.Equal(t, "recovered", outcome)
}

// The workflows of another version are at the front of the queue, as during a deployment.
func BenchmarkLimitedQueue_BehindABacklog(b *testing.B) {
	d := fixture.Copy(b)
	o := harness.Watch(b, d)
	d.Exec(b, d.AdminURL, fmt.Sprintf(`set session_replication_role = replica;
		insert into dbos.workflow_status (workflow_uuid, status, name, queue_name, application_name, application_version, created_at, updated_at, priority)
		select 'old-' || n, 'ENQUEUED', 'order', 'letters', '%s', 'old', n, n, 0 from generate_series(1, 30000) n; analyze dbos.workflow_status`, fixture.Application))
	sdk, err := coordination.NewContext(context.Background(), sdkConfig(d), func(c *coordination.Config) { c.Environ = []string{noDrain} })
	require.NoError(b, err)
	defer func() { _ = dbos.Shutdown(sdk, time.Minute) }()
	queue, err := dbos.RegisterQueue(sdk, "letters", dbos.WithGlobalConcurrency(1))
	require.NoError(b, err)
	order := func(dbos.Context, string) (string, error) { return "", nil }
	dbos.RegisterWorkflow(sdk, order, dbos.WithWorkflowName("order"))
	require.NoError(b, dbos.Launch(sdk))
	for b.Loop() {
		var last dbos.WorkflowHandle[string]
		for range 40 {
			last, err = dbos.RunWorkflow(sdk, order, "", dbos.WithQueue(queue), dbos.WithWorkflowID("new-"+uuid.NewString()))
			require.NoError(b, err)
		}
		_, err = last.GetResult()
		require.NoError(b, err)
	}
	b.Log("median ms between claims:", o.Text(b, `select percentile_disc(0.5) within group (order by gap) from (
		select started_at_epoch_ms - lag(started_at_epoch_ms) over (order by started_at_epoch_ms) gap from dbos.workflow_status where workflow_uuid like 'new-%') g`))
}
