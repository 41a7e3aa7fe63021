//go:build integration

package coordination_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/dbos-inc/dbos-transact-golang/dbos"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/test/harness"
)

func writesOutside(a *plainApp, _ dbos.Context) error {
	_, err := a.pool.Exec(context.Background(), `insert into shop.orders (id) values ('outside') on conflict do nothing`)
	return err
}

// returnsErrorOf is a plain workflow that ends at once if its first call fails.
func returnsErrorOf(first call) code {
	return plainCode(func(a *plainApp, ctx dbos.Context, _ any) error {
		if err := first(a, ctx); err != nil {
			return err
		}
		return a.makeCalls(ctx, named("a"), recvGo)
	})
}

func TestReplay_AWriteWithoutTheWorkflowsContextIsADoubt(t *testing.T) {
	t.Parallel()
	doubtful := []change{
		{name: "returns", before: returnsErrorOf(writesOutside), steps: 2},
		{name: "compensates", before: calls(writesOutside, named("a"), recvGo), steps: 2},
		{name: "own-compensates", before: managedCalls[string](writesOutside, managedStep("a", ""), receiveGo), input: "", steps: 1},
		{name: "hides", steps: 2, before: returnsErrorOf(func(a *plainApp, ctx dbos.Context) error {
			if writesOutside(a, ctx) != nil {
				return errors.New("not saved")
			}
			return nil
		})},
		{name: "calls-out", steps: 2, before: returnsErrorOf(func(a *plainApp, _ dbos.Context) error {
			ctx, cancel := context.WithCancel(context.Background())
			defer cancel()
			return a.ConfirmLease(ctx)
		})},
	}
	d, old := deploy(t, append([]change{
		{name: "ignores", steps: 2, before: returnsErrorOf(func(a *plainApp, ctx dbos.Context) error { _ = writesOutside(a, ctx); return nil })},
		{name: "delegates", steps: 2, before: returnsErrorOf(func(a *plainApp, ctx dbos.Context) error {
			var group errgroup.Group
			group.Go(func() error { return writesOutside(a, ctx) })
			return group.Wait()
		})},
	}, doubtful...))
	require.NoError(t, dbos.Shutdown(old.sdk, time.Minute))
	d.o.Exec(t, anotherExecutable)

	checked := d.replay(t, "v-2", before, checks)
	for _, c := range d.changes[1:] {
		assert.Regexp(t, `doubtful +`+c.name+` +v-1 +\[outside\]`, checked.report)
	}
	require.Equal(t, "fits", checked.word("ignores"))
	require.NotContains(t, checked.report, "add end")
	require.Zero(t, d.replay(t, "v-2", before, checks, "KESITA_REPLAY_DOUBTFUL=outside").status)

	next := d.launch(t, "v-2", before, coordination.WithMoveWorkflows())
	harness.Await(t, "they are judged", func() bool { return next.log.count(event.Recovery, event.WorkflowNotMoved) == len(doubtful) })
	require.Equal(t, len(doubtful), strings.Count(next.log.text(), "[outside]"))
}
