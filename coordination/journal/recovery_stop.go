package journal

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/kesita/platform/coordination/internal/bulk"
)

// Stop describes workflows that a stopping executor puts back into their queues.
type Stop struct {
	// Workflows are their IDs. Quiet are those whose runs in this process can no longer write.
	Workflows, Quiet []string
	// CutOff means that the stop may have cancelled their steps.
	CutOff bool
	// Deprecated: Since, Wait and Preference have no effect.
	Since, Wait, Preference time.Duration
}

// HandBack puts those of the workflows that this executor has claimed back into their queues, and
// returns how many that were. They lose no attempt. It skips rows that another session has locked.
// Each 1000 are one transaction, so some may have been returned before an error.
func (j *Journal) HandBack(ctx context.Context, s Stop) (returned int, err error) {
	quiet := slices.Sorted(slices.Values(s.Quiet))
	mayWrite := func(id string) bool {
		_, found := slices.BinarySearch(quiet, id)
		return !found
	}
	for ids := range slices.Chunk(s.Workflows, bulk.BatchSize) {
		var count int
		row := j.control.QueryRow(ctx, runsQueries.Get("hand_back"), j.executor, ids, slices.DeleteFunc(slices.Clone(ids), mayWrite), MaxAttempts, ClaimCeiling)
		if err := row.Scan(&count); err != nil {
			return returned, fmt.Errorf("hand back workflows: %w", err)
		}
		returned += count
	}
	return returned, nil
}

// HasSuccessor reports whether another live worker would claim the workflow if this executor handed it back.
func (j *Journal) HasSuccessor(ctx context.Context, workflowID string) (has bool, err error) {
	if err := j.control.QueryRow(ctx, runsQueries.Get("has_successor"), j.executor, workflowID).Scan(&has); err != nil {
		return false, fmt.Errorf("look for a worker that can continue %s: %w", workflowID, err)
	}
	return has, nil
}

// AnyDue reports whether one of these waiting workflows has no successor and is about to go on. That is so if one of its
// steps, sleeps or children has ended within the time before now, or if a sleep ends within the time after now.
func (j *Journal) AnyDue(ctx context.Context, workflowIDs []string, before, after time.Duration) (due bool, err error) {
	if err := j.control.QueryRow(ctx, runsQueries.Get("any_due"), j.executor, workflowIDs, before.Milliseconds(), after.Milliseconds()).Scan(&due); err != nil {
		return false, fmt.Errorf("look for waits that end soon: %w", err)
	}
	return due, nil
}
