package workflow

import (
	"errors"
	"fmt"

	"github.com/kesita/platform/coordination/journal"
)

const awaitAllStep, awaitFirstStep = "await all children", "await first child"

// ChildResult is how one child has ended. Value and Err are what [Child.Result] would return.
type ChildResult[R any] struct {
	Value R
	Err   error
}

// recordedResult is the form of a ChildResult in a checkpoint.
type recordedResult[R any] struct {
	Value   R
	Failure *Failure
}

// AwaitAll waits until all the children have ended, and returns their results in the same order. A
// child that has failed or was cancelled does not end the wait, and has its error in its result.
//
// AwaitAll is one step, and the workflow is replayed once, however many children there are. Otherwise
// it waits as [Child.Result] does.
//
// The error matches [ErrLimit] if the results together exceed [Limits.StepResult], and [ErrRequest]
// if a child has no valid ID.
func AwaitAll[R any](ctx Context, children []Child[R]) ([]ChildResult[R], error) {
	recorded, err := perform(ctx, awaitAllStep, func(r *run, tx journal.Tx) ([]recordedResult[R], error) {
		for len(children) > 0 {
			if _, err := awaitChildren(r, tx, awaitAllStep, children); err != nil {
				return nil, err
			}
			// A result is missing if an operator has just retried that child.
			if results, err := readResults(r, tx, children); err != nil || len(results) == len(children) {
				return results, err
			}
		}
		return nil, nil
	})
	if err != nil {
		return nil, err
	}
	r := runOf(ctx)
	if len(recorded) != len(children) {
		return nil, r.otherChildren(awaitAllStep)
	}
	results := make([]ChildResult[R], len(recorded))
	for i, one := range recorded {
		if results[i].Value = one.Value; one.Failure != nil {
			results[i].Err = r.noteFailure(one.Failure)
		}
	}
	return results, nil
}

// AwaitFirst waits until one of the children has ended, in whatever way, and returns its index. If
// several have, it is the one that ended first. Read its result with [Child.Result], which then does
// not wait. The other children keep running, unless you [Cancel] them.
//
// AwaitFirst is a step, and waits as Child.Result does. The error matches [ErrRequest] if there are
// no children, or if one has no valid ID.
func AwaitFirst[R any](ctx Context, children []Child[R]) (int, error) {
	first, err := perform(ctx, awaitFirstStep, func(r *run, tx journal.Tx) (int, error) {
		if len(children) == 0 {
			return 0, journal.Invalid("list of children", "is empty")
		}
		return awaitChildren(r, tx, awaitFirstStep, children)
	})
	if err == nil && (first < 0 || first >= len(children)) {
		return 0, runOf(ctx).otherChildren(awaitFirstStep)
	}
	return first, err
}

// awaitChildren is journal.Gatherer.AwaitChildren for the current step. It returns errSuspended if the workflow waits.
func awaitChildren[R any](r *run, tx journal.Tx, step string, children []Child[R]) (first int, err error) {
	for _, child := range children {
		if err := journal.CheckName("id", child.ID); err != nil {
			return 0, err
		}
	}
	gatherer, can := tx.(journal.Gatherer)
	if !can {
		return 0, errors.ErrUnsupported
	}
	first, err = gatherer.AwaitChildren(r.sdk, r.WorkflowID, journal.Wait{Step: r.next() - 1, Name: step}, idsOf(children), step == awaitAllStep)
	if err == nil && first < 0 {
		err = errSuspended
	}
	return first, err
}

// readResults returns the results of those children that have ended. It stops as soon as they are
// too large for a checkpoint, because they might not fit into memory either.
func readResults[R any](r *run, tx journal.Tx, children []Child[R]) (results []recordedResult[R], err error) {
	gatherer, _ := tx.(journal.Gatherer) // awaitChildren has checked that
	w, limit, size := journal.Wait{Step: r.next() - 1, Name: awaitAllStep}, r.limits.StepResult, int64(0)
	err = gatherer.Results(r.sdk, idsOf(children), func(answer *journal.Answer) error {
		value, err := answered[R](r, w, answer)
		if EndsRun(err) {
			return err
		}
		one := recordedResult[R]{Value: value}
		if f, failed := errors.AsType[*Failure](builtinFailure(w.Name, err)); failed {
			one, size = recordedResult[R]{Failure: f}, size+int64(len(f.Message))
		} else {
			size += int64(len(answer.Value))
		}
		if results = append(results, one); size > limit {
			return exceeded("step result", size, limit, "bytes", "StepResult")
		}
		return nil
	})
	if err == nil {
		_, err = encodeResult(results, limit)
	}
	return results, err
}

func idsOf[R any](children []Child[R]) []string {
	ids := make([]string, len(children))
	for i, child := range children {
		ids[i] = child.ID
	}
	return ids
}

// otherChildren ends a run whose latest step was recorded for another list of children.
func (r *run) otherChildren(step string) error {
	return r.abortOn(fmt.Errorf("step %d, %q, has another number of children in the journal: %w", r.next()-1, step, errCodeChanged))
}
