package workflow

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"net/http"
	"slices"
	"time"

	"github.com/dbos-inc/dbos-transact-golang/dbos"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/coordination/internal/errortext"
	"github.com/kesita/platform/coordination/internal/runfence"
	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/coordination/pgerr"
)

// watch lists the step in Host.Steps until done is called.
func (s *step) watch() (done func()) {
	s.host.steps.Store(s, s.began)
	return func() { s.host.steps.Delete(s) }
}

// InTransaction reports whether a step of [RunTransaction] is running.
func (h *Host) InTransaction() bool {
	for key := range h.steps.Range {
		if s, _ := key.(*step); s.fenced { // watch stores nothing else
			return true
		}
	}
	return false
}

// Steps describes the steps that have been running for at least this long, in no particular order.
func (h *Host) Steps(atLeast time.Duration) (list []journal.StepReport) {
	for key, value := range h.steps.Range {
		s, _ := key.(*step) // watch stores nothing else
		began, _ := value.(time.Time)
		if age := time.Since(began); age >= atLeast {
			list = append(list, s.report(age))
		}
	}
	return list
}

func (s *step) report(age time.Duration) journal.StepReport {
	c := &s.calls
	c.mu.Lock()
	defer c.mu.Unlock()
	r := journal.StepReport{
		WorkflowID: s.workflowID, Step: s.name, AgeMS: age.Milliseconds(), Try: max(c.tries, 1), Pausing: c.pausing, Fault: c.fault,
		Sessions: slices.Collect(maps.Keys(c.sessions)), Error: c.errorText, NextMS: max(time.Until(c.nextTry), 0).Milliseconds(),
	}
	if !c.pausing && !c.tryBegan.IsZero() && time.Since(c.tryBegan) >= c.usual+s.host.config.Timing.LongTry() {
		r.Fault, r.Error = "", ""
	}
	for open := range c.open {
		if waited := time.Since(open.since).Milliseconds(); waited >= r.CallMS {
			r.Host, r.CallMS = open.host, waited
		}
	}
	return r
}

// usualFailure estimates how long a try takes to fail, from what outlives a run. One failure is no pattern, and
// those of an outage are not counted.
func (s *step) usualFailure() time.Duration {
	if s.tried.Counted < 2 {
		return 0
	}
	return time.Since(s.began) / time.Duration(s.tried.Counted)
}

// failed records that a try has failed and that another will follow.
func (c *calls) failed(err error) {
	fault, text := c.withoutData(err), errortext.Storable(bounded(err).Error())
	c.mu.Lock()
	defer c.mu.Unlock()
	c.fault, c.errorText, c.pausing = fault, text, true
}

// pausesUntil records when the next try is due.
func (c *calls) pausesUntil(due time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.nextTry = due
}

// Using is how a runtime's pools record that conn is now used by the step of ctx, or by no step, and applications do not need it. The
// pools call it whenever a connection is acquired, so that Kesita can name the database session that blocks a slow step.
func Using(ctx context.Context, conn *pgx.Conn) {
	const key = "kesita.step"
	kept, session := conn.PgConn().CustomData(), runfence.PID(conn.PgConn())
	if before, used := kept[key].(*calls); used {
		before.mu.Lock()
		delete(before.sessions, session)
		before.mu.Unlock()
	}
	kept[key] = ctx.Value(callsKey{})
	if c, inStep := kept[key].(*calls); inStep {
		c.mu.Lock()
		defer c.mu.Unlock()
		if c.sessions == nil {
			c.sessions = map[uint32]bool{}
		}
		c.sessions[session] = true
	}
}

// withoutData describes an error without using any text from the service, not even text that the
// service wrapped around a database error.
func (c *calls) withoutData(err error) string {
	host, status := c.last()
	fault := ownError
	switch pg, ofDatabase := errors.AsType[*pgconn.PgError](err); {
	case errors.Is(err, ErrLimit):
		return limitFault(err)
	case ofDatabase:
		fault = pgerr.Text(pg)
		if slow, is := errors.AsType[*timeLimitError](err); is {
			fault += "; " + slow.limit
		}
	case status >= http.StatusBadRequest, host != "" && status == 0:
		fault = lastCall(host, status)
	case pgerr.Of(err) == pgerr.Outage:
		fault = "the database did not answer"
	case errors.Is(err, ErrStepBudget):
		return ErrStepBudget.Error()
	case isNetworkError(err):
		fault = "another system did not answer"
	}
	if errors.Is(err, ErrStepBudget) {
		return ErrStepBudget.Error() + ": " + fault
	}
	return fault
}

// limitFault describes an error that matches ErrLimit, without the text that the service wrapped
// around it.
func limitFault(err error) string {
	if refused, found := errors.AsType[*RequestError](err); found {
		return refused.Error()
	}
	return ErrLimit.Error()
}

// failure converts the step's error to the form in which it is recorded.
func (s *step) failure(err error) *Failure {
	f := failure(err)
	f.Step, f.Fault = s.name, s.calls.withoutData(err)
	if own, is := errors.AsType[*Failure](err); is && own.Step == "" && own.Fault != "" && !f.OverBudget {
		f.Fault = own.Fault // the service vouches that this text is safe to log
	}
	if f.Refused.Field != "" {
		f.Kind = "request"
	}
	return f
}

// failedStep is a step's error together with the step's number. The name would not identify the
// step, because a loop repeats it.
type failedStep struct {
	number  int
	failure *Failure
}

// noteFailure remembers err as the error of the run's latest step, for origin, and returns it.
func (r *run) noteFailure(err error) error {
	if f, is := errors.AsType[*Failure](err); is && r != nil && f.Step != "" {
		r.host.mu.Lock()
		defer r.host.mu.Unlock()
		r.failures = append(r.failures, failedStep{r.next() - 1, f})
	}
	return err
}

// origin returns the first step whose error is wrapped in err. The number is -1 if there is none.
func (r *run) origin(err error) (number int, name, fault string) {
	r.host.mu.Lock()
	failures := r.failures
	r.host.mu.Unlock()
	for _, s := range failures {
		if errors.Is(err, s.failure) {
			return s.number, s.failure.Step, s.failure.Fault
		}
	}
	if errors.Is(err, ErrLimit) {
		return -1, "", limitFault(err)
	}
	return -1, "", ownError
}

// reportFailure logs err and records its step, just before err becomes the workflow's outcome. With
// this order, a crash in between repeats the log line instead of losing it.
func (h *Host) reportFailure(ctx context.Context, workflowID, name string, err error) {
	number, stepName, fault := runOf(ctx).origin(err)
	h.config.Log.Warn(ctx, event.Workflow, event.Failed, slog.String("workflow_id", workflowID), slog.String("workflow_name", name),
		slog.String("step", stepName), slog.String("fault", fault))
	// An operator's retry starts at the step that is recorded here, so keep trying through an
	// outage, as the write of the outcome does.
	for h.config.Failed != nil {
		writeErr := h.config.Failed(ctx, workflowID, number, stepName, fault)
		if writeErr == nil {
			return
		}
		h.config.Log.Warn(ctx, event.Coordination, event.ObservationFailed, event.Fault(writeErr))
		if !pgerr.Heals(writeErr) || pause(ctx, h.config.Timing.StepRetryCap) != nil {
			return
		}
	}
}

// ErrorText returns the message of an error that the journal has stored in the SDK's encoding. If
// recorded cannot be decoded, it is returned unchanged. The message may contain user data, so do
// not log it.
func ErrorText(recorded string) string {
	registerFailureType()
	decoded, _ := dbos.NewGobSerializer().Decode(&recorded) // what the SDK could not encode is plain text
	if err, is := decoded.(error); is {
		return err.Error()
	}
	return recorded
}
