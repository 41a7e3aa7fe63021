package runfence

import (
	"slices"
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
	// wrote is when a step of the run last may have written. cutOff is when one of its statements lost its connection
	// without a word from the server.
	wrote, cutOff time.Time
}

// Recorded notes that the run relies on the checkpoint of a step. sent is when it sent the checkpoint, or zero if it has
// only read it. r may be nil.
func (r *Run) Recorded(step int, sent time.Time) {
	if r == nil || step < 0 {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for len(r.steps) <= step/64 {
		r.steps = append(r.steps, 0)
	}
	r.steps[step/64] |= 1 << (step % 64)
	r.covered = later(r.covered, sent)
}

// Continued notes that the run relies on a history that workflow.Continue has begun, for the given time. r may be nil.
func (r *Run) Continued(times int64) {
	r.note(func(time.Time) { r.continued = times })
}

// Wrote notes that a step of the run may just have written. r may be nil.
func (r *Run) Wrote() {
	r.note(func(now time.Time) { r.wrote = now })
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

// Account is what the runs of a process rely on, by workflow ID.
type Account struct {
	// Running may continue if the server has their claims, and Checkpoints many consecutive checkpoints that end with
	// LastSteps. A run has one entry for each such series, because a replay passes some checkpoints without reading them.
	Running                []string
	LastSteps, Checkpoints []int32
	// Continued says for each entry how often the workflow's history has been replaced.
	Continued []int64
	// Discarded have been ended already, or must be, because the server may have lost a write of their current step.
	Discarded []string
	// CutOff are those of Discarded that may have brought the server down.
	CutOff []string
}

// Account returns what the runs of the running workflows rely on, and which other runs have been ended. The server is
// known to have everything that was committed before kept.
func (f *Fence) Account(running []string, kept time.Time) (a Account) {
	f.mu.Lock()
	stray, runs := f.strayWrite, map[string]*Run{}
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
		relied := reliance{covered: time.Now()} // a plain run that has not used the database yet
		run.note(func(time.Time) { relied = run.reliance; relied.steps = slices.Clone(run.steps) })
		switch certain := later(relied.covered, kept); {
		case relied.cutOff.After(certain):
			a.Discarded, a.CutOff = append(a.Discarded, id), append(a.CutOff, id)
		case run.Ended(), later(relied.wrote, stray).After(certain):
			a.Discarded = append(a.Discarded, id)
		default:
			a.add(id, relied)
		}
	}
	return a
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

// WroteWithoutRun notes that a step may just have written with a context that belongs to no run. It could be the step of any run.
func (f *Fence) WroteWithoutRun() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.strayWrite = time.Now()
}
