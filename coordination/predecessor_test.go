//go:build integration

package coordination_test

import (
	"context"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
	"github.com/kesita/platform/test/harness/postgres"
)

// killedUnseen returns an executor that has a lease of an hour, one pending workflow and no session. In phase 2 it may be taken over early.
func killedUnseen(t *testing.T, d *fixture.Database, workflowID string, phase int) string {
	t.Helper()
	id := d.Executor(t, time.Hour.Milliseconds()).String()
	harness.Submit(t, d, orders, "shop.order", workflowID)
	d.Exec(t, d.OwnerURL, `update workflow_coordination.executor set phase = $2 where executor_id = $1::uuid`, id, phase)
	d.Exec(t, d.OwnerURL, `update dbos.workflow_status set status = 'PENDING', executor_id = $1, recovery_attempts = 1, started_at_epoch_ms = 1
		where workflow_uuid = $2`, id, workflowID)
	d.Exec(t, d.AdminURL, `select pg_terminate_backend(pid, 60000) from pg_stat_activity where application_name = 'kesita:' || $1`, id)
	return id
}

func TestANewWorkerTakesOverAPredecessorThatNobodySawEnd(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	o := harness.Watch(t, d)
	killedUnseen(t, d, "one", 2)
	idle := d.Executor(t, time.Hour.Milliseconds()) // died while it started, and is no reason to wait
	d.Exec(t, d.AdminURL, `select pg_terminate_backend(pid, 60000) from pg_stat_activity where application_name = 'kesita:' || $1`, idle.String())
	r := launchEarly(t, o, config(d), single)
	o.AwaitStatus(t, "SUCCESS", "one")
	require.Equal(t, 1, r.log.count(event.Recovery, event.PeerVanished))
}

// A standby has been running since before its primary granted or renewed any lease, so its start
// time says nothing about who ended the sessions of a peer.
func TestAPeerFromBeforeAPromotionIsNoPredecessor(t *testing.T) {
	t.Parallel()
	primary := started(t, func() (*postgres.Server, error) { return postgres.Start(t.Context(), postgres.Options{}) })
	d := fixture.NewOn(t, primary)
	standby := started(t, func() (*postgres.Server, error) { return primary.Standby(t.Context(), "next", postgres.Options{}) })
	killedUnseen(t, d, "before", 2)
	promoted := *d
	promoted.Server = standby
	for _, url := range []*string{&promoted.AdminURL, &promoted.OwnerURL, &promoted.WorkerURL, &promoted.APIURL} {
		*url = strings.Replace(*url, address(primary), address(standby), 1)
	}
	harness.Watch(t, &promoted).AwaitStatus(t, "PENDING", "before")
	require.NoError(t, standby.Promote(t.Context()))
	after := killedUnseen(t, &promoted, "after", 2)

	newcomer := promoted.Executor(t, time.Hour.Milliseconds())
	peers, err := journal.Open(nil, newcomer).Predecessors(t.Context(), promoted.As(t, newcomer))
	require.NoError(t, err)
	require.Equal(t, []uuid.UUID{uuid.MustParse(after)}, peers)
}

func TestANewWorkerLeavesToTheLease(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		phase int
		then  func(t *testing.T, d *fixture.Database)
	}{
		"WhoWasInACallThatMustNotBeRepeated": {3, func(*testing.T, *fixture.Database) {}},
		"SeveralThatAreGoneTogether":         {2, func(t *testing.T, d *fixture.Database) { killedUnseen(t, d, "two", 2) }},
		"AfterARestartOfTheServer": {2, func(t *testing.T, d *fixture.Database) {
			require.NoError(t, d.Server.Stop(t.Context(), postgres.Fast))
			require.NoError(t, d.Server.StartAgain(t.Context()))
		}},
		"AfterACrashOfABackend": {2, func(t *testing.T, d *fixture.Database) {
			other, crashing := d.Connect(t, d.AdminURL), d.Connect(t, d.AdminURL)
			require.NoError(t, syscall.Kill(int(crashing.PgConn().PID()), syscall.SIGKILL))
			harness.Await(t, "the server has ended all sessions", func() bool { return other.Ping(t.Context()) != nil })
			harness.Await(t, "the server is back", func() bool {
				conn, err := pgx.Connect(t.Context(), d.AdminURL)
				return err == nil && conn.Close(t.Context()) == nil
			})
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			server, err := postgres.Start(t.Context(), postgres.Options{})
			require.NoError(t, err)
			t.Cleanup(func() { require.NoError(t, server.Close(context.WithoutCancel(t.Context()))) })
			d := fixture.NewOn(t, server)
			peer := killedUnseen(t, d, "one", c.phase)
			d.Exec(t, d.OwnerURL, `update workflow_coordination.executor set rejoins = true`)
			c.then(t, d)
			o := harness.Watch(t, d)
			awaitLooks(t, o, launchEarly(t, o, config(d), single), 7)
			require.Equal(t, "true", o.Text(t, `select vanished is null from workflow_coordination.executor where executor_id = $1::uuid`, peer))
		})
	}
}
