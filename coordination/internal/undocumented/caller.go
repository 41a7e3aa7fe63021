package undocumented

import (
	"fmt"
	"runtime"
	"strings"
)

// CalledBySDK tells a tracer of a pool that the SDK shares with the application which of the two is
// using it. A statement that the application sends through dbos.Tx is the application's.
//
// It relies on the names of the SDK's two adapters for pgx. If they changed, such statements would
// be taken for the SDK's, and an error in one could abort its run.
func CalledBySDK() bool {
	const sdk = "github.com/dbos-inc/dbos-transact-golang/"
	var callers [24]uintptr
	frames := runtime.CallersFrames(callers[:runtime.Callers(2, callers[:])])
	for passedDriver, more := false, true; more; {
		var frame runtime.Frame
		frame, more = frames.Next()
		switch name := frame.Function; {
		case strings.HasPrefix(name, "github.com/jackc/pgx/"):
			passedDriver = true
		case passedDriver && !strings.Contains(name, "sysdb.(*pgxTxAdapter)") && !strings.Contains(name, "sysdb.(*pgxPoolAdapter)"):
			return strings.HasPrefix(name, sdk)
		}
	}
	return false
}

// LooksUpTransaction tells a tracer of a data source's pool whether the SDK is asking if a transaction has
// committed in an earlier run. The SDK returns an error of that lookup to the workflow, and records nothing.
//
// It relies on the name of one function. If that changed, an outage could fail the workflow.
func LooksUpTransaction() bool { return calledFrom("dbos.(*DataSource).checkCompletion") }

// RecordsStep reports whether the SDK is about to write a checkpoint on this goroutine. It relies on the name of one
// function. If that changed, a step that is repeated after a fail-over would not wait for its parallel steps.
func RecordsStep() bool { return calledFrom(").RecordOperationResult") }

// FunctionOf returns the name of the function of package dbos to which a stack frame belongs, such
// as "Send". The frame has the form "function:line".
//
// It relies on the SDK's functions calling the methods of a dbos.Context directly. If they did not,
// the test kit would report a call that it does not support as a panic.
func FunctionOf(frame string) (name string, inSDK bool) {
	name, inSDK = strings.CutPrefix(frame, sdkModule+"/dbos.")
	if !inSDK {
		return "", false
	}
	return name[:strings.IndexAny(name, "[:")], true // without type arguments and line
}

// InStep reports whether the caller runs on the goroutine of a step, of either API. It relies on the names of two functions.
// If they changed, the writes that a step makes without its context would not be checked after a fail-over.
func InStep() bool {
	return steps.ofCaller(func(frames *runtime.Frames) bool {
		for more := true; more; {
			var frame runtime.Frame
			frame, more = frames.Next()
			if strings.HasSuffix(frame.Function, "dbos.executeStepWithRetry") || strings.Contains(frame.Function, "coordination/workflow.catch[") {
				return true
			}
		}
		return false
	})
}

var steps stackMemo[bool] //nolint:gochecknoglobals // a cache of what follows from the program's code

// StepGoroutines returns the numbers of the goroutines that are in a step of the SDK. It stops the whole process for a moment.
// It relies on the names of two methods. If they changed, a shutdown could release the lease during a step of dbos.Go.
func StepGoroutines() map[uint64]bool {
	const usualTrace = 4 << 10
	traces := make([]byte, usualTrace*runtime.NumGoroutine())
	for runtime.Stack(traces, true) == len(traces) {
		traces = make([]byte, 2*len(traces))
	}
	inStep := map[uint64]bool{}
	for trace := range strings.SplitSeq(string(traces), "\n\n") {
		var id uint64
		if _, err := fmt.Sscanf(trace, "goroutine %d", &id); err == nil {
			inStep[id] = strings.Contains(trace, "\n"+sdkModule+"/dbos.(*dbosContext).RunAs")
		}
	}
	return inStep
}
