package journal_test

import (
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination/journal"
)

// symptoms runs one check, and also returns how many buffers of tables and indexes it has read.
func (c *crowd) symptoms(t *testing.T, name string) (found []journal.Symptom, read int) {
	t.Helper()
	const fetched = `select sum(pg_stat_get_xact_blocks_fetched(oid))::bigint from pg_class
		where relnamespace in ('dbos'::regnamespace, 'workflow_coordination'::regnamespace)`
	require.NoError(t, journal.Look(t.Context(), c.owner, func(tx pgx.Tx) (err error) {
		before := one[int](t, tx, fetched)
		found, err = journal.Symptoms(t.Context(), tx, name, journal.Bounds{Limit: 10})
		read = one[int](t, tx, fetched) - before
		return err
	}))
	return found, read
}

func TestSymptoms_LookNothingUpForEachWaitingWorkflow(t *testing.T) {
	t.Parallel()
	const small, large = 1000, 10000
	const onePass = large / 10 // a buffer holds more than ten workflows
	allowedGrowth := map[string]int{"long_wait": 30, "last_attempt": onePass, "unserved_queue": onePass}
	c, _ := withQueue(t, configure("", ""))
	c.refunded(t, "ended", 1)
	measure := func(from, to int) map[string]int {
		c.exec(t, jobs("ENQUEUED", "null"), from, to)
		c.exec(t, `analyze dbos.workflow_status, workflow_coordination.executor, workflow_coordination.takeover`)
		read := map[string]int{}
		for name := range allowedGrowth {
			_, read[name] = c.symptoms(t, name)
		}
		return read
	}
	before, after := measure(1, small), measure(small+1, large)
	t.Logf("buffers: %v, then %v", before, after)
	for name, growth := range allowedGrowth {
		assert.LessOrEqual(t, after[name], before[name]+growth, name)
	}
}

func TestSymptoms_AreFoundInALongQueue(t *testing.T) {
	t.Parallel()
	c, _ := withQueue(t, configure("", ""))
	c.exec(t, jobs("ENQUEUED", "null"), 1, 1200)
	c.exec(t, `update dbos.workflow_status set priority = 5, updated_at = 1 where workflow_uuid = 'job-1';
		update dbos.workflow_status set application_version = null where workflow_uuid = 'job-3';
		update dbos.workflow_status set application_version = 'stranded' where workflow_uuid = 'job-4'`)
	c.exec(t, `update dbos.workflow_status set recovery_attempts = $1 where workflow_uuid in ('job-5', 'job-1100')`, journal.MaxAttempts-1)
	c.refunded(t, "job-2", journal.ClaimCeiling-1)
	for name, want := range map[string]map[string]int64{
		"long_wait":      {"q": 1},
		"unserved_queue": {"q": 1199},
		"last_attempt":   {"job-2": 0, "job-5": journal.MaxAttempts - 1, "job-1100": journal.MaxAttempts - 1},
	} {
		found, _ := c.symptoms(t, name)
		counts := map[string]int64{}
		for _, s := range found {
			counts[s.Object] += s.Count
		}
		assert.Equal(t, want, counts, name)
	}
}
