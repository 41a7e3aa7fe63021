package workflow

import (
	"cmp"
	"encoding/gob"
	"errors"

	"github.com/kesita/platform/coordination/journal"
)

// ErrStepBudget reports that a step ran out of time; see [Budget]. Match it with errors.Is.
var ErrStepBudget = errors.New("step used up its budget")

// Errors of the workflow operations and of [Client]. Match them with errors.Is.
var (
	// ErrRequest reports an invalid argument, such as an empty or reserved name, or a value that is
	// too large or cannot be encoded as JSON. errors.As finds a [*RequestError] with the details.
	ErrRequest = journal.ErrRequest
	// ErrLimit reports that a name, a value or a workflow's history exceeds a limit. errors.As
	// finds a [*RequestError] with the size and the limit.
	ErrLimit = journal.ErrLimit
	// ErrNotFound reports that no workflow has the ID. A finished workflow is deleted after the
	// service's retention period, by default 30 days.
	ErrNotFound = journal.ErrNotFound
	// ErrEnded reports that a message was not sent, because the receiving workflow has ended, or
	// has closed the topic; see [ReceiveOrClose].
	ErrEnded = journal.ErrEnded
	// ErrTimeout reports that no message or event arrived before the timeout.
	ErrTimeout = errors.New("nothing came in time")
	// ErrCancelled reports that a workflow has no result, because it was cancelled, passed its
	// deadline, or was discarded by an operator.
	ErrCancelled = errors.New("the workflow was cancelled")
	// ErrLocked reports that a Client gave up waiting for a database lock. The lock is usually held
	// by a migration, or by an open transaction that submitted the same ID. Roll back, and try
	// again.
	ErrLocked = errors.New("another session holds a lock: an open transaction that submitted the same id, or a migration")
)

// RequestError describes a value that was refused. Field names the value, and Problem describes the
// cause. Size and Limit are set if a limit was exceeded. The error never contains the value itself.
type RequestError = journal.RequestError

// Final marks a step's error as permanent, so that the step fails at once instead of being retried.
// The mark has no effect on a deadlock, a conflict or an outage of the database. Final(nil) is nil.
func Final(err error) error { return mark(err, true) }

// Transient marks a step's error as temporary, so that the step is retried after a pause, within
// its [Tries] and its [Budget]. Transient(nil) is nil.
func Transient(err error) error { return mark(err, false) }

func mark(err error, final bool) error {
	if err == nil {
		return nil
	}
	return &marked{err, final}
}

// marked is an error that the service has wrapped with Final or Transient.
type marked struct {
	error
	final bool
}

// Unwrap returns the service's own error.
func (m *marked) Unwrap() error { return m.error }

// Failure is the recorded form of the error of a step or a workflow. It keeps the error's text, but
// not the errors that it wrapped. errors.Is and errors.As therefore find only the errors of this
// package in it, and not your own.
//
// [RunStep] returns a Failure on the first run too. The original error would be gone in a replay,
// and a workflow that inspected it would take a different branch there. If a workflow must
// distinguish outcomes, return them in the step's result.
type Failure struct {
	// Message is the text of the original error, truncated to 64 KiB.
	Message string
	// OverBudget is set if the step ran out of time. The Failure then matches [ErrStepBudget].
	OverBudget bool
	// Kind names the error of this package that the Failure matches: "request", "not_found",
	// "ended", "timeout" or "cancelled". It is empty for any other error.
	Kind string
	// Step is the name of the step that failed, and Fault is a description that is safe to log.
	// Both are empty in the error of a whole workflow.
	//
	// The text of a service's own error is never logged, because it may contain user data. To give
	// the log and `kesita explain` a reason, return a *Failure from the step, with a Message and
	// with a Fault that contains no such data.
	Step, Fault string
	// Refused describes the value that was refused, and is zero if none was. errors.As finds it as
	// a *RequestError.
	Refused RequestError
}

// Error implements error.
func (f *Failure) Error() string { return f.Message }

// Is lets errors.Is match ErrStepBudget, ErrLimit, and the error that Kind names.
func (f *Failure) Is(target error) bool {
	return f.OverBudget && target == ErrStepBudget || f.Refused.Limit > 0 && target == ErrLimit || f.Kind != "" && target == kinds()[f.Kind]
}

// As lets errors.As find Refused as a *RequestError.
func (f *Failure) As(target any) bool {
	refused, wanted := target.(**RequestError)
	if !wanted || f.Refused.Field == "" {
		return false
	}
	*refused = &f.Refused
	return true
}

// refusedBy returns the *RequestError in the chain of err, or the zero value.
func refusedBy(err error) RequestError {
	if refused, found := errors.AsType[*RequestError](err); found {
		return *refused
	}
	return RequestError{}
}

// kinds returns the errors that survive a replay, by the names under which they are stored.
func kinds() map[string]error {
	return map[string]error{"request": ErrRequest, "not_found": ErrNotFound, "ended": ErrEnded, "timeout": ErrTimeout, "cancelled": ErrCancelled}
}

// builtinFailure returns the *Failure to record for the error of a built-in step. It returns nil if
// err is nil, or is an infrastructure error that must not be recorded.
func builtinFailure(step string, err error) error {
	for kind, known := range kinds() {
		if errors.Is(err, known) {
			return &Failure{Message: step + ": " + err.Error(), Kind: kind, Step: step, Fault: known.Error(), Refused: refusedBy(err)}
		}
	}
	if f, is := errors.AsType[*Failure](err); is {
		return &Failure{Message: step + ": " + f.Message, Step: step, Fault: cmp.Or(f.Fault, ownError), Refused: f.Refused}
	}
	return nil
}

func failure(err error) *Failure {
	return &Failure{Message: bounded(err).Error(), OverBudget: errors.Is(err, ErrStepBudget), Refused: refusedBy(err)}
}

// registerFailureType registers *Failure with gob, so that the SDK preserves the type when it
// stores an error. A process must also call it before it reads a stored error, or it gets the
// encoded text. It is safe to call repeatedly.
func registerFailureType() { gob.Register(&Failure{}) }
