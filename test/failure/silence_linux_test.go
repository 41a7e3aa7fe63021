//go:build integration

package failure_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
)

// Packets vanish and nothing is reset. A step that asked the database then, and may wait for half an hour,
// is told after the user timeout that its connection is gone; it asks again on another one, and ends well.
func TestAConnectionThatNobodyAcknowledgesEndsAfterItsUserTimeout(t *testing.T) {
	wait(t)
	p := production()
	d := fixture.Copy(t)
	o := harness.Watch(t, d)
	network, through := harness.Between(t, d.WorkerURL)
	f := &fleet{environ: p.environment(d, "DATABASE_URL="+through), size: 1}
	f.awaitReady(t)
	harness.Submit(t, d, "orders", "shop.order", "a")
	o.AwaitOrder(t, "run/a/ship")

	heal := network.Swallow(t)
	began := time.Now()
	var asked map[string]bool
	harness.Await(t, "somebody waits for an answer", func() bool {
		asked = network.Unacknowledged(t)
		return len(asked) > 0 && time.Since(began) > p.QueuePoll // what arrived just before is acknowledged by now
	})
	harness.Await(t, "nobody waits for it any more", func() bool {
		still := network.Unacknowledged(t)
		for connection := range asked {
			if still[connection] {
				return false
			}
		}
		return true
	})
	took := time.Since(began)
	heal()
	t.Logf("%d connections ended, the last after %s", len(asked), took)
	require.Greater(t, took, p.SilentPeer-time.Second)
	require.Less(t, took, p.SilentPeer+p.Connect)
	o.Open(t, "a")
	o.AwaitStatus(t, "SUCCESS", "a")
	require.LessOrEqual(t, f.living(t), 1)
	f.mustStopCleanly(t)
}
