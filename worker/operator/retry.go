package operator

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/kesita/platform/coordination/inspect"
	"github.com/kesita/platform/coordination/journal"
)

// deadlineFlag lets a retry move the deadline, without which a workflow that is past it would be cancelled at once.
type deadlineFlag struct {
	Deadline time.Duration `placeholder:"DURATION" help:"Give workflows that have a deadline at least this long from now, such as 2h."`
}

const overdueHint = "give a new one with --deadline, such as --deadline 2h"

// Validate implements kong's check of a command.
func (f deadlineFlag) Validate() error {
	if f.Deadline < 0 {
		return errors.New("--deadline must be positive")
	}
	return nil
}

// extend moves the deadlines, if the flag is given. Call it in the transaction of the retry.
func (f deadlineFlag) extend(ctx context.Context, tx pgx.Tx, ids ...string) error {
	if f.Deadline == 0 {
		return nil
	}
	_, err := journal.NewOperator(tx).ExtendDeadline(ctx, ids, f.Deadline)
	return err
}

type workflowsRetryCommand struct {
	selection
	reopenFlag
	deadlineFlag
}

// Run implements kong's command.
func (c workflowsRetryCommand) Run(ctx context.Context, s *Session) error {
	return c.run(ctx, s, bulk{
		action: "retried", states: []journal.State{journal.Failed, journal.Quarantined},
		adjust: func(ctx context.Context, pool *pgxpool.Pool, given, found []string) ([]string, []string, error) {
			kept, err := journal.NewOperator(pool).KeptInQuarantine(ctx, found)
			if err != nil {
				return nil, nil, err
			}
			chosen, notes, err := c.withoutObstacles(ctx, pool, given, without(found, kept))
			if len(kept) > 0 {
				notes = append(notes, fmt.Sprintf("workflows that stay in quarantine because they were discarded or may crash their workers: %d; "+
					"kesita quarantine retry takes one at a time", len(kept)))
			}
			for i, note := range notes {
				notes[i] = s.rename(note)
			}
			return chosen, notes, err
		},
		check: func(ctx context.Context, pool *pgxpool.Pool, ids []string) error {
			_, err := c.reopenHook(ctx, s, pool, ids)
			return err
		},
		apply: func(ctx context.Context, tx pgx.Tx, ids []string) ([]string, error) {
			if err := c.extend(ctx, tx, ids...); err != nil {
				return nil, err
			}
			retried, err := journal.NewOperator(tx).RetryFailed(ctx, ids)
			if err != nil {
				return nil, err
			}
			return retried, c.reopen(ctx, s, tx, retried)
		},
	})
}

// withoutObstacles leaves out the failed workflows that a retry would only turn into cancelled ones, and those whose work a
// fork has taken on, unless they are named by their ID. It says why.
func (c workflowsRetryCommand) withoutObstacles(ctx context.Context, pool *pgxpool.Pool, given, found []string) (chosen, notes []string, err error) {
	overdue, cancelled, err := journal.NewOperator(pool).RetryObstacles(ctx, found)
	if err != nil {
		return nil, nil, err
	}
	if c.Deadline > 0 {
		overdue = nil
	}
	forked, err := journal.NewOperator(pool).Forked(ctx, found)
	if len(given) > 0 && !slices.Equal(c.IDs, []string{"-"}) && len(forked) > 0 {
		notes, forked = []string{fmt.Sprintf("workflows that have been forked, so that a retry does their work twice: %d", len(forked))}, nil
	} else if len(forked) > 0 {
		notes = []string{fmt.Sprintf("workflows that are not retried because they have been forked: %d; name one as an argument to retry it anyway", len(forked))}
	}
	if len(overdue) > 0 {
		notes = append(notes, fmt.Sprintf("workflows that are not retried because their deadline has passed: %d; %s", len(overdue), overdueHint))
	}
	if len(cancelled) > 0 {
		notes = append(notes, fmt.Sprintf("workflows that are not retried because they or an ancestor were cancelled: %d", len(cancelled)))
	}
	if err != nil {
		return nil, nil, err
	}
	chosen, doubts, err := withoutDoubts(ctx, pool, without(found, slices.Concat(overdue, cancelled, forked)))
	return chosen, append(notes, doubts...), err
}

// withoutDoubts leaves out the workflows that could use a message twice, and warns of those in which no step would run again. A
// retry still helps these if their code has changed.
func withoutDoubts(ctx context.Context, pool *pgxpool.Pool, found []string) (chosen, notes []string, err error) {
	noStep, ambiguous, err := journal.NewOperator(pool).RetryDoubts(ctx, found)
	if len(noStep) > 0 {
		notes = append(notes, fmt.Sprintf("workflows in which no step failed, so that a retry repeats none and helps only if the code has changed: %d; "+
			"to run a step again, use %s", len(noStep), Printable(inspect.Command("kesita workflows fork --step STEP", noStep[0]))))
	}
	if len(ambiguous) > 0 {
		notes = append(notes, fmt.Sprintf("workflows that are not retried because they could use a message twice: %d; "+
			"to start before the equal messages, use %s", len(ambiguous), Printable(inspect.Command("kesita workflows fork --step STEP", ambiguous[0]))))
	}
	return without(found, ambiguous), notes, err
}
