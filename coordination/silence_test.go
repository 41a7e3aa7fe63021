//go:build integration

package coordination_test

import (
	"context"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/coordination/pgerr"
	"github.com/kesita/platform/coordination/timing"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
)

const (
	// shortSilence leaves a busy machine more room than the shortest time that is allowed.
	shortSilence = 5 * time.Second
	mayBeSilent  = `select phase % 2 = 0 and silence_ms is not null from workflow_coordination.executor where executor_id = $1::uuid`
	claimOf      = `select executor_id || '/' || recovery_attempts from dbos.workflow_status where workflow_uuid = $1`
)

// launchBehind returns a worker with a short time of silence, and the network that leads to its database.
func launchBehind(t *testing.T, d *fixture.Database, o *harness.Observer, register func(*worker)) (*worker, *harness.Proxy) {
	t.Helper()
	c := config(d)
	network, through := harness.Between(t, d.WorkerURL)
	c.DatabaseURL, c.SilenceTime = through, shortSilence
	r := launchEarly(t, o, c, register)
	t.Cleanup(network.Heal)
	o.Await(t, "true", mayBeSilent, r.id())
	return r, network
}

// requireLeaseHolds watches a lease for longer than the worker may be silent.
func requireLeaseHolds(t *testing.T, o *harness.Observer, executor string) {
	t.Helper()
	o.Await(t, "true", `select now() > $1::text::timestamptz + $2::interval`, o.Text(t, `select now()::text`), shortSilence+4*timing.Look)
	require.Equal(t, "true", o.Text(t, `select vanished is null and state = 'active' from workflow_coordination.executor where executor_id = $1::uuid`, executor))
}

func TestSilence_TwoWorkersOnALostHostAreTakenOverInsideTheirTransactions(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	o := harness.Watch(t, d)
	var networks []*harness.Proxy
	for _, id := range []string{"one", "two"} {
		c := config(d)
		network, through := harness.Between(t, d.WorkerURL)
		c.DatabaseURL, c.SilenceTime, c.Queues[0].WorkerConcurrency = through, shortSilence, 1
		r := launchEarly(t, o, c, gated(nil, false))
		o.Await(t, "true", mayBeSilent, r.id())
		harness.Submit(t, d, orders, "shop.order", id)
		o.AwaitOrder(t, "running/"+id)
		// The server itself would never end this transaction, which holds the row that the step will write.
		open := d.As(t, r.ExecutorID())
		_, err := open.Exec(t.Context(), `set idle_in_transaction_session_timeout = 0; begin; insert into shop.orders (id) values ('`+id+`')`)
		require.NoError(t, err)
		networks = append(networks, network)
		t.Cleanup(network.Heal)
	}
	peer := launchEarly(t, o, config(d), single)
	for _, network := range networks {
		network.Silence()
	}
	for _, id := range []string{"one", "two"} {
		o.AwaitStatus(t, "SUCCESS", id)
		require.Equal(t, peer.id()+"/0", o.Order(t, id))
	}
	require.Equal(t, 2, peer.log.count(event.Recovery, event.PeerSilent))
}

func TestSilence_AFalseTakeoverCancelsRequestsFirstAndCostsNoAttempt(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	o := harness.Watch(t, d)
	away, network := launchBehind(t, d, o, gated(nil, false))
	harness.Submit(t, d, orders, "shop.order", "one")
	o.AwaitOrder(t, "running/one")
	peer := launchEarly(t, o, config(d), gated(nil, false))

	provider := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, request *http.Request) {
		network.Silence()
		<-request.Context().Done()
	}))
	defer provider.Close()
	limited, cancel := context.WithTimeout(t.Context(), timing.Production().Statement-time.Second) // before any other timeout of the worker
	defer cancel()
	request, err := http.NewRequestWithContext(limited, http.MethodPost, provider.URL, http.NoBody)
	require.NoError(t, err)
	request.Header.Set("Idempotency-Key", "key")
	_, err = away.Transport(provider.Client().Transport).RoundTrip(request)
	require.True(t, pgerr.Heals(err), err)
	require.NoError(t, limited.Err())

	o.Await(t, peer.id()+"/2", claimOf, "one")
	network.Heal()
	o.Await(t, peer.id()+"/1", claimOf, "one")
	harness.Await(t, "the worker gives up", away.condemned)
}

func TestSilence_APlainWorkflowIsTakenOver(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	o, c := harness.Watch(t, d), sdkConfig(d)
	network, through := harness.Between(t, d.WorkerURL)
	c.DatabaseURL = through
	lost := openPlain(t, c, coordination.WithSilenceTime(shortSilence))
	t.Cleanup(network.Heal)
	blocked := lost.held(nil)
	lost.launch(t, blocked).start(t, blocked, "one")
	harness.Await(t, "its step runs", func() bool { return lost.runs("wait") == 1 })
	o.Await(t, "true", mayBeSilent, lost.ExecutorID().String())
	open := make(chan struct{})
	close(open)
	peer := openPlain(t, sdkConfig(d))
	peer.launch(t, peer.held(open))

	network.Silence()
	o.AwaitStatus(t, "SUCCESS", "one")
	require.Equal(t, 1, peer.log.count(event.Recovery, event.PeerSilent))
	require.Zero(t, peer.runs("reserve"))
}

func TestSilence_NobodyIsTakenOver(t *testing.T) {
	t.Parallel()
	type scene struct {
		d       *fixture.Database
		r       *worker
		network *harness.Proxy
	}
	for name, disturb := range map[string]func(*testing.T, scene){
		"WhenAFirewallForgetsItsConnections": func(_ *testing.T, s scene) { s.network.Forget() },
		"WhileItDrains":                      func(t *testing.T, s scene) { go func() { _ = s.r.Drain(t.Context()) }() },
		"WhileItsStopWaitsForAStep": func(t *testing.T, s scene) {
			go func() { _ = s.r.stop(context.Background()) }()
			harness.Await(t, "the stop waits for the step", s.r.SDKIsShuttingDown)
		},
		"AfterAStallOfTheDatabase": func(t *testing.T, s scene) {
			s.d.Exec(t, s.d.AdminURL, `do $$ begin lock table workflow_coordination.executor; perform pg_sleep(7); end $$`)
		},
		"WhileItsPoolsAreFull": func(t *testing.T, s scene) {
			_, err := s.d.Connect(t, s.d.AdminURL).Exec(t.Context(), `begin; lock table dbos.queues, shop.orders`)
			require.NoError(t, err)
			for range 8 {
				go func() { _ = s.r.write(t.Context(), "blocked") }()
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := fixture.Copy(t)
			o, c, open := harness.Watch(t, d), config(d), make(chan struct{})
			network, through := harness.Between(t, d.WorkerURL)
			c.DatabaseURL, c.SilenceTime = through, shortSilence
			if name == "WhileItDrains" {
				c.DrainTime = time.Minute
			}
			r := launchEarly(t, o, c, gated(open, true))
			o.Await(t, "true", mayBeSilent, r.id())
			harness.Submit(t, d, orders, "shop.order", "one")
			o.AwaitOrder(t, "running/one")
			launchEarly(t, o, config(d), single)
			disturb(t, scene{d, r, network})
			requireLeaseHolds(t, o, r.id())
			// Its other statements may have kept it heard, but only the polls go on in every state.
			o.Await(t, "true", `select exists (select from pg_stat_activity
				where application_name = 'kesita:' || $1 and query like '%hear_peers%' and query_start > now() - interval '2 s')`, r.id())
			network.Reset()
			close(open)
		})
	}
}

func TestSilence_CanBeSwitchedOff(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	o := harness.Watch(t, d)
	const recorded = `select coalesce(silence_ms, 0) from workflow_coordination.executor where executor_id = $1::uuid`
	for text, want := range map[string]string{"": "12000", "4s": "4000", "0s": "0"} {
		c := config(d)
		c.Environ = append(c.Environ, "KESITA_SILENCE_TIME="+text)
		require.Equal(t, want, o.Text(t, recorded, launchEarly(t, o, c, single).id()), text)
	}
}

func TestSilenceTime_IsCheckedAtTheStart(t *testing.T) {
	t.Parallel()
	c := coordination.Config{Application: "shop", Version: "shop-v1", DatabaseURL: "postgres://localhost/shop"}
	for _, text := range []string{"12", "off", "-1ns", "2s", "61m"} {
		c.Environ = []string{"KESITA_SILENCE_TIME=" + text}
		require.ErrorIs(t, c.Validate(), coordination.ErrConfiguration, text)
		require.ErrorContains(t, c.Validate(), "KESITA_SILENCE_TIME must be a duration from 3s to 1h0m0s")
	}
	coordination.WithSilenceTime(0)(&c)
	require.NoError(t, c.Validate(), "the option replaces the variable")
	coordination.WithSilenceTime(time.Second)(&c)
	require.ErrorContains(t, c.Validate(), "SilenceTime must be")
}
