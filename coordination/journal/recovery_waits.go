package journal

import (
	"context"
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/kesita/platform/coordination/internal/bulk"
)

// NoteWaits reports that workflows which this executor has claimed are only waiting, so that they
// lose no attempt if it is lost. waiting has the number of the step in which each of them waits.
// The reports on the workflows in ended are withdrawn. No workflow may be in both.
func (j *Journal) NoteWaits(ctx context.Context, waiting map[string]int, ended []string) error {
	for ids := range slices.Chunk(append(slices.Collect(maps.Keys(waiting)), ended...), bulk.BatchSize) {
		steps := make([]*int, len(ids))
		for i, id := range ids {
			if step, waits := waiting[id]; waits {
				steps[i] = &step
			}
		}
		if _, err := j.control.Exec(ctx, recoveryQueries.Get("note_waits"), j.executor, ids, steps); err != nil {
			return fmt.Errorf("report waiting workflows: %w", err)
		}
	}
	return nil
}

// NoteRecoveryLimits records the values of dbos.WithMaxRecoveryAttempts by SDKName. They replace
// MaxAttempts for the workflows that this executor claims. As in the SDK, a value of 0 or less
// means no limit. Call it after NoteSDKWorkflows.
func (j *Journal) NoteRecoveryLimits(ctx context.Context, recoveries map[string]int) error {
	attempts := map[string]int{}
	for name, limit := range recoveries {
		attempts[name] = math.MaxInt32
		if limit > 0 && limit < math.MaxInt32 {
			attempts[name] = limit + 1 // the first run is not a recovery
		}
	}
	if _, err := j.control.Exec(ctx, recoveryQueries.Get("note_attempt_limits"), j.executor, attempts); err != nil {
		return fmt.Errorf("record the limits of recoveries: %w", err)
	}
	return nil
}
