//go:build infrastructure

package replica_test

import (
	"errors"
	"fmt"
	"os"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/kesita/platform/test/deployment/azure/replica"
)

// All tests share a node and a program.
var (
	node   *replica.Node
	puppet string
)

func TestMain(m *testing.M) {
	if err := run(m); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run(m *testing.M) error {
	folder, err := os.MkdirTemp("", "kesita-replica-")
	if err != nil {
		return err
	}
	node = replica.NewNode(folder, os.DevNull)
	if puppet, err = node.Compile("puppet"); err == nil {
		m.Run()
	}
	return errors.Join(err, node.Close(), os.RemoveAll(folder), goleak.Find())
}

const (
	pace     = 0.1 // a tenth of the real waits
	patience = 3 * time.Minute
)

// world is what the replicas of one test share.
type world struct {
	lines   chan replica.Line
	changed chan struct{}
}

func build() *world {
	return &world{lines: make(chan replica.Line, 10000), changed: make(chan struct{}, 1)}
}

func (w *world) spec(args ...string) replica.Spec {
	probe := func(path string, failures int) *replica.Probe {
		return &replica.Probe{Path: "/health/" + path, Port: 8080, Period: time.Second, Timeout: 30 * time.Second, Failures: failures, Successes: 1}
	}
	return replica.Spec{
		Name: "product--0000001-x", Grace: 30 * time.Second, Pace: pace,
		Containers: []replica.Container{{
			Name: "product", Program: puppet, Args: args,
			Startup: probe("startup", 600), Liveness: probe("live", 3), Readiness: probe("ready", 1),
		}},
		Console: func(line replica.Line) { w.lines <- line },
		Changed: func() {
			select {
			case w.changed <- struct{}{}:
			default:
			}
		},
	}
}

// start runs a replica until the test ends.
func (w *world) start(t *testing.T, spec replica.Spec) *replica.Replica {
	t.Helper()
	started := node.Start(spec)
	t.Cleanup(started.Stop)
	return started
}

// await waits until a state is seen.
func (w *world) await(t *testing.T, one *replica.Replica, what string, holds func(replica.State) bool) replica.State {
	t.Helper()
	deadline := time.After(patience)
	for {
		state := one.State()
		if holds(state) {
			return state
		}
		select {
		case <-w.changed:
		case <-deadline:
			t.Fatalf("never seen: %s; last %+v", what, state)
		}
	}
}

func ready(state replica.State) bool { return state.Ready }

// line waits for a line.
func (w *world) line(t *testing.T, text string) replica.Line {
	t.Helper()
	deadline := time.After(patience)
	for {
		select {
		case line := <-w.lines:
			if line.Text == text {
				return line
			}
		case <-deadline:
			t.Fatalf("no line %q", text)
		}
	}
}
