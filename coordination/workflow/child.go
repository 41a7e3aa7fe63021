package workflow

import (
	"context"

	"github.com/kesita/platform/coordination/journal"
)

// Child is a handle to a workflow that was started with [Start]. R is the type of the child's
// result.
type Child[R any] struct {
	ID       string
	workflow string
}

// Start submits a child workflow, on any queue, and returns without waiting for it. It is a step,
// so the child is submitted exactly once.
//
// If request.ID is empty, the child's ID is the parent's ID, a slash and the step's number, such as
// "order/3". After the parent's second [Continue], it would be "order/2.3". The child's deadline is
// never later than its parent's. A child keeps running when its parent succeeds or fails, but is
// cancelled when any of its ancestors is.
//
// The error matches [ErrRequest] if the request is invalid, if the ID belongs to a workflow with
// another name or parent, or if the generated ID exceeds 500 bytes. It also does so if no worker
// has registered the queue and its name looks like a misspelling of an existing one. On any other
// unknown queue, the child waits until a worker serves it.
func Start[R any](ctx Context, request Request) (Child[R], error) {
	name, err := stepName("start", "workflow name", request.Workflow)
	if err != nil {
		return Child[R]{workflow: request.Workflow}, err
	}
	id, err := perform(ctx, name, func(r *run, tx journal.Tx) (string, error) {
		if request.ID == "" {
			request.ID = r.childID()
		}
		if err := r.checkQueue(tx, request.Queue); err != nil {
			return request.ID, err
		}
		return request.ID, tx.Start(r.sdk, journal.Request(request), r.now(), r.WorkflowID)
	})
	return Child[R]{id, request.Workflow}, err
}

// Result waits until the child has ended, and returns its result. It is a step, and ends the run
// while it waits; see the package documentation. There is no timeout, so set [Request.Deadline] to
// bound the wait. If the child is quarantined, Result waits until an operator retries or discards
// it.
//
// Each call that waits costs a replay, so use [AwaitAll] for many children.
//
// The error matches [ErrCancelled] if the child was cancelled. If the child failed, or its result
// does not fit R, the error is a [*Failure].
func (c Child[R]) Result(ctx Context) (R, error) {
	name, err := stepName("await", "workflow name", c.workflow)
	if err != nil {
		return *new(R), err
	}
	return await[R](ctx, journal.Wait{Name: name, Kind: journal.ForChild, Subject: c.ID}, Forever)
}

// Call starts a child and waits for its result. It combines [Start] and [Child.Result], and returns
// their errors.
func Call[R any](ctx Context, request Request) (R, error) {
	child, err := Start[R](ctx, request)
	if err != nil {
		return *new(R), err
	}
	return child.Result(ctx)
}

// Enqueue submits an independent workflow. Unlike a child, it does not inherit this workflow's
// deadline, and is not cancelled with it. Enqueue is a step, or part of the transaction when it is
// called inside [RunTransaction].
//
// If a workflow with this ID and name already exists, Enqueue does nothing, whoever submitted it.
// The error matches [ErrRequest] for an invalid argument, for an ID that belongs to a workflow with
// another name, and for a misspelt queue as in [Start].
func Enqueue[P any](ctx context.Context, queue, name, id string, in P) error {
	step, err := stepName("enqueue", "workflow name", name)
	if err != nil {
		return err
	}
	_, err = perform(ctx, step, func(r *run, tx journal.Tx) (string, error) {
		if err := r.checkQueue(tx, queue); err != nil {
			return id, err
		}
		return id, tx.Start(r.sdk, journal.Request{Queue: queue, Workflow: name, ID: id, Input: in}, r.now(), "")
	})
	if err == nil {
		runOf(ctx).enqueued(id)
	}
	return err
}

// Cancel cancels a workflow and its unfinished descendants, as [Client.Cancel] does. It is a step,
// or part of the transaction when it is called inside [RunTransaction]. The error matches
// [ErrNotFound] for an unknown ID, and [ErrRequest] for an invalid one.
func Cancel(ctx context.Context, id string) error {
	_, err := perform(ctx, "cancel", func(r *run, tx journal.Tx) (any, error) {
		if err := journal.CheckName("id", id); err != nil {
			return nil, err
		}
		return nil, tx.Cancel(r.sdk, id)
	})
	return err
}
