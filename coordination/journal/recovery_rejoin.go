package journal

import (
	"context"
	"fmt"
	"time"

	"github.com/kesita/platform/coordination/internal/runfence"
)

// CheckRuns compares the runs of this executor with what a restarted or different server has, and returns the workflows
// whose runs must be aborted. crashed says that the server restarted because one backend died. A claim without a run
// goes back to its queue after delay. See check_runs in sql/recovery_rejoin.sql.
func (j *Journal) CheckRuns(ctx context.Context, tx Connection, runs runfence.Account, crashed bool, delay time.Duration) (lost []string, err error) {
	err = tx.QueryRow(ctx, recoveryQueries.Get("check_runs"), j.executor, runs.Running, runs.LastSteps, runs.Checkpoints, runs.Continued,
		runs.Discarded, runs.CutOff, crashed, delay.Milliseconds(), MaxAttempts, ClaimCeiling).Scan(&lost)
	if err != nil {
		return nil, fmt.Errorf("check runs: %w", err)
	}
	return lost, nil
}
