//go:build integration

package failure_test

import (
	"flag"
	"fmt"
	"net/http"
	"os"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination/timing"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
)

// parallel is how many tests may wait or run at a time; atOnce how many of those whose workers keep short deadlines, and
// patientAtOnce of those in production's timing, which wait for minutes and need no processor for it, but for their starts.
const (
	parallel      = "128"
	atOnce        = 4
	patientAtOnce = 16
)

// places are taken by tests with short deadlines, patientPlaces by those in production's timing.
//
// One machine a test binary: all tests share its places.
var places, patientPlaces = make(chan struct{}, atOnce), make(chan struct{}, patientAtOnce)

// share makes a test with short deadlines one of few that run side by side.
func share(t *testing.T) {
	t.Helper()
	t.Parallel()
	places <- struct{}{}
	t.Cleanup(func() { <-places })
	harness.Admit(t)
}

// wait makes a test in production's timing one of some that run side by side.
func wait(t *testing.T) {
	t.Helper()
	t.Parallel()
	patientPlaces <- struct{}{}
	t.Cleanup(func() { <-patientPlaces })
	harness.Admit(t)
}

func TestMain(m *testing.M) {
	flag.Parse()
	_ = flag.Set("test.parallel", parallel)
	os.Exit(harness.Main(m))
}

// profile is a pace of workers. factor is its part of production's timing.
type profile struct {
	timing.Timing
	factor float64
}

func scaled(factor float64) profile { return profile{timing.Production().Scale(factor), factor} }

// alongside lets a test run with the others: among few when its pace is short.
func (p profile) alongside(t *testing.T) {
	t.Helper()
	if p.factor < 1 {
		share(t)
		return
	}
	wait(t)
}

// production is the pace of production.
func production() profile { return scaled(1) }

// fifth is a fifth of it: the workers of these tests share a machine with many others.
func fifth() profile { return scaled(0.2) }

// environment is what a worker of the database needs in this pace.
func (p profile) environment(d *fixture.Database, more ...string) []string {
	return harness.Environment(d, append([]string{fmt.Sprint("TIMING=", p.factor)}, more...)...)
}

// environment is what a worker needs in a fifth of production's timing.
func environment(d *fixture.Database, more ...string) []string {
	return fifth().environment(d, more...)
}

// fleet keeps some workers running: one that ended is replaced by a fresh one.
type fleet struct {
	environ []string
	size    int
	workers []*harness.Worker
}

// living starts what is missing and returns how many have died so far.
func (f *fleet) living(t *testing.T) (deaths int) {
	t.Helper()
	alive := 0
	for _, w := range f.workers {
		if w.Running() {
			alive++
		}
	}
	for ; alive < f.size; alive++ {
		f.workers = append(f.workers, harness.Start(t, f.environ))
	}
	return len(f.workers) - f.size
}

// awaitReady waits until as many workers as there should be are ready, and replaces those that end meanwhile.
func (f *fleet) awaitReady(t *testing.T) {
	t.Helper()
	harness.Await(t, "the fleet is ready", func() bool {
		f.living(t)
		ready := 0
		for _, w := range f.workers {
			if w.Running() && w.Ask(t, "ready") == http.StatusOK {
				ready++
			}
		}
		return ready == f.size
	})
}

// mustStopCleanly asks all that run to end.
func (f *fleet) mustStopCleanly(t *testing.T) {
	t.Helper()
	for _, w := range f.workers {
		if w.Running() {
			w.MustStopCleanly(t)
		}
	}
}

// clock is the database's time in milliseconds.
func clock(t *testing.T, o *harness.Observer) int64 {
	t.Helper()
	return number(t, o, `select (extract(epoch from clock_timestamp()) * 1000)::bigint`)
}

// number is the one number of a query's one row.
func number(t *testing.T, o *harness.Observer, sql string, args ...any) int64 {
	t.Helper()
	n, err := strconv.ParseInt(o.Text(t, sql, args...), 10, 64)
	require.NoError(t, err)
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

// about are the IDs of count workflows.
func about(prefix string, count int) []string {
	ids := make([]string, count)
	for i := range ids {
		ids[i] = fmt.Sprint(prefix, i)
	}
	return ids
}
