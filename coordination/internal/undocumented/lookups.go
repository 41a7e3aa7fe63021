package undocumented

import (
	"runtime"
	"strings"

	"github.com/dbos-inc/dbos-transact-golang/dbos"
)

const patchLookup = "SELECT function_name FROM "

// LookupKey is the context key of a LookupObserver.
type LookupKey struct{}

// LookupObserver is told when a call of the SDK is about to look for its checkpoint. It runs on the call's
// goroutine, which holds a connection.
type LookupObserver func(workflowID string, step int, purpose Purpose)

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

// LooksUpResult reports whether the caller of a StepLookup is the GetResult of a handle, and PollsForResult
// whether the caller of the pool is the wait that follows. Each relies on the name of one function.
func LooksUpResult() bool { return calledFrom("dbos.checkGetResultExecution[") }

// PollsForResult is described at LooksUpResult.
func PollsForResult() bool { return calledFrom("sysdb.(*SysDB).AwaitWorkflowResult") }

// AwaitedWorkflow returns the workflow's ID from the arguments of such a poll.
func AwaitedWorkflow(args []any) string { return argument[string](args, 0) }

// SeeQuarantine makes such a poll find a workflow that has used up its attempts. Call it as you would Refuse.
func SeeQuarantine(args []any) {
	rewrite(args, func(sql string) (string, error) {
		sql = strings.Replace(sql, "COALESCE(workflow_output.output, workflow_status.output)", "NULL::text", 1)
		return strings.Replace(sql, "SELECT status,", "SELECT '"+string(dbos.WorkflowStatusMaxRecoveryAttemptsExceeded)+"',", 1), nil
	})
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
