package workflow

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"strings"

	"github.com/dbos-inc/dbos-transact-golang/dbos"

	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/coordination/internal/replay"
	"github.com/kesita/platform/coordination/internal/undocumented"
	"github.com/kesita/platform/coordination/journal"
)

// What happens when a workflow's history does not fit the code: on a worker, and in the replay check.

// stopAtMisfit keeps a run that does not fit from acting, even through the SDK's own calls.
func (r *run) stopAtMisfit() {
	switch {
	case r.checking != nil:
		r.checking.Misfit(r.difference())
		r.checking.Stop()
	case r.fence != nil:
		r.fence.End()
	}
}

// metBySDK ends a run in which a call of the SDK has another name than its checkpoint.
func (r *run) metBySDK(m undocumented.Mismatch) {
	if m.MayBeTimeout() && r.timeouts.Allow(m.Step) {
		m.TimeOut()
		return
	}
	_ = r.abortOn(nameMismatch(m.Step, m.Called, m.Recorded))
	m.Conceal("this run of the workflow was given up")
}

// sdkWatch is a run's context. It follows the calls that the workflow makes directly to the SDK, which
// knows neither the waits of this package nor what to do with a result that no longer decodes.
type sdkWatch struct {
	context.Context
	run *run
}

// Value implements context.Context.
func (w sdkWatch) Value(key any) any {
	r := w.run
	switch key {
	case undocumented.LookupKey{}:
		return undocumented.LookupObserver(r.observeLookup)
	case undocumented.ReplayingKey{}:
		return func(workflowID string) bool { return workflowID == r.WorkflowID && r.replaying() }
	}
	if step := r.sdkStep.Load(); step != nil && undocumented.CurrentAsker() == undocumented.FailedDecoding {
		_ = r.abortOn(valueMismatch(fmt.Sprintf("the result of step %d", *step), nil))
	}
	return w.Context.Value(key)
}

// observeLookup ends a run in which a call of the SDK takes the place of a wait that has begun.
func (r *run) observeLookup(workflowID string, step int, purpose undocumented.Purpose) {
	const called = "a call of the SDK"
	if workflowID != r.WorkflowID { // a plain child
		return
	}
	r.sdkStep.Store(&step)
	waits := purpose == undocumented.Awaiting || purpose == undocumented.Bookkeeping
	switch w := r.waited.Load(); {
	case w != nil && w.Step == step && !undocumented.LooksUpResult():
		_ = r.abortOn(nameMismatch(step, called, w.Name))
	case !waits && r.goroutine == r.caller() && r.displacesWait(step):
		_ = r.abortOn(nameMismatch(step, called, undocumented.RecvStep))
	}
}

// displacesWait reports whether a step without a checkpoint has the number of a dbos.Recv or dbos.GetEvent
// that is still waiting. Such a wait has recorded only its timer, which has the next number and the name of
// a sleep. No step of this package leaves a gap before a real sleep.
func (r *run) displacesWait(number int) bool {
	_, recorded := r.recordedName(number)
	return !recorded && r.recorded == number+2 && r.past.Steps[number+1].Name == SleepStep
}

// checkEnd ends a run whose function has returned before the end of its history, unless something else has
// interrupted it.
func (r *run) checkEnd(err error) {
	if r.replaying() && r.aborted() == nil && r.full == nil && r.sdk.Err() == nil &&
		!errors.Is(err, dbos.ErrConflictingWorkflowID) && !errors.Is(err, dbos.ErrWorkflowCancelled) && (err == nil || !r.host.isInfrastructureError(r.sdk, err)) {
		_ = r.abortOn(fmt.Errorf("the code ends before step %d: %w", r.next(), errCodeChanged))
	}
}

// difference returns why the history of an aborted run does not fit.
func (r *run) difference() string {
	return strings.TrimSuffix(r.aborted().Error(), ": "+errCodeChanged.Error())
}

// setAside reports a run that does not fit, and parks its workflow. The exception is a workflow without a
// history, whose input does not fit. That is more likely the mistake of its sender, which no deploy mends, so
// it uses up its attempts and is quarantined.
func (r *run) setAside() {
	h := r.host
	h.config.Log.Warn(r.sdk, event.Workflow, event.CodeChanged, slog.String("workflow_id", r.WorkflowID), slog.String("workflow_name", r.name),
		slog.String("fault", r.aborted().Error()))
	if h.config.Misfit == nil {
		return
	}
	if r.read.IsZero() { // the input comes before the history
		if past, err := h.config.Store.Past(context.Background(), r.WorkflowID); err != nil || len(past.Steps) == 0 && past.Wait == nil {
			return
		}
	}
	h.config.Misfit(r.sdk, r.WorkflowID, r.difference())
}

// check is the entry of a workflow in the replay check. The run gets a host of its own, which has no journal
// and no lease, and which the monitors do not see.
func (h *Host) check(ctx Context, checking *replay.Run, r *run, fn body, input json.RawMessage) error {
	r.checking, r.sdk = checking, dbos.WithValue(ctx, runKey{}, r)
	r.host = NewHost(HostConfig{
		Store: checkedStore{checking}, Timing: h.config.Timing, Limits: h.config.Limits, Log: event.New(nil), Blame: func(string) {},
		Trip: func(event.Reason, ...slog.Attr) {
			checking.Misfit(fmt.Sprintf("before step %d, the code panics", r.next()))
			checking.Stop()
		},
	})
	_, err := fn(r, input)
	return err
}

// checkedStore is the journal of a run in the replay check. It has the history, and stops the run at anything else.
type checkedStore struct{ checking *replay.Run }

func (s checkedStore) Past(context.Context, string) (journal.Past, error) {
	return s.checking.Past(), nil
}
func (s checkedStore) Holds(context.Context, string) error { return s.stop() }

func (s checkedStore) Checkpoint(context.Context, string, int, journal.Record) error { return s.stop() }

func (s checkedStore) Transact(context.Context, func(journal.Tx) error) error { return s.stop() }

func (s checkedStore) stop() error {
	s.checking.Stop()
	return errTaken
}
