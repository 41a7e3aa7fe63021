//go:build integration

package failure_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
	"github.com/kesita/platform/test/harness/viewer"
)

// awaitConsole waits until the first page has a headline, and says some things below it.
func awaitConsole(t *testing.T, v viewer.Viewer, headline string, says ...string) {
	t.Helper()
	var read string
	defer func() { t.Log("the console:", read) }()
	harness.Await(t, "the console says "+headline, func() bool {
		page := v.Get(t, "/")
		read = page.Text("main")
		return page.Text("h1") == headline && !slices.ContainsFunc(says, func(s string) bool { return !strings.Contains(read, s) })
	})
}

// One night in production's timing, in which a killed worker is silent for a minute before its lease ends.
func TestTheHeadlineOfTheConsoleSaysWhetherSomebodyMustGetUp(t *testing.T) {
	wait(t)
	d := fixture.Copy(t)
	o := harness.Watch(t, d)
	network, through := harness.Between(t, d.ReaderURL)
	v := viewer.Of(t, &fixture.Database{ReaderURL: through})
	awaitConsole(t, v, "No worker of shop is alive")

	first := harness.Start(t, production().environment(d))
	lost := first.AwaitReady(t)
	harness.Submit(t, d, "orders", "shop.order", "a")
	o.AwaitOrder(t, "run/a/ship")
	peer := harness.Start(t, production().environment(d))
	peer.AwaitReady(t)
	awaitConsole(t, v, "Nothing is stuck", "2 workers renew their leases")
	require.Contains(t, v.Get(t, "/workflow?id=a").Text("history"), "reserve: saved")

	first.Kill(t)
	awaitConsole(t, v, "Nothing needs you now", "Worker "+lost[:8]+" is silent", "another worker takes 1 workflow over")

	peer.MustStopCleanly(t)
	awaitConsole(t, v, "One thing needs you now", "nobody would take 1 workflow over")

	network.Cut()
	awaitConsole(t, v, "The database of shop does not answer")
	network.Heal()
	d.Exec(t, d.OwnerURL, `update workflow_coordination.executor set expires_at = now()`) // spares the rest of that minute
	awaitConsole(t, v, "No worker of shop is alive")
}
