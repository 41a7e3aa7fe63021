package undocumented

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"reflect"
	"runtime"
	"strings"
	"sync/atomic"

	"github.com/dbos-inc/dbos-transact-golang/dbos"
)

const sdkPackage = "github.com/dbos-inc/dbos-transact-golang/dbos."

// Mismatch is the SDK's finding that a call of a workflow has another name than its checkpoint.
type Mismatch struct {
	Step             int
	Recorded, Called string

	err *dbos.Error
}

// String names the step and its two names.
func (m Mismatch) String() string {
	return fmt.Sprintf("step %d is %.200q in the journal and %.200q in the code", m.Step, m.Recorded, m.Called)
}

// Conceal changes the error that the call is about to return, so that it no longer is a mismatch. Like the
// error of a shutdown, it matches context.Canceled.
func (m Mismatch) Conceal(message string) {
	*m.err = *withCause(&dbos.Error{Code: dbos.ErrorCodeStepExecution, Message: message, WorkflowID: m.err.WorkflowID, CauseKind: "canceled"})
}

// MayBeTimeout reports whether the call is the GetResult of a handle. If that timed out in an earlier
// run, it left no checkpoint, and the workflow's next call took its number.
func (m Mismatch) MayBeTimeout() bool { return m.Called == GetResultStep }

// TimeOut changes the error that the call is about to return into that of a handle's timeout.
func (m Mismatch) TimeOut() { *m.err = *HandleTimeout() }

// Timeouts counts such timeouts in one replay. The zero value is ready for use.
type Timeouts struct{ step, count atomic.Int64 }

// Allow reports whether the wait at this step may time out once more. Code that asks for very many in a row is taken
// to wait in a loop until it has the result, and so to be new.
func (t *Timeouts) Allow(step int) bool {
	const most = 1000
	if t.step.Swap(int64(step)) != int64(step) {
		t.count.Store(0)
	}
	return t.count.Add(1) <= most
}

// HandleTimeout returns an error like that of a handle whose timeout has passed.
func HandleTimeout() *dbos.Error {
	return withCause(&dbos.Error{Code: dbos.ErrorCodeTimeout, Message: "timed out awaiting workflow result", CauseKind: "deadline"})
}

// withCause makes err wrap the error of package context that its CauseKind names.
func withCause(err *dbos.Error) *dbos.Error {
	if restorer, can := any(err).(interface{ RestoreWrappedCause() }); can {
		restorer.RestoreWrappedCause()
	}
	return err
}

// OnMismatch returns a context for the same run that calls met before a call of that run returns a
// mismatch. met runs on the caller's goroutine, which then holds no connection, and may block.
//
// It relies on the context's field for the logger, and on the text of one debug message. If the
// message changed, the workflow would get the error as it does without Kesita, and the replay check
// would fail its self-test.
func OnMismatch(run dbos.Context, workflowID string, met func(Mismatch)) dbos.Context {
	watched := dbos.From(run, run)
	if logger := fieldOf[*slog.Logger](watched, "logger"); logger != nil {
		*logger = slog.New(mismatchHandler{(*logger).Handler(), workflowID, met})
	}
	return watched
}

// fieldOf returns the address of a field of the struct that value points to, or nil if there is no
// such field of type T.
func fieldOf[T any](value any, name string) *T {
	fields := reflect.Indirect(reflect.ValueOf(value))
	if fields.Kind() != reflect.Struct {
		return nil
	}
	field := fields.FieldByName(name)
	if !field.IsValid() || !field.Type().ConvertibleTo(reflect.TypeFor[T]()) {
		return nil
	}
	return (*T)(field.Addr().UnsafePointer())
}

// mismatchHandler is inherited by the children that a run starts without a queue, so it compares the
// workflow's ID.
type mismatchHandler struct {
	slog.Handler
	workflowID string
	met        func(Mismatch)
}

func (h mismatchHandler) Enabled(ctx context.Context, level slog.Level) bool {
	return level == slog.LevelDebug || h.Handler.Enabled(ctx, level)
}

func (h mismatchHandler) Handle(ctx context.Context, record slog.Record) error {
	if record.Message == "Non-retryable error encountered" {
		for a := range record.Attrs {
			for err, _ := a.Value.Any().(error); err != nil; err = errors.Unwrap(err) {
				if e, is := err.(*dbos.Error); is && e.Code == dbos.ErrorCodeUnexpectedStep && e.WorkflowID == h.workflowID { //nolint:errorlint // each link
					h.met(Mismatch{Step: e.StepID, Recorded: e.RecordedName, Called: e.ExpectedName, err: e})
					return nil
				}
			}
		}
	}
	if !h.Handler.Enabled(ctx, record.Level) {
		return nil
	}
	return h.Handler.Handle(ctx, record)
}

// Asker is the reason for which the SDK asks a run's context for the state of its workflow.
type Asker int

// The reasons that Kesita recognises.
const (
	OtherAsker Asker = iota
	// FailedDecoding composes the error for a step's recorded result that does not decode.
	FailedDecoding
	// StartingParallel is dbos.Go.
	StartingParallel
)

// CurrentAsker tells the Value method of a run's context why it is being called.
//
// It relies on the names of three functions of the SDK, and on the SDK asking for the workflow's ID
// when a result does not decode. If they changed, the replay check would fail its self-test.
func CurrentAsker() Asker {
	var callers [32]uintptr
	frames := runtime.CallersFrames(callers[:runtime.Callers(2, callers[:])])
	for asksForID, more := false, true; more; {
		var frame runtime.Frame
		frame, more = frames.Next()
		switch name, inSDK := strings.CutPrefix(frame.Function, sdkPackage); {
		case !inSDK, strings.HasSuffix(name, ".Value"):
		case name == "(*dbosContext).Go":
			return StartingParallel
		case strings.HasSuffix(name, "GetWorkflowID"):
			asksForID = true
		case asksForID && strings.HasPrefix(name, "convertStepResult["):
			return FailedDecoding
		default:
			return OtherAsker
		}
	}
	return OtherAsker
}

// InParallelStep reports whether the SDK started the calling goroutine for dbos.Go.
//
// It relies on the names of two functions of the SDK.
func InParallelStep() bool {
	var callers [64]uintptr
	depth := runtime.Callers(2, callers[:])
	if depth < 2 || depth == len(callers) {
		return false
	}
	// The last frame is runtime.goexit, and the one before it is the goroutine's function.
	frames := runtime.CallersFrames(callers[depth-2 : depth-1])
	for {
		frame, more := frames.Next()
		if strings.HasPrefix(frame.Function, sdkPackage+"(*dbosContext).Go.") || strings.HasPrefix(frame.Function, sdkPackage+"Go[") {
			return true
		}
		if !more {
			return false
		}
	}
}

// IsDecodingError reports whether err wraps the SDK's error for a message, an event or a result that
// does not fit its Go type. It is false for such an error that was recorded earlier, as a child's failure
// for example, because that no longer wraps the error of encoding/json.
//
// It relies on the texts of those errors. If they changed, such a workflow would be reported as
// doubtful by the replay check, and would fail on a worker as it does without Kesita.
func IsDecodingError(err error) bool {
	if _, fresh := errors.AsType[*json.UnmarshalTypeError](err); !fresh {
		return false
	}
	for _, text := range []string{
		"decoding step result to expected type ", "decoding received message to type ", "decoding event value to type ", "failed to decode operation result: ",
	} {
		if strings.Contains(err.Error(), text) {
			return true
		}
	}
	return false
}

// IsInputError reports whether an Entry returned err because it could not decode the input.
func IsInputError(err error) bool {
	e, is := err.(*dbos.Error) //nolint:errorlint // the Entry's own error, not one that the workflow passes on
	return is && e.Code == dbos.ErrorCodeWorkflowExecution &&
		(strings.Contains(e.Message, "failed to decode ") || strings.Contains(e.Message, "failed to unmarshal portable ") ||
			strings.Contains(e.Message, "serializ") || strings.Contains(e.Message, "gob decode"))
}
