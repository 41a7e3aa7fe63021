package runfence

import (
	"time"
)

// reliance is what a run takes for committed. A server that has restarted or replaced another may have lost it.
type reliance struct {
	// steps has a bit for each checkpoint that the run has read or written.
	steps []uint64
	// continued is how often workflow.Continue has replaced the history to which they belong.
	continued int64
	// covered is when the run began, or sent its latest checkpoint. If that is still there, so are the writes before it.
	covered time.Time
	// open has the steps that have begun and have no checkpoint yet, by their numbers.
	open map[int]*openStep
	// cutOff is when one of its statements lost its connection without a word from the server.
	// firstCutOff is the first such time since covered that was followed by a change of the server.
	cutOff, firstCutOff time.Time
}

// Recorded notes that the run relies on the checkpoint of a step. sent is when it sent the checkpoint, or zero if it has
// only read it. r may be nil.
func (r *Run) Recorded(step int, sent time.Time) {
	if r == nil || step < 0 {
		return
	}
	r.mu.Lock()
	inDoubt := r.open[step].isInDoubt()
	for len(r.steps) <= step/64 {
		r.steps = append(r.steps, 0)
	}
	r.steps[step/64] |= 1 << (step % 64)
	delete(r.open, step)
	r.covered = later(r.covered, sent)
	due := r.onlyWaitingStepsAreOpen()
	r.mu.Unlock()
	// The step itself is in doubt if the former server has answered, but the check came first. A step that waits in
	// AwaitOtherSteps would notice too late that its turn has come, because the workflow may return without its result.
	if inDoubt || due {
		r.Abort()
	}
}

// Continued notes that the run relies on a history that workflow.Continue has begun, for the given time. r may be nil.
func (r *Run) Continued(times int64) {
	r.note(func(time.Time) { r.continued = times })
}

func (r *Run) cut() {
	r.note(func(now time.Time) { r.cutOff = now })
}

func (r *Run) note(change func(now time.Time)) {
	if r != nil {
		r.mu.Lock()
		defer r.mu.Unlock()
		change(time.Now())
	}
}

func later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}

// ServerChanged notes that the server has restarted, or is another one. Call it before Account.
func (f *Fence) ServerChanged() { f.serverChanged.Store(new(time.Now())) }

// ServerChangedSince reports whether that was noted after the given time.
func (f *Fence) ServerChangedSince(since time.Time) bool {
	changed := f.serverChanged.Load()
	return changed != nil && changed.After(since)
}

// ServerChangedSince is that of the run's Fence.
func (r *Run) ServerChangedSince(since time.Time) bool { return r.fence.ServerChangedSince(since) }

// Account is what the runs of a process rely on, by workflow ID.
type Account struct {
	// Running may continue if the server has their claims, and Checkpoints many consecutive checkpoints that end with
	// LastSteps. A run has one entry for each such series, because a replay passes some checkpoints without reading them.
	Running                []string
	LastSteps, Checkpoints []int32
	// Continued says for each entry how often the workflow's history has been replaced.
	Continued []int64
	// Discarded have been ended already, or must be, because a step that is in doubt has returned.
	// The name must stay, because Journal.CheckRuns makes it a part of the released API.
	Discarded []string
	// CutOff are those of Running and Discarded that may have brought the server down.
	CutOff []string
	// InDoubt counts the steps of Running that will be repeated when they have returned.
	InDoubt int
}

// Account returns what the runs of the running workflows rely on, and which other runs have been ended. The server is
// known to have everything that was committed before kept. It puts the steps in doubt that may have written since.
func (f *Fence) Account(running []string, kept time.Time) (a Account) {
	f.mu.Lock()
	runs := map[string]*Run{}
	for id, latest := range f.latest {
		if run := latest.Value(); run.Ended() {
			runs[id] = run
		}
	}
	for _, id := range running {
		runs[id] = f.latest[id].Value()
	}
	f.mu.Unlock()
	for id, run := range runs {
		if run == nil { // a plain run that has not used the database yet
			a.add(id, reliance{})
		} else {
			a.examine(run, kept)
		}
	}
	return a
}

// examine adds a run to the account.
func (a *Account) examine(r *Run, kept time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	certain, used := later(r.covered, kept), later(r.usage.latest(), r.fence.withoutRun.latest())
	cutOff, abort, inDoubt := r.cutOff.After(certain), r.Ended(), 0
	for _, step := range r.open {
		if used.After(later(certain, step.began)) {
			step.inDoubt = true
		}
		if step.inDoubt {
			abort = abort || step.returned
			inDoubt++
		}
	}
	if cutOff {
		if !r.firstCutOff.After(r.covered) {
			r.firstCutOff = r.cutOff
		}
		// A step that brings the server down at each try might never return.
		abort = abort || r.cutOff.After(r.firstCutOff)
		a.CutOff = append(a.CutOff, r.WorkflowID)
	}
	if abort {
		a.Discarded = append(a.Discarded, r.WorkflowID)
		return
	}
	a.InDoubt += inDoubt
	a.add(r.WorkflowID, r.reliance)
}

// add lists a run that may continue. Its first entry may be an empty series.
func (a *Account) add(id string, r reliance) {
	var count int32
	for step := range int32(64*len(r.steps) + 1) {
		if int(step/64) < len(r.steps) && r.steps[step/64]&(1<<(step%64)) != 0 {
			count++
		} else if count > 0 || step == 0 {
			a.Running, a.LastSteps, a.Checkpoints = append(a.Running, id), append(a.LastSteps, step-1), append(a.Checkpoints, count)
			a.Continued, count = append(a.Continued, r.continued), 0
		}
	}
}
