package replay

import (
	"time"

	"github.com/kesita/platform/coordination/internal/undocumented"
	"github.com/kesita/platform/coordination/timing"
)

// A replay that is over stays where it is, so that neither its error paths nor its deferred calls run. It is released in two cases:
// when another replay stands still, perhaps behind a lock that this one holds, and when a probe needs the error that it returns.

// hold blocks a call until the replay is released. The call must then fail, as it would at a shutdown. Code that retries for ever is
// blocked for good.
func (r *Run) hold() {
	const mostCalls = 1000
	parallel := undocumented.InParallelStep()
	r.note(func() { r.halted = r.halted || !parallel })
	<-r.released
	if r.holds.Add(1) > mostCalls {
		select {}
	}
}

// Returned records the error with which the workflow's own function has returned.
func (r *Run) Returned(err error) {
	select {
	case r.returned <- err:
	default:
	}
}

// finish releases the replay, and returns the error of its function, or nil if that does not return.
func (r *Run) finish() error {
	r.release()
	select {
	case err := <-r.returned:
		return err
	case <-time.After(timing.ReplayStall):
		return nil
	}
}
