package journal

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/kesita/platform/coordination/internal/bulk"
)

// Observation is the state of one queue as the queue monitor sees it.
type Observation struct {
	Queue string
	// Backlog is how many of the next 1000 workflows are for this executor's version. More reports
	// whether further workflows may be waiting behind those 1000.
	Backlog int64
	More    bool
	// Capacity is the number of slots that are free both in the whole queue and in this process. It
	// is nil if there is no limit.
	Capacity *int64
	// Poll is the queue's polling interval.
	Poll time.Duration
}

// Observe reads the state of the named queues. running holds the workflow ID of each run in this
// process.
func (j *Journal) Observe(ctx context.Context, queues, running []string) ([]Observation, error) {
	list, err := rows[Observation](ctx, j.control, runQueries.Get("observe"), j.executor, queues, running, bulk.SkipsEmptyQueues(ctx))
	if err != nil {
		return nil, fmt.Errorf("observe queues: %w", err)
	}
	return list, nil
}

// Limit records this executor's concurrency limit for each queue. It then sets each queue to the
// limit of the newest configuration that has a live worker.
func (j *Journal) Limit(ctx context.Context, limits map[string]int, poll time.Duration) error {
	return j.Configure(ctx, limits, nil, poll)
}

// Configure is like Limit, and also records the limit per partition for the queues that have one.
// Only the values of an executor's first call are recorded.
func (j *Journal) Configure(ctx context.Context, limits, partitions map[string]int, poll time.Duration) error {
	all := map[string]QueueLimit{}
	for name, limit := range limits {
		all[name] = QueueLimit{Global: limit, Worker: limit, Partition: partitions[name]}
	}
	return j.ConfigureQueues(ctx, all, poll)
}

// QueueLimit is how many workflows of a queue may run on all workers together, on one worker, and
// in one partition. Open is how many may have begun and not ended in one partition, and Starts how
// many may begin in each Period. Partition, Open and Starts are 0 for no limit.
type QueueLimit struct {
	Global, Worker, Partition, Open, Starts int
	Period                                  time.Duration
}

// ConfigureQueues is like Configure, and also records the limits per worker.
func (j *Journal) ConfigureQueues(ctx context.Context, queues map[string]QueueLimit, poll time.Duration) error {
	limits, partitions := map[string]any{}, map[string]int{}
	for name, q := range queues {
		fields := map[string]any{"global": q.Global, "worker": q.Worker}
		if q.Partition > 0 {
			partitions[name] = q.Partition
		}
		if q.Open > 0 { // the SDK applies the limit to plain DBOS workflows, which keep their slots while they wait
			fields["open"], partitions[name] = q.Open, min(q.Open, cmp.Or(partitions[name], q.Open))
		}
		if q.Starts > 0 {
			fields["rate"], fields["period"] = q.Starts, q.Period.Seconds()
		}
		limits[name] = fields
		if q == (QueueLimit{Global: q.Global, Worker: q.Global, Partition: q.Partition}) { // as earlier releases write it, so that the configuration keeps its rank
			limits[name] = q.Global
		}
	}
	if _, err := j.control.Exec(ctx, runQueries.Get("limit"), j.executor, limits, poll.Seconds(), partitions); err != nil {
		return fmt.Errorf("limit queues: %w", err)
	}
	return nil
}

// QueueNames returns the sorted names of the queues that any worker has registered. It needs a
// worker's login.
func QueueNames(ctx context.Context, db Connection) (names []string, err error) {
	if err := db.QueryRow(ctx, runQueries.Get("queue_names")).Scan(&names); err != nil {
		return nil, fmt.Errorf("list queues: %w", err)
	}
	return names, nil
}
