package coordination_test

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/dbos-inc/dbos-transact-golang/dbos"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/test/harness"
)

func TestReplayCheck_TheSameExecutableMayEndBeforeItsHistoryDoes(t *testing.T) {
	t.Parallel()
	deadline, pass := context.WithCancel(t.Context())
	polls := calls(func(a *plainApp, ctx dbos.Context) (err error) {
		for err == nil && deadline.Err() == nil {
			if err = a.step(ctx, "poll", nothing); err == nil {
				_, err = dbos.Sleep(ctx, time.Hour)
			}
		}
		return err
	})
	d, _ := deploy(t, []change{{name: "polls", before: polls, steps: 2}})
	pass()
	word, line := d.replay(t, "v-1", before, checks).line("polls")
	require.Equal(t, "fits", word, line)
}

func TestMove_AReplayThatIgnoresItsErrorsGivesBackItsLock(t *testing.T) {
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
	d.wake(t, d.launch(t, "v-2", after, coordination.WithMoveWorkflows()))
	d.o.Await(t, "v-2", versionOf, "one")
	d.o.AwaitStatus(t, "SUCCESS", "one")
}

func TestMove_AReadThatCallsAFunctionIsNoMisfit(t *testing.T) {
	t.Parallel()
	reads := calls(func(a *plainApp, _ dbos.Context) error {
		return a.pool.QueryRow(context.Background(), `select md5('a setting')`).Scan(new(string))
	}, named("a"), recvGo)
	d, old := deploy(t, []change{{name: "one", before: reads, after: reads, steps: 2}})
	require.Equal(t, "fits", d.replay(t, "v-2", after, checks).word("one"))
	require.NoError(t, dbos.Shutdown(old.sdk, time.Minute))
	next := d.launch(t, "v-2", after, coordination.WithMoveWorkflows())
	harness.Await(t, "it is judged", func() bool {
		return next.log.count(event.Recovery, event.WorkflowNotMoved)+next.log.count(event.Recovery, event.WorkflowMoved) > 0
	})
	require.Equal(t, "v-2", d.o.Text(t, versionOf, "one"))
}
