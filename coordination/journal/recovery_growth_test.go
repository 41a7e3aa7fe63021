package journal_test

import (
	"strconv"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/test/harness/fixture"
	"github.com/kesita/platform/test/harness/journaltest"
)

// blocksRead returns how many blocks a statement reads from tables and from temporary files. With the least work_mem, a list
// of a few thousand entries is such a file, so the count shows how often the statement searches it.
func blocksRead(t *testing.T, conn *pgx.Conn, sql string, args ...any) int {
	t.Helper()
	_, err := conn.Exec(t.Context(), `set work_mem = '64kB'; set hash_mem_multiplier = 1`)
	require.NoError(t, err)
	plan := one[[]struct {
		Plan struct {
			Hit       int `json:"Shared Hit Blocks"`
			Read      int `json:"Shared Read Blocks"`
			Temporary int `json:"Temp Read Blocks"`
		}
	}](t, conn, `explain (analyze, buffers, format json) `+sql, args...)[0].Plan
	t.Logf("blocks: %+v", plan)
	return plan.Hit + plan.Read + plan.Temporary
}

// claims returns a session of a new executor, its ID, and the IDs of its running workflows.
func (c *crowd) claims(t testing.TB, count int) (conn *pgx.Conn, executor string, ids []string) {
	t.Helper()
	id := c.executor(t, "live")
	journaltest.Backlog(t, c.owner, id, fixture.Application, c.version, c.name("order"), count)
	return c.db.As(t, id), id.String(), one[[]string](t, c.owner, `select array_agg(workflow_uuid) from dbos.workflow_status`)
}

const noteSlowSteps = `select workflow_coordination.note_slow_steps($1, $2)`

func retryingSteps(ids []string) (steps []journal.StepReport) {
	for i, id := range ids {
		steps = append(steps, journal.StepReport{WorkflowID: id, Step: "notify", Try: 2, Pausing: i%10 > 0, Fault: "503", Error: "the partner is down"})
	}
	return steps
}

func TestStepReports_DoNotSearchThePreviousReportForEachStep(t *testing.T) {
	t.Parallel()
	c := newCrowd(t, fixture.Copy(t))
	conn, executor, ids := c.claims(t, 2000)
	first := blocksRead(t, conn, noteSlowSteps, executor, retryingSteps(ids))
	c.exec(t, `update workflow_coordination.slow_step set blocker = workflow_id`)

	require.Less(t, blocksRead(t, conn, noteSlowSteps, executor, retryingSteps(ids)), 2*first)
	require.Equal(t, len(ids), one[int](t, c.owner, `select count(*) from workflow_coordination.slow_step
		where blocker is not distinct from case when pausing then workflow_id end`), "only a pausing step keeps its blocker")
}

func TestFailingWorkflows_DoesNotSearchAllReportsForEachWorkflow(t *testing.T) {
	t.Parallel()
	c := newCrowd(t, fixture.Copy(t))
	conn, executor, ids := c.claims(t, 2000)
	blocksRead(t, conn, noteSlowSteps, executor, retryingSteps(ids))
	const retrying = `select sum(retrying) from workflow_coordination.failing_workflows()`

	require.Equal(t, len(ids), one[int](t, conn, retrying))
	require.Less(t, blocksRead(t, conn, retrying), 20*len(ids))
}

func BenchmarkStepReport(b *testing.B) {
	for _, count := range []int{500, 5000} {
		b.Run(strconv.Itoa(count), func(b *testing.B) {
			conn, executor, ids := newCrowd(b, fixture.Copy(b)).claims(b, count)
			steps := retryingSteps(ids)
			for b.Loop() {
				_, err := conn.Exec(b.Context(), noteSlowSteps, executor, steps)
				require.NoError(b, err)
			}
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*count), "ns/step")
		})
	}
}

func TestRejoin_DoesNotSearchAllClaimsForEachRun(t *testing.T) {
	t.Parallel()
	conn, executor, ids := newCrowd(t, fixture.Copy(t)).claims(t, 3000)
	const check = `select workflow_coordination.check_runs($1, $2, '{}', '{}', '{}', '{}', '{}', false, 0, 4, 100)`
	ids = append(ids, "unclaimed", "unclaimed")

	require.Equal(t, []string{"unclaimed"}, one[[]string](t, conn, check, executor, ids))
	require.Less(t, blocksRead(t, conn, check, executor, ids), 6*len(ids))
}

// sleepingParents adds workflows that sleep, each with a child that ended long ago.
func (c *crowd) sleepingParents(t testing.TB, count int) {
	t.Helper()
	c.exec(t, `insert into dbos.workflow_status (workflow_uuid, status, created_at, completed_at, parent_workflow_id)
		select 'parent' || n, 'DELAYED', n, null, null from generate_series(1, $1::integer) n union all
		select 'child' || n, 'SUCCESS', n, n, 'parent' || n from generate_series(1, $1::integer) n`, count)
	c.exec(t, `insert into dbos.operation_outputs (workflow_uuid, function_id, function_name)
		select 'parent' || n, 0, 'start' from generate_series(1, $1::integer) n`, count)
}

func TestRetention_ReadsOnlyTheParentOfASleepersChild(t *testing.T) {
	t.Parallel()
	const children = 500
	c := newCrowd(t, fixture.Copy(t))
	c.sleepingParents(t, children)
	executor := c.executor(t, "live")
	conn := c.db.As(t, executor)
	const retire = `select deleted from workflow_coordination.retire_workflows($1, 86400000, $2, 0, '')`

	require.Zero(t, one[int](t, conn, retire, executor, children))
	require.Less(t, blocksRead(t, conn, retire, executor, children), 9*children)
}

func BenchmarkRetentionWithSleepingParents(b *testing.B) {
	c := newCrowd(b, fixture.Copy(b))
	c.sleepingParents(b, 20_000)
	c.exec(b, `analyze`)
	j := c.scanner(b)
	for b.Loop() {
		require.Zero(b, round(b, j, 500))
	}
}
