package journal

import (
	"context"
	"fmt"
	"time"

	"github.com/kesita/platform/coordination/timing"
)

// Place is a cursor into the finished workflows, ordered by the time at which they ended. The zero
// value is the start.
type Place struct {
	endedMS    int64
	workflowID string
}

// Retired is the result of one call of Retire.
type Retired struct {
	// Examined counts the workflows that were old enough to be considered, and Deleted those that
	// were deleted.
	Examined, Deleted int
	// Next is where the next batch starts. It is the zero value when no workflows are left to
	// examine.
	Next Place
}

// Retire examines the next limit workflows that ended more than age ago, and deletes them with all
// their records, in one fenced transaction. If a worker has declared a longer retention period,
// that period applies; see Declare.
//
// It keeps unfinished, quarantined and parked workflows, and the parents and children of unfinished
// ones, including the children that they share. It never deletes executors.
func (j *Journal) Retire(ctx context.Context, age time.Duration, limit int, from Place) (Retired, error) {
	var r Retired
	var next *int64
	err := j.control.QueryRow(ctx, recoveryQueries.Get("retire"), j.executor, age.Milliseconds(), limit, from.endedMS, from.workflowID).
		Scan(&r.Examined, &r.Deleted, &next, &r.Next.workflowID)
	if err != nil {
		return Retired{}, fmt.Errorf("retire workflows: %w", err)
	}
	if next != nil {
		r.Next.endedMS = *next
	}
	return r, nil
}

// RetentionLag says how far the deletion of finished workflows is behind.
type RetentionLag struct {
	// Period is how long finished workflows are kept.
	Period time.Duration
	// Workflows counts those that should have been deleted more than Timing.RetentionLate ago, up
	// to 1000.
	Workflows int64
	// Overdue is how long ago the oldest of them should have been deleted, or 0 if there is none.
	Overdue time.Duration
}

// ReadRetentionLag finds workflows that Retire should have deleted by now. t is the timing profile
// of the service's workers. Call it inside Look. Any login with read access can call it.
func ReadRetentionLag(ctx context.Context, db Connection, t timing.Timing) (lag RetentionLag, err error) {
	var migrated bool
	var periodMS, overdueMS int64
	if err = db.QueryRow(ctx, vitalsQueries.Get("has_retention")).Scan(&migrated); err == nil && migrated {
		err = withoutSorting(ctx, db, func() error {
			return db.QueryRow(ctx, vitalsQueries.Get("retention"), t.Retention.Milliseconds(), t.RetentionLate().Milliseconds()).Scan(&periodMS, &lag.Workflows, &overdueMS)
		})
	}
	if err != nil {
		return RetentionLag{}, fmt.Errorf("look for workflows past their retention: %w", err)
	}
	lag.Period, lag.Overdue = time.Duration(periodMS)*time.Millisecond, time.Duration(overdueMS)*time.Millisecond
	return lag, nil
}

// withoutSorting calls read with sorting disabled, so that the planner takes the order of rows from
// an index. With stale statistics it would otherwise sort all finished workflows.
func withoutSorting(ctx context.Context, db Connection, read func() error) error {
	if err := db.QueryRow(ctx, listQueries.Get("sorting"), "off").Scan(nil); err != nil {
		return err
	}
	if err := read(); err != nil {
		return err
	}
	return db.QueryRow(ctx, listQueries.Get("sorting"), "on").Scan(nil)
}
