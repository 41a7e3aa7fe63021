//go:build integration

package failure_test

import (
	"encoding/json"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
)

// The command takes a live and busy worker out: without --force it refuses and changes nothing; with it the
// worker's work is a peer's at once, not one of its writes counts any more, and its process ends by itself.
func TestAForcedRevocationMovesTheWorkOfABusyWorkerWhoseProcessEnds(t *testing.T) {
	wait(t)
	p := production() // nothing here waits for a lease
	kesita := filepath.Join(t.TempDir(), "kesita")
	out, err := exec.CommandContext(t.Context(), "go", "build", "-ldflags=-s -w", "-o", kesita, "github.com/kesita/platform/cmd/kesita").CombinedOutput()
	require.NoError(t, err, "%s", out)
	d := fixture.Copy(t)
	o := harness.Watch(t, d)
	revoke := func(args ...string) (stdout string, err error) {
		command := exec.CommandContext(t.Context(), kesita, append([]string{"executors", "revoke"}, args...)...)
		command.Env = []string{"OPERATOR_DATABASE_URL=" + d.OwnerURL}
		said, err := command.Output()
		return string(said), err
	}
	busy := harness.Start(t, p.environment(d))
	lost := busy.AwaitReady(t)
	work := about("order", 4)
	for _, id := range work {
		harness.Submit(t, d, "orders", "shop.order", id)
		o.AwaitOrder(t, "run/"+id+"/ship")
	}
	_, err = revoke(lost)
	var refused *exec.ExitError
	require.ErrorAs(t, err, &refused)
	require.Equal(t, coordination.ExitUsage, refused.ExitCode())
	require.Contains(t, string(refused.Stderr), "executor is alive")
	require.Equal(t, "active", o.Lease(t, lost))

	said, err := revoke(lost, "--force", "-o", "json")
	require.NoError(t, err)
	var done struct {
		Was        string
		Reenqueued int
	}
	require.NoError(t, json.Unmarshal([]byte(said), &done))
	require.Equal(t, "live", done.Was)
	require.Equal(t, len(work), done.Reenqueued)
	require.Equal(t, "revoked", o.Lease(t, lost))
	require.Equal(t, coordination.ExitRestart, busy.ExitCode(t))
	require.Len(t, watchdogLines(busy), 1)

	peer := harness.Start(t, p.environment(d))
	heir := peer.AwaitReady(t)
	for _, id := range work {
		o.Open(t, id)
	}
	for _, id := range work {
		o.AwaitStatus(t, "SUCCESS", id)
		require.Equal(t, heir+"/0", o.Order(t, "shipped/"+id))
	}
	peer.MustStopCleanly(t)
}
