//go:build integration

package bench_test

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/coordination/lease"
	"github.com/kesita/platform/coordination/timing"
	"github.com/kesita/platform/test/harness/fixture"
)

const ownSessions = `select string_agg(pid::text, ' ') from pg_stat_activity
	where datname = current_database() and backend_type = 'client backend' and pid <> pg_backend_pid()`

// Eight pairs of workers are read over the same minute, which is the longest period of a loop.
func BenchmarkIdle(b *testing.B) {
	const pairs, window = 8, 60
	server, program := newServer(b), build(b, "arms")
	var arms []*site
	var pids []int
	for i := range 2 * pairs {
		a := open(b, server, arm{kind: []string{"bare", "steps"}[i%2], program: program})
		a.command(b, "fill", "0")
		a.admin.Exec(b, `create extension pg_stat_statements; alter database `+a.admin.Text(b, `select quote_ident(current_database())`)+` set pg_stat_statements.track = top`)
		a.hire(b, 1, 4)
		arms, pids = append(arms, a), append(pids, a.workers[0].PID())
	}
	last(70 * time.Second) // plans are cached after five uses, and pools close what the start needed
	arms[0].admin.Exec(b, `select pg_stat_statements_reset()`)
	before := map[string]float64{}
	// since is the share of a core, in per cent, that processes used since the last call. A session that has ended meanwhile was not used.
	since := func(processes ...string) (share float64) {
		for _, pid := range processes {
			now := processorTime(b, pid)
			share, before[pid] = share+100*(now-before[pid])/window, now
		}
		return share
	}
	for i, a := range arms {
		since(append(strings.Fields(a.admin.Text(b, ownSessions)), fmt.Sprint(pids[i]))...)
	}
	last(window * time.Second)
	var all [3][5]samples // the SDK, Kesita and their difference; the columns of the table
	for i, a := range arms {
		sessions := strings.Fields(a.admin.Text(b, ownSessions))
		worker, server := since(fmt.Sprint(pids[i])), since(sessions...)
		calls := number(b, a.admin, `select sum(calls) from pg_stat_statements s join pg_database d on d.oid = s.dbid where datname = current_database()`)
		for j, v := range []float64{calls / window, float64(len(sessions)), worker + server, worker, server} {
			if all[i%2][j] = append(all[i%2][j], v); i%2 == 1 {
				all[2][j] = append(all[2][j], v-all[0][j][i/2])
			}
		}
	}
	var rows []string
	for i, name := range []string{"the SDK alone", "Kesita", "the difference within a pair"} {
		rows = append(rows, fmt.Sprintf("%s | %s | %.1f | %s | %.2f | %.2f", name, all[i][0], all[i][1].median(), all[i][2], all[i][3].median(), all[i][4].median()))
	}
	publish(b, "idle", "idle worker | statements a second | connections | % of a core | in the worker | in its sessions", rows...)
	publish(b, "statements", "Kesita's statements | a second | microseconds of execution", strings.Split(arms[1].admin.Text(b, idleProfile, window), "\n")...)
}

const idleProfile = `select string_agg(format('%s | %s | %s', name, round(calls / $1::integer, 1), round(1000 * ms / calls)), E'\n' order by calls desc, name)
	from (select case when query !~ '^-- name:' then 'of the SDK; begin, commit' when calls < 3 then 'once a minute'
	else substring(query from '^-- name: (\w+)') end as name, sum(calls) as calls, sum(total_exec_time) as ms
	from pg_stat_statements s join pg_database d on d.oid = s.dbid where datname = current_database() group by 1) named`

// processorTime is in seconds, as Linux tells it.
func processorTime(b testing.TB, pids string) (sum float64) {
	for pid := range strings.FieldsSeq(pids) {
		threads, err := filepath.Glob("/proc/" + pid + "/task/*/schedstat")
		require.NoError(b, err)
		for _, thread := range threads {
			var nanoseconds float64
			_, err := fmt.Sscan(read(b, thread), &nanoseconds)
			require.NoError(b, err)
			sum += nanoseconds / 1e9
		}
	}
	return sum
}

func BenchmarkHistory(b *testing.B) {
	server := newServer(b)
	var journals []*journal.Journal
	for _, finished := range []int{0, 1_000_000} {
		d := fixture.NewOn(b, server)
		d.Exec(b, d.OwnerURL, `insert into dbos.workflow_status (workflow_uuid, status, queue_name, application_name, application_version)
			select lpad(n::text, 7), 'SUCCESS', 'orders', $2, $3 from generate_series(1, $1::integer) n`, finished, fixture.Application, fixture.Version)
		d.Exec(b, d.OwnerURL, `insert into workflow_coordination.executor (executor_id, application_name, application_version, state, worker_login, lease_ms, transaction_ms, heartbeat_at, expires_at)
			select gen_random_uuid(), $2, $3, 'revoked', 'w', 75000, 20000, now(), now() from generate_series(1, $1::integer)`, finished/10, fixture.Application, fixture.Version)
		d.Exec(b, d.AdminURL, `vacuum analyze`)
		journals = append(journals, openJournal(b, d, d.Executor(b, time.Hour.Milliseconds())))
	}
	times := interleave(16, 2, func(i int) float64 {
		began := time.Now()
		for range 100 {
			_, err := journals[i].Candidates(b.Context(), 100)
			require.NoError(b, err)
			_, err = journals[i].Observe(b.Context(), []string{"orders"}, nil)
			require.NoError(b, err)
		}
		return time.Since(began).Seconds() * 10
	})
	publish(b, "history", "scan and monitor | slowdown with a million finished workflows and 100,000 ended leases", fmt.Sprintf("%.2f ms | %s", times[0].median(), times[1].over(times[0])))
}

func openJournal(b *testing.B, d *fixture.Database, executor uuid.UUID) *journal.Journal {
	config, err := lease.Identity{ExecutorID: executor, Timing: timing.Production()}.PoolConfig(d.WorkerURL, 1)
	require.NoError(b, err)
	pool, err := pgxpool.NewWithConfig(b.Context(), config)
	require.NoError(b, err)
	b.Cleanup(pool.Close)
	return journal.Open(pool, executor)
}
