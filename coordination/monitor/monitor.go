// Package monitor detects stalls in a worker and around it, and applications do not need it except to pass a [Check] to worker/app.
//
//   - [Watchdog] and [Probe] detect that the worker itself has stopped making progress.
//   - [Queues] detects a queue that this worker has stopped serving.
//   - [StuckWork] detects work that no worker can continue.
//   - [HungWorkflows] detects workflow code that hangs between two steps.
//   - [Health] reports the worker's state to load balancers and container platforms.
//
// If a restart would help, the Watchdog ends the process. Every other problem is only logged.
package monitor

import (
	"context"
	"log/slog"
	"time"

	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/coordination/timing"
	"github.com/kesita/platform/coordination/workflow"
)

// Config configures Queues, StuckWork and HungWorkflows.
type Config struct {
	Journal Journal
	Host    Host
	// Limits is the configured concurrency of each of the service's queues.
	Limits map[string]int
	// Served returns the service's queues that this process currently polls. The default is the
	// keys of Limits.
	Served func() []string
	// InPlainStep returns the runs of plain DBOS workflows that are inside a step, with the time at
	// which it began as Moved. It may be nil.
	InPlainStep func() []workflow.Run
	// Polls returns this process's poll counts for a queue; see journal.PollTracer.
	Polls  func(queue string) journal.Polls
	Timing timing.Timing
	Log    *event.Log
	// Trip ends this process; see Watchdog.Trip.
	Trip func(reason event.Reason, attrs ...slog.Attr)
}

// Journal is the part of *journal.Journal that the monitors use.
type Journal interface {
	Observe(ctx context.Context, queues, running []string) ([]journal.Observation, error)
	Limit(ctx context.Context, limits map[string]int, poll time.Duration) error
	Stuck(ctx context.Context, names []string, b journal.Bounds) (map[string][]journal.Symptom, error)
	// Waiting returns those of the workflows that the journal shows to be waiting.
	Waiting(ctx context.Context, runs []journal.Idle) (workflowIDs map[string]bool, err error)
}

// Host is the part of *workflow.Host that the monitors use.
type Host interface {
	// Between returns the runs that are neither in a step nor sleeping.
	Between() []workflow.Run
	Running() (workflowIDs []string)
}
