package journal

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5/pgconn"
)

// ErrNotOwner means that the login may not act as the owner of the database. Match it with
// errors.Is.
var ErrNotOwner = errors.New("login is not the owner of this database")

// ErrDuplicate means that a workflow cannot return to its queue, because another workflow in that
// queue has the same deduplication ID.
var ErrDuplicate = errors.New("another workflow of the queue has its deduplication ID")

// ErrMixedWork means that the workflows of an unregistered executor belong to several applications
// or versions, or lack one.
var ErrMixedWork = errors.New("work of several applications or versions names this executor")

// Operator makes the changes to executors, queues and workflows that a person asks for. It needs
// the login of the database's owner. Each change is logged in the transaction that makes it; see
// ChangeSettings.
//
// An ID or a name that is not valid text gets a *RequestError, which leaves the transaction usable.
type Operator struct {
	db Connection
}

// NewOperator returns an Operator that uses db, which must have the login of the database's owner.
func NewOperator(db Connection) Operator { return Operator{db: db} }

// CheckOwner returns ErrNotOwner unless the login owns the coordination schema, or may act as the
// role that does. The error names the login and the owner.
func CheckOwner(ctx context.Context, db Connection) error {
	var login, owner string
	var is bool
	if err := db.QueryRow(ctx, operatorQueries.Get("operator")).Scan(&login, &owner, &is); err != nil {
		return fmt.Errorf("check login: %w", err)
	}
	if !is {
		return fmt.Errorf("%w: it is %s, the owner is %s", ErrNotOwner, login, owner)
	}
	return nil
}

// Expire ends an executor's lease, so that its next write is refused. The result is one of:
//
//   - "expired": the lease has now expired.
//   - "ended": it had already been revoked or released.
//   - "live": it is still valid and force is false, so nothing was changed.
//   - "unknown": there is no such executor.
func (o Operator) Expire(ctx context.Context, executor uuid.UUID, force bool) (state string, err error) {
	if err := o.db.QueryRow(ctx, operatorQueries.Get("expire"), executor, force).Scan(&state); err != nil {
		return "", fmt.Errorf("expire executor: %w", err)
	}
	return state, nil
}

// Bury registers a revoked lease for an executor that is missing from the registry, so that the
// next scan takes over its pending workflows. It returns their number. If there are none, it writes
// nothing. It returns ErrMixedWork unless they all have the same application and version.
func (o Operator) Bury(ctx context.Context, executor uuid.UUID) (workflows int64, err error) {
	if err := o.db.QueryRow(ctx, operatorQueries.Get("bury"), executor).Scan(&workflows); err != nil {
		return 0, fmt.Errorf("bury executor: %w", err)
	}
	if workflows < 0 {
		return 0, fmt.Errorf("bury executor: %w", ErrMixedWork)
	}
	return workflows, nil
}

// Adopt assigns the pending workflows of an owner that is not an executor, such as "local", to a
// new revoked lease, so that the next scan takes them over. It returns false, and changes nothing,
// if there are none or if they belong to several applications or versions.
func (o Operator) Adopt(ctx context.Context, owner string) (done bool, err error) {
	if err := CheckText("owner", owner); err != nil {
		return false, err
	}
	const noDataFound = "P0002"
	err = o.db.QueryRow(ctx, operatorQueries.Get("assign_to_revoked_lease"), owner).Scan(nil)
	if pgErr, is := errors.AsType[*pgconn.PgError](err); is && pgErr.Code == noDataFound {
		return false, nil
	} else if err != nil {
		return false, fmt.Errorf("adopt work: %w", err)
	}
	return true, nil
}

// InTransaction returns the session with this process ID if it has an open transaction in this
// database, and otherwise an empty list.
func (o Operator) InTransaction(ctx context.Context, pid int32) ([]Locker, error) {
	list, err := rows[Locker](ctx, o.db, operatorQueries.Get("session"), pid)
	if err != nil {
		return nil, fmt.Errorf("find session: %w", err)
	}
	return list, nil
}

// EndSession terminates a session, which rolls back its transaction. PostgreSQL refuses this unless
// the session uses one of the service's logins.
func (o Operator) EndSession(ctx context.Context, pid int32) error {
	if err := o.db.QueryRow(ctx, operatorQueries.Get("end_session"), pid).Scan(nil); err != nil {
		return fmt.Errorf("end session: %w", err)
	}
	return nil
}

// Recover takes over an executor whose lease has ended, as a scan would, with one transaction for each
// 1000 workflows. If a worker goes on with the takeover in between, the rest is left to it.
func (o Operator) Recover(ctx context.Context, executor uuid.UUID) (Recovery, error) {
	return recoverExecutor(ctx, o.db, nil, executor)
}

// Retry puts a workflow that is set aside back into its queue, and resets its attempts, so it may
// crash workers again. It returns false if the workflow is not set aside. If it returns
// ErrDuplicate or ErrOverdue, nothing was changed.
func (o Operator) Retry(ctx context.Context, workflowID string) (done bool, err error) {
	if err := checkIDs(workflowID); err != nil {
		return false, err
	}
	var overdue, duplicate bool
	if err := o.db.QueryRow(ctx, operatorQueries.Get("overdue"), workflowID).Scan(&overdue); err != nil || overdue {
		return false, fmt.Errorf("retry workflow: %w", cmp.Or(err, ErrOverdue))
	}
	if err := o.db.QueryRow(ctx, operatorQueries.Get("duplicate"), workflowID).Scan(&duplicate); err != nil || duplicate {
		return false, fmt.Errorf("retry workflow: %w", cmp.Or(err, ErrDuplicate))
	}
	if err := o.db.QueryRow(ctx, operatorQueries.Get("retry"), workflowID).Scan(&done); err != nil {
		return false, fmt.Errorf("retry workflow: %w", err)
	}
	return done, nil
}

// Grant resets the attempts of an unfinished workflow, and returns how many it had used. The result
// is nil if there is no such workflow.
func (o Operator) Grant(ctx context.Context, workflowID string) (before *int64, err error) {
	if err := checkIDs(workflowID); err != nil {
		return nil, err
	}
	if err := o.db.QueryRow(ctx, operatorQueries.Get("grant"), workflowID).Scan(&before); err != nil {
		return nil, fmt.Errorf("grant attempts: %w", err)
	}
	return before, nil
}

// Discard gives up an unwanted workflow that is not running. The workflow is quarantined, and its
// business state is settled as failed. Retry undoes this. Discard returns false if the workflow is
// running or has finished.
func (o Operator) Discard(ctx context.Context, workflowID string) (done bool, err error) {
	if err := checkIDs(workflowID); err != nil {
		return false, err
	}
	if err := o.db.QueryRow(ctx, operatorQueries.Get("discard"), workflowID).Scan(&done); err != nil {
		return false, fmt.Errorf("discard workflow: %w", err)
	}
	return done, nil
}

// Cancel cancels those of the given workflows that are unfinished, and returns their IDs. It also
// cancels unfinished descendants, even if their ancestor has already ended. Workers then settle the
// business state of the cancelled workflows.
func (o Operator) Cancel(ctx context.Context, workflowIDs []string) (cancelled []string, err error) {
	if err := checkIDs(workflowIDs...); err != nil {
		return nil, err
	}
	if err := o.db.QueryRow(ctx, operatorQueries.Get("cancel_many"), workflowIDs).Scan(&cancelled); err != nil {
		return nil, fmt.Errorf("cancel workflows: %w", err)
	}
	return cancelled, nil
}

// Descendants counts the additional workflows that Cancel would cancel along with the given ones.
func (o Operator) Descendants(ctx context.Context, workflowIDs []string) (workflows int, err error) {
	if err := checkIDs(workflowIDs...); err != nil {
		return 0, err
	}
	if err := o.db.QueryRow(ctx, operatorQueries.Get("descendants"), workflowIDs).Scan(&workflows); err != nil {
		return 0, fmt.Errorf("count children: %w", err)
	}
	return workflows, nil
}

// UnfinishedBelow lists the nearest waiting or running descendants of the given workflows. The
// search continues below descendants that have ended.
func (o Operator) UnfinishedBelow(ctx context.Context, workflowIDs []string) (descendants []string, err error) {
	if err := checkIDs(workflowIDs...); err != nil {
		return nil, err
	}
	if err := o.db.QueryRow(ctx, operatorQueries.Get("unfinished_below"), workflowIDs).Scan(&descendants); err != nil {
		return nil, fmt.Errorf("list unfinished descendants: %w", err)
	}
	return descendants, nil
}

// RetryFailed restarts those of the given workflows that have failed at their failed step, and
// returns their IDs. It skips a workflow whose deadline has passed, and cancels one whose
// cancellation was requested after it failed; see RetryObstacles and RetryDoubts. It also retries those
// that are quarantined for panics that their workers caught; see KeptInQuarantine.
func (o Operator) RetryFailed(ctx context.Context, workflowIDs []string) (retried []string, err error) {
	if err := checkIDs(workflowIDs...); err != nil {
		return nil, err
	}
	if err := o.db.QueryRow(ctx, operatorQueries.Get("retry_failed"), workflowIDs).Scan(&retried); err != nil {
		return nil, fmt.Errorf("retry failed workflows: %w", err)
	}
	return retried, nil
}

// Repeated counts the successful steps whose checkpoints RetryFailed would delete, so that they
// would run again.
func (o Operator) Repeated(ctx context.Context, workflowIDs []string) (steps int, err error) {
	if err := checkIDs(workflowIDs...); err != nil {
		return 0, err
	}
	if err := o.db.QueryRow(ctx, operatorQueries.Get("repeated"), workflowIDs).Scan(&steps); err != nil {
		return 0, fmt.Errorf("count steps that a retry repeats: %w", err)
	}
	return steps, nil
}

// Pause pauses or resumes a queue, and reports whether that changed anything. The result is nil if
// there is no such queue.
func (o Operator) Pause(ctx context.Context, queue string, paused bool) (changed *bool, err error) {
	if err := CheckText("queue", queue); err != nil {
		return nil, err
	}
	if err := o.db.QueryRow(ctx, operatorQueries.Get("pause"), queue, paused).Scan(&changed); err != nil {
		return nil, fmt.Errorf("pause or resume queue: %w", err)
	}
	return changed, nil
}

// Note logs that the current command changed a number of objects in the service's own tables. It
// logs nothing if objects is 0.
func (o Operator) Note(ctx context.Context, objects int64) error {
	if err := o.db.QueryRow(ctx, operatorQueries.Get("note_change"), objects).Scan(nil); err != nil {
		return fmt.Errorf("note change: %w", err)
	}
	return nil
}

// ChangeSettings returns start-up parameters for the sessions of one command. Everything that these
// sessions change is logged as a single Change. command and reason are truncated to 1000
// characters.
func ChangeSettings(command, reason string) map[string]string {
	clean := func(text string) string {
		return fmt.Sprintf("%.1000s", strings.ToValidUTF8(strings.ReplaceAll(text, "\x00", ""), "?"))
	}
	return map[string]string{"kesita.change": uuid.NewString(), "kesita.command": clean(command), "kesita.reason": clean(reason), "client_encoding": "UTF8"}
}

// Waits describes a workflow that is set aside.
type Waits struct {
	// Kind is quarantined, parked or held.
	Kind       string `json:"kind"`
	WorkflowID string `json:"workflow_id"`
	Name       string `json:"name"`
	Queue      string `json:"queue"`
	Attempts   int64  `json:"attempts"`
	// Reason is attempts_exhausted, claim_ceiling, discarded, unknown_workflow, code_changed or lost_workers.
	Reason string `json:"reason"`
	// ExecutorID is the executor that was lost while it ran the workflow, or that parked it.
	ExecutorID string    `json:"executor_id"`
	Since      time.Time `json:"since"`
	// SettledAt is when the business state of a quarantined workflow was settled as failed.
	SettledAt      *time.Time `json:"settled_at"`
	SettleFailures int64      `json:"settle_failures"`
}

// Waiters lists at most limit quarantined, parked and held workflows, starting with the one that
// has been set aside longest. Any login with read access can call it.
func Waiters(ctx context.Context, db Connection, limit int) ([]Waits, error) {
	if err := checkLimit(limit); err != nil {
		return nil, err
	}
	list, err := rows[Waits](ctx, db, explainQueries.Get("waits_for_operator"), limit)
	if err != nil {
		return nil, fmt.Errorf("list quarantine: %w", err)
	}
	return list, nil
}
