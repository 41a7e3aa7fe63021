//go:build integration

package coordination_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
)

// The peer is older than the worker that stops, and no new one comes.
func TestScaleDown_AStepThatWasCutOffIsClaimableAtOnce(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	o, y := harness.Watch(t, d), newDiary("one/1")
	a := launch(t, draining(d, 100*time.Millisecond), y.twoSteps("a"))
	harness.Submit(t, d, orders, "shop.order", "one")
	y.await(t, "one/1")
	peer := d.Executor(t, time.Hour.Milliseconds())
	o.Exec(t, `update workflow_coordination.executor set registered_at = registered_at - interval '1 hour' where executor_id = $1`, peer)
	require.NoError(t, a.stop(t.Context()))
	claimed, err := d.As(t, peer).Exec(t.Context(), `update dbos.workflow_status set status = 'PENDING', executor_id = $1 where workflow_uuid = 'one'`, peer.String())
	require.NoError(t, err)
	require.EqualValues(t, 1, claimed.RowsAffected(), "a claim that is skipped holds up the whole queue")
}

// All four slots are taken by a version that has no worker: two by claims, and two by workflows that
// are set aside.
func TestAVersionWithoutWorkersHoldsNoSlot(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	const retired = "kesita-shop-v0"
	o, y := harness.Watch(t, d), newDiary("a/1", "b/1", "c/1", "d/1")
	lost, released := d.Executor(t, time.Hour.Milliseconds()), d.Executor(t, time.Hour.Milliseconds())
	harness.Submit(t, d, orders, "shop.order", "lost", "released", "held", "parked")
	o.Exec(t, `update workflow_coordination.executor set application_version = $1`, retired)
	o.Exec(t, `update dbos.workflow_status set application_version = $1, status = 'PENDING', recovery_attempts = 1, started_at_epoch_ms = 1,
		executor_id = case workflow_uuid when 'lost' then $2 else $3 end`, retired, lost.String(), released.String())
	o.Exec(t, `insert into dbos.operation_outputs (workflow_uuid, function_id, function_name, output) values ('parked', 0, 'first', 'Ingi')`)
	o.Exec(t, `select workflow_coordination.move_work('{held}', 'expired', 'held', null, 0, 'lost_workers'),
		workflow_coordination.move_work('{parked}', 'stray', 'parked', null, 1, 'unknown_workflow')`)
	o.Exec(t, `update workflow_coordination.executor set state = 'released' where executor_id = $1`, released)
	d.Expire(t, lost)

	current := launch(t, config(d), y.twoSteps("current"))
	harness.Submit(t, d, orders, "shop.order", "a", "b", "c", "d")
	y.await(t, "a/1", "b/1")
	require.Equal(t, "PENDING", o.Status(t, "held"), "the released worker may be restarting")
	require.Equal(t, "1", o.Text(t, attemptsOf, "lost"))
	require.Equal(t, "0", o.Text(t, attemptsOf, "released"))
	o.Exec(t, `update workflow_coordination.executor set expires_at = now() where executor_id = $1`, released)
	y.await(t, "c/1", "d/1")
	require.Equal(t, "4", o.Text(t, `select count(*) from dbos.workflow_status where application_version = $1`, retired))
	require.NoError(t, current.stop(t.Context()))

	c := config(d)
	c.Version = retired
	launch(t, c, y.twoSteps("retired"))
	awaitAll(t, o, "SUCCESS", "lost", "released", "held", "parked")
	require.Equal(t, []string{"retired"}, y.workers("held/2"))
}
