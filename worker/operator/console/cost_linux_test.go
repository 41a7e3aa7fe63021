package console_test

import (
	"net/http"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/prometheus/procfs"
	"github.com/stretchr/testify/require"
)

// Each request for the first page makes a reading of its own, which in production one in five seconds does. The figure is the processor
// time of the console and its sessions together: a request uses them in turn, so that is how long it takes when nothing else runs.
func BenchmarkPagesBesideAMillionFinishedWorkflows(b *testing.B) {
	s := withHistory(b, 1_000_000)
	for _, path := range measuredPages { // the console opens its sessions
		s.Get(b, path)
	}
	rows, _ := s.owner.Query(b.Context(), `select pid from pg_stat_activity where datname = current_database() and application_name = 'kesita-console'`)
	sessions, err := pgx.CollectRows(rows, pgx.RowTo[int])
	require.NoError(b, err)
	require.Len(b, sessions, 2)
	for _, path := range measuredPages {
		var used, passed []time.Duration
		for range 21 {
			before, began := processorTime(b, sessions), time.Now()
			page := s.Get(b, path)
			passed, used = append(passed, time.Since(began)), append(used, processorTime(b, sessions)-before)
			require.Equal(b, http.StatusOK, page.Status)
			require.Regexp(b, measuredHeadlines, page.Text("h1"))
		}
		b.Logf("%s: processor time %v at least, median %v; by the clock, median %v", path, slices.Min(used).Round(shown), median(used), median(passed))
	}
}

const shown = 100 * time.Microsecond

// processorTime is what this process and some others have used so far.
func processorTime(b *testing.B, others []int) time.Duration {
	var own syscall.Rusage
	require.NoError(b, syscall.Getrusage(syscall.RUSAGE_SELF, &own))
	used := time.Duration(own.Utime.Nano() + own.Stime.Nano())
	for _, pid := range others {
		process, err := procfs.NewProc(pid)
		require.NoError(b, err)
		stat, err := process.Schedstat()
		require.NoError(b, err)
		require.Positive(b, stat.RunningNanoseconds)
		used += time.Duration(stat.RunningNanoseconds)
	}
	return used
}

func median(times []time.Duration) time.Duration {
	slices.Sort(times)
	return times[len(times)/2].Round(shown)
}
