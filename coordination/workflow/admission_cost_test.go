package workflow_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination/workflow"
)

// addCustomers gives each of 30 partitions one job, and counts the statements that try to claim those. A sequence
// keeps its count although the SDK rolls back a poll that has claimed nothing.
func (s *site) addCustomers(t *testing.T) {
	t.Helper()
	s.Exec(t, `create sequence shop.tries;
		create function shop.count_try() returns trigger language plpgsql security definer
			as 'begin perform nextval(''shop.tries''); return new; end';
		create trigger a_try before update of status on dbos.workflow_status for each row
			when (old.workflow_uuid like 'job-%') execute function shop.count_try();
		select workflow_coordination.submit_workflow(w.application_name, w.application_version, w.queue_name, w.name, 'job-' || n, '""',
			jsonb_build_object('partition', n::text)) from dbos.workflow_status w, generate_series(1, 30) n where w.workflow_uuid = 'first'`)
}

func TestOpenPerPartition_PollsSpendNoStatementOnBlockedPartitions(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.queue.Concurrency, s.queue.OpenPerPartition = 10, 1
	s.work(t, receive)
	s.submitTo(t, "1", 0, "first")
	s.await(t, "DELAYED", "first")
	s.Exec(t, `insert into workflow_coordination.open_workflow
		select 'open-' || n, $1, hashtextextended(n::text, 0) from generate_series(2, 30) n`, queue)
	s.addCustomers(t)

	s.submitTo(t, "free", 0, "free")
	s.await(t, "DELAYED", "free")
	require.Equal(t, "0", s.Text(t, `select nextval('shop.tries') - 1`))
	s.send(t, "first", "")
	s.await(t, "DELAYED", "job-1")
}

func TestRate_ThatIsUsedUpEndsThePollOfAllPartitions(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.queue.Concurrency, s.queue.PerPartition, s.queue.Rate = 10, 1, workflow.Rate{Starts: 1, Per: time.Hour}
	s.work(t, receive)
	s.submitTo(t, "1", 0, "first")
	s.await(t, "DELAYED", "first")
	s.addCustomers(t)

	// A poll that tried every partition would lock every job before it tried any again.
	s.Await(t, "true", `select last_value >= 3 and last_value > 1 + (select count(*) from dbos.workflow_status
		where workflow_uuid like 'job-%' and xmax <> 0) from shop.tries`)
	require.Equal(t, "true", s.Text(t, `select last_value < 30 from shop.tries`))
	s.send(t, "first", "woken")
	require.Equal(t, "woken", s.result(t, "first"))
}
