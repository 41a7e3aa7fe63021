package journal

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/kesita/platform/coordination/timing"
)

const symptomQueries queryFile = "sql/inspect_symptom_queries.sql"

// Symptom is one problem that a query over the unfinished work has found.
type Symptom struct {
	// Severity is error or warning.
	Severity string
	// Object names what has the problem: an executor, a workflow, a queue, or an application and
	// version.
	Object string
	Count  int64
	AgeMS  int64 `db:"age_ms"`
	Detail string
	// Total counts all objects that the query found, including those beyond Bounds.Limit.
	Total int64
}

// Bounds are the thresholds above which something counts as a symptom.
type Bounds struct {
	// Overdue is how long after the end of a lease a takeover is overdue, as a multiple of the
	// lease's length.
	Overdue float64
	// Stuck is how long a pending workflow of a live executor may go without a checkpoint.
	Stuck time.Duration
	// Unsettled is how long a quarantined workflow may wait for its settlement.
	Unsettled time.Duration
	// Stall is how long a queue with waiting work and a free slot may go without a claim.
	Stall time.Duration
	// Limit is the maximum number of symptoms that one query returns.
	Limit int
}

// Symptoms runs the query with this name from sql/inspect_symptom_queries.sql. Call it inside Look,
// so that its cost depends only on the amount of unfinished work.
func Symptoms(ctx context.Context, db Connection, name string, b Bounds) ([]Symptom, error) {
	if name == "workflows_failing" { // a command may be newer than the schema
		if installed, err := mayCall(ctx, db, "failing_workflows"); !installed {
			return nil, err
		}
	}
	list, err := rows[Symptom](ctx, db, symptomQueries.Get(name), pgx.NamedArgs{
		"overdue": b.Overdue, "stuck_ms": b.Stuck.Milliseconds(), "unsettled_ms": b.Unsettled.Milliseconds(),
		"stall_ms": b.Stall.Milliseconds(), "limit": b.Limit, "max_attempts": MaxAttempts,
		"claim_ceiling": ClaimCeiling, "long_wait_ms": timing.LongWait.Milliseconds(),
	})
	if err != nil {
		return nil, fmt.Errorf("examine %s: %w", name, err)
	}
	return list, nil
}

// Stuck runs the named queries of Symptoms on one snapshot, and returns the results by name. It
// reads only unfinished work, and takes no lock that could delay a worker.
func (j *Journal) Stuck(ctx context.Context, names []string, b Bounds) (found map[string][]Symptom, err error) {
	err = Look(ctx, j.control, func(tx pgx.Tx) error {
		found = make(map[string][]Symptom, len(names))
		for _, name := range names {
			if found[name], err = Symptoms(ctx, tx, name, b); err != nil {
				return err
			}
		}
		return nil
	})
	return found, err
}
