//go:build integration

package failure_test

import (
	"cmp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
	"github.com/kesita/platform/test/harness/sequence"
	"github.com/kesita/platform/test/harness/viewer"
)

// The recovery page tells what happens: its faults are done to real workers, and it compares what the database remembers with its own
// run. The console tells how each ended.
func TestTheRecoveryPageShowsWhatHappens(t *testing.T) {
	t.Parallel()
	for fault, hurt := range map[string]func(*testing.T, *harness.Worker, *harness.Proxy){
		"kill":         func(t *testing.T, w *harness.Worker, _ *harness.Proxy) { w.Kill(t) },
		"early kill":   func(t *testing.T, w *harness.Worker, _ *harness.Proxy) { w.Kill(t) },
		"freeze":       func(t *testing.T, w *harness.Worker, _ *harness.Proxy) { w.Pause(t) },
		"early freeze": func(t *testing.T, w *harness.Worker, _ *harness.Proxy) { w.Pause(t) },
		"partition":    func(_ *testing.T, _ *harness.Worker, network *harness.Proxy) { network.Cut() },
		"stop":         func(t *testing.T, w *harness.Worker, _ *harness.Proxy) { w.MustStopCleanly(t) },
	} {
		t.Run(fault, func(t *testing.T) {
			share(t)
			d := fixture.Copy(t)
			o := harness.Watch(t, d)
			network, through := harness.Between(t, d.WorkerURL)
			environ := environment(d)
			early := strings.HasPrefix(fault, "early ")
			if early { // with a lease so long that no slack takes its end for the early way
				environ = production().environment(d, "EARLY_TAKEOVER=true")
			}
			lost := harness.Start(t, slices.Concat(environ, []string{"DATABASE_URL=" + through}))
			lost.AwaitReady(t)
			harness.Submit(t, d, "orders", "shop.order", "a")
			o.AwaitOrder(t, "run/a/ship")
			heir := harness.Start(t, environ).AwaitReady(t)
			if early { // each has looked at its peers
				o.Await(t, "2", `select count(*) from workflow_coordination.executor where phase % 2 = 0`)
			}
			hurt(t, lost, network)
			o.Await(t, heir, `select executor_id from dbos.workflow_status where workflow_uuid = 'a'`)
			o.Open(t, "a")
			o.AwaitStatus(t, "SUCCESS", "a")
			sequence.CompareWorkflow(t, d.Connect(t, d.OwnerURL), fault, "a")
			if fault == "stop" {
				awaitConsole(t, viewer.Of(t, d), "Nothing is stuck", "Takeovers None.", "hand their workflows over")
				return
			}
			why := map[string]string{"early kill": "had no connection left", "early freeze": "had fallen silent"}[fault]
			awaitConsole(t, viewer.Of(t, d), "Nothing is stuck", "a was put back when", cmp.Or(why, "had expired"))
		})
	}
	t.Run("poison", func(t *testing.T) {
		share(t)
		d := fixture.Copy(t)
		o := harness.Watch(t, d)
		// With shorter deadlines a peer can take a busy machine for an outage, and a crash during an outage costs no attempt.
		f := &fleet{environ: scaled(0.5).environment(d), size: 2}
		f.awaitReady(t)
		harness.Submit(t, d, "orders", "shop.crash", "a")
		for deaths := range 4 {
			harness.Await(t, "it killed another worker", func() bool { return f.living(t) > deaths })
		}
		harness.Await(t, "the workflow is quarantined", func() bool {
			f.living(t)
			return o.Status(t, "a") == "MAX_RECOVERY_ATTEMPTS_EXCEEDED"
		})
		require.Equal(t, 4, f.living(t))
		sequence.CompareWorkflow(t, d.Connect(t, d.OwnerURL), "poison", "a")
		awaitConsole(t, viewer.Of(t, d), "Nothing needs you now", "One workflow is in quarantine", "It lost 4 workers", "kesita quarantine retry")
	})
}
