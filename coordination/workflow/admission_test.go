package workflow_test

import (
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination/inspect"
	"github.com/kesita/platform/coordination/workflow"
)

// The IDs sort against the order of the queue, because a claim visits its rows by their IDs.
func TestRate_CountsWorkflowsThatWaitAndKeepsTheOrder(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.queue.Concurrency, s.queue.Rate = 10, workflow.Rate{Starts: 3, Per: time.Hour}
	for i, id := range []string{"f", "e", "d", "c", "b", "a"} {
		s.submitTo(t, "", i/2, id)
		s.Exec(t, `update dbos.workflow_status set created_at = $2 where workflow_uuid = $1`, id, i+1)
	}
	s.work(t, receive)
	s.work(t, receive)
	s.await(t, "DELAYED", "f", "e", "d")

	s.send(t, "d", "woken") // it is claimed although the rate is used up
	require.Equal(t, "woken", s.result(t, "d"))
	require.Equal(t, "ENQUEUED", s.Status(t, "c"))
	require.Equal(t, inspect.CauseRateLimited, s.explain(t, "c").Cause)
	require.Equal(t, "1", s.Text(t, `select priority from dbos.workflow_status where workflow_uuid = 'd'`))
	require.Zero(t, s.explain(t, "e").Priority)

	s.Exec(t, `update workflow_coordination.recent_start set started_ms = started_ms - 3600000 where start_id = (select min(start_id) from workflow_coordination.recent_start)`)
	s.await(t, "DELAYED", "c")
	s.send(t, "c", "")
	s.await(t, "SUCCESS", "c")
	require.Equal(t, "ENQUEUED", s.Status(t, "b"))
	require.Equal(t, "ENQUEUED", s.Status(t, "a"))
	require.Empty(t, s.logged())
}

func TestRate_ThatWasGivenToTheSDKIsKept(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.Exec(t, `insert into dbos.queues (queue_id, name, concurrency, rate_limit_max, rate_limit_period_sec) values ('q', $1, 1, 1, 3600)`, queue)
	s.submitTo(t, "", 0, "a")
	s.submitTo(t, "", 1, "b")
	s.work(t, receive)
	s.await(t, "DELAYED", "a")
	s.send(t, "a", "")
	s.await(t, "SUCCESS", "a")
	require.Equal(t, "ENQUEUED", s.Status(t, "b"))
}

func TestLimitsOnStarts_FollowTheNewestConfiguration(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	plain := s.queue
	s.queue.Rate, s.queue.OpenPerPartition = workflow.Rate{Starts: 1, Per: time.Hour}, 1
	s.work(t, receive)
	s.submit(t, "a")
	s.await(t, "DELAYED", "a")
	s.submit(t, "b")
	s.queue = plain
	_, rollBack := s.work(t, receive)
	s.await(t, "DELAYED", "b")
	rollBack()
	s.Await(t, "1 1", `select concat_ws(' ', rate_limit_max, partition_rate_limit_max) from dbos.queues where name = $1`, queue)
}

func TestOpenPerPartition_CountsWorkflowsThatWait(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.queue.Concurrency, s.queue.OpenPerPartition = 10, 1
	s.work(t, func(ctx workflow.Context, _ string) (string, error) {
		message, err := receive(ctx, "")
		if message == "fail" {
			err = errors.New("refused")
		}
		return message, err
	})
	s.submitTo(t, "ann", 5, "open")
	s.await(t, "DELAYED", "open")
	s.submitTo(t, "ann", 0, "urgent") // it heads the partition, and must not keep the open one from waking
	s.submitTo(t, "ann", 9, "last")
	s.submitTo(t, "bob", 9, "other")
	s.await(t, "DELAYED", "other")
	require.Contains(t, s.explain(t, "urgent").Why, "has 1 of 1 open workflows")

	s.send(t, "open", "fail")
	s.await(t, "ERROR", "open")
	s.await(t, "DELAYED", "urgent")
	s.Exec(t, `select workflow_coordination.operator_retry_failed(array[$1])`, "open")
	s.send(t, "other", "")
	s.await(t, "SUCCESS", "other")
	require.Equal(t, "ENQUEUED", s.Status(t, "open"), "a retried workflow waits for its turn")

	require.NoError(t, s.client.Cancel(t.Context(), s.api, "urgent"))
	s.await(t, "DELAYED", "last")
	require.Equal(t, "ERROR", s.Status(t, "open"))
}

func TestOpenPerPartition_CountsAWorkflowThatARateHadAdmittedWhenItWakes(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.queue.Rate = workflow.Rate{Starts: 10, Per: time.Hour}
	_, stop := s.work(t, gather)
	s.submitTo(t, "ann", 0, "earlier")
	s.await(t, "DELAYED", "earlier")
	stop()
	s.queue.OpenPerPartition = 1
	s.work(t, gather)
	s.send(t, "earlier", "")
	s.awaitClosed(t, "earlier")
	s.await(t, "DELAYED", "earlier")

	s.submitTo(t, "ann", 0, "later")
	require.Contains(t, s.explain(t, "later").Why, "has 1 of 1 open workflows")
	s.send(t, "earlier", "")
	s.await(t, "DELAYED", "later")
}

// The workflow is cancelled and resumed while its step runs, so no peer may claim it before its worker has let go.
func TestLimitsOnStarts_KeepTheHandoverOfAClaimThatTheySkip(t *testing.T) {
	t.Parallel()
	h := newByHand(t)
	const claim = `update dbos.workflow_status set status = 'PENDING', rate_limited = true, executor_id = ` + self + ` where workflow_uuid = 'a';`
	h.Exec(t, `insert into dbos.queues (queue_id, name, rate_limit_max, rate_limit_period_sec) values ('q', $1, 1, 3600)`, queue)
	h.submit(t, "a")
	h.do(t, `select workflow_coordination.accept_handovers(`+self+`::uuid);`+claim)
	require.NoError(t, h.client.Cancel(t.Context(), h.api, "a"))
	h.Exec(t, `update dbos.workflow_status set status = 'ENQUEUED' where workflow_uuid = 'a'`)

	h.do(t, claim)
	require.Equal(t, "ENQUEUED", h.Status(t, "a"), "the rate is used up")
	require.Equal(t, "1", h.Text(t, `select count(*) from workflow_coordination.handover`))

	h.Exec(t, `delete from workflow_coordination.recent_start`)
	h.do(t, `select workflow_coordination.confirm_handovers(`+self+`::uuid, '{a}');`+claim)
	require.Equal(t, "PENDING", h.Status(t, "a"))
}
