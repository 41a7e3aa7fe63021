package journal

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
)

const runsQueries queryFile = "sql/recovery_runs_queries.sql"

// AcceptHandovers records that this executor calls HandOver. Call it before the first claim.
func (j *Journal) AcceptHandovers(ctx context.Context) error {
	if _, err := j.control.Exec(ctx, runsQueries.Get("accept_handovers"), j.executor); err != nil {
		return fmt.Errorf("accept handovers: %w", err)
	}
	return nil
}

// HandOver lets other workers claim the workflows that this executor ran last, and that have been
// back in their queues for at least age. It calls endRun for each of them, which must end the
// workflow's run in this process and report whether it can no longer write. If it still can, the
// workflow is left for a later call.
func (j *Journal) HandOver(ctx context.Context, age time.Duration, endRun func(workflowID string) (quiet bool)) error {
	err := pgx.BeginFunc(ctx, j.control, func(tx pgx.Tx) error {
		var ids []string
		if err := tx.QueryRow(ctx, runsQueries.Get("take_handovers"), j.executor, age.Milliseconds()).Scan(&ids); err != nil {
			return err
		}
		if ids = slices.DeleteFunc(ids, func(id string) bool { return !endRun(id) }); len(ids) == 0 {
			return nil
		}
		_, err := tx.Exec(ctx, runsQueries.Get("confirm_handovers"), j.executor, ids)
		return err
	})
	if err != nil {
		return fmt.Errorf("hand over workflows: %w", err)
	}
	return nil
}

// Unfinished returns those of the workflows that exist and have neither ended nor been quarantined.
func (j *Journal) Unfinished(ctx context.Context, workflowIDs []string) (unfinished []string, err error) {
	if err := j.control.QueryRow(ctx, runsQueries.Get("unfinished"), workflowIDs).Scan(&unfinished); err != nil {
		return nil, fmt.Errorf("list unfinished workflows: %w", err)
	}
	return unfinished, nil
}

// WasPutBack reports whether a worker has already put the workflow back into its queue when it had
// reached this step.
func (j *Journal) WasPutBack(ctx context.Context, workflowID string, step int) (was bool, err error) {
	if err := j.control.QueryRow(ctx, runsQueries.Get("was_put_back"), workflowID, step).Scan(&was); err != nil {
		return false, fmt.Errorf("read moves of %s: %w", workflowID, err)
	}
	return was, nil
}

// MayEndEarly reports whether a workflow may end although it has not reached the checkpoint of step. It may if the
// same executable recorded that checkpoint, because the code has then not changed, and if an operator has just
// retried it while it was parked.
func (j *Journal) MayEndEarly(ctx context.Context, workflowID string, step int) (may bool, err error) {
	if err := j.control.QueryRow(ctx, runsQueries.Get("may_end_early"), j.executor, workflowID, step, executable()).Scan(&may); err != nil {
		return false, fmt.Errorf("read moves of %s: %w", workflowID, err)
	}
	return may, nil
}

// Awaited reports whether a workflow has ever been quarantined, and whether a wait for it would end at once.
func (j *Journal) Awaited(ctx context.Context, workflowID string) (quarantined, ended bool, err error) {
	if err := j.control.QueryRow(ctx, runsQueries.Get("awaited"), workflowID).Scan(&quarantined, &ended); err != nil {
		return false, false, fmt.Errorf("read moves of %s: %w", workflowID, err)
	}
	return quarantined, ended, nil
}
