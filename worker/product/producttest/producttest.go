// Package producttest gives the product service's tests a migrated database of their own, and applications do not need it. It also has
// the rows that most of them start from. It fails the test when anything goes wrong.
package producttest

import (
	"context"
	"testing"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/worker/product/client"
	"github.com/kesita/platform/worker/product/store"
	"github.com/kesita/platform/worker/product/task"
)

// Text is a document that the shipped provider can summarise.
const Text = "The harbour closes when the wind is above nine. Ships wait outside the harbour until the wind falls. " +
	"The wind is measured on the tower every minute. Coffee is served at ten."

// Database is a migrated product database, open for the life of the test.
type Database struct {
	*pgxpool.Pool
	Name string
	URL  string
}

// User returns the client of a user with a new key. The tenant is created if there is none.
func (d Database) User(t testing.TB, tenant, user string) client.Client {
	t.Helper()
	_, err := store.CreateTenant(t.Context(), d, tenant)
	require.NoError(t, err)
	key, err := store.Grant(t.Context(), d, tenant, user)
	require.NoError(t, err)
	return client.New(tenant, key)
}

// Author returns the client of a user of the task's tenant.
func (d Database) Author(t testing.TB, in task.Input) client.Client {
	t.Helper()
	var tenant string
	require.NoError(t, d.QueryRow(t.Context(), `select name from product.tenant where tenant_id = $1`, in.TenantID).Scan(&tenant))
	return d.User(t, tenant, "grace")
}

// Documents adds documents with Text, and returns one of them.
func (d Database) Documents(t testing.TB, tenant uuid.UUID, count int) (document uuid.UUID) {
	t.Helper()
	require.NoError(t, d.QueryRow(t.Context(), `
		with d as (insert into product.document select $1, gen_random_uuid(), 'Harbour', 1 from generate_series(1, $2) returning document_id)
		insert into product.revision select $1, document_id, 1, $3, sha256(convert_to($3, 'UTF8')), 'ada' from d returning document_id`,
		tenant, count, Text).Scan(&document))
	return document
}

// Task creates a tenant, a document with Text, and a queued task without a workflow.
func (d Database) Task(t testing.TB) task.Input {
	t.Helper()
	tenant, err := store.CreateTenant(t.Context(), d, "tenant-"+uuid.NewString())
	require.NoError(t, err)
	return d.TaskOf(t, tenant, d.Documents(t, tenant, 1))
}

// TaskOf adds a queued task without a workflow to a document.
func (d Database) TaskOf(t testing.TB, tenant, document uuid.UUID) task.Input {
	t.Helper()
	in := task.Input{TenantID: tenant, TaskID: uuid.New(), Generation: 1}
	_, err := d.Exec(t.Context(), `insert into product.task values ($1, $2, $3, 'summary', 1)`, tenant, in.TaskID, document)
	require.NoError(t, err)
	return in
}

// Summarise brings a task to the point where it can publish.
func (d Database) Summarise(t testing.TB, in task.Input, summary string) store.Run {
	t.Helper()
	run, err := store.StartRun(t.Context(), d, in)
	require.NoError(t, err)
	require.NoError(t, store.RecordSend(t.Context(), d, in, in.IdempotencyKey()))
	require.NoError(t, store.RecordAnswer(t.Context(), d, in, store.Answer{ReceiptID: "r1", Model: "m", Summary: summary}))
	return run
}

// HoldPurge makes every purge wait in its second batch until the returned transaction ends.
func (d Database) HoldPurge(t testing.TB) pgx.Tx {
	t.Helper()
	_, err := d.Exec(t.Context(), `
		create function product.hold() returns trigger language plpgsql as 'begin perform pg_advisory_xact_lock(7); return new; end';
		create trigger hold before update of deleted on product.purge for each row when (old.deleted > 0) execute function product.hold()`)
	require.NoError(t, err)
	tx, err := d.Begin(t.Context())
	require.NoError(t, err)
	t.Cleanup(func() { _ = tx.Rollback(context.Background()) })
	_, err = tx.Exec(t.Context(), `select pg_advisory_xact_lock(7)`)
	require.NoError(t, err)
	return tx
}

// NextGeneration makes every earlier run of the task stale.
func (d Database) NextGeneration(t testing.TB, in task.Input) task.Input {
	t.Helper()
	in.Generation++
	changed, err := d.Exec(t.Context(), `update product.task set generation = $3, state = 'queued', failure_code = null, finished_at = null
		where tenant_id = $1 and task_id = $2`, in.TenantID, in.TaskID, in.Generation)
	require.NoError(t, err)
	require.EqualValues(t, 1, changed.RowsAffected())
	return in
}

// Status reads the task's status.
func (d Database) Status(t testing.TB, in task.Input) store.Status {
	t.Helper()
	status, err := store.TaskStatus(t.Context(), d, in.TenantID, in.TaskID)
	require.NoError(t, err)
	return status
}
