package journal_test

import (
	"context"
	"io"
	"log/slog"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/coordination/inspect"
	"github.com/kesita/platform/coordination/internal/bulk"
	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/coordination/recovery"
	"github.com/kesita/platform/coordination/timing"
	"github.com/kesita/platform/test/harness/fixture"
	"github.com/kesita/platform/test/harness/journaltest"
)

// withClaims returns a database in which one executor has this many claims.
func withClaims(t *testing.T, state string, claims int) (*crowd, uuid.UUID) {
	t.Helper()
	c := newCrowd(t, fixture.Copy(t))
	executor := c.executor(t, state)
	journaltest.Backlog(t, c.owner, executor, fixture.Application, c.version, "job", claims)
	return c, executor
}

// batches returns how many workflows each transaction has moved.
func (c *crowd) batches(t *testing.T) []int {
	return one[[]int](t, c.owner, `select array(select count(*) from workflow_coordination.takeover group by xmin::text order by 1 desc)`)
}

func recoverOneBatch(t *testing.T, j *journal.Journal, lost uuid.UUID) journal.Recovery {
	t.Helper()
	r, err := j.Recover(bulk.OneBatch(t.Context()), lost)
	require.NoError(t, err)
	return r
}

func TestTakeover_IsFinishedByAnotherPeerWithoutWaitingForFurtherScans(t *testing.T) {
	t.Parallel()
	c, lost := withClaims(t, "expired", 2*bulk.BatchSize+1)
	require.Equal(t, bulk.BatchSize, recoverOneBatch(t, c.scanner(t), lost).Reenqueued)
	require.Equal(t, "revoked", c.state(t, lost))

	limits := timing.Production()
	limits.Scan = time.Hour
	peer := recovery.NewLostWorkers(recovery.Config{
		Journal: c.scanner(t), Timing: limits, Log: event.New(event.JSON(io.Discard, slog.LevelInfo)), Scanned: func(time.Time) {},
		EndSessions: func(context.Context, uuid.UUID) (int, error) { return 0, nil },
	})
	require.NoError(t, peer.RunOnce(t.Context()))
	require.Equal(t, []int{bulk.BatchSize, bulk.BatchSize, 1}, c.batches(t))
	require.True(t, one[bool](t, c.owner, `select bool_and(status = 'ENQUEUED' and recovery_attempts = 1) from dbos.workflow_status`))
}

func TestTakeover_JudgesALaterBatchLikeTheFirst(t *testing.T) {
	t.Parallel()
	for name, k := range map[string]struct{ before, between string }{
		"TheWitnessOfAnOutageHasGone": {
			`update workflow_coordination.executor set away_since = now(), returned_at = now() where expires_at > now()`,
			`update workflow_coordination.executor set away_since = null, returned_at = null where state = 'active'`,
		},
		"AFalseTakeoverHasBeenRefunded": {
			`update workflow_coordination.executor set vanished = 'returned' where expires_at < now()`,
			`select workflow_coordination.refund_false_takeovers(` + onlyExecutor + `)`,
		},
		"ASleepHasEndedSinceTheRevocation": {
			`insert into workflow_coordination.waiting_claim select workflow_uuid, executor_id::uuid, 0 from dbos.workflow_status`,
			`insert into dbos.operation_outputs (workflow_uuid, function_id, function_name, completed_at_epoch_ms)
			 select workflow_id, 0, 'DBOS.sleep', extract(epoch from now()) * 1000 - 1 from workflow_coordination.waiting_claim`,
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c, lost := withClaims(t, "expired", bulk.BatchSize+1)
			scanner := c.scanner(t)
			c.exec(t, `update workflow_coordination.executor set any_login = true`)
			c.exec(t, k.before)
			recoverOneBatch(t, scanner, lost)
			c.exec(t, k.between)
			require.Equal(t, 1, c.recover(t, scanner, lost).Reenqueued)
			require.Zero(t, one[int](t, c.owner, `select max(recovery_attempts) from dbos.workflow_status`))
		})
	}
}

func TestRevoke_MovesAllBatches(t *testing.T) {
	t.Parallel()
	c, lost := withClaims(t, "expired", bulk.BatchSize+1)
	done, err := inspect.Revoke(t.Context(), c.owner, lost, false)
	require.NoError(t, err)
	require.Equal(t, bulk.BatchSize+1, done.Reenqueued)
	require.Equal(t, "expired", done.Cause)
	require.Equal(t, []int{bulk.BatchSize, 1}, c.batches(t))
}

func TestWaitsAndTheirHandBack_GoInBatches(t *testing.T) {
	t.Parallel()
	c, own := withClaims(t, "live", bulk.BatchSize+1)
	j := journal.Open(c.pool(t, own), own)
	require.NoError(t, j.AcceptHandovers(t.Context()))
	ids, waits := one[[]string](t, c.owner, `select array_agg(workflow_uuid) from dbos.workflow_status`), map[string]int{}
	for _, id := range ids {
		waits[id] = 0
	}
	require.NoError(t, j.NoteWaits(t.Context(), waits, []string{"ended"}))
	require.Equal(t, []int{bulk.BatchSize, 1},
		one[[]int](t, c.owner, `select array(select count(*) from workflow_coordination.waiting_claim group by xmin::text order by 1 desc)`))

	returned, err := j.HandBack(t.Context(), journal.Stop{Workflows: ids, Quiet: ids[1:]})
	require.NoError(t, err)
	require.Equal(t, len(ids), returned)
	require.Equal(t, []int{bulk.BatchSize, 1}, c.batches(t))
	require.Equal(t, ids[:1], one[[]string](t, c.owner, `select array_agg(workflow_id) from workflow_coordination.handover`))
}

func TestRecover_MovesAllBatches(t *testing.T) {
	t.Parallel()
	c, lost := withClaims(t, "expired", bulk.BatchSize+1)
	done, err := c.scanner(t).Recover(t.Context(), lost)
	require.NoError(t, err)
	require.Equal(t, bulk.BatchSize+1, done.Reenqueued)
	require.Equal(t, "expired", done.Cause)
	require.Equal(t, []int{bulk.BatchSize, 1}, c.batches(t))
}
