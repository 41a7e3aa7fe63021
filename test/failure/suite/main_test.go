// Package suite_test is the coordination suite: real worker processes are killed, frozen and poisoned, on a PostgreSQL of their own.
// The tests in defaults_test.go use the shipped defaults. The others switch the drain and the early takeover off, so that the lease
// decides, which is the backstop. `make early` repeats them with the early takeover.
package suite_test

import (
	"flag"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/google/uuid"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination/timing"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
)

// parallel: all tests at once. They wait far more than they compute.
const parallel = "32"

func TestMain(m *testing.M) {
	flag.Parse()
	_ = flag.Set("test.parallel", parallel)
	os.Exit(harness.Main(m))
}

// factor scales the timing of the tests that outlast the budget of a stalled queue, or several leases. In production's timing they
// would take up to four minutes. TIMING scales all deadlines together, so the factor is as large as the length of the suite allows.
const factor = 0.4

// pace is that timing.
func pace() timing.Timing { return timing.Production().Scale(factor) }

// scaled is what a worker needs in that timing.
func scaled(d *fixture.Database, more ...string) []string {
	return environment(d, append([]string{fmt.Sprint("TIMING=", factor)}, more...)...)
}

// environment is what a worker needs in production's timing, in which a busy machine does not end it.
func environment(d *fixture.Database, more ...string) []string {
	environ := harness.Environment(d, append([]string{"TIMING=production"}, more...)...)
	if early() {
		environ = slices.DeleteFunc(environ, func(entry string) bool { return strings.HasPrefix(entry, "EARLY_TAKEOVER=") })
	}
	return environ
}

// endLease ends the lease of a worker that has exited, for a test of what a takeover does and not of when it comes. With the early
// takeover it does nothing, because the peers must notice the loss themselves.
func endLease(t *testing.T, d *fixture.Database, executor string) {
	t.Helper()
	if !early() {
		d.Expire(t, uuid.MustParse(executor))
	}
}

// early reports whether the workers keep their default, the early takeover.
func early() bool { return os.Getenv("SUITE_EARLY_TAKEOVER") != "" }

// takeovers is how many executors the workers have taken over. Even with the early takeover, a lease may expire first.
func takeovers(workers []*harness.Worker) int {
	n := count(workers, "executor_recovery", "peer_expired")
	if early() {
		n += count(workers, "executor_recovery", "peer_vanished")
	}
	return n
}

// count is how many lines of an operation with a reason the workers wrote together.
func count(workers []*harness.Worker, operation, reason string) int {
	n := 0
	for _, w := range workers {
		for _, line := range w.Lines() {
			if line.Operation == operation && line.Reason == reason {
				n++
			}
		}
	}
	return n
}

// number is the one number of a query's one row.
func number(t *testing.T, o *harness.Observer, sql string, args ...any) int {
	t.Helper()
	n, err := strconv.Atoi(o.Text(t, sql, args...))
	require.NoError(t, err)
	return n
}

// about are the IDs of count workflows.
func about(prefix string, count int) []string {
	ids := make([]string, count)
	for i := range ids {
		ids[i] = fmt.Sprint(prefix, i)
	}
	return ids
}
