package workflow

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"runtime"
	"time"

	"github.com/kesita/platform/coordination/internal/codec"
	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/coordination/timing"
)

// Forever is the timeout with which [Receive] and [GetEvent] wait indefinitely.
const Forever time.Duration = math.MaxInt64

// SleepStep is the name of the step that [Sleep] records. The SDK uses the same name and the same
// result, which is the end of the sleep in Unix milliseconds.
const SleepStep = "DBOS.sleep"

// Sleep waits for d, by the database's clock. The end of the sleep is recorded as a step, so
// deployments and takeovers do not restart it. If d is 0 or less, Sleep returns at once.
//
// Like every wait, Sleep ends the current run; see the package documentation. The exception is a
// sleep with at most one second left, which stays on its worker because requeueing would take
// longer. Any error ends the run; return it.
func Sleep(ctx Context, d time.Duration) error {
	var begunHere bool
	end, err := perform(ctx, SleepStep, func(r *run, _ journal.Tx) (int64, error) {
		begunHere = true
		return r.now().Add(d).UnixMilli(), nil
	})
	if err != nil {
		return err
	}
	r, until := runOf(ctx), time.UnixMilli(end)
	if r.checking != nil && !r.replaying() {
		r.checking.Stop() // the code after the sleep must not run early
		r.exitRun()
	}
	left := until.Sub(r.now())
	if r.replaying() || left <= 0 {
		r.traceWaking(d, left, begunHere)
		return nil
	}
	defer r.enterStep()()
	if left <= timing.ShortSleep && r.rehearsal == nil {
		defer r.trace.span.Record("sleep", time.Now().Add(left-d), nil)
		return pause(r.sdk, left)
	}
	err = r.transact(func(tx journal.Tx) error { return tx.Suspend(r.sdk, r.WorkflowID, journal.Wait{Until: until}) })
	if err == nil {
		r.exitRun()
	}
	return err
}

// await is the step behind Receive, GetEvent and Child.Result. It returns the awaited value if that
// is there, and otherwise suspends the workflow.
func await[T any](ctx context.Context, w journal.Wait, timeout time.Duration) (T, error) {
	if transactionOf(ctx) != nil && timeout > 0 {
		return *new(T), fmt.Errorf("%s: %w", w.Name, journal.Invalid("timeout", "must be 0, because a transaction cannot wait"))
	}
	return perform(ctx, w.Name, func(r *run, tx journal.Tx) (out T, err error) {
		w.Step = r.next() - 1
		if err := r.checkWait(w); err != nil {
			return out, err
		}
		now := r.now() // read before Take, so that anything that was sent in time is found
		answer, err := tx.Take(r.sdk, w)
		if err != nil {
			return out, err
		}
		if answer != nil {
			return answered[T](r, w, answer)
		}
		if before := r.past.Wait; before != nil && before.Step == w.Step {
			w.Until = before.Until
		} else if timeout != Forever {
			w.Until = now.Add(timeout).Truncate(time.Millisecond)
		}
		if !w.Until.IsZero() && !now.Before(w.Until) {
			return timedOut[T](r, tx, w)
		}
		if err := tx.Suspend(r.sdk, r.WorkflowID, w); err != nil {
			return out, err
		}
		return out, errSuspended
	})
}

// answered decodes the value with which a wait ends. A value with a renamed field ends the run
// instead, and a message then stays unread.
func answered[T any](r *run, w journal.Wait, answer *journal.Answer) (out T, err error) {
	if err := unpack(answer, nil); err != nil {
		if f, is := errors.AsType[*Failure](err); is {
			f.Fault = "its child failed"
		}
		return out, err
	}
	err = codec.Decode(answer.Value, &out)
	if _, renamed := errors.AsType[*codec.RenameError](err); renamed {
		return *new(T), r.abortOn(resultMismatch(w.Step, w.Name, err))
	} else if err != nil {
		return out, failure(err)
	}
	return out, nil
}

// unpack decodes an answer into out, unless out is nil. The error is ErrCancelled or a *Failure.
func unpack(answer *journal.Answer, out any) error {
	switch {
	case answer.State == journal.Cancelled:
		return ErrCancelled
	case answer.State == journal.Failed:
		return failure(cmp.Or(answer.Err, errors.New("the workflow failed")))
	case out == nil:
		return nil
	}
	if err := json.Unmarshal(answer.Value, out); err != nil {
		return failure(err)
	}
	return nil
}

// exitRun ends the goroutine of a run that has given up its claim. It does not return an error
// instead, because the workflow's code would mistake that for a failure.
func (r *run) exitRun() {
	_ = r.abortOn(errSuspended)
	runtime.Goexit()
}
