package workflow

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/coordination/pgerr"
	"github.com/kesita/platform/coordination/timing"
)

// A long pause between two tries of a step is a wait. The step's state is kept with that wait, and
// not in a checkpoint, so a history does not depend on how often a step was tried.

// pause waits for the next try after one that has failed with last. It returns nil, or the step's error.
// The test kit advances its clock instead of waiting.
func (s *step) pause(ctx, limited context.Context, last error) error {
	r, d := runOf(ctx), max(s.tried.Backoff, s.calls.askedPause())
	spent := time.Since(s.began)
	if r.rehearsal != nil || s.away { // an outage must not count against the budget of the next run
		spent = s.tried.Spent
	}
	now, left := r.now(), s.budget-spent
	if r.rehearsal != nil {
		*r.rehearsal.Clock = r.rehearsal.Clock.Add(min(d, left))
		s.tried.Spent += d
	}
	// A run that has called the SDK may have a parallel step, which the end of the run would cut off.
	_, ofCheckpoint := errors.AsType[checkpointError](last)
	leaves := d > timing.ShortSleep && !r.calledSDK() && !ofCheckpoint && pgerr.Of(last) != pgerr.Outage
	if r.rehearsal == nil && pgerr.Of(last) != pgerr.Outage {
		d = spread(d, min(s.host.config.Timing.StepRetryOthers, left-d))
	}
	due := now.Add(d)
	s.calls.pausesUntil(due)
	switch {
	case d >= left && (leaves || r.rehearsal != nil):
		return s.timeoutError(ctx, limited, fmt.Errorf("the next try would be due in %s: %w", d, last))
	case leaves:
		report := s.report(0)
		s.tried.Begun, s.tried.Fault, s.tried.Error, s.tried.Spent = report.Try, report.Fault, report.Error, spent+d
		return s.leave(r, due)
	case r.rehearsal == nil && r.pauseUnlessDraining(limited, d) != nil:
		return s.timeoutError(ctx, limited, last)
	}
	return nil
}

// spread lengthens a pause at random, so that steps which failed together do not come back together.
// It adds less than half of the pause, and less than half of room.
func spread(d, room time.Duration) time.Duration {
	return d + rand.N(max(min(d, room)/2, 1))
}

// leave suspends the workflow until the step's next try is due. It returns only if that fails.
func (s *step) leave(r *run, due time.Time) error {
	w := journal.Wait{Step: r.next() - 1, Name: s.name, Kind: journal.ForTime, Subject: r.WorkflowID, Until: due.Truncate(time.Millisecond), Tries: &s.tried}
	err := r.transact(func(tx journal.Tx) error { return tx.Suspend(r.sdk, r.WorkflowID, w) })
	if err == nil {
		r.exitRun()
	}
	return err
}

// resume restores the state of a step that has paused in an earlier run. If the workflow was woken
// early, as by an operator, it waits for the rest of the pause.
func (s *step) resume(ctx context.Context) error {
	r := runOf(ctx)
	w := r.past.Wait
	if w == nil || w.Tries == nil || w.Step != r.next()-1 {
		return nil
	}
	s.tried = *w.Tries
	left := w.Until.Sub(r.now())
	if left > timing.ShortSleep {
		return s.leave(r, w.Until)
	}
	err := pause(ctx, left)
	s.began, s.calls.tries, s.calls.fault = time.Now().Add(-s.tried.Spent), s.tried.Begun, s.tried.Fault
	return err
}
