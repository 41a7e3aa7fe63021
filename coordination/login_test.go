//go:build integration

package coordination_test

import (
	"context"
	"net/url"
	"testing"
	"time"

	"github.com/dbos-inc/dbos-transact-golang/dbos"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/coordination/timing"
	"github.com/kesita/platform/test/harness"
)

// changePassword gives the workers' login another password. Processes that are opened afterwards use it.
func (b *bank) changePassword(t *testing.T, password string) (former string) {
	t.Helper()
	address, err := url.Parse(b.url)
	require.NoError(t, err)
	former, _ = address.User.Password()
	b.d.Exec(t, b.d.AdminURL, `alter role "`+address.User.Username()+`" password '`+password+`'`)
	address.User = url.UserPassword(address.User.Username(), password)
	b.url = address.String()
	return former
}

func TestLogin_AWorkerThatIsRefusedGivesItsWorkBackAndExits(t *testing.T) {
	t.Parallel()
	for name, parameters := range map[string]string{"WithOpenConnections": "", "WithOnlyThatOfTheLease": "&pool_max_conn_lifetime=1s"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b, pace := newBank(t, false), timing.Production().Scale(0.25)
			b.url += parameters
			b.scripts = map[string]transfer{"early": {inTurn(b.await("begin"), execute(addOrder, "debit")), inTurn()}}
			old, o := b.open(t, pace), harness.Watch(t, b.d)
			ids := b.submit(t, old, "early")
			awaitRuns(t, "at begin", 2, old)

			b.changePassword(t, "another")
			old.pool.Reset()
			b.open(t, pace)
			close(b.gate("begin"))

			harness.Await(t, "the old worker exits", func() bool { return old.exit.Load() == coordination.ExitRestart })
			require.Equal(t, 1, old.log.count(event.Watchdog, event.Authentication))
			_ = dbos.Shutdown(old.sdk, time.Second) // in place of the end of its process
			for _, id := range ids {
				require.Equal(t, "SUCCESS", endOf(t, o, id), id)
				require.Equal(t, "1", o.Text(t, attemptsOf, id), id)
			}
		})
	}
}

func TestLogin_AWorkerClaimsNothingUntilItIsAcceptedAgain(t *testing.T) {
	t.Parallel()
	b := newBank(t, false)
	b.scripts = map[string]transfer{"early": {inTurn(b.await("begin"), execute(addOrder, "debit")), inTurn()}}
	a, o := b.open(t, patient()), harness.Watch(t, b.d)
	ids := b.submit(t, a, "early")
	awaitRuns(t, "at begin", 2, a)

	former := b.changePassword(t, "another")
	a.pool.Reset()
	close(b.gate("begin"))
	harness.Await(t, "the worker is not ready", func() bool { return !a.isReady() })
	for _, id := range ids {
		o.AwaitStatus(t, "ENQUEUED", id)
	}
	const returns = `select count(*) from workflow_coordination.takeover`
	before := o.Text(t, returns)
	<-time.After(3 * patient().QueuePoll)
	require.Equal(t, before, o.Text(t, returns))

	b.changePassword(t, former)
	for _, id := range ids {
		require.Equal(t, "SUCCESS", endOf(t, o, id), id)
		require.Equal(t, "1", o.Text(t, attemptsOf, id), id)
	}
	harness.Await(t, "the worker is ready", a.isReady)
	require.Zero(t, a.exit.Load())
}

func TestLogin_OfAnotherPoolMattersOnlyOnceAStepIsRefused(t *testing.T) {
	t.Parallel()
	b := newBank(t, true)
	b.d.Exec(t, b.d.AdminURL, `create role reports login password 'secret' in role "`+b.d.Owner.Name+`"`)
	var reports *pgxpool.Pool
	b.scripts = map[string]transfer{
		"order":  {execute(addOrder, "debit"), inTurn()},
		"report": {func(ctx context.Context, _ *plainApp, _ string) error { return reports.Ping(ctx) }, inTurn()},
	}
	a, o := b.open(t, patient()), harness.Watch(t, b.d)
	reports = a.configuredPool(t, func(c *pgxpool.Config) { c.ConnConfig.User, c.ConnConfig.Password = "reports", "secret" })
	require.NoError(t, reports.Ping(t.Context()))

	b.d.Exec(t, b.d.AdminURL, `alter role reports valid until 'yesterday'`)
	reports.Reset()
	require.Error(t, reports.Ping(t.Context()))
	<-time.After(patient().LeaseCheck) // for a trial of the logins
	require.Zero(t, a.log.count(event.Coordination, event.Authentication))
	for _, id := range b.submit(t, a, "order") {
		require.Equal(t, "SUCCESS", endOf(t, o, id), id)
	}

	ids := b.submit(t, a, "report")
	harness.Await(t, "the worker reports the refusal", func() bool { return a.log.count(event.Coordination, event.Authentication) > 0 })
	b.d.Exec(t, b.d.AdminURL, `alter role reports valid until 'infinity'`)
	for _, id := range ids {
		require.Equal(t, "SUCCESS", endOf(t, o, id), id)
		require.Equal(t, "1", o.Text(t, attemptsOf, id), id)
	}
}

func TestLogin_ARefusalIsNotBlamedOnTheProbeOrTheScan(t *testing.T) {
	t.Parallel()
	b := newBank(t, false)
	c := config(b.d)
	c.DatabaseURL, c.Timing = b.url+"&pool_max_conn_lifetime=1s", scaled(0.25)
	r := open(t, c)
	require.NoError(t, r.Launch(t.Context()))

	b.changePassword(t, "another")
	harness.Await(t, "the watchdog names the login", func() bool { return r.log.count(event.Watchdog, event.Authentication) == 1 })
}

func TestLogin_FailsNoStepThatIsRefusedOnAnotherGoroutine(t *testing.T) {
	t.Parallel()
	b := newBank(t, true)
	b.d.Exec(t, b.d.AdminURL, `create role reports login password 'secret' in role "`+b.d.Owner.Name+`"`)
	var reports *pgxpool.Pool
	b.scripts = map[string]transfer{"report": {func(context.Context, *plainApp, string) error {
		result := make(chan error)
		go func() { result <- reports.Ping(t.Context()) }()
		return <-result
	}, inTurn()}}
	a, o := b.open(t, patient()), harness.Watch(t, b.d)
	reports = a.configuredPool(t, func(c *pgxpool.Config) { c.ConnConfig.User, c.ConnConfig.Password = "reports", "secret" })
	require.NoError(t, reports.Ping(t.Context()))
	b.d.Exec(t, b.d.AdminURL, `alter role reports valid until 'yesterday'`)
	reports.Reset()

	const id = "plain report"
	_, err := dbos.Enqueue[string](a.sdk, "transfers", "order", id, dbos.WithEnqueueWorkflowID(id))
	require.NoError(t, err)
	harness.Await(t, "the worker reports the refusal, or the workflow fails", func() bool {
		return a.log.count(event.Coordination, event.Authentication) > 0 || o.Text(t, `select status from dbos.workflow_status where workflow_uuid = $1`, id) == "ERROR"
	})
	b.d.Exec(t, b.d.AdminURL, `alter role reports valid until 'infinity'`)
	require.Equal(t, "SUCCESS", endOf(t, o, id))
}
