package replay

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kesita/platform/coordination/internal/runfence"
	"github.com/kesita/platform/coordination/internal/undocumented"
	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/internal/variables"
)

// The names of invented checkpoints. PostgreSQL cannot store them, so no real step has them.
const (
	unrecorded = "\x00unrecorded"
	// lastSleep replaces a sleep that ends the history. The code after it has not run yet, and must not
	// run early.
	lastSleep = "\x00sleep"
	// renamed makes the SDK tell the name that the code asks for.
	renamed = "\x00renamed"
)

// undecodable ends the reason of a misfit that concerns a type.
const undecodable = "no longer decodes into the code's type"

// Run is one replay of one workflow. Its methods may be called from any goroutine of the workflow.
type Run struct {
	// Bar is runfence.Fence.Bar, which is strict once the replay is released. The goroutine that runs the workflow's function must call it.
	Bar func() (lift func())

	snapshot *journal.Snapshot
	// fence is ended from the start, so Kesita's pools and transports refuse every call of the run.
	fence *runfence.Run
	// released is closed when the stopped calls may return, and returned when the workflow's function has. moved is
	// signalled at each change.
	released        <-chan struct{}
	returned, moved chan struct{}
	// unblock releases the earlier replays, one of which may hold what this one waits for.
	unblock func()
	// failures counts the calls since the release. suspend blocks one that comes after too many.
	failures atomic.Int64
	suspend  func()
	// timeouts counts the handles that may have timed out.
	timeouts undocumented.Timeouts
	// metQuarantine reports whether the wait at a step has ended with the quarantine of the awaited workflow.
	metQuarantine func(step int, awaited string) bool

	// mu guards the fields below, which no longer change once over is set.
	mu   sync.Mutex
	over bool
	// unread has the checkpoints that the code has not asked for, and last is the step that it asked for last.
	unread map[int]bool
	last   int
	// skipped is the step for which skipsWait was last asked.
	skipped int
	// sites has the undocumented.CallSite of each checkpoint that the SDK has read.
	sites map[int]uint64
	// parallel is set once the code has called dbos.Go. halted is set when its function has returned or
	// was stopped, and end says how.
	parallel, halted bool
	end              string
	// beyond is the lowest step that the code has reached and that has no checkpoint, or -1.
	beyond int
	// finding is the first misfit, or else the doubts. called is the code's name for a step that was renamed.
	finding Result
	called  string
	// refused is set when a call of the code has failed only because this is a replay. What the code does
	// afterwards says nothing.
	refused bool
	// refusedWrite is the position of the first such call that did not have the workflow's context; see outside.go.
	refusedWrite string
}

func newRun(s *journal.Snapshot) *Run {
	r := &Run{
		snapshot: s, fence: runfence.New(nil).Begin(s.WorkflowID, nil), returned: make(chan struct{}), moved: make(chan struct{}, 1),
		unread: map[int]bool{}, sites: map[int]uint64{}, last: -1, beyond: -1,
	}
	r.fence.End()
	for number := range s.Steps {
		r.unread[number] = true
	}
	if s.Wait != nil {
		r.unread[s.Wait.Step] = true
	}
	return r
}

type runKey struct{}

// From returns the replay that ctx belongs to, or nil.
func From(ctx context.Context) *Run {
	r, _ := ctx.Value(runKey{}).(*Run)
	return r
}

// runContext carries a Run, and tells it what is being asked of its context.
type runContext struct {
	context.Context
	run *Run
}

// Value implements context.Context.
func (c runContext) Value(key any) any {
	switch r := c.run; key {
	case runKey{}:
		return r
	case runfence.Key{}:
		r.note(func() {
			r.doubt(variables.DoubtOutside, "%s, the code uses a database or the network outside a step", r.position())
			r.refused, r.over = true, true
		})
		return r.fence
	}
	switch r := c.run; undocumented.CurrentAsker() {
	case undocumented.StartingParallel:
		r.note(func() { r.parallel = true })
	case undocumented.FailedDecoding:
		r.note(func() { r.misfit("%s "+undecodable, r.lastResult()) })
		r.Stop()
	case undocumented.OtherAsker:
	}
	return c.Context.Value(key)
}

func (r *Run) note(change func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.over {
		return
	}
	change()
	select {
	case r.moved <- struct{}{}:
	default:
	}
}

// misfit and doubt record a finding. The caller holds mu.
func (r *Run) misfit(format string, args ...any) {
	if r.finding.Verdict != Misfit {
		r.finding = misfit(format, args...)
	}
}

func (r *Run) doubt(kind variables.Doubts, format string, args ...any) {
	if !r.finding.Doubts.Has(kind) {
		r.finding = r.finding.and(doubt(kind, format, args...))
	}
}

// position and lastResult describe how far the code has come. The caller holds mu.
func (r *Run) position() string {
	if r.last < 0 {
		return "before step 0"
	}
	return fmt.Sprintf("after step %d", r.last)
}

func (r *Run) lastResult() string {
	if r.parallel { // its results are decoded in any order
		return fmt.Sprintf("the result of step %d or of an earlier parallel step", r.last)
	}
	return "the result of " + r.describe(r.last)
}

// nameAt returns the recorded name of a step, or "".
func (r *Run) nameAt(step int) string {
	if w := r.snapshot.Wait; w != nil && w.Step == step {
		return w.Name
	}
	return r.snapshot.Steps[step].Name
}

func (r *Run) describe(step int) string {
	return fmt.Sprintf("step %d (%s)", step, quote(r.nameAt(step)))
}

func quote(name string) string { return fmt.Sprintf("%.200q", name) }

func difference(step int, recorded, called string) string {
	return undocumented.Mismatch{Step: step, Recorded: recorded, Called: called}.String()
}

// Past returns the history for package workflow, which reads its own checkpoints. Its time is so late that
// every sleep is over.
func (r *Run) Past() journal.Past {
	past := r.snapshot.Past()
	past.Now = time.Now().AddDate(200, 0, 0)
	return past
}

// Read records that the code has asked for a checkpoint.
func (r *Run) Read(step int) {
	r.note(func() {
		r.last = step
		delete(r.unread, step)
	})
}

// Misfit records that the history does not fit, and why.
func (r *Run) Misfit(why string) { r.note(func() { r.misfit("%s", why) }) }

// Reach records that the code makes a call which has no checkpoint, and then calls Stop.
func (r *Run) Reach(step int, name string) {
	r.reach(step, name)
	r.Stop()
}

func (r *Run) reach(step int, name string) {
	waits := name == undocumented.RecvStep || name == undocumented.GetEventStep
	r.note(func() {
		switch {
		case waits && r.nameAt(step+1) == undocumented.SleepStep:
			delete(r.unread, step+1)
		case r.isTimer(step + 1):
			r.misfit("%s", difference(step, undocumented.RecvStep, name))
		}
		if r.beyond < 0 || step < r.beyond {
			r.beyond, r.end = step, "calls "+quote(name)
		}
	})
}

// isTimer reports whether a checkpoint is the timeout of a dbos.Recv or a dbos.GetEvent, by the rules of a
// worker; see conditions.sql in package plain. Call it on the goroutine of the call that precedes it.
func (r *Run) isTimer(step int) bool {
	const shortSleep = 5000 // ms
	s := r.snapshot.Steps[step]
	if s.Name != undocumented.SleepStep {
		return false
	}
	if text, isJSON := jsonOf(s.Output, s.Serialization); isJSON {
		return string(text) != strconv.FormatInt(s.CompletedAt, 10)
	}
	return s.CompletedAt-s.StartedAt < shortSleep && !undocumented.InParallelStep()
}

// Stop blocks the calling goroutine until the replay is released. The call that it belongs to must then fail.
func (r *Run) Stop() {
	if r.isReleased() {
		if r.failures.Add(1) > mostFailures {
			r.suspend()
		}
		return
	}
	parallel := undocumented.InParallelStep()
	r.note(func() { r.halted = r.halted || !parallel })
	<-r.released
}

func (r *Run) isReleased() bool {
	select {
	case <-r.released:
		return true
	default:
		return false
	}
}

// met handles the SDK's finding that a checkpoint has another name than the call.
func (r *Run) met(m undocumented.Mismatch) {
	switch {
	case m.Recorded == unrecorded:
		r.reach(m.Step, m.Called)
	case m.Recorded == renamed:
		r.note(func() { r.called = m.Called })
		r.Misfit("it is a probe")
	case m.Recorded == lastSleep && m.Called == undocumented.SleepStep:
		r.note(func() { r.end = "sleeps" })
	default:
		r.Misfit(difference(m.Step, r.nameAt(m.Step), m.Called))
	}
	r.Stop()
	m.Conceal("the replay has ended")
}

// skipsWait reports whether the call is the GetResult of a handle that has no checkpoint, although the history goes on.
// Await then ends it as a worker does; see skipped_wait.go in package plain.
func (r *Run) skipsWait(step int) (yes bool) {
	if r.nameAt(step) != undocumented.GetResultStep && undocumented.LooksUpResult() {
		r.note(func() { r.skipped, yes = step, (r.unread[step] || r.isTimer(step+1)) && r.timeouts.Allow(step) })
	}
	return yes
}

// Await implements undocumented.Journal.
func (r *Run) Await(awaited string, timed bool) error {
	r.mu.Lock()
	step := r.skipped
	r.mu.Unlock()
	switch {
	case timed:
	case r.metQuarantine(step, awaited):
		return undocumented.Quarantine(awaited)
	default:
		r.note(func() {
			r.doubt(variables.DoubtGap, "the code waits for a child at step %d, where the history has no such wait, so it failed or is new", step)
		})
	}
	return undocumented.HandleTimeout()
}

// Checkpoint implements undocumented.Journal.
func (r *Run) Checkpoint(step int) undocumented.Row {
	if r.skipsWait(step) {
		return nil
	}
	stored, site := r.snapshot.Steps[step], undocumented.CallSite()
	if stored.Name = r.nameAt(step); stored.Name == "" {
		return journal.StoredStep{Name: unrecorded}.Columns(step)
	}
	r.Read(step)
	r.note(func() {
		r.sites[step] = site
		switch stored.Name {
		case undocumented.RecvStep, undocumented.GetEventStep:
			if r.nameAt(step+1) == undocumented.SleepStep {
				delete(r.unread, step+1) // its timer
			}
		case undocumented.SleepStep:
			if stored.Output, stored.Serialization = nil, nil; len(r.unread) == 0 { // without an end, it is over
				stored.Name = lastSleep
			}
		}
	})
	if r.isOver() {
		stored.Name = unrecorded
	}
	return stored.Columns(step)
}

func (r *Run) isOver() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.over
}

// Patch implements undocumented.Journal.
func (r *Run) Patch(step int) undocumented.Row {
	if name := r.nameAt(step); name != "" {
		if strings.HasPrefix(name, undocumented.PatchPrefix) {
			r.Read(step) // if it is another patch, the next call meets it
		}
		return journal.StoredStep{Name: name}.Columns(step)
	}
	for number := range r.snapshot.Steps {
		if number > step {
			return journal.StoredStep{Name: undocumented.RecvStep}.Columns(number)
		}
	}
	return nil
}

// Other implements undocumented.Journal.
func (r *Run) Other() {
	r.note(func() {
		if r.end = "makes a call that has no checkpoint"; len(r.unread) > 0 {
			r.doubt(variables.DoubtStalled, "%s, the code makes a call that has no checkpoint, such as reading a stream, and cannot be followed further", r.position())
		}
	})
	r.Stop()
}

// NoQueue implements undocumented.Journal. An application that registers a queue after the launch has no
// handle of it in the check, so the SDK refuses to start the child, and the replay cannot go on.
func (r *Run) NoQueue(step int, child string) {
	switch recorded := r.nameAt(step); recorded {
	case "":
		r.reach(step, child)
	case child:
		r.Read(step)
		r.note(func() {
			r.end = "has no queue"
			reason := fmt.Sprintf("the queue %s is nil in %s, so register it before dbos.Launch", quote(r.snapshot.Steps[step].Queue), r.describe(step))
			if len(r.unread) > 0 {
				r.doubt(variables.DoubtQueue, "%s", reason)
			} else {
				r.finding = r.finding.and(Result{Reason: reason})
			}
		})
	default:
		r.Misfit(difference(step, recorded, child))
	}
	r.Stop()
}
