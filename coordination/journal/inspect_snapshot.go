package journal

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"

	"github.com/kesita/platform/coordination/timing"
)

const explainQueries queryFile = "sql/inspect_explain_queries.sql"

// Beginner is a pool or a connection.
type Beginner interface {
	BeginTx(ctx context.Context, options pgx.TxOptions) (pgx.Tx, error)
}

// Look calls read in a read-only transaction that sees one snapshot of the database. It forces the
// planner to use indexes, so that the cost of the queries does not grow with the number of finished
// workflows. Any login with read access can call it.
func Look(ctx context.Context, db Beginner, read func(tx pgx.Tx) error) error {
	options := pgx.TxOptions{IsoLevel: pgx.RepeatableRead, AccessMode: pgx.ReadOnly}
	return pgx.BeginTxFunc(ctx, db, options, func(tx pgx.Tx) error {
		if _, err := tx.Exec(ctx, explainQueries.Get("force_index_plans")); err != nil {
			return fmt.Errorf("begin to look: %w", err)
		}
		return read(tx)
	})
}

// LeaseRow is an executor's row in the registry. Its times come from the database's clock.
type LeaseRow struct {
	ExecutorID   uuid.UUID `db:"executor_id"`
	Application  string    `db:"application_name"`
	Version      string    `db:"application_version"`
	State        string    `db:"state"`
	Login        string    `db:"worker_login"`
	BuildVersion string    `db:"build_version"`
	// LeaseMS is how long the lease is valid after each renewal. The executor's other durations are
	// proportional to it.
	LeaseMS      int64     `db:"lease_ms"`
	RegisteredAt time.Time `db:"registered_at"`
	HeartbeatAt  time.Time `db:"heartbeat_at"`
	ExpiresAt    time.Time `db:"expires_at"`
	// EndedAt is when the lease was revoked or released, or otherwise when it expires.
	EndedAt time.Time `db:"ended_at"`
	// Live reports whether the lease is active and has not expired.
	Live bool      `db:"live"`
	Now  time.Time `db:"now"`
	// Pending counts the unfinished workflows that the executor has claimed, except for its probe.
	Pending int64 `db:"pending"`
	// Transactions counts the executor's open transactions. OldestMS is the age of the oldest.
	Transactions int64 `db:"transactions"`
	OldestMS     int64 `db:"oldest_ms"`
}

// Timing returns the executor's timing profile, derived from the length of its lease.
func (l LeaseRow) Timing() timing.Timing {
	return timing.OfLease(time.Duration(l.LeaseMS) * time.Millisecond)
}

// ReadLease returns an executor's lease, or nil if the executor is not in the registry.
func ReadLease(ctx context.Context, db Connection, executor uuid.UUID) (*LeaseRow, error) {
	rows, err := db.Query(ctx, explainQueries.Get("executor"), executor)
	if err != nil {
		return nil, fmt.Errorf("read lease: %w", err)
	}
	found, err := pgx.CollectExactlyOneRow(rows, pgx.RowToAddrOfStructByName[LeaseRow])
	if errors.Is(err, pgx.ErrNoRows) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("read lease: %w", err)
	}
	return found, nil
}

// CountPending counts the pending workflows that an executor owns, whether or not it is registered.
func CountPending(ctx context.Context, db Connection, executor uuid.UUID) (workflows int64, err error) {
	if err := db.QueryRow(ctx, explainQueries.Get("count_pending"), executor).Scan(&workflows); err != nil {
		return 0, fmt.Errorf("count pending workflows: %w", err)
	}
	return workflows, nil
}

// Peers describes the live executors of one application and version.
type Peers struct {
	Live int64
	// LeaseMS is the length of their leases, or 0 if there is no live executor.
	LeaseMS int64 `db:"lease_ms"`
}

// Timing returns the executors' timing profile, derived from the length of their leases.
func (p Peers) Timing() timing.Timing {
	return timing.OfLease(time.Duration(p.LeaseMS) * time.Millisecond)
}

// ReadPeers counts the live executors of an application and version. An empty version matches any.
func ReadPeers(ctx context.Context, db Connection, application, version string) (Peers, error) {
	peers, err := row[Peers](ctx, db, explainQueries.Get("peers"), application, version)
	if err != nil {
		return Peers{}, fmt.Errorf("read peers: %w", err)
	}
	return peers, nil
}

// The tables on which another session's locks can hold up the workers.
const (
	// WorkflowTable is the table from which the SDK claims workflows.
	WorkflowTable = "dbos.workflow_status"
	// LeaseTable is the registry of executors.
	LeaseTable = "workflow_coordination.executor"
)

// Locker is a session that holds locks and does not belong to a worker, for example a transaction
// that a person left open.
type Locker struct {
	PID     int32  `json:"pid"`
	Login   string `json:"login"`
	Program string `json:"program"`
}

// Lockers lists at most five sessions that hold locks on a table. The list includes sessions that
// merely happen to be writing to it at this moment.
func Lockers(ctx context.Context, db Connection, table string) ([]Locker, error) {
	list, err := rows[Locker](ctx, db, explainQueries.Get("lockers"), table)
	if err != nil {
		return nil, fmt.Errorf("list locks of %s: %w", table, err)
	}
	return list, nil
}

func row[T any](ctx context.Context, db Connection, sql string, args ...any) (value T, err error) {
	found, err := db.Query(ctx, sql, args...)
	if err != nil {
		return value, err
	}
	return pgx.CollectExactlyOneRow(found, pgx.RowToStructByName[T])
}

func rows[T any](ctx context.Context, db Connection, sql string, args ...any) ([]T, error) {
	found, err := db.Query(ctx, sql, args...)
	if err != nil {
		return nil, err
	}
	return pgx.CollectRows(found, pgx.RowToStructByName[T])
}
