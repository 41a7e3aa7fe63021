package plain

import (
	"context"
	"log/slog"
	"reflect"
	"runtime"
	"sync"
	"sync/atomic"
	"time"
	"weak"

	"github.com/dbos-inc/dbos-transact-golang/dbos"

	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/coordination/internal/goroutine"
	"github.com/kesita/platform/coordination/internal/runfence"
	"github.com/kesita/platform/coordination/internal/signin"
	"github.com/kesita/platform/coordination/internal/undocumented"
	"github.com/kesita/platform/coordination/pgerr"
	"github.com/kesita/platform/coordination/timing"
	"github.com/kesita/platform/internal/tracing"
)

// Config is what Runs needs.
type Config struct {
	Timing timing.Timing
	Log    *event.Log
	Fence  *runfence.Fence
	Traces *tracing.Runs
	// CheckLease asks the database whether this executor may continue.
	CheckLease func(ctx context.Context) (left time.Duration, err error)
	// Unserved reports whether the database or a pool has failed to serve this process within the given time.
	Unserved func(within time.Duration) bool
	// WasRefused reports whether a fault is a refused login, with which the step has failed.
	WasRefused func(step undocumented.Step, fault error) bool
	// Trip tells the watchdog to end this process. Verdict is closed once the watchdog has decided
	// to.
	Trip    func(reason event.Reason, attrs ...slog.Attr)
	Verdict <-chan struct{}
	// Claim looks up this executor's current claim of a workflow. putBack returns that claim to its
	// queue at no cost, and leaves any later claim alone. putBack is nil if there is no claim or the
	// database did not answer.
	//
	// With a difference, putBack parks the workflow as one that does not fit this code.
	Claim func(ctx context.Context, workflowID string) (putBack func(difference string))
	// StepAfter returns the next recorded step, or a negative number if there is none.
	StepAfter func(ctx context.Context, workflowID string, step int) (next int, name string, err error)
	// These are methods of journal.Journal too.
	MayEndEarly func(ctx context.Context, workflowID string, step int) (bool, error)
	Awaited     func(ctx context.Context, workflowID string) (quarantined, ended bool, err error)
	WasPutBack  func(ctx context.Context, workflowID string, step int) (bool, error)
	Unfinished  func(ctx context.Context, workflowIDs []string) ([]string, error)
}

// Runs keeps a record of each run of one SDK context. Create it with NewRuns, and call Attach before
// the SDK is launched.
type Runs struct {
	config Config
	sdk    atomic.Pointer[attached]
	// byAnchor maps the address of a run's anchor to its *run. An entry is removed when the
	// run's context is garbage collected. entering serialises the additions.
	byAnchor sync.Map
	entering sync.Mutex
	ends     ends
	// callers maps a goroutine's ID to its *caller. callerCount is the number of entries, so that
	// the ID need not be read while there are none.
	callers     sync.Map
	callerCount atomic.Int64

	// mu guards the fields below, and those of each run that say so.
	mu sync.Mutex
	// unreturned has the aborted runs that have not yet left this process, oldest first, by workflow
	// ID.
	unreturned map[string][]*run
	// abandoned has the workflows that have had a stubborn run.
	abandoned map[string]*latestRun
	// parents has the run that started a child without a queue, by the child's ID.
	parents map[string]*run
	// handedOver has the time at which a workflow was handed over, until this process claims it
	// again.
	handedOver map[string]time.Time
	faults     unattributed
	// requeuePauses has the latest abort of each workflow, for the back-off.
	requeuePauses map[string]requeuePause
}

type attached struct {
	dbos.Context
	*undocumented.Inside
}

// run is one execution of a workflow of dbos.RegisterWorkflow. It is aborted once its fence has
// been ended, for whatever reason.
type run struct {
	fence             *runfence.Run
	workflowID, token string
	anchor            weak.Pointer[byte]
	address           uintptr
	// parent is the run whose context this run's context is derived from, or nil.
	parent *run
	// standsIn is set if the record replaces that of a child which was interrupted before it used the
	// database. The SDK records no outcome for such a run.
	standsIn bool
	fitting
	// span is nil unless the worker has a tracer provider. traced guards its creation.
	span   atomic.Pointer[tracing.Span]
	traced sync.Once

	// Runs.mu guards the fields below.

	// open has the start time of each step that is in progress, by its number.
	open map[int]time.Time
	// children are this run's keys in Runs.parents.
	children map[string]bool
	// last is the last platform fault that was returned to code with this run's context.
	last fault
	// pendingReturn is set when the run is aborted before its function has returned.
	pendingReturn *pendingReturn
	// abandoned is the pendingReturn of a stubborn run, which lasts as long as the run's context.
	abandoned *pendingReturn
}

// NewRuns returns Runs that are not attached to an SDK context yet.
func NewRuns(config Config) *Runs {
	r := &Runs{
		config: config, unreturned: map[string][]*run{}, parents: map[string]*run{}, handedOver: map[string]time.Time{},
		requeuePauses: map[string]requeuePause{}, abandoned: map[string]*latestRun{},
	}
	r.ends = ends{poll: config.Timing.QueuePoll, unfinished: config.Unfinished}
	return r
}

// Attach connects Runs to the SDK's root context. It fails if the runs of this release of the SDK
// cannot be observed.
func (r *Runs) Attach(sdk dbos.Context) error {
	inside, err := undocumented.LookInside(sdk)
	if err == nil {
		r.sdk.Store(&attached{sdk, inside})
	}
	return err
}

// Running returns the workflow ID of each run in this process, of either API.
func (r *Runs) Running() []string { return r.sdk.Load().Running() }

// runOf returns the SDK's run that ctx belongs to, of either API.
func (r *Runs) runOf(ctx context.Context) (undocumented.Run, bool) {
	if sdk := r.sdk.Load(); sdk != nil {
		return sdk.RunOf(ctx)
	}
	return undocumented.Run{}, false
}

// InRun reports whether ctx belongs to a run of either API.
func (r *Runs) InRun(ctx context.Context) bool {
	_, inRun := r.runOf(ctx)
	return inRun
}

// FenceOf returns the run, of either API, that a call with ctx belongs to, or nil.
func (r *Runs) FenceOf(ctx context.Context) *runfence.Run {
	if managed, found := r.managed(ctx); found {
		return managed
	}
	if own := r.of(ctx); own != nil {
		return own.fence
	}
	return nil
}

// managed is runfence.From, except that a plain child does not belong to the run of package workflow
// whose context it has inherited.
func (r *Runs) managed(ctx context.Context) (_ *runfence.Run, found bool) {
	managed, found := runfence.From(ctx)
	if managed != nil {
		if of, inRun := r.runOf(ctx); inRun && of.WorkflowID != managed.WorkflowID {
			return nil, false
		}
	}
	return managed, found
}

// sentByManaged reports whether a statement comes from a run of package workflow, and not from the SDK on its behalf.
func (r *Runs) sentByManaged(ctx context.Context) bool {
	run, _ := r.managed(ctx)
	return run != nil && !undocumented.CalledBySDK()
}

// of returns the record of the plain run that a call with ctx belongs to, or nil. On the goroutine of
// an aborted run, that is the aborted run even if ctx is not derived from the run's context.
func (r *Runs) of(ctx context.Context) *run {
	if _, managed := r.managed(ctx); managed {
		return nil
	}
	of, inRun := r.runOf(ctx)
	if !inRun {
		return r.caller().aborted()
	}
	if known := r.known(of.Anchor); known != nil {
		return known
	}
	own := r.enter(of)
	own.traced.Do(func() { r.beginTrace(ctx, own) })
	return own
}

// known returns the record of the run with this anchor, or nil. A weak pointer would be a simpler key, but each weak.Make takes a
// lock and searches a list. The address may have been that of a run whose record has not been removed yet.
func (r *Runs) known(anchor *byte) *run {
	if known, found := r.byAnchor.Load(reflect.ValueOf(anchor).Pointer()); found && known.(*run).anchor.Value() == anchor {
		return known.(*run)
	}
	return nil
}

// enter creates the record of a run at its first use of the database.
func (r *Runs) enter(of undocumented.Run) *run {
	r.entering.Lock()
	defer r.entering.Unlock()
	if known := r.known(of.Anchor); known != nil {
		return known
	}
	own := &run{workflowID: of.WorkflowID, token: of.Token, anchor: weak.Make(of.Anchor), address: reflect.ValueOf(of.Anchor).Pointer()}
	begun := make(chan struct{})
	own.fence = r.config.Fence.Begin(of.WorkflowID, func() { <-begun; r.onFenceEnded(own) })
	r.mu.Lock()
	own.parent = r.parents[of.WorkflowID]
	_, late := r.handedOver[of.WorkflowID]
	r.mu.Unlock()
	close(begun)
	if late {
		own.fence.End()
	}
	r.byAnchor.Store(own.address, own)
	runtime.AddCleanup(of.Anchor, r.forget, own)
	return own
}

func (r *Runs) forget(gone *run) {
	r.byAnchor.CompareAndDelete(gone.address, gone)
	r.mu.Lock()
	defer r.mu.Unlock()
	for child := range gone.children {
		r.forgetParent(child)
	}
	if gone.abandoned != nil {
		gone.abandoned.cleanUp()
	}
}

// Surrender records that another worker may claim the workflow. A run of it that has not used the
// database yet is unknown to the fence, and is aborted as soon as it does.
func (r *Runs) Surrender(workflowID string) {
	at := time.Now()
	r.mu.Lock()
	defer r.mu.Unlock()
	r.handedOver[workflowID] = at
	var expire func()
	expire = func() {
		if r.sdk.Load().Has(workflowID) {
			time.AfterFunc(r.config.Timing.RunMemory(), expire)
			return
		}
		r.mu.Lock()
		defer r.mu.Unlock()
		if r.handedOver[workflowID].Equal(at) {
			delete(r.handedOver, workflowID)
		}
	}
	time.AfterFunc(r.config.Timing.RunMemory(), expire)
}

// claimed records that the next run of each workflow comes from a queue of this process.
func (r *Runs) claimed(workflowIDs []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, id := range workflowIDs {
		delete(r.handedOver, id)
		r.forgetParent(id)
	}
}

// lookedUp records that the SDK has looked for the checkpoint of a step. If it found none, the step
// begins.
func (r *Runs) lookedUp(own *run, number int, found bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if found {
		delete(own.open, number)
		return
	}
	if own.open == nil {
		own.open = map[int]time.Time{}
	}
	own.open[number] = time.Now()
}

// stepEnded returns when the step began. The SDK's own start time is only the fallback, because it
// has no monotonic reading: if the wall clock were set back during the step, a fault would seem to
// have happened before it.
func (r *Runs) stepEnded(own *run, step undocumented.Step) (began time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	began, open := own.open[step.Number]
	delete(own.open, step.Number)
	if !open {
		return step.Began
	}
	return began
}

// caller is what is known about a goroutine of an aborted run.
type caller struct {
	// run is the aborted run whose code the goroutine executes.
	run *run
	// awaits is set instead when the run's function has returned, and the SDK is about to wait on
	// this goroutine for the outcome of this workflow.
	awaits string
}

func (c *caller) aborted() *run {
	if c == nil {
		return nil
	}
	return c.run
}

// caller returns what is known about the calling goroutine, or nil.
func (r *Runs) caller() *caller {
	if r.callerCount.Load() == 0 {
		return nil
	}
	known, _ := r.callers.Load(goroutine.ID())
	c, _ := known.(*caller)
	return c
}

// noteCaller records c for the calling goroutine, and returns a function that removes it again.
func (r *Runs) noteCaller(c *caller) (remove func()) {
	id := goroutine.ID()
	if _, replaced := r.callers.Swap(id, c); !replaced {
		r.callerCount.Add(1)
	}
	return func() {
		if r.callers.CompareAndDelete(id, c) {
			r.callerCount.Add(-1)
		}
	}
}

// forgetCaller removes the record of the calling goroutine.
func (r *Runs) forgetCaller() {
	if _, found := r.callers.LoadAndDelete(goroutine.ID()); found {
		r.callerCount.Add(-1)
	}
}

// awaitLease returns nil once the database has confirmed the lease, and retries while the database
// does not answer. A process that is about to end must start no step, so after the watchdog's
// verdict it blocks until the SDK is shut down. If the worker's login is refused, it aborts own, which may be nil.
func (r *Runs) awaitLease(ctx context.Context, own *run) error {
	sdk := r.sdk.Load()
	for sdk.Err() == nil {
		if isClosed(r.config.Verdict) {
			<-sdk.Done()
			break
		}
		_, err := r.config.CheckLease(context.WithoutCancel(ctx))
		switch {
		case err == nil:
			return nil
		case own != nil && signin.Refused(err):
			r.abort(ctx, own, err)
			return runfence.ErrEnded
		case pgerr.Of(err) == pgerr.Fenced:
			r.config.Trip(event.LeaseLost, event.Fault(err))
		}
		wait(sdk, r.config.Timing.LeaseCheckRetry)
	}
	return sdk.Err()
}

// wait blocks for d, and returns false if ctx ends first.
func wait(ctx context.Context, d time.Duration) bool {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-ctx.Done():
		return false
	case <-timer.C:
		return true
	}
}
