package undocumented

import (
	"runtime"
	"strings"
)

// sdkPackages begins the name of each function of the SDK, including those of its internal packages.
const sdkPackages = "github.com/dbos-inc/dbos-transact-golang/dbos"

// BeginsStep tells a tracer of the SDK's pool whether its caller asks for the connection on which it
// will send a StepLookup. It is false for a call that a running step makes.
//
// It relies on the names of two functions of the SDK. If they changed, a draining worker would go on
// to further steps, and cancel the one that is running when its time is up.
func BeginsStep() bool {
	var callers [32]uintptr
	frames := runtime.CallersFrames(callers[:runtime.Callers(2, callers[:])])
	for inSDK, more := false, true; more; {
		var frame runtime.Frame
		frame, more = frames.Next()
		switch name, own := strings.CutPrefix(frame.Function, sdkPackages); {
		case !own && inSDK:
			return false
		case !own:
		case strings.HasSuffix(name, "sysdb.(*SysDB).CheckOperationExecution"):
			return true
		case strings.HasPrefix(name, "."): // the first caller of package sysdb
			return strings.HasPrefix(name, ".(*dbosContext).runAsTxn.")
		default:
			inSDK = true
		}
	}
	return false
}
