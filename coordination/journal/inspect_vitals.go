package journal

import (
	"context"
	"fmt"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"

	"github.com/kesita/platform/coordination/timing"
)

const vitalsQueries queryFile = "sql/inspect_vitals_queries.sql"

// CountedTo is the maximum of QueueLoad.Waiting.
const CountedTo = 100_000

// Vitals is a snapshot of the queues and workers of one database.
type Vitals struct {
	// Now is the database's clock.
	Now         time.Time
	Application string
	// Queues are the queues that are registered or have work, starting with the one whose work has
	// waited longest.
	Queues []QueueLoad
	// Workers are the leases that have not been revoked or released, oldest first. Their open
	// transactions are not read.
	Workers []Worker
	// Moves are the most recent moves, newest first.
	Moves []Move
	Aside []Aside
	// Takeovers counts the takeovers of the last hour by cause.
	Takeovers []TakeoverCount
	Failures  []FailureCount
	// Retries group the 10,000 retrying workflows that paused last. The largest group comes first.
	Retries []RetryGroup
	// UnmovedSince is the time of the last claim or checkpoint of the running workflow that has
	// gone longest without one. It is nil if no workflow is running.
	UnmovedSince *time.Time
	// Retention says how far the deletion of finished workflows is behind.
	Retention RetentionLag
}

// TakeoverCount counts the executors that were taken over for one cause, and the workflows that
// they lost. Cause is expired, revoked, released or vanished.
type TakeoverCount struct {
	Cause                string
	Executors, Workflows int64
}

// Worker is a lease, with the name of the machine or replica that holds it.
type Worker struct {
	LeaseRow
	Host string
}

// QueueLoad describes the work in one queue.
type QueueLoad struct {
	Name string
	// Places is the queue's concurrency limit, or nil if it has none.
	Places *int64
	// Waiting is capped at CountedTo. Silent counts the running workflows whose worker has stopped
	// renewing its lease.
	Waiting, Running, Silent int64
	// Claims counts the transactions that claimed from a queue with a limit.
	Claims int64
	// WaitingSince is when the longest-waiting workflow entered the queue. RunningSince is the time
	// of the oldest current claim. Each is nil if there is no such workflow.
	WaitingSince, RunningSince, LastClaim *time.Time
}

// Move summarises the Takeover rows of one executor that have the same cause and action.
type Move struct {
	HappenedAt      time.Time
	Cause, Action   string
	LostExecutor    uuid.UUID
	ScannerExecutor *uuid.UUID
	// Workflows counts the moved workflows, and WorkflowID is one of them.
	Workflows  int64
	WorkflowID string
}

// Aside counts the workflows that are set aside in one way: quarantined, parked or held.
type Aside struct {
	Kind      string
	Workflows int64
	Since     time.Time
}

// Silent reports whether the lease has ended, or a renewal is overdue by more than the time allowed
// for it. In production that is 15 s after the last renewal.
func (l LeaseRow) Silent() bool {
	t := l.Timing()
	return !l.Live || l.Now.Sub(l.HeartbeatAt) > t.Renew+t.RenewAttempt
}

// ReadVitals reads the vitals of a database. Call it inside Look.
func ReadVitals(ctx context.Context, db Connection) (v Vitals, err error) {
	if err := db.QueryRow(ctx, vitalsQueries.Get("clock")).Scan(&v.Now, &v.Application); err != nil {
		return Vitals{}, fmt.Errorf("read application: %w", err)
	}
	found, err := db.Query(ctx, vitalsQueries.Get("workers"))
	if err == nil {
		v.Workers, err = pgx.CollectRows(found, pgx.RowToStructByNameLax[Worker])
	}
	if err != nil {
		return Vitals{}, fmt.Errorf("read workers: %w", err)
	}
	renewing, profile := []string{}, timing.Production()
	for _, w := range v.Workers {
		if !w.Silent() {
			renewing, profile = append(renewing, w.ExecutorID.String()), w.Timing()
		}
	}
	if v.Queues, err = rows[QueueLoad](ctx, db, vitalsQueries.Get("queues"), CountedTo, renewing); err != nil {
		return Vitals{}, fmt.Errorf("read queues: %w", err)
	}
	if v.Moves, err = rows[Move](ctx, db, vitalsQueries.Get("moves")); err != nil {
		return Vitals{}, fmt.Errorf("read takeovers: %w", err)
	}
	if v.Takeovers, err = rows[TakeoverCount](ctx, db, vitalsQueries.Get("takeovers")); err != nil {
		return Vitals{}, fmt.Errorf("count takeovers: %w", err)
	}
	if err := db.QueryRow(ctx, vitalsQueries.Get("unmoved")).Scan(&v.UnmovedSince); err != nil {
		return Vitals{}, fmt.Errorf("find unmoved work: %w", err)
	}
	if v.Failures, err = Failures(ctx, db); err != nil {
		return Vitals{}, err
	}
	if v.Retries, err = rowsIfCallable[RetryGroup](ctx, db, "retrying_steps", "groups"); err != nil {
		return Vitals{}, fmt.Errorf("count retrying workflows: %w", err)
	}
	if v.Retention, err = ReadRetentionLag(ctx, db, profile); err != nil {
		return Vitals{}, err
	}
	if v.Aside, err = rows[Aside](ctx, db, vitalsQueries.Get("aside")); err != nil {
		return Vitals{}, fmt.Errorf("count work that is set aside: %w", err)
	}
	return v, nil
}
