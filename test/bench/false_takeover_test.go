//go:build integration

package bench_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"runtime"
	"slices"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination/timing"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/postgres"
)

// disturbance hits the connections of one healthy worker.
type disturbance struct {
	name string
	hit  func(c crew, network *harness.Proxy)
}

func disturbances() []disturbance {
	cut := func(d time.Duration) func(crew, *harness.Proxy) {
		return func(_ crew, network *harness.Proxy) { network.Cut(); last(d); network.Heal() }
	}
	return []disturbance{
		{"its connections are reset", cut(0)},
		{"reset, on a starved machine", func(_ crew, network *harness.Proxy) {
			for range runtime.NumCPU() {
				go starve(time.Now().Add(2 * time.Second))
			}
			network.Reset()
		}},
		{"reset, and new ones refused for 0.5 s", cut(time.Second / 2)},
		{"reset, and new ones refused for 1 s", cut(time.Second)},
		{"reset, and no free slot for 2 s", func(c crew, network *harness.Proxy) {
			c.d.Exec(c.t, c.d.AdminURL, `alter database `+c.d.Name+` connection limit 1`)
			network.Reset()
			last(2 * time.Second)
			c.d.Exec(c.t, c.d.AdminURL, `alter database `+c.d.Name+` connection limit -1`)
		}},
	}
}

func starve(until time.Time) {
	for time.Now().Before(until) {
		runtime.Gosched()
	}
}

const takenEarly = `select count(vanished) from workflow_coordination.executor`

// disturb returns for how many seconds the worker had no session, and 1 if it was taken over.
func (c crew) disturb(hit func(crew, *harness.Proxy)) (away, taken float64) {
	network, through := harness.Between(c.t, c.d.WorkerURL)
	executor, before := c.hire(through), number(c.t, c.o, takenEarly)
	last(rand.N(timing.Look))
	began := time.Now()
	hit(c, network)
	const back = `select extract(epoch from min(backend_start) - $2::timestamptz) from pg_stat_activity where application_name = 'kesita:' || $1 and backend_start > $2`
	harness.Await(c.t, "it is back, or has ended", func() bool {
		if away = number(c.t, c.o, `coalesce((`+back+`), 0)`, executor, began); away == 0 && !c.workers[executor].Running() {
			away = time.Since(began).Seconds()
		}
		return away > 0
	})
	last(timing.Look)
	taken = number(c.t, c.o, takenEarly) - before
	c.d.Expire(c.t, uuid.MustParse(executor))
	c.workers[executor].End()
	delete(c.workers, executor)
	return away, taken
}

func BenchmarkFalseTakeovers(b *testing.B) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(10 * runtime.NumCPU())) // threads, with which to starve the machine
	server, kinds := newServer(b), disturbances()
	all := sideBySide(b, server, func(c crew, _ int) []samples {
		defer c.workers[c.hire(c.d.WorkerURL)].End()
		found := make([]samples, len(kinds)+1)
		for i, kind := range kinds {
			for range 2 {
				away, taken := c.disturb(kind.hit)
				found[i], found[len(kinds)] = append(found[i], taken), append(found[len(kinds)], away)
			}
		}
		return found
	})
	var rows []string
	for i, kind := range kinds {
		rows = append(rows, fmt.Sprintf("%s | %d | %d", kind.name, len(all[i]), all[i].above(0)))
	}
	publish(b, "false", "what happens to a healthy worker | times | taken over", append(rows, loseServer(b, server)...)...)
	waits, wrong, away := samples{0.25, 0.5, 1, 1.5, 2, 3}, line{name: "false takeovers at most"}, all[len(kinds)]
	for _, wait := range waits {
		wrong.y = append(wrong.y, float64(away.above(wait)))
	}
	plot(b, "takeover", fmt.Sprintf("Of %d disturbances, by the seconds that a peer waits before it takes over", len(away)), waits, wrong)
}

func (s samples) above(limit float64) int {
	return len(slices.DeleteFunc(slices.Clone(s), func(v float64) bool { return v <= limit }))
}

// loseServer restarts the server under four workers, and then fails over.
func loseServer(b *testing.B, server *postgres.Server) (rows []string) {
	const workers, restarts = 4, 3
	c := newCrew(b, server)
	network, through := harness.Between(b, c.d.WorkerURL)
	for range workers {
		c.hire(through)
	}
	for range restarts {
		require.NoError(b, server.Restart(b.Context()))
		last(3 * timing.Vanished)
	}
	before := number(b, harness.Watch(b, c.d), takenEarly)
	standby, err := server.Standby(b.Context(), "next", settings(b))
	require.NoError(b, err)
	defer func() { require.NoError(b, standby.Close(context.Background())) }()
	network.Cut()
	require.NoError(b, standby.Promote(b.Context()))
	network.Lead(fmt.Sprint("127.0.0.1:", standby.Port()))
	network.Heal()
	last(3 * timing.Vanished)
	c.d.Follow(standby)
	return []string{
		fmt.Sprintf("the server restarts | %d | %.0f", workers*restarts, before),
		fmt.Sprintf("a standby is promoted | %d | %.0f", workers, number(b, harness.Watch(b, c.d), takenEarly)-before),
	}
}
