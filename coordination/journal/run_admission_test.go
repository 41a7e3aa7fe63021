package journal_test

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestStartablePartitions_ListsABlockedPartitionAgainWhenItCanStart(t *testing.T) {
	t.Parallel()
	const holder = ` where workflow_uuid = 'job-1'`
	for name, change := range map[string]string{
		"ItsWorkflowEnds":      `update dbos.workflow_status set status = 'SUCCESS'` + holder,
		"ItsWorkflowWakes":     `update dbos.workflow_status set status = 'ENQUEUED'` + holder,
		"TheSDKCancelsIt":      `update dbos.workflow_status set status = 'CANCELLED', queue_name = null` + holder,
		"TheSDKDeletesIt":      `delete from dbos.workflow_status` + holder,
		"APlainWorkflowIsNext": `update dbos.workflow_status set status = status, class_name = null where workflow_uuid = 'job-2'`,
		"TheLimitIsRaised": `update workflow_coordination.queue_limit set configuration = jsonb_set(configuration, '{limits,q,open}', '2');
			select workflow_coordination.limit_starts()`,
		"AMarkIsMissing": `delete from workflow_coordination.open_workflow;` + configure(oneOpen, onePlace),
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c, worker := withQueue(t, configure(oneOpen, onePlace))
			c.exec(t, jobs("ENQUEUED", "'ann'"), 1, 2)
			for range 2 { // a poll may fail to claim what it has listed
				require.Equal(t, []string{"ann"}, one[[]string](t, worker, listStartable))
			}
			c.exec(t, claimJob(1))
			require.Empty(t, one[[]string](t, worker, listStartable))

			tx, err := c.owner.Begin(t.Context())
			require.NoError(t, err)
			defer func() { _ = tx.Rollback(t.Context()) }()
			_, err = tx.Exec(t.Context(), change)
			require.NoError(t, err)
			require.Empty(t, one[[]string](t, worker, listStartable))
			require.NoError(t, tx.Commit(t.Context()))
			require.Equal(t, []string{"ann"}, one[[]string](t, worker, listStartable))
		})
	}
}

func TestLimitQueues_FindsWorkInTheMiddleOfABlockedBacklogEveryTenMinutes(t *testing.T) {
	t.Parallel()
	c, worker := withQueue(t, configure(oneOpen, onePlace))
	c.exec(t, openJobs, 0, 0)
	c.exec(t, jobs("ENQUEUED", "case n when 150 then null when 151 then 'unmarked' else '0' end"), 1, 300)
	c.exec(t, `delete from workflow_coordination.partition_mark;
		update workflow_coordination.executor set registered_at = now() - interval '595 s';`+configure(oneOpen, onePlace))
	require.ElementsMatch(t, []string{"-", "unmarked"}, one[[]string](t, worker, listStartable))
}

func TestRate_CountsExactly(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]string{
		"StartsOfSchemaVersion10": `alter table workflow_coordination.recent_start drop column number;
			drop index workflow_coordination.recent_start_partition`,
		"TheClockWasSetBack": `update workflow_coordination.recent_start set started_ms = started_ms + 600000`,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c, _ := withQueue(t, configure(smallRate, ""))
			c.exec(t, jobs("ENQUEUED", "null"), 1, 9)
			c.exec(t, claimJob(1)+";"+claimJob(2)+";"+change)
			c.db.Migrate(t)
			for n := 3; n <= 9; n++ {
				c.exec(t, claimJob(n))
			}
			require.Equal(t, 5, one[int](t, c.owner, `select count(*) from dbos.workflow_status where status = 'PENDING'`))
		})
	}
}

func TestStartablePartitions_ListsWokenWorkBehindThatOfAnotherVersionAfterALaunch(t *testing.T) {
	t.Parallel()
	c, worker := withQueue(t, configure(oneOpen, onePlace))
	c.exec(t, openJobs, 0, 1)
	c.exec(t, jobs("ENQUEUED", "(n = 150)::integer"), 1, 300)
	c.exec(t, `update dbos.workflow_status set priority = 1 << 31 where created_at <= 150;
		update dbos.workflow_status set application_version = 'stranded' where created_at < 150;
		delete from workflow_coordination.queue_limit`)
	_, err := worker.Exec(t.Context(), configure(oneOpen, onePlace)+";"+configure(oneOpen, onePlace))
	require.NoError(t, err)
	require.Contains(t, one[[]string](t, worker, listStartable), "1")
}

func TestStartablePartitions_LeavesThoseOfAnotherVersionToItsWorkers(t *testing.T) {
	t.Parallel()
	c, worker := withQueue(t, configure(oneOpen, onePlace))
	c.exec(t, jobs("ENQUEUED", "n"), 1, 300)
	c.exec(t, `update dbos.workflow_status set application_version = case when created_at > 2 then 'other' end where created_at > 1`)
	require.Equal(t, []string{"1", "2"}, one[[]string](t, worker, listStartable))

	c.version = "other"
	require.Len(t, one[[]string](t, c.db.As(t, c.executor(t, "live")), listStartable), 100)
}
