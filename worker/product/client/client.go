// Package client calls the product service, and applications do not need it unless they use that service. It submits, reads, answers
// and cancels tasks, and revises documents, as one user of one tenant. The database checks the user's key at each call; the API's
// login alone can do nothing.
//
// Every method takes a pool, a connection or the application's own transaction. In a transaction the call takes effect with
// the commit, and a Refusal leaves the transaction usable. Each method may return ErrNotAllowed, and each that names a task
// ErrTaskUnknown.
package client

import (
	"cmp"
	"context"
	_ "embed" // the queries
	"errors"
	"fmt"
	"math"
	"strings"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgtype/zeronull"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/coordination/sqlfile"
	"github.com/kesita/platform/worker/product/store"
	"github.com/kesita/platform/worker/product/task"
)

//go:embed queries.sql
var queries sqlfile.Queries

// Client acts as one user of one tenant. It holds no connection: make one for each request if you like.
type Client struct{ tenant, key string }

// New returns the client of the user who got this key from `kesita tenant grant`.
func New(tenant, key string) Client { return Client{tenant, key} }

// String implements fmt.Stringer, and keeps the key out of logs.
func (c Client) String() string { return "client of " + c.tenant }

// KnownTo says whether a database has this user. With several databases it is the question for workflow.Databases.Of; see docs/scale.md.
func (c Client) KnownTo(ctx context.Context, pool *pgxpool.Pool) (bool, error) {
	_, err := c.Status(ctx, pool, uuid.Nil) // only a user is told that there is no such task
	if known := errors.Is(err, ErrTaskUnknown); known || errors.Is(err, ErrNotAllowed) {
		return known, nil
	}
	return false, err
}

// Submitted names one generation of a task.
type Submitted struct {
	task.Input
	DocumentID uuid.UUID `json:"document_id"`
	WorkflowID string    `json:"workflow_id"`
}

// Submit stores a document with its task, and queues the workflow: all or nothing. Errors: those of Request.Validate,
// ErrIDReused.
func (c Client) Submit(ctx context.Context, db store.Database, r Request) (Submitted, error) {
	if err := r.Validate(); err != nil {
		return Submitted{}, err
	}
	version, err := journal.CurrentVersionOr(ctx, db, task.Version)
	if err != nil {
		return Submitted{}, fmt.Errorf("submit task: %w", err)
	}
	return c.start(ctx, db, "submit task", queries.Get("submit_task"),
		version, r.ID, r.Title, r.Body, cmp.Or(r.Sentences, task.DefaultSentences), zeronull.Timestamptz(r.Deadline))
}

// Rerun starts the next generation of a finished task, on the document's current revision. A zero deadline is none. If the
// outcome of the last request is unknown and the text is the same, that request's receipt is asked for first. ErrUnfinished.
func (c Client) Rerun(ctx context.Context, db store.Database, id uuid.UUID, deadline time.Time) (Submitted, error) {
	version, err := journal.CurrentVersionOr(ctx, db, task.Version)
	if err != nil {
		return Submitted{}, fmt.Errorf("rerun task: %w", err)
	}
	return c.start(ctx, db, "rerun task", queries.Get("rerun_task"), version, id, zeronull.Timestamptz(deadline))
}

// Status returns the state of a task, with its open question or its summary.
func (c Client) Status(ctx context.Context, db store.Database, id uuid.UUID) (status store.Status, err error) {
	err = c.call(ctx, db, "read task", queries.Get("read_task"), &status, id)
	return status, err
}

// Tasks returns the tenant's newest tasks, at most limit, without their questions and summaries. An empty state stands for every state.
func (c Client) Tasks(ctx context.Context, db store.Database, state task.State, limit int) (list []store.Status, err error) {
	err = c.call(ctx, db, "list tasks", queries.Get("list_tasks"), &list, state, min(max(limit, 0), math.MaxInt32))
	return list, err
}

// Answer answers the question that has this number in the task's status. The same answer again is no error.
// ErrAnswerText, ErrNotAsked; for one that comes late ErrAnswered, ErrExpired, ErrCancelled, ErrFinished.
func (c Client) Answer(ctx context.Context, db store.Database, id uuid.UUID, question int, answer string) error {
	if !task.IsText(answer, maxAnswer) || strings.TrimSpace(answer) == "" {
		return ErrAnswerText
	}
	return c.call(ctx, db, "answer question", queries.Get("answer_question"), nil, id, question, answer)
}

// Cancel ends a task at once, and needs no worker for it: afterwards no request is begun and nothing is published. Cancelling
// again is no error. ErrFinished.
func (c Client) Cancel(ctx context.Context, db store.Database, id uuid.UUID) error {
	return c.call(ctx, db, "cancel task", queries.Get("cancel_task"), nil, id)
}

// Document is one revision of a document.
type Document struct {
	Title    string `json:"title"`
	Revision int    `json:"revision"`
	// Author is a user, or empty for a summary.
	Author string `json:"author,omitempty"`
	Body   string `json:"body"`
}

// Document returns a revision of a document; 0 is the current one. ErrDocumentUnknown.
func (c Client) Document(ctx context.Context, db store.Database, id uuid.UUID, revision int) (document Document, err error) {
	err = c.call(ctx, db, "read document", queries.Get("read_document"), &document, id, revision)
	return document, err
}

// Revise stores body as revision base+1 of a document that is at revision base. A task that works on the older text fails
// with task.RevisionConflict. Errors: those of task.CheckBody, ErrDocumentUnknown, ErrRevisionConflict.
func (c Client) Revise(ctx context.Context, db store.Database, id uuid.UUID, base int, body string) error {
	if err := task.CheckBody(body); err != nil {
		return err
	}
	return c.call(ctx, db, "revise document", queries.Get("revise_document"), nil, id, base, body)
}

// start calls a function that starts a generation. Its workflow continues the trace of ctx.
func (c Client) start(ctx context.Context, db store.Database, operation, query string, arguments ...any) (Submitted, error) {
	var s Submitted
	traceparent, _ := coordination.TraceAttributes(ctx)["traceparent"].(string)
	if err := c.call(ctx, db, operation, query, &s, append(arguments, traceparent)...); err != nil {
		return Submitted{}, err
	}
	s.WorkflowID = s.Input.WorkflowID()
	return s, nil
}

// call calls one function of the API. In the caller's transaction that is a savepoint, so a refusal does not abort it.
func (c Client) call(ctx context.Context, db store.Database, operation, query string, result any, arguments ...any) error {
	err := pgx.BeginFunc(ctx, db, func(tx pgx.Tx) error {
		return tx.QueryRow(ctx, query, append([]any{c.tenant, c.key}, arguments...)...).Scan(result)
	})
	if refused, ok := errors.AsType[*pgconn.PgError](err); ok && refused.Code == refusalState {
		err = Refusal(refused.Message)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", operation, err)
	}
	return nil
}
