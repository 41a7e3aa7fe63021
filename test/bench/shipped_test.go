//go:build integration

package bench_test

import (
	"fmt"
	"regexp"
	"runtime"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination/journal"
)

func kesita(t testing.TB) arm { return arm{name: "Kesita", kind: "steps", program: build(t, "arms")} }

func bare(program string) arm {
	return arm{name: "plain DBOS " + journal.SDKVersion(), kind: "bare", program: program}
}

// rivers returns River with its defaults, and tuned.
func rivers(t testing.TB) (defaults, tuned arm) {
	name, program := "River "+required(t, "river", "riverqueue/river"), build(t, "river")
	return arm{name: name, kind: "defaults", program: program}, arm{name: name + ", tuned", kind: "tuned", program: program}
}

// required is the version of a dependency of the module in a folder.
func required(t testing.TB, folder, module string) string {
	return regexp.MustCompile(module + ` v(\S+)`).FindStringSubmatch(read(t, folder+"/go.mod"))[1]
}

// The programs of the benchmarks do their work. No speed is judged here.
func TestTheArmsFinishEachKindOfWorkflow(t *testing.T) {
	own, server := kesita(t), inMemory(t)
	for _, a := range []arm{own, bare(own.program)} {
		s := open(t, server, a)
		s.command(t, "fill", "2")
		s.hire(t, 1, 4)
		for _, workflow := range []string{"job", "children", "rally"} {
			require.Positive(t, s.inTurn(t, workflow, 2, 0, 1).inside[0], workflow)
		}
		s.admin.Await(t, "15", `select count(*) from shop.orders`) // three jobs of three rows, two parents of two, and two children of one
		s.dismiss()
	}
	for _, a := range []arm{{feed: "polled", delay: time.Millisecond}, {feed: "direct", adopted: true}} {
		a.kind, a.program = "plain", own.program
		s := open(t, server, a)
		s.command(t, "fill", "2")
		s.hire(t, 1, 1)
		s.admin.Await(t, "true", `select count(*) >= 2 from shop.orders where id like '%/3' and starts_with(id, 'backlog') = $1`, a.feed == "polled")
		s.dismiss()
	}
}

// The arms mostly wait, so they run side by side.
func BenchmarkLatency(b *testing.B) {
	server, own := newServer(b), kesita(b)
	river, tuned := rivers(b)
	arms := []arm{own, bare(own.program), river, tuned}
	if address := startTemporal(b); address != "" {
		arms = append(arms, arm{
			name: "Temporal's development server, SDK " + required(b, "temporal", "temporal.io/sdk"), program: build(b, "temporal"), environ: []string{"TEMPORAL_ADDRESS=" + address},
		})
	}
	sites, measured := make([]*site, len(arms)), make([]timings, len(arms))
	for i, a := range arms {
		sites[i] = open(b, server, a)
		sites[i].command(b, "fill", "0")
		sites[i].hire(b, 2, 4)
	}
	var all sync.WaitGroup
	for i, s := range sites {
		all.Go(func() { measured[i] = s.inTurn(b, "job", 0, 10, 40) })
	}
	all.Wait()
	require.False(b, b.Failed())
	var rows []string
	for i, m := range measured {
		rows = append(rows, fmt.Sprintf("%s | %.1f | %.1f | %.1f | %.1f", arms[i].name, m.start.median(), m.start.at(0.95), m.result.median(), m.result.at(0.95)))
	}
	publish(b, "machine", "measured | machine | Go | PostgreSQL | its settings", fmt.Sprintf("%s | %d cores, %s/%s | %s | %s | %s", time.Now().Format(time.DateOnly),
		runtime.NumCPU(), runtime.GOOS, runtime.GOARCH, runtime.Version(), sites[0].admin.Text(b, `show server_version`), sites[0].admin.Text(b,
			`select string_agg(s || ' ' || current_setting(s), ', ') from unnest('{fsync,synchronous_commit,full_page_writes,shared_buffers}'::text[]) s`)))
	publish(b, "latency", "milliseconds from the submission | to the first step, median | p95 | to the result, median | p95", rows...)
}

func BenchmarkWaits(b *testing.B) {
	server, own := newServer(b), kesita(b)
	var rows []string
	for _, a := range []arm{own, bare(own.program)} {
		s := open(b, server, a)
		s.command(b, "fill", "0")
		s.hire(b, 2, 4)
		rows = append(rows, fmt.Sprintf("%s | %.0f | %.0f", a.name, s.inTurn(b, "children", 10, 2, 7).inside.median(), s.inTurn(b, "rally", 10, 2, 7).inside.median()))
		s.dismiss()
	}
	publish(b, "waits", "milliseconds, median | ten children, one after another | ten message round trips", rows...)
}

// backlogFor is more than the arm finishes during a measurement, on a machine twice as fast as that of the published figures.
func backlogFor(a arm, concurrency int) int {
	switch {
	case a.feed == "direct":
		return 0
	case a.kind == "tuned":
		return min(3000*concurrency, 30_000)
	case a.isKesita():
		return min(1200*concurrency, 8000)
	case a.feed == "polled":
		return 150 * concurrency
	}
	return 120 * concurrency
}

func BenchmarkThroughput(b *testing.B) {
	server, own := newServer(b), kesita(b)
	river, tuned := rivers(b)
	arms := []arm{own, {name: "Kesita, with RunTransaction", kind: "transactions", program: own.program}, tuned, bare(own.program), river}
	const reference, heldByATimer, rounds = 2, 3, 3 // from the fourth arm on, a timer sets the rate, and one round is enough
	rows, connections := make([]string, len(arms)), make([]string, len(arms))
	for _, concurrency := range []int{4, 40} {
		opened := make([]samples, len(arms))
		measure := func(i int) float64 {
			measured := open(b, server, arms[i]).drain(b, backlogFor(arms[i], concurrency), 2, concurrency)
			opened[i] = append(opened[i], measured.connections)
			return measured.warm
		}
		rates := interleave(rounds, heldByATimer, measure)
		for i := range arms {
			if i >= heldByATimer {
				rates = append(rates, slices.Repeat(samples{measure(i)}, rounds))
			}
			rows[i] += fmt.Sprintf(" | %.0f | %.2f", rates[i].median(), rates[i].over(rates[reference]).median())
			connections[i] += fmt.Sprintf(" | %.0f", opened[i].median())
		}
	}
	for i, a := range arms {
		rows[i], connections[i] = a.name+rows[i], a.name+connections[i]
	}
	publish(b, "throughput", "workflows a second | concurrency 4 | of tuned River | concurrency 40 | of tuned River", rows...)
	publish(b, "connections", "connections of a busy worker | concurrency 4 | concurrency 40", connections[:heldByATimer]...)
}

// distance is the delay of a database on another host.
const distance = time.Millisecond

// The delay sets much of these rates, so one round is enough.
func BenchmarkDistance(b *testing.B) {
	server := newServer(b)
	_, tuned := rivers(b)
	own := kesita(b)
	own.delay, tuned.delay = distance, distance
	ownRow, tunedRow := own.name, tuned.name
	for _, concurrency := range []int{4, 40} {
		measure := func(a arm) float64 {
			return open(b, server, a).drain(b, backlogFor(a, concurrency), 2, concurrency).warm
		}
		rate, reference := measure(own), measure(tuned)
		ownRow += fmt.Sprintf(" | %.0f | %.2f", rate, rate/reference)
		tunedRow += fmt.Sprintf(" | %.0f | 1.00", reference)
	}
	publish(b, "distance", "workflows a second, 1 ms away | concurrency 4 | of tuned River | concurrency 40 | of tuned River", ownRow, tunedRow)
}

func BenchmarkPlain(b *testing.B) {
	server, program := newServer(b), build(b, "arms")
	var rows []string
	for _, c := range []struct {
		arm    // the one that uses NewContext
		rounds int
	}{
		{arm{name: "`RunWorkflow`", feed: "direct", adopted: true}, 5},
		{arm{name: "`RunWorkflow`, 1 ms away", feed: "direct", adopted: true, delay: distance}, 1},
		{arm{name: "a queue that is polled every 5 ms", feed: "polled", adopted: true}, 3},
		{arm{name: "`RunWorkflow`, in a database of `migrate`", feed: "direct"}, 3},
	} {
		fenced, unfenced := c.arm, bare(program)
		fenced.kind, fenced.program = "plain", program
		unfenced.feed, unfenced.delay = c.feed, c.delay
		var connections, inServer, inWorker [2]samples
		rates := interleave(c.rounds, 2, func(i int) float64 {
			a := []arm{unfenced, fenced}[i]
			measured := open(b, server, a).drain(b, backlogFor(a, 40), 2, 40)
			connections[i] = append(connections[i], measured.connections)
			inServer[i], inWorker[i] = append(inServer[i], measured.server), append(inWorker[i], measured.worker)
			return measured.warm
		})
		rows = append(rows, fmt.Sprintf("%s | %d | %.0f | %.0f | %.2f | %.2f | %.2f | %+.0f", c.name, c.rounds,
			rates[0].median(), rates[1].median(), rates[1].over(rates[0]).median(), inServer[1].over(inServer[0]).median(),
			inWorker[1].over(inWorker[0]).median(), connections[1].median()-connections[0].median()))
	}
	publish(b, "plain", "workflows come from | rounds | a second on plain DBOS | with `NewContext` | ratio | "+
		"the server's time for each, times plain DBOS | the worker's | further connections of a worker", rows...)
}

func BenchmarkWorkers(b *testing.B) {
	server, own, counts := newServer(b), kesita(b), []int{1, 2, 4}
	cold := make([]samples, len(counts))
	rates := interleave(2, len(counts), func(i int) float64 {
		measured := open(b, server, own).drain(b, backlogFor(own, 40), counts[i], 40)
		cold[i] = append(cold[i], measured.cold)
		return measured.warm
	})
	var best float64
	for _, r := range rates {
		best = max(best, r.median())
	}
	var rows []string
	for i, r := range rates {
		rows = append(rows, fmt.Sprintf("%d | %.2f | %.2f", counts[i], r.median()/best, cold[i].median()/best))
	}
	publish(b, "workers", "workers, with concurrency 40 in all | throughput, of the best | in the first seconds", rows...)
}
