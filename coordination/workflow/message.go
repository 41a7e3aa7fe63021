package workflow

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/kesita/platform/coordination/journal"
)

// Send sends a message to the workflow with this ID, exactly once. The message is kept until that
// workflow reads it with [Receive]. Send is a step, or part of the transaction when it is called
// inside [RunTransaction].
//
// The message is stored as JSON of at most 1 MiB. The topic follows the rules for the names in a
// [Request]. It appears in logs as part of the step's name, so put no user data into it.
//
// The error matches [ErrNotFound] for an unknown ID, [ErrEnded] if that workflow has ended or has
// closed the topic, and [ErrRequest] for an invalid argument.
func Send(ctx context.Context, id, topic string, message any) error {
	name, err := stepName("send", "topic", topic)
	if err != nil {
		return err
	}
	_, err = perform(ctx, name, func(r *run, tx journal.Tx) (any, error) { return nil, tx.Send(r.sdk, id, topic, message) })
	return err
}

// WithKey wraps a message for [Send] or [Client.Send] so that it is delivered once, however often
// it is sent:
//
//	client.Send(ctx, db, id, "paid", workflow.WithKey(webhook.ID, payment))
//
// The receiver gets the message without the key. A later message with the same workflow, topic and
// key is dropped, whatever it contains. Send returns nil for it, even if the workflow has ended
// since. The key must have 1 to 500 bytes, and is remembered for as long as the workflow is kept.
func WithKey(key string, message any) any { return journal.WithKey(key, message) }

// Receive removes and returns the oldest message that was sent to this workflow on the topic. If
// there is none, it waits for up to timeout, and ends the run meanwhile; see the package
// documentation. With a timeout of 0 or less it does not wait, and with [Forever] it waits
// indefinitely. Receive is a step. Inside [RunTransaction] it is part of the transaction, and the
// timeout must be 0.
//
// The error matches [ErrTimeout] if no message arrived in time, and [ErrRequest] for an invalid
// topic. If the message does not fit T, the error is a [*Failure], and the message is removed all
// the same. If the mismatch looks like a renamed field, the run ends with code_changed instead, and
// the message stays unread.
//
// If a workflow returns directly after a timeout, a message that has arrived in the meantime is still
// received: the workflow is replayed, and this call returns it. If any step follows the last Receive,
// use [ReceiveOrClose].
func Receive[T any](ctx context.Context, topic string, timeout time.Duration) (T, error) {
	return receive[T](ctx, topic, timeout, false)
}

// ReceiveOrClose is like [Receive], but when it returns [ErrTimeout], it has also closed the topic.
// Every message that [Send] or [Client.Send] has accepted on the topic has then been received, and
// later calls of those return [ErrEnded]. Use it to collect messages until none is left.
//
// The topic stays closed until the workflow calls [Continue], or an operator repeats this step.
// dbos.Send is not refused. The step has the same name as that of Receive, so it can replace Receive
// in a workflow that has unfinished instances.
func ReceiveOrClose[T any](ctx Context, topic string, timeout time.Duration) (T, error) {
	return receive[T](ctx, topic, timeout, true)
}

func receive[T any](ctx context.Context, topic string, timeout time.Duration, closes bool) (T, error) {
	name, err := stepName("receive", "topic", topic)
	if err != nil {
		return *new(T), err
	}
	w := journal.Wait{Name: name, Kind: journal.ForMessage, Subject: ID(ctx), Topic: topic, Closes: closes}
	out, err := await[T](ctx, w, timeout)
	if r := runOf(ctx); errors.Is(err, ErrTimeout) && !closes && transactionOf(ctx) == nil {
		w.Step, r.timedOut = r.next()-1, &w
	}
	return out, err
}

// closeTopic closes the topic of w, unless a message has arrived. The method is not part of
// journal.Tx, to which none can be added without breaking other implementations.
func (r *run) closeTopic(tx journal.Tx, w journal.Wait) (closed bool, err error) {
	if closer, can := tx.(interface {
		CloseTopic(ctx context.Context, w journal.Wait) (closed bool, err error)
	}); can {
		return closer.CloseTopic(r.sdk, w)
	}
	return false, errors.ErrUnsupported
}

// timedOut returns the result of a wait whose time is over.
func timedOut[T any](r *run, tx journal.Tx, w journal.Wait) (out T, err error) {
	for w.Closes {
		if closed, err := r.closeTopic(tx, w); err != nil || closed {
			return out, cmp.Or(err, ErrTimeout)
		}
		if answer, err := tx.Take(r.sdk, w); err != nil {
			return out, err
		} else if answer != nil {
			return answered[T](r, w, answer)
		}
	}
	return out, ErrTimeout
}

// closeAtEnd is called when the workflow's function has returned with this error. If its last step was
// a Receive that timed out, it closes that topic. If a message has arrived since, it takes the timeout
// back and ends the run, which is safe because no step has followed.
func (r *run) closeAtEnd(outcome error) {
	w := r.timedOut
	if w == nil || w.Step != r.next()-1 || r.aborted() != nil || outcome != nil && !errors.Is(outcome, ErrTimeout) {
		return
	}
	w.Until = r.now()
	var closed bool
	err := r.transact(func(tx journal.Tx) (err error) {
		if closed, err = r.closeTopic(tx, *w); err != nil || closed {
			return err
		}
		return tx.Suspend(r.sdk, r.WorkflowID, *w)
	})
	if err == nil && !closed {
		_ = r.abortOn(errSuspended)
	}
}

// SetEvent publishes a value under a key, and replaces any earlier value of that key. [GetEvent]
// and [Client.Events] can read it, even after the workflow has ended. SetEvent is a step, or part
// of the transaction when it is called inside [RunTransaction].
//
// The key and the value have the same limits as the topic and the message of [Send]. The error
// matches [ErrRequest] if either is invalid.
func SetEvent(ctx context.Context, key string, value any) error {
	name, err := stepName("set", "event key", key)
	if err != nil {
		return err
	}
	_, err = perform(ctx, name, func(r *run, tx journal.Tx) (any, error) { return nil, tx.SetEvent(r.sdk, r.WorkflowID, key, value) })
	return err
}

// GetEvent returns the value that the workflow with this ID has published under key with
// [SetEvent]. If there is none yet, it waits for up to timeout. That workflow need not exist yet,
// so a wrong ID leads to [ErrTimeout] rather than ErrNotFound. GetEvent is a step. Its timeout and
// its errors are those of [Receive].
func GetEvent[T any](ctx context.Context, id, key string, timeout time.Duration) (T, error) {
	name, err := stepName("get", "event key", key)
	if err != nil {
		return *new(T), err
	}
	return await[T](ctx, journal.Wait{Name: name, Kind: journal.ForEvent, Subject: id, Topic: key}, timeout)
}

// stepName builds a step's name from a verb and its object, such as a topic, and truncates it to
// journal.LongestName. It refuses an object that is too long or is not valid text, and that error
// uses up no step number. An empty or reserved object, by contrast, is refused inside the step and
// recorded. Replays of stored workflows depend on this difference.
func stepName(verb, field, object string) (string, error) {
	err := journal.CheckText(field, object)
	if len(object) > journal.LongestName {
		err = journal.CheckName(field, object)
	}
	if err != nil {
		return "", fmt.Errorf("%s: %w", verb, err)
	}
	name := verb + " " + object
	return strings.ToValidUTF8(name[:min(len(name), journal.LongestName)], ""), nil
}

// checkWait refuses a wait that nothing could end, because a sender that used the same name would
// be refused. A wait that has already begun is allowed to continue, so that a workflow from an
// earlier release still gets its timeout.
func (r *run) checkWait(w journal.Wait) error {
	if err := journal.CheckName("id", w.Subject); err != nil {
		return err
	}
	switch begun := r.past.Wait != nil && r.past.Wait.Step == w.Step; {
	case begun || w.Kind == journal.ForChild:
		return nil
	case w.Kind == journal.ForEvent:
		return journal.CheckName("event key", w.Topic)
	}
	return journal.CheckName("topic", w.Topic)
}
