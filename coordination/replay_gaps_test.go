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

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/coordination/workflow"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
)

const quarantineChild = `select workflow_coordination.move_work('{child}', 'operator', 'quarantined', null, 0, 'discarded')`

// forgetWait turns the parent's history into that of plain DBOS, in which a wait that met a quarantine has no checkpoint.
const forgetWait = `delete from dbos.operation_outputs where workflow_uuid = 'parent' and function_name = 'DBOS.getResult';
	update dbos.operation_outputs set function_id = -function_id where workflow_uuid = 'parent' and function_id > 1;
	update dbos.operation_outputs set function_id = -function_id - 1 where workflow_uuid = 'parent' and function_id < 0`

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

func TestReplay_AWaitWithoutAResultFitsAndMoves(t *testing.T) {
	t.Parallel()
	const unknownToKesita = `; delete from workflow_coordination.takeover where workflow_id = 'child'`
	for name, c := range map[string]struct {
		timeout     time.Duration
		ends, later string
		steps       int
	}{
		"Quarantined":               {0, quarantineChild, `select`, 4},
		"QuarantinedBeforeATimeout": {time.Hour, quarantineChild, `select`, 4},
		"QuarantinedOnPlainDBOS":    {0, quarantineChild, forgetWait + unknownToKesita, 4},
		"TimedOut":                  {time.Second, `select`, `select`, 3},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d, old := deployParent(t, calls(outlivesChild(c.timeout), recvGo), 1)
			d.o.Exec(t, c.ends)
			d.awaitParent(t, c.steps)
			require.NoError(t, dbos.Shutdown(old.sdk, time.Minute))
			d.o.Exec(t, c.later)
			word, line := d.replay(t, "v-1", before, checks).line("parent")
			require.Equal(t, "fits", word, line)

			next := d.launch(t, "v-2", after, coordination.WithMoveWorkflows())
			d.wake(t, next)
			d.o.AwaitStatus(t, "SUCCESS", "parent")
			assert.Empty(t, next.ran)
		})
	}
}

func TestReplay_AHandleInKesitasAPIGetsTheQuarantineAgain(t *testing.T) {
	t.Parallel()
	parent := managedCalls[string](outlivesChild(0), recvGo)
	d, old := deploy(t, []change{{name: "own-sdk-wait", before: parent, after: parent, input: "", steps: 1}})
	d.o.Exec(t, quarantineChild)
	d.o.Await(t, "true", `select count(*) > 0 from dbos.operation_outputs where workflow_uuid = 'own-sdk-wait' and function_name = 'DBOS.sleep'`)
	word, line := d.replay(t, "v-1", before, checks).line("own-sdk-wait")
	require.Equal(t, "fits", word, line)

	require.NoError(t, dbos.Shutdown(old.sdk, time.Minute))
	next := d.launch(t, "v-1", before)
	d.wake(t, next)
	harness.Await(t, "it has ended or is parked", func() bool { return d.o.Text(t, settledAs, "own-sdk-wait") != "" })
	require.Equal(t, "SUCCESS", d.o.Text(t, settledAs, "own-sdk-wait"))
	require.Equal(t, 1, old.runs("quarantined"))
	require.Empty(t, next.ran)
}

// Such a history comes from an earlier release. A checkpoint for the handle would take the number of the next wait.
func TestReplay_AQuarantineIsNotRecordedWithinAHistory(t *testing.T) {
	t.Parallel()
	parent := managedCalls[string](func(a *plainApp, ctx dbos.Context) error {
		child, err := dbos.Enqueue[string](ctx, "unserved", "leaf", "", dbos.WithEnqueueWorkflowID("child"))
		if err == nil {
			_, err = child.GetResult()
		}
		if errors.Is(err, dbos.ErrDeadLetterQueue) {
			return recvGo(a, ctx)
		}
		return err
	})
	const id = "own-sdk-wait"
	d, old := deploy(t, []change{{name: id, before: parent, after: parent, input: "", steps: 1}})
	d.o.Exec(t, quarantineChild)
	d.o.Await(t, "3", `select count(*) from dbos.operation_outputs where workflow_uuid = $1`, id)
	require.NoError(t, dbos.Shutdown(old.sdk, time.Minute))
	d.o.Exec(t, strings.ReplaceAll(forgetWait, "parent", id))
	word, line := d.replay(t, "v-1", before, checks).line(id)
	require.Equal(t, "fits", word, line)
	d.wake(t, d.launch(t, "v-1", before))
	harness.Await(t, "it has ended or is parked", func() bool { return d.o.Text(t, settledAs, id) != "" })
	require.Equal(t, "SUCCESS", d.o.Text(t, settledAs, id))
}

func TestReplay_AWorkerWithoutPlainWorkflowsRecordsAQuarantine(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	o := harness.Watch(t, d)
	launch(t, config(d), func(r *worker) {
		workflow.Register(r, "shop.order", func(ctx workflow.Context, _ harness.Order) (string, error) {
			child, err := dbos.Enqueue[string](ctx, "unserved", "leaf", "", dbos.WithEnqueueWorkflowID("child"))
			if err == nil {
				_, err = child.GetResult()
			}
			if failure, is := errors.AsType[*dbos.Error](err); is && failure.WorkflowID == "child" && errors.Is(err, dbos.ErrDeadLetterQueue) {
				return "", nil
			}
			return "", errors.New("the wait has met no quarantine")
		})
	})
	harness.Submit(t, d, orders, "shop.order", "parent")
	o.AwaitStatus(t, "ENQUEUED", "child")
	o.Exec(t, quarantineChild)
	o.AwaitStatus(t, "SUCCESS", "parent")
	require.Equal(t, "1", o.Text(t, `select count(*) from dbos.operation_outputs where workflow_uuid = 'parent' and function_name = 'DBOS.getResult'`))
}
