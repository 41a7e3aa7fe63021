package workflow

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/kesita/platform/coordination/internal/codec"
	"github.com/kesita/platform/coordination/internal/runfence"
	"github.com/kesita/platform/coordination/internal/undocumented"
	"github.com/kesita/platform/coordination/journal"
)

// noOutcome returns the value with which a run ends without recording a result or an error. A run
// must end in this way when the workflow waits, when it was cancelled or taken over, or when a
// deployment changed its code without a new version.
//
// The SDK has no supported way to do this. It would record an ordinary error as the workflow's
// failure. Its error for conflicts would keep the run's slot in the queue until the workflow ends,
// and would stop this process from running the workflow again.
//
// Afterwards, the worker that has the claim continues the workflow. If there is none,
// recovery.Claims puts it back into its queue.
func noOutcome(reason error) any { return undocumented.NoOutcome{Reason: reason} }

// The reasons for which a run ends without an outcome.
var (
	errSuspended   = errors.New("the workflow waits, and this run of it is over")
	errStored      = errors.New("the workflow's output is recorded already")
	errPanicked    = errors.New("the workflow's code has panicked")
	errTaken       = journal.ErrTaken
	errReplaced    = runfence.ErrEnded
	errCodeChanged = errors.New("the workflow's records do not fit this code; was it changed without a new version, or is it not deterministic?")
)

// EndsRun reports whether err ends a run without a result or a failure being recorded, for example
// because the workflow waits or was taken over. The SDK logs such errors, and package coordination
// uses EndsRun to drop those records. Services do not need it.
func EndsRun(err error) bool {
	return errors.Is(err, errSuspended) || errors.Is(err, errStored) || errors.Is(err, errTaken) || errors.Is(err, errReplaced) ||
		errors.Is(err, errCodeChanged) || errors.Is(err, errPanicked)
}

func nameMismatch(number int, name, recorded string) error {
	return fmt.Errorf("step %d is %q in the journal and %q in the code: %w", number, shorten(recorded, longestStepName), name, errCodeChanged)
}

// resultMismatch returns the error for a step whose recorded result does not fit its Go type.
func resultMismatch(number int, name string, cause error) error {
	return valueMismatch(fmt.Sprintf("the result of step %d, %q,", number, name), cause)
}

// valueMismatch returns the error for a stored value that could not be decoded. That error is
// logged, so it leaves out the decoder's message, which may quote the value.
func valueMismatch(what string, cause error) error {
	if renamed, is := errors.AsType[*codec.RenameError](cause); is {
		return fmt.Errorf("%s has other fields in the journal: %w: %w", what, renamed, errCodeChanged)
	}
	return fmt.Errorf("%s has another type in the journal: %w", what, errCodeChanged)
}

// succeed records the workflow's output, and returns the value to give to the SDK. The output is
// written in a batch with the checkpoints of other workflows, where the SDK would need four round
// trips, a connection and a commit of its own. The SDK still gets a small output in two cases:
//
//   - The run has called the SDK. It may then have left a step of dbos.Go behind, and a drain can
//     hold the outcome back for such a step only where the SDK writes it.
//   - The write has failed. The SDK waits out an outage, and finds the workflow finished if only the
//     answer was lost. After any other error, recovery.Claims puts the workflow back into its queue.
//
// It never gets a large output, of which it would make six more copies.
func (r *run) succeed(output json.RawMessage) (any, error) {
	store, streams := r.host.config.Store.(journal.Streamer)
	write := func() error {
		return store.Succeed(runfence.WithToken(context.WithoutCancel(r.sdk), r.token()), r.WorkflowID, output)
	}
	switch {
	case streams && len(output) >= codec.Large:
		if err := r.retryJournal(write); err != nil && !EndsRun(err) {
			return nil, err
		}
		return noOutcome(r.abortOn(errStored)), nil
	case streams && !r.calledSDK():
		_ = r.abortOn(cmp.Or(write(), errStored))
		if err := r.aborted(); err != nil { // after a failed write, this notices a run that was ended meanwhile
			return noOutcome(err), nil
		}
	}
	if string(output) == "null" {
		return nil, nil // the SDK has its own encoding for nil
	}
	return output, nil
}

// token returns the token of the run's claim, or "" before DBOS 1.6. It keeps a delayed output from ending
// a workflow that has meanwhile been rewound, and claimed again by this worker.
func (r *run) token() string {
	inside, err := r.host.inside()
	if err != nil { // a worker does not start with such a release
		return ""
	}
	own, _ := inside.RunOf(r.sdk)
	return own.Token
}
