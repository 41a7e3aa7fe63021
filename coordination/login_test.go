//go:build integration

package coordination_test

import (
	"net/url"
	"testing"
	"time"

	"github.com/dbos-inc/dbos-transact-golang/dbos"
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
