package journal_test

import (
	"context"
	"maps"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/test/harness/fixture"
	"github.com/kesita/platform/test/harness/journaltest"
)

// view is one executor that looks at one queue of its own.
type view struct {
	*crowd
	queue           string
	own, peer, dead uuid.UUID
	journal         *journal.Journal
}

func newView(t testing.TB, db *fixture.Database) *view {
	t.Helper()
	v := &view{crowd: newCrowd(t, db), queue: "queue-" + uuid.NewString()}
	v.own, v.peer, v.dead = v.executor(t, "live"), v.executor(t, "live"), v.executor(t, "expired")
	v.journal = journal.Open(v.pool(t, v.own), v.own)
	return v
}

// addQueue adds the view's queue; limits that are missing are null.
func (v *view) addQueue(t require.TestingT, columns map[string]any) {
	full := map[string]any{"polling_interval_sec": 1, "partition_queue": false}
	maps.Copy(full, columns)
	v.exec(t, `insert into dbos.queues (queue_id, name, application_name, concurrency, worker_concurrency, rate_limit_max, rate_limit_period_sec,
			partition_concurrency, partition_worker_concurrency, partition_rate_limit_max, partition_rate_limit_period_sec, partition_queue, polling_interval_sec)
		select $1, $1, $2, q.concurrency, q.worker_concurrency, q.rate_limit_max, q.rate_limit_period_sec,
			q.partition_concurrency, q.partition_worker_concurrency, q.partition_rate_limit_max, q.partition_rate_limit_period_sec, q.partition_queue, q.polling_interval_sec
		  from jsonb_populate_record(null::dbos.queues, $3) q`, v.queue, fixture.Application, full)
}

func (v *view) observe(t require.TestingT, running ...string) journal.Observation {
	list, err := v.journal.Observe(context.Background(), []string{v.queue}, running)
	require.NoError(t, err)
	require.Len(t, list, 1)
	return list[0]
}

// waiting is a workflow in the queue that every limit would let through.
func (v *view) waiting() journaltest.Row {
	return v.pending(uuid.NewString(), uuid.New()).With("queue_name", v.queue).With("status", "ENQUEUED").
		With("executor_id", nil).With("started_at_epoch_ms", nil).With("recovery_attempts", 0)
}

func (v *view) running(owner uuid.UUID) journaltest.Row {
	return v.waiting().With("status", "PENDING").With("executor_id", owner.String()).
		With("started_at_epoch_ms", time.Now().UnixMilli()).With("recovery_attempts", 1)
}

func TestBacklogIsTheWaitingWorkOfTheOwnVersion(t *testing.T) {
	t.Parallel()
	v := newView(t, fixture.Copy(t))
	v.insert(t, v.waiting(), v.waiting().With("application_name", nil), v.waiting().With("application_version", nil),
		v.waiting().With("application_version", "v0"), v.waiting().With("application_name", "kesita-other"),
		v.waiting().With("status", "DELAYED"), v.waiting().With("queue_name", "elsewhere"), v.running(v.peer))
	const register = `insert into dbos.application_versions (version_id, version_name, version_timestamp) values ($1, $1, $2)`
	v.exec(t, register, v.version, 9_000_000_000_000)
	require.Equal(t, journal.Observation{Queue: v.queue, Backlog: 3, Poll: time.Second}, v.observe(t), "a queue that no table lists")
	v.exec(t, register, "later", 9_000_000_000_001)
	v.addQueue(t, map[string]any{"polling_interval_sec": 240})
	require.Equal(t, journal.Observation{Queue: v.queue, Backlog: 2, Poll: 240 * time.Second}, v.observe(t), "work without a version is the latest one's")
}

func TestCapacityCountsWhatReallyRunsHere(t *testing.T) {
	t.Parallel()
	v := newView(t, fixture.Copy(t))
	v.addQueue(t, map[string]any{"concurrency": 6, "worker_concurrency": 6})
	v.exec(t, `insert into dbos.queues (queue_id, name) values ('other', 'other')`)
	own := func(id string) journaltest.Row { return v.running(v.own).With("workflow_uuid", id) }
	v.insert(t, own("plain"), own("cancelled").With("status", "CANCELLED").With("queue_name", nil),
		own("resumed").With("queue_name", journal.InternalQueue), own("other").With("queue_name", "other"), v.running(v.peer), v.running(v.dead))
	require.EqualValues(t, 3, *v.observe(t, "plain").Capacity, "the whole queue counts everybody's rows")
	require.EqualValues(t, 1, *v.observe(t, "plain", "plain", "cancelled", "resumed", "deleted", "other").Capacity)
	v.insert(t, own("moved").With("queue_name", "other").With("status", "ENQUEUED"))
	require.EqualValues(t, 2, *v.observe(t, "plain", "moved", "other", "other").Capacity, "resumed in another queue, while the old run goes on")
}

// A great import is no reason to count it again every few seconds, in every worker.
func TestTheCostOfALookGrowsWithNeitherHistoryNorAnyBacklog(t *testing.T) {
	t.Parallel()
	const counted = 1000
	v := newView(t, fixture.Copy(t))
	v.addQueue(t, map[string]any{"concurrency": 10, "worker_concurrency": 10, "partition_concurrency": 1})
	v.exec(t, `insert into dbos.workflow_status (workflow_uuid, status, name, application_name, application_version, queue_name, created_at)
		select status || n, status, 'shop.order', $1, 'v0', $2, n from generate_series(1, 4000) n, unnest(array['ENQUEUED', 'SUCCESS']) status`,
		fixture.Application, v.queue)
	require.True(t, v.observe(t).More)
	for range 2 { // without statistics, and with them
		require.NoError(t, pgx.BeginFunc(t.Context(), v.db.As(t, v.own), func(tx pgx.Tx) error {
			_, err := tx.Exec(t.Context(), `select workflow_coordination.observe_queues($1, array[$2], array['SUCCESS1'])`, v.own, v.queue)
			require.Less(t, fetched(t, tx), counted+10)
			return err
		}))
		v.exec(t, `analyze dbos.workflow_status`)
	}
	for name, most := range map[string]int{"blocked_queue": 10, "stranded_version": counted + 10} {
		require.NoError(t, journal.Look(t.Context(), v.db.As(t, v.own), func(tx pgx.Tx) error {
			_, err := journal.Symptoms(t.Context(), tx, name, journal.Bounds{Limit: 1})
			require.Less(t, fetched(t, tx), most, name)
			return err
		}))
	}
}

// fetched is how many rows of the journal a new session has fetched.
func fetched(t *testing.T, tx pgx.Tx) (rows int) {
	t.Helper()
	require.NoError(t, tx.QueryRow(t.Context(), `select coalesce(seq_tup_read, 0) + coalesce(idx_tup_fetch, 0) from pg_stat_xact_user_tables
		where schemaname = 'dbos' and relname = 'workflow_status'`).Scan(&rows))
	return rows
}
