//go:build integration

package coordination_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/coordination/timing"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
	"github.com/kesita/platform/test/harness/postgres"
)

func TestConnections_DefaultPoolsShrinkToTheLimit(t *testing.T) {
	t.Parallel()
	server := started(t, func() (*postgres.Server, error) {
		return postgres.Start(t.Context(), postgres.Options{Settings: map[string]string{"max_connections": "63"}})
	})
	d := fixture.NewOn(t, server)
	for name, c := range map[string]struct {
		role, database             int
		set                        int32
		journal, control, business int32
	}{
		"server":   {role: -1, database: -1, journal: 15, control: 3, business: 7},
		"role":     {role: 35, database: 50, journal: 8, control: 2, business: 4},
		"database": {role: 50, database: 22, journal: 5, control: 2, business: 2},
		"set":      {role: 22, database: -1, set: 30, journal: 30, control: 2, business: 2},
	} {
		t.Run(name, func(t *testing.T) {
			d.Exec(t, d.AdminURL, fmt.Sprintf(`alter role %s connection limit %d; alter database %s connection limit %d`, d.Worker.Name, c.role, d.Name, c.database))
			own := config(d)
			own.JournalConnections = c.set
			plain := openPlain(t, sdkConfig(d), func(config *coordination.Config) { config.JournalConnections = c.set })
			for _, r := range []*coordination.Runtime{open(t, own).Runtime, plain.Runtime} {
				require.Equal(t, c.journal, r.Usage().Pools["journal"][0].MaxConns())
				require.Equal(t, c.control, r.Usage().Pools["control"][0].MaxConns())
				require.Equal(t, c.business, r.PoolSize(10))
			}
		})
	}
}

func TestConnections_PoolsKeepTheirSizesAtPostgreSQLsDefault(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	d.Exec(t, d.AdminURL, `alter database `+d.Name+` connection limit 97`)
	r := open(t, config(d))
	require.EqualValues(t, 20, r.Usage().Pools["journal"][0].MaxConns())
	require.EqualValues(t, 5, r.Usage().Pools["control"][0].MaxConns())
	require.EqualValues(t, 10, r.PoolSize(10))
}

func TestConnections_AStartWithTooFewNamesTheNumber(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	d.Exec(t, d.AdminURL, `alter database `+d.Name+` connection limit 10`)
	_, own := coordination.Open(t.Context(), config(d, func(pace *timing.Timing) { *pace = timing.Production() }))
	_, plain := coordination.NewContext(t.Context(), sdkConfig(d))
	for _, err := range []error{own, plain} {
		require.ErrorContains(t, err, "needs at least 11 connections, but the database allows this login 10")
		require.Equal(t, coordination.ExitConfiguration, coordination.Diagnose(err).ExitCode)
	}
}

// The process loses all its sessions, and other clients take their places for longer than its lease and its watchdog's time.
func TestConnections_AServerThatOthersHaveFilledCostsNoAttempt(t *testing.T) {
	t.Parallel()
	inBothDatabases(t, func(t *testing.T, b *bank) {
		b.scripts = map[string]transfer{"books": {inTurn(b.await("full"), func(_ context.Context, a *plainApp, _ string) error {
			a.pool.Reset()
			return nil
		}, execute(addOrder, "debit")), execute(addOrder, "credit")}}
		pace := fixture.Timing()
		a, o, admin := b.open(t, pace), harness.Watch(t, b.d), b.d.Connect(t, b.d.AdminURL)
		ids := b.submit(t, a, "books")
		awaitRuns(t, "at full", len(ids), a)

		var others []*pgx.Conn
		harness.Await(t, "other clients have every connection", func() bool {
			var ended int
			require.NoError(t, admin.QueryRow(t.Context(), `select count(pg_terminate_backend(pid)) from pg_stat_activity where application_name like 'kesita:%'`).Scan(&ended))
			for {
				conn, err := pgx.Connect(t.Context(), b.d.WorkerURL)
				if err != nil {
					require.ErrorContains(t, err, "53300")
					return ended == 0
				}
				others = append(others, conn)
			}
		})
		close(b.gate("full"))
		<-time.After(pace.Lease + pace.Watchdog)
		require.False(t, a.isReady())
		for _, conn := range others {
			require.NoError(t, conn.Close(t.Context()))
		}

		for _, id := range ids {
			o.AwaitStatus(t, "SUCCESS", id)
			require.Equal(t, "true", o.Text(t, `select (recovery_attempts <= 1)::text from dbos.workflow_status where workflow_uuid = $1`, id), id)
		}
		require.Zero(t, a.exit.Load())
	})
}
