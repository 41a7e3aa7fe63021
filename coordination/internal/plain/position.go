package plain

import (
	"time"
	"weak"

	"github.com/kesita/platform/coordination/internal/goroutine"
	"github.com/kesita/platform/coordination/internal/undocumented"
)

// position is what is known about the latest run of one workflow.
type position struct {
	number int64
	// run is the anchor of the run that last looked up a step.
	run weak.Pointer[byte]
	// goroutine is that of the run's function. It is read once, at the first step that works.
	goroutine uint64
	// moved is the time of its last statement, and stepped that of the last one that began or ended a step.
	moved, stepped time.Time
	// open has each step that has begun and not ended, by its number. With dbos.Go there can be several.
	open map[int]openStep
	// wait is the number of the wait that the workflow's function has entered, or notWaiting. The
	// end of a sleep causes no statement, so a sleep stays here until the next step.
	wait   int
	sleeps bool
	// timeout ends the wait shortly before its deadline. It is nil if no deadline is known.
	timeout *time.Timer
}

// openStep is when a step began, and on which goroutine. That of the workflow's function may be given as 0, because
// reading a goroutine's number is slow.
type openStep struct {
	began     time.Time
	goroutine uint64
	// retry is nil until a try has failed.
	retry *Retry
}

// leaveWait records that the workflow is in no wait.
func (at *position) leaveWait() {
	delete(at.open, at.wait)
	at.wait = notWaiting
	if at.timeout != nil {
		at.timeout.Stop()
		at.timeout = nil
	}
}

// lookedUp records that a run has looked for the checkpoint of a step.
func (at *position) lookedUp(anchor *byte, step stepStatement, found bool) {
	if at.run.Value() != anchor {
		at.run, at.goroutine = weak.Make(anchor), 0
		at.leaveWait()
		clear(at.open)
	}
	// Steps are numbered in the order of the workflow's code. A lower number belongs to a parallel
	// step that was started before the wait. The same number is used again after a handle's timeout.
	if step.purpose != undocumented.Bookkeeping && step.Number >= at.wait {
		at.leaveWait()
		at.sleeps = step.purpose == undocumented.Sleeping
		if at.sleeps || step.purpose == undocumented.Awaiting && !found {
			at.wait = step.Number
		}
	}
	if found {
		delete(at.open, step.Number)
	} else {
		at.open[step.Number] = openStep{at.moved, step.goroutine, at.open[step.Number].retry} // a transaction looks again in each try
		if step.purpose == undocumented.Working && step.goroutine == 0 && at.goroutine == 0 {
			at.goroutine = goroutine.ID()
		}
	}
}

// recorded records that a step has its checkpoint, and reports whether that ends a wait.
func (at *position) recorded(step int) (endsWait bool) {
	delete(at.open, step)
	if step != at.wait || at.sleeps {
		return false
	}
	at.leaveWait()
	return true
}

// workingSince returns when the oldest open step other than a wait began. It returns false if there
// is none.
func (at *position) workingSince() (since time.Time, working bool) {
	for number, step := range at.open {
		if number != at.wait && (!working || step.began.Before(since)) {
			since, working = step.began, true
		}
	}
	return since, working
}

// onlyWaits reports whether the workflow is in a wait, and has no parallel step open.
func (at *position) onlyWaits() bool {
	if at.wait == notWaiting {
		return false
	}
	_, waitIsOpen := at.open[at.wait]
	return len(at.open) == 0 || len(at.open) == 1 && waitIsOpen
}
