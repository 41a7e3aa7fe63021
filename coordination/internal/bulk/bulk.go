// Package bulk has the size of the transactions in which many workflows are changed.
package bulk

import "context"

// BatchSize is the most workflows that one transaction puts back into their queues. recover_executor in
// journal/sql/recovery_takeover.sql has the same number, and its callers repeat it after a full batch.
const BatchSize = 1000

type oneBatchKey struct{}

// OneBatch returns a context with which a takeover returns after one batch, for a caller that must limit its time.
// It is a context because users may implement or wrap recovery.Journal, which therefore cannot gain a method.
func OneBatch(ctx context.Context) context.Context {
	return context.WithValue(ctx, oneBatchKey{}, true)
}

// IsOneBatch reports whether ctx is derived from OneBatch.
func IsOneBatch(ctx context.Context) bool { return ctx.Value(oneBatchKey{}) != nil }
