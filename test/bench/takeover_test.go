//go:build integration

package bench_test

import (
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination/timing"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
	"github.com/kesita/platform/test/harness/postgres"
)

// crew is the workers of one database, in production's timing.
type crew struct {
	t       testing.TB
	d       *fixture.Database
	o       *harness.Observer
	workers map[string]*harness.Worker
	// networks lead from each worker to the database, unless it was hired with a URL of its own.
	networks map[string]*harness.Proxy
	// environ is added to that of each worker.
	environ []string
}

func newCrew(t testing.TB, server *postgres.Server) crew {
	d := fixture.NewOn(t, server)
	c := crew{t: t, d: d, o: harness.Watch(t, d), workers: map[string]*harness.Worker{}, networks: map[string]*harness.Proxy{}}
	c.o.Exec(t, `alter table shop.orders add at timestamptz;
		create function shop.stamp() returns trigger language plpgsql as 'begin new.at := clock_timestamp(); return new; end';
		create trigger stamp before update on shop.orders for each row execute function shop.stamp()`)
	return c
}

// hire returns when the new worker has looked at its peers, and they at it.
func (c crew) hire(url string) (executor string) {
	w := harness.Start(c.t, append(harness.Environment(c.d, "TIMING=production", "EARLY_TAKEOVER=true", "DATABASE_URL="+url), c.environ...))
	executor = w.AwaitLine(c.t, "executor_startup", "started").ExecutorID
	c.workers[executor] = w
	c.o.Await(c.t, "0", `select phase % 2 from workflow_coordination.executor where executor_id::text = $1`, executor)
	c.o.Await(c.t, fmt.Sprint(len(c.workers)), `select count(*) from pg_stat_activity s, workflow_coordination.executor e where e.executor_id::text = $1
		and s.datname = current_database() and s.query like '%hear_peers%' and s.application_name like 'kesita:%' and s.query_start > e.registered_at`, executor)
	return executor
}

// dismiss ends a worker and its sessions.
func (c crew) dismiss(executor string) {
	c.workers[executor].End()
	if network := c.networks[executor]; network != nil {
		network.Cut()
		network.Heal()
	}
	delete(c.workers, executor)
}

// loss ends a worker, and returns the moment from which the takeover counts.
type loss func(c crew, executor string) time.Time

func kill(c crew, executor string) time.Time {
	defer c.workers[executor].Kill(c.t)
	return time.Now()
}

func stop(c crew, executor string) time.Time {
	c.workers[executor].MustStopCleanly(c.t)
	return time.UnixMilli(int64(number(c.t, c.o, `select extract(epoch from released_at) * 1000 from workflow_coordination.executor where executor_id::text = $1`, executor)))
}

func freeze(c crew, executor string) time.Time {
	defer c.workers[executor].Pause(c.t)
	return time.Now()
}

// freezeInTransaction leaves a transaction open that the server would never end. It holds the lease and the row that the step writes.
func freezeInTransaction(c crew, executor string) time.Time {
	_, err := c.d.As(c.t, uuid.MustParse(executor)).Exec(c.t.Context(),
		`set idle_in_transaction_session_timeout = 0; begin; update shop.orders set writer = writer where writer = '`+executor+`'`)
	require.NoError(c.t, err)
	return freeze(c, executor)
}

// loseHost takes the network from the worker and from one more.
func loseHost(c crew, executor string) time.Time {
	for other := range c.workers {
		if other != executor {
			c.networks[other].Silence()
			c.workers[other].End()
			delete(c.workers, other)
			break
		}
	}
	c.networks[executor].Silence()
	return time.Now()
}

// expire leaves out the minute in which nothing happens: the lease ends in a second or two, and transactions that were open have timed out.
func expire(c crew, executor string) time.Time {
	c.workers[executor].Pause(c.t)
	last(100 * time.Millisecond)
	c.o.Exec(c.t, `select pg_terminate_backend(pid) from pg_stat_activity where application_name = 'kesita:' || $1 and xact_start is not null`, executor)
	end := time.Now().Add(time.Second + rand.N(time.Second))
	c.o.Exec(c.t, `update workflow_coordination.executor set expires_at = $2 where executor_id::text = $1`, executor, end)
	return end
}

// lose returns the seconds until the step that the lost worker was in runs on one of its peers.
func (c crew) lose(peers int, how loss) float64 {
	for len(c.workers) <= peers {
		network, through := harness.Between(c.t, c.d.WorkerURL)
		c.networks[c.hire(through)] = network
	}
	id := uuid.NewString()
	step := "run/" + id + "/ship"
	harness.Submit(c.t, c.d, "orders", "shop.order", id)
	c.o.AwaitOrder(c.t, step)
	last(rand.N(time.Second)) // at any moment between two polls
	holder := c.o.Holder(c.t, id)
	lost := how(c, holder)
	c.o.Await(c.t, "2", `select amount from shop.orders where id = $1`, step)
	c.dismiss(holder)
	c.o.Open(c.t, id)
	return number(c.t, c.o, `select extract(epoch from at - $2::timestamptz) from shop.orders where id = $1`, step, lost)
}

func TestTheWorkOfAKilledWorkerDoesNotWaitForItsLease(t *testing.T) {
	production := timing.Production()
	require.Less(t, newCrew(t, newServer(t)).lose(1, kill), (production.Lease - production.Renew).Seconds(), "the earliest end of its lease")
}

// sideBySide calls one for each of eight crews, and returns all that they measured.
func sideBySide(b *testing.B, server *postgres.Server, one func(c crew, number int) []samples) []samples {
	var running sync.WaitGroup
	each := make([][]samples, 8)
	for i := range each {
		c := newCrew(b, server)
		running.Go(func() { each[i] = one(c, i+1) })
	}
	running.Wait()
	require.False(b, b.Failed())
	all := each[0]
	for _, more := range each[1:] {
		for i := range all {
			all[i] = append(all[i], more[i]...)
		}
	}
	return all
}

func BenchmarkTakeover(b *testing.B) {
	kinds := []struct {
		name  string
		how   loss
		times int
		// silence is the workers' KESITA_SILENCE_TIME.
		silence string
	}{
		{"SIGKILL", kill, 10, ""},
		{"the release after an orderly stop", stop, 2, ""},
		{"the end of a frozen worker's lease", expire, 2, ""},
		{"a freeze", freeze, 1, ""},
		{"a freeze inside a transaction", freezeInTransaction, 1, ""},
		{"the loss of a host with two workers", loseHost, 1, ""},
		{"a freeze, with `KESITA_SILENCE_TIME=4s`", freeze, 2, "4s"},
	}
	all := sideBySide(b, newServer(b), func(c crew, number int) []samples {
		peers := 2 + number%2
		seconds := make([]samples, len(kinds))
		for i, kind := range kinds {
			if kind.silence != "" {
				for executor := range c.workers {
					c.workers[executor].MustStopCleanly(b)
					c.dismiss(executor)
				}
				c.environ = []string{"KESITA_SILENCE_TIME=" + kind.silence}
			}
			for range kind.times {
				seconds[i] = append(seconds[i], c.lose(peers, kind.how))
			}
			fmt.Printf("%s, %d peers: %s s\n", kind.name, peers, seconds[i])
		}
		return seconds
	})
	var rows []string
	for i, kind := range kinds {
		rows = append(rows, fmt.Sprintf("%s | %d | %s | %.2f", kind.name, len(all[i]), all[i], all[i].at(0.99)))
	}
	publish(b, "takeover", "seconds to the resumed step, from | times | median | p99", rows...)
}
