package monitor

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/coordination/loop"
	"github.com/kesita/platform/coordination/timing"
)

// Watchdog ends the process when a watched part has made no progress for Timing.Watchdog, or when
// Trip is called. It first closes the Verdict channel, which starts a graceful shutdown. After
// Timing.ForcedExit it exits, whatever the process is doing.
type Watchdog struct {
	*loop.Loop
	timing  timing.Timing
	log     *event.Log
	state   atomic.Int32
	reason  atomic.Pointer[event.Reason]
	verdict chan struct{}
	exit    *time.Timer
	stopped chan struct{}

	// mu guards the fields below.
	mu      sync.Mutex
	parts   map[string]part
	patient bool
	// excused is the time of the last Excuse, firstExcused that of the first in its series, and looked that of the last look at the parts.
	excused, firstExcused, looked time.Time
}

// A watchdog leaves stateWatching only once, through Trip or Stop, whichever comes first.
const (
	stateWatching int32 = iota
	stateTripped
	stateStopped
)

type part struct {
	last    time.Time
	stalled event.Reason
}

// NewWatchdog returns a watchdog that watches nothing yet. exit must end the process. The goroutine
// that will call exit is started here. It takes no lock, logs nothing and allocates nothing, so
// neither a held lock nor a full heap can stop it.
func NewWatchdog(t timing.Timing, log *event.Log, exit func()) *Watchdog {
	w := &Watchdog{timing: t, log: log, verdict: make(chan struct{}), stopped: make(chan struct{}), parts: map[string]part{}}
	w.exit = time.NewTimer(t.Lease)
	w.exit.Stop()
	expired, stopped := w.exit.C, w.stopped
	go func() {
		select {
		case <-expired:
			exit()
		case <-stopped:
		}
	}()
	w.Loop = loop.New(loop.Every(t.WatchdogTick), w.runOnce)
	return w
}

// Stop stops watching. If the watchdog has already tripped, the process still exits.
func (w *Watchdog) Stop() {
	w.Loop.Stop()
	if w.state.CompareAndSwap(stateWatching, stateStopped) {
		close(w.stopped)
	}
}

// Watch adds a part that, from now on, must make progress at least every Timing.Watchdog. stalled
// is the reason that is logged if it does not.
func (w *Watchdog) Watch(name string, stalled event.Reason) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.parts[name] = part{last: time.Now(), stalled: stalled}
}

// Unwatch stops watching the named parts.
func (w *Watchdog) Unwatch(names ...string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, name := range names {
		delete(w.parts, name)
	}
}

// Progress records that a part has completed an operation that it started at began. The start time
// is what counts, so that a slow reply cannot extend the limit. A time before the last recorded one
// is ignored.
func (w *Watchdog) Progress(name string, began time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if p, known := w.parts[name]; known && began.After(p.last) {
		p.last = began
		w.parts[name] = p
	}
}

// BePatient makes the watchdog count a stall only from the last Excuse. After a series of them, it also allows
// for the pause between the SDK's retries, which has grown to about the length of the series.
func (w *Watchdog) BePatient() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.patient = true
}

// Excuse records that the database or a pool could not serve the process just now. The watchdog does the same when it
// finds that the whole process was paused.
func (w *Watchdog) Excuse() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.excuse()
}

func (w *Watchdog) excuse() {
	if time.Since(w.excused) > w.timing.Watchdog {
		w.firstExcused = time.Now()
	}
	w.excused = time.Now()
}

// ExcusedWithin reports whether the last Excuse is more recent than d.
func (w *Watchdog) ExcusedWithin(d time.Duration) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.notePause()
	return !w.excused.IsZero() && time.Since(w.excused) < d
}

// notePause excuses a process in which the watchdog itself has missed several looks. The caller holds mu.
func (w *Watchdog) notePause() {
	const missedLooks = 5
	if !w.looked.IsZero() && time.Since(w.looked) > missedLooks*w.timing.WatchdogTick {
		w.excuse()
	}
}

// Ages returns, for each part, how long ago its last successful operation started.
func (w *Watchdog) Ages() map[string]time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	ages := make(map[string]time.Duration, len(w.parts))
	for name, p := range w.parts {
		ages[name] = time.Since(p.last)
	}
	return ages
}

// Trip makes the process end within Timing.ForcedExit. Further calls, and calls after Stop, have no
// effect. It takes no lock, and it closes the Verdict channel before it logs, so a blocked log
// delays only the caller.
func (w *Watchdog) Trip(reason event.Reason, attrs ...slog.Attr) {
	if !w.state.CompareAndSwap(stateWatching, stateTripped) {
		return
	}
	w.exit.Reset(w.timing.ForcedExit) // first, so that nothing below can delay the exit
	w.reason.Store(&reason)
	close(w.verdict)
	attrs = append(attrs, slog.Int64("forced_exit_ms", w.timing.ForcedExit.Milliseconds()))
	w.log.Error(context.Background(), event.Watchdog, reason, attrs...)
}

// Verdict returns a channel that is closed when the watchdog trips.
func (w *Watchdog) Verdict() <-chan struct{} { return w.verdict }

// Reason returns why the watchdog tripped, or "" if it has not.
func (w *Watchdog) Reason() event.Reason {
	if reason := w.reason.Load(); reason != nil {
		return *reason
	}
	return ""
}

func (w *Watchdog) runOnce(context.Context) {
	stalled, name, age := w.stalled()
	if name != "" {
		w.Trip(stalled, slog.String("part", name), slog.Int64("age_ms", age.Milliseconds()))
	}
}

func (w *Watchdog) stalled() (reason event.Reason, name string, age time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.notePause()
	w.looked = time.Now()
	if w.patient && time.Since(w.excused) <= w.timing.Watchdog+min(2*w.excused.Sub(w.firstExcused), timing.LongestSDKRetry) {
		return "", "", 0
	}
	for n, p := range w.parts {
		if since := time.Since(p.last); since > w.timing.Watchdog && since > age {
			reason, name, age = p.stalled, n, since
		}
	}
	return reason, name, age
}
