package undocumented

import (
	"runtime"
	"slices"
	"strings"

	"github.com/dbos-inc/dbos-transact-golang/dbos"
)

// Purpose is what a workflow is about to do when the SDK sends a StepLookup.
type Purpose int

// The purposes of a StepLookup.
const (
	// Working is a step that runs code. It includes dbos.Select, which lasts only as long as the
	// parallel steps among which it chooses.
	Working Purpose = iota
	// Sleeping is dbos.Sleep. Its checkpoint is written first, and holds the end of the sleep as its
	// completion time.
	Sleeping
	// Awaiting is dbos.Recv, dbos.GetEvent or the GetResult of a handle. If there is no checkpoint,
	// the workflow waits, and the checkpoint is written before it continues with the result.
	Awaiting
	// Bookkeeping is a further lookup inside dbos.Recv or dbos.GetEvent, before the SDK records the
	// timeout or the result.
	Bookkeeping
)

// CurrentPurpose tells a tracer of the SDK's pool why its caller sends a StepLookup. The statement
// itself has only the number of the step.
//
// It relies on the names of six functions of the SDK. If they changed, a waiting workflow would
// count as working, and would lose an attempt with its worker.
func CurrentPurpose() Purpose { return lookups.ofCaller(lookupOf).Purpose }

// Lookup is what the call stack says about a StepLookup.
type Lookup struct {
	Purpose Purpose
	// Sequential is true on the goroutine of the workflow's function, unless the stack is too deep to tell.
	Sequential bool
	// Selects is true for dbos.Select, which runs no code of the application.
	Selects bool
}

// CurrentLookup is CurrentPurpose with more detail. It also relies on the name of the function with which the SDK starts
// a workflow's goroutine. If that changed, no lookup would be Sequential, which costs only time.
func CurrentLookup() Lookup { return lookups.ofCaller(lookupOf) }

var lookups stackMemo[Lookup] //nolint:gochecknoglobals // a cache of what follows from the program's code

func lookupOf(frames *runtime.Frames) Lookup {
	var names []string
	for more := true; more; {
		var frame runtime.Frame
		frame, more = frames.Next()
		names = append(names, frame.Function)
	}
	n := len(names)
	return Lookup{
		Purpose:    purposeOf(names),
		Selects:    slices.Contains(names, sdkPackage+"(*dbosContext).Select"),
		Sequential: n >= 2 && names[n-1] == "runtime.goexit" && strings.HasPrefix(names[n-2], sdkPackage+"(*dbosContext).executeWorkflow."),
	}
}

func purposeOf(functions []string) Purpose {
	inTransaction := false
	for _, full := range functions {
		name, inSDK := strings.CutPrefix(full, sdkPackage)
		function, _, _ := strings.Cut(strings.TrimPrefix(name, "(*dbosContext)."), ".")
		switch function = strings.TrimSuffix(function, "["); { // a generic function ends in [...]
		case !inSDK:
		case function == "runAsTxn", function == "runAsTxnOrStep": // the second is in DBOS 1.9
			inTransaction = true
		case function == "Sleep":
			return Sleeping
		case function != "Recv" && function != "GetEvent" && function != "checkGetResultExecution":
			return Working
		case inTransaction:
			return Bookkeeping
		default:
			return Awaiting
		}
	}
	return Working
}

// defaultRecoveries is the limit that the SDK gives a workflow without dbos.WithMaxRecoveryAttempts.
const defaultRecoveries = 100

// HasRecoveryLimit reports whether a workflow was registered with dbos.WithMaxRecoveryAttempts.
//
// It relies on the SDK's default, from which an explicit limit of the same value cannot be told
// apart. If the default changed, it would replace Kesita's limit for every workflow.
func HasRecoveryLimit(w dbos.WorkflowRegistryEntry) bool { return w.MaxRetries != defaultRecoveries }
