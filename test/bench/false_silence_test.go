//go:build integration

package bench_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination/timing"
	"github.com/kesita/platform/test/harness"
)

// hush keeps a healthy worker from the database for a while, and leaves its sessions open.
type hush struct {
	name   string
	length time.Duration
	// begin returns the function that ends the disturbance.
	begin func(c crew, w *harness.Worker, network *harness.Proxy) (end func())
	// hitsAll is set if the peer's polls go unanswered too, so that it counts no silence.
	hitsAll bool
}

func hushes() []hush {
	pause := func(c crew, w *harness.Worker, _ *harness.Proxy) func() {
		w.Pause(c.t)
		return func() { w.Resume(c.t) }
	}
	return []hush{
		{name: "it is paused for 4 s", length: 4 * time.Second, begin: pause},
		{name: "it is paused for 10 s", length: 10 * time.Second, begin: pause},
		{name: "it is paused for 14 s", length: 14 * time.Second, begin: pause},
		{name: "its packets are held back for 10 s", length: 10 * time.Second, begin: func(_ crew, _ *harness.Worker, network *harness.Proxy) func() {
			network.Silence()
			return network.Heal
		}},
		{name: "its open connections stop working", length: 8 * time.Second, begin: func(_ crew, _ *harness.Worker, network *harness.Proxy) func() {
			network.Forget()
			return func() {}
		}},
		{name: "a lock stalls every worker for 15 s", length: 15 * time.Second, hitsAll: true, begin: func(c crew, _ *harness.Worker, _ *harness.Proxy) func() {
			lock := c.d.Connect(c.t, c.d.AdminURL)
			_, err := lock.Exec(c.t.Context(), `begin; lock table workflow_coordination.executor`)
			require.NoError(c.t, err)
			return func() { _ = lock.Close(c.t.Context()) }
		}},
	}
}

// occupy submits workflows until the executor has claimed one. That one waits in a step until finish is called.
func (c crew) occupy(executor string) (finish func()) {
	for {
		id := uuid.NewString()
		harness.Submit(c.t, c.d, "orders", "shop.order", id)
		c.o.AwaitOrder(c.t, "run/"+id+"/ship")
		finish = func() {
			c.o.Open(c.t, id)
			c.o.AwaitStatus(c.t, "SUCCESS", id)
		}
		if c.o.Holder(c.t, id) == executor {
			return finish
		}
		finish()
	}
}

// hush returns for how many seconds the worker was silent at most, and 1 if it was taken over.
func (c crew) hush(h hush) (silent, taken float64) {
	const quiet = `coalesce((select extract(epoch from clock_timestamp() - max(query_start)) from pg_stat_activity where application_name = 'kesita:' || $1), 0)`
	network, through := harness.Between(c.t, c.d.WorkerURL)
	executor, before := c.hire(through), number(c.t, c.o, takenEarly)
	c.networks[executor] = network
	defer c.occupy(executor)() // a silent worker without work is never taken over early
	last(rand.N(timing.Look))
	end := h.begin(c, c.workers[executor], network)
	for began := time.Now(); time.Since(began) < h.length; last(min(timing.Look/5, h.length-time.Since(began))) {
		silent = max(silent, number(c.t, c.o, quiet, executor))
	}
	end()
	last(5 * timing.Look)
	if taken = number(c.t, c.o, takenEarly) - before; taken > 0 {
		silent = max(silent, h.length.Seconds()) // the takeover has ended its sessions
	}
	c.d.Expire(c.t, uuid.MustParse(executor))
	c.dismiss(executor)
	return silent, taken
}

func BenchmarkFalseSilences(b *testing.B) {
	kinds := hushes()
	all := sideBySide(b, newServer(b), func(c crew, _ int) []samples {
		defer c.workers[c.hire(c.d.WorkerURL)].End()
		found := make([]samples, len(kinds)+1)
		for i, kind := range kinds {
			silent, taken := c.hush(kind)
			if kind.hitsAll {
				silent = 0
			}
			found[i], found[len(kinds)] = samples{taken}, append(found[len(kinds)], silent)
		}
		return found
	})
	require.Positive(b, slices.Max(slices.Concat(all[:len(kinds)]...)), "even the longest pause caused no takeover, so the table shows nothing")
	var rows []string
	for i, kind := range kinds {
		rows = append(rows, fmt.Sprintf("%s | %d | %d", kind.name, len(all[i]), all[i].above(0)))
	}
	publish(b, "silences", "what keeps a healthy worker silent | times | taken over", rows...)
	settings, wrong, silent := samples{3, 5, 8, 12, 20}, line{name: "false takeovers at most"}, all[len(kinds)]
	for _, setting := range settings {
		wrong.y = append(wrong.y, float64(silent.above(setting)))
	}
	plot(b, "silence", fmt.Sprintf("Of %d disturbances, by the seconds of KESITA_SILENCE_TIME", len(silent)), settings, wrong)
}
