//go:build integration

package failure_test

import (
	"math/rand/v2"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
)

// rounds of drains, each of many workers.
const (
	rounds = 2
	drains = 10
)

// Workers are killed at twenty random moments of their drains, with steps, sleeps and children under
// way. Two that stay finish everything: each effect is there, nothing is cancelled, quarantined or owned by nobody, and
// nothing lost more than the one worker that had it.
//
// In production's timing, because a drain takes what it takes.
func TestAKillAtAnyMomentOfADrainLosesNothing(t *testing.T) {
	wait(t)
	seed := rand.Uint64()
	t.Logf("seed %d", seed)
	random := rand.New(rand.NewPCG(seed, 0)) // it chooses moments
	d := fixture.Copy(t)
	o := harness.Watch(t, d)
	environ := production().environment(d, "QUEUE_CONCURRENCY=200", "BUSINESS_CONNECTIONS=2", "JOURNAL_CONNECTIONS=6", defaultDrain)
	f := &fleet{environ: environ, size: 2}
	f.awaitReady(t)
	drained := harness.Start(t, environ)
	drained.AwaitReady(t)
	began := time.Now()
	drained.MustStopCleanly(t)
	longest := 2 * time.Since(began)
	killed := 0
	for round := range rounds {
		workers := make([]*harness.Worker, drains)
		for i := range workers {
			workers[i] = harness.Start(t, environ)
		}
		for _, w := range workers {
			w.AwaitReady(t)
		}
		fresh := about(string(rune('a'+round))+"-order", drains)
		for _, id := range fresh {
			harness.Submit(t, d, "orders", "shop.order", id)
			harness.Submit(t, d, "orders", "shop.parent", "p"+id)
		}
		for _, id := range fresh[:drains/2] {
			o.Open(t, id)
		}
		killed += killDuringDrain(t, workers, random, longest)
		finish(t, o, fresh) // before the next workers come, which would take it and be killed too
	}
	t.Logf("%d of %d were killed before they had ended by themselves", killed, rounds*drains)
	require.Greater(t, killed, rounds*drains/5, "else no drain was interrupted")
	o.Await(t, "none", `select coalesce(string_agg(concat_ws(' ', workflow_uuid, name, status, queue_name), ', '), 'none')
		from dbos.workflow_status where status <> 'SUCCESS' and coalesce(queue_name, '') not like 'kesita-probe-%'`)
	require.Equal(t, "none", o.Text(t, `select coalesce(string_agg(concat_ws(E'\n', to_jsonb(q), to_jsonb(w),
		(select string_agg(to_jsonb(h)::text, E'\n' order by h.takeover_id) from workflow_coordination.takeover h where h.workflow_id = q.workflow_id)), E'\n'), 'none')
		from workflow_coordination.set_aside q left join dbos.workflow_status w on w.workflow_uuid = q.workflow_id`))
	require.Equal(t, "2", o.Text(t, `select greatest(2, max(recovery_attempts)) from dbos.workflow_status where queue_name in ('orders', 'children')`))
	require.Equal(t, "0", o.Text(t, `select count(*) from dbos.workflow_status w where queue_name not like 'kesita-probe-%' and not exists
		(select from workflow_coordination.executor e where e.executor_id::text = w.executor_id)`)) // a probe that waits has no owner yet
	f.mustStopCleanly(t)
}

// finish opens the gates of orders and of the parents' children and waits for all effects.
func finish(t *testing.T, o *harness.Observer, orders []string) {
	t.Helper()
	for _, id := range orders {
		o.Open(t, id)
		o.Open(t, "p"+id+"/child")
	}
	for _, id := range orders {
		for _, workflow := range []string{id, "p" + id, "p" + id + "/child"} {
			o.AwaitStatus(t, "SUCCESS", workflow)
		}
		for _, effect := range []string{"shipped/" + id, "after/p" + id, "shipped/p" + id + "/child"} {
			require.NotEmpty(t, o.Order(t, effect))
		}
	}
}

// killDuringDrain asks all to end and kills each at a random moment after that; it returns how many still ran then.
func killDuringDrain(t *testing.T, workers []*harness.Worker, random *rand.Rand, longest time.Duration) (killed int) {
	t.Helper()
	moments := make([]time.Duration, len(workers))
	for i := range moments {
		moments[i] = time.Duration(random.Int64N(int64(longest))) >> (i / 2) // some are early, however slow the measured drain was
	}
	slices.Sort(moments)
	began := time.Now()
	for _, w := range workers {
		if w.Running() { // a starved machine may have ended it
			_ = syscall.Kill(w.PID(), syscall.SIGTERM)
		}
	}
	for i, w := range workers {
		<-time.After(time.Until(began.Add(moments[i])))
		if w.Running() {
			killed++
			w.End()
		}
	}
	return killed
}
