//go:build nightly

package workflow_test

import (
	"context"
	"fmt"
	"math"
	"os"
	"path"
	"runtime/debug"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination/workflow"
)

// peakGrowth returns how far the resident memory of this process rose while fn ran, in bytes.
func peakGrowth(t *testing.T, fn func()) int {
	t.Helper()
	peak := func() (kB int) {
		status, err := os.ReadFile("/proc/self/status")
		require.NoError(t, err)
		_, rest, _ := strings.Cut(string(status), "VmHWM:")
		_, err = fmt.Sscan(rest, &kB)
		require.NoError(t, err)
		return kB << 10
	}
	debug.FreeOSMemory()
	debug.FreeOSMemory() // pooled buffers survive one collection
	require.NoError(t, os.WriteFile("/proc/self/clear_refs", []byte("5"), 0), "reset the peak")
	before := peak()
	fn()
	return peak() - before
}

// Not parallel: it measures the whole process. The value itself is one of the five.
//
// The runtime's own collections are switched off, because they come at times that depend on the rest of the heap.
// The memory limit is soft, and the runtime exceeds it when its collector gets too little processor time. A case is therefore measured
// again if it exceeds the bound. Copies that the worker keeps for too long show in every measurement.
func TestALargeValueNeedsAtMostFiveTimesItsSizeInMemory(t *testing.T) {
	const size, measurements = 10 << 20, 3
	defer debug.SetGCPercent(debug.SetGCPercent(-1))
	large := func() string { return strings.Repeat("x", size) }
	lines := func(context.Context) (all []string, _ error) {
		for range size / 1024 {
			all = append(all, strings.Repeat("x", 1024-len(`"",`)))
		}
		return all, nil
	}
	s := newSite(t)
	store := func(ctx workflow.Context, id string) (_ string, err error) {
		switch path.Dir(id) {
		case "output":
			return large(), nil
		case "step":
			_, err = workflow.RunStep(ctx, "read", func(context.Context) (string, error) { return large(), nil })
		case "list":
			_, err = workflow.RunStep(ctx, "read", lines)
		case "transaction":
			_, err = workflow.RunTransaction(ctx, "read", func(context.Context, pgx.Tx) (string, error) { return large(), nil })
		case "parent":
			_, err = workflow.Child[string]{ID: "output/0"}.Result(ctx)
		case "history":
			for range 3 {
				_, err = workflow.RunStep(ctx, "read", func(context.Context) (string, error) { return large(), nil })
			}
		}
		if err != nil {
			return "", err
		}
		return receive(ctx, id)
	}
	measure := func(id string) int {
		_, stop := s.work(t, store) // with new connections, because the driver keeps the buffers of the last query
		defer stop()
		return peakGrowth(t, func() {
			s.submit(t, id)
			if path.Dir(id) != "output" { // a replay too
				s.await(t, "DELAYED", id)
				s.send(t, id, "")
			}
			s.await(t, "SUCCESS", id)
		})
	}
	for _, name := range []string{"output", "step", "list", "transaction", "parent", "history"} {
		growth := math.MaxInt
		for n := 0; n < measurements && growth > 5*size; n++ {
			growth = measure(fmt.Sprint(name, "/", n))
			t.Logf("%s: %.1f times", name, float64(growth)/size)
		}
		assert.LessOrEqual(t, growth, 5*size, name)
	}
}
