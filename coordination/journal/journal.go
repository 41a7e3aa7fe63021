// Package journal is Kesita's own access to the tables of DBOS, and applications do not need it. They use package workflow. Review
// this package and internal/undocumented when the SDK is upgraded, because no other code knows those tables.
//
// Decisions about workflows are made by functions in the database, each in one transaction. The Go
// code mostly calls those functions and decodes their results.
//
// # The five jobs
//
// The name of each Go file, and of each file in the folder sql, begins with the job that it belongs
// to:
//
//   - install: creates the SDK's tables, installs and verifies Kesita's SQL, and adopts the
//     database of an existing DBOS application. Start with [Build] and [Create].
//   - run: submits workflows and runs them, with their checkpoints, replay, waits, queues and
//     schedules. Start with [Store] and [Submit].
//   - recovery: takes over lost workers, returns strays, holds and quarantines workflows, and
//     deletes old ones. Start with [Journal.Recover].
//   - inspect: tells monitors and people what the workflows and workers are doing. It changes no
//     workflow. Start with [Look], [Explain] and [Symptoms].
//   - operator: makes the changes that a person asks for, such as a retry or a pause. Start with
//     [Operator].
//
// # The SQL files
//
// A file whose name ends in _queries.sql holds named statements that the Go code sends; see package
// sqlfile. Every other file defines functions, triggers or tables, and [Build.Install] executes it
// after the SQL of package lease. Any change to such a file, even to a comment, needs a new schema
// version: run go generate.
package journal

import (
	"context"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
)

const (
	// Schema is the database schema of the journal.
	Schema = "dbos"
	// MaxAttempts is the total number of attempts that a workflow gets: the first run and three
	// recoveries.
	MaxAttempts = 4
	// MaxRecoveries is the same limit as the SDK counts it, without the first run.
	MaxRecoveries = MaxAttempts - 1
	// ClaimCeiling is the maximum number of claims of one workflow, including those that did not
	// count as attempts.
	ClaimCeiling = 100
	// InternalQueue is the SDK's own queue, which every worker listens to.
	InternalQueue = "_dbos_internal_queue"
)

const installQueries queryFile = "sql/install_queries.sql"

const runQueries queryFile = "sql/run_queries.sql"

const recoveryQueries queryFile = "sql/recovery_queries.sql"

const inspectQueries queryFile = "sql/inspect_queries.sql"

const operatorQueries queryFile = "sql/operator_queries.sql"

// Connection is the part of a pool, a connection or a transaction that this package uses.
type Connection interface {
	Query(ctx context.Context, sql string, args ...any) (pgx.Rows, error)
	QueryRow(ctx context.Context, sql string, args ...any) pgx.Row
}

// Journal is the journal as the background tasks of one executor use it, for example to take over a
// peer or to observe the queues.
type Journal struct {
	control  *pgxpool.Pool
	executor uuid.UUID
}

// Open returns the journal for an executor. The sessions of control must carry that executor's ID.
func Open(control *pgxpool.Pool, executor uuid.UUID) *Journal {
	return &Journal{control: control, executor: executor}
}
