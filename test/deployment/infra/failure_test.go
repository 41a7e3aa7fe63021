//go:build infrastructure

package infra_test

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/coordination/timing"
	"github.com/kesita/platform/test/deployment/azure/replica"
	"github.com/kesita/platform/test/deployment/azure/staging"
	"github.com/kesita/platform/test/documents/operations"
)

// limit is QUEUE_CONCURRENCY of staging: of all replicas together.
const limit = 4

// One replica is killed, another one is frozen until it is taken over, both in the middle of their
// work. Everything completes once; the frozen one writes nothing after its return and ends by itself.
func (s *site) oneIsKilledAndOneIsFrozen(t *testing.T) {
	tasks, pages := s.desk(t, "product"), s.desk(t, "corpus")
	openProvider, openLibrary := s.provider.hold(), s.library.hold()
	defer openProvider()
	defer openLibrary()
	const amount = 2 * limit
	texts, sources := tasks.submit(t, "killed", amount), pages.submit(t, "frozen", amount)
	await(t, "work is in the middle", func() bool { return s.provider.inside() == limit && s.library.inside() == limit })

	killed, dead := s.holder(t, tasks, texts)
	require.NoError(t, killed.Signal(syscall.SIGKILL))
	frozen, lost := s.holder(t, pages, sources)
	process := frozen.State().Containers[0].PID
	frozen.Spare(true)
	defer frozen.Spare(false)
	require.NoError(t, frozen.Signal(syscall.SIGSTOP))
	began := time.Now()
	await(t, "both leases were taken over", func() bool {
		return tasks.text(t, stateSQL, dead) == "revoked" && pages.text(t, stateSQL, lost) == "revoked"
	})
	require.Greater(t, time.Since(began), timing.Silence-2*timing.Look)
	require.Equal(t, "gone", pages.text(t, `select vanished from workflow_coordination.executor where executor_id::text = $1`, lost), "it did not wait for the lease")

	written := pages.note(t)
	openProvider()
	openLibrary()
	require.NoError(t, frozen.Signal(syscall.SIGCONT))
	s.awaitReplicas(t, "corpus", "the frozen one ended", func([]*replica.Replica) bool { return frozen.State().Containers[0].PID != process })
	reason := frozen.State().Containers[0].Reason
	require.Contains(t, reason, fmt.Sprint("exit status ", coordination.ExitRestart), "it was not ended from outside")
	tasks.requireOnce(t, texts)
	pages.requireOnce(t, sources)
	by := written()
	require.Zero(t, by[lost], "the frozen one wrote")
	require.NotEmpty(t, by, "nobody was seen to write")
	for _, service := range staging.Services() {
		s.awaitReplicas(t, service, "two are ready again", ready)
	}
}

// holder is the replica that works on one of the workflows, with its executor.
func (s *site) holder(t *testing.T, d *desk, workflows []string) (*replica.Replica, string) {
	t.Helper()
	var executor string
	var found *replica.Replica
	await(t, "a replica holds the work", func() bool {
		executor = d.text(t, `select executor_id from dbos.workflow_status where workflow_uuid = any($1) and status = 'PENDING' order by executor_id limit 1`, workflows)
		for _, one := range s.replicas(d.service) {
			if len(s.entries(d.service, one.Name(), executor, "executor_startup", "started")) > 0 {
				found = one
			}
		}
		return found != nil
	})
	return found, executor
}

// note has the database write down who writes. The answer ends it and says how often each executor wrote.
func (d *desk) note(t *testing.T) (ended func() map[string]int) {
	t.Helper()
	tables := []string{"dbos.workflow_status", "dbos.operation_outputs", "corpus.job", "corpus.item", "corpus.document", "corpus.passage"}
	if d.service == "product" {
		tables = []string{"dbos.workflow_status", "dbos.operation_outputs", "product.task", "product.run", "product.receipt", "product.revision"}
	}
	d.exec(t, `create schema note`)
	d.exec(t, `create table note.written (executor text)`)
	d.exec(t, `create function note.write() returns trigger language plpgsql security definer as $$
begin insert into note.written values (coalesce(current_setting('kesita.executor_id', true), '')); return null; end $$`)
	for _, table := range tables {
		d.exec(t, `create trigger zz_note after insert or update or delete on `+table+` for each row execute function note.write()`)
	}
	return func() map[string]int {
		t.Helper()
		rows, err := d.owner.Query(t.Context(), `select executor, count(*) from note.written group by executor`)
		require.NoError(t, err)
		defer rows.Close()
		counts := map[string]int{}
		for rows.Next() {
			var executor string
			var count int
			require.NoError(t, rows.Scan(&executor, &count))
			counts[executor] = count
		}
		require.NoError(t, rows.Err())
		for _, table := range tables {
			d.exec(t, `drop trigger zz_note on `+table)
		}
		d.exec(t, `drop schema note cascade`)
		return counts
	}
}

// A new revision replaces the old one while work comes in. Nothing is lost, no attempt is spent, and no more
// runs at a time than the queue's limit, although both revisions are there.
func (s *site) aRevisionRollsInUnderLoad(t *testing.T) {
	tasks := s.desk(t, "product")
	old := tasks.executors(t)
	s.provider.slow(time.Second)
	defer s.provider.slow(0)
	s.provider.peak()
	load, ended := tasks.load(t, "rolled", 300*time.Millisecond)
	await(t, "the load runs", func() bool { return s.provider.inside() == limit })
	s.another(t, "product")
	s.apply(t)
	s.awaitTwoReady(t)
	for _, executor := range old {
		await(t, "the old lease is given back", func() bool { return tasks.text(t, stateSQL, executor) == "released" })
	}
	workflows := load()
	most := ended()
	tasks.requireOnce(t, workflows)
	require.NotEmpty(t, old)
	require.Greater(t, len(workflows), 2*limit)
	require.Equal(t, limit, most, "running at a time")
	require.Equal(t, limit, s.provider.peak(), "at the provider at a time")
	require.Zero(t, tasks.number(t, `select count(*) from dbos.workflow_status where workflow_uuid = any($1) and recovery_attempts > 1`, workflows), "attempts were spent")
	s.requireNoChange(t)
}

// executors are those that live now.
func (d *desk) executors(t *testing.T) []string {
	t.Helper()
	rows, err := d.owner.Query(t.Context(), `select executor_id::text from workflow_coordination.executor where state = 'active' and expires_at > clock_timestamp()`)
	require.NoError(t, err)
	living, err := pgx.CollectRows(rows, pgx.RowTo[string])
	require.NoError(t, err)
	return living
}

// load hands in one work after the other. stop ends that and answers the workflows; most, called later, answers how many
// were running at a time.
func (d *desk) load(t *testing.T, name string, every time.Duration) (stop func() []string, most func() int) {
	t.Helper()
	handing, halt := context.WithCancel(t.Context())
	counting, done := context.WithCancel(t.Context())
	t.Cleanup(halt)
	t.Cleanup(done)
	var hands, counts sync.WaitGroup
	var workflows []string
	var failed error
	highest := 0
	hands.Go(func() {
		repeat(handing, every, func(i int) {
			// Enough to keep every place busy: a slow apply must not leave a backlog of minutes.
			const fullSQL = `select count(*) >= $1 from dbos.workflow_status where status = 'ENQUEUED' and queue_name = 'product-run'`
			if full, _ := d.ask(handing, fullSQL, 4*limit); full == "true" {
				return
			}
			// Not cut off by the end: a work that was handed in must be known.
			workflow, err := d.send(context.WithoutCancel(handing), fmt.Sprintf("%s-%d", name, i), fmt.Sprintf("The keeper of %s wrote line %d. The ships read it.", name, i))
			workflows, failed = append(workflows, workflow), errors.Join(failed, err)
		})
	})
	counts.Go(func() {
		repeat(counting, every/10, func(int) {
			now, err := d.ask(counting, `select count(*) from dbos.workflow_status where status = 'PENDING' and queue_name = 'product-run'`)
			if count, failed := strconv.Atoi(now); err == nil && failed == nil {
				highest = max(highest, count)
			}
		})
	})
	stop = func() []string {
		t.Helper()
		halt()
		hands.Wait()
		require.NoError(t, failed)
		return workflows
	}
	return stop, func() int { done(); counts.Wait(); return highest }
}

// repeat calls at each beat until ctx ends.
func repeat(ctx context.Context, every time.Duration, call func(i int)) {
	beat := time.NewTicker(every)
	defer beat.Stop()
	for i := 0; ; i++ {
		select {
		case <-beat.C:
			call(i)
		case <-ctx.Done():
			return
		}
	}
}

// An operator revokes a worker in the middle of its work. A peer completes it, what it writes after that is refused,
// and it ends by itself.
func (s *site) aRevokedWorkerEnds(t *testing.T) {
	tasks := s.desk(t, "product")
	before := s.awaitTwoReady(t)
	open := s.provider.hold()
	defer open()
	texts := tasks.submit(t, "revoked", 2*limit)
	await(t, "work is in the middle", func() bool { return s.provider.inside() == limit })
	lost := tasks.text(t, `select executor_id from dbos.workflow_status where workflow_uuid = any($1) and status = 'PENDING' order by executor_id limit 1`, texts)
	s.kesita(t, "product", "executors", "revoke", lost, "--force")
	written := tasks.note(t)
	open()
	tasks.requireOnce(t, texts)
	awaitEach(t, time.Second, "its process ended and another one is ready", func() bool {
		return sum(s.awaitTwoReady(t)) == sum(before)+1
	})
	by := written()
	require.Zero(t, by[lost], "the revoked one wrote")
	require.NotEmpty(t, by, "nobody was seen to write")
}

func sum(counts map[string]int) int {
	total := 0
	for _, count := range counts {
		total += count
	}
	return total
}

// The database is away for ten seconds. Nobody ends, and all work is done.
func (s *site) theDatabaseIsAwayForTenSeconds(t *testing.T) {
	const away = 10 * time.Second
	before := s.awaitTwoReady(t)
	tasks := s.desk(t, "product")
	s.provider.slow(time.Second)
	defer s.provider.slow(0)
	workflows := tasks.submit(t, "blink", 2*limit)
	took := s.stop(t, away)
	tasks.requireOnce(t, workflows)
	after := s.awaitTwoReady(t)
	if took < timing.Production().Watchdog { // Azure may need longer than that to stop and start a server
		require.Equal(t, before, after, "somebody ended")
	}
}

// The database is away for three minutes. Each worker ends once and is ready after its return; work goes on, and each rule calls the
// person on call at most once. How soon it is ready is measured in test/failure, beside which nothing computes.
func (s *site) theDatabaseIsAwayForThreeMinutes(t *testing.T) {
	const away = 3 * time.Minute
	before := s.awaitTwoReady(t)
	tasks := s.desk(t, "product")
	open := s.provider.hold()
	defer open()
	workflows := tasks.submit(t, "outage", 2*limit)
	await(t, "work is in the middle", func() bool { return s.provider.inside() == limit })
	calls := s.calls()
	s.stop(t, away)
	open()
	after := s.awaitTwoReady(t)
	for name, restarts := range after {
		require.Equal(t, before[name]+1, restarts, "%s ended once", name)
	}
	tasks.requireOnce(t, workflows)
	s.requireOneCallEach(t, calls)
}

// calls is how many alerts fired so far.
func (s *site) calls() int {
	return len(s.pager.fired(""))
}

// requireOneCallEach: the outage was told of, and no rule called twice, not even when each looks once more at a window that has the
// outage. That workers ended for it is no call of its own.
func (s *site) requireOneCallEach(t *testing.T, before int) {
	t.Helper()
	s.awaitCall(t, "database_unavailable")
	const period = 5 * time.Minute // of every rule of modules/operations: all are due by then
	s.Cloud.Alerts.Evaluate(t.Context(), s.Cloud.Alerts.Now().Add(period))
	const watchdog = "executor_watchdog"
	explained := operations.Alerts(t, source)[watchdog].Outage
	require.NotEmpty(t, explained)
	times := map[string]int{}
	for _, call := range s.pager.fired("")[before:] {
		alert := call.Data.CustomProperties.Alert
		if reason := call.dimension("reason"); alert == watchdog {
			require.NotContains(t, explained, reason)
			continue // it is about the worker that was revoked before
		}
		times[call.Data.Essentials.AlertRule]++
	}
	for rule, count := range times {
		require.Equal(t, 1, count, "%s of %v", rule, times)
	}
	t.Logf("the outage called %v", times)
}

// stop has Azure stop the server for a time, and answers how long it was away at most.
func (s *site) stop(t *testing.T, length time.Duration) time.Duration {
	t.Helper()
	server, began := s.server, time.Now()
	require.NoError(t, s.azure.Stop(t.Context(), server))
	timer := time.NewTimer(length)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-t.Context().Done():
	}
	require.NoError(t, s.azure.Start(t.Context(), server))
	return time.Since(began)
}

// dimension is the value of one of the rule's dimensions.
func (p page) dimension(name string) string {
	for _, condition := range p.Data.AlertContext.Condition.AllOf {
		for _, dimension := range condition.Dimensions {
			if dimension.Name == name {
				return dimension.Value
			}
		}
	}
	return ""
}
