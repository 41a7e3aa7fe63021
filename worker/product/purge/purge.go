// Package purge has the product service's workflows that delete, and applications do not need it. One deletes all that a tenant has,
// when an operator asks for it, and the other deletes finished tasks after their retention. Both workflows delete in small batches
// until nothing is left, so any worker can go on at any point.
//
// A purge has no failed state. One whose workflow is quarantined stays open, and its tenant closed, until an operator lets
// it run again: worker/product/docs/purge.md.
package purge

import (
	"context"
	_ "embed" // the queries
	"fmt"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"

	"github.com/kesita/platform/coordination/sqlfile"
	"github.com/kesita/platform/coordination/workflow"
	"github.com/kesita/platform/worker/product/store"
	"github.com/kesita/platform/worker/product/task"
)

// The names of the workflows.
const (
	Workflow          = "product.purge"
	RetentionWorkflow = "product.retention"
)

// batch keeps a transaction short also when every document has the largest size.
const batch = 50

//go:embed queries.sql
var queries sqlfile.Queries

// Register makes both workflows known, and schedules the retention for every night. db is the worker's pool. The retention
// applies to all tasks.
func Register(rt workflow.Registrar, db store.Database, retention time.Duration) error {
	return register(rt, db, queries.Get("delete_tasks"), retention)
}

// RegisterWithDefault is Register for a retention that nobody has set. It keeps the tasks from before there was a retention.
func RegisterWithDefault(rt workflow.Registrar, db store.Database, retention time.Duration) error {
	return register(rt, db, queries.Get("delete_newer_tasks"), retention)
}

func register(rt workflow.Registrar, db store.Database, deleteTasks string, retention time.Duration) error {
	workflow.Register(rt, Workflow, func(ctx workflow.Context, tenant uuid.UUID) (struct{}, error) {
		return struct{}{}, inBatches(ctx, db, queries.Get("delete_documents"), tenant)
	})
	workflow.Register(rt, RetentionWorkflow, func(ctx workflow.Context, _ time.Time) (struct{}, error) {
		return struct{}{}, inBatches(ctx, db, deleteTasks, retention)
	})
	return workflow.Schedule(rt, workflow.Cron{Spec: "17 3 * * *", Zone: "UTC", Queue: task.Queue, Workflow: RetentionWorkflow})
}

// inBatches repeats a statement, one step each time, until it changes nothing.
func inBatches(ctx workflow.Context, db store.Database, statement string, argument any) error {
	for {
		more, err := workflow.RunStep(ctx, "delete", func(ctx context.Context) (bool, error) {
			changed, err := db.Exec(ctx, statement, argument, batch)
			return changed.RowsAffected() > 0, err
		})
		if err != nil || !more {
			return err
		}
	}
}

// Request closes a tenant for good and queues its purge: with the commit of tx, which is the owner's, all keys have ended and
// all unfinished tasks are cancelled. Asking again changes nothing, unless the purge's workflow was cancelled: then it gets a
// new one.
func Request(ctx context.Context, tx pgx.Tx, workflows *workflow.Client, tenant uuid.UUID) error {
	var id string
	var statements pgx.Batch
	statements.Queue(queries.Get("request"), tenant, Workflow+"/"+uuid.NewString()).QueryRow(func(row pgx.Row) error { return row.Scan(&id) })
	statements.Queue(queries.Get("revoke_keys"), tenant)
	statements.Queue(queries.Get("cancel_tasks"), tenant)
	if err := tx.SendBatch(ctx, &statements).Close(); err != nil {
		return fmt.Errorf("request purge: %w", err)
	}
	return workflows.Submit(ctx, tx, workflow.Request{Queue: task.Queue, Workflow: Workflow, ID: id, Input: tenant})
}

// Cancelled notes that a purge has lost its workflow. The intent stays open.
func Cancelled(ctx context.Context, db store.Database, workflowID string) error {
	if _, err := db.Exec(ctx, queries.Get("forget_workflow"), workflowID); err != nil {
		return fmt.Errorf("note cancelled purge: %w", err)
	}
	return nil
}

// Status says how far a purge is.
type Status struct {
	// WorkflowID is empty after the workflow was cancelled.
	WorkflowID string `json:"workflow_id"`
	// Deleted and Left count documents.
	Deleted  int  `json:"deleted"`
	Left     int  `json:"left"`
	Finished bool `json:"finished"`
}

// Read returns the status of a purge that was requested.
func Read(ctx context.Context, db store.Database, tenant uuid.UUID) (Status, error) {
	var s Status
	if err := db.QueryRow(ctx, queries.Get("status"), tenant).Scan(&s.WorkflowID, &s.Deleted, &s.Left, &s.Finished); err != nil {
		return Status{}, fmt.Errorf("read purge: %w", err)
	}
	return s, nil
}
