package replay

import (
	"context"
	"time"

	"github.com/dbos-inc/dbos-transact-golang/dbos"

	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/coordination/timing"
)

// A replay is ended as a run is at a shutdown: its context ends, and its calls fail. Its function then returns,
// and gives back the locks that it holds.
//
// A worker ends each replay at once. A process that only checks puts that off, because the real runs may be going on
// meanwhile, and should not seem to have failed. It has to end its replays once one of them stands still.

// mostFailures is how many calls of a released replay fail. Code that ignores them all is taken to try again for ever. Nothing
// can make it return, so its next call blocks until the SDK is shut down.
const mostFailures = 1000

type suspensionOf struct{ workflowID string }

// suspend blocks such a call.
func (c *Checker) suspend(workflowID string) {
	if _, told := c.answers.LoadOrStore(suspensionOf{workflowID}, true); !told && c.Suspended != nil {
		c.Suspended(workflowID)
	}
	c.config.Fence.Suspend(c.config.SDK.Done())
	time.Sleep(timing.Batch) //nolint:forbidigo // it must not spin after the shutdown either
}

// ending says when the replays that are over are released.
type ending struct {
	// due ends when they are. begin ends it.
	due   context.Context
	begin context.CancelFunc
}

// newEnding returns the ending for Config.Exited.
func newEnding(exited <-chan struct{}) (e ending) {
	e.due, e.begin = context.WithCancel(context.Background())
	if exited == nil {
		e.begin()
	} else {
		go func() { <-exited; e.begin() }()
	}
	return e
}

// replay returns a Run that is over. If it has been released, its function has had time to return, so that what it
// does about its error comes before anything that the workflow does after a move.
func (c *Checker) replay(ctx context.Context, w *registered, s *journal.Snapshot) (*Run, error) {
	r := newRun(s)
	sdk, err := c.enter(r)
	if err != nil {
		return nil, err
	}
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	r.metQuarantine = func(step int, awaited string) bool {
		quarantined, _, err := c.config.Journal.Awaited(ctx, awaited)
		if err != nil {
			fail(err)
		}
		return quarantined && (!w.managed || s.Steps[step].Name == "") // otherwise package workflow assumes a timeout
	}
	sdk, release := dbos.WithCancel(sdk)
	held, letFail := context.WithCancel(sdk)
	r.released, r.unblock, r.suspend = held.Done(), c.ending.begin, func() { c.suspend(s.WorkflowID) }
	r.Bar = func() func() { return r.bar(c.config.Fence) }
	go func() {
		defer close(r.returned)
		if !w.managed { // package workflow runs the function on another goroutine
			defer r.Bar()()
		}
		r.call(func() error {
			_, err := w.entry(sdk, s.Input, s.Serialization)
			return err
		})
	}()
	r.await(ctx)
	if w.revealing { // its context ends only afterwards, because code may return the context's error in place of that of its call
		letFail()
		defer release()
	} else {
		context.AfterFunc(c.ending.due, func() { release(); letFail() })
	}
	if c.Resumed != nil && !r.halted && !r.refused && r.beyond < 0 && r.result().Verdict == Doubtful {
		go func() { <-r.returned; c.Resumed(s.WorkflowID) }()
	}
	if c.ending.due.Err() != nil || w.revealing {
		select {
		case <-r.returned:
		case <-ctx.Done():
		case <-time.After(timing.ReplayStall):
		}
	}
	return r, context.Cause(ctx)
}

// standsStill is called when the code has made no call for a while.
func (r *Run) standsStill() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.halted && r.beyond < 0 {
		r.unblock()
	}
}
