// Package runfence stops the writes of one run of a workflow, in a process whose lease is still
// valid. The database's fence cannot do that, because it knows only executors.
//
// A run is ended when it is aborted, when a later run of its workflow begins in this process, or
// when the workflow is handed over to another worker. From then on, each statement that carries the
// run's context is refused before it is sent. The sessions on which the run has a statement or a
// transaction open are terminated, and the next run of the workflow waits until they are gone.
//
// Other workers wait too: the database lets none of them claim the workflow until this one has
// confirmed that the run is quiet. See coordination/journal/sql/recovery_handover.sql.
package runfence

import (
	"context"
	"fmt"
	"maps"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"
	"weak"

	"github.com/kesita/platform/coordination/internal/goroutine"
	"github.com/kesita/platform/coordination/timing"
)

// ErrEnded is the error of each statement of a run that has been ended. It matches
// context.Canceled, so that neither the SDK nor a step tries the statement again.
var ErrEnded = fmt.Errorf("this run of the workflow was given up, and another run continues the workflow: %w", context.Canceled)

// Session is a database session on which a run has a statement or a transaction open.
type Session struct {
	// PID is the server's process ID.
	PID uint32
	// Since is when the run began to use the session. A session that is younger has only been given
	// the same PID.
	Since time.Time
	// Pooled is set behind a pooler, which gives the session to another client when ours has left.
	Pooled bool
}

// Terminate asks the server to end the sessions, and returns how many of them still exist.
type Terminate func(ctx context.Context, sessions []Session) (left int, err error)

// Fence knows the latest run of each workflow in this process. Create it with New.
type Fence struct {
	// Aborted is called after Run.Abort. It may be nil, and must not block.
	Aborted func(workflowID string)

	terminate Terminate
	// closed ends the attempts to terminate sessions.
	closed context.Context
	close  context.CancelFunc

	// mu guards latest. An entry is removed when nothing refers to its run any more. A run whose
	// function has returned may still have a parallel step or another goroutine that writes.
	mu     sync.Mutex
	latest map[string]weak.Pointer[Run]
	// withoutRun has the uses that steps make with a context that belongs to no run. They count for every running step.
	withoutRun usage
	// serverChanged is the time of the last call of ServerChanged, or nil.
	serverChanged atomic.Pointer[time.Time]
	// barred maps the ID of each goroutine that may not write to the argument of Bar. barredCount is the number of those
	// that can run, so that the ID need not be read while there are none.
	barred      sync.Map
	barredCount atomic.Int64
}

// New returns a Fence. Call Close when it is no longer needed.
func New(terminate Terminate) *Fence {
	f := &Fence{terminate: terminate, latest: map[string]weak.Pointer[Run]{}}
	f.closed, f.close = context.WithCancel(context.Background())
	return f
}

// Close gives up on the sessions that are still being terminated.
func (f *Fence) Close() { f.close() }

// Bar refuses the writes of the calling goroutine, whatever their context, until lift is called. Once strict is closed,
// it also refuses the statements that only may write, such as the call of an unknown function.
func (f *Fence) Bar(strict <-chan struct{}) (lift func()) {
	id := goroutine.ID()
	f.barred.Store(id, strict)
	f.barredCount.Add(1)
	return func() {
		f.barred.Delete(id)
		f.barredCount.Add(-1)
	}
}

// Suspend blocks the calling goroutine until a channel is closed. Meanwhile its bar costs the others nothing.
func (f *Fence) Suspend(until <-chan struct{}) {
	if f.Barred() {
		f.barredCount.Add(-1)
		defer f.barredCount.Add(1)
	}
	<-until
}

// Barred reports whether the calling goroutine may not write. It returns false for nil.
func (f *Fence) Barred() bool { return f.bar() != nil }

func (f *Fence) bar() (strict <-chan struct{}) {
	if f != nil && f.barredCount.Load() > 0 {
		stored, _ := f.barred.Load(goroutine.ID())
		strict, _ = stored.(<-chan struct{})
	}
	return strict
}

// Run is one execution of a workflow's function, with everything that it starts.
type Run struct {
	// WorkflowID is the workflow that the run belongs to.
	WorkflowID string

	fence  *Fence
	onEnd  func()
	ending sync.Once
	// ended is set by End. superseded is set if a later run has begun in this process.
	ended, superseded atomic.Bool
	// earlierQuiet is the channel quiet of the previous run in this process, or nil.
	earlierQuiet <-chan struct{}
	// quiet is closed when the run has been ended, and neither it nor an earlier run has a session.
	quiet chan struct{}
	usage usage

	// mu guards the fields below, and the change of ended.
	mu       sync.Mutex
	sessions map[uint32]Session
	reliance
}

// Begin registers a new run of the workflow, and ends the previous one. onEnd is called when the
// new run is ended, before any of its statements is refused. It may be nil, and must not call End.
func (f *Fence) Begin(workflowID string, onEnd func()) *Run {
	r := &Run{WorkflowID: workflowID, fence: f, onEnd: onEnd, quiet: make(chan struct{}), reliance: reliance{covered: time.Now()}}
	own := weak.Make(r)
	f.mu.Lock()
	earlier := f.latest[workflowID].Value()
	if earlier != nil {
		r.earlierQuiet = earlier.quiet
	}
	f.latest[workflowID] = own
	f.mu.Unlock()
	runtime.AddCleanup(r, func(id string) { f.forget(id, own) }, workflowID)
	if earlier != nil {
		earlier.superseded.Store(true)
		earlier.End()
	}
	return r
}

func (f *Fence) forget(workflowID string, gone weak.Pointer[Run]) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.latest[workflowID] == gone {
		delete(f.latest, workflowID)
	}
}

// Latest returns the latest run of the workflow in this process, or nil if none can still write.
func (f *Fence) Latest(workflowID string) *Run {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.latest[workflowID].Value()
}

// End ends the run. It does not wait for the database, and further calls do nothing.
func (r *Run) End() { r.ending.Do(r.end) }

func (r *Run) end() {
	if r.onEnd != nil {
		r.onEnd()
	}
	r.mu.Lock()
	r.ended.Store(true)
	open := slices.Collect(maps.Values(r.sessions))
	r.mu.Unlock()
	if len(open) == 0 && r.earlierIsQuiet() {
		close(r.quiet)
		return
	}
	go r.silence(open)
}

// silence terminates the sessions, and closes quiet when they and those of earlier runs are gone.
// Closing a connection would not be enough, because the server goes on with a statement that it has
// already received.
func (r *Run) silence(open []Session) {
	closed := r.fence.closed
	for pause := timing.FirstFollowUp; len(open) > 0; pause = min(2*pause, timing.SessionEndRetryCap) {
		if left, err := r.fence.terminate(closed, open); err == nil && left == 0 {
			break
		}
		select {
		case <-closed.Done():
			return
		case <-time.After(pause):
		}
	}
	if r.AwaitEarlier(closed) == nil {
		close(r.quiet)
	}
}

// Ended reports whether the run has been ended. It returns false for nil.
func (r *Run) Ended() bool { return r != nil && r.ended.Load() }

// Superseded reports whether a later run of the workflow has begun in this process.
func (r *Run) Superseded() bool { return r.superseded.Load() }

// Quiet reports whether the run has been ended, and none of its writes can commit any more.
func (r *Run) Quiet() bool { return isClosed(r.quiet) }

// Quieted returns a channel that is closed when Quiet becomes true.
func (r *Run) Quieted() <-chan struct{} { return r.quiet }

func (r *Run) earlierIsQuiet() bool { return r.earlierQuiet == nil || isClosed(r.earlierQuiet) }

// AwaitEarlier returns nil once the earlier runs of the workflow in this process are quiet, or an
// error if ctx ends or the Fence is closed first.
func (r *Run) AwaitEarlier(ctx context.Context) error {
	if r.earlierIsQuiet() {
		return nil
	}
	select {
	case <-r.earlierQuiet:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	case <-r.fence.closed.Done():
		return ErrEnded
	}
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// Key is the context key of a *Run. A nil *Run under this key hides the run of the parent context.
type Key struct{}

// From returns the run that ctx carries under Key. found is true also if that is nil.
func From(ctx context.Context) (run *Run, found bool) {
	run, found = ctx.Value(Key{}).(*Run)
	return run, found
}

// Detach returns a context that belongs to no run, for a statement that serves several.
func Detach(ctx context.Context) context.Context { return context.WithValue(ctx, Key{}, (*Run)(nil)) }

type tokenKey struct{}

// WithToken returns a context that carries the token of a run's claim, which DBOS assigns from 1.6 on.
// A batch belongs to no run and cannot be terminated, so the database compares the token instead.
func WithToken(ctx context.Context, token string) context.Context {
	return context.WithValue(ctx, tokenKey{}, token)
}

// Token returns the token of WithToken, or "".
func Token(ctx context.Context) string {
	token, _ := ctx.Value(tokenKey{}).(string)
	return token
}
