package workflow

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"github.com/dbos-inc/dbos-transact-golang/dbos"

	"github.com/kesita/platform/coordination/internal/replay"
	"github.com/kesita/platform/coordination/internal/runfence"
	"github.com/kesita/platform/coordination/internal/undocumented"
	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/coordination/timing"
)

// Run describes one execution of a workflow's function in this process. Each replay is a new Run.
// It is exported for the monitors, and services do not need it.
type Run struct {
	// Number distinguishes the runs of one host. It increases with each run.
	Number     int64
	WorkflowID string
	// Entered is when the run began. Moved is when its last step or wait ended, or Entered if none
	// has.
	Entered, Moved time.Time
	// Children are the IDs of the workflows that the run has submitted with [Enqueue], including
	// those that have ended.
	Children []string
}

// run is a Run together with its internal state. The host's lock guards Run and the fields down to
// failures.
type run struct {
	Run
	host *Host
	// inside counts the steps and sleeps that are in progress.
	inside int
	// held is set when a drain has stopped the run before a step.
	held bool
	// abortErr is the error that has ended the run, or nil.
	abortErr error
	// failures are the errors that its steps returned, in their order.
	failures []failedStep

	// goroutine identifies the goroutine that runs the workflow's function. It is set before the
	// function starts.
	goroutine uint64
	// fence is set before the function starts too. It is nil in the test kit. fenceEnded is closed
	// when it is ended.
	fence      *runfence.Run
	fenceEnded chan struct{}
	// panicked is set if a panic has ended the run.
	panicked atomic.Pointer[Failure]

	// The remaining fields are used only by the workflow's goroutine.
	sdk   Context
	name  string
	trace runTrace
	// checkInput returns an error if the workflow's function cannot take this input.
	checkInput func(json.RawMessage) error
	// past is the history as it was read at the time read. Its Steps hold the current page of
	// checkpoints. The next page starts at the step unread, and there are no checkpoints from the
	// step recorded onwards.
	past             journal.Past
	read             time.Time
	unread, recorded int
	// size includes the checkpoints of this run, and limits are those that apply to this workflow.
	size   journal.HistorySize
	limits Limits
	// full is the workflow's failure once its history has reached a limit.
	full error
	// skipped counts the steps that the run has taken with the functions of this package.
	skipped int
	// continued is how often the workflow has called Continue.
	continued int64
	// timedOut is the last Receive that timed out, or nil.
	timedOut *journal.Wait
	// claimChecked is when the journal last confirmed the run's claim.
	claimChecked time.Time
	rehearsal    *Rehearsal
	// timeouts counts the handles of the SDK that were given a timeout in the replay.
	timeouts undocumented.Timeouts
	// sdkStep is the number of the SDK's latest call, or nil. waited is past.Wait, for other goroutines.
	sdkStep atomic.Pointer[int]
	waited  atomic.Pointer[journal.Wait]
	// checking is nil unless the run belongs to the replay check.
	checking *replay.Run
}

type runKey struct{}

// runEnd records when a run ended, and whether it ended in order to wait or was handed over.
type runEnd struct {
	at     time.Time
	toWait bool
}

// enter registers a new run of the workflow. The caller must call leave when the run has ended.
func (h *Host) enter(id string) (r *run, leave func()) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.entries++
	now := time.Now()
	r = &run{Run: Run{Number: h.entries, WorkflowID: id, Entered: now, Moved: now}, host: h}
	h.runs[r.Number] = r
	return r, func() {
		h.mu.Lock()
		defer h.mu.Unlock()
		delete(h.runs, r.Number)
		h.pruneEnded()
		h.ended[id] = runEnd{time.Now(), errors.Is(r.abortErr, errSuspended) || errors.Is(r.abortErr, errReplaced)}
		switch {
		case errors.Is(r.abortErr, errStored) && h.config.Succeeded != nil:
			h.config.Succeeded(id)
		case r.abortErr != nil && h.config.Left != nil:
			h.config.Left()
		}
	}
}

// runOf returns the run to which ctx belongs, or nil if there is none.
func runOf(ctx context.Context) *run {
	r, _ := ctx.Value(runKey{}).(*run)
	return r
}

// enterStep marks the run as being in a step or a sleep until done is called. These have time
// limits of their own, so the run does not count as hung meanwhile.
func (r *run) enterStep() (done func()) {
	if r == nil {
		return func() {}
	}
	r.host.mu.Lock()
	defer r.host.mu.Unlock()
	r.inside++
	return func() {
		r.host.mu.Lock()
		defer r.host.mu.Unlock()
		r.inside--
		r.Moved = time.Now()
	}
}

func (r *run) inStep() bool {
	r.host.mu.Lock()
	defer r.host.mu.Unlock()
	return r.inside > 0
}

// abortOn marks the run as aborted if err is one that ends it; see EndsRun. It returns err. The
// workflow's code may mistake the error for a failure of the step and carry on, so every later step
// returns the same error.
func (r *run) abortOn(err error) error {
	if r == nil || !EndsRun(err) {
		return err
	}
	r.host.mu.Lock()
	if !errors.Is(r.abortErr, errCodeChanged) { // what the code does after the first difference says nothing
		r.abortErr = err
	}
	r.host.mu.Unlock()
	if errors.Is(err, errCodeChanged) {
		r.stopAtMisfit()
	}
	return err
}

// aborted returns the error that has ended the run, or nil if the run may continue.
func (r *run) aborted() error {
	if r == nil {
		return nil
	}
	r.host.mu.Lock()
	defer r.host.mu.Unlock()
	if r.abortErr == nil && r.fence.Ended() {
		r.abortErr = errReplaced
	}
	return r.abortErr
}

// enterFence returns a context whose statements are refused once the workflow may have another run.
// That includes a run that has ended without an outcome, because a goroutine of one of its steps may
// live on. The exception is a run that waits after it has called the SDK: it may have begun a step
// with dbos.Go, and be waiting for what that step does. Call leave when the run's function has
// returned.
func (r *run) enterFence(ctx Context) (_ Context, leave func()) {
	if r.host.config.Fence == nil {
		return ctx, func() {}
	}
	ended := make(chan struct{})
	r.fence, r.fenceEnded = r.host.config.Fence.Begin(r.WorkflowID, func() { close(ended) }), ended
	return dbos.WithValue(ctx, runfence.Key{}, r.fence), func() {
		switch err := r.aborted(); {
		case err == nil, errors.Is(err, errStored), errors.Is(err, errSuspended) && r.calledSDK():
		default:
			r.fence.End()
		}
	}
}

// enqueued records a workflow that the run has submitted, and for which it may be waiting.
func (r *run) enqueued(id string) {
	if r == nil {
		return
	}
	r.host.mu.Lock()
	defer r.host.mu.Unlock()
	r.Children = append(r.Children, id)
}

// Between returns the runs that are between steps, and thus in the workflow's own code, in the
// order in which they began.
func (h *Host) Between() (list []Run) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, r := range h.runs {
		if r.inside == 0 {
			between := r.Run
			between.Children = slices.Clone(r.Children)
			list = append(list, between)
		}
	}
	slices.SortFunc(list, func(a, b Run) int { return cmp.Compare(a.Number, b.Number) })
	return list
}

// pruneEnded removes old entries from h.ended. It has to read all of them, so it does so only once
// per Timing.RunMemory.
func (h *Host) pruneEnded() {
	if time.Since(h.pruned) < h.config.Timing.RunMemory() {
		return
	}
	h.pruned = time.Now()
	for id, end := range h.ended {
		if time.Since(end.at) > h.config.Timing.RunMemory() {
			delete(h.ended, id)
		}
	}
}

// Active returns the IDs of the workflows that are running in this process, each with the time at
// which its run began. If a workflow has two runs, the time is that of the later one.
func (h *Host) Active() map[string]time.Time {
	h.mu.Lock()
	defer h.mu.Unlock()
	active := make(map[string]time.Time, len(h.runs))
	for _, r := range h.runs {
		if r.Entered.After(active[r.WorkflowID]) {
			active[r.WorkflowID] = r.Entered
		}
	}
	return active
}

// Running returns the workflow ID of each run. A workflow with two runs is listed twice, because it
// occupies two slots.
func (h *Host) Running() (workflowIDs []string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, r := range h.runs {
		workflowIDs = append(workflowIDs, r.WorkflowID)
	}
	return workflowIDs
}

// RanSince reports whether the workflow is running in this process, or ended a run here after
// since, other than to wait or because it was aborted. The host remembers runs for Timing.RunMemory, so since must not be older than that.
func (h *Host) RanSince(id string, since time.Time) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, r := range h.runs {
		if r.WorkflowID == id {
			return true
		}
	}
	return h.ended[id].at.After(since) && !h.ended[id].toWait
}

// LeavesToWait blocks while the workflow is running in this process, and then reports whether its
// last run ended in order to wait or was handed over. It returns false if ctx ends first.
func (h *Host) LeavesToWait(ctx context.Context, id string) bool {
	for slices.Contains(h.Running(), id) {
		if pause(ctx, timing.FruitlessPause) != nil {
			return false
		}
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.ended[id].toWait
}
