//go:build integration

package differential_test

import (
	"context"
	"net"
	"strconv"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/failure/differential/program"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/postgres"
)

// started returns a server that ends with the test.
func (w *world) started(server *postgres.Server, err error) *postgres.Server {
	require.NoError(w.t, err)
	w.t.Cleanup(func() { require.NoError(w.t, server.Close(context.Background())) })
	return server
}

// outage takes the database out of service, and returns when the processes have had time to come back.
func (w *world) outage(event program.Event) {
	var traffic []*caller
	if event.Kind != program.ReadOnly {
		traffic = w.startTraffic()
	}
	w.locked(func() {
		w.add("", event.String())
		for _, r := range w.replicas {
			r.isolated = false // an outage excuses no exit
			if event.Kind != program.ReadOnly {
				r.disconnected, r.troubled = true, true
			}
		}
	})
	switch event.Kind {
	case program.Restart:
		w.restart(event.Duration)
	case program.Switchover:
		w.switchOver()
	default:
		w.setReadOnly("on")
		<-time.After(event.Duration)
		w.setReadOnly("off")
	}
	w.locked(func() { w.add("", "the database is back") })
	if w.kesita {
		w.awaitRenewals()
	}
	w.pause(time.Second) // runs that were discarded leave their stops
	w.finishTraffic(traffic, event.Kind)
}

// restart keeps the server away for a time. It runs again behind the proxies at once, so that nothing else takes its port.
func (w *world) restart(away time.Duration) {
	back := time.After(away)
	require.NoError(w.t, w.database.Server.Stop(w.t.Context(), postgres.Fast))
	for _, way := range w.ways {
		way.Cut()
	}
	require.NoError(w.t, w.database.Server.StartAgain(w.t.Context()))
	<-back
	for _, way := range w.ways {
		way.Heal()
	}
}

// switchOver loses nothing, because a server that stops in an orderly way first sends its log to a standby that is streaming.
func (w *world) switchOver() {
	ctx, former := w.t.Context(), w.database.Server
	next := w.started(former.Standby(ctx, "next", postgres.Options{}))
	admin := w.database.Connect(w.t, w.database.AdminURL)
	harness.Await(w.t, "the standby is streaming", func() (streaming bool) {
		const sql = `select exists (select from pg_stat_replication where application_name = 'next' and state = 'streaming')`
		require.NoError(w.t, admin.QueryRow(ctx, sql).Scan(&streaming))
		return streaming
	})
	require.NoError(w.t, former.Stop(ctx, postgres.Fast))
	for _, way := range w.ways {
		way.Lead(net.JoinHostPort("127.0.0.1", strconv.Itoa(next.Port())))
	}
	require.NoError(w.t, next.Promote(ctx))
	w.database.Follow(next)
	require.NoError(w.t, former.StartAgain(ctx)) // the fixture drops its database there
}

func (w *world) setReadOnly(value string) {
	admin := w.database.Connect(w.t, w.database.AdminURL)
	for _, sql := range []string{
		`set default_transaction_read_only = off`, `alter system set default_transaction_read_only = ` + value, `select pg_reload_conf()`,
	} {
		_, err := admin.Exec(w.t.Context(), sql)
		require.NoError(w.t, err)
	}
}

// awaitRenewals waits until each process has renewed its lease, or has exited and been replaced.
func (w *world) awaitRenewals() {
	const renewed = `select heartbeat_at > $2 from workflow_coordination.executor where executor_id::text = $1`
	since, observer := time.Now(), harness.Watch(w.t, w.database)
	w.await("has not renewed its lease after the outage", func() (late []string) {
		for _, r := range w.replicas {
			if observer.Text(w.t, renewed, r.executorID(), since) != "true" {
				late = append(late, r.name)
			}
		}
		return late
	})
}
