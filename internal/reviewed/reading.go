package reviewed

import "context"

type readingKey struct{}

// ForReading returns the context for an operation that only reads. It can do no harm to a catalog that was not reviewed, so
// journal.CheckCatalog accepts any number.
func ForReading(ctx context.Context) context.Context {
	return context.WithValue(ctx, readingKey{}, true)
}

// OnlyReads reports whether ctx comes from ForReading.
func OnlyReads(ctx context.Context) bool { return ctx.Value(readingKey{}) != nil }
