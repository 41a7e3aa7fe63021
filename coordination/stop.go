package coordination

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/coordination/internal/plain"
	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/coordination/loop"
	"github.com/kesita/platform/coordination/timing"
)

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
// and claims nothing. When a workflow reaches its next step, it is handed over if a live peer can
// continue it. Otherwise it runs on here. The worker keeps its lease, and its pools keep working. No
// workflow loses an attempt, even if the process is killed.
//
// Drain returns nil as soon as no step is running or about to begin. It does not wait for a workflow that
// is waiting, that has been outside any step for 2 s, or that has been cancelled. The exception is a
// dbos.Sleep that ends within the drain time, in a workflow that no peer can continue.
//
// Drain also returns when [Config.DrainTime] (15 s) has passed since the first call, or when ctx ends. If a
// step is still running then, or if the watchdog trips, the error matches [ErrNotDrained]. If the drain is
// switched off or the worker was never launched, Drain does nothing.
//
// A drain cannot be undone, so shut the worker down afterwards. [Runtime.Shutdown] drains by itself,
// but dbos.Shutdown does not. Drain is safe for concurrent use once the worker is launched.
func (r *Runtime) Drain(ctx context.Context) error {
	if !r.beginDrain(ctx) {
		return nil
	}
	d := &r.drain
	ctx, cancel := context.WithDeadline(ctx, d.began.Add(r.settings.drain))
	defer cancel()
	d.claims.Wake()
	select {
	case <-d.empty:
		d.reported.Do(func() { r.log.Info(ctx, event.Shutdown, event.Drained, d.elapsed()) })
		return nil
	case <-r.Verdict():
		return fmt.Errorf("%w: the watchdog has tripped: %s", ErrNotDrained, r.watchdog.Reason())
	case <-r.sdk.Done():
	case <-ctx.Done():
	}
	busy := r.count(plain.Working)
	if busy == 0 {
		return nil
	}
	if r.sdk.Err() == nil {
		d.reported.Do(func() {
			r.log.Warn(ctx, event.Shutdown, event.DrainTimedOut, d.elapsed(), slog.Int("workflows", busy))
		})
	}
	return fmt.Errorf("%w in %d workflows", ErrNotDrained, busy)
}

func (d *drain) elapsed() slog.Attr {
	return slog.Int64("drain_ms", time.Since(d.began).Milliseconds())
}

// drainLeft returns how much of the drain time is left.
func (r *Runtime) drainLeft() time.Duration { return r.settings.drain - time.Since(r.drain.began) }

// runsOn reports whether a draining worker lets a workflow begin a step, after this pause. It does while the drain
// time lasts, unless a peer is known to be able to continue the workflow.
func (r *Runtime) runsOn(workflowID string, pause time.Duration) bool {
	if pause >= r.drainLeft() {
		return false
	}
	ctx, cancel := context.WithTimeout(r.sdk, r.config.Timing.Statement)
	defer cancel()
	has, _ := r.journal.HasSuccessor(ctx, workflowID) // after an error, the step's own check of the lease decides
	return !has
}

// duringDrain marks a background service that keeps running while the worker drains. All others
// stop when the drain begins.
type duringDrain struct{ loop.Service }

// beginDrain starts the drain unless it has started, and reports whether there is one to wait for.
// It does not block.
func (r *Runtime) beginDrain(ctx context.Context) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.stops || !r.launched || r.settings.drain <= 0 || r.watchdogTripped() || r.sdk.Err() != nil {
		return false
	}
	r.drain.starting.Do(func() {
		r.dispatch.Close()
		r.noteStop(ctx)
		r.host.Drain()
		r.progress.Drain(func(workflowID string) bool { return r.runsOn(workflowID, 0) })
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

// returnClaims puts the workflows of a stopping worker back into their queues, each as soon as it has no
// step running. Otherwise they would wait for the slowest step or request of this process.
func (r *Runtime) returnClaims(ctx context.Context) {
	// After a verdict the takeover decides, because one of the workflows may be to blame.
	if !r.watchdogTripped() && r.returnReadyClaims(ctx) {
		select {
		case r.drain.empty <- struct{}{}:
		default:
		}
	}
}

// returnReadyClaims returns the claims that can leave, and reports whether none is left to wait for. A drain
// does not wait for the database: what cannot be returned now is returned later, or taken over.
func (r *Runtime) returnReadyClaims(ctx context.Context) (empty bool) {
	limited, cancel := context.WithTimeout(ctx, r.config.Timing.LeaseCheck)
	defer cancel()
	claims, err := r.journal.OwnClaims(limited)
	if err != nil {
		return r.count(plain.Moving) == 0
	}
	leaving, idle := r.sortClaims(claims)
	stop, _ := r.handBack(ctx, leaving) // the next check tries again
	if len(stop.Quiet)+len(idle) < len(claims) {
		return false
	}
	if len(idle) == 0 || !r.drain.begun.Load() {
		return true
	}
	due, _ := r.journal.AnyDue(limited, idle, r.config.Timing.LeaseCheck, r.drainLeft())
	return !due
}

// sortClaims returns the claims that can be handed over, and those whose runs are not worth waiting for.
//
// It ends each plain run that is held. Its workflow leaves only once its function has returned, so that what
// the function does about the error comes before anything that a peer does. Any other claim that has no run
// must have had none for a while, because the SDK takes a run off its list just before it records the outcome.
func (r *Runtime) sortClaims(claims []journal.Claim) (leaving, idle []string) {
	standing, managed, before := r.standing(), r.host.Active(), r.drain.unrun
	r.drain.unrun = map[string]time.Time{}
	for _, claim := range claims {
		id := claim.WorkflowID
		_, isManaged := managed[id]
		switch at, runs := standing[id]; {
		case !runs:
			r.drain.unrun[id] = cmp.Or(before[id], time.Now())
			if r.fence.Latest(id).Ended() || time.Since(r.drain.unrun[id]) >= r.config.Timing.LeaseCheck {
				leaving = append(leaving, id)
			}
		case at == plain.Idling:
			idle = append(idle, id)
		case at == plain.Held && isManaged:
			leaving = append(leaving, id)
		case at == plain.Held:
			r.endRun(id)
		}
	}
	return leaving, idle
}

// handBack ends this process's runs of the workflows, and puts the workflows back into their queues.
func (r *Runtime) handBack(ctx context.Context, workflowIDs []string) (stop journal.Stop, err error) {
	if len(workflowIDs) == 0 {
		return stop, nil
	}
	stop = journal.Stop{Workflows: workflowIDs, CutOff: r.isStopping()}
	for _, id := range workflowIDs {
		if r.endRun(id) {
			stop.Quiet = append(stop.Quiet, id)
		}
	}
	ctx, cancel := context.WithTimeout(ctx, r.config.Timing.Statement)
	defer cancel()
	returned, err := r.journal.HandBack(ctx, stop)
	if returned > 0 {
		r.log.Info(ctx, event.Shutdown, event.HandedBack, slog.Int("workflows", returned), slog.Bool("cut_off", stop.CutOff))
	}
	return stop, err
}

// returnLastClaims leaves nothing claimed when all work has stopped. It uses at most half of the
// time of ctx, so that the lease can still be released. Any peer's scan returns what remains.
func (r *Runtime) returnLastClaims(ctx context.Context) {
	deadline, _ := ctx.Deadline()
	ctx, cancel := context.WithTimeout(ctx, time.Until(deadline)/2)
	defer cancel()
	const tries = 3 // a statement that was just cancelled may still hold the lock of a row
	for try := range tries {
		claims, err := r.journal.OwnClaims(ctx)
		if err != nil || len(claims) == 0 {
			return
		}
		if try > 0 {
			select {
			case <-ctx.Done():
			case <-time.After(timing.DrainPoll):
			}
		}
		workflowIDs := make([]string, len(claims))
		for i, claim := range claims {
			workflowIDs[i] = claim.WorkflowID
		}
		if _, err := r.handBack(ctx, workflowIDs); err != nil {
			return
		}
	}
}

// standing returns what each workflow that runs here is doing. A workflow of package workflow can
// have steps of both APIs at once.
func (r *Runtime) standing() map[string]plain.Standing {
	standing := r.progress.Standing()
	delete(standing, r.journal.ProbeQueue())
	working, held := r.host.Standing()
	for _, run := range r.host.Between() {
		if time.Since(run.Moved) < r.config.Timing.LeaseCheck {
			standing[run.WorkflowID] = max(standing[run.WorkflowID], plain.Moving)
		}
	}
	for _, id := range held {
		standing[id] = max(standing[id], plain.Held)
	}
	for _, id := range append(working, r.progress.Outlasting()...) {
		standing[id] = plain.Working
	}
	return standing
}

// count returns the number of runs that are working, or have this standing.
func (r *Runtime) count(also plain.Standing) (n int) {
	for _, at := range r.standing() {
		if at == plain.Working || at == also {
			n++
		}
	}
	return n
}

// noteStop reports that the worker stops. The watchdog no longer expects scans and probes.
func (r *Runtime) noteStop(ctx context.Context) {
	r.drain.noted.Do(func() {
		r.drain.began = time.Now()
		r.watchdog.Unwatch(partScan, partProbe)
		r.health.Stopping(ctx)
		r.log.Info(ctx, event.Shutdown, event.Requested, slog.Int("active_workflows", len(r.runs.Active())))
	})
}

// recordStop tells the database that the stop is orderly, so that no workflow loses an attempt if
// the process is killed before all steps have returned.
func (r *Runtime) recordStop() {
	if !r.watchdogTripped() || r.endsForAnOutage() {
		r.lease.BlameNobody()
	}
}

// stopServices stops the background loops, except for those that last as long as the lease.
func (r *Runtime) stopServices() {
	r.recordStop()
	r.services.Stop()
	r.drain.claims.Start(context.Background())
}

// endLease releases the lease, or leaves it to expire. err says why the work has not stopped, and
// is nil if it has.
func (r *Runtime) endLease(ctx context.Context, err error) error {
	if err == nil && !r.watchdogTripped() {
		err = r.awaitParallelSteps(ctx)
	}
	r.drain.claims.Stop()
	r.handovers.Stop()
	r.peers.Stop()
	if err != nil || r.watchdogTripped() {
		r.abandon(err)
		if err == nil {
			return fmt.Errorf("%w: %s", ErrNotClean, r.watchdog.Reason())
		}
		return fmt.Errorf("%w: %w", ErrNotClean, err)
	}
	r.returnLastClaims(ctx)
	return r.release(ctx)
}

// abandon leaves the lease to expire. Work that has not stopped gets no new connections, and those
// that it holds are closed when the process exits.
func (r *Runtime) abandon(err error) {
	ctx, cancel := context.WithTimeout(context.Background(), r.config.Timing.LeaseCheck)
	defer cancel()
	reason, attrs := event.Abandoned, []slog.Attr{}
	if err != nil {
		reason, attrs = event.StageTimedOut, append(attrs, event.Fault(err))
	}
	r.log.Warn(ctx, event.Shutdown, reason, attrs...)
	go r.closePools()
	r.lease.Abandon(ctx)
	r.watchdog.Stop()
}

func (r *Runtime) release(ctx context.Context) error {
	defer r.watchdog.Stop()
	defer r.closePools()
	if err := r.releaseLease(ctx); err != nil {
		r.lease.Abandon(ctx)
		return fmt.Errorf("%w: %w", ErrNotClean, err)
	}
	return nil
}

// releaseLease deletes this executor's probe queue and releases the lease.
func (r *Runtime) releaseLease(ctx context.Context) error {
	if err := r.journal.RemoveProbe(ctx); err != nil {
		r.log.Warn(ctx, event.Shutdown, event.ProbeFailed, event.Fault(err)) // a peer's scan removes it
	}
	held, err := r.lease.Release(ctx)
	if err != nil {
		return err
	}
	r.log.Info(ctx, event.Shutdown, event.Released, slog.Bool("held", held))
	return nil
}

// closeUnlaunched cleans up a Runtime that was never launched. No workflow has run, so the lease is
// released at once, unless the SDK fails to stop.
func (r *Runtime) closeUnlaunched(ctx context.Context) error {
	defer r.watchdog.Stop()
	defer r.closePools()
	var err error
	if r.sdk != nil {
		err = r.mode.closeUnlaunchedSDK()
	}
	if r.lease == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), r.config.Timing.Connect)
	defer cancel()
	if err == nil {
		err = r.releaseLease(ctx)
	}
	if err != nil {
		r.lease.Abandon(ctx)
		r.log.Warn(ctx, event.Startup, event.Abandoned, event.Fault(err))
		return fmt.Errorf("%w: %w", ErrNotClean, err)
	}
	return nil
}

// closePools closes all pools. It waits at most Timing.LeaseCheck for connections that are in use.
func (r *Runtime) closePools() {
	r.early.End()
	r.fence.Close()
	var closing sync.WaitGroup
	for _, pool := range r.pools {
		closing.Go(pool.Close)
	}
	if r.sdkPool != nil {
		closing.Go(r.sdkPool.Close)
	}
	if r.control != nil {
		closing.Go(r.control.Close)
	}
	closed := make(chan struct{})
	go func() { closing.Wait(); close(closed) }()
	limit := time.NewTimer(r.config.Timing.LeaseCheck)
	defer limit.Stop()
	select {
	case <-closed:
	case <-limit.C:
	}
}
