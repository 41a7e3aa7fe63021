// Package workflowtest runs workflows in a test, without workers and by default without a database.
// The test controls the clock, can replace the results of steps, and can simulate a crash at any
// step. It is meant for services, in their tests.
//
// Create a [Kit] with [New], register workflows with it as with a worker, and call [Kit.Submit].
// Submit, Send, Cancel and Advance return once every workflow has ended or is waiting. The examples
// of package workflow all use a Kit in this way.
//
// The kit replays a workflow after each wait or crash, and 64 more times when it ends. The test
// fails if a replay calls different steps or returns a different result. Code between steps
// therefore runs many times, and should have no side effects.
//
// # Differences from a worker
//
// Workflows run one at a time, ordered by priority and then by ID. The kit ignores limits on
// running workflows, so it cannot find races between workflows; but see [WithRate] and
// [WithOpenPerPartition]. It has one version, which is the code that was registered last. It has no
// quarantine: whatever would cost a workflow an attempt, such as a panic, fails the test instead. Calls of the DBOS SDK, such as
// dbos.Sleep, return an error that names their replacement.
package workflowtest

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/coordination/pgerr"
	"github.com/kesita/platform/coordination/timing"
	"github.com/kesita/platform/coordination/workflow"
)

// Kit plays both the workers of a service and the application that submits work to them. Pass it to
// [workflow.Register] and [workflow.Schedule]. Registering a name again replaces the workflow's
// code, which simulates a deployment.
//
// A Kit fails the test with Fatalf, so use it only from the test's own goroutine.
type Kit struct {
	t      testing.TB
	host   *workflow.Host
	store  store
	now    time.Time
	limits workflow.Limits
	// queues is sorted; see Queues.
	queues         []string
	allQueuesKnown bool
	admission      admission
	// submissions counts the calls of SubmitOrReplace, for the IDs that it generates.
	submissions int
	// These maps are keyed by step name.
	scripts map[string][]any
	crashes map[string][]crash
	tries   map[string]int
	// abort ends the current run, and makes the test fail with the cause.
	abort context.CancelCauseFunc
	// running is the ID of the current run's workflow.
	running string
}

// store is a journal, together with the operations that the SDK and a client would perform on it.
type store interface {
	journal.Store
	// ClaimIf cancels the workflows that are past their deadline, and returns the first that can run
	// and that admit accepts. If there is none, it returns the time at which the next timer or
	// deadline is due, or the zero time if none is.
	ClaimIf(ctx context.Context, now time.Time, admit func(journal.Work) bool) (*journal.Work, time.Time, error)
	Finish(ctx context.Context, id string, outcome journal.Record) error
	Result(ctx context.Context, id string) (*journal.Answer, error)
	Events(ctx context.Context, id string) (map[string]json.RawMessage, error)
}

// Option configures a Kit; see [New].
type Option func(*Kit)

// At sets the time at which the kit's clock starts. Default: Monday, 7 January 2030, 12:00 UTC.
func At(now time.Time) Option { return func(k *Kit) { k.now = now } }

// WithLimits sets the limits on results and histories. Pass the service's own, or low ones to test
// workflow.Continue. Default: those of [workflow.Limits]. Invalid limits fail the test.
func WithLimits(limits workflow.Limits) Option {
	return func(k *Kit) {
		k.must(limits.Validate())
		k.limits = limits
	}
}

// OnDatabase stores the journal in PostgreSQL instead of in memory, so that the functions of
// [workflow.RunTransaction] really run. url must have the owner's login for a migrated database
// that belongs to this test alone. The test fails if the database is unreachable or already in use.
// The kit does not delete what it writes there.
func OnDatabase(url string) Option {
	return func(k *Kit) {
		pool, err := pgxpool.New(k.t.Context(), url)
		k.must(pgerr.WithoutURL(err))
		k.t.Cleanup(pool.Close)
		k.store, err = journal.OpenManual(k.t.Context(), pool)
		k.must(err)
	}
}

// New returns a Kit without workflows, which reports its failures to t. By default it keeps the
// journal in memory, where each transaction needs a script; see [Kit.ScriptInMemory].
func New(t testing.TB, options ...Option) *Kit {
	t.Helper()
	k := &Kit{
		t: t, store: newMemory(), now: time.Date(2030, time.January, 7, 12, 0, 0, 0, time.UTC),
		scripts: map[string][]any{}, crashes: map[string][]crash{}, tries: map[string]int{},
		admission: newAdmission(),
	}
	for _, option := range options {
		option(k)
	}
	k.host = workflow.NewHost(workflow.HostConfig{
		Store: k.store, Timing: timing.Production(), Limits: k.limits, Log: event.New(nil), Blame: func(string) {},
		CheckLease: func(context.Context) (time.Duration, error) { return timing.Production().Lease, nil },
		Trip: func(reason event.Reason, attrs ...slog.Attr) {
			k.abort(fmt.Errorf("on a worker, it would lose an attempt: %s %v", reason, attrs))
		},
	})
	return k
}

// Host implements [workflow.Registrar].
func (k *Kit) Host() *workflow.Host { return k.host }

// Now returns the kit's time. It moves only in [Kit.Advance], and by the pauses between the tries
// of a step, which include those that a Retry-After header asks for.
func (k *Kit) Now() time.Time { return k.now }

// Advance moves the kit's clock forward by d, without really waiting. Every sleep, timeout,
// deadline and schedule that falls due on the way is handled at its own time.
func (k *Kit) Advance(d time.Duration) {
	k.t.Helper()
	end := k.now.Add(d)
	for next := k.work(); k.now.Before(end); next = k.work() {
		k.now = earlier(next, end)
	}
}

// Submit submits a workflow as [workflow.Client.Submit] does, and runs all workflows until they
// have ended or are waiting. An invalid request or an unregistered workflow fails the test. An
// error of the workflow itself does not; read it with [Kit.Result].
func (k *Kit) Submit(r workflow.Request) {
	k.t.Helper()
	k.noteQueue(r.Queue)
	k.apply(func(tx journal.Tx) error { return tx.Start(k.t.Context(), journal.Request(r), k.now, "") })
}

// SubmitOrReplace submits or replaces a workflow as [workflow.Client.SubmitOrReplace] does, and is
// otherwise like [Kit.Submit]. The kit runs a workflow as soon as it can, so only one with a Delay, or
// one that a limit holds back, can be replaced.
func (k *Kit) SubmitOrReplace(key string, r workflow.Request) (s workflow.Submission) {
	k.t.Helper()
	k.noteQueue(r.Queue)
	k.submissions++
	r.ID = cmp.Or(r.ID, fmt.Sprintf("submission-%06d", k.submissions))
	var err error
	switch store := k.store.(type) {
	case *memory:
		s, err = store.submitOrReplace(k.t.Context(), key, journal.Request(r), k.now)
	case journal.Manual:
		var outcome string
		s.ID, outcome, err = journal.SubmitOrReplace(k.t.Context(), store.Pool, store.Application, store.Version, key, journal.Request(r), k.now)
		s.Outcome = workflow.Outcome(outcome)
	}
	k.must(err)
	k.work()
	return s
}

// Send sends a message as [workflow.Client.Send] does, and runs the workflows that can then
// continue. An error, such as an unknown or ended workflow, fails the test.
func (k *Kit) Send(id, topic string, message any) {
	k.t.Helper()
	k.apply(func(tx journal.Tx) error { return tx.Send(k.t.Context(), id, topic, message) })
}

// Cancel cancels a workflow and its descendants as [workflow.Client.Cancel] does, and runs the
// workflows that can then continue. It does not call the service's Settle hook. An unknown ID fails
// the test.
func (k *Kit) Cancel(id string) {
	k.t.Helper()
	k.apply(func(tx journal.Tx) error { return tx.Cancel(k.t.Context(), id) })
}

// ErrWaiting is returned by [Kit.Result] for a workflow that has not ended.
var ErrWaiting = errors.New("the workflow still waits")

// Result decodes a workflow's result into out, which is a pointer or nil. Unlike
// [workflow.Client.Result] it does not wait, and returns [ErrWaiting] if the workflow has not
// ended. It returns a *workflow.Failure if the workflow failed, workflow.ErrCancelled if it was
// cancelled, and workflow.ErrNotFound for an unknown ID.
func (k *Kit) Result(id string, out any) error {
	switch answer, err := k.store.Result(k.t.Context(), id); {
	case err != nil:
		return err
	case answer == nil:
		return ErrWaiting
	case answer.State == journal.Cancelled:
		return workflow.ErrCancelled
	case answer.Err != nil || out == nil:
		return answer.Err
	default:
		return json.Unmarshal(answer.Value, out)
	}
}

// Events returns the values that the workflow has published with [workflow.SetEvent], by key. An
// unknown ID fails the test.
func (k *Kit) Events(id string) map[string]json.RawMessage {
	k.t.Helper()
	events, err := k.store.Events(k.t.Context(), id)
	k.must(err)
	return events
}

func (k *Kit) apply(change func(journal.Tx) error) {
	k.t.Helper()
	k.must(k.store.Transact(k.t.Context(), change))
	k.work()
}

// work runs workflows until none can run. It returns the time at which something is next due, or
// the zero time if nothing is.
func (k *Kit) work() time.Time {
	k.t.Helper()
	for {
		tick, err := k.host.Tick(k.t.Context(), k.now)
		k.must(err)
		k.admission.next = time.Time{}
		w, due, err := k.store.ClaimIf(k.t.Context(), k.now, k.admit)
		k.must(err)
		if w == nil {
			return earlier(earlier(tick, due), k.admission.next)
		}
		if outcome, steps := k.run(w, k.try); outcome != nil {
			if !errors.Is(outcome.Err, workflow.ErrLimit) { // the step that a full history refused has no checkpoint to replay
				k.replay(w, outcome, steps)
			}
			k.must(k.store.Finish(k.t.Context(), w.ID, *outcome))
		}
	}
}

func (k *Kit) run(w *journal.Work, try func(string, func() (any, error)) (any, error)) (outcome *journal.Record, steps int) {
	k.t.Helper()
	ctx, abort := context.WithCancelCause(k.t.Context())
	defer abort(nil)
	k.abort, k.running = abort, w.ID
	outcome, steps = k.host.Rehearse(ctx, workflow.Rehearsal{
		WorkflowID: w.ID, Name: w.Name, Input: w.Input, Clock: &k.now, Try: try, Fail: func(why string) { abort(errors.New(why)) },
		Queues: k.queues, AllQueues: k.allQueuesKnown,
	})
	if err := context.Cause(ctx); err != nil {
		k.t.Fatalf("workflow %s: %v", w.ID, err)
	}
	return outcome, steps
}

// replay checks that replaying a finished workflow gives the same outcome. It does so many times,
// because iterating over a small map usually gives the same order.
func (k *Kit) replay(w *journal.Work, outcome *journal.Record, steps int) {
	k.t.Helper()
	const replays = 64
	tell := func(r *journal.Record, steps int) string {
		return fmt.Sprintf("(%s, %v) after %d steps", r.Value, r.Err, steps)
	}
	for range replays {
		again, count := k.run(w, func(step string, _ func() (any, error)) (any, error) {
			k.abort(fmt.Errorf("not deterministic: a replay went on to the step %q", step))
			return nil, journal.ErrTaken
		})
		if again != nil && tell(again, count) != tell(outcome, steps) {
			k.t.Fatalf("workflow %s: not deterministic: it returned %s, a replay %s", w.ID, tell(outcome, steps), tell(again, count))
		}
	}
}

func (k *Kit) must(err error) {
	k.t.Helper()
	if err != nil {
		k.t.Fatalf("workflowtest: %v", err)
	}
}

// earlier returns the earlier of two times. The zero time stands for never.
func earlier(a, b time.Time) time.Time {
	if a.IsZero() || !b.IsZero() && b.Before(a) {
		return b
	}
	return a
}
