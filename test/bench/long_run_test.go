//go:build nightly

package bench_test

import (
	"flag"
	"fmt"
	"testing"
	"time"

	"github.com/prometheus/procfs"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/harness/fixture"
)

var (
	workflows = flag.Int("workflows", fullSize, "how many workflows the long run has")
	killEvery = flag.Duration("kill", 3*time.Minute, "how often the long run kills a worker")
)

const (
	fullSize        = 1_000_000
	longConcurrency = 40
	longRetention   = time.Minute
	// settling is how long the database takes to reach its size: the retention, a round of deletion and a vacuum.
	settling = 3 * longRetention
)

// longRun is a site whose queue is kept filled.
type longRun struct {
	*site
	submitted, finished, kills int
	killed                     time.Time
}

// tenth is a part of the long run. The sizes are in MiB, with one sample a second.
type tenth struct {
	took            time.Duration
	rate            float64
	memory, storage samples
}

// BenchmarkLongRun looks for anything that grows with the number of workflows that have run. Only the second worker
// is killed, so that the first would show a leak.
func BenchmarkLongRun(b *testing.B) {
	require.GreaterOrEqual(b, *workflows, 1000, "the long run needs at least 1000 workflows")
	own := kesita(b)
	own.environ = []string{"KEEP_FINISHED=" + longRetention.String()}
	options := settings(b)
	options.Settings["autovacuum"], options.Settings["checkpoint_timeout"], options.Settings["max_wal_size"] = "on", "5min", "1GB" // the defaults
	run := longRun{site: open(b, start(b, options), own), killed: time.Now()}
	run.hire(b, 2, longConcurrency)
	defer run.dismiss()

	var tenths [10]tenth
	var rows []string
	for i := range tenths {
		t := run.until(b, (i+1)**workflows/len(tenths))
		tenths[i] = t
		rows = append(rows, fmt.Sprintf("%d | %d | %.0f | %.0f | %.0f", run.finished, run.kills, t.rate, t.memory.median(), t.storage.median()))
		fmt.Println(rows[i], "|", run.admin.Text(b, `select string_agg(relname || ' ' || pg_size_pretty(size), ', ')
			from (select relname, pg_total_relation_size(relid) as size from pg_stat_user_tables order by 2 desc limit 6) largest`))
	}
	if *workflows < fullSize && tenths[0].took+tenths[1].took < settling {
		fmt.Println("All workflows have succeeded. The run was too short to judge growth, or to be published.")
		return
	}
	publish(b, "long", "workflows so far | kills so far | workflows a second | memory of both workers, MiB | database, MiB", rows...)
	second, final := tenths[1], tenths[9]
	assert.InEpsilon(b, second.rate, final.rate, 0.2, "the rate")
	assert.InEpsilon(b, second.memory.median(), final.memory.median(), 0.2, "the workers' memory")
	assert.InEpsilon(b, second.storage.median(), final.storage.median(), 0.2, "the database's size")
}

// until goes on until this many workflows have finished in all.
func (r *longRun) until(b *testing.B, goal int) (t tenth) {
	const mebibyte = 1 << 20
	began, progressed, before := time.Now(), time.Now(), r.finished
	for r.finished < goal || len(t.memory) == 0 {
		r.refill(b)
		last(time.Second)
		if finished := r.countFinished(b); finished > r.finished {
			r.finished, progressed = finished, time.Now()
		}
		require.Less(b, time.Since(progressed), 3*time.Minute, "no workflow finishes")
		t.memory = append(t.memory, r.memory(b)/mebibyte)
		t.storage = append(t.storage, number(b, r.admin, `select pg_database_size(current_database())`)/mebibyte)
		if time.Since(r.killed) > *killEvery {
			r.workers[1].Kill()
			r.workers, r.killed, r.kills = r.workers[:1], time.Now(), r.kills+1
			r.hire(b, 1, longConcurrency)
		}
	}
	t.took = time.Since(began)
	t.rate = float64(r.finished-before) / t.took.Seconds()
	return t
}

// refill keeps a backlog of a few seconds, and deletes the rows of the steps, which no retention covers.
func (r *longRun) refill(b *testing.B) {
	upTo := min(*workflows, r.finished+min(5000, *workflows/10))
	require.Equal(b, fmt.Sprint(upTo-r.submitted), r.admin.Text(b, `select count(*) from generate_series($3::integer, $4) n
		where workflow_coordination.submit_workflow($1, $2, 'orders', 'job', md5(n::text), json_build_object('ID', md5(n::text)), '{}')`,
		fixture.Application, fixture.Version, r.submitted+1, upTo))
	r.submitted = upTo
	r.admin.Exec(b, `delete from shop.orders`)
}

func (r *longRun) countFinished(b *testing.B) int {
	const count = `select count(*) from dbos.workflow_status where `
	unfinished := number(b, r.admin, count+`queue_name = 'orders' and status in ('ENQUEUED', 'PENDING') or status = 'DELAYED'`)
	require.Zero(b, number(b, r.admin, count+`status in ('ERROR', 'CANCELLED', 'MAX_RECOVERY_ATTEMPTS_EXCEEDED')`), "failed workflows")
	return r.submitted - int(unfinished)
}

// memory is the resident size of the workers, in bytes.
func (r *longRun) memory(b *testing.B) (sum float64) {
	for _, worker := range r.workers {
		require.True(b, worker.Running(), "a worker has ended by itself")
		process, err := procfs.NewProc(worker.PID())
		require.NoError(b, err)
		stat, err := process.Stat()
		require.NoError(b, err)
		sum += float64(stat.ResidentMemory())
	}
	return sum
}
