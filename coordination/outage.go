package coordination

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/coordination/lease"
	"github.com/kesita/platform/coordination/pgerr"
	"github.com/kesita/platform/coordination/timing"
)

// checkRuns implements lease.Config.Check. Unless the server is known to have lost nothing, it aborts each run whose
// claim or checkpoints are gone, and has each step repeated whose writes may be. An aborted run's workflow goes back into
// its queue at no cost, and continues from the journal.
func (r *Runtime) checkRuns(ctx context.Context, tx pgx.Tx, change lease.Change) error {
	if !r.mayRun.Load() {
		return nil
	}
	r.outages.Note()
	r.fence.ServerChanged()
	if change.Intact {
		r.logChange(ctx, change, 0, 0)
		return nil
	}
	runs := r.fence.Account(slices.Concat(r.dispatch.Expected(), r.runs.Running()), change.Kept)
	lost, err := r.journal.CheckRuns(ctx, tx, runs, change.Crashed, r.config.Timing.Watchdog)
	if err != nil {
		return err
	}
	aborted := 0
	for _, id := range slices.Concat(lost, runs.Discarded) {
		if id != r.journal.ProbeQueue() && !r.fence.Latest(id).Ended() {
			aborted++
			r.endRun(id)
			go r.returnDropped(id)
		}
	}
	r.logChange(ctx, change, aborted, runs.InDoubt)
	return nil
}

func (r *Runtime) logChange(ctx context.Context, change lease.Change, aborted, inDoubt int) {
	r.log.Warn(ctx, event.Coordination, event.ServerChanged,
		slog.Bool("clean_restart", change.Intact), slog.Int("runs_discarded", aborted), slog.Int("steps_in_doubt", inDoubt))
}

// requeueAborted implements runfence.Fence.Aborted. Package plain requeues its own workflows.
func (r *Runtime) requeueAborted(workflowID string) {
	r.log.Warn(r.sdk, event.Workflow, event.Infrastructure, slog.String("workflow_id", workflowID))
	go func() {
		r.awaitDatabase()
		r.returnDropped(workflowID)
	}()
}

// awaitDatabase blocks for as long as an outage lasts, or until the SDK is shut down.
func (r *Runtime) awaitDatabase() {
	for {
		if _, err := r.lease.CheckShared(r.sdk); pgerr.Of(err) != pgerr.Outage {
			return
		}
		select {
		case <-r.sdk.Done():
			return
		case <-time.After(r.config.Timing.LeaseCheckRetry):
		}
	}
}

// noteOutage records that a renewal has failed, or that a login is refused.
func (r *Runtime) noteOutage() {
	r.outages.Note()
	r.watchdog.Excuse()
}

// excuseOutage tells the watchdog that the database could not serve this process, if that is what err says.
func (r *Runtime) excuseOutage(err error) {
	if pgerr.Of(err) == pgerr.Outage {
		r.watchdog.Excuse()
	}
}

// endsForAnOutage reports whether the watchdog has tripped because the database was away. No workflow is to blame then.
func (r *Runtime) endsForAnOutage() bool {
	stalls := []event.Reason{event.RenewalStalled, event.ScanStalled, event.ProbeStalled}
	return slices.Contains(stalls, r.watchdog.Reason()) && r.watchdog.ExcusedWithin(r.config.Timing.Watchdog)
}

// failedStarts remembers since when an outage has kept this process from starting. The workers that ended during that
// outage could not record it, so the next Runtime does.
var failedStarts struct { //nolint:gochecknoglobals // each attempt to start has a Runtime of its own
	sync.Mutex
	since time.Time
}

// noteStart records the result of an attempt to start.
func noteStart(err error) {
	failedStarts.Lock()
	defer failedStarts.Unlock()
	if pgerr.Of(err) != pgerr.Outage {
		failedStarts.since = time.Time{}
	} else if failedStarts.since.IsZero() {
		failedStarts.since = time.Now()
	}
}

func awaySince() time.Time {
	failedStarts.Lock()
	defer failedStarts.Unlock()
	return failedStarts.since
}

// lockedOut reports whether one of this worker's statements on the journal is waiting for a lock,
// such as that of a migration or of an application's long transaction. A restart would not help
// such a worker, and would cost its workflows an attempt.
func (r *Runtime) lockedOut(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, r.config.Timing.Statement)
	defer cancel()
	waits, err := r.journal.WaitsForLock(ctx)
	return err == nil && waits
}

// excuseLockWaits counts waiting for a lock as progress of a probe or a scan that is late. The
// renewals have no such excuse.
func (r *Runtime) excuseLockWaits(ctx context.Context) {
	ages, asked := r.watchdog.Ages(), time.Now()
	if max(ages[partProbe], ages[partScan]) > r.config.Timing.Probe+r.config.Timing.Scan && r.lockedOut(ctx) {
		r.watchdog.Progress(partProbe, asked)
		r.watchdog.Progress(partScan, asked)
	}
}

// tripUnlessExcused trips the watchdog, except for a queue whose polls are waiting for a lock, or could not be served.
func (r *Runtime) tripUnlessExcused(reason event.Reason, attrs ...slog.Attr) {
	stall := r.config.Timing.BacklogStall(timing.Production().ClaimBackoff)
	if reason != event.QueueStalled || !r.watchdog.ExcusedWithin(stall) && !r.lockedOut(context.Background()) {
		r.watchdog.Trip(reason, attrs...)
	}
}
