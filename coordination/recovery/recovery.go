// Package recovery moves or ends the work that has no worker, and applications do not need it. It has four background tasks:
//
//   - [LostWorkers] takes over the workflows of lost workers. Start there to follow a takeover.
//   - [Claims] returns strays, which this process has claimed but is not running.
//   - [Quarantine] reports and settles the workflows that have lost their last attempt.
//   - [Retention] deletes old finished workflows.
//
// The database makes each decision in one transaction. Every worker can therefore run these tasks,
// and one that dies in the middle leaves nothing half done. The SQL is in package journal.
package recovery

import (
	"context"
	"time"

	"github.com/google/uuid"

	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/coordination/timing"
)

// Config configures the tasks of this package.
type Config struct {
	Journal Journal
	Host    Host
	Timing  timing.Timing
	Log     *event.Log
	// EndSessions terminates the database sessions of an executor whose lease has ended.
	EndSessions func(ctx context.Context, executor uuid.UUID) (int, error)
	// ExpireSilent is journal.Journal.ExpireSilent. If it is nil, LostWorkers.TakeSilent does nothing.
	ExpireSilent func(ctx context.Context, executor uuid.UUID) (bool, error)
	// Blocking returns the revoked executors for whose locks other sessions are waiting. It may be
	// nil.
	Blocking func(ctx context.Context) ([]uuid.UUID, error)
	// Scanned is called after each successful scan, with the time at which the scan started.
	Scanned func(began time.Time)
	// Failed is called with the error of each scan that fails. It may be nil.
	Failed func(error)
	// Settle is coordination.Config.Settle. It may be nil.
	Settle func(ctx context.Context, workflowID, name string) error
}

// Journal is the part of *journal.Journal that this package uses.
type Journal interface {
	Candidates(ctx context.Context, limit int) ([]uuid.UUID, error)
	Recover(ctx context.Context, lost uuid.UUID) (journal.Recovery, error)
	TakenFrom(ctx context.Context, lost uuid.UUID, limit int) ([]string, error)
	RecoverVanished(ctx context.Context, lost uuid.UUID) (journal.Recovery, error)
	ReturnSetAside(ctx context.Context, t timing.Timing) (held, parked []string, err error)

	OwnClaims(ctx context.Context) ([]journal.Claim, error)
	ReturnClaim(ctx context.Context, c journal.Claim, how journal.Return) (journal.Returned, error)

	Adopt(ctx context.Context) (adopted int, open bool, err error)
	Signal(ctx context.Context, report func(journal.Exhausted)) (signalled int, err error)
	Settle(ctx context.Context, settle func(ctx context.Context, workflowID, name string) error, retry func(failures int) time.Duration) (journal.Settlement, error)

	Retire(ctx context.Context, age time.Duration, limit int, from journal.Place) (journal.Retired, error)
}

// Host is the part of *workflow.Host that this package uses.
type Host interface {
	// Active returns the workflows that are running in this process, with the time at which each
	// run started.
	Active() map[string]time.Time
	// RanSince reports whether the workflow is running here, or has run here after the given time.
	RanSince(workflowID string, since time.Time) bool
	// Knows reports whether a workflow of this name is registered in this process.
	Knows(name, configName string) bool
}
