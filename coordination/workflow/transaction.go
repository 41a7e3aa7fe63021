package workflow

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/coordination/pgerr"
)

// RunTransaction runs fn as a step in a transaction on the service's database. The writes of fn and
// the step's checkpoint are committed together, so the writes happen exactly once and need not be
// idempotent. They are rolled back if fn returns an error, or if the workflow was cancelled
// meanwhile. The one exception is an operator's retry of a failed workflow, which repeats the
// transactions that came after the failed step.
//
// fn itself runs again after a deadlock, a timeout or a lost connection, so it must not call other
// systems. It must close the rows of its queries and return their errors, and it cannot commit or
// roll back tx.
//
// tx comes from app.Worker.Pool, which is the runtime's first pool. Its isolation level is READ
// COMMITTED, unless the first statement sets another. It may last for Timing.Transaction (20 s)
// from its first write, and be idle for Timing.IdleInTransaction (10 s). Exceeding either costs a try.
//
// [Send], [SetEvent], [Enqueue] and [Cancel] become part of the transaction when they are called
// with the context of fn. So do [Receive] and [GetEvent] with a timeout of 0. Goroutines that fn
// starts may call them until fn returns, but not while another goroutine is using tx.
//
// The options, the retries and the errors are those of [RunStep].
func RunTransaction[R any](ctx Context, name string, fn func(ctx context.Context, tx pgx.Tx) (R, error), options ...StepOption) (R, error) {
	r := runOf(ctx)
	return checkpointed[R](r, name, func(number int) (journal.Record, error) {
		s, failed := newStep(r, name, fn != nil, options)
		if failed != nil {
			return r.record(s, number, journal.Record{Name: name, Err: failed})
		}
		s.fenced = true
		body := encoding(r, scripted(r, name, inTransaction(r, name, fn)))
		var record journal.Record
		var refused error // why the journal refused the checkpoint, which is not a failure of the step
		_, failed = attempt(ctx, s, func(ctx context.Context) (any, error) {
			refused = nil
			err := r.host.transactionStore().Transact(ctx, func(tx journal.Tx) error {
				r.fence.StepBegins(number)
				value, err := body(context.WithValue(ctx, transactionKey{}, &transaction{tx: tx}))
				if err != nil {
					return err
				}
				record = journal.Record{Name: name, Value: value, Took: time.Since(s.began)}
				r.fence.AbortIfInDoubt(number)
				refused = cmp.Or(r.aborted(), r.admit(record)) // fn may have ignored a message that does not fit
				if refused != nil {
					return refused
				}
				if err = tx.Record(ctx, r.WorkflowID, number, record); !pgerr.Infrastructure(err) && ctx.Err() == nil {
					refused = err
				}
				return ofCheckpoint(err)
			})
			if refused != nil {
				err = nil
			}
			return nil, err
		})
		if failed == nil {
			return record, r.retryJournal(func() error { return refused })
		}
		return r.record(s, number, journal.Record{Name: name, Err: failed})
	})
}

// inTransaction returns a function that calls fn with the transaction of its context.
func inTransaction[R any](r *run, name string, fn func(context.Context, pgx.Tx) (R, error)) func(context.Context) (R, error) {
	return func(ctx context.Context) (R, error) {
		t := transactionOf(ctx)
		tx := t.tx.SQL()
		if tx == nil {
			r.rehearsal.Fail("the transaction " + name + " needs a script, or the option OnDatabase")
			return *new(R), errTaken
		}
		out, err := fn(ctx, stepTx{tx})
		if t.close(); err == nil {
			err = checkUsable(tx)
		}
		return out, err
	}
}

// checkUsable returns an error if fn has left tx in a state in which no checkpoint can be written.
// Otherwise the failed write would be mistaken for an infrastructure error.
func checkUsable(tx pgx.Tx) error {
	switch conn := tx.Conn().PgConn(); {
	case conn.IsBusy():
		return errors.New("the rows of a query are still open: close or scan them")
	case conn.TxStatus() == 'E':
		return Transient(errors.New("a statement failed, and its error was ignored")) // it may have been a deadlock
	}
	return nil
}

type transactionKey struct{}

// transaction lets operations such as Send join a RunTransaction. They share one connection, so mu
// serialises them.
type transaction struct {
	mu     sync.Mutex
	tx     journal.Tx
	closed bool
}

// transactionOf returns the transaction of ctx, or nil outside RunTransaction.
func transactionOf(ctx context.Context) *transaction {
	t, _ := ctx.Value(transactionKey{}).(*transaction)
	return t
}

// close waits for an operation that is under way, and refuses later ones.
func (t *transaction) close() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.closed = true
}

// join runs an operation as a part of t.
func join[R any](t *transaction, name string, op func(journal.Tx) (R, error)) (R, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.closed {
		return *new(R), fmt.Errorf("%s: the function of its transaction has returned", name)
	}
	return op(t.tx)
}

// stepTx is a transaction that the step cannot commit or roll back. Writes that were committed
// before the checkpoint could happen twice.
type stepTx struct{ pgx.Tx }

var errStepOwnsTx = errors.New("the step ends its transaction itself: return nil to commit, an error to roll back")

func (stepTx) Commit(context.Context) error   { return errStepOwnsTx }
func (stepTx) Rollback(context.Context) error { return errStepOwnsTx }
