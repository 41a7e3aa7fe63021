package recovery_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/uuid"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/coordination/recovery"
	"github.com/kesita/platform/coordination/timing"
)

// quarantined is a journal with workflows to report and to settle.
type quarantined struct {
	recovery.Journal
	unreported  []journal.Exhausted
	due         []string
	err         error
	settlements []journal.Settlement
	pauses      []time.Duration
}

func (p *quarantined) Adopt(context.Context) (int, bool, error) { return 0, true, p.err }

func (p *quarantined) Signal(_ context.Context, tell func(journal.Exhausted)) (int, error) {
	list := p.unreported
	p.unreported = nil
	for _, q := range list {
		tell(q)
	}
	return len(list), nil
}

func (p *quarantined) Settle(ctx context.Context, settle func(context.Context, string, string) error, retry func(int) time.Duration) (journal.Settlement, error) {
	if len(p.due) == 0 {
		return journal.Settlement{}, nil
	}
	done := journal.Settlement{WorkflowID: p.due[0], Due: true}
	p.due = p.due[1:]
	done.Failure = settle(ctx, done.WorkflowID, "shop.order")
	if done.Failure != nil {
		failures := 1
		for _, s := range p.settlements {
			if s.WorkflowID == done.WorkflowID && s.Failure != nil {
				failures++
			}
		}
		p.pauses = append(p.pauses, retry(failures))
	}
	p.settlements = append(p.settlements, done)
	return done, nil
}

func quarantine(p *quarantined, settle func(ctx context.Context, workflowID, name string) error) (*recovery.Quarantine, *bytes.Buffer) {
	log := &bytes.Buffer{}
	return recovery.NewQuarantine(recovery.Config{
		Journal: p, Settle: settle, Timing: timing.Production(), Log: event.New(event.JSON(log, slog.LevelDebug)),
	}), log
}

// ended are the workflows whose settlement ended since the last call, with a mark for a failure.
func (p *quarantined) ended(t *testing.T, part *recovery.Quarantine) (list []string) {
	t.Helper()
	before := len(p.settlements)
	require.NoError(t, part.RunOnce(t.Context()))
	for _, s := range p.settlements[before:] {
		if s.Failure != nil {
			s.WorkflowID += " failed"
		}
		list = append(list, s.WorkflowID)
	}
	return list
}

// The line names the workflow and how it was lost, and nothing of what was in it.
func TestAQuarantinedWorkflowIsReportedWithItsReason(t *testing.T) {
	t.Parallel()
	lost := uuid.New()
	p := &quarantined{unreported: []journal.Exhausted{
		{WorkflowID: "a", WorkflowName: "shop.order", Attempts: 4, Reason: "attempts_exhausted", LostExecutor: lost},
		{WorkflowID: "b", WorkflowName: "shop.order", Attempts: 1, Reason: "claim_ceiling", LostExecutor: lost},
	}}
	s, lines := quarantine(p, nil)
	require.Empty(t, p.ended(t, s))
	require.Equal(t, []string{
		"ERROR workflow_recovery_exhausted attempts_exhausted a", "ERROR workflow_recovery_exhausted claim_ceiling b",
	}, logged(t, lines))
	require.Contains(t, lines.String(), `"workflow_name":"shop.order","attempts":4,"lost_executor_id":"`+lost.String()+`"`)
}

// A service without a hook leaves its workflows to an operator.
func TestWithoutAHookNothingIsLeftToSettle(t *testing.T) {
	t.Parallel()
	p := &quarantined{due: []string{"a"}, unreported: []journal.Exhausted{{WorkflowID: "a"}}}
	s, _ := quarantine(p, nil)
	require.Len(t, p.ended(t, s), 1)
	require.Empty(t, p.due)
}

// An error and a panic are failures that are signalled; each delays no other, and what a panic says stays out.
func TestAFailedSettlementIsSignalledAndDelaysNoOther(t *testing.T) {
	t.Parallel()
	p := &quarantined{due: []string{"fails", "panics", "settles"}}
	s, lines := quarantine(p, func(_ context.Context, id, name string) error {
		require.Equal(t, "shop.order", name)
		switch id {
		case "fails":
			return errors.New("no such task")
		case "panics":
			panic("the input is 4711")
		}
		return nil
	})
	require.Equal(t, []string{"fails failed", "panics failed", "settles"}, p.ended(t, s))
	require.Equal(t, []string{
		"ERROR workflow_recovery_settlement settlement_failed fails", "ERROR workflow_recovery_settlement settlement_failed panics",
		"INFO executor_recovery settled settles",
	}, logged(t, lines))
	require.NotContains(t, lines.String(), "4711")
	require.ErrorContains(t, p.settlements[1].Failure, "settlement panicked")
}

// Tried again for ever, with pauses that grow from two scans to the watchdog's time.
func TestThePauseAfterAFailureGrows(t *testing.T) {
	t.Parallel()
	p := &quarantined{}
	s, _ := quarantine(p, func(context.Context, string, string) error { return errors.New("no such task") })
	for range 6 {
		p.due = []string{"a"}
		p.ended(t, s)
	}
	require.Equal(t, []time.Duration{
		10 * time.Second, 20 * time.Second, 40 * time.Second, 45 * time.Second, 45 * time.Second, 45 * time.Second,
	}, p.pauses)
}

// The lock on the workflow is a transaction that idles while the hook runs.
func TestASettlementHasHalfTheTimeThatATransactionMayIdle(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		p := &quarantined{due: []string{"slow", "next"}}
		began := time.Now()
		s, lines := quarantine(p, func(ctx context.Context, id, _ string) error {
			if id == "slow" {
				<-ctx.Done()
				return ctx.Err()
			}
			return nil
		})
		require.Equal(t, []string{"slow failed", "next"}, p.ended(t, s))
		require.Equal(t, 5*time.Second, time.Since(began))
		require.ErrorContains(t, p.settlements[0].Failure, "settlement took too long")
		require.Contains(t, lines.String(), "settlement took too long")
	})
}

// A hook that hears no cancellation is left behind once, not once a pass, and holds up no signal.
func TestASettlementThatHearsNothingHoldsUpNoReport(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		released := make(chan struct{})
		p := &quarantined{due: []string{"deaf", "next"}}
		s, lines := quarantine(p, func(_ context.Context, id, _ string) error {
			if id == "deaf" {
				<-released
			}
			return nil
		})
		require.Equal(t, []string{"deaf failed"}, p.ended(t, s))
		p.unreported = []journal.Exhausted{{WorkflowID: "new", Reason: "attempts_exhausted"}}
		require.Empty(t, p.ended(t, s))
		require.Equal(t, []string{
			"ERROR workflow_recovery_settlement settlement_failed deaf", "ERROR workflow_recovery_exhausted attempts_exhausted new",
		}, logged(t, lines))
		close(released)
		synctest.Wait()
		require.Equal(t, []string{"next"}, p.ended(t, s))
	})
}

// A pass with much to settle ends in time for the next one's signals.
func TestAPassEndsWithTheScanPeriod(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		p := &quarantined{}
		for i := range 100 {
			p.due = append(p.due, fmt.Sprint(i))
		}
		s, _ := quarantine(p, func(context.Context, string, string) error {
			<-time.After(time.Second)
			return nil
		})
		require.Len(t, p.ended(t, s), 6)
	})
}

// The stop of the process is no failure of a settlement.
func TestAStoppedSettlementIsNoFailure(t *testing.T) {
	t.Parallel()
	p := &quarantined{due: []string{"a"}}
	ctx, cancel := context.WithCancel(t.Context())
	s, lines := quarantine(p, func(ctx context.Context, _, _ string) error {
		cancel()
		<-ctx.Done()
		return ctx.Err()
	})
	err := s.RunOnce(ctx)
	require.ErrorIs(t, err, context.Canceled)
	require.Empty(t, lines.String())
}

func TestAPassThatCannotAskTheJournalIsAFailedScan(t *testing.T) {
	t.Parallel()
	p := &quarantined{due: []string{"a"}, err: errors.New("no answer")}
	s, lines := quarantine(p, func(context.Context, string, string) error { return nil })
	err := s.RunOnce(t.Context())
	require.ErrorIs(t, err, p.err)
	require.Equal(t, []string{"WARN executor_recovery scan_failed "}, logged(t, lines))
}
