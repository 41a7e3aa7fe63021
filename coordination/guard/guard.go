// Package guard remains for programs of the first release, and new applications do not need it. It names the fenced connection pool of
// app.Worker.Pool.
//
// Deprecated: use package [lease].
package guard

import "github.com/kesita/platform/coordination/lease"

// Pool is [lease.Pool].
type Pool = lease.Pool

// The errors of opening a pool.
var (
	ErrEndpoint  = lease.ErrEndpoint
	ErrPlaintext = lease.ErrPlaintext
)
