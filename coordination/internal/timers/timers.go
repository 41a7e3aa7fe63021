// Package timers wakes the workflows of package workflow, and fires their schedules, when the time has come.
package timers

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/coordination/loop"
	"github.com/kesita/platform/coordination/timing"
	"github.com/kesita/platform/coordination/workflow"
)

// Config configures Timers.
type Config struct {
	Journal *journal.Journal
	Host    *workflow.Host
	Timing  timing.Timing
	Log     *event.Log
	// NoSchedules is set in a worker that is kept for earlier work.
	NoSchedules bool
}

// Timers is the loop that handles everything that becomes due with time: the ends of sleeps,
// deadlines, schedules, and wake-ups that a commit missed. It runs once per polling interval, and
// whenever a sleep ends. Logs call it "waking".
//
// The query that polls the peers also returns when the next workflow is due. While that is more
// than a polling interval away, the loop needs no query of its own.
type Timers struct {
	*loop.Loop
	config       Config
	poll, period time.Duration
	// idle is the time of the last poll of the peers, or nil unless that poll found nothing due
	// within a polling interval.
	idle atomic.Pointer[clockReading]
	// planned is set while the timer of RunSoon is pending. forced is set when it has fired, and
	// makes the next iteration query the database.
	planned, forced atomic.Bool
}

// clockReading is a reading of the database's clock, and one of this process's clock just after it.
type clockReading struct{ database, local time.Time }

// New returns the loop. Call Start to run it.
func New(config Config) *Timers {
	w := &Timers{config: config, poll: config.Timing.QueuePoll}
	w.Loop = loop.New(func() time.Duration { return w.period }, loop.Lasting(config.Log, "waking", config.Timing.Blind(), w.runOnce))
	return w
}

// RunSoon makes the loop query the database after timing.FruitlessPause, whatever the last poll of
// the peers found. It is called when a workflow has begun to wait. If the awaited message or result
// was committed concurrently, neither transaction saw the other, and only this loop can wake the
// workflow.
func (w *Timers) RunSoon() {
	if !w.planned.Swap(true) {
		time.AfterFunc(timing.FruitlessPause, func() {
			w.planned.Store(false)
			w.forced.Store(true)
			w.Wake()
		})
	}
}

// Note takes the result of a poll of the peers, which says whether anything is due.
func (w *Timers) Note(seen journal.Outlook, err error) {
	switch {
	case err != nil, w.poll <= timing.Look: // this loop runs more often than the peers are polled
		w.idle.Store(nil)
	case seen.Due == nil || seen.Due.Sub(seen.Now) > w.poll:
		w.idle.Store(&clockReading{seen.Now, time.Now()})
	case w.idle.Swap(nil) != nil:
		w.Wake()
	}
}

func (w *Timers) runOnce(ctx context.Context) error {
	w.period = w.poll
	now, err := w.wakeDue(ctx)
	if err == nil && !w.config.NoSchedules {
		_, err = w.config.Host.Tick(ctx, now)
	}
	return err
}

// wakeDue wakes the workflows that are due, and returns the database's time.
func (w *Timers) wakeDue(ctx context.Context) (time.Time, error) {
	const mostRuns = 20 // per polling interval, however many sleeps end
	began := time.Now()
	if idle := w.idle.Load(); !w.forced.Swap(false) && idle != nil && began.Sub(idle.local) < w.poll {
		return idle.database.Add(began.Sub(idle.local)), nil
	}
	now, next, err := w.config.Journal.Attend(ctx)
	if err == nil && next != nil && next.Sub(now) < w.poll {
		w.period = min(w.poll, time.Since(began)+max(next.Sub(now), w.poll/mostRuns))
	}
	return now, err
}
