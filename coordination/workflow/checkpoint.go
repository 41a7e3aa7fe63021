package workflow

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"runtime"
	"time"

	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/coordination/internal/codec"
	"github.com/kesita/platform/coordination/internal/runfence"
	"github.com/kesita/platform/coordination/internal/signin"
	"github.com/kesita/platform/coordination/internal/undocumented"
	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/coordination/pgerr"
	"github.com/kesita/platform/coordination/timing"
)

// Steps write their checkpoints themselves, in the SDK's format. That takes one statement where the
// SDK needs six, and lets a step that has a transaction commit its checkpoint in it.

// next returns the number of the run's next step.
func (r *run) next() int {
	last, _ := r.sdk.GetStepID() // it fails only outside a workflow
	return last + 1
}

// skip advances the SDK's step counter by one.
func (r *run) skip() {
	if r.checking != nil {
		r.checking.Read(r.next())
	}
	undocumented.SkipStep(r.sdk)
	r.skipped++
}

// calledSDK reports whether the run has taken a step with a function of the SDK.
func (r *run) calledSDK() bool { return r.next() > r.skipped }

// now estimates the database's time. The estimate may lag behind, but is never ahead.
func (r *run) now() time.Time {
	if r.rehearsal != nil {
		return *r.rehearsal.Clock
	}
	return r.past.Now.Add(time.Since(r.read))
}

// checkNextStep returns nil if the caller may begin the run's next step, and loads that step's
// checkpoint if there is one.
func (r *run) checkNextStep() error {
	switch {
	case r == nil || r.goroutine != r.caller() || r.inStep():
		return errWrongCaller
	case r.aborted() != nil:
		if r.checking != nil {
			r.checking.Stop() // it blocks code that goes on ignoring the error
		}
		return r.aborted()
	case r.full != nil:
		return r.full
	}
	return r.seek(r.next())
}

// checkClaim returns nil if this run still has the claim on its workflow. Writing the previous
// checkpoint has confirmed that, so it queries the database only if the workflow's own code has
// taken time since.
func (r *run) checkClaim() error {
	if time.Since(r.claimChecked) < timing.RoundTrip {
		return r.sdk.Err()
	}
	return r.retryJournal(func() error { return r.host.config.Store.Holds(r.sdk, r.WorkflowID) })
}

// claimLost reports whether the journal says that the run has lost its claim, and aborts the run if
// so.
func (r *run) claimLost(ctx context.Context) bool {
	return EndsRun(r.abortOn(r.host.config.Store.Holds(ctx, r.WorkflowID)))
}

// record writes a checkpoint outside any transaction of the step. A shutdown does not interrupt the
// write, because the finished step would then run again.
func (r *run) record(s *step, number int, record journal.Record) (journal.Record, error) {
	r.fence.StepReturned(number)
	if err := r.aborted(); err != nil {
		return record, err
	}
	if err := r.admit(record); err != nil {
		return record, err
	}
	defer s.watch()()
	record.Took = time.Since(s.began)
	sent := s.fenced // the step's transaction may have committed a checkpoint
	return record, r.retryJournal(func() error {
		err := r.host.config.Store.Checkpoint(context.WithoutCancel(r.sdk), r.WorkflowID, number, record)
		if errors.Is(err, journal.ErrRecorded) && !sent {
			return errTaken // another run recorded the step first, and only one may continue
		}
		sent = true
		return err
	})
}

// transact runs fn in a transaction of the journal. It retries and fails as retryJournal does.
func (r *run) transact(fn func(journal.Tx) error) error {
	return r.retryJournal(func() error { return r.host.config.Store.Transact(r.sdk, fn) })
}

// retryJournal calls try, a journal operation that checks the claim, and retries it after temporary
// database errors. After any other database error, or after Timing.HungWorkflow, it ends the
// process; see endProcess. A patient host waits for as long as an outage lasts. It returns nil, journal.ErrRecorded, errHistoryFull, or an error that ends the run.
func (r *run) retryJournal(try func() error) error {
	h, began := r.host, time.Now()
	for wait := h.config.Timing.StepRetryFirst; r.sdk.Err() == nil; wait = min(2*wait, h.config.Timing.StepRetryCap) {
		err := try()
		if err == nil || errors.Is(err, journal.ErrRecorded) || errors.Is(err, errHistoryFull) || EndsRun(err) {
			r.claimChecked = time.Now()
			return r.abortOn(err)
		}
		if r.sdk.Err() != nil {
			break
		}
		attrs := []slog.Attr{slog.String("workflow_id", r.WorkflowID), event.Fault(err)}
		heals := pgerr.Heals(err) || signin.Refused(err) // a refusal that lasts ends the process
		if !heals || time.Since(began) > h.config.Timing.HungWorkflow && (!h.config.Patient || pgerr.Of(err) != pgerr.Outage) {
			return h.endProcess(r.sdk, event.CheckpointFailed, err, attrs...)
		}
		h.config.Log.Warn(r.sdk, event.Workflow, event.Infrastructure, attrs...)
		_ = pause(r.sdk, wait) // the loop condition checks the context
	}
	return r.sdk.Err()
}

// checkpointed runs or replays one step. If the step has no checkpoint, write runs it and returns
// the checkpoint that it committed. The result is always decoded from the checkpoint, so that the
// first run sees the same value as a replay.
func checkpointed[R any](r *run, name string, write func(number int) (journal.Record, error)) (out R, err error) {
	if err := r.checkNextStep(); err != nil {
		return out, fmt.Errorf("%s: %w", shorten(name, longestStepName), err)
	}
	number := r.next()
	was, found := r.recordedName(number)
	if !found || was != name { // an older release may have recorded a longer name
		if err := checkStepName(name); err != nil {
			return out, err
		}
	}
	defer r.enterStep()()
	r.skip()
	if found && was != name {
		return out, r.abortOn(nameMismatch(number, name, was))
	}
	record, found := r.past.Steps[number]
	var written time.Time
	if !found {
		record, err = r.extend(number, name, write)
		written = time.Now() // the step is over, so its checkpoint has followed its writes
	}
	if delete(r.past.Steps, number); err == nil {
		r.fence.Recorded(number, written)
	}
	switch {
	case err != nil:
		return out, err
	case record.Err != nil:
		return out, r.noteFailure(record.Err)
	}
	if err := codec.Decode(record.Value, &out); err != nil {
		return *new(R), r.abortOn(resultMismatch(number, name, err))
	}
	return out, nil
}

// extend runs a step that has no checkpoint, and returns the checkpoint that was committed. If the
// history is full, the workflow fails here instead of getting an error: it could not record any
// reaction to the error, and a loop that ignores errors would never end.
func (r *run) extend(number int, name string, write func(number int) (journal.Record, error)) (record journal.Record, err error) {
	if r.checking != nil {
		r.checking.Reach(number, name)
		if w := r.past.Wait; w != nil && w.Step == number {
			r.exitRun() // as when the wait began
		}
		return record, runfence.ErrEnded
	}
	if r.displacesWait(number) {
		return record, r.abortOn(nameMismatch(number, name, undocumented.RecvStep))
	}
	if err := r.holdIfDraining(); err != nil {
		return record, err
	}
	if err = r.admitStep(number); err == nil {
		record, err = write(number)
	}
	switch {
	case err == nil:
		r.grow(number, record)
	case errors.Is(err, errHistoryFull):
		r.full = r.noteFailure(&Failure{Message: err.Error(), Step: name, Fault: err.Error(), Refused: refusedBy(err)})
		runtime.Goexit()
	case errors.Is(err, journal.ErrRecorded): // an earlier commit succeeded, but its reply was lost
		if err = r.readPast(); err == nil {
			err = r.seek(number)
		}
		record = r.past.Steps[number]
	}
	return record, err
}

const longestStepName = 4096

// checkStepName refuses a name that PostgreSQL cannot store, or that would bloat every log line
// about the step.
func checkStepName(name string) error {
	if len(name) > longestStepName {
		return journal.TooLarge("step name", int64(len(name)), longestStepName, "bytes")
	}
	return journal.CheckText("step name", name)
}

// recordOf returns the checkpoint for the result of a built-in step, such as Send or Now.
func recordOf[R any](name string, out R, err error) journal.Record {
	if err != nil {
		return journal.Record{Name: name, Err: err}
	}
	value, err := encodeResult(out, unlimited)
	return journal.Record{Name: name, Value: value, Err: builtinFailure(name, err)}
}

// perform runs op as a built-in step. If ctx belongs to a RunTransaction, op joins that transaction
// instead. An error of op is recorded only if builtinFailure recognises it. If op returns
// errSuspended, the transaction commits without a checkpoint, and the run ends.
func perform[R any](ctx context.Context, name string, op func(r *run, tx journal.Tx) (R, error)) (R, error) {
	r := runOf(ctx)
	if t := transactionOf(ctx); t != nil {
		return join(t, name, func(tx journal.Tx) (R, error) { return op(r, tx) })
	}
	return checkpointed[R](r, name, func(number int) (record journal.Record, err error) {
		waits, op, began := false, scriptedOperation(r, name, op), time.Now()
		err = r.transact(func(tx journal.Tx) error {
			out, err := op(r, tx)
			if waits = errors.Is(err, errSuspended); waits {
				return nil
			}
			if refused := builtinFailure(name, err); refused != nil {
				err = refused
			} else if err != nil {
				return err
			}
			record = recordOf(name, out, err)
			if err := r.admit(record); err != nil {
				return err
			}
			return tx.Record(r.sdk, r.WorkflowID, number, record)
		})
		if err == nil && waits {
			r.exitRun()
		} else if err == nil {
			r.traceBuiltin(number, name, began, record.Err)
		}
		return record, err
	})
}

// ID returns the workflow's ID, given the context of the workflow or of one of its steps. For any
// other context it returns "". The ID and a step's name together make a good idempotency key,
// unless the workflow runs that step more than once.
func ID(ctx context.Context) string {
	if r := runOf(ctx); r != nil {
		return r.WorkflowID
	}
	return ""
}

// Now returns the current time by the database's clock, in UTC. It is recorded as a step, so a
// replay gets the same time. Use it instead of time.Now between steps. Any error ends the run;
// return it.
func Now(ctx Context) (time.Time, error) {
	return perform(ctx, "now", func(r *run, _ journal.Tx) (time.Time, error) { return r.now().UTC(), nil })
}

// Changed lets you change a workflow's steps while older instances are still unfinished. Call it
// where the old and the new code diverge, with a name for the change, and branch on the result. It
// returns false for a workflow that had already recorded a step or begun a wait at this point
// before the call was added. For all others it returns true, and records that as a step. Every
// replay gets the same answer.
//
// When the last old workflow has ended, remove the old branch but keep the call, because it is part
// of the newer histories. A worker with the old code cannot replay a workflow that took the new
// branch, and parks it for a worker with the new code.
//
// The error matches [ErrRequest] if change is not valid in a step name; see [RunStep].
func Changed(ctx Context, change string) (bool, error) {
	r, name := runOf(ctx), "changed "+change
	if err := checkStepName(name); err != nil {
		return false, err
	}
	if err := r.checkNextStep(); err != nil {
		return false, fmt.Errorf("%s: %w", name, err)
	}
	if was, found := r.recordedName(r.next()); found && was != name || r.displacesWait(r.next()) {
		return false, nil
	}
	return perform(ctx, name, func(*run, journal.Tx) (bool, error) { return true, nil })
}
