// Package dispatch makes work start as soon as it is committed, and fills a place in a queue as soon as it is free.
//
// The DBOS SDK still claims and runs every workflow, with its own limits, priorities and partitions. This package only decides when the
// SDK polls. It makes the SDK believe that each queue is to be polled every millisecond, and holds each poll at a gate in the SDK's
// connection pool. The gate opens when the database announces work, when a run in this process ends, and in any case once in each polling
// interval. Notifications are therefore only hints: a lost one costs one polling interval, and never a workflow.
//
// In a queue that limits open workflows, the SDK is shown only the partitions that can start work.
//
// A queue that is at its limit for this worker does not reach the gate, and gets a longer pause instead; see pauses.
//
// Ends does the same for a client that waits for the result of a workflow.
package dispatch

import (
	_ "embed" // the queries

	"github.com/kesita/platform/coordination/sqlfile"
)

//go:embed queries.sql
var queries sqlfile.Queries
