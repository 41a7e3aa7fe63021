package journal

import (
	"context"

	"github.com/jackc/pgx/v5"
)

// Gatherer is a Tx that can wait for several children. The transactions of both implementations of
// Store implement it.
type Gatherer interface {
	// AwaitChildren returns the index of the child that ended first, or with all, 0 if every child has
	// ended. Otherwise it suspends the workflow in the step that w names, and returns -1. It may
	// return ErrTaken or ErrRecorded.
	AwaitChildren(ctx context.Context, id string, w Wait, children []string, all bool) (int, error)
	// Results calls each with the result of every child that has ended, in order, until it fails.
	Results(ctx context.Context, children []string, each func(*Answer) error) error
}

// AwaitChildren implements Gatherer.
func (t *transaction) AwaitChildren(ctx context.Context, id string, w Wait, children []string, all bool) (first int, err error) {
	var why string
	if err := t.tx.QueryRow(ctx, runQueries.Get("await_children"), t.db.Executor, id, w.Step, w.Name, children, all).Scan(&why, &first); err != nil {
		return 0, err
	}
	return first, refusal(why)
}

// Results implements Gatherer.
func (t *transaction) Results(ctx context.Context, children []string, each func(*Answer) error) error {
	found, err := t.tx.Query(ctx, runQueries.Get("results"), children)
	if err != nil {
		return err
	}
	var status, failure string
	var value parts
	_, err = pgx.ForEachRow(found, []any{&status, &failure, &value.size, &value}, func() error {
		text, complete := value.take()
		state, err := stateOf(status)
		if !complete || err != nil {
			return err
		}
		return each(&Answer{state, text, decodeError(failure)})
	})
	return err
}
