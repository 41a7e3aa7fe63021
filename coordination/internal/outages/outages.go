// Package outages tells a worker's background tasks that the database was out of service, so that they do not report its failures as theirs.
package outages

import (
	"context"
	"sync/atomic"
)

// Signs counts failed renewals, changes of the server and refused logins.
type Signs struct{ count atomic.Int64 }

type key struct{}

// Note records one sign of an outage.
func (s *Signs) Note() { s.count.Add(1) }

// CarriedBy returns a context in which Count finds s.
func (s *Signs) CarriedBy(ctx context.Context) context.Context {
	return context.WithValue(ctx, key{}, s)
}

// Count returns the number of signs so far, or 0 outside a worker.
func Count(ctx context.Context) int64 {
	if s, found := ctx.Value(key{}).(*Signs); found {
		return s.count.Load()
	}
	return 0
}
