package coordination_test

import (
	"context"
	"fmt"
	"runtime"
	"sync/atomic"
	"testing"
	"time"

	"github.com/dbos-inc/dbos-transact-golang/dbos"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/coordination/internal/undocumented"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
)

// The urgent partition has used up its rate, or this worker's share of it, while the queue has room.
func TestPlainQueue_UrgentWorkThatMayNotStartDelaysNoOtherPartition(t *testing.T) {
	t.Parallel()
	rate := dbos.WithPartitionRateLimiter(&dbos.RateLimiter{Limit: 1, Period: time.Hour})
	for name, c := range map[string]struct {
		limit    dbos.QueueOption
		declared []coordination.Queue
	}{
		"RateLimit":                 {limit: rate},
		"LimitPerWorker":            {limit: dbos.WithPartitionWorkerConcurrency(1)},
		"RateLimitOfADeclaredQueue": {limit: rate, declared: []coordination.Queue{{Name: "letters", Concurrency: 3, PerPartition: 3}}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := fixture.Copy(t)
			o, a := harness.Watch(t, d), openPlain(t, sdkConfig(d), coordination.WithQueues(c.declared...))
			queue, err := dbos.RegisterQueue(a.sdk, "letters", dbos.WithGlobalConcurrency(3), dbos.WithPartitionConcurrency(3), c.limit)
			require.NoError(t, err)
			fn := a.held(nil)
			a.launch(t, fn)
			for _, id := range numbered("urgent", 5) {
				a.start(t, fn, id, dbos.WithQueue(queue), dbos.WithQueuePartitionKey("busy"), dbos.WithPriority(1))
			}
			o.Await(t, "1", `select count(*) from dbos.workflow_status where status = 'PENDING' and queue_name = 'letters'`)

			a.start(t, fn, "ordinary", dbos.WithQueue(queue), dbos.WithQueuePartitionKey("quiet"), dbos.WithPriority(9))

			o.AwaitStatus(t, "PENDING", "ordinary")
		})
	}
}

// pollCounter counts the rounds in which the SDK lists a queue's partitions, and the statements with which it counts their work.
type pollCounter struct{ rounds, counts atomic.Int64 }

func (c *pollCounter) TraceQueryStart(ctx context.Context, _ *pgx.Conn, q pgx.TraceQueryStartData) context.Context {
	switch undocumented.Classify(q.SQL) {
	case undocumented.ListPartitions:
		c.rounds.Add(1)
	case undocumented.Count:
		c.counts.Add(1)
	default:
	}
	return ctx
}

func (*pollCounter) TraceQueryEnd(context.Context, *pgx.Conn, pgx.TraceQueryEndData) {}

func TestPlainQueue_ThatIsFullIsNotPolledOnceForEachPartition(t *testing.T) {
	t.Parallel()
	const tenants = 60
	for name, limit := range map[string]dbos.QueueOption{
		"Concurrency": dbos.WithGlobalConcurrency(2),
		"Rate":        dbos.WithRateLimiter(&dbos.RateLimiter{Limit: 2, Period: time.Hour}),
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d, polls := fixture.Copy(t), &pollCounter{}
			config, err := pgxpool.ParseConfig(d.WorkerURL)
			require.NoError(t, err)
			config.ConnConfig.Tracer = polls
			c := sdkConfig(d)
			c.SystemDBPool, err = pgxpool.NewWithConfig(t.Context(), config)
			require.NoError(t, err)
			t.Cleanup(c.SystemDBPool.Close)
			c.DatabaseURL = ""
			o, a := harness.Watch(t, d), openPlain(t, c)
			queue, err := dbos.RegisterQueue(a.sdk, "fair", limit, dbos.WithPartitionConcurrency(1), dbos.WithQueueBasePollingInterval(100*time.Millisecond))
			require.NoError(t, err)
			open := make(chan struct{})
			fn := a.held(open)
			a.launch(t, fn)
			for _, id := range numbered("tenant", tenants) {
				a.start(t, fn, id, dbos.WithQueue(queue), dbos.WithQueuePartitionKey(id))
			}
			o.Await(t, "2", `select count(*) from dbos.workflow_status where status = 'PENDING' and queue_name = 'fair'`)

			rounds, counts := polls.rounds.Load(), polls.counts.Load()
			harness.Await(t, "five more polls", func() bool { return polls.rounds.Load() >= rounds+5 })
			counts, rounds = polls.counts.Load()-counts, polls.rounds.Load()-rounds
			require.Less(t, counts/rounds, int64(tenants/6))

			close(open)
			o.Exec(t, `update dbos.queues set rate_limit_max = 1000 where rate_limit_max is not null`)
			o.Await(t, fmt.Sprint(tenants), `select count(*) from dbos.workflow_status where status = 'SUCCESS' and queue_name = 'fair'`)
		})
	}
}

// Nothing shows a turn of the SDK's loop but its allocations, which are counted for the whole
// process. The test is therefore not parallel. A busy machine only lowers the count.
func TestPlainQueue_AtItsWorkerLimitIsLeftAloneUntilASlotIsFree(t *testing.T) {
	const queues, allocationsPerSecond = 10, 8000
	d := fixture.Copy(t)
	o, a := harness.Watch(t, d), openPlain(t, sdkConfig(d))
	open := make(chan struct{})
	fn := a.held(open)
	a.launch(t, fn)
	for _, name := range numbered("full", queues) {
		queue, err := dbos.RegisterQueue(a.sdk, name, dbos.WithWorkerConcurrency(1), dbos.WithQueueBasePollingInterval(time.Hour))
		require.NoError(t, err)
		a.start(t, fn, name+"-first", dbos.WithQueue(queue))
		a.start(t, fn, name+"-second", dbos.WithQueue(queue))
	}
	harness.Await(t, "every queue is full", func() bool { return a.runs("wait") == queues })

	harness.Await(t, "the process is idle for a second", func() bool {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		<-time.After(time.Second)
		runtime.ReadMemStats(&after)
		t.Log("allocations:", after.Mallocs-before.Mallocs)
		return after.Mallocs-before.Mallocs < allocationsPerSecond
	})

	close(open)
	o.Await(t, fmt.Sprint(2*queues), `select count(*) from dbos.workflow_status where status = 'SUCCESS' and name = 'order'`)
}
