package undocumented

import (
	"fmt"
	"runtime"
	"slices"
	"strings"

	"github.com/dbos-inc/dbos-transact-golang/dbos"
)

const patchLookup = "SELECT function_name FROM "

// LookupKey is the context key of a LookupObserver.
type LookupKey struct{}

// LookupObserver is told when a call of the SDK is about to look for its checkpoint. It runs on the call's
// goroutine, which holds a connection.
type LookupObserver func(workflowID string, step int, purpose Purpose)

// ReplayingKey is the context key of a func(workflowID string) bool, which reports whether that run is within its history.
type ReplayingKey struct{}

// SeeTimer makes a lookup of a checkpoint also find the next checkpoint, if that meets isTimer. It
// then seems to be a dbos.Recv. Call it as you would Refuse, for a statement of which LooksUpCall is true.
//
// A waiting dbos.Recv or dbos.GetEvent has no checkpoint yet, but its timer has the next one. A call
// that new code makes in its place would otherwise find nothing, and run. A dbos.Patch is shown any later
// checkpoint, as in the later releases of the SDK, so that it does not take the number of a running parallel step.
func SeeTimer(args []any, isTimer string) {
	rewrite(args, func(sql string) (string, error) {
		condition := " function_id BETWEEN $2 AND $2 + 1 AND (function_id = $2 OR " + isTimer + "\n)"
		if strings.HasPrefix(sql, patchLookup) {
			condition = " function_id >= $2"
		}
		sql = strings.Replace(sql, " function_id = $2", condition, 1)
		sql = strings.Replace(sql, " function_name", " CASE WHEN function_id = $2 THEN function_name ELSE '"+RecvStep+"' END", 1)
		return sql + " ORDER BY function_id LIMIT 1", nil
	})
}

// LooksUpCall reports whether a statement reads the checkpoint of a call that runs or is recorded at once
// if there is none: a step, a sleep, the start of a child or a patch. Call it on the statement's goroutine.
func LooksUpCall(sql string, use Use) bool {
	switch {
	case use == StepLookup:
		purpose := CurrentPurpose()
		return purpose == Working || purpose == Sleeping
	case use == History && strings.HasSuffix(sql, " function_id = $2"):
		return strings.HasPrefix(sql, "SELECT child_workflow_id, ") || strings.HasPrefix(sql, patchLookup)
	}
	return false
}

// LooksUpResult reports whether the caller of a StepLookup is the GetResult of a handle. It relies on the name of one function.
func LooksUpResult() bool { return calledFrom("dbos.checkGetResultExecution[") }

// PolledWorkflow returns the awaited workflow if a statement is a poll of the wait that follows, and "" otherwise. It relies
// on the statement's columns and on the name of one type.
func PolledWorkflow(sql string, args []any) string {
	if strings.Contains(sql, "recovery_attempts, serialization\n") && calledFrom("dbos.(*workflowPollingHandle[") {
		return argument[string](args, 0)
	}
	return ""
}

// Quarantine returns an error like that of a handle whose workflow has used up its attempts. It lacks their number.
func Quarantine(workflowID string) *dbos.Error {
	return &dbos.Error{
		Code:       dbos.ErrorCodeDeadLetterQueue, //nolint:forbidigo // an error code, not a queue
		WorkflowID: workflowID, Message: "Workflow " + workflowID + " has been moved to the dead-letter queue",
	}
}

// RecordQuarantine makes such a poll take a quarantined workflow for one that has failed with that error, because the SDK
// records only a failure. wrapper is a format for the poll and the number of the error's parameter. Call it as you would Refuse.
func RecordQuarantine(args []any, wrapper string) {
	if stored, err := dbos.NewGobSerializer().Encode(Quarantine(argument[string](args, 0))); err == nil {
		args[0] = rewriter{append(slices.Clone(args), stored), func(sql string) (string, error) { return fmt.Sprintf(wrapper, sql, len(args)+1), nil }}
	}
}

func calledFrom(function string) bool {
	var callers [40]uintptr
	frames := runtime.CallersFrames(callers[:runtime.Callers(2, callers[:])])
	for more := true; more; {
		var frame runtime.Frame
		if frame, more = frames.Next(); strings.Contains(frame.Function, function) {
			return true
		}
	}
	return false
}
