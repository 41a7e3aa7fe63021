package undocumented

import (
	"context"
	"encoding/base64"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/dbos-inc/dbos-transact-golang/dbos"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/kesita/platform/coordination/pgerr"
)

// Use is the purpose that one of the SDK's statements has for a workflow of dbos.RegisterWorkflow.
type Use int

// The uses that Kesita recognises.
const (
	OtherUse Use = iota
	// StepLookup reads the checkpoint of a step. If there is none, the step runs next.
	StepLookup
	// StepSuccess records the result of a step; see StepOf.
	StepSuccess
	// StepFailure records the error of a step; see StepOf.
	StepFailure
	// History is any other read or write of checkpoints. Every durable call of a workflow begins
	// with a History or a StepLookup.
	History
	// TransactionFailure records the error of dbos.RunAsTransaction through the application's pool.
	// The SDK continues if this statement fails.
	TransactionFailure
	// Ending marks a workflow as finished; see EndedWorkflow. If it matches no row, the SDK waits
	// for the outcome of another run.
	Ending
	// Starting inserts a workflow, or finds that it already exists.
	Starting
	// Listing aggregates workflows, or searches for them by anything other than their IDs.
	Listing
	// Cancelling cancels workflows; see Cancelled. When the context of a child ends, the SDK sends it
	// with the context of the parent.
	Cancelling
)

// UseOf classifies a statement on the SDK's pool, or on the pool of a data source.
//
// It relies on the text and the arguments of the SDK's SQL. If they changed, steps would run
// without a lease check, and an outage could be recorded as a step's error. The fence would still
// hold.
func UseOf(sql string, args []any) Use {
	has := func(text string) bool { return strings.Contains(sql, text) }
	inserts := strings.HasPrefix(sql, "INSERT INTO")
	switch {
	case has("operation_outputs"):
		recordsStep := inserts && has(" (workflow_uuid, function_id, output, error,") && has(") VALUES ($1,")
		switch {
		case recordsStep && hasError(args):
			return StepFailure
		case recordsStep:
			return StepSuccess
		case has(" output, error, function_name, serialization") && !has("started_at"):
			return StepLookup
		}
		return History
	case inserts && has("transaction_completion (workflow_id, step_id, output, error,") && hasError(args):
		return TransactionFailure
	case inserts && has("ON CONFLICT (workflow_uuid)") && has("RETURNING status, name, queue_name,"):
		return Starting
	case has("deduplication_id = NULL") && has("WHERE workflow_uuid = $2 AND status = $3"):
		return Ending
	case isCancelling(sql, args):
		return Cancelling
	case has(" workflow_uuid, status, name, authenticated_user,") && !has("workflow_uuid = ANY"),
		has(" AS s0"): // aggregates of steps were recognised above
		return Listing
	}
	return OtherUse
}

// RecordsCall reports whether a History writes a checkpoint, as for the start of a child or a patch. StepOf has its number.
func RecordsCall(sql string) bool {
	return strings.HasPrefix(sql, "INSERT INTO") && strings.Contains(sql, "(workflow_uuid, function_id, function_name") && strings.Contains(sql, "VALUES ($1, $2,")
}

// isCancelling leaves out the search for workflows that have timed out, which names none.
func isCancelling(sql string, args []any) bool {
	return argument[dbos.WorkflowStatusType](args, 0) == dbos.WorkflowStatusCancelled && len(Cancelled(args)) > 0 &&
		strings.Contains(sql, "queue_name = NULL, deduplication_id = NULL")
}

func hasError(args []any) bool { return argument[*string](args, 3) != nil }

func argument[T any](args []any, index int) (value T) {
	if index < len(args) {
		value, _ = args[index].(T)
	}
	return value
}

// Step describes the step that a statement is about. A StepLookup has only the Number.
type Step struct {
	Number int
	Name   string
	// Began is by this process's clock, rounded down to milliseconds.
	Began time.Time
	// failure is the error of a StepFailure: its text, JSON, or gob in base64.
	failure *string
}

// StepOf reads the arguments of a StepLookup, a StepSuccess or a StepFailure.
func StepOf(args []any) Step {
	return Step{argument[int](args, 1), argument[string](args, 4), time.UnixMilli(argument[int64](args, 5)), argument[*string](args, 3)}
}

// FailedWith reports whether the step's error contains a text.
func (s Step) FailedWith(text string) bool {
	if s.failure == nil {
		return false
	}
	decoded, _ := base64.StdEncoding.DecodeString(*s.failure)
	return strings.Contains(*s.failure+string(decoded), text)
}

// Internal reports whether the step is one of the SDK's own operations, such as a sleep or a send.
func (s Step) Internal() bool { return strings.HasPrefix(s.Name, StepPrefix) }

// EndedWorkflow returns the workflow's ID from the arguments of an Ending.
func EndedWorkflow(args []any) string { return argument[string](args, 1) }

// EndingToken returns the Run.Token from the arguments of an Ending.
func EndingToken(args []any) string { return argument[string](args, 3) }

// Cancelled returns the workflows' IDs from the arguments of a Cancelling.
func Cancelled(args []any) []string { return argument[[]string](args, 1) }

// Started returns the workflow's ID from the arguments of a Starting, and whether the workflow is to
// run in this process instead of being enqueued.
func Started(args []any) (workflowID string, here bool) {
	return argument[string](args, 0), argument[dbos.WorkflowStatusType](args, 1) == dbos.WorkflowStatusPending
}

// The functions below change a statement before it is sent. Call them from
// pgx.QueryTracer.TraceQueryStart, with the arguments that it was given. Like ReadIntervalAs, they
// rely on pgx looking for a pgx.QueryRewriter in that slice. They have no effect on a statement
// without arguments.

// Refuse makes the statement fail with an error that wraps reason. It is not sent.
func Refuse(args []any, reason error) {
	rewrite(args, func(string) (string, error) { return "", reason })
}

// Restrict adds a condition to the first WHERE of an Ending, a Listing or a ListQueues.
func Restrict(args []any, condition string) {
	rewrite(args, func(sql string) (string, error) {
		return strings.Replace(sql, "WHERE ", "WHERE ("+condition+"\n) AND ", 1), nil
	})
}

const keepsExecutor = "WHEN EXCLUDED.status IN ("

// KeepExecutor stops a Starting from changing the executor of an existing workflow. Before DBOS
// 1.6, calling dbos.RunWorkflow with the ID of a workflow that is running elsewhere makes the
// caller its executor. The caller would then treat the workflow as a stray and requeue it, so that
// it ran twice.
func KeepExecutor(args []any) {
	rewrite(args, func(sql string) (string, error) {
		return strings.Replace(sql, keepsExecutor, "WHEN TRUE OR EXCLUDED.status IN (", 1), nil
	})
}

func rewrite(args []any, change func(sql string) (string, error)) {
	if len(args) > 0 {
		args[0] = rewriter{args: slices.Clone(args), change: change}
	}
}

type rewriter struct {
	args   []any
	change func(sql string) (string, error)
}

// RewriteQuery implements pgx.QueryRewriter. If the statement was already changed, that change is
// applied first.
func (r rewriter) RewriteQuery(ctx context.Context, conn *pgx.Conn, sql string, _ []any) (_ string, args []any, err error) {
	args = r.args
	if earlier, is := args[0].(pgx.QueryRewriter); is {
		if sql, args, err = earlier.RewriteQuery(ctx, conn, sql, nil); err != nil {
			return "", nil, err
		}
	}
	sql, err = r.change(sql)
	return sql, args, err
}

// Repeats reports whether the SDK retries one of its own statements that failed with err, in which
// case the workflow never sees the error.
//
// It relies on the SDK retrying after every failure to connect and every broken connection. If the
// SDK stopped doing so, a workflow would get such an error as the result of a call.
func Repeats(err error) bool {
	if _, found := errors.AsType[*pgconn.ConnectError](err); found {
		return !errors.Is(err, context.DeadlineExceeded)
	}
	if pg, found := errors.AsType[*pgconn.PgError](err); found {
		return slices.Contains([]string{"08000", "08001", "08003", "08004", "08006", "57P01", "57P02", "57P03"}, pg.Code)
	}
	_, broken := errors.AsType[*pgerr.ConnectionError](err)
	return (broken || errors.Is(err, pgconn.ErrConnClosed)) && !errors.Is(err, context.DeadlineExceeded)
}

// ListsAllQueues distinguishes a ListQueues from the statement that reads one queue by its name,
// which has the same columns.
func ListsAllQueues(sql string) bool { return !strings.Contains(sql, " name = $1") }
