package journal

import (
	"context"
	"fmt"
)

const demandQueries queryFile = "sql/inspect_demand.sql"

// NeededWorkers returns how many workers of the current version its running and waiting workflows
// need, within the limits of their queues. It is 0 if no queue has such work. Call it inside Look.
func NeededWorkers(ctx context.Context, db Connection) (workers int64, err error) {
	var known bool
	var version string
	if err = db.QueryRow(ctx, demandQueries.Get("knows_current_version")).Scan(&known); err == nil && known {
		version, err = CurrentVersion(ctx, db)
	}
	if err == nil {
		err = db.QueryRow(ctx, demandQueries.Get("needed_workers"), version, CountedTo).Scan(&workers)
	}
	if err != nil {
		return 0, fmt.Errorf("count the needed workers: %w", err)
	}
	return workers, nil
}
