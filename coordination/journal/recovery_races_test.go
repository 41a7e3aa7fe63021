package journal_test

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/coordination/pgerr"
	"github.com/kesita/platform/test/harness/fixture"
	"github.com/kesita/platform/test/harness/journaltest"
)

// The limit of one scan and who may not use it up.
func limits() rules {
	return rules{
		"RowsThatCannotBeRecoveredDoNotUseTheLimitUp": foreignRowsDoNotUseTheLimitUp,
		"LockedExecutorsDoNotUseTheLimitUp":           lockedExecutorsDoNotUseTheLimitUp,
	}
}

func foreignRowsDoNotUseTheLimitUp(t *testing.T, _ *crowd) {
	c := aloneWithLimit(t)
	scanner := c.scanner(t)
	for i, id := range c.executors(t, "released", 110) {
		c.insert(t, c.pending(fmt.Sprint("foreign", i), id).With("application_name", "kesita-other"))
	}
	lost := c.executor(t, "expired")
	require.Equal(t, []uuid.UUID{lost}, c.candidates(t, scanner))
}

func lockedExecutorsDoNotUseTheLimitUp(t *testing.T, _ *crowd) {
	c := aloneWithLimit(t)
	scanner := c.scanner(t)
	frozen := c.executors(t, "expired", 110)
	lost := c.executor(t, "expired")
	tx, err := c.owner.Begin(t.Context())
	require.NoError(t, err)
	defer func() { _ = tx.Rollback(context.Background()) }()
	_, err = tx.Exec(t.Context(), `select from workflow_coordination.executor where executor_id = any ($1) for key share`, frozen)
	require.NoError(t, err)
	listed := map[uuid.UUID]bool{}
	for range 20 { // each scan leaves a tenth out, and another tenth each time
		for _, id := range c.candidates(t, scanner) {
			listed[id] = true
		}
	}
	require.Len(t, listed, len(frozen)+1)
	c.recover(t, scanner, lost)
	r, err := scanner.Recover(t.Context(), frozen[0])
	require.NoError(t, err)
	require.Equal(t, "busy", r.Outcome)
}

// What happens while something else happens.
func races() rules {
	return rules{
		"WorkThatFinishesDuringATakeoverIsNotOverwritten":   finishingWorkIsNotOverwritten,
		"AScannerThatDiesInTheMiddleLeavesNothingHalfDone":  dyingScannerLeavesNothing,
		"AMessageThatIsBeingSentHoldsNoMoveUp":              openMessageHoldsNothingUp,
		"FiveScannersMoveEachWorkflowOnce":                  scannersMoveEachWorkflowOnce,
		"TenThousandWorkflowsMoveWholeAndPeersKeepRenewing": tenThousandMoveWhole,
	}
}

// lock holds a workflow's row until free is called.
func (c *crowd) lock(t testing.TB, id string) (free func()) {
	return c.begin(t, `select from dbos.workflow_status where workflow_uuid = $1 for update`, c.name(id))
}

// obstruct makes a takeover that sets the workflow aside wait in its middle, until free is called.
func (c *crowd) obstruct(t testing.TB, id string) (free func()) {
	return c.begin(t, `insert into workflow_coordination.set_aside (workflow_id, kind, reason) values ($1, 'held', 'lost_workers')`, c.name(id))
}

// begin runs a statement in a transaction that stays open until free is called.
func (c *crowd) begin(t testing.TB, sql string, args ...any) (free func()) {
	t.Helper()
	tx, err := c.owner.Begin(context.Background())
	require.NoError(t, err)
	_, err = tx.Exec(t.Context(), sql, args...)
	require.NoError(t, err)
	free = sync.OnceFunc(func() { _ = tx.Rollback(context.Background()) })
	t.Cleanup(free)
	return free
}

func finishingWorkIsNotOverwritten(t *testing.T, c *crowd) {
	scanner := c.scanner(t)
	for name, change := range map[string]string{
		"finished":  `update dbos.workflow_status set status = 'SUCCESS', completed_at = 1 where workflow_uuid = $1`,
		"failed":    `update dbos.workflow_status set status = 'ERROR', completed_at = 1 where workflow_uuid = $1`,
		"cancelled": `update dbos.workflow_status set status = 'CANCELLED', queue_name = null where workflow_uuid = $1`,
		"resumed":   `update dbos.workflow_status set status = 'ENQUEUED', recovery_attempts = 0 where workflow_uuid = $1`,
		"taken":     `update dbos.workflow_status set executor_id = 'somebody-else' where workflow_uuid = $1`,
		"deleted":   `delete from dbos.workflow_status where workflow_uuid = $1`,
	} {
		lost := c.executor(t, "expired")
		c.insert(t, c.pending(name, lost).With("recovery_attempts", 4), c.pending(name+"-other", lost))
		tx, err := c.owner.Begin(t.Context())
		require.NoError(t, err)
		t.Cleanup(func() { _ = tx.Rollback(context.Background()) })
		_, err = tx.Exec(t.Context(), change, c.name(name))
		require.NoError(t, err)
		r := c.recover(t, scanner, lost)
		require.NoError(t, tx.Commit(t.Context()))
		require.Empty(t, c.recover(t, scanner, lost).Quarantined, name)
		require.Empty(t, r.Quarantined, name)
		require.Equal(t, 1, r.Reenqueued, name)
		require.Empty(t, c.takeovers(t, name), name)
		if row := c.read(t, name); name == "deleted" {
			require.Nil(t, row)
		} else {
			require.NotEqual(t, "MAX_RECOVERY_ATTEMPTS_EXCEEDED", row["status"], name)
			require.InDelta(t, 1_700_000_002_000, row["updated_at"], 0, name)
		}
	}
}

// The scanner's session ends between the revocation and the last workflow.
func dyingScannerLeavesNothing(t *testing.T, c *crowd) {
	scanner, id := c.patient(t)
	lost := c.executor(t, "expired")
	c.insert(t, c.pending("a", lost), c.pending("b", lost).With("recovery_attempts", 2), c.pending("c", lost))
	free := c.obstruct(t, "b")
	before := c.read(t, "a")
	failed := make(chan error, 1)
	go func() {
		_, err := scanner.Recover(context.Background(), lost)
		failed <- err
	}()
	c.exec(t, `select pg_terminate_backend($1)`, c.awaitBlocked(t, id))
	require.Equal(t, pgerr.Outage, pgerr.Of(<-failed))
	free()
	require.Equal(t, "active", c.state(t, lost))
	require.Equal(t, before, c.read(t, "a"))
	require.Empty(t, c.takeovers(t, "a"))
	require.Equal(t, 2, c.recover(t, c.scanner(t), lost).Reenqueued)
}

// An API may keep its transaction open for as long as it likes. A message in it refers to the workflow, whose key no
// move changes.
func openMessageHoldsNothingUp(t *testing.T, c *crowd) {
	scanner := c.scanner(t)
	lost, own := c.executor(t, "expired"), c.executor(t, "live")
	c.insert(t, c.pending("moved", lost), c.pending("suspect", lost).With("recovery_attempts", 2), c.pending("claimed", own))
	tx, err := c.owner.Begin(t.Context())
	require.NoError(t, err)
	defer func() { _ = tx.Rollback(context.Background()) }()
	for _, id := range []string{"moved", "suspect", "claimed"} {
		_, err := tx.Exec(t.Context(), `insert into dbos.notifications (destination_uuid, message) values ($1, 'hello')`, c.name(id))
		require.NoError(t, err)
	}
	moved := c.recover(t, scanner, lost)
	require.Equal(t, []int{1, 1}, []int{moved.Reenqueued, moved.Held})
	require.Len(t, c.nextGroup(t, scanner), 1)
	stray := journal.Open(c.pool(t, own), own)
	claims, err := stray.OwnClaims(t.Context())
	require.NoError(t, err)
	require.Len(t, claims, 1)
	returned, err := stray.ReturnClaim(t.Context(), claims[0], journal.Return{})
	require.NoError(t, err)
	require.Equal(t, journal.BackInQueue, returned)
}

// No leader; who comes second finds the row locked or the executor without work.
func scannersMoveEachWorkflowOnce(t *testing.T, c *crowd) {
	const scanners, workflows, repeats = 5, 200, 5
	crew := make([]*journal.Journal, scanners)
	for i := range crew {
		crew[i] = c.scanner(t)
	}
	for repeat := range repeats {
		lost := c.executor(t, "expired")
		prefix := c.name(fmt.Sprint("r", repeat))
		journaltest.Backlog(t, c.owner, lost, fixture.Application, c.version, prefix, workflows)
		moved := make([]int, scanners)
		start, all := make(chan struct{}), sync.WaitGroup{}
		for i, scanner := range crew {
			all.Go(func() {
				<-start
				for {
					list, err := scanner.Candidates(context.Background(), c.limit)
					if err != nil || !slices.Contains(list, lost) {
						break
					}
					if r, err := scanner.Recover(context.Background(), lost); err == nil {
						moved[i] += r.Reenqueued
					}
				}
			})
		}
		close(start)
		all.Wait()
		sum := 0
		for _, m := range moved {
			sum += m
		}
		for c.state(t, lost) == "active" { // everybody skipped what another held for a moment
			sum += c.recover(t, crew[0], lost).Reenqueued
		}
		require.Equal(t, workflows, sum)
		require.Equal(t, workflows, one[int](t, c.owner, `select count(*) from workflow_coordination.takeover where lost_executor = $1`, lost))
		require.Equal(t, workflows, one[int](t, c.owner, `select count(distinct workflow_id) from workflow_coordination.takeover where lost_executor = $1`, lost))
		require.Equal(t, workflows, one[int](t, c.owner, `select count(*) from dbos.workflow_status
			where executor_id = $1::uuid::text and status = 'ENQUEUED' and recovery_attempts = 1`, lost))
	}
}

// Batches carry a whole backlog, and nobody's lease waits for them.
func tenThousandMoveWhole(t *testing.T, c *crowd) {
	const workflows = 10_000
	scanner, _ := c.patient(t)
	lost, peer := c.executor(t, "expired"), c.executor(t, "live")
	journaltest.Backlog(t, c.owner, lost, fixture.Application, c.version, c.name("mass"), workflows)
	ctx, cancel := context.WithCancel(t.Context())
	slowest := make(chan time.Duration, 1)
	renewals := c.pool(t, peer)
	go func() {
		var longest time.Duration
		for ctx.Err() == nil {
			sent := time.Now()
			if _, err := renewals.Exec(context.Background(), `select workflow_coordination.renew_executor($1)`, peer); err != nil {
				longest = time.Hour
			}
			longest = max(longest, time.Since(sent))
		}
		slowest <- longest
	}()
	began := time.Now()
	moved := c.recover(t, scanner, lost).Reenqueued
	took := time.Since(began)
	cancel()
	longest := <-slowest
	t.Logf("%d workflows moved in %s; a peer's slowest renewal meanwhile took %s", workflows, took, longest)
	require.Equal(t, workflows, moved)
	require.Less(t, longest, fixture.Timing().Scale(10).RenewAttempt)
}
