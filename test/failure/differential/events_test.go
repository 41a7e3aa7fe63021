//go:build integration

package differential_test

import (
	"slices"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/failure/differential/program"
)

// fire makes an event happen that leaves the stops closed.
func (w *world) fire(event program.Event) {
	if event.Kind == program.Roll {
		for _, r := range w.replicas {
			w.stop(r)
			w.start(r)
		}
		return
	}
	r := w.replicaAt(event.Stops[0])
	if event.Kind == program.Kill {
		// A worker reports a wait about 100 ms after it began, and a kill before that costs an attempt. Four of those would quarantine
		// a workflow, so keep them rare.
		w.pause(300 * time.Millisecond)
		w.kill(r)
		w.start(r)
		return
	}
	w.locked(func() {
		r.disconnected, r.troubled, r.isolated = true, true, true
		w.add("", string(event.Kind)+" of "+r.name)
	})
	if event.Kind == program.Reset {
		r.near.Reset()
	} else {
		r.far.Reset()
	}
	// Kesita takes the loss of a process's sessions for its death only if its peers keep theirs. Let the process connect again first.
	w.pause(time.Second)
}

func (w *world) pause(d time.Duration) { w.within(d, func() bool { return false }) }

// replicaAt returns the replica whose process is at a stop. If the stop's workflow has failed, any replica will do.
func (w *world) replicaAt(stop string) *replica {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, r := range w.replicas {
		if at := w.runAt(stop); at != nil && at.process == r.life {
			return r
		}
	}
	return w.replicas[0]
}

// cutAndOpen ends the sessions of some stops, and opens the round. The steps that run beside those stops go on last, so that they
// write after the workflow's next run if nothing prevents it. The waits here only give a fault time to show; none must succeed.
func (w *world) cutAndOpen(round int, event program.Event) {
	var cut, lingering []*run
	w.change(func() {
		w.add("", event.String())
		for _, stop := range event.Stops {
			if r := w.runAt(stop); r != nil {
				r.cut[stop], cut = true, append(cut, r)
				// The SDK repeats a transaction within its run.
				if w.ops[stop].Kind == program.Step {
					r.lingers, lingering = true, append(lingering, r)
				}
			}
		}
	})
	w.await("has not noticed the end of its session", func() (late []string) {
		for _, r := range cut {
			for stop := range r.cut {
				if r.broke[stop] == 0 && !r.process.gone {
					late = append(late, r.workflow)
				}
			}
		}
		return late
	})
	w.within(event.Duration, func() bool { return !slices.ContainsFunc(lingering, (*run).live) })
	w.open(round)
	w.within(3*time.Second, func() bool {
		return !slices.ContainsFunc(lingering, func(r *run) bool { return r.ended > 0 && len(r.at) > 0 && !w.finished(r.workflow) })
	})
	w.change(func() {
		for _, r := range lingering {
			r.lingers = false
		}
	})
}

// lockAndOpen opens the round while a table is locked against writes, as it is while a migration builds an index.
func (w *world) lockAndOpen(round int, event program.Event) {
	tx, err := w.database.Connect(w.t, w.database.OwnerURL).Begin(w.t.Context())
	require.NoError(w.t, err)
	_, err = tx.Exec(w.t.Context(), "lock table "+event.Table+" in share mode")
	require.NoError(w.t, err)
	w.locked(func() { w.add("", event.String()) })
	// A timer ends the lock, so that it never lasts as long as the watchdog's limit because the test itself is slow.
	released := make(chan error, 1)
	time.AfterFunc(event.Duration, func() { released <- tx.Commit(w.t.Context()) })
	w.open(round)
	require.NoError(w.t, <-released)
	w.locked(func() { w.add("", "the lock has ended") })
}
