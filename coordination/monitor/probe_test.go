package monitor_test

import (
	"context"
	"log/slog"
	"testing"
	"time"

	"github.com/dbos-inc/dbos-transact-golang/dbos"
	"github.com/google/uuid"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/coordination/lease"
	"github.com/kesita/platform/coordination/monitor"
	"github.com/kesita/platform/coordination/timing"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
)

// bench is a prober on the real SDK. Its loop does not run: tests call RunOnce.
type bench struct {
	*monitor.Probe
	sdk      dbos.Context
	queue    string
	observer *harness.Observer
	probed   chan time.Time
	timing   timing.Timing
}

func set(t *testing.T, d *fixture.Database, every time.Duration) *bench {
	t.Helper()
	return setPolling(t, d, every, 20*time.Millisecond)
}

func setPolling(t *testing.T, d *fixture.Database, every, poll time.Duration) *bench {
	t.Helper()
	id := uuid.New()
	b := &bench{queue: "kesita-probe-" + id.String(), observer: harness.Watch(t, d), probed: make(chan time.Time, 10), timing: timing.Production()}
	b.timing.Probe, b.timing.QueuePoll = every, poll
	config, err := lease.Identity{ExecutorID: id, Timing: b.timing}.PoolConfig(d.OwnerURL, 10)
	require.NoError(t, err)
	pool, err := pgxpool.NewWithConfig(t.Context(), config)
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	sdk, err := dbos.NewContext(context.Background(), dbos.Config{
		AppName: fixture.Application, ApplicationVersion: fixture.Version, ExecutorID: id.String(), SystemDBPool: pool,
		SkipMigrations: true, Logger: slog.New(slog.DiscardHandler),
	})
	require.NoError(t, err)
	b.Probe, err = monitor.NewProbe(monitor.ProbeConfig{
		SDK: sdk, Queue: b.queue, Collect: journal.Open(pool, id).CollectProbe, Version: fixture.Version, Timing: b.timing, Log: event.New(nil),
		Probed: func(began time.Time) { b.probed <- began },
	})
	require.NoError(t, err)
	b.sdk = sdk
	dbos.ListenQueues(sdk, b.queue)
	require.NoError(t, dbos.Launch(sdk))
	t.Cleanup(func() {
		b.Stop()
		require.NoError(t, dbos.Shutdown(sdk, time.Minute))
	})
	return b
}

// records counts the probe's rows in all four tables.
func (b *bench) records(t *testing.T) string {
	t.Helper()
	return b.observer.Text(t, `select (select count(*) from dbos.workflow_status) || '/' || (select count(*) from dbos.workflow_input)
		|| '/' || (select count(*) from dbos.workflow_output) || '/' || (select count(*) from dbos.operation_outputs)`)
}

// stall keeps the private queue from claiming.
func (b *bench) stall(t *testing.T, d *fixture.Database) *harness.Injected {
	t.Helper()
	return harness.Inject(t, d, harness.Fault{
		Table: "dbos.workflow_status", On: "update", Code: "55000", When: "new.status = 'PENDING' and new.workflow_uuid = '" + b.queue + "'",
	})
}

// A probe that came back leaves no record, and counts from the time at which it was sent.
func TestAProbeThatCameBackLeavesNoRecord(t *testing.T) {
	t.Parallel()
	b := set(t, fixture.Copy(t), time.Minute)
	for range 3 {
		sent := time.Now()
		require.NoError(t, b.RunOnce(t.Context()))
		require.Equal(t, "0/0/0/0", b.records(t))
		began := <-b.probed
		require.WithinRange(t, began, sent, time.Now())
	}
}

// One outstanding: a probe that was given up on is joined by the next, never doubled; when the queue claims again it
// runs once and is cleared away.
func TestAProbeThatWasGivenUpOnIsJoined(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	b := set(t, d, 300*time.Millisecond)
	stalled := b.stall(t, d)
	for range 3 {
		require.Error(t, b.RunOnce(t.Context()))
		require.Equal(t, "1/1/0/0", b.records(t))
	}
	require.Empty(t, b.probed, "nothing came back")
	stalled.Heal(t)
	harness.Await(t, "the queue claims again", func() bool { return b.RunOnce(t.Context()) == nil })
	require.Equal(t, "0/0/0/0", b.records(t))
	require.Len(t, b.probed, 1)
}

// A probe whose deletion failed is cleared away by the next one.
func TestAProbeWhoseDeletionFailedIsClearedAwayByTheNext(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	b := set(t, d, time.Minute)
	b.observer.Exec(t, `create function public.keep() returns trigger language plpgsql as $$ begin raise exception 'kept' using errcode = '55000'; end $$`)
	b.observer.Exec(t, `create trigger zz_keep before delete on dbos.workflow_status for each statement execute function public.keep()`)
	require.ErrorContains(t, b.RunOnce(t.Context()), "delete probe")
	require.Empty(t, b.probed, "a probe with records left does not count")
	b.observer.Exec(t, `drop trigger zz_keep on dbos.workflow_status`)
	require.NoError(t, b.RunOnce(t.Context()))
	require.Equal(t, "0/0/0/0", b.records(t))
}

// Two polls take longer than one call waits. Otherwise the watchdog would end a worker that is well.
func TestAProbeThatRanForAnEarlierCallIsCollectedAlsoWhenPollsAreRare(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	b := setPolling(t, d, time.Second, 600*time.Millisecond)
	kept := harness.Inject(t, d, harness.Fault{Table: "dbos.workflow_status", On: "delete", Code: "55000"})
	harness.Await(t, "it has run, and a call has failed since", func() bool {
		ran := b.records(t) == "1/1/1/0"
		require.Error(t, b.RunOnce(t.Context()))
		return ran
	})
	kept.Heal(t)
	harness.Await(t, "it is collected", func() bool { return b.RunOnce(t.Context()) == nil })
}

// A stop does not wait for a probe that does not come back.
func TestAStopDoesNotWaitForAnOutstandingProbe(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	b := set(t, d, time.Minute)
	b.stall(t, d)
	b.Start(t.Context())
	b.observer.Await(t, "ENQUEUED", `select status from dbos.workflow_status where workflow_uuid = $1`, b.queue)
	began := time.Now()
	b.Stop()
	require.Less(t, time.Since(began), b.timing.Probe/4)
}

// The answer to a claim is lost in an outage, and a server that replaces another may lack the probe's outcome.
func TestProbe_IsSentAgainIfItWasClaimedBeforeAnOutage(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	b := set(t, d, 10*time.Second)
	b.observer.Exec(t, `insert into dbos.workflow_status (workflow_uuid, name, queue_name, status, started_at_epoch_ms)
		values ($1, 'kesita.probe', $1, 'PENDING', 1)`, b.queue)
	b.observer.Exec(t, `update workflow_coordination.executor set executor_id = right($1, 36)::uuid, any_login = true, returned_at = now() where executor_id = $2`,
		b.queue, d.Executor(t, time.Hour.Milliseconds()))
	require.NoError(t, b.RunOnce(t.Context()))
}

// A client that acts on all workflows or all queues also meets the probe.
func TestProbe_IsSentAgainAfterAClientHasInterfered(t *testing.T) {
	t.Parallel()
	for name, interfere := range map[string]func(b *bench) error{
		"Cancelled":    func(b *bench) error { return dbos.CancelWorkflow(b.sdk, b.queue) },
		"Deleted":      func(b *bench) error { return dbos.DeleteWorkflows(b.sdk, []string{b.queue}) },
		"QueueDeleted": func(b *bench) error { return dbos.DeleteQueue(b.sdk, b.queue) },
		"QueueLimited": func(b *bench) error {
			_, err := dbos.RegisterQueue(b.sdk, b.queue, dbos.WithRateLimiter(&dbos.RateLimiter{Limit: 1, Period: time.Hour}),
				dbos.WithQueueBasePollingInterval(b.timing.ProbePoll()), dbos.WithQueueOnConflict(dbos.QueueConflictAlwaysUpdate))
			return err
		},
		"ResumedElsewhere": func(b *bench) error {
			_, err := dbos.ResumeWorkflow[string](b.sdk, b.queue, dbos.WithResumeQueue("unserved"))
			return err
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := fixture.Copy(t)
			b := set(t, d, time.Minute)
			b.observer.Exec(t, `insert into dbos.queues (queue_id, name) values ('unserved', 'unserved')`)
			b.observer.Exec(t, `insert into workflow_coordination.paused_queue values ($1)`, b.queue)
			done := make(chan error, 1)
			go func() { done <- b.RunOnce(t.Context()) }()
			b.observer.AwaitStatus(t, "ENQUEUED", b.queue)

			require.NoError(t, interfere(b))

			b.observer.Await(t, "1", `select count(*) from dbos.queues q, dbos.workflow_status w
				where q.name = $1 and q.rate_limit_max is null and w.queue_name = $1 and w.status = 'ENQUEUED'`, b.queue)
			b.observer.Exec(t, `delete from workflow_coordination.paused_queue`)
			require.NoError(t, <-done)
			require.Equal(t, "0/0/0/0", b.records(t))
		})
	}
}
