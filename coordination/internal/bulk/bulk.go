// Package bulk has the size of the transactions in which many workflows are changed.
package bulk

// BatchSize is the most workflows that one transaction puts back into their queues. recover_executor in
// journal/sql/recovery_takeover.sql has the same number, and its callers repeat it after a full batch.
const BatchSize = 1000
