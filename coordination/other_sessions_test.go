//go:build integration

package coordination_test

import (
	"context"
	"testing"

	"github.com/dbos-inc/dbos-transact-golang/dbos"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/coordination/lease"
	"github.com/kesita/platform/coordination/timing"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
	"github.com/kesita/platform/test/harness/journaltest"
	"github.com/kesita/platform/test/harness/pooler"
)

const sessionExists = `select count(*) from pg_stat_activity where pid = $1`

func serverPID(ctx context.Context, db lease.Connection) (pid int32, err error) {
	err = db.QueryRow(ctx, `select pg_backend_pid()`).Scan(&pid)
	return pid, err
}

func TestTakeover_EndsAFrozenTransactionOfAnotherLoginBehindAPooler(t *testing.T) {
	t.Parallel()
	d := adoptedWithNotes(t)
	o, second := harness.Watch(t, d), pooler.Start(t, d.APIURL, "session", "")
	lost := hold(t, d.WorkerURL).ExecutorID
	journaltest.Insert(t, d.Connect(t, d.OwnerURL), journaltest.Pending("one", lost, fixture.Application, fixture.Version))
	frozen := acquire(t, ordinaryPool(t, second, func(config *pgxpool.Config) {
		require.NoError(t, lease.Identity{ExecutorID: lost, Timing: timing.Production(), Pooled: true}.Fence(config.ConnConfig.Copy(), config))
	}), `begin;`+aNote)
	d.Expire(t, lost)

	c := sdkConfig(d)
	c.DatabaseURL = pooler.Start(t, d.WorkerURL, "session", "")
	peer := openPlain(t, c, coordination.WithTiming(hurried()))
	pool, err := coordination.NewPool(peer.sdk, second)
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	peer.launch(t, peer.held(nil))
	o.Await(t, "true", `select exists (select from workflow_coordination.takeover where workflow_id = 'one')`)
	_, err = frozen.Exec(t.Context(), `commit`)
	require.Error(t, err)
	require.Equal(t, "0", o.Text(t, `select count(*) from note`))
}

// handOverDuring runs use in a step, and returns when a peer has finished the workflow while that step was still open.
func handOverDuring(t *testing.T, d *fixture.Database, a *plainApp, use func(context.Context) error) {
	t.Helper()
	paused, resume := make(chan struct{}), make(chan struct{})
	t.Cleanup(func() { close(resume) })
	var err error
	resumeOnPeer(t, d, a, true, paused, func(ctx dbos.Context, _ string) (string, error) {
		return "", a.step(ctx, "reserve", func(step context.Context) error {
			err = use(step)
			close(paused)
			<-resume
			return nil
		})
	})
	require.NoError(t, err)
}

func TestHandover_EndsARenamedSessionOfAnotherLoginThatHasNotWritten(t *testing.T) {
	t.Parallel()
	d := adoptedWithNotes(t)
	a := openPlain(t, sdkConfig(d))
	pool, err := coordination.NewPool(a.sdk, d.APIURL)
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	conn := acquire(t, pool, `set application_name = 'reports'`)
	pid, err := serverPID(t.Context(), conn)
	require.NoError(t, err)
	handOverDuring(t, d, a, func(step context.Context) error { _, err := conn.Exec(step, `begin`); return err })
	require.Equal(t, "0", harness.Watch(t, d).Text(t, sessionExists, pid))
}

func TestHandover_BehindAPoolerEndsOnlyTheSessionsThatTheRunStillHas(t *testing.T) {
	t.Parallel()
	d := adoptedWithNotes(t)
	o, c := harness.Watch(t, d), sdkConfig(d)
	a := openPlain(t, c)
	through := pooler.Start(t, d.WorkerURL, "session", "")
	pool, err := coordination.NewPool(a.sdk, through)
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	kept := acquire(t, pool, `select`)
	var own, left int32
	handOverDuring(t, d, a, func(step context.Context) error {
		if _, err := kept.Exec(step, `begin;`+aNote); err != nil {
			return err
		}
		own, _ = serverPID(step, kept)
		conn, err := pool.Acquire(step)
		if err != nil {
			return err
		}
		defer conn.Release()
		if err := conn.QueryRow(step, `select pg_backend_pid()`).Scan(&left); err != nil {
			return err
		}
		_, _ = conn.Exec(step, `begin`)
		_ = conn.Conn().PgConn().Exec(step, `commit`).Close()
		_ = conn.Conn().Close(step)
		for { // until the pooler has given that server session to a stranger
			stranger, err := pgx.Connect(step, through)
			if err != nil {
				return err
			}
			t.Cleanup(func() { _ = stranger.Close(context.Background()) })
			if pid, err := serverPID(step, stranger); err != nil || pid == left {
				return err
			}
		}
	})
	require.Equal(t, "0", o.Text(t, sessionExists, own))
	require.Equal(t, "1", o.Text(t, sessionExists, left), "the stranger's session")
}
