// Package recovery remains so that programs written for earlier releases still compile, and new applications do not need it.
//
// Deprecated: the console serves this page at /recovery.
package recovery

import "github.com/kesita/platform/internal/recovery"

// Page is the HTML of the page on which a reader steps through a takeover.
var Page = recovery.Page //nolint:gochecknoglobals // it was released as a variable
