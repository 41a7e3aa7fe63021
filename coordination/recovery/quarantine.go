package recovery

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/coordination/loop"
)

// Quarantine looks every Timing.Scan for workflows that lost their last allowed worker. It reports each of them once, and has
// the service settle its business state as failed. A settlement that fails is reported and tried again, for ever, with
// growing pauses. Only an operator lets such a workflow run again. Cancelled workflows are settled in the same way.
type Quarantine struct {
	*loop.Loop
	config Config
	// hung reports when a settlement ends that did not stop in its time; nil when there is none.
	hung <-chan error
}

// NewQuarantine returns a part that is not running yet.
func NewQuarantine(config Config) *Quarantine {
	if config.Settle == nil {
		config.Settle = func(context.Context, string, string) error { return nil }
	}
	q := &Quarantine{config: config}
	q.Loop = loop.New(loop.Spread(config.Timing.Scan), loop.Lasting(config.Log, "settler", config.Timing.Blind(), q.RunOnce))
	return q
}

// RunOnce reports what is new and settles what is due. It takes no longer than Timing.Scan: a report must not wait behind
// many slow settlements.
func (q *Quarantine) RunOnce(ctx context.Context) error {
	err := q.reportAndSettle(ctx, time.Now())
	if err != nil && ctx.Err() == nil {
		q.config.Log.Warn(ctx, event.Recovery, event.ScanFailed, event.Fault(err))
	}
	return err
}

func (q *Quarantine) reportAndSettle(ctx context.Context, began time.Time) error {
	if _, open, err := q.config.Journal.Adopt(ctx); err != nil || !open {
		return err
	}
	if _, err := q.config.Journal.Signal(ctx, func(e journal.Exhausted) { q.report(ctx, e) }); err != nil {
		return err
	}
	for !q.isHung() {
		done, err := q.config.Journal.Settle(ctx, q.settle, q.pause)
		switch {
		case ctx.Err() != nil:
			return ctx.Err()
		case err != nil || !done.Due:
			return err
		case done.Failure != nil:
			q.config.Log.Error(ctx, event.Settlement, event.SettlementFailed, slog.String("workflow_id", done.WorkflowID), event.Fault(done.Failure))
		default:
			q.config.Log.Info(ctx, event.Recovery, event.Settled, slog.String("workflow_id", done.WorkflowID))
		}
		if time.Since(began) > q.config.Timing.Scan {
			return nil
		}
	}
	return nil
}

func (q *Quarantine) report(ctx context.Context, e journal.Exhausted) {
	reason := event.AttemptsExhausted
	if e.Reason == "claim_ceiling" {
		reason = event.ClaimCeiling
	}
	q.config.Log.Error(ctx, event.RecoveryExhausted, reason, slog.String("workflow_id", e.WorkflowID),
		slog.String("workflow_name", e.WorkflowName), slog.Int64("attempts", e.Attempts), slog.String("lost_executor_id", e.LostExecutor.String()))
}

// Errors of a settlement that gave no answer of its own.
var (
	errSettlePanicked = errors.New("settlement panicked") // what it said is left out: it may hold data
	errSettleSlow     = errors.New("settlement took too long")
)

// settle calls the service in a goroutine of its own, so that one that ignores its cancellation can be left behind: it must
// hold up neither the reports nor the stop of this process.
func (q *Quarantine) settle(ctx context.Context, workflowID, name string) error {
	limited, cancel := context.WithTimeoutCause(ctx, q.config.Timing.IdleInTransaction/2, errSettleSlow)
	defer cancel()
	done := make(chan error, 1)
	go func() {
		defer func() {
			if recover() != nil {
				done <- errSettlePanicked
			}
		}()
		done <- q.config.Settle(limited, workflowID, name)
	}()
	select {
	case err := <-done:
		return err
	case <-limited.Done():
	}
	cooperate := time.NewTimer(q.config.Timing.StepCooperate)
	defer cooperate.Stop()
	select {
	case err := <-done:
		return errors.Join(context.Cause(limited), err)
	case <-cooperate.C:
		q.hung = done
		return context.Cause(limited)
	}
}

// isHung reports whether a settlement that was left behind still runs. Until it ends, this process settles nothing else.
func (q *Quarantine) isHung() bool {
	select {
	case <-q.hung: //nolint:errcheck // it was reported as too slow
		q.hung = nil
	default:
	}
	return q.hung != nil
}

// pause doubles from one scan period to the watchdog's.
func (q *Quarantine) pause(failures int) time.Duration {
	pause := q.config.Timing.Scan
	for range failures {
		pause = min(2*pause, q.config.Timing.Watchdog)
	}
	return pause
}
