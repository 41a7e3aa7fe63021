package console_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
	"github.com/kesita/platform/test/harness/journaltest"
	"github.com/kesita/platform/worker/operator/console"
)

const scalerToken = "the token of the autoscaler"

// askAsScaler sends the request that an autoscaler sends, to a new console.
func askAsScaler(t *testing.T, options console.Options, path string) *httptest.ResponseRecorder {
	t.Helper()
	options.Token = scalerToken
	c, err := console.Open(t.Context(), options)
	require.NoError(t, err)
	defer c.Close()
	request, answer := httptest.NewRequest(http.MethodGet, path, nil), httptest.NewRecorder()
	request.Header.Set("Authorization", "Bearer "+scalerToken)
	c.Handler().ServeHTTP(answer, request)
	return answer
}

func TestScaling_CountsTheWorkThatCouldRunWithinTheLimits(t *testing.T) {
	t.Parallel()
	s := newScene(t)
	s.exec(`insert into dbos.application_versions (version_id, version_name) values ('1', $1)`, fixture.Version)
	s.exec(`insert into workflow_coordination.queue_limit values ($1, '{}', 1)`, s.worker)
	s.exec(`insert into dbos.queues (name, worker_concurrency) values ('mail', 10)`)
	number := 0
	some := func(count int, status string, columns ...any) (rows []journaltest.Row) {
		for range count {
			number++
			row := claimedBy(s.worker, fmt.Sprint(number)).With("queue_name", "orders")
			if status != "PENDING" {
				row = inQueue("orders", fmt.Sprint(number)).With("status", status)
			}
			for i := 0; i < len(columns); i += 2 {
				row = row.With(columns[i].(string), columns[i+1])
			}
			rows = append(rows, row)
		}
		return rows
	}
	type work = [][]journaltest.Row
	const part, version = "queue_partition_key", "application_version"
	for name, c := range map[string]struct {
		limits string
		paused bool
		work   work
		want   int
	}{
		"NoWork":                   {want: 0},
		"RunningWorkAlone":         {work: work{some(5, "PENDING")}, want: 3},
		"RunningAndWaiting":        {work: work{some(4, "PENDING"), some(3, "ENQUEUED")}, want: 4},
		"TheGlobalLimit":           {work: work{some(4, "PENDING"), some(30, "ENQUEUED")}, want: 5},
		"ALoweredLimit":            {limits: ", concurrency = 2", work: work{some(6, "PENDING"), some(3, "ENQUEUED")}, want: 3},
		"NoGlobalLimit":            {limits: ", concurrency = null", work: work{some(30, "ENQUEUED")}, want: 15},
		"NoLimitPerWorker":         {limits: ", worker_concurrency = null", work: work{some(30, "ENQUEUED")}, want: 1},
		"ARateLimit":               {limits: ", rate_limit_max = 3", work: work{some(30, "ENQUEUED")}, want: 2},
		"APausedQueue":             {paused: true, work: work{some(2, "PENDING"), some(30, "ENQUEUED")}, want: 1},
		"DelayedWork":              {work: work{some(9, "DELAYED")}, want: 0},
		"WorkWithoutAVersion":      {work: work{some(3, "ENQUEUED", version, nil)}, want: 2},
		"WaitingOfAnotherVersion":  {work: work{some(12, "ENQUEUED", version, "v0"), some(3, "ENQUEUED")}, want: 2},
		"SlotsOfAnotherVersion":    {work: work{some(6, "PENDING", version, "v0"), some(30, "ENQUEUED")}, want: 2},
		"HeldWorkOnlyKeepsItsSlot": {work: work{some(8, "PENDING", "started_at_epoch_ms", nil), some(30, "ENQUEUED")}, want: 1},
		"AnotherApplication":       {work: work{some(9, "ENQUEUED", "application_name", "other")}, want: 0},
		"TheNeediestQueue":         {work: work{some(3, "ENQUEUED"), some(21, "ENQUEUED", "queue_name", "mail")}, want: 3},
		"ALimitPerPartition": {
			limits: ", partition_queue = true, partition_concurrency = 3",
			work:   work{some(1, "PENDING", part, "a"), some(20, "ENQUEUED", part, "a"), some(2, "ENQUEUED", part, "b")}, want: 3,
		},
		"ALimitPerPartitionAndWorker": {
			limits: ", partition_queue = true, partition_worker_concurrency = 1", work: work{some(4, "ENQUEUED", part, "a")}, want: 4,
		},
	} {
		t.Run(name, func(t *testing.T) {
			s.exec(`delete from dbos.workflow_status; delete from workflow_coordination.paused_queue;
				update dbos.queues set concurrency = 10, worker_concurrency = 2, rate_limit_max = null, partition_queue = false,
				       partition_concurrency = null, partition_worker_concurrency = null where name = 'orders'`)
			s.exec(`update dbos.queues set name = name` + c.limits + ` where name = 'orders'`)
			s.exec(`insert into workflow_coordination.paused_queue select 'orders' where $1`, c.paused)
			for _, rows := range c.work {
				s.add(rows...)
			}
			require.JSONEq(t, fmt.Sprintf(`{"workers": %d}`, c.want), askAsScaler(t, s.options(), "/scaling/shop").Body.String())
		})
	}
}

func TestScaling_AnswersNoNumberThatItDoesNotKnow(t *testing.T) {
	t.Parallel()
	s := newScene(t)
	s.exec(`update workflow_coordination.application set installation = 'staging'`)
	options := s.options()
	options.Installation = "staging"
	require.Equal(t, http.StatusOK, askAsScaler(t, options, "/scaling/shop").Code)
	require.Equal(t, http.StatusNotFound, askAsScaler(t, options, "/scaling/mail").Code)
	options.Installation = "production"
	require.Equal(t, http.StatusServiceUnavailable, askAsScaler(t, options, "/scaling/shop").Code)
	require.Contains(t, askAsScaler(t, options, "/metrics").Body.String(), `kesita_database_up{service="shop"} 0`)
}

func TestScaling_ReadsNoMoreBuffersWithTenTimesTheBacklog(t *testing.T) {
	t.Parallel()
	buffers := func(backlog int) (read int) {
		s := newScene(t)
		s.Console.Close()
		s.exec(`alter table dbos.workflow_status set (autovacuum_enabled = false)`) // its reads would be counted
		s.exec(`insert into dbos.workflow_status (workflow_uuid, status, name, queue_name, application_name, application_version)
			select 'waits-' || n, 'ENQUEUED', 'shop.order', 'orders', $1, $2 from generate_series(1, $3::integer) n`,
			fixture.Application, fixture.Version, backlog)
		s.exec(`analyze dbos.workflow_status`)
		s.exec(`select pg_stat_force_next_flush()`)
		s.Exec(t, s.AdminURL, `select pg_stat_reset()`)

		require.JSONEq(t, `{"workers": 1}`, askAsScaler(t, s.options(), "/scaling/shop").Body.String())
		// A session reports what it has read when it ends.
		harness.Watch(t, s.Database).Await(t, "0",
			`select count(*) from pg_stat_activity where datname = current_database() and application_name = 'kesita-console'`)
		harness.Await(t, "the reads are counted", func() bool {
			require.NoError(t, s.owner.QueryRow(t.Context(), `select sum(heap_blks_hit + heap_blks_read + idx_blks_hit + idx_blks_read)::bigint
				from pg_statio_user_tables where relname in ('workflow_status', 'takeover')`).Scan(&read))
			return read > 0
		})
		return read
	}
	small, large := buffers(1000), buffers(10_000)
	t.Logf("%d buffers, then %d", small, large)
	require.LessOrEqual(t, large, small+20, "only the indexes may get deeper")
}
