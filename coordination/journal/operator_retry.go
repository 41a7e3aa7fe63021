package journal

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// ErrOverdue means that a workflow was not retried because its deadline has passed. Call
// Operator.ExtendDeadline first.
var ErrOverdue = errors.New("the workflow's deadline has passed")

// RetryObstacles lists those of the given failed workflows that RetryFailed would not run. The
// overdue ones are past their deadline, which ExtendDeadline can move. The cancelled ones were
// cancelled after they had failed, directly or through an ancestor, and that cannot be undone.
func (o Operator) RetryObstacles(ctx context.Context, workflowIDs []string) (overdue, cancelled []string, err error) {
	if err := checkIDs(workflowIDs...); err != nil {
		return nil, nil, err
	}
	if err := o.db.QueryRow(ctx, operatorQueries.Get("retry_obstacles"), workflowIDs).Scan(&overdue, &cancelled); err != nil {
		return nil, nil, fmt.Errorf("find workflows that cannot be retried: %w", err)
	}
	return overdue, cancelled, nil
}

// RetryDoubts lists two kinds of failed workflow. Those in noStep have checkpoints, but no step at
// which they failed, so a retry would repeat none. RetryFailed skips those in ambiguous, because they
// could use a message twice. Both lists are empty if the schema is too old to tell.
func (o Operator) RetryDoubts(ctx context.Context, workflowIDs []string) (noStep, ambiguous []string, err error) {
	if err := checkIDs(workflowIDs...); err != nil {
		return nil, nil, err
	}
	installed, err := mayCall(ctx, o.db, "ambiguous_message")
	if installed {
		err = o.db.QueryRow(ctx, operatorQueries.Get("retry_doubts"), workflowIDs).Scan(&noStep, &ambiguous)
	}
	if err != nil {
		return nil, nil, fmt.Errorf("find the steps that a retry repeats: %w", err)
	}
	return noStep, ambiguous, nil
}

// ExtendDeadline moves the deadline of each given workflow that has failed or is quarantined to at
// least d from now, by the database's clock. It returns the workflows whose deadline moved. A
// workflow without a deadline does not get one. Call it in the same transaction as the retry.
func (o Operator) ExtendDeadline(ctx context.Context, workflowIDs []string, d time.Duration) (extended []string, err error) {
	if d.Milliseconds() <= 0 {
		return nil, Invalid("deadline", "must be at least 1 ms from now")
	}
	if err := checkIDs(workflowIDs...); err != nil {
		return nil, err
	}
	if err := o.db.QueryRow(ctx, operatorQueries.Get("extend_deadline"), workflowIDs, d.Milliseconds()).Scan(&extended); err != nil {
		return nil, fmt.Errorf("extend deadlines: %w", err)
	}
	return extended, nil
}
