//go:build nightly

package main

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination/lease"
	"github.com/kesita/platform/coordination/timing"
	"github.com/kesita/platform/internal/supervise"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/nemesis/checker"
)

const registerSQL = `select workflow_coordination.register_executor($1, $2, $3, $4, $5, 'straggler', 'straggler')`

// connected runs body on a connection of its own.
func connected(ctx context.Context, config *pgx.ConnConfig, body func(*pgx.Conn) error) error {
	conn, err := pgx.ConnectConfig(ctx, config)
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close(context.WithoutCancel(ctx)) }()
	return body(conn)
}

// broken is a site without workers, and what strikes it.
func broken(t *testing.T, o options) *striker {
	t.Helper()
	history, err := record(filepath.Join(t.TempDir(), "history"))
	require.NoError(t, err)
	d, err := mount(o)
	require.NoError(t, err)
	t.Cleanup(d.release)
	s, err := newSite(t.Context(), d.path(), o.Adopted)
	require.NoError(t, err)
	t.Cleanup(func() {
		s.close(t.Context())
		require.NoError(t, history.close())
	})
	return &striker{o: o, s: s, history: history, disk: d, struck: map[string]int{}}
}

// A promotion keeps what it must, and the nemesis reaches the new primary.
func TestAPromotedStandbyIsTheServer(t *testing.T) {
	t.Parallel()
	o := small()
	k := broken(t, o)
	port := k.s.server.Port()
	for _, synchronous := range []bool{true, false} {
		_, err := k.s.pool.Exec(t.Context(), `insert into load.settled (workflow_id, times) values ($1, 1)`, time.Now().String())
		require.NoError(t, err)
		hits, err := k.promote(synchronous)(t.Context(), strike{Kind: switchSync}, nil)
		require.NoError(t, err)
		require.Equal(t, 1, hits)
		require.NotEqual(t, port, k.s.server.Port())
		port = k.s.server.Port()
		var rows, commits int
		require.NoError(t, k.s.ask(t.Context(), &rows, `select count(*) from load.settled`))
		require.Positive(t, rows)
		require.NoError(t, k.s.ask(t.Context(), &commits, `select count(*) from pg_settings where name = 'track_commit_timestamp' and setting = 'on'`))
		require.Equal(t, 1, commits)
	}
	require.Equal(t, 2, k.history.counts[checker.Promoted])
}

// A promotion may lose commits that a worker still remembers: it goes on behind steps whose effects and checkpoints are
// gone, and the workflow succeeds without them. So no lease is valid until its executor has rejoined. One of an earlier
// release cannot do that; a fresh executor may write.
func TestAPromotionSuspendsEveryLease(t *testing.T) {
	t.Parallel()
	k := broken(t, small())
	as := func(id uuid.UUID, sql string, args ...any) error {
		config, err := pgx.ParseConfig(k.s.url(k.s.front, k.s.logins.Worker))
		require.NoError(t, err)
		lease.Identity{ExecutorID: id, Timing: timing.Production()}.Apply(config)
		return connected(t.Context(), config, func(conn *pgx.Conn) error {
			_, err := conn.Exec(t.Context(), sql, args...)
			return err
		})
	}
	register := func() uuid.UUID {
		id := uuid.New()
		require.NoError(t, as(id, registerSQL, id, application, versionOf(0), 600_000, 60_000))
		require.NoError(t, as(id, runSQL, "a", 0, id.String()))
		return id
	}
	before, rejoining := register(), register()
	_, err := k.s.pool.Exec(t.Context(), `update workflow_coordination.executor set rejoins = true where executor_id = $1`, rejoining)
	require.NoError(t, err)
	_, err = k.promote(false)(t.Context(), strike{Kind: switchAsync}, nil)
	require.NoError(t, err)
	for id, code := range map[uuid.UUID]string{before: "KF002", rejoining: "KF010"} {
		for _, refused := range []error{as(id, runSQL, "a", 1, id.String()), as(id, `select workflow_coordination.check_lease($1)`, id)} {
			var pg *pgconn.PgError
			require.ErrorAs(t, refused, &pg, "a lease outlived a promotion")
			require.Equal(t, code, pg.Code)
		}
		require.NoError(t, as(id, `select workflow_coordination.rejoin_executor($1, null)`, id))
	}
	require.NoError(t, as(rejoining, runSQL, "a", 1, rejoining.String()))
	require.ErrorContains(t, as(before, runSQL, "a", 1, before.String()), "KF002")
	const expires = `select (extract(epoch from expires_at) * 1000)::bigint from workflow_coordination.executor where executor_id = $1`
	var was, is int64
	require.NoError(t, k.s.ask(t.Context(), &was, expires, before))
	require.NoError(t, as(before, renewSQL, before))
	require.NoError(t, k.s.ask(t.Context(), &is, expires, before))
	require.Equal(t, was, is, "not renewed")
	register()
}

// An adopted database has no guards, so only the admission of its sessions keeps a write from passing the check of the runs.
func TestNoSessionWritesToAPromotedStandbyBeforeTheCheck(t *testing.T) {
	t.Parallel()
	o := small()
	o.Adopted, o.Timing = true, 1
	k, id := broken(t, o), uuid.New()
	pool, err := (&straggler{url: k.s.url(k.s.front, k.s.logins.Owner), o: o}).open(t.Context(), id)
	require.NoError(t, err)
	defer pool.Close()
	var passes atomic.Bool
	config := leaseConfig(lease.Owner{ExecutorID: id, Application: application, Version: versionOf(0)}, o.profile(), pool)
	config.Patient, config.Check = true, func(context.Context, pgx.Tx, lease.Change) error {
		if !passes.Load() {
			return errors.New("the runs have not been checked yet")
		}
		return nil
	}
	held, err := lease.Acquire(t.Context(), config)
	require.NoError(t, err)
	defer held.Abandon(t.Context())
	write := func() error {
		_, err := pool.Exec(t.Context(), runSQL, "a", 0, id.String())
		return err
	}
	require.NoError(t, write())

	_, err = k.promote(false)(t.Context(), strike{Kind: switchAsync}, nil)
	require.NoError(t, err)
	pool.Reset()
	require.ErrorContains(t, write(), "KF010", "a session wrote before the check")

	passes.Store(true)
	require.NoError(t, held.RunOnce(t.Context()))
	require.NoError(t, write())
}

// A server whose disk was full answers again when there is room.
func TestAFullDiskIsSurvived(t *testing.T) {
	t.Parallel()
	o := small()
	o.Disk = 300
	k := broken(t, o)
	if k.disk == nil {
		require.NotZero(t, os.Geteuid(), "root can make a file system")
		return // for others the nemesis says so and leaves the disk alone
	}
	go func() {
		for t.Context().Err() == nil { // writes meet the full disk
			_, _ = k.s.pool.Exec(t.Context(), `insert into load.settled (workflow_id, times) select gen_random_uuid(), n from generate_series(1, 2000) n`)
			_ = pause(t.Context(), retry)
		}
	}()
	hits, err := k.fill(t.Context(), strike{Kind: fill, Length: time.Second}, nil)
	require.NoError(t, err)
	require.Equal(t, 1, hits)
	var one int
	require.NoError(t, k.s.ask(t.Context(), &one, `select 1`))
}

// A history proves something when what it tells of has happened, and when nothing is missing in it.
func TestAHistoryTellsWhatHappened(t *testing.T) {
	t.Parallel()
	k := broken(t, small())
	k.history.note(checker.Event{Kind: checker.Run, Header: k.o.header()})
	t.Run("OnlyAnOpenTransactionIsFrozenIn", func(t *testing.T) { onlyOpenIsFrozen(t, k) })
	t.Run("AWriteWithoutIdentityIsHeldToTheFence", func(t *testing.T) { anonymousIsSeen(t, k) })
}

// onlyOpenIsFrozen: the server ends a worker's transactions while the worker stands still, and no freeze counts. One that stays
// open is frozen in, and the fault begins no sooner than the transaction.
func onlyOpenIsFrozen(t *testing.T, k *striker) {
	worker := &replica{executor: "x", process: supervise.Process{
		Program: "sleep", Args: []string{"600"}, Log: os.DevNull, Ended: func(err error) { t.Errorf("sleep ended: %v", err) },
	}}
	worker.process.Start()
	defer worker.dismiss()
	harness.Await(t, "the process runs", func() bool { return worker.signal(syscall.SIGCONT) })
	k.crew = crew{worker}
	for limit, want := range map[string]int{"0": 1, "1ms": 0} {
		clear(k.struck)
		config, err := pgx.ParseConfig(k.s.through(k.s.front, k.s.server.AdminURL("load")))
		require.NoError(t, err)
		config.RuntimeParams["application_name"] = "kesita:x"
		config.RuntimeParams["idle_in_transaction_session_timeout"] = limit
		ctx, enough := context.WithCancel(t.Context())
		var writer sync.WaitGroup
		var opened time.Time
		writer.Go(func() {
			_ = pause(ctx, 4*retry) // it is searched for meanwhile
			opened = time.Now()
			for ctx.Err() == nil {
				_ = connected(ctx, config, func(conn *pgx.Conn) error {
					if _, err := conn.Exec(ctx, `begin; insert into load.run (workflow_id, step, executor) values ('x', 0, 'x')`); err != nil {
						return err
					}
					_, err := conn.WaitForNotification(ctx) // until the server ends the session
					return err
				})
			}
		})
		_, err = k.freezeInside(t.Context(), strike{Kind: freezeInside, Length: time.Millisecond}, nil)
		enough()
		writer.Wait()
		require.NoError(t, err)
		require.Equal(t, want, k.struck[freezeInside], limit)
		if want > 0 {
			require.NoError(t, k.history.out.Flush())
			text, err := os.Open(k.history.file.Name())
			require.NoError(t, err)
			events, err := checker.Read(text)
			require.NoError(t, errors.Join(err, text.Close()))
			require.GreaterOrEqual(t, events[len(events)-1].At, opened.UnixMicro())
		}
	}
}

// anonymousIsSeen: the guard refuses such a write; without the guard the checker must tell.
func anonymousIsSeen(t *testing.T, k *striker) {
	_, err := k.s.pool.Exec(t.Context(), `alter table load.run disable trigger workflow_lease_guard`)
	require.NoError(t, err)
	config, err := pgx.ParseConfig(k.s.url(k.s.front, k.s.logins.Worker))
	require.NoError(t, err)
	require.NoError(t, connected(t.Context(), config, func(conn *pgx.Conn) error {
		_, err := conn.Exec(t.Context(), runSQL, "a", 0, "nobody")
		return err
	}))
	_, err = k.s.pool.Exec(t.Context(), settleSQL, "a")
	require.NoError(t, err)
	require.NoError(t, k.history.dump(t.Context(), k.s))
	require.NoError(t, k.history.out.Flush())
	report, err := judge(k.history.file.Name())
	require.NoError(t, err)
	require.True(t, brokenRules(report)[checker.RuleExpiry], "written without a lease")
	text, err := os.ReadFile(k.history.file.Name())
	require.NoError(t, err)
	require.Contains(t, string(text), `"table":"settled","key":"a"`)
}
