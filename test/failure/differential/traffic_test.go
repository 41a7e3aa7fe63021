//go:build integration

package differential_test

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"

	"github.com/dbos-inc/dbos-transact-golang/dbos"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/failure/differential/program"
	"github.com/kesita/platform/test/harness"
)

// callsAfterOutage is how many further calls a workflow of the traffic makes when the database is back.
const callsAfterOutage = 10

// caller is a workflow of the traffic. world.mu guards calls and last.
type caller struct {
	id   string
	kind program.Traffic
	// calls counts its calls by their numbers. last is the number of its last one, or 0 during the outage.
	calls map[int]int
	last  int
	// back is closed after the outage.
	back chan struct{}
}

// startTraffic returns when each workflow of the traffic has made a call.
func (w *world) startTraffic() (traffic []*caller) {
	for range program.Processes {
		for _, kind := range []program.Traffic{program.Mailing, program.Charge, program.Chain} {
			c := &caller{id: fmt.Sprint(kind, len(w.callers)), kind: kind, calls: map[int]int{}, back: make(chan struct{})}
			w.locked(func() { w.callers[c.id] = c })
			_, err := dbos.Enqueue[bool](w.client, program.Open, program.TrafficName, kind,
				dbos.WithEnqueueWorkflowID(c.id), dbos.WithEnqueueApplicationVersion(program.Version))
			require.NoError(w.t, err)
			traffic = append(traffic, c)
		}
	}
	for _, c := range traffic {
		require.True(w.t, w.within(5*program.Timing().Lease, func() bool { return len(c.calls) > 0 }), "%s has made no call", c.id)
	}
	return traffic
}

// answerCall plays the other system.
func (w *world) answerCall(response http.ResponseWriter, request *http.Request) {
	var call program.Call
	if body, err := io.ReadAll(request.Body); err != nil || json.Unmarshal(body, &call) != nil {
		return // the process has died
	}
	w.mu.Lock()
	c := w.callers[call.Workflow]
	c.calls[call.Number]++
	isLast := c.last > 0 && call.Number >= c.last
	w.mu.Unlock()
	if c.kind == program.Charge {
		select {
		case <-c.back:
		case <-request.Context().Done():
		}
	}
	_ = json.NewEncoder(response).Encode(isLast)
}

// finishTraffic lets the traffic end, and counts its calls. Plain DBOS must keep the limits too, which shows that they are its own.
func (w *world) finishTraffic(traffic []*caller, outage program.EventKind) {
	for _, c := range traffic {
		w.locked(func() { c.last = len(c.calls) + callsAfterOutage })
		close(c.back)
	}
	observer := harness.Watch(w.t, w.database)
	for _, c := range traffic {
		const status = `select status from dbos.workflow_status where workflow_uuid = $1`
		require.True(w.t, w.within(5*program.Timing().Lease, func() bool { return observer.Text(w.t, status, c.id) == "SUCCESS" }), "%s has not succeeded", c.id)
		w.locked(func() {
			repeated := 0
			for _, times := range c.calls {
				repeated += times - 1
			}
			inDoubt := w.kesita && outage == program.Switchover
			assert.LessOrEqual(w.t, repeated, c.mayRepeat(inDoubt), "calls that %s has repeated after %q", c.id, outage)
			assert.LessOrEqual(w.t, c.calls[c.last], 1, "%s could not note a call long after %q", c.id, outage)
		})
	}
}

// mayRepeat returns how many calls may be repetitions. inDoubt says that the running step may be repeated.
func (c *caller) mayRepeat(inDoubt bool) (calls int) {
	if c.kind == program.Charge {
		calls++ // the outage breaks its transaction
	}
	switch {
	case !inDoubt:
		return calls
	case c.kind == program.Mailing:
		return c.last - callsAfterOutage // it could not note its calls during the outage
	}
	return calls + 1
}
