// Package health remains for programs of the first release, and new applications do not need it. It names the readiness checks that a
// service adds with app.Worker.AddCheck.
//
// Deprecated: use package [monitor].
package health

import "github.com/kesita/platform/coordination/monitor"

// Check is [monitor.Check].
type Check = monitor.Check
