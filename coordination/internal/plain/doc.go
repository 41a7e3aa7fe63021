// Package plain protects workflows that are registered directly with the DBOS SDK. No Kesita code
// runs inside them, so everything here is done by tracers on their connection pools.
//
// The database confirms the lease before each step. If a platform fault may have become the result
// of a step, the run is aborted, and is from then on as harmless as a crashed one. Package runfence
// refuses its statements, it cannot cancel its children, and its outcome is dropped. The workflow
// then returns to its queue and continues from its last checkpoint. A caller that holds its handle
// gets the outcome of that later run.
//
// Aborting a run writes nothing. If the process or the database stops at any point, the workflow
// is still pending with its earlier checkpoints, and a takeover or recovery.Claims continues it.
//
// Journal is the tracer of the SDK's pool, and Business that of the application's pools. Runs keeps
// a record of each run, with its faults. Progress follows steps, for the metrics and the report of
// hung workflows. Backlog keeps the watchdog from ending a process that is merely busy, and Queues
// follows the application's queues.
package plain

import (
	_ "embed" // the conditions

	"github.com/kesita/platform/coordination/sqlfile"
)

//go:embed conditions.sql
var conditions sqlfile.Queries
