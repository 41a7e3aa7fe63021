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
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgconn/ctxwatch"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
)

// pendingWork gives an executor a claim. Without one, it would not be taken over for being silent.
const pendingWork = `insert into dbos.workflow_status (workflow_uuid, status, executor_id, application_name, application_version) values ('one', 'PENDING', $1, $2, '1')`

// launchHooked returns an application with a short time of silence, whose SystemDBPool has hooks.
func launchHooked(t *testing.T, o *harness.Observer, url string, hooks func(*pgxpool.Config)) *plainApp {
	t.Helper()
	c := dbos.Config{AppName: fixture.Application, ApplicationVersion: "1", SystemDBPool: ordinaryPool(t, url, hooks)}
	a := openPlain(t, c, coordination.WithSilenceTime(shortSilence))
	a.launch(t, a.held(nil))
	o.Await(t, "true", mayBeSilent, a.ExecutorID().String())
	return a
}

// rotation switches new connections to a second login once it is due.
type rotation struct {
	login string
	due   atomic.Bool
}

func newRotation(t *testing.T, d *fixture.Database) *rotation {
	t.Helper()
	r := &rotation{login: d.Name + "_next"}
	d.Exec(t, d.AdminURL, `create role "`+r.login+`" login password 'next' in role "`+d.Owner.Name+`"`)
	admin, err := pgx.Connect(t.Context(), d.AdminURL)
	require.NoError(t, err)
	t.Cleanup(func() {
		_, err := admin.Exec(context.Background(), `drop role "`+r.login+`"`)
		require.NoError(t, errors.Join(err, admin.Close(context.Background())))
	})
	return r
}

func (r *rotation) hook(config *pgxpool.Config) {
	config.BeforeConnect = func(_ context.Context, c *pgx.ConnConfig) error {
		if r.due.Load() {
			c.User, c.Password = r.login, "next"
		}
		return nil
	}
}

// rotate makes a worker reconnect with the new login, and waits until it polls its peers with it.
func (r *rotation) rotate(t *testing.T, d *fixture.Database, a *plainApp) {
	t.Helper()
	r.due.Store(true)
	admin, name := harness.Watch(t, &fixture.Database{OwnerURL: d.AdminURL}), "kesita:"+a.ExecutorID().String()
	admin.Exec(t, `select pg_terminate_backend(pid) from pg_stat_activity where application_name = $1`, name)
	admin.Await(t, r.login, `select max(usename::text) from pg_stat_activity where application_name = $1 and query like '%hear_peers%'`, name)
}

func TestSilence_AWorkerWhoseLoginWasRotatedIsNotTakenOver(t *testing.T) {
	t.Parallel()
	d := adoptedWithNotes(t)
	o, logins := harness.Watch(t, d), newRotation(t, d)
	a := launchHooked(t, o, d.WorkerURL, logins.hook)
	logins.rotate(t, d, a)
	o.Exec(t, pendingWork, a.id(), fixture.Application)
	d.As(t, a.ExecutorID()) // an idle session with the former login
	launchHooked(t, o, d.WorkerURL, nil)
	launchHooked(t, o, d.WorkerURL, logins.hook)
	requireLeaseHolds(t, o, a.ExecutorID().String())
}

func TestSilence_AWorkerWhoseLoginWasRotatedIsTakenOverWhenItsHostIsLost(t *testing.T) {
	t.Parallel()
	d := adoptedWithNotes(t)
	o, logins := harness.Watch(t, d), newRotation(t, d)
	network, through := harness.Between(t, d.WorkerURL)
	lost := launchHooked(t, o, through, logins.hook)
	t.Cleanup(network.Heal)
	logins.rotate(t, d, lost)
	o.Exec(t, pendingWork, lost.id(), fixture.Application)
	peer := launchHooked(t, o, d.WorkerURL, logins.hook)
	network.Silence()
	harness.Await(t, "the peer finds it silent", func() bool { return peer.log.count(event.Recovery, event.PeerSilent) == 1 })
}

func TestSilence_AHookOfThePoolCausesNoTakeover(t *testing.T) {
	t.Parallel()
	run := func(statement string) func(*pgxpool.Config) {
		return func(config *pgxpool.Config) {
			config.AfterConnect = func(ctx context.Context, conn *pgx.Conn) error {
				_, err := conn.Exec(ctx, statement)
				return err
			}
		}
	}
	for name, hooks := range map[string]func(login string) func(*pgxpool.Config){
		"Role":                 func(login string) func(*pgxpool.Config) { return run(`set role "` + login + `"`) },
		"SessionAuthorization": func(login string) func(*pgxpool.Config) { return run(`set session authorization "` + login + `"`) },
		"Name":                 func(string) func(*pgxpool.Config) { return run(`set application_name = shop`) },
		"NameInTheHookOfPgconn": func(string) func(*pgxpool.Config) {
			return func(config *pgxpool.Config) {
				config.ConnConfig.AfterConnect = func(ctx context.Context, conn *pgconn.PgConn) error {
					return conn.Exec(ctx, `set application_name = shop`).Close()
				}
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := adoptedWithNotes(t)
			o := harness.Watch(t, d)
			a := launchHooked(t, o, d.AdminURL, hooks(d.Owner.Name))
			id := a.ExecutorID().String()
			// A new worker watches a peer with pending work even if it has never seen one of its sessions.
			o.Exec(t, pendingWork, id, fixture.Application)
			launchHooked(t, o, d.AdminURL, hooks(d.Owner.Name))
			requireLeaseHolds(t, o, id)
		})
	}
}

// tunnel is a connection that supports no deadlines, like one that is forwarded through SSH.
type tunnel struct{ net.Conn }

func (tunnel) SetDeadline(time.Time) error      { return errors.ErrUnsupported }
func (tunnel) SetReadDeadline(time.Time) error  { return errors.ErrUnsupported }
func (tunnel) SetWriteDeadline(time.Time) error { return errors.ErrUnsupported }

// The pause between two polls is a read that a context ends, so it depends on how pgx cancels a read.
func TestSilence_AWorkerPollsAndStopsHoweverItsPoolCancels(t *testing.T) {
	t.Parallel()
	for name, hooks := range map[string]func(*pgxpool.Config){
		"WithACancelRequest": func(config *pgxpool.Config) {
			config.ConnConfig.BuildContextWatcherHandler = func(conn *pgconn.PgConn) ctxwatch.Handler {
				return &pgconn.CancelRequestContextWatcherHandler{Conn: conn, DeadlineDelay: time.Hour}
			}
		},
		"WithoutDeadlines": func(config *pgxpool.Config) {
			dial := config.ConnConfig.DialFunc
			config.ConnConfig.DialFunc = func(ctx context.Context, network, address string) (net.Conn, error) {
				conn, err := dial(ctx, network, address)
				return tunnel{conn}, err
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := adoptedWithNotes(t)
			o := harness.Watch(t, d)
			a := launchHooked(t, o, d.WorkerURL, hooks)
			id := a.ExecutorID().String()
			for range 2 {
				o.Await(t, "true", `select exists (select from pg_stat_activity
					where application_name = 'kesita:' || $1 and query like '%hear_peers%' and query_start > $2::text::timestamptz)`, id, o.Text(t, `select now()::text`))
			}
			require.NoError(t, dbos.Shutdown(a.sdk, 10*time.Second))
			require.Equal(t, "released", o.Text(t, `select state from workflow_coordination.executor where executor_id = $1::uuid`, id))
		})
	}
}
