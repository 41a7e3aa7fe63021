package undocumented

import (
	"slices"
	"strings"
)

// Statement is the purpose of one of the SDK's SQL statements.
type Statement int

// The statements that Kesita recognises. A poll of a queue is one transaction: Count for each limit, then Choose, then Claim. A partitioned
// queue first gets ListPartitions, and then one such transaction for each partition.
const (
	Other Statement = iota
	// ListQueues reads the configuration of all queues.
	ListQueues
	// ListPartitions returns one row for each partition that has work. Its first argument is the queue.
	ListPartitions
	// Count counts the workflows that use up a limit. Its first argument is the queue.
	Count
	// Choose locks and returns the workflows that are next. Its first argument is the queue.
	Choose
	// Claim gives the chosen workflows to this executor, and returns one row for each.
	Claim
	// Outcome stores the output or error of a workflow that has ended.
	Outcome
)

// Classify tells the purpose of a statement on the SDK's pool.
//
// It relies on the text of the SDK's SQL. If that changed, the queue monitor would take a polling worker for a silent one, and workers
// would no longer be woken.
func Classify(sql string) Statement {
	has := func(text string) bool { return strings.Contains(sql, text) }
	switch {
	case has("WHERE queue_name = $1") && !has("deduplication_id"): // with it, the statement looks for a duplicate
		switch {
		case has("RECURSIVE partitions"):
			return ListPartitions
		case has("FOR UPDATE"):
			return Choose
		}
		return Count
	case has("recovery_attempts = recovery_attempts + 1") && has("rate_limited = $"):
		return Claim
	case has("workflow_output (") && has("INSERT INTO"):
		return Outcome
	case has(pollingColumn) && strings.HasPrefix(sql, "SELECT name,"):
		return ListQueues
	}
	return Other
}

// NamesQueue reports whether the first argument of the statement is the name of the queue that is being polled.
func (s Statement) NamesQueue() bool { return s == ListPartitions || s == Count || s == Choose }

// PolledQueue returns the queue from the arguments of a statement that NamesQueue, or "" if they do not begin with a name.
func PolledQueue(args []any) string { return argument[string](args, 0) }

// IsOutcomeOf reports whether the arguments of an Outcome are those of this workflow.
func IsOutcomeOf(args []any, workflowID string) bool {
	return slices.ContainsFunc(args, func(arg any) bool { return arg == workflowID })
}

// Claimed returns the IDs of the workflows from the arguments of a Claim.
func Claimed(args []any) []string {
	for _, arg := range args {
		if ids, is := arg.([]string); is {
			return ids
		}
	}
	return nil
}

// ClaimNothing empties the list of workflows in the arguments of a Claim statement. Call it from pgx.QueryTracer.TraceQueryStart.
//
// It relies on the SDK starting only the workflows that the statement returns, and on pgx sending the same slice that it showed to the tracer.
func ClaimNothing(args []any) { ClaimAtMost(args, 0) }

// ClaimAtMost is like ClaimNothing, but keeps the first workflows of the list, which is in the order of the queue.
func ClaimAtMost(args []any, most int) {
	for i, arg := range args {
		if ids, is := arg.([]string); is && len(ids) > most {
			args[i] = ids[:most]
		}
	}
}
