// Package bulk limits the work of the statements that change or count many workflows.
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

type skipEmptyKey struct{}

// SkipEmptyQueues returns a context with which Journal.Observe leaves out the capacity of a queue in which nothing
// waits. To count it, the server reads the row of each run in the process. It is a context for the same reason as OneBatch.
func SkipEmptyQueues(ctx context.Context) context.Context {
	return context.WithValue(ctx, skipEmptyKey{}, true)
}

// SkipsEmptyQueues reports whether ctx is derived from SkipEmptyQueues.
func SkipsEmptyQueues(ctx context.Context) bool { return ctx.Value(skipEmptyKey{}) != nil }
