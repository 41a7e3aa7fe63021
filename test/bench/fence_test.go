//go:build integration

package bench_test

import (
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
	"github.com/kesita/platform/test/harness/postgres"
)

// guardAs returns a function that makes the statement for a changed guard. With two empty texts it is the guard as it is now.
func guardAs(t testing.TB, o *harness.Observer) func(old, changed string) string {
	guard := o.Text(t, `select pg_get_functiondef('workflow_coordination.guard_write()'::regprocedure)`)
	return func(old, changed string) string { return strings.ReplaceAll(guard, old, changed) }
}

// inserted has samples for four arms: unguarded, guarded, and two guards that are unsafe.
type inserted struct {
	// rates are rows a second, costs the microseconds of the server's processors for one row.
	rates, costs []samples
	// renewals are milliseconds beside the guarded arm.
	renewals samples
}

func inserts(t testing.TB, server *postgres.Server, rounds, connections int) inserted {
	d := fixture.NewOn(t, server)
	o, executor := harness.Watch(t, d), d.Executor(t, time.Hour.Milliseconds())
	environ := harness.Environment(d, "TIMING=production", "EARLY_TAKEOVER=true")
	first, second := harness.Start(t, environ), harness.Start(t, environ)
	first.AwaitReady(t)
	second.AwaitReady(t)
	guard := guardAs(t, o)
	const trigger = `; alter table shop.orders %s trigger workflow_lease_guard; truncate shop.orders`
	arms := []string{
		fmt.Sprintf(trigger, "disable"), guard("", "") + fmt.Sprintf(trigger, "enable"),
		guard("for key share", "") + fmt.Sprintf(trigger, "enable"), guard("\nbegin", "\nbegin return null;") + fmt.Sprintf(trigger, "enable"),
	}
	renewer := d.As(t, executor)
	var writers []*pgx.Conn
	for range connections {
		writers = append(writers, d.As(t, executor))
	}
	took, costs := make([]samples, len(arms)), make([]samples, len(arms))
	rates := interleave(rounds, len(arms), func(i int) float64 {
		o.Exec(t, arms[i])
		rate, cost := insert(t, writers, func() {
			began := time.Now()
			require.NoError(t, renewer.QueryRow(t.Context(), `select workflow_coordination.renew_executor($1)`, executor).Scan(new(time.Time)))
			took[i] = append(took[i], time.Since(began).Seconds()*1000)
		})
		costs[i] = append(costs[i], cost)
		return rate
	})
	require.Zero(t, number(t, o, `select count(*) from workflow_coordination.executor where state = 'revoked'`), "a healthy worker was revoked")
	first.MustStopCleanly(t)
	second.MustStopCleanly(t)
	return inserted{rates, costs, took[1]}
}

func BenchmarkInserts(b *testing.B) {
	var rows, profile []string
	for _, c := range []struct {
		name        string
		server      func(testing.TB) *postgres.Server
		connections int
	}{{"16", newServer, 16}, {"48", newServer, 48}, {"16, in memory", inMemory, 16}} {
		m := inserts(b, c.server(b), 8, c.connections)
		bare := m.rates[0]
		rows = append(rows, fmt.Sprintf("%s | %.0f | %s | %s | %s | %.0f ms", c.name, bare.median(),
			m.rates[1].over(bare), m.rates[2].over(bare), m.rates[3].over(bare), m.renewals.at(0.99)))
		row, whole, unlocked, empty := m.costs[0].median(), m.costs[1].median(), m.costs[2].median(), m.costs[3].median()
		profile = append(profile, fmt.Sprintf("%s | %.0f | %.0f | %.0f | %.0f", c.name, row, empty-row, unlocked-empty, whole-unlocked))
	}
	publish(b, "inserts", "connections | unguarded, a second | guarded | guard without its lock | guard that returns at once | renewal, p99", rows...)
	publish(b, "guard", "connections | microseconds for the row | the call of the trigger | the read of the lease | its lock", profile...)
}

// insert returns rows a second and the server's microseconds for one. It calls beside now and then.
func insert(t testing.TB, writers []*pgx.Conn, beside func()) (rate, cost float64) {
	var sessions string
	var rows atomic.Int64
	var over atomic.Bool
	var all sync.WaitGroup
	defer all.Wait()
	defer over.Store(true)
	for _, conn := range writers {
		sessions += fmt.Sprint(" ", conn.PgConn().PID())
		all.Go(func() {
			for fine := true; fine && !over.Load(); {
				_, err := conn.Exec(t.Context(), `insert into shop.orders (id) values ($1)`, fmt.Sprint(rows.Add(1)))
				fine = assert.NoError(t, err)
			}
		})
	}
	last(150 * time.Millisecond) // each session plans anew
	used := processorTime(t, sessions)
	began, before := time.Now(), rows.Load()
	for range 8 {
		last(60 * time.Millisecond)
		beside()
	}
	written := float64(rows.Load() - before)
	return written / time.Since(began).Seconds(), 1e6 * (processorTime(t, sessions) - used) / written
}
