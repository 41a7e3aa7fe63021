package workflow

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"reflect"

	"github.com/dbos-inc/dbos-transact-golang/dbos"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/coordination/internal/codec"
	"github.com/kesita/platform/coordination/internal/replay"
	"github.com/kesita/platform/coordination/internal/undocumented"
	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/coordination/pgerr"
)

// Context is the context of a workflow. It is the SDK's type, so calls such as dbos.Sleep,
// dbos.Send and dbos.Recv work on a worker, and can be mixed with the functions of this package.
//
// Prefer the functions of this package. The SDK's waits keep their slot in the queue, its steps
// have no budget and no limits, and the test kit refuses its calls. dbos.RunWorkflow does not work
// at all; use [Call] or [Start].
type Context = dbos.Context

// Registrar is what workflows and schedules are registered with: a *coordination.Runtime, an
// *app.Worker or a *workflowtest.Kit.
type Registrar interface {
	Host() *Host
}

// Register registers fn as the workflow with this name. Call it before the runtime is launched. The
// name is stored with each submitted workflow, so renaming it leaves unfinished workflows without a
// worker.
//
// fn may run many times for one workflow, because it is replayed after each wait and each takeover.
// It must therefore call the same steps in the same order every time; see the package
// documentation. If fn returns an error, the workflow fails, and runs again only if an operator
// retries it. If fn or one of its steps panics, the workflow loses one of its four attempts and
// returns to its queue. After the last attempt it is quarantined. The worker keeps running, unless
// the panic is in a goroutine that the service's code has started.
//
// The input and the output are stored as JSON. An output that exceeds [Limits.Output] or cannot be
// encoded fails the workflow. If the input does not fit P, because of its type or a renamed field,
// fn does not run, and the worker logs code_changed. A workflow that has recorded a step is then
// parked until code that fits is deployed, like one whose steps have changed. Any other loses an attempt.
//
// The name follows the rules for the names in a [Request]. An invalid name or a nil fn makes the
// launch fail. Registering a name twice panics, except in the test kit.
func Register[P, R any](rt Registrar, name string, fn func(ctx Context, in P) (R, error)) {
	h := rt.Host()
	if !h.admit(name, fn != nil) {
		return
	}
	body := bodyOf(fn)
	h.mu.Lock()
	h.names[name] = body
	h.mu.Unlock()
	if h.sdk == nil { // in workflowtest
		return
	}
	entered := func(ctx dbos.Context, in json.RawMessage) (any, error) {
		id, err := dbos.GetWorkflowID(ctx)
		if err != nil {
			return nil, fmt.Errorf("read workflow id: %w", err)
		}
		if checking := replay.From(ctx); checking != nil {
			return *new(R), h.check(ctx, checking, &run{Run: Run{WorkflowID: id}, name: name}, body, in)
		}
		r, leave := h.enter(id)
		defer leave()
		ctx, leaveFence := r.enterFence(dbos.WithValue(ctx, runKey{}, r))
		defer leaveFence()
		r.trace = h.beginTrace(id)
		r.sdk, r.name = undocumented.OnMismatch(dbos.From(ctx, sdkWatch{r.trace.span.Context(ctx), r}), id, r.metBySDK), name
		out, err := body(r, in)
		r.closeAtEnd(err)
		r.endTrace(err)
		r.payForPanic()
		if errors.Is(r.aborted(), errCodeChanged) {
			r.setAside()
		}
		// The SDK records whatever is returned below as the workflow's outcome. Only a result or an
		// error of the service's own code may be recorded.
		switch {
		case r.aborted() != nil:
			return noOutcome(r.aborted()), nil
		case errors.Is(err, dbos.ErrConflictingWorkflowID):
			return noOutcome(errTaken), nil
		case ctx.Err() != nil:
			// The worker is stopping, or the workflow was cancelled. Return the context's error,
			// because the SDK would record any other error that arrives before its own hook on this
			// context has run.
			return nil, ctx.Err()
		case err == nil:
			return r.succeed(out)
		case h.isInfrastructureError(ctx, err):
			if err = h.endProcess(ctx, event.CheckpointFailed, err, slog.String("workflow_id", id), event.Fault(err)); EndsRun(err) {
				return noOutcome(err), nil
			}
			return nil, err
		case isSDKError(err):
			return nil, err // a conflict or a cancellation, which the SDK does not record
		}
		h.reportFailure(ctx, id, name, err)
		return nil, failure(nameTimeLimit(err, h.config.Timing)) // a step of the SDK may have met a limit
	}
	dbos.RegisterWorkflow(h.sdk, entered, dbos.WithWorkflowName(name), dbos.WithInstance(Definition(name)),
		dbos.WithMaxRecoveryAttempts(journal.MaxRecoveries))
}

// body runs the code of a workflow.
type body func(r *run, input json.RawMessage) (output json.RawMessage, err error)

// bodyOf wraps fn as a body. It decodes the input itself, because the SDK would record an input of
// the wrong type as the workflow's failure before any code of the service ran. fn runs in its own
// goroutine, which a wait ends with runtime.Goexit. Decoding and encoding happen there too, because
// the service's JSON methods may panic.
func bodyOf[P, R any](fn func(Context, P) (R, error)) body {
	return func(r *run, input json.RawMessage) (json.RawMessage, error) {
		r.checkInput = func(text json.RawMessage) error { return codec.Decode(text, new(P)) }
		run := func() (json.RawMessage, error) {
			var in P
			if len(input) > 0 {
				if err := codec.Decode(input, &in); err != nil {
					return nil, r.abortOn(valueMismatch(fmt.Sprintf("the input, a %s,", reflect.TypeFor[P]()), err))
				}
			}
			if err := r.begin(); err != nil {
				return nil, err
			}
			if r.checking != nil {
				if !r.replaying() {
					return nil, nil // there is no history to compare with
				}
				defer r.checking.Bar()()
			}
			out, err := fn(r.sdk, in)
			if r.checking != nil {
				r.checking.NoteReturned(err)
			}
			r.checkEnd(err)
			if err != nil {
				return nil, withReplacement(bounded(err))
			}
			return encodeOutput(out, r.limits.Output)
		}
		done := <-spawn(func() (json.RawMessage, error) {
			return catch(r.sdk, r.host, []slog.Attr{slog.String("workflow_id", r.WorkflowID)}, run)
		})
		return done.out, cmp.Or(r.full, done.err)
	}
}

// Definition is the name of a registered workflow, in the form in which the SDK distinguishes
// workflows that share a Go function. Services do not need it. The SDK stores the name of this type
// with each workflow, so renaming the type would orphan all stored workflows.
type Definition string

// ConfigName implements dbos.ConfiguredInstance.
func (d Definition) ConfigName() string { return string(d) }

// isInfrastructureError reports whether err comes from the journal or the lease, rather than from
// the workflow's own logic. The SDK wraps the errors of its own reads and writes, so every database
// error that comes from the SDK counts, even an unclassified one.
func (h *Host) isInfrastructureError(ctx context.Context, err error) bool {
	if !isSDKError(err) {
		return pgerr.Of(err) == pgerr.Fenced || h.isTemporary(ctx, err)
	}
	var pg *pgconn.PgError
	return pgerr.Infrastructure(err) || errors.As(err, &pg) || errors.Is(err, pgx.ErrTxClosed) || errors.Is(err, pgx.ErrTxCommitRollback)
}

func isSDKError(err error) bool {
	var sdk *dbos.Error
	return errors.As(err, &sdk)
}
