package coordination

import (
	"context"
	"log/slog"
	"time"

	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/coordination/internal/plain"
	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/coordination/loop"
	"github.com/kesita/platform/coordination/timing"
)

// claimReturns is the loop that puts the workflows of a stopping worker back into their queues, each
// as soon as it has no step running. Otherwise they would wait for the slowest step or request of
// this process.
type claimReturns struct {
	*loop.Loop
	r *Runtime
	// empty is offered a value by each check that finds nothing to wait for.
	empty chan struct{}
	// unrun has the time since which each claim has had no run in this process.
	unrun map[string]time.Time
}

func (r *Runtime) newClaimReturns() *claimReturns {
	c := &claimReturns{r: r, empty: make(chan struct{})}
	c.Loop = loop.New(loop.Every(timing.DrainPoll), func(ctx context.Context) {
		// After a verdict the takeover decides, because one of the workflows may be to blame.
		if !r.watchdogTripped() && c.runOnce(ctx) {
			select {
			case c.empty <- struct{}{}:
			default:
			}
		}
	})
	return c
}

// runOnce returns the claims that can leave, and reports whether none is left to wait for. A drain
// does not wait for the database: what cannot be returned now is returned later, or taken over.
func (c *claimReturns) runOnce(ctx context.Context) (empty bool) {
	r := c.r
	limited, cancel := context.WithTimeout(ctx, r.config.Timing.LeaseCheck)
	defer cancel()
	claims, err := r.journal.OwnClaims(limited)
	if err != nil {
		return r.busy() == 0
	}
	leaving := c.ready(claims)
	stop, _ := r.handBack(ctx, leaving) // the next check tries again
	return len(stop.Quiet) == len(claims)
}

// ready returns the claims whose workflows can be handed over. A claim that has no run must have had
// none for a while, because the SDK takes a run off its list just before it records the outcome.
func (c *claimReturns) ready(claims []journal.Claim) (workflowIDs []string) {
	standing, before := c.r.standing(), c.unrun
	c.unrun = map[string]time.Time{}
	for _, claim := range claims {
		id := claim.WorkflowID
		if at, runs := standing[id]; runs {
			if at == plain.Resting && c.r.drain.begun.Load() {
				workflowIDs = append(workflowIDs, id)
			}
			continue
		}
		since, known := before[id]
		if !known {
			since = time.Now()
		}
		if c.unrun[id] = since; time.Since(since) >= c.r.config.Timing.LeaseCheck {
			workflowIDs = append(workflowIDs, id)
		}
	}
	return workflowIDs
}

// handBack ends this process's runs of the workflows, and puts the workflows back into their queues.
func (r *Runtime) handBack(ctx context.Context, workflowIDs []string) (stop journal.Stop, err error) {
	if len(workflowIDs) == 0 {
		return stop, nil
	}
	t := r.config.Timing
	stop = journal.Stop{Workflows: workflowIDs, Since: time.Since(r.drain.began), CutOff: r.isStopping(), Preference: t.Scan}
	if stop.CutOff && r.drain.ranOut.Load() {
		stop.Wait = t.Drain()
	}
	for _, id := range workflowIDs {
		if r.letGo(id) {
			stop.Quiet = append(stop.Quiet, id)
		}
	}
	ctx, cancel := context.WithTimeout(ctx, t.Statement)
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

// progress returns what follows the SDK's own steps and waits.
func (r *Runtime) progress() *plain.Progress {
	if r.plain != nil {
		return r.plain.progress
	}
	return r.sdkWaits.Progress()
}

// standing returns what each workflow that runs here is doing. A workflow of package workflow can
// have steps of both APIs at once.
func (r *Runtime) standing() map[string]plain.Standing {
	standing := r.progress().Standing()
	delete(standing, r.journal.ProbeQueue())
	working, held := r.host.Standing()
	for _, id := range held {
		standing[id] = max(standing[id], plain.Resting)
	}
	for _, id := range working {
		standing[id] = plain.Working
	}
	return standing
}

// busy counts the runs that a drain has to wait for. Once the SDK's context has ended, only steps
// count: the runs that were resting then return through their own code, and cannot begin another step.
func (r *Runtime) busy() (n int) {
	standing := r.standing()
	ended := r.sdk.Err() != nil // read second, because the end may have changed the standings
	for _, at := range standing {
		if at == plain.Working || at == plain.Moving && !ended {
			n++
		}
	}
	return n
}
