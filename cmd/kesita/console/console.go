// Package console forwards to the console's new place, and applications do not need it.
//
// Deprecated: Use github.com/kesita/platform/worker/operator/console.
package console

import (
	"context"

	"github.com/kesita/platform/worker/operator/console"
)

// PathLive is [console.PathLive].
const PathLive = console.PathLive

// ErrNotReader is [console.ErrNotReader].
var ErrNotReader = console.ErrNotReader

type (
	// Access is [console.Access].
	Access = console.Access
	// Console is [console.Console].
	Console = console.Console
	// Database is [console.Database].
	Database = console.Database
	// Options is [console.Options].
	Options = console.Options
	// Reading is [console.Reading].
	Reading = console.Reading
)

// Numbered calls [console.Numbered].
func Numbered(name string, number int) string { return console.Numbered(name, number) }

// Open calls [console.Open].
func Open(ctx context.Context, options Options) (*Console, error) { return console.Open(ctx, options) }
