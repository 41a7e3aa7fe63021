package coordination_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/dbos-inc/dbos-transact-golang/dbos"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
)

const quarantineChild = `select workflow_coordination.move_work('{child}', 'operator', 'quarantined', null, 0, 'discarded')`

// outlivesChild waits for a child that no worker runs, and makes a step that is named after the way in which the wait ends.
func outlivesChild(timeout time.Duration) call {
	return func(a *plainApp, ctx dbos.Context) error {
		child, err := dbos.Enqueue[string](ctx, "unserved", "leaf", "", dbos.WithEnqueueWorkflowID("child"))
		if err != nil {
			return err
		}
		switch _, err = child.GetResult(dbos.WithHandleTimeout(timeout)); {
		case errors.Is(err, dbos.ErrDeadLetterQueue):
			return a.step(ctx, "quarantined", nothing)
		case errors.Is(err, context.DeadlineExceeded):
			return a.step(ctx, "timed out", nothing)
		}
		return err
	}
}

// deployParent runs the workflow "parent" until it waits for the workflow "child".
func deployParent(t *testing.T, parent code, steps int) (*deployment, *plainApp) {
	t.Helper()
	d := &deployment{Database: fixture.Copy(t), changes: []change{{name: "parent", before: parent, after: parent}}}
	d.o = harness.Watch(t, d.Database)
	old := d.launch(t, "v-1", before)
	_, err := dbos.Enqueue[string](old.sdk, "plain", "parent", "", dbos.WithEnqueueWorkflowID("parent"), dbos.WithEnqueueApplicationVersion("v-1"),
		dbos.WithEnqueueConfigName(instance("parent").ConfigName()), dbos.WithEnqueueClassName("instance"))
	require.NoError(t, err)
	d.awaitParent(t, steps)
	return d, old
}

func (d *deployment) awaitParent(t *testing.T, steps int) {
	t.Helper()
	d.o.Await(t, "true", `select count(*) >= $1 from dbos.operation_outputs where workflow_uuid = 'parent'`, steps)
}

func TestReplay_AWaitThatLeftNoCheckpointFitsAndMoves(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		timeout time.Duration
		ends    string
	}{
		"Quarantined": {0, quarantineChild}, "QuarantinedBeforeATimeout": {time.Hour, quarantineChild}, "TimedOut": {time.Second, `select`},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d, old := deployParent(t, calls(outlivesChild(c.timeout), recvGo), 1)
			d.o.Exec(t, c.ends)
			d.awaitParent(t, 3)
			word, line := d.replay(t, "v-1", before, checks).line("parent")
			require.Equal(t, "fits", word, line)

			require.NoError(t, dbos.Shutdown(old.sdk, time.Minute))
			next := d.launch(t, "v-2", after, coordination.WithMoveWorkflows())
			d.wake(t, next)
			d.o.AwaitStatus(t, "SUCCESS", "parent")
			assert.Empty(t, next.ran)
		})
	}
}
