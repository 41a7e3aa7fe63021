package journal

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
)

// Submit enqueues a workflow, unless it is there.
func Submit(ctx context.Context, db Connection, application, version string, r Request) error {
	input, err := r.Encode()
	if err != nil {
		return err
	}
	return do(ctx, db, "submit", application, version, r.Queue, r.Workflow, r.ID, string(input), r.options(time.Now()))
}

// Send adds a message for a workflow.
func Send(ctx context.Context, db Connection, id, topic string, message any) error {
	body, err := Encode(message, id, topic)
	if err != nil {
		return err
	}
	return do(ctx, db, "send", id, topic, string(body))
}

// CancelAtCommit cancels a workflow and its children when the transaction commits.
func CancelAtCommit(ctx context.Context, db Connection, id string) error {
	return do(ctx, db, "cancel_at_commit", id)
}

// ReadResult returns how a workflow ended; nil while it has not.
func ReadResult(ctx context.Context, db Connection, id string) (*Answer, error) {
	return scanAnswer(db.QueryRow(ctx, queries.Get("read_result"), id))
}

// ReadEvents returns the events of a workflow by key.
func ReadEvents(ctx context.Context, db Connection, id string) (map[string]json.RawMessage, error) {
	var kept map[string]string
	if err := db.QueryRow(ctx, queries.Get("read_events"), id).Scan(&kept); err != nil || kept == nil {
		return nil, cmp.Or(err, ErrNotFound)
	}
	events := make(map[string]json.RawMessage, len(kept))
	for key, value := range kept {
		events[key] = decodeValue(value)
	}
	return events, nil
}

// Status is where a workflow stands, as far as an application may know.
type Status struct {
	ID, Workflow string
	State        State
	// WaitsFor is "time", "message", "event" or "child" while it waits for that, and Topic the message's topic or the event's key.
	WaitsFor, Topic string
	// Until is when that wait ends at the latest. It and Finished are zero when there is no such time.
	Until, Submitted, Finished time.Time
}

// Selection is workflow.Filter.
type Selection struct {
	Workflow, Prefix string
	State            State
	After            Status
	Limit            int
}

// Statuses lists workflows, the newest first; with an ID, only that one.
func Statuses(ctx context.Context, db Connection, id *string, s Selection) ([]Status, error) {
	var statuses []string
	for _, status := range []string{"ENQUEUED", "DELAYED", "SUSPENDED", "PENDING", "SUCCESS", "ERROR", "CANCELLED", "MAX_RECOVERY_ATTEMPTS_EXCEEDED"} {
		if state, _ := stateOf(status); state == s.State {
			statuses = append(statuses, status)
		}
	}
	if s.State != "" && statuses == nil {
		return nil, fmt.Errorf("unknown state %q", s.State)
	}
	found, err := db.Query(ctx, queries.Get("statuses"), id, s.Prefix, s.Workflow, statuses, s.After.Submitted.UnixMilli(), s.After.ID, s.Limit)
	if err != nil {
		return nil, err
	}
	return pgx.CollectRows(found, func(row pgx.CollectableRow) (s Status, err error) {
		var until, submitted, finished *int64
		if err := row.Scan(&s.ID, &s.Workflow, &s.State, &s.WaitsFor, &s.Topic, &until, &submitted, &finished); err != nil {
			return s, err
		}
		s.Until, s.Submitted, s.Finished = moment(until), moment(submitted), moment(finished)
		s.State, err = stateOf(string(s.State))
		return s, err
	})
}

func moment(ms *int64) time.Time {
	if ms == nil {
		return time.Time{}
	}
	return time.UnixMilli(*ms)
}

// do runs a query that returns why it did nothing, or the empty text.
func do(ctx context.Context, db Connection, query string, args ...any) error {
	var why string
	if err := db.QueryRow(ctx, queries.Get(query), args...).Scan(&why); err != nil {
		return err
	}
	return refusal(why)
}

// refusal is the error for what a function answered; nil for the empty text.
func refusal(why string) error {
	if why == "" {
		return nil
	}
	known := map[string]error{"unknown": ErrNotFound, "ended": ErrEnded, "taken": ErrTaken, "recorded": ErrRecorded}
	return cmp.Or(known[why], ErrRequest)
}
