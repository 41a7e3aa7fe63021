package suite

import (
	"cmp"
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

const (
	// Patience is how long a scenario waits for one condition or command.
	Patience = 10 * time.Minute
	// shortestDeadline leaves room for the scenarios and for one wait that fails.
	shortestDeadline = 2 * Patience
)

// WarnOfDeadline warns if go test may end the process in the middle of a scenario.
func WarnOfDeadline(t *testing.T) {
	if deadline, has := t.Deadline(); has && time.Until(deadline) < shortestDeadline {
		// Without -v, the test's log is lost when it times out.
		fmt.Fprintf(os.Stderr, "verify: warning: this test times out in %s, which may be too soon; run go test with -timeout 1h\n",
			time.Until(deadline).Round(time.Second))
	}
}

// Await polls a condition, and fails the test if it does not hold within Patience, or within HARNESS_PATIENCE if that is set.
func Await(t *testing.T, what string, holds func() bool) { awaitEvery(t, time.Second/4, what, holds) }

func awaitEvery(t *testing.T, pause time.Duration, what string, holds func() bool) {
	chosen, _ := time.ParseDuration(os.Getenv("HARNESS_PATIENCE"))
	limit := time.After(cmp.Or(chosen, Patience))
	for !holds() {
		select {
		case <-time.After(pause):
		case <-limit:
			require.FailNow(t, "waited in vain until "+what)
		}
	}
}

// AwaitReplicas waits until a service has at least two replicas, all ready. It returns how often they were restarted.
func AwaitReplicas(t *testing.T, service string, read func(*testing.T, string) []Replica) (restarts int) {
	awaitEvery(t, time.Second, "two replicas of "+service+" are ready", func() bool {
		replicas := read(t, service)
		ready := len(replicas) >= 2
		restarts = 0
		for _, one := range replicas {
			ready = ready && one.Ready
			restarts += one.Restarts
		}
		return ready
	})
	return restarts
}
