package coordination

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/coordination/loop"
)

// ErrNotDrained is returned by [Drain] and [Runtime.Drain] if steps are still running. No work is
// lost: the shutdown that follows cancels those steps, and another worker runs them again.
var ErrNotDrained = errors.New("steps are still running")

// Drain is [Runtime.Drain] for a context from [NewContext]. Call it before dbos.Shutdown, which
// would otherwise cancel the running steps at once. For any other context, the error matches
// [ErrConfiguration].
func Drain(sdk context.Context) error {
	r := RuntimeOf(sdk)
	if r == nil {
		return fmt.Errorf("%w: Drain needs the context that NewContext returned", ErrConfiguration)
	}
	return r.Drain(context.WithoutCancel(sdk))
}

// Drain lets the running steps finish before a shutdown. From this call on, the worker is not ready
// and claims nothing. It hands each workflow over to its peers when the workflow reaches its next
// step, or at once if it only waits. A workflow that has no further step ends here. The worker keeps
// its lease, and its pools keep working. No workflow loses an attempt, even if the process is killed.
//
// Drain returns nil as soon as no step is running. It returns an error that matches [ErrNotDrained]
// when [Config.DrainTime] (15 s) has passed since the first call, when ctx ends, or when the watchdog
// trips. If the drain is switched off or the worker was never launched, Drain does nothing.
// It does not wait for the step of a workflow that has been cancelled.
//
// A drain cannot be undone, so shut the worker down afterwards. [Runtime.Shutdown] drains by itself,
// but dbos.Shutdown does not. Drain is safe for concurrent use once the worker is launched.
func (r *Runtime) Drain(ctx context.Context) error {
	if !r.beginDrain(ctx) {
		return nil
	}
	d := r.drain
	ctx, cancel := context.WithDeadline(ctx, d.began.Add(r.config.drainTime()))
	defer cancel()
	d.claims.Wake()
	select {
	case <-d.claims.empty:
		d.reported.Do(func() { r.log.Info(ctx, event.Shutdown, event.Drained, d.elapsed()) })
		return nil
	case <-r.Verdict():
		return fmt.Errorf("%w: the watchdog has tripped: %s", ErrNotDrained, r.watchdog.Reason())
	case <-r.sdk.Done():
	case <-ctx.Done():
	}
	busy := r.busy()
	if busy == 0 {
		return nil
	}
	if r.sdk.Err() == nil {
		d.ranOut.Store(true)
		d.reported.Do(func() {
			r.log.Warn(ctx, event.Shutdown, event.DrainTimedOut, d.elapsed(), slog.Int("workflows", busy))
		})
	}
	return fmt.Errorf("%w in %d workflows", ErrNotDrained, busy)
}

// drain is the state of a worker that stops.
type drain struct {
	claims *claimReturns
	// begun is set when the worker has stopped claiming and beginning steps. ranOut is set when steps
	// have outlasted the drain.
	begun, ranOut atomic.Bool
	// began is when the stop was requested. It is written inside noted.
	began                     time.Time
	noted, starting, reported sync.Once
}

func (d *drain) elapsed() slog.Attr {
	return slog.Int64("drain_ms", time.Since(d.began).Milliseconds())
}

// duringDrain marks a background service that keeps running while the worker drains. All others
// stop when the drain begins.
type duringDrain struct{ loop.Service }

// beginDrain starts the drain unless it has started, and reports whether there is one to wait for.
// It does not block.
func (r *Runtime) beginDrain(ctx context.Context) bool {
	if r.plain != nil {
		r.plain.mu.Lock()
		defer r.plain.mu.Unlock()
		if r.plain.stops {
			return false
		}
	}
	if !r.launched || r.config.drainTime() <= 0 || r.watchdogTripped() || r.sdk.Err() != nil {
		return false
	}
	r.drain.starting.Do(func() {
		r.dispatch.Close()
		r.host.Drain()
		r.progress().Drain()
		r.noteStop(ctx)
		r.drain.begun.Store(true)
		go r.stopClaiming(context.WithoutCancel(ctx))
	})
	return true
}

// stopClaiming records the stop before the first workflow is handed over, so that no peer leaves a
// workflow to this worker. It then stops the services that look for work.
func (r *Runtime) stopClaiming(ctx context.Context) {
	r.recordStop()
	r.drain.claims.Start(ctx)
	for _, service := range r.services {
		if _, stays := service.(duringDrain); !stays {
			service.Stop()
		}
	}
}

// drainWithin drains at the beginning of a shutdown, and returns the time that is left for the rest
// of it. The default drain is part of Timing.Shutdown, even if it began earlier, and a longer one
// comes on top. If ctx has a deadline, the drain leaves enough of its time to cancel the steps that
// have not finished.
func (r *Runtime) drainWithin(ctx context.Context) (left time.Duration) {
	t := r.config.Timing
	if deadline, limited := ctx.Deadline(); limited {
		var cancel context.CancelFunc
		ctx, cancel = context.WithDeadline(ctx, deadline.Add(-min(t.Shutdown-t.Drain(), time.Until(deadline)/2)))
		defer cancel()
	}
	_ = r.Drain(ctx) // it logs the steps that are still running, and the shutdown cancels them
	if !r.drain.begun.Load() {
		return t.Shutdown
	}
	return t.AfterDrain(time.Since(r.drain.began))
}
