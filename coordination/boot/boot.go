// Package boot remains for programs of the first release, and new applications do not need it. It names a worker's exit statuses and
// the error that app.Service.CheckSettings wraps.
//
// Deprecated: use package [coordination].
package boot

import "github.com/kesita/platform/coordination"

// The exit statuses of a worker.
const (
	ExitClean         = coordination.ExitClean
	ExitUsage         = coordination.ExitUsage
	ExitUnavailable   = coordination.ExitUnavailable
	ExitInternal      = coordination.ExitInternal
	ExitRestart       = coordination.ExitRestart
	ExitSchema        = coordination.ExitSchema
	ExitPermission    = coordination.ExitPermission
	ExitConfiguration = coordination.ExitConfiguration
)

// ErrConfiguration is [coordination.ErrConfiguration].
var ErrConfiguration = coordination.ErrConfiguration

// Verdict is [coordination.Diagnosis].
type Verdict = coordination.Diagnosis

// Judge calls [coordination.Diagnose].
func Judge(err error) Verdict { return coordination.Diagnose(err) }
