package journal_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/harness/fixture"
)

// buffers returns how many buffers a statement reads once its plans are cached. Its changes are rolled back.
func buffers(t *testing.T, conn *pgx.Conn, sql string) int {
	t.Helper()
	var plans []struct {
		Plan struct {
			Hit  int `json:"Shared Hit Blocks"`
			Read int `json:"Shared Read Blocks"`
		}
	}
	for range 8 { // the sixth call may switch to a generic plan
		tx, err := conn.Begin(t.Context())
		require.NoError(t, err)
		require.NoError(t, tx.QueryRow(t.Context(), `explain (analyze, buffers, format json) `+sql).Scan(&plans))
		require.NoError(t, tx.Rollback(t.Context()))
	}
	return plans[0].Plan.Hit + plans[0].Plan.Read
}

// jobs returns a statement that adds the workflows job-$1 to job-$2 to the queue q. partition is an expression of n.
func jobs(status, partition string) string {
	return fmt.Sprintf(`insert into dbos.workflow_status (workflow_uuid, status, class_name, queue_name, queue_partition_key,
			application_name, application_version, executor_id, created_at)
		select 'job-' || n, '%s', 'Definition', 'q', %s, e.application_name, e.application_version, e.executor_id, n
		  from generate_series($1::integer, $2) n, workflow_coordination.executor e`, status, partition)
}

// claimJob returns the SDK's claim of one workflow from a queue with a rate.
func claimJob(n int) string {
	return fmt.Sprintf(`update dbos.workflow_status set status = 'PENDING', rate_limited = true where workflow_uuid = 'job-%d'`, n)
}

const onlyExecutor = `(select executor_id from workflow_coordination.executor where state = 'active')`

// configure returns the statement with which a worker sets and reapplies the limits of the queue q.
func configure(limits, partitions string) string {
	return `select workflow_coordination.limit_queues(` + onlyExecutor + `, '{"q": {"global": 9, "worker": 9` + limits + `}}', 1, '{` + partitions + `}')`
}

// withQueue returns a database with the queue q, and the session of its only worker, which has run setUp.
func withQueue(t *testing.T, setUp string) (*crowd, *pgx.Conn) {
	t.Helper()
	c := newCrowd(t, fixture.Copy(t))
	c.exec(t, `insert into dbos.queues (queue_id, name) values ('q', 'q')`)
	worker := c.db.As(t, c.executor(t, "live"))
	_, err := worker.Exec(t.Context(), setUp)
	require.NoError(t, err)
	return c, worker
}

const (
	smallRate = `, "rate": 5, "period": 3600`
	largeRate = `, "rate": 1000000, "period": 3600`
	oneOpen   = `, "open": 1`
	onePlace  = `"q": 1`
	openJobs  = `insert into workflow_coordination.open_workflow
		select 'open-' || n, 'q', hashtextextended(n::text, 0) from generate_series($1::integer, $2) n`
	listStartable = `select array(select workflow_coordination.startable_partitions('q') order by 1)`
)

func TestCost_DoesNotGrowWithTenTimesTheRows(t *testing.T) {
	t.Parallel()
	backlog, keyed := jobs("ENQUEUED", "null"), jobs("ENQUEUED", "n")
	for name, k := range map[string]struct {
		setUp, measured string
		// grow adds the rows $1 to $2.
		grow []string
	}{
		"AClaimWithARate":             {configure(smallRate, ""), claimJob(1), []string{backlog}},
		"AClaimWithARateInAPartition": {configure(smallRate, onePlace), claimJob(1), []string{jobs("ENQUEUED", "'one'")}},
		"AClaimAfterManyStarts": {configure(largeRate, ""), claimJob(1), []string{
			backlog, `update dbos.workflow_status set status = 'PENDING', rate_limited = true where created_at between $1::integer + 1 and $2::integer`,
		}},
		"AClaimAfterManyStartsHaveExpired": {configure(largeRate, ""), claimJob(1), []string{
			backlog, `insert into workflow_coordination.recent_start (queue_name, started_ms, partition_hash)
				select 'q', n, 0 from generate_series($1::integer, $2) n`,
		}},
		"AClaimFromASerialQueue": {
			`update dbos.queues set concurrency = 1; select workflow_coordination.declare_executor(` + onlyExecutor + `, '{}', 1000);
			 select workflow_coordination.note_moves(` + onlyExecutor + `, '{}', '{}')`, claimJob(1),
			[]string{strings.Replace(backlog, "$1::integer, $2", "5 * $1::integer - 4, 5 * $2::integer", 1)}, // an index has many rows in a buffer
		},
		"TheLimitsOfAPartitionedQueue": {configure("", onePlace), configure("", onePlace), []string{keyed}},
		"TheLimitsOfBlockedPartitions": {configure(oneOpen, onePlace), configure(oneOpen, onePlace), []string{openJobs, keyed}},
		"TheLimitsAfterManyLaunches": {configure(largeRate, onePlace), configure(largeRate, onePlace), []string{
			`with ended as (
				insert into workflow_coordination.executor (executor_id, application_name, application_version, state, worker_login,
					lease_ms, transaction_ms, heartbeat_at, expires_at)
				select gen_random_uuid(), application_name, 'v0', 'released', worker_login, lease_ms, transaction_ms, now(), now()
				  from workflow_coordination.executor, generate_series($1::integer, $2) where state = 'active' returning executor_id)
			 insert into workflow_coordination.queue_limit
			 select e.executor_id, l.configuration, l.rank from ended e, (table workflow_coordination.queue_limit limit 1) l`,
		}},
		"TheListOfFreePartitions": {configure(oneOpen, onePlace), listStartable, []string{keyed}},
		"TheListOfBlockedPartitions": {configure(oneOpen, onePlace), listStartable, []string{
			openJobs, keyed, listStartable + `, $1::integer, $2::integer`,
		}},
		"TheMonitorOfAnIdleProcess": {
			configure("", ""), `select workflow_coordination.observe_queues(` + onlyExecutor + `, '{q, other}',
				array(select 'job-' || generate_series(1, (select max(created_at) from dbos.workflow_status))), p_skip_empty => true)`,
			[]string{jobs("PENDING", "null")},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			const small = 200
			c, worker := withQueue(t, k.setUp)
			measure := func(from, to int) int {
				for _, sql := range k.grow {
					c.exec(t, sql, from, to)
				}
				c.exec(t, `vacuum analyze dbos.workflow_status, workflow_coordination.recent_start, workflow_coordination.open_workflow,
					workflow_coordination.partition_mark, workflow_coordination.executor, workflow_coordination.queue_limit`)
				return buffers(t, worker, k.measured)
			}
			before, after := measure(1, small), measure(small+1, 10*small)
			t.Logf("%d buffers, then %d", before, after)
			require.LessOrEqual(t, after, before*4/3+5, "only the indexes may get deeper")
		})
	}
}
