package journal_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/coordination/timing"
	"github.com/kesita/platform/test/harness/fixture"
	"github.com/kesita/platform/test/harness/journaltest"
)

// What joint deaths do to the innocent, and what becomes of claims that nobody runs.
func setAside() rules {
	return rules{
		"GroupsDoubleWhileNothingDiesAndBeginAnewAfterADeath": groupsDouble,
		"OneGroupReturnsAtATimeHoweverManyScanners":           oneGroupAtATime,
		"TheNextGroupWaitsUntilTheWorkerOfTheLastHasSurvived": nextGroupWaits,
		"AGroupThatNobodyClaimsHoldsTheNextUpForOneProbation": unclaimedGroup,
		"WhoCameThroughItsProbationGetsTheAttemptBack":        acquittalRefunds,
		"AWorkflowThatKillsSlowlyIsNotAcquitted":              slowPoisonIsNotAcquitted,
		"ALockedHeldWorkflowHoldsNoOtherUp":                   lockedHeldWorkflow,
		"AnOrderlyStopEndsNoProbation":                        orderlyStopKeepsProbation,
		"AHeldWorkflowWithItsAttemptsBackReturnsAtOnce":       grantedReturns,
		"OnlyTheCulpritLosesAnAttempt":                        onlyTheCulpritPays,
		"AClaimThatNeverRanGoesBackUncountedAndOnlyOnce":      strayGoesBackUncounted,
		"AClaimWithALostOutcomeGoesBackCounted":               lostOutcomeGoesBackCounted,
		"AStrayThatRanFourTimesIsQuarantined":                 strayThatRanFourTimes,
		"AStrayThatNeverRunsIsQuarantinedAtTheHundredthClaim": strayThatNeverRuns,
		"AnUnknownWorkflowIsParkedUntilItIsRetried":           unknownWorkflowIsParked,
	}
}

// claimWaiting does what a worker's dequeue does to everything that waits, and returns the names.
func (c *crowd) claimWaiting(t require.TestingT, executor uuid.UUID) []string {
	rows, err := c.owner.Query(context.Background(), `update dbos.workflow_status set status = 'PENDING', executor_id = $2::uuid::text,
		recovery_attempts = recovery_attempts + 1, started_at_epoch_ms = floor(extract(epoch from clock_timestamp()) * 1000)
		where status = 'ENQUEUED' and application_version = $1 returning workflow_uuid`, c.version, executor)
	require.NoError(t, err)
	ids, err := pgx.CollectRows(rows, pgx.RowTo[string])
	require.NoError(t, err)
	for i := range ids {
		ids[i] = strings.TrimSuffix(ids[i], "-"+c.version)
	}
	return ids
}

// nextGroup is what one scan lets go.
func (c *crowd) nextGroup(t require.TestingT, scanner *journal.Journal) []string {
	held, _, err := scanner.ReturnSetAside(context.Background(), timing.Production())
	require.NoError(t, err)
	return held
}

// finish ends all that an executor runs.
func (c *crowd) finish(t require.TestingT, executor uuid.UUID) {
	c.exec(t, `update dbos.workflow_status set status = 'SUCCESS'
		where status = 'PENDING' and executor_id = $1::uuid::text and started_at_epoch_ms is not null`, executor)
}

// survive makes the claims of an executor so much older than its last renewal.
func (c *crowd) survive(t require.TestingT, executor uuid.UUID, d time.Duration) {
	c.exec(t, `update workflow_coordination.executor set heartbeat_at = clock_timestamp() + $2 where executor_id = $1`, executor, d)
}

// All workflows share two lost workers. Then one worker claims whatever returns, and dies with all of it when the poison is among it, as
// every worker does when a query takes the database down. The poison comes last, which is the worst place. docs/internals.md has the numbers.
func TestTheInnocentReturnAndOnlyThePoisonIsQuarantined(t *testing.T) {
	t.Parallel()
	for name, want := range map[string]struct {
		innocent, scans, deaths int
		quarantined             string
	}{
		"TwentyNeighbours":                  {20, 11, 4, "poison"},
		"AThousandAfterTwoOutages":          {1000, 10, 2, ""},
		"AThousandAndAQueryThatEndsThemAll": {1000, 51, 5, "poison"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newCrowd(t, fixture.Copy(t))
			scanner, lost := c.scanner(t), c.executor(t, "expired")
			journaltest.Backlog(t, c.owner, lost, fixture.Application, c.version, "innocent", want.innocent)
			if want.quarantined != "" {
				c.insert(t, c.pending("poison", lost).With("created_at", time.Now().Add(time.Hour).UnixMilli()))
			}
			c.exec(t, `update dbos.workflow_status set recovery_attempts = 2`)
			c.recover(t, scanner, lost)
			scans, deaths := 0, 2
			for ; len(c.nextGroup(t, scanner)) > 0; scans++ {
				worker := c.executor(t, "expired")
				if slices.Contains(c.claimWaiting(t, worker), "poison") {
					deaths++
					c.recover(t, scanner, worker)
				}
				c.finish(t, worker)
			}
			require.Equal(t, want.quarantined, one[string](t, c.owner, `select coalesce(string_agg(split_part(workflow_id, '-', 1), ' '), '') from workflow_coordination.set_aside`))
			require.Equal(t, want.innocent, one[int](t, c.owner, `select count(*) from dbos.workflow_status where status = 'SUCCESS'`))
			require.Equal(t, []int{want.scans, want.deaths}, []int{scans, deaths}, "scans and lost workers")
		})
	}
}

// hold has count workflows lose their second worker.
func (c *crowd) hold(t testing.TB, scanner *journal.Journal, count int) {
	t.Helper()
	lost := c.executor(t, "expired")
	for i := range count {
		c.insert(t, c.pending(fmt.Sprint("suspect-", i), lost).With("recovery_attempts", 2))
	}
	require.Equal(t, count, c.recover(t, scanner, lost).Held)
}

// try lets the next group go, which must be of that size, and returns the new worker that claimed it.
func (c *crowd) try(t require.TestingT, scanner *journal.Journal, size int) (worker uuid.UUID) {
	require.Len(t, c.nextGroup(t, scanner), size)
	worker = c.executor(t, "live")
	require.Len(t, c.claimWaiting(t, worker), size)
	return worker
}

// lose lets an executor's lease expire, and takes it over.
func (c *crowd) lose(t require.TestingT, scanner *journal.Journal, executor uuid.UUID) journal.Recovery {
	c.expire(t, executor)
	return c.recover(t, scanner, executor)
}

func groupsDouble(t *testing.T, c *crowd) {
	scanner := c.scanner(t)
	c.hold(t, scanner, 10)
	c.finish(t, c.try(t, scanner, 1))
	c.survive(t, c.try(t, scanner, 2), time.Minute)
	c.lose(t, scanner, c.try(t, scanner, 4))
	for _, size := range []int{1, 2, 1, 1, 1, 1, 0} { // those four come last, and alone
		c.finish(t, c.try(t, scanner, size))
	}
}

func oneGroupAtATime(t *testing.T, c *crowd) {
	c.hold(t, c.scanner(t), 5)
	ended := make(chan error, 8)
	for range cap(ended) {
		peer, _ := c.patient(t)
		go func() {
			_, _, err := peer.ReturnSetAside(context.Background(), timing.Production())
			ended <- err
		}()
	}
	for range cap(ended) {
		require.NoError(t, <-ended)
	}
	require.Len(t, c.claimWaiting(t, uuid.New()), 1)
}

// Time alone proves nothing: a worker that was killed at once keeps its lease for longer than a group's probation.
func nextGroupWaits(t *testing.T, c *crowd) {
	scanner := c.scanner(t)
	c.hold(t, scanner, 3)
	worker := c.try(t, scanner, 1)
	c.exec(t, `update workflow_coordination.set_aside set since = since - interval '1 min', returned_at = returned_at - interval '1 min' where workflow_id like $1`, c.name("%"))
	require.Empty(t, c.nextGroup(t, scanner))
	c.survive(t, worker, timing.Production().Probation)
	c.lose(t, scanner, c.try(t, scanner, 2))
	worker = c.try(t, scanner, 1)
	c.survive(t, worker, timing.Production().Probation)
	require.Empty(t, c.nextGroup(t, scanner), "a last attempt has longer")
	c.survive(t, worker, timing.Production().StepExecute)
	require.Len(t, c.lose(t, scanner, c.try(t, scanner, 1)).Quarantined, 1)
	require.Empty(t, c.lose(t, scanner, worker).Quarantined, "the one before it was not alone any more")
}

// Its queue is full, or nobody serves it.
func unclaimedGroup(t *testing.T, c *crowd) {
	scanner := c.scanner(t)
	c.hold(t, scanner, 2)
	require.Len(t, c.nextGroup(t, scanner), 1)
	require.Empty(t, c.nextGroup(t, scanner))
	c.exec(t, `update workflow_coordination.set_aside set returned_at = returned_at - interval '1 min' where workflow_id like $1`, c.name("%"))
	require.Len(t, c.nextGroup(t, scanner), 1)
}

// A long workflow meets one fail-over after the other, and between them it records a step or sleeps.
func acquittalRefunds(t *testing.T, c *crowd) {
	scanner := c.scanner(t)
	c.hold(t, scanner, 1)
	for step := range 6 {
		worker := c.try(t, scanner, 1)
		if step < 3 {
			c.exec(t, `insert into dbos.operation_outputs (workflow_uuid, function_id) values ($1, $2)`, c.name("suspect-0"), step)
		} else {
			c.exec(t, `update dbos.operation_outputs set function_name = 'DBOS.sleep', completed_at_epoch_ms = 9e12 where workflow_uuid = $1`, c.name("suspect-0"))
			c.survive(t, worker, timing.Production().Probation)
		}
		c.nextGroup(t, scanner)
		require.InDelta(t, 2, c.read(t, "suspect-0")["recovery_attempts"], 0)
		require.Equal(t, 1, c.lose(t, scanner, worker).Held)
	}
}

func slowPoisonIsNotAcquitted(t *testing.T, c *crowd) {
	scanner := c.scanner(t)
	c.hold(t, scanner, 1)
	for range 2 {
		worker := c.try(t, scanner, 1)
		c.survive(t, worker, 24*time.Hour)
		c.nextGroup(t, scanner)
		c.lose(t, scanner, worker)
	}
	require.Equal(t, "attempts_exhausted", c.quarantined(t, "suspect-0").Reason)
}

func lockedHeldWorkflow(t *testing.T, c *crowd) {
	scanner := c.scanner(t)
	c.hold(t, scanner, 2)
	c.lock(t, "suspect-0")
	require.Equal(t, []string{c.name("suspect-1")}, c.nextGroup(t, scanner))
}

func orderlyStopKeepsProbation(t *testing.T, c *crowd) {
	scanner := c.scanner(t)
	c.hold(t, scanner, 2)
	require.Len(t, c.nextGroup(t, scanner), 1)
	worker := c.executor(t, "released")
	require.Len(t, c.claimWaiting(t, worker), 1)
	require.Equal(t, 1, c.recover(t, scanner, worker).Reenqueued)
	require.Empty(t, c.nextGroup(t, scanner))
}

func grantedReturns(t *testing.T, c *crowd) {
	c.hold(t, c.scanner(t), 2)
	before, err := journal.NewOperator(c.owner).Grant(t.Context(), c.name("suspect-0"))
	require.NoError(t, err)
	require.EqualValues(t, 2, *before)
	for id, want := range map[string][]any{"suspect-0": {"ENQUEUED", 0.0}, "suspect-1": {"PENDING", 2.0}} {
		row := c.read(t, id)
		require.Equal(t, want, []any{row["status"], row["recovery_attempts"]}, id)
	}
}

// Twenty neighbours share all four workers with a workflow that panics.
func onlyTheCulpritPays(t *testing.T, c *crowd) {
	scanner, lost := c.scanner(t), c.executor(t, "live")
	journaltest.Backlog(t, c.owner, lost, fixture.Application, c.version, c.name("innocent"), 20)
	c.insert(t, c.pending("poison", lost))
	for range journal.MaxAttempts {
		c.claimWaiting(t, lost)
		c.exec(t, `update workflow_coordination.executor set culprits = array[$2] where executor_id = $1`, lost, c.name("poison"))
		require.Zero(t, c.lose(t, scanner, lost).Held)
		lost = c.executor(t, "live")
	}
	require.Equal(t, 4, c.quarantined(t, "poison").Attempts)
	require.Equal(t, 20, one[int](t, c.owner, `select count(*) from dbos.workflow_status where application_version = $1
		and status = 'ENQUEUED' and recovery_attempts = 0`, c.version))
}

// stray makes one workflow that the executor claimed, and returns its claim as the executor sees it.
func (c *crowd) stray(t testing.TB) (*journal.Journal, journal.Claim) {
	t.Helper()
	id := c.executor(t, "live")
	own := journal.Open(c.pool(t, id), id)
	c.insert(t, c.pending("stray", id).With("status", "ENQUEUED").With("recovery_attempts", 1))
	require.Len(t, c.claimWaiting(t, id), 1)
	claims, err := own.OwnClaims(t.Context())
	require.NoError(t, err)
	require.Len(t, claims, 1)
	return own, claims[0]
}

func strayGoesBackUncounted(t *testing.T, c *crowd) {
	own, claim := c.stray(t)
	done, err := own.ReturnClaim(t.Context(), claim, journal.Return{Refund: true})
	require.NoError(t, err)
	require.Equal(t, journal.BackInQueue, done)
	row := c.read(t, "stray")
	require.Equal(t, "ENQUEUED", row["status"])
	require.Equal(t, "orders", row["queue_name"])
	require.InDelta(t, 1, row["recovery_attempts"], 0)
	peer := c.executor(t, "live")
	require.Len(t, c.claimWaiting(t, peer), 1)
	require.Equal(t, 1, c.refunds(t, "stray"), "the ceiling counts it")
	done, err = own.ReturnClaim(t.Context(), claim, journal.Return{Refund: true})
	require.NoError(t, err)
	require.Equal(t, journal.MovedOn, done, "the row belongs to a peer now")
	require.Equal(t, "returned", c.takeovers(t, "stray")[0].Action)
}

func lostOutcomeGoesBackCounted(t *testing.T, c *crowd) {
	own, claim := c.stray(t)
	done, err := own.ReturnClaim(t.Context(), claim, journal.Return{})
	require.NoError(t, err)
	require.Equal(t, journal.BackInQueue, done)
	require.InDelta(t, 2, c.read(t, "stray")["recovery_attempts"], 0)
}

// returnAgain puts the stray back and claims it again, as often as there are answers; nothing is quarantined unwarned.
func (c *crowd) returnAgain(t *testing.T, own *journal.Journal, claim journal.Claim, how journal.Return, answers ...journal.Returned) {
	t.Helper()
	for _, want := range answers {
		done, err := own.ReturnClaim(t.Context(), claim, how)
		require.NoError(t, err)
		require.Equal(t, want, done)
		c.claimWaiting(t, uuid.MustParse(c.read(t, "stray")["executor_id"].(string)))
		list, err := own.OwnClaims(t.Context())
		require.NoError(t, err)
		if len(list) > 0 {
			claim = list[0]
		}
	}
}

// A claim whose outcome is lost again and again uses its attempts up, and no fifth one is made.
func strayThatRanFourTimes(t *testing.T, c *crowd) {
	own, claim := c.stray(t)
	c.exec(t, `update dbos.workflow_status set recovery_attempts = 3, deduplication_id = $1 where workflow_uuid = $1`, c.name("stray"))
	c.returnAgain(t, own, claim, journal.Return{}, journal.LastChance, journal.OutOfAttempts)
	row, q := c.read(t, "stray"), c.quarantined(t, "stray")
	require.Equal(t, []any{"MAX_RECOVERY_ATTEMPTS_EXCEEDED", nil, nil}, []any{row["status"], row["queue_name"], row["deduplication_id"]})
	require.NotNil(t, row["completed_at"])
	require.Equal(t, []any{"orders", c.name("stray"), "attempts_exhausted", 4, false}, []any{q.Queue, q.Dedup, q.Reason, q.Attempts, q.Signalled})
	require.Equal(t, "quarantined", c.takeovers(t, "stray")[1].Action)
}

// What fails before it starts, each time, does not go round for ever.
func strayThatNeverRuns(t *testing.T, c *crowd) {
	own, claim := c.stray(t)
	c.refunded(t, c.name("stray"), 96)
	c.returnAgain(t, own, claim, journal.Return{Refund: true}, journal.BackInQueue, journal.LastChance, journal.OutOfAttempts)
	require.Equal(t, "claim_ceiling", c.quarantined(t, "stray").Reason)
}

func unknownWorkflowIsParked(t *testing.T, c *crowd) {
	own, claim := c.stray(t)
	returned, err := own.ReturnClaim(t.Context(), claim, journal.Return{Refund: true, Park: true})
	require.NoError(t, err)
	require.Equal(t, journal.Parked, returned)
	row := c.read(t, "stray")
	require.Equal(t, []any{"PENDING", "orders"}, []any{row["status"], row["queue_name"]})
	done, err := journal.NewOperator(c.owner).Retry(t.Context(), c.name("stray"))
	require.NoError(t, err)
	require.True(t, done)
	require.Equal(t, "ENQUEUED", c.read(t, "stray")["status"])
	done, err = journal.NewOperator(c.owner).Retry(t.Context(), c.name("stray"))
	require.NoError(t, err)
	require.False(t, done)
}
