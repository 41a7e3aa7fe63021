package workflow

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"runtime"
	"time"

	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/coordination/internal/signin"
	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/coordination/lease"
	"github.com/kesita/platform/coordination/pgerr"
	"github.com/kesita/platform/internal/tracing"
)

// StepOption configures a call of [RunStep] or [RunTransaction].
type StepOption func(*step)

// Budget limits the time that a step may take, including all its tries and the pauses between them.
// Default: Timing.StepExecute (30 min). When the time is up, the step's context is cancelled, and
// the step fails with [ErrStepBudget]. It may fail earlier, if its next try would be due only after
// that. Time in the queue does not count, and neither does a try that a takeover cuts off. If an
// outage of the database has used up some of the budget, the step is repeated with a new one. A session that
// is ended while the database stays in service does not renew the budget.
//
// With a budget of 0 or less, the step fails without running, and its error matches both
// [ErrRequest] and ErrStepBudget.
func Budget(d time.Duration) StepOption { return func(s *step) { s.budget = d } }

// Settle gives the step the short budget Timing.StepSettle (1 min). Use it for the final write that
// marks a job as finished or failed.
func Settle() StepOption { return func(s *step) { s.budget = s.host.config.Timing.StepSettle } }

// Tries limits how often a step runs when it keeps failing with a retryable error; see [RunStep].
// The default is 12, whose pauses add up to four to six minutes. 0 and 1 both mean a single try.
// Retries after a deadlock, a conflict or an outage of the database do not count, and neither does
// running again after a takeover.
//
// Without this option, a try that is answered with 429 or with a Retry-After header does not count
// either, and only the [Budget] limits how many of those there are.
//
// With a negative number, the step fails without running, and its error matches [ErrRequest].
func Tries(n int) StepOption { return func(s *step) { s.tries, s.ownTries = n, true } }

// StopOnCancel ends the step's context when its workflow is cancelled, so that a step which watches
// its context frees its slot. The context also ends if the workflow is given to another run. Whatever
// the step then returns is discarded, and no further step runs.
//
// While such a step runs, the worker queries the database once per Timing.QueuePoll (1 s).
func StopOnCancel() StepOption { return func(s *step) { s.stopsOnCancel = true } }

const defaultTries = 12

// step is one step of one workflow.
type step struct {
	host       *Host
	workflowID string
	name       string
	budget     time.Duration
	tries      int
	began      time.Time
	// ends is when the budget is used up.
	ends  time.Time
	calls calls
	// fenced is set if the step consists of one fenced transaction, and so needs no separate check
	// of the lease.
	fenced bool
	// away is set once an outage of the database has used up some of the budget.
	away bool
	// disconnected is when the first try began that lost a session, of any database. It is zero if none has.
	disconnected time.Time
	// refused is set if the last try failed because the worker's login was refused.
	refused bool
	// ownTries is set by Tries.
	ownTries bool
	// stopsOnCancel is set by StopOnCancel.
	stopsOnCancel bool
	// tried is the part of the step's state that outlives a run. Its Spent is that of earlier runs,
	// and in the test kit that of all pauses.
	tried journal.Tries
	// runSpan is the span of the step's run, and span is its own. Both may be nil.
	runSpan, span *tracing.Span
}

// newStep applies the options. If they or the function are unusable, it also returns the failure to
// record.
func newStep(r *run, name string, hasFunction bool, options []StepOption) (*step, error) {
	s := &step{host: r.host, workflowID: r.WorkflowID, name: name, budget: r.host.config.Timing.StepExecute, tries: defaultTries, began: time.Now()}
	s.runSpan = r.trace.span
	if err := s.configure(hasFunction, options); err != nil {
		failed := s.failure(err)
		return s, failed
	}
	return s, nil
}

func (s *step) configure(hasFunction bool, options []StepOption) error {
	for _, option := range options {
		if option == nil {
			return journal.Invalid("step option", "is nil")
		}
		option(s)
	}
	switch {
	case !hasFunction:
		return journal.Invalid("step function", "is nil")
	case s.budget <= 0:
		return fmt.Errorf("%w: %w", ErrStepBudget, journal.Invalid("budget", "is %s, it must be positive", s.budget))
	case s.tries < 0:
		return journal.Invalid("number of tries", "is %d, it must not be negative", s.tries)
	}
	return nil
}

// RunStep runs fn as a step, and records its result or its error as a checkpoint. When the workflow
// is replayed, RunStep returns the checkpoint instead of calling fn. fn can still run more than
// once, because a worker may die before the checkpoint is written, so its effects must be
// idempotent. For writes to the service's own database, use [RunTransaction].
//
// The result is stored as JSON, and is decoded from that JSON on the first run too. Whatever JSON
// drops, such as unexported fields, is therefore missing in every run.
//
// Call RunStep from the goroutine that runs the workflow's function. In another goroutine, or
// inside a step, it returns an error and does nothing. For concurrent work, start children or use
// goroutines inside fn. The name appears in logs, so put no user data into it. A name that is not
// valid UTF-8, contains NUL or exceeds 4096 bytes is an [ErrRequest].
//
// # Time limits
//
// The lease is checked before each try. The context of fn ends when the step's [Budget] (30 min by
// default) is used up, when the workflow's deadline passes, or when it outlasts the drain of a
// worker that stops (15 s by default). A step
// that runs out of budget fails with [ErrStepBudget]. If fn is still running Timing.StepCooperate
// (5 s) later, the worker exits, and the workflow loses an attempt.
//
// If the workflow is cancelled or passes its deadline, fn may use the rest of its budget, but its
// result is discarded. With [StopOnCancel], a cancellation ends the context of fn too.
//
// # Retries and errors
//
// fn is retried with growing pauses, up to [Tries] times in all, if it fails with a network error
// or a timeout. It is also retried if it fails after its last request through app.Worker.HTTP was
// answered with 429, 502, 503 or 504. Wrap an error with [Transient] or [Final] to decide this
// yourself. A statement or a transaction that exceeds its time limit counts as a timeout, and the
// error names the limit. After a deadlock, a conflict or an outage of the service's database, fn is
// retried until the budget is used up. It is an outage only if the connection died, or if a
// connection of the worker's own fails too. If the lease is lost, the worker exits, and another
// worker runs the step.
//
// A pause lasts at least as long as the Retry-After header of an error response asks, and is
// lengthened at random by up to half. One of more than a second is a wait, which ends the run and
// frees its slot; see the package documentation. The exceptions are an outage of the database, and a
// run that has called the SDK.
//
// Any other error, or the error of the last try, is recorded and returned as a [*Failure]. A result
// that cannot be encoded as JSON or exceeds [Limits.StepResult] fails the step in the same way.
//
// If the workflow was cancelled or taken over, or if its history does not match the code, RunStep
// returns an error that says so. Every later step of the run returns that error too.
func RunStep[R any](ctx Context, name string, fn func(ctx context.Context) (R, error), options ...StepOption) (R, error) {
	r := runOf(ctx)
	return checkpointed[R](r, name, func(number int) (journal.Record, error) {
		s, failed := newStep(r, name, fn != nil, options)
		if failed != nil {
			return r.record(s, number, journal.Record{Name: name, Err: failed})
		}
		if err := r.checkClaim(); err != nil {
			return journal.Record{}, err
		}
		r.fence.StepBegins(number)
		value, failed := attempt(ctx, s, encoding(r, scripted(r, name, fn)))
		return r.record(s, number, journal.Record{Name: name, Value: value, Err: failed})
	})
}

// encoding wraps fn so that it returns its result as JSON. A result that is refused would be
// refused again, so that error is final.
func encoding[R any](r *run, fn func(context.Context) (R, error)) func(context.Context) (json.RawMessage, error) {
	return func(ctx context.Context) (json.RawMessage, error) {
		out, err := fn(ctx)
		if err != nil {
			return nil, bounded(err)
		}
		value, err := encodeResult(out, r.limits.StepResult)
		return value, Final(err)
	}
}

// attempt runs a step that has no checkpoint, and returns the result or the *Failure to record.
func attempt[R any](ctx context.Context, s *step, fn func(context.Context) (R, error)) (R, error) {
	s.span = s.runSpan.Step(s.name)
	ctx, end := s.host.config.Log.Begin(s.span.Context(ctx), event.Step, s.attrs(nil)...)
	var out R
	err := errReplaced // if a drain ends the goroutine between two tries
	defer func() { end(err); s.span.Finish(err) }()
	out, err = execute(ctx, s, fn)
	if err != nil {
		return *new(R), s.failure(err)
	}
	return out, nil
}

// execute tries fn until it succeeds or fails permanently, the budget is used up, or the workflow's
// context ends.
func execute[R any](ctx context.Context, s *step, fn func(context.Context) (R, error)) (R, error) {
	var none R
	r, timing := runOf(ctx), s.host.config.Timing
	if err := s.resume(ctx); err != nil {
		return none, err
	}
	defer s.watch()()
	var last error // the error of the previous try, to include in the recorded failure
	s.ends = time.Now().Add(s.budget - s.tried.Spent)
	limited, cancel := context.WithDeadlineCause(context.WithValue(ctx, callsKey{}, &s.calls), s.ends, ErrStepBudget)
	defer cancel()
	if s.stopsOnCancel {
		var stop func()
		limited, stop = r.whileClaimed(limited)
		defer stop()
	}
	for {
		if err := s.awaitLease(ctx, limited); err != nil {
			return none, s.timeoutError(ctx, limited, errors.Join(last, err))
		}
		if last != nil && r.claimLost(limited) {
			return none, errTaken
		}
		s.calls.begin(s.usualFailure())
		tried := time.Now()
		out, err := call(ctx, limited, s, fn)
		if errors.Is(err, errPanicked) {
			runtime.Goexit() // the workflow's code would mistake an error for a failure of the step
		}
		reason, longest := event.Infrastructure, timing.StepRetryCap
		err = nameTimeLimit(err, timing)
		switch {
		case interrupted(limited):
			return none, r.abortOn(errTaken) // even without an error, fn may have stopped half-way
		case err == nil || ctx.Err() != nil:
			return out, err
		case limited.Err() != nil:
			return none, s.timeoutError(ctx, limited, errors.Join(last, err))
		case pgerr.Of(err) == pgerr.Fenced:
			return none, s.host.endProcess(ctx, event.FenceRefused, err, s.attrs(err)...)
		case s.host.isTemporary(ctx, err):
			s.noteTemporary(err, tried)
		case !s.calls.retryable(err):
			return out, err
		case !s.ownTries && s.calls.throttled():
			reason, longest = event.StepRetried, timing.StepRetryOthers
		default:
			if s.tried.Counted++; s.tried.Counted >= s.tries {
				return out, fmt.Errorf("tried %d times: %w", s.tried.Counted, err)
			}
			reason, longest = event.StepRetried, timing.StepRetryOthers
		}
		s.host.config.Log.Warn(ctx, event.Workflow, reason, s.attrs(err)...)
		s.calls.failed(err)
		s.span.Record("failed try", tried, err)
		s.tried.Backoff = min(max(2*s.tried.Backoff, timing.StepRetryFirst), longest)
		last = err
		if err := s.pause(ctx, limited, last); err != nil {
			return none, err
		}
	}
}

// noteTemporary remembers whether a try has met an outage or a refused login. A session that was ended is no proof
// of an outage: it may be another database's, or an administrator may end it in each try.
func (s *step) noteTemporary(err error, tried time.Time) {
	s.refused = signin.Refused(err)
	_, broken := errors.AsType[*pgerr.ConnectionError](err) // only the worker's own connections have this type
	if pgerr.Disconnected(err) && !s.refused && !broken && !lease.FailedToConnect(err) {
		s.disconnected = cmp.Or(s.disconnected, tried)
		return
	}
	s.away = s.away || s.refused || pgerr.Of(err) == pgerr.Outage
}

// awaitLease returns nil once the database has confirmed the lease. While the database is
// unreachable, it keeps asking until the lease is confirmed or lost, or the budget is used up. It gives up at
// once if the worker's login is refused, so that a peer can run the step.
func (s *step) awaitLease(ctx, limited context.Context) error {
	if s.fenced && !s.refused {
		return nil
	}
	for logged := false; ; logged = true {
		_, err := s.host.config.CheckLease(limited)
		switch {
		case err == nil:
			return nil
		case limited.Err() != nil:
			return limited.Err()
		case pgerr.Of(err) == pgerr.Fenced:
			return s.host.endProcess(ctx, event.LeaseLost, err, s.attrs(err)...)
		case signin.Refused(err):
			s.away = true
			return err
		case !logged:
			s.away = true
			s.host.config.Log.Warn(ctx, event.Workflow, event.Infrastructure, s.attrs(err)...)
		}
		if err := pause(limited, s.host.config.Timing.LeaseCheckRetry); err != nil {
			return err
		}
	}
}

// timeoutError returns the error for a step whose time is up. That is the error of ctx if the
// workflow itself has ended, and otherwise ErrStepBudget together with the step's last error. If an outage
// has used up some of the time, it aborts the run instead, and the next run has a new budget.
func (s *step) timeoutError(ctx, limited context.Context, last error) error {
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if interrupted(limited) {
		return runOf(ctx).abortOn(errTaken)
	}
	r := runOf(ctx)
	if r.fence != nil && !s.away { // the function itself may have been waiting for the database
		_, err := s.host.config.CheckLease(ctx)
		s.away = pgerr.Of(err) == pgerr.Outage || !s.disconnected.IsZero() && r.fence.ServerChangedSince(s.disconnected)
	}
	if r.fence != nil && s.away {
		r.fence.Abort()
		return r.abortOn(errReplaced)
	}
	return fmt.Errorf("step %s: %w of %s: %w", s.name, ErrStepBudget, s.budget, last)
}

func (s *step) attrs(err error) []slog.Attr {
	attrs := []slog.Attr{slog.String("workflow_id", s.workflowID), slog.String("step", s.name)}
	if err != nil {
		attrs = append(attrs, slog.String("fault", s.calls.describe(err)))
	}
	return attrs
}

type result[R any] struct {
	out R
	err error
}

var errExited = errors.New("the function ended its goroutine")

// spawn runs fn in a new goroutine, and delivers a result even if fn calls runtime.Goexit.
func spawn[R any](fn func() (R, error)) <-chan result[R] {
	done := make(chan result[R], 1)
	go func() {
		r := result[R]{err: errExited}
		defer func() { done <- r }()
		r.out, r.err = fn()
	}()
	return done
}

// call runs fn in its own goroutine, so that it can notice when fn ignores the end of its context.
// fn then has the rest of its budget and Timing.StepCooperate to return, after which the process is
// ended. call must not return before that, because a timeout would be recorded for work that is
// still running.
func call[R any](ctx, limited context.Context, s *step, fn func(context.Context) (R, error)) (R, error) {
	done := spawn(func() (R, error) {
		return catch(ctx, s.host, s.attrs(nil), func() (R, error) { return fn(limited) })
	})
	select {
	case r := <-done:
		return r.out, r.err
	case <-limited.Done():
	}
	// limited may have ended early, at the workflow's deadline. That is not the step's fault, and
	// no reason to end the worker.
	for _, grace := range []time.Duration{time.Until(s.ends), s.host.config.Timing.StepCooperate} {
		select {
		case r := <-done:
			return r.out, r.err
		case <-time.After(grace):
		}
	}
	if ctx.Err() == nil {
		var none R
		return none, s.host.endProcess(ctx, event.StepOverBudget, nil, s.attrs(nil)...)
	}
	// The workflow itself has ended, so nothing will be recorded. fn could keep writing for ever,
	// so end the process unless it is already shutting down. Then wait for fn, because a shutdown
	// must not count as clean while fn runs.
	if s.host.sdk.Err() == nil {
		_ = s.host.endProcess(ctx, event.StepOverBudget, nil, s.attrs(nil)...) // ctx has ended
	}
	r := <-done
	return r.out, r.err
}
