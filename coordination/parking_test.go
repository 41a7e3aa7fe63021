//go:build integration

package coordination_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/dbos-inc/dbos-transact-golang/dbos"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
)

const reasonOf = `select reason from workflow_coordination.set_aside where workflow_id = $1`

func TestParking_GivesBackTheLocksOfTheRunAndRefusesItsCleanUp(t *testing.T) {
	t.Parallel()
	renamed := behind(named("renamed"))
	cleansUp := calls(func(a *plainApp, ctx dbos.Context) error {
		id, _ := dbos.GetWorkflowID(ctx)
		defer func() { _, _ = a.pool.Exec(context.Background(), insertOrder, id) }()
		return renamed(a, ctx)
	})
	was := calls(named("a"), recvGo)
	d, old := deploy(t, []change{{name: "one", before: was, after: cleansUp, steps: 2}, {name: "two", before: was, after: cleansUp, steps: 2}})
	require.NoError(t, dbos.Shutdown(old.sdk, time.Minute))
	d.launch(t, "v-1", after)
	d.o.Await(t, "code_changed", reasonOf, "one")
	d.o.Await(t, "code_changed", reasonOf, "two")
	require.Equal(t, "0", d.o.Text(t, `select count(*) from shop.orders`))
}

// The code of a loop that compares the time with a deadline ends early in the same way.
func TestParking_TheSameExecutableMayEndBeforeItsHistoryDoes(t *testing.T) {
	t.Parallel()
	d, old := deploy(t, pick("ends-early"))
	require.NoError(t, dbos.Shutdown(old.sdk, time.Minute))
	d.launch(t, "v-1", after)
	d.o.AwaitStatus(t, "SUCCESS", "ends-early")
}

func TestParking_ARetryAcceptsAnEarlyEndAndNoOtherDifference(t *testing.T) {
	t.Parallel()
	d, old := deploy(t, pick("ends-early", "renamed"))
	require.NoError(t, dbos.Shutdown(old.sdk, time.Minute))
	d.o.Exec(t, anotherExecutable)
	d.launch(t, "v-1", after)
	for _, id := range []string{"ends-early", "renamed"} {
		d.o.Await(t, "code_changed", reasonOf, id)
		require.Equal(t, "true", d.o.Text(t, `select workflow_coordination.operator_retry($1)`, id))
	}
	d.o.AwaitStatus(t, "SUCCESS", "ends-early")
	d.o.Await(t, "code_changed", reasonOf, "renamed")
}

func TestParking_AWaitWithoutAResultEndsInTheSameWayAgain(t *testing.T) {
	t.Parallel()
	const quarantine = `select workflow_coordination.move_work('{child}', 'operator', 'quarantined', null, 0, 'discarded')`
	const succeed = `update dbos.workflow_status set status = 'SUCCESS', output = encode('"text"', 'base64') where workflow_uuid = 'child'`
	for name, c := range map[string]struct {
		timeout             time.Duration
		ends, later, result string
		steps               string
	}{
		"Quarantined":               {0, quarantine, `select`, "quarantined", "4"},
		"QuarantinedAndRetried":     {0, quarantine, succeed, "quarantined", "4"},
		"QuarantinedBeforeATimeout": {time.Hour, quarantine, `select`, "quarantined", "4"},
		"QuarantinedAfterATimeout":  {time.Second, `select`, quarantine, "timed out", "3"},
		"AResultThatDoesNotDecode":  {0, succeed, `select`, "failed", "3"},
		"UnrecordedQuarantine":      {0, quarantine, forgetWait, "quarantined", "4"},
		"UnrecordedAndRetried":      {0, quarantine, forgetWait + ";" + succeed, "quarantined", "4"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := fixture.Copy(t)
			o := harness.Watch(t, d)
			parent := func(a *plainApp) dbos.Workflow[string, string] {
				return func(ctx dbos.Context, _ string) (string, error) {
					child, err := dbos.Enqueue[int](ctx, "unserved", "child", "", dbos.WithEnqueueWorkflowID("child"))
					if err != nil {
						return "", err
					}
					how := "failed"
					switch _, err := child.GetResult(dbos.WithHandleTimeout(c.timeout)); {
					case errors.Is(err, dbos.ErrDeadLetterQueue):
						how = "quarantined"
					case errors.Is(err, context.DeadlineExceeded):
						how = "timed out"
					}
					return how, errors.Join(a.step(ctx, how, nothing), recvGo(a, ctx))
				}
			}
			old := openPlain(t, sdkConfig(d))
			fn := parent(old)
			old.launch(t, fn).start(t, fn, "parent")
			o.AwaitStatus(t, "ENQUEUED", "child")
			o.Exec(t, c.ends)
			o.Await(t, c.steps, `select count(*) from dbos.operation_outputs where workflow_uuid = 'parent'`)
			require.NoError(t, dbos.Shutdown(old.sdk, time.Minute))
			o.Exec(t, c.later)

			next := openPlain(t, sdkConfig(d))
			require.NoError(t, dbos.Send(next.launch(t, parent(next)).sdk, "parent", "", "go"))
			o.AwaitStatus(t, "SUCCESS", "parent")
			handle, err := dbos.RetrieveWorkflow[string](next.sdk, "parent")
			require.NoError(t, err)
			require.Equal(t, c.result, resultOf(t, handle))
			require.Empty(t, next.ran)
		})
	}
}

const settledAs = `select coalesce((select reason from workflow_coordination.set_aside where workflow_id = $1),
	(select status from dbos.workflow_status where workflow_uuid = $1 and status in ('SUCCESS', 'ERROR')), '')`

func TestParking_AQuarantinedChildDoesNotGetTheResultOfTheNextOne(t *testing.T) {
	t.Parallel()
	fansOut := func(a *plainApp, ctx dbos.Context) error {
		lost, first := dbos.Enqueue[string](ctx, "unserved", "leaf", "", dbos.WithEnqueueWorkflowID("child"))
		other, second := dbos.RunWorkflow(ctx, leaf, "other")
		if err := errors.Join(first, second); err != nil {
			return err
		}
		if result, _ := lost.GetResult(); result != "" {
			a.count("got the result of " + result)
		}
		_, err := other.GetResult()
		return err
	}
	d, old := deployParent(t, calls(fansOut, named("a"), recvGo), 2)
	d.o.Exec(t, quarantineChild)
	d.awaitParent(t, 6)
	require.NoError(t, dbos.Shutdown(old.sdk, time.Minute))
	next := d.launch(t, "v-1", before)
	d.wake(t, next)
	harness.Await(t, "it has ended or is parked", func() bool { return d.o.Text(t, settledAs, "parent") != "" })
	require.Equal(t, "SUCCESS", d.o.Text(t, settledAs, "parent"), next.ran)
	require.Empty(t, next.ran)
}
