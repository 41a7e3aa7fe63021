//go:build integration

package coordination_test

import (
	"context"
	"errors"
	"sync"
	"testing"
	"time"

	"github.com/dbos-inc/dbos-transact-golang/dbos"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
)

// behind returns a call that holds a lock of its process while it is made, and releases it without defer.
func behind(c call) call {
	var locks sync.Map
	return func(a *plainApp, ctx dbos.Context) error {
		lock, _ := locks.LoadOrStore(a, new(sync.Mutex))
		lock.(*sync.Mutex).Lock()
		err := c(a, ctx)
		lock.(*sync.Mutex).Unlock()
		return err
	}
}

func TestMove_AReplayGivesBackItsLocks(t *testing.T) {
	t.Parallel()
	blocked := func(a *plainApp, ctx dbos.Context) error {
		return a.step(ctx, "b", func(ctx context.Context) error { <-ctx.Done(); return ctx.Err() })
	}
	first, later := calls(named("a"), blocked), calls(named("a"), behind(named("b")))
	d, old := deploy(t, []change{{name: "one", before: first, after: later, steps: 1}, {name: "two", before: first, after: later, steps: 1}})
	require.NoError(t, dbos.Shutdown(old.sdk, time.Minute))
	d.launch(t, "v-2", after, coordination.WithMoveWorkflows())
	awaitAll(t, d.o, "SUCCESS", "one", "two")
}

func TestReplayCheck_FindsNoDoubtInWorkflowsThatShareALock(t *testing.T) {
	t.Parallel()
	first, later := calls(named("a"), recvGo), calls(behind(calling(named("a"), recvGo)))
	d, _ := deploy(t, []change{{name: "one", before: first, after: later, steps: 2}, {name: "two", before: first, after: later, steps: 2}})
	checked := d.replay(t, "v-1", after, "KESITA_REPLAY=check")
	require.Zero(t, checked.status, checked.report)
	require.Empty(t, checked.ran)
}

func calling(list ...call) call {
	return func(a *plainApp, ctx dbos.Context) error { return a.makeCalls(ctx, list...) }
}

func TestMove_AReplayEndsAsAtAShutdownAndWritesNothing(t *testing.T) {
	t.Parallel()
	tracked := func(list ...call) code {
		return plainCode(func(a *plainApp, ctx dbos.Context, _ any) (err error) {
			id, _ := dbos.GetWorkflowID(ctx)
			defer func() {
				if errors.Is(err, context.Canceled) && ctx.Err() != nil {
					a.count("interrupted")
				}
				_, _ = a.pool.Exec(context.Background(), insertOrder, id)
				_, _ = dbos.Enqueue[string](a.sdk, "plain", "leaf", "", dbos.WithEnqueueWorkflowID("after "+id))
			}()
			if err := a.pool.QueryRow(context.Background(), `select count(*) from shop.orders`).Scan(new(int)); err != nil {
				return err
			}
			for _, c := range list {
				if err := c(a, ctx); err != nil {
					return err
				}
			}
			return nil
		})
	}
	was := calls(named("a"), recvGo)
	d, old := deploy(t, []change{
		{name: "fits", before: was, after: tracked(named("a"), recvGo), steps: 2}, {name: "ends-early", before: was, after: tracked(named("a")), steps: 2},
	})
	require.NoError(t, dbos.Shutdown(old.sdk, time.Minute))
	d.o.Exec(t, anotherExecutable)
	next := d.launch(t, "v-2", after, coordination.WithMoveWorkflows())
	d.o.AwaitStatus(t, "PENDING", "fits")
	harness.Await(t, "the other is reported", func() bool { return next.log.count(event.Recovery, event.WorkflowNotMoved) == 1 })
	require.Equal(t, "0", d.o.Text(t, `select count(*) from shop.orders`))
	require.Equal(t, "0", d.o.Text(t, `select count(*) from dbos.workflow_status where name = 'leaf'`))
	require.Equal(t, 1, next.runs("interrupted"))
}

func TestMove_AReplayThatStoodStillIsRepeated(t *testing.T) {
	t.Parallel()
	free := make(chan struct{})
	waits := func(*plainApp, dbos.Context) error { <-free; return nil }
	d, old := deploy(t, []change{{name: "one", before: calls(named("a"), recvGo), after: calls(waits, named("a"), recvGo), steps: 2}})
	require.NoError(t, dbos.Shutdown(old.sdk, time.Minute))
	next := d.launch(t, "v-2", after, coordination.WithMoveWorkflows())
	harness.Await(t, "it is reported", func() bool { return next.log.count(event.Recovery, event.WorkflowNotMoved) == 1 })
	const misfits = `select count(*) from workflow_coordination.misfit where workflow_id = 'one'`
	d.o.Await(t, "1", misfits)
	close(free)
	d.o.Await(t, "v-2", versionOf, "one")
	require.Equal(t, "0", d.o.Text(t, misfits), "the worker no longer counts as one that it does not fit")
}

func TestMove_AReplayThatIgnoresItsErrorsIsBlockedWithAWarning(t *testing.T) {
	t.Parallel()
	ended := t.Context()
	insists := func(a *plainApp, name string) {
		var mu sync.Mutex
		calls(func(a *plainApp, ctx dbos.Context) error {
			mu.Lock()
			defer mu.Unlock()
			for recvGo(a, ctx) != nil && ended.Err() == nil { // it takes each error for a timeout
				a.count("tries again")
			}
			return nil
		})(a, name)
	}
	d, old := deploy(t, []change{{name: "one", before: calls(recvGo), after: insists, steps: 1}})
	require.NoError(t, dbos.Shutdown(old.sdk, time.Minute))
	next := d.launch(t, "v-2", after, coordination.WithMoveWorkflows())
	d.o.Await(t, "v-2", versionOf, "one")
	harness.Await(t, "the worker warns", func() bool { return next.log.count(event.Recovery, event.ReplayBlocked) > 0 })
	d.o.AwaitStatus(t, "PENDING", "one")
	require.Equal(t, 1001, next.runs("tries again"), "the call that ended the replay, and a thousand more")
	require.Equal(t, 1, next.log.count(event.Recovery, event.ReplayBlocked))
	require.Regexp(t, `replay_blocked.*"workflow_id":"one".*lock.*KESITA_REPLAY=move`, next.log.text())
}

func TestMove_ASerialQueueKeepsItsOrder(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		limit dbos.QueueOption
		with  []dbos.WorkflowOption
		first string
		want  string
	}{
		"Queue":       {dbos.WithGlobalConcurrency(1), nil, "begin", "1 1 2 2 3 3"},
		"Partition":   {dbos.WithPartitionConcurrency(1), []dbos.WorkflowOption{dbos.WithQueuePartitionKey("key")}, "begin", "1 1 2 2 3 3"},
		"PastAMisfit": {dbos.WithGlobalConcurrency(1), nil, "renamed", "1 2 2 3 3"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := fixture.Copy(t)
			o, y := harness.Watch(t, d), newDiary("end on v-1")
			start := func(version, first string, ids ...string) *plainApp {
				config := sdkConfig(d)
				config.ApplicationVersion = version
				a := openPlain(t, config, coordination.WithTiming(patient()), coordination.WithMoveWorkflows())
				queue, err := dbos.RegisterQueue(a.sdk, "ledger", c.limit)
				require.NoError(t, err)
				book := func(ctx dbos.Context, _ string) (string, error) {
					if err := a.step(ctx, first, nothing); err != nil {
						return "", err
					}
					return dbos.RunAsStep(ctx, y.step(version, "end on "+version), dbos.WithStepName("end"))
				}
				a.launch(t, book)
				for _, id := range ids {
					a.start(t, book, id, append(c.with, dbos.WithQueue(queue))...)
					y.await(t, "end on v-1")
				}
				return a
			}
			old := start("v-1", "begin", "1", "2")
			start("v-2", c.first, "3")
			require.NoError(t, dbos.Shutdown(old.sdk, time.Minute))
			awaitAll(t, o, "SUCCESS", "2", "3")
			require.Equal(t, c.want, o.Text(t, `select string_agg(workflow_uuid, ' ' order by completed_at_epoch_ms, function_id)
				from dbos.operation_outputs where workflow_uuid in ('1', '2', '3')`))
		})
	}
}
