package workflow

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/kesita/platform/coordination/journal"
)

const (
	// continuedStep is step 0 of a history that Continue started. Its result is the number of times
	// that the workflow has continued. A worker of a release without Continue sees a step that its
	// code lacks, and leaves the workflow to a newer worker.
	continuedStep = "kesita.continued"
	// longHistoryStep records that ShouldContinue returned true.
	longHistoryStep = "kesita.should_continue"
)

// Continue restarts the workflow with a new input and an empty history. Use it in a workflow that
// loops for a long time, because each wake-up replays the whole history, and [Limits] bounds its
// length. Pass all state that the loop needs in the input.
//
// It remains the same workflow. It keeps its ID, version, queue, priority, partition, deadline, parent,
// children, events, unread messages and message keys. [Client.Result] and a parent keep waiting for
// its final result, and [Cancel] and [Send] reach it as before. Its checkpoints and the messages
// that it has received are deleted in the same commit, so an operator's retry cannot go back beyond
// this point.
//
// On success, Continue ends the run and does not return. It returns [ErrRequest] for an input that
// exceeds 1 MiB or does not fit the parameter of the workflow's function. Any other error ends the
// run; return it.
func Continue(ctx Context, input any) error { return continueOn(ctx, input, false) }

// ContinueOnCurrentVersion is like [Continue], but the new history runs on the version that is current
// at that moment; see [CurrentVersion]. A workflow that never ends therefore does not keep old workers
// alive. Every later version must accept the input, and serve the workflow's queue.
//
// The workflow keeps its version if the workers of the current one have not registered its name.
func ContinueOnCurrentVersion(ctx Context, input any) error { return continueOn(ctx, input, true) }

// versionedContinuer is a journal.Continuer that knows versions, which the test kit's memory does not.
type versionedContinuer interface {
	ContinueOn(ctx context.Context, id string, input json.RawMessage, first journal.Record, current bool) error
}

func continueOn(ctx Context, input any, current bool) error {
	r := runOf(ctx)
	if err := r.checkNextStep(); err != nil {
		return fmt.Errorf("continue: %w", err)
	}
	if r.replaying() { // the input would be out of date, and the later steps would run again
		return r.abortOn(fmt.Errorf("the code continues at step %d, where the journal has more steps: %w", r.next(), errCodeChanged))
	}
	defer r.enterStep()()
	text, err := journal.EncodeValue("input", input)
	if err == nil && r.checkInput(text) != nil {
		err = journal.Invalid("input", "does not fit the parameter of the workflow's function")
	}
	if err != nil {
		return fmt.Errorf("continue: %w", err)
	}
	first := journal.Record{Name: continuedStep, Value: strconv.AppendInt(nil, r.continued+1, 10)}
	err = r.transact(func(tx journal.Tx) error {
		if continuer, can := tx.(versionedContinuer); can {
			return continuer.ContinueOn(r.sdk, r.WorkflowID, text, first, current)
		}
		if continuer, can := tx.(journal.Continuer); can {
			return continuer.Continue(r.sdk, r.WorkflowID, text, first)
		}
		return errors.ErrUnsupported
	})
	if err == nil {
		r.trace.span.Record("continue", time.Now(), nil)
		r.exitRun()
	}
	return err
}

// ShouldContinue reports whether it is time to call [Continue], because the workflow's history has
// reached a tenth of [Limits.Steps] or [Limits.History]. A replay gets the same answer, even if the
// limits have changed. Only the answer true is recorded as a step, so the call can be added to a
// workflow that has unfinished instances. Any error ends the run; return it.
func ShouldContinue(ctx Context) (bool, error) {
	r := runOf(ctx)
	if err := r.checkNextStep(); err != nil {
		return false, fmt.Errorf("should continue: %w", err)
	}
	const share, fewest = 10, 2 // with fewer steps, a workflow under very low limits would continue without making progress
	limits := r.host.config.Limits
	long := r.next() >= fewest && (int64(r.next()) >= limits.Steps/share || r.size.Bytes >= limits.History/share)
	if r.replaying() {
		name, _ := r.recordedName(r.next())
		long = name == longHistoryStep
	}
	if !long {
		return false, nil
	}
	return perform(ctx, longHistoryStep, func(*run, journal.Tx) (bool, error) { return true, nil })
}
