package coordination_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
)

// The lock keeps the SDK's poll in its statement, so the stop certainly interrupts it.
func TestShutdown_LogsNoErrorForWhatItInterrupts(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	o := harness.Watch(t, d)
	r := launch(t, config(d), gated(make(chan struct{}), false))
	harness.Submit(t, d, orders, "shop.order", "a")
	o.AwaitOrder(t, "running/a")
	lock := d.Connect(t, d.OwnerURL)
	_, err := lock.Exec(t.Context(), `begin; lock table dbos.application_versions`)
	require.NoError(t, err)
	o.Await(t, "true", `select exists (select from pg_stat_activity where datname = current_database() and wait_event_type = 'Lock' and query like '%application_versions%' and query not like '%observe%')`)
	require.NoError(t, r.stop(context.Background()))
	_, duringStop, _ := strings.Cut(r.log.text(), string(event.Requested))
	require.NotContains(t, duringStop, `"level":"ERROR"`)
	require.NotContains(t, duringStop, "context canceled")
}

func TestPeers_LogsAPollThatKeepsFailing(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	r := launch(t, config(d, quickWatchdog), single)
	d.Exec(t, d.OwnerURL, `drop function workflow_coordination.look_at_peers`)
	harness.Await(t, "the failure is logged", func() bool { return strings.Contains(r.log.text(), `"part":"peer poll"`) })
	require.Equal(t, 1, r.log.count(event.Coordination, event.LooksStalled))
	require.False(t, r.condemned())
}

func TestTakeover_LogsAnEarlyOneWithTheCauseVanished(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	o := harness.Watch(t, d)
	peer := d.Executor(t, time.Hour.Milliseconds())
	session := d.As(t, peer)
	_, err := session.Exec(t.Context(), `select set_config('application_name', 'kesita:' || $1, false), workflow_coordination.note_phase($1::uuid, 2)`, peer.String())
	require.NoError(t, err)
	r := launchEarly(t, o, config(d), single)
	d.Exec(t, d.AdminURL, `select pg_terminate_backend(pid) from pg_stat_activity where application_name = 'kesita:' || $1`, peer.String())
	harness.Await(t, "the takeover", func() bool { return r.log.count(event.Recovery, event.PeerVanished) == 1 })
	require.Contains(t, r.log.text(), `"cause":"vanished"`)
}
