//go:build integration

package coordination_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/dbos-inc/dbos-transact-golang/dbos"
	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/coordination/inspect"
	"github.com/kesita/platform/coordination/internal/admission"
	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/coordination/lease"
	"github.com/kesita/platform/coordination/pgerr"
	"github.com/kesita/platform/coordination/timing"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
	"github.com/kesita/platform/test/harness/journaltest"
	"github.com/kesita/platform/test/harness/pooler"
	"github.com/kesita/platform/test/harness/postgres"
)

func hold(t *testing.T, url string) fixture.Holder {
	t.Helper()
	return fixture.Hold(t, url, fixture.Application, fixture.Version)
}

// tryTakeover makes one attempt, with the rights of the schema's owner only.
func tryTakeover(t *testing.T, peer fixture.Holder, lost uuid.UUID) (outcome string) {
	t.Helper()
	r, err := journal.Open(peer.Control, peer.ExecutorID).Recover(t.Context(), lost)
	require.NoError(t, err)
	return r.Outcome
}

// takeOverLost expires a lease, and returns when it is revoked.
func takeOverLost(t *testing.T, d *fixture.Database, peer fixture.Holder, lost uuid.UUID) {
	t.Helper()
	d.Expire(t, lost)
	harness.Await(t, "the takeover", func() bool { return tryTakeover(t, peer, lost) == "recovered" })
}

// writeWildly writes until ctx ends. It ignores every error, opens new connections, and removes what marks its sessions.
func writeWildly(ctx context.Context, pool *pgxpool.Pool, dice *rand.Rand) {
	tricks := []string{`select`, `select pg_advisory_unlock_all()`, `discard all`, `set application_name = 'other'`, `begin`, `commit`}
	for ctx.Err() == nil {
		conn, err := pool.Acquire(ctx)
		if err != nil {
			continue
		}
		for err == nil && dice.IntN(20) > 0 {
			if _, err = conn.Exec(ctx, tricks[dice.IntN(len(tricks))]); err == nil {
				_, err = conn.Exec(ctx, `insert into note select from pg_sleep(0.002)`)
			}
		}
		_ = conn.Conn().Close(ctx)
		conn.Release()
	}
}

func TestSessionFence_NoWriteFollowsARevocation(t *testing.T) {
	t.Parallel()
	for name, route := range map[string]func(t *testing.T, d *fixture.Database) string{
		"Direct":      func(_ *testing.T, d *fixture.Database) string { return d.WorkerURL },
		"TLS":         func(_ *testing.T, d *fixture.Database) string { return postgres.OverTLS(d.WorkerURL) },
		"Pooler":      func(t *testing.T, d *fixture.Database) string { return pooler.Start(t, d.WorkerURL, "session", "") },
		"SecondLogin": func(_ *testing.T, d *fixture.Database) string { return d.APIURL },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := adoptedWithNotes(t)
			url, peer, o := route(t, d), hold(t, d.WorkerURL), harness.Watch(t, d)
			unfenced, err := pgxpool.ParseConfig(url)
			require.NoError(t, err)
			var logins lease.Logins
			logins.Add(peer.Identity, unfenced)
			const notes, writers = `select count(*) from note`, 3
			for round := range uint64(4) {
				lost, before := hold(t, d.WorkerURL), o.Text(t, notes)
				pool := lost.Pool(t, url)
				ctx, stop := context.WithCancel(t.Context())
				var all sync.WaitGroup
				for i := range uint64(writers) {
					all.Go(func() { writeWildly(ctx, pool, rand.New(rand.NewPCG(round, i))) })
				}
				o.Await(t, "true", `select count(*) > $1::text::integer + 10 from note`, before)
				d.Expire(t, lost.ExecutorID)
				harness.Await(t, "the takeover", func() bool {
					if tryTakeover(t, peer, lost.ExecutorID) == "recovered" {
						return true
					}
					_, err := logins.EndSessions(t.Context(), peer.Control, lost.ExecutorID)
					require.NoError(t, err)
					return false
				})
				atRevocation := o.Text(t, notes)
				harness.Await(t, "a new connection is refused", func() bool { return pgerr.Of(writeNote(t.Context(), pool)) == pgerr.Fenced })
				stop()
				all.Wait()
				require.Equal(t, atRevocation, o.Text(t, notes))
			}
		})
	}
}

func TestSessionFence_CoversWhatIsCreatedLaterAndCostsAWriteNothing(t *testing.T) {
	t.Parallel()
	d := adoptedWithNotes(t)
	peer, lost, o := hold(t, d.WorkerURL), hold(t, d.WorkerURL), harness.Watch(t, d)
	pool := lost.Pool(t, d.WorkerURL)
	_, err := pool.Exec(t.Context(), `create schema later; create sequence later.number; create table later.log ()`)
	require.NoError(t, err)
	require.Equal(t, "0", o.Text(t, `select count(*) from pg_trigger where tgname like 'workflow\_%guard'`))
	require.NoError(t, pgx.BeginFunc(t.Context(), pool, func(tx pgx.Tx) error {
		var hasID bool
		_, err := tx.Exec(t.Context(), `delete from note where false`)
		require.NoError(t, err)
		require.NoError(t, tx.QueryRow(t.Context(), `select pg_current_xact_id_if_assigned() is not null`).Scan(&hasID))
		require.False(t, hasID, "a write of no row has locked something")
		return nil
	}))

	takeOverLost(t, d, peer, lost.ExecutorID)
	for _, write := range []string{`insert into later.log default values`, `select nextval('later.number')`, `delete from dbos.queues`, `create table later.more ()`} {
		harness.Await(t, write, func() bool {
			_, err := pool.Exec(t.Context(), write)
			require.Error(t, err)
			return strings.Contains(err.Error(), "KF002") // the old connections are closed
		})
	}
}

func TestSessionFence_AdmitsASessionWhateverItsDefaults(t *testing.T) {
	t.Parallel()
	d := adoptedWithNotes(t)
	d.Exec(t, d.AdminURL, fmt.Sprintf(`create role %[1]s_clerk; grant %[1]s_clerk to %[1]s`, d.Owner.Name))
	peer, lost := hold(t, d.WorkerURL), hold(t, d.WorkerURL)
	var open []*pgxpool.Conn
	for _, setting := range []string{"default_transaction_isolation=serializable", "default_transaction_read_only=on", "role=" + d.Owner.Name + "_clerk", "DateStyle=German"} {
		conn := lost.Session(t, d.WorkerURL+"&"+setting)
		_, err := conn.Exec(t.Context(), `begin read write; set application_name = 'other'; select pg_advisory_unlock_all();`+aNote)
		require.NoError(t, err, setting)
		open = append(open, conn)
	}
	takeOverLost(t, d, peer, lost.ExecutorID)
	for _, conn := range open {
		_, err := conn.Exec(t.Context(), `commit`)
		require.Error(t, err)
	}
	require.Equal(t, "0", harness.Watch(t, d).Text(t, `select count(*) from note`))
}

func TestSessionFence_EndsNoSessionThatIsNoLongerTheExecutors(t *testing.T) {
	t.Parallel()
	d := adoptedWithNotes(t)
	peer, lost, o := hold(t, d.WorkerURL), hold(t, d.WorkerURL), harness.Watch(t, d)
	samePID := d.Connect(t, d.WorkerURL)
	d.Exec(t, d.OwnerURL, `insert into workflow_coordination.session
		select $1, pid, usesysid, backend_start - interval '1 ms', false from pg_stat_activity where pid = $2`, lost.ExecutorID, samePID.PgConn().PID())

	url := pooler.Start(t, d.WorkerURL, "session", "")
	left := lost.Session(t, url)
	var pid, nextPID int
	require.NoError(t, left.QueryRow(t.Context(), `select pg_backend_pid()`).Scan(&pid))
	require.NoError(t, left.Conn().Close(t.Context()))
	o.Await(t, "DISCARD ALL", `select query from pg_stat_activity where pid = $1 and state = 'idle'`, pid)
	var nextClient *pgx.Conn
	for nextPID != pid { // each attempt keeps another of the pooler's sessions
		nextClient = d.Connect(t, url)
		require.NoError(t, nextClient.QueryRow(t.Context(), `select pg_backend_pid()`).Scan(&nextPID))
	}

	takeOverLost(t, d, peer, lost.ExecutorID)
	require.NoError(t, writeNote(t.Context(), samePID))
	require.NoError(t, writeNote(t.Context(), nextClient))
}

func TestSessionFence_ForgetsTheSessionsThatHaveClosed(t *testing.T) {
	t.Parallel()
	d := adoptedWithNotes(t)
	h, o := hold(t, d.WorkerURL), harness.Watch(t, d)
	closed := h.Session(t, d.WorkerURL).Conn()
	pid := closed.PgConn().PID()
	const recorded = `select count(*) from workflow_coordination.session where pid = $1`
	require.Equal(t, "1", o.Text(t, recorded, pid))
	require.NoError(t, closed.Close(t.Context()))
	o.Await(t, "0", `select count(*) from pg_stat_activity where pid = $1`, pid)
	h.Session(t, d.WorkerURL)
	require.Equal(t, "0", o.Text(t, recorded, pid))
}

// A server process that is stopped stands for one that takes long to end.
func TestSessionFence_ATakeoverWaitsUntilTheSessionsAreGoneAndDelaysNoOther(t *testing.T) {
	t.Parallel()
	d := fixture.UnmigratedOn(t, started(t, func() (*postgres.Server, error) { return postgres.Start(t.Context(), postgres.Options{}) }))
	adopt(t, d)
	slow, other, o := hold(t, d.WorkerURL), hold(t, d.WorkerURL), harness.Watch(t, d)
	pid := int(slow.Session(t, d.WorkerURL).Conn().PgConn().PID())
	require.NoError(t, syscall.Kill(pid, syscall.SIGSTOP))
	resume := sync.OnceFunc(func() { require.NoError(t, syscall.Kill(pid, syscall.SIGCONT)) })
	defer resume()
	d.Expire(t, slow.ExecutorID)
	d.Expire(t, other.ExecutorID)
	require.Equal(t, "connected", tryTakeover(t, hold(t, d.WorkerURL), slow.ExecutorID))

	peer := openPlain(t, sdkConfig(d), coordination.WithTiming(fixture.ShortPolls()))
	peer.launch(t, peer.held(nil))
	const state = `select state from workflow_coordination.executor where executor_id = $1`
	o.Await(t, "revoked", state, other.ExecutorID)
	require.Equal(t, "active", o.Text(t, state, slow.ExecutorID))
	resume()
	o.Await(t, "revoked", state, slow.ExecutorID)
}

func findingOf(t *testing.T, d *fixture.Database, check inspect.Check) inspect.Finding {
	t.Helper()
	report, err := inspect.Database(t.Context(), d.Connect(t, d.OwnerURL), inspect.Options{})
	require.NoError(t, err)
	for _, f := range report.Findings {
		if f.Check == check {
			return f
		}
	}
	return inspect.Finding{}
}

func TestSessionFence_ATakeoverWaitsForTheRightToEndASessionAndSaysSo(t *testing.T) {
	t.Parallel()
	d := adoptedWithNotes(t)
	lost, o := hold(t, d.WorkerURL), harness.Watch(t, d)
	session := lost.Session(t, d.APIURL)
	journaltest.Insert(t, d.Connect(t, d.OwnerURL), journaltest.Pending("order", lost.ExecutorID, fixture.Application, fixture.Version))
	d.Exec(t, d.OwnerURL, `update workflow_coordination.executor set expires_at = now() - interval '1 day'`)

	limits := fixture.ShortPolls()
	limits.Summary = limits.Scan
	peer := openPlain(t, sdkConfig(d), coordination.WithTiming(limits))
	peer.launch(t, peer.held(nil))
	harness.Await(t, "the signal of the alert", func() bool { return strings.Contains(peer.log.text(), `"reason":"needs_pg_signal_backend"`) })
	found := findingOf(t, d, inspect.UnendableSession)
	require.Equal(t, inspect.Error, found.Severity)
	require.Contains(t, found.Detail, d.API.Name+"; to end them, "+d.Owner.Name+" needs pg_signal_backend")
	require.Equal(t, "0", o.Text(t, `select count(*) from workflow_coordination.takeover`))

	d.Exec(t, d.AdminURL, `grant pg_signal_backend to `+d.Owner.Name)
	o.Await(t, "true", `select exists (select from workflow_coordination.takeover where workflow_id = 'order')`)
	require.Error(t, writeNote(t.Context(), session))
}

func TestSessionFence_APeerEndsTheSessionsOfItsOwnSecondLogin(t *testing.T) {
	t.Parallel()
	d := adoptedWithNotes(t)
	lost := hold(t, d.WorkerURL)
	session := lost.Session(t, d.APIURL)
	_, err := session.Exec(t.Context(), `set application_name = 'other'; select pg_advisory_unlock_all()`)
	require.NoError(t, err)
	d.Expire(t, lost.ExecutorID)

	peer := openPlain(t, sdkConfig(d), coordination.WithTiming(fixture.ShortPolls()))
	pool, err := coordination.NewPool(peer.sdk, d.APIURL)
	require.NoError(t, err)
	defer pool.Close()
	peer.launch(t, peer.held(nil))
	harness.Watch(t, d).Await(t, "revoked", `select state from workflow_coordination.executor where executor_id = $1`, lost.ExecutorID)
	require.Error(t, writeNote(t.Context(), session))
}

func TestSessionFence_AStartAndDoctorWarnOfALoginWhoseSessionsOnlyItCanEnd(t *testing.T) {
	t.Parallel()
	d := adoptedWithNotes(t)
	start := func() string {
		a := openPlain(t, sdkConfig(d))
		require.NotContains(t, a.log.text(), "cannot_end_sessions", "the owner can end its own sessions")
		pool, err := coordination.NewPool(a.sdk, d.APIURL)
		require.NoError(t, err)
		t.Cleanup(pool.Close)
		return a.log.text()
	}
	require.Regexp(t, `"reason":"cannot_end_sessions".*"login":"`+d.API.Name+`.*pg_signal_backend`, start())
	found := findingOf(t, d, inspect.UnendableSession)
	require.Equal(t, inspect.Warning, found.Severity)
	require.Equal(t, d.API.Name, found.Object)
	require.Contains(t, found.Remedy, "pg_signal_backend")

	d.Exec(t, d.AdminURL, `grant pg_signal_backend to `+d.Owner.Name)
	require.NotContains(t, start(), "cannot_end_sessions")
	require.Equal(t, inspect.OK, findingOf(t, d, inspect.UnendableSession).Severity)
}

func TestSessionFence_AProcessThatCouldNotEndItsSessionsSaysSoAtItsStart(t *testing.T) {
	t.Parallel()
	d := adoptedWithNotes(t)
	d.Exec(t, d.AdminURL, `revoke execute on function pg_terminate_backend from public`)
	require.Regexp(t, `"reason":"cannot_end_sessions".*"login":"`+d.Owner.Name, openPlain(t, sdkConfig(d)).log.text())
}

func TestSessionFence_ATakeoverWaitsForAPreparedTransaction(t *testing.T) {
	t.Parallel()
	d := fixture.UnmigratedOn(t, started(t, func() (*postgres.Server, error) {
		return postgres.Start(t.Context(), postgres.Options{Settings: map[string]string{"max_prepared_transactions": "2"}})
	}))
	adopt(t, d)
	d.Exec(t, d.OwnerURL, `create table note ()`)
	peer, lost := hold(t, d.WorkerURL), hold(t, d.WorkerURL)
	prepare := func(h fixture.Holder, name string) {
		_, err := h.Session(t, d.WorkerURL).Exec(t.Context(), `begin;`+aNote+`; prepare transaction '`+name+`'`)
		require.NoError(t, err)
		t.Cleanup(func() { _, _ = peer.Control.Exec(context.Background(), `rollback prepared '`+name+`'`) })
	}
	prepare(lost, "stale")
	d.Expire(t, lost.ExecutorID)
	harness.Await(t, "doctor names the transaction", func() bool {
		require.Equal(t, "connected", tryTakeover(t, peer, lost.ExecutorID))
		return strings.Contains(findingOf(t, d, inspect.ExpiredExecutor).Detail, "'stale'")
	})
	prepare(peer, "later")
	d.Exec(t, d.OwnerURL, `rollback prepared 'stale'`)
	require.Equal(t, "recovered", tryTakeover(t, peer, lost.ExecutorID))
}

func TestSessionFence_ASessionOnAStandbyReadsAndNeverWritesWithoutAnAdmission(t *testing.T) {
	t.Parallel()
	primary := started(t, func() (*postgres.Server, error) { return postgres.Start(t.Context(), postgres.Options{}) })
	d := fixture.UnmigratedOn(t, primary)
	adopt(t, d)
	d.Exec(t, d.OwnerURL, `create table note ()`)
	h := hold(t, d.WorkerURL)
	standby := started(t, func() (*postgres.Server, error) { return primary.Standby(t.Context(), "next", postgres.Options{}) })
	d.Follow(standby)
	idle, inTransaction, insistent := h.Session(t, d.OwnerURL), h.Session(t, d.OwnerURL), h.Session(t, d.OwnerURL)
	for _, read := range []string{`table note`, `reset all`, `begin`, `table note`} {
		_, err := inTransaction.Exec(t.Context(), read)
		require.NoError(t, err, read)
	}
	require.ErrorContains(t, writeNote(t.Context(), h.Session(t, d.OwnerURL)), "25006")

	require.NoError(t, standby.Promote(t.Context()))
	require.ErrorContains(t, writeNote(t.Context(), inTransaction), "KF010")
	_, err := insistent.Exec(t.Context(), `begin read write`)
	require.NoError(t, err)
	require.ErrorContains(t, writeNote(t.Context(), insistent), "KF010", "the lease was granted before the promotion")
	require.True(t, insistent.Conn().IsClosed(), "no pool may keep it")

	// This lease is never renewed, so the test moves it to the new server.
	d.Exec(t, d.OwnerURL, `update workflow_coordination.executor set timeline = workflow_coordination.timeline()`)
	server, err := admission.Identify(t.Context(), d.Connect(t, d.OwnerURL).PgConn())
	require.NoError(t, err)
	admission.Of(h.ExecutorID).AllowWritesTo(server)
	require.NoError(t, writeNote(t.Context(), idle))
	takeOverLost(t, d, hold(t, d.OwnerURL), h.ExecutorID)
	require.Error(t, writeNote(t.Context(), idle))
	require.Equal(t, "1", harness.Watch(t, d).Text(t, `select count(*) from note`))
}

// The application may still be answering requests.
func TestSessionFence_AfterACleanStopReadsAndOpenTransactionsGoOn(t *testing.T) {
	t.Parallel()
	d, ctx := adoptedWithNotes(t), t.Context()
	a := openPlain(t, sdkConfig(d))
	tx, err := a.pool.Begin(ctx)
	require.NoError(t, err)
	defer func() { _ = tx.Rollback(ctx) }()
	require.NoError(t, writeNote(ctx, tx))
	require.NoError(t, dbos.Shutdown(a.launch(t, a.held(nil)).sdk, timing.Production().Shutdown))
	require.NoError(t, tx.Commit(ctx))

	for _, connections := range []string{"old", "new"} {
		var notes int
		require.NoError(t, a.pool.QueryRow(ctx, `select count(*) from note`).Scan(&notes), connections)
		require.Equal(t, 1, notes)
		require.ErrorContains(t, writeNote(ctx, a.pool), "KF002", connections)
		err := pgx.BeginTxFunc(ctx, a.pool, pgx.TxOptions{AccessMode: pgx.ReadWrite}, func(tx pgx.Tx) error { return writeNote(ctx, tx) })
		require.ErrorContains(t, err, "KF002", connections)
		a.pool.Reset()
	}
}

func TestSessionFence_AStaleWorkerDoesNotMistakeItsClosedConnectionsForAnOutage(t *testing.T) {
	t.Parallel()
	d := adoptedWithNotes(t)
	a, inStep, goOn := openPlain(t, sdkConfig(d)), make(chan struct{}, 1), make(chan struct{})
	order := func(ctx dbos.Context, _ string) (string, error) {
		return dbos.RunAsStep(ctx, func(ctx context.Context) (string, error) {
			inStep <- struct{}{}
			<-goOn
			return "", writeNote(ctx, a.pool)
		})
	}
	a.launch(t, order).start(t, order, "one")
	<-inStep
	takeOverLost(t, d, hold(t, d.WorkerURL), a.ExecutorID())
	close(goOn)
	<-a.Verdict()
	require.Regexp(t, `"operation":"executor_watchdog".*"reason":"(lease_lost|fence_refused)"`, awaitLine(t, a, "executor_watchdog"))
	require.Equal(t, "0 0 ENQUEUED", harness.Watch(t, d).Text(t, `select (select count(*) from note) || ' ' ||
		(select count(*) from dbos.operation_outputs where workflow_uuid = 'one') || ' ' || status from dbos.workflow_status where workflow_uuid = 'one'`))
}

func awaitLine(t *testing.T, a *plainApp, part string) string {
	t.Helper()
	harness.Await(t, part, func() bool { return strings.Contains(a.log.text(), part) })
	return a.log.text()
}
