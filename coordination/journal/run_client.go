package journal

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/kesita/platform/coordination/lease"
	"github.com/kesita/platform/coordination/pgerr"
	"github.com/kesita/platform/internal/tracing"
)

// Submit enqueues a workflow, unless it exists already. An invalid request gets a *RequestError,
// which leaves the transaction usable. version may be Current.
func Submit(ctx context.Context, db Connection, application, version string, r Request) error {
	named, err := checkTarget(application, version)
	if err != nil {
		return err
	}
	input, err := r.Encode()
	if err != nil {
		return err
	}
	carrier, end := tracing.Submit(ctx, r.Workflow, r.ID)
	err = do(ctx, db, "submit", application, named, r.Queue, r.Workflow, r.ID, string(input), r.options(time.Now(), carrier))
	end(string(pgerr.Of(err)))
	return err
}

// checkTarget validates the application and the version of a submission. named is nil for Current.
func checkTarget(application, version string) (named *string, err error) {
	if err = CheckText("application", application); version == Current {
		return nil, err
	}
	return &version, cmp.Or(err, CheckName("version", version))
}

// SubmitOrReplace implements workflow.Client.SubmitOrReplace. The delay is counted from now. outcome
// is "added", "replaced" or "duplicate", and id is the workflow that it refers to.
func SubmitOrReplace(ctx context.Context, db Connection, application, version, key string, r Request, now time.Time) (id, outcome string, err error) {
	named, err := checkTarget(application, version)
	if err != nil {
		return "", "", err
	}
	input, err := r.EncodeWithKey(key)
	if err != nil {
		return "", "", err
	}
	carrier, end := tracing.Submit(ctx, r.Workflow, r.ID)
	defer func() { end(string(pgerr.Of(err))) }()
	for again := true; again; again = failedAtCommit(err, "replace_at_commit") { // the workflow has just begun
		err = db.QueryRow(ctx, runQueries.Get("submit_or_replace"), application, named, r.Queue, r.Workflow, r.ID, string(input), r.options(now, carrier), key).
			Scan(&outcome, &id)
	}
	switch {
	case errors.Is(err, pgx.ErrNoRows):
		return "", "", refusal("other_application")
	case err != nil:
		return "", "", err
	case outcome == "in_use", outcome == "refused":
		return "", "", refusal(outcome)
	}
	return id, outcome, nil
}

// Send sends a message to a workflow. A message wrapped by WithKey is stored only once for each
// key.
func Send(ctx context.Context, db Connection, id, topic string, message any) error {
	body, key, err := EncodeMessage(id, topic, message)
	switch {
	case err != nil:
	case key == "":
		err = do(ctx, db, "send", id, topic, string(body))
	default:
		err = do(ctx, db, "send_with_key", id, topic, string(body), key)
	}
	if failedAtCommit(err, "check_receiver") {
		return ErrEnded
	}
	return err
}

// failedAtCommit reports whether err comes from the deferred trigger with this name. A statement gets
// such an error only if it commits by itself.
func failedAtCommit(err error, trigger string) bool {
	pg, is := errors.AsType[*pgconn.PgError](err)
	return is && pg.ConstraintName == trigger
}

// CancelAtCommit cancels a workflow and its unfinished descendants when the transaction commits.
func CancelAtCommit(ctx context.Context, db Connection, id string) error {
	if err := checkIDs(id); err != nil {
		return err
	}
	return do(ctx, db, "cancel_at_commit", id)
}

// ReadResult returns the result of a workflow, or nil if the workflow has not ended.
func ReadResult(ctx context.Context, db Connection, id string) (*Answer, error) {
	if err := checkIDs(id); err != nil {
		return nil, err
	}
	return scanAnswer(db.QueryRow(ctx, runQueries.Get("read_result"), id))
}

// ReadEvents returns the events of a workflow by key.
func ReadEvents(ctx context.Context, db Connection, id string) (map[string]json.RawMessage, error) {
	if err := checkIDs(id); err != nil {
		return nil, err
	}
	var stored map[string]string
	if err := db.QueryRow(ctx, runQueries.Get("read_events"), id).Scan(&stored); err != nil || stored == nil {
		return nil, cmp.Or(err, ErrNotFound)
	}
	events := make(map[string]json.RawMessage, len(stored))
	for key, value := range stored {
		events[key] = decodeValue([]byte(value))
	}
	return events, nil
}

// Status is the part of a workflow's state that an application may see.
type Status struct {
	ID, Workflow string
	State        State
	// WaitsFor is "time", "message", "event" or "child" while the workflow waits for one of these.
	// Topic is the message's topic or the event's key.
	WaitsFor, Topic string
	// Until is the latest time at which that wait ends. Until and Finished are zero if they do not
	// apply.
	Until, Submitted, Finished time.Time
}

// Selection has the same fields as workflow.Filter, which documents them.
type Selection struct {
	Workflow, Prefix string
	State            State
	After            Status
	Limit            int
}

// check returns a *RequestError for the first field that is not valid.
func (s Selection) check() error {
	if s.State != "" && !slices.Contains(States(), s.State) {
		return Invalid("state", "must be one of %v", States())
	}
	if at := s.After.Submitted; s.After.ID != "" && (at.Before(time.UnixMilli(math.MinInt64)) || at.After(time.UnixMilli(math.MaxInt64))) {
		return Invalid("time of After", "is out of range; pass a status that List returned")
	}
	return cmp.Or(CheckText("workflow name", s.Workflow), CheckText("prefix", s.Prefix), CheckText("id of After", s.After.ID), checkLimit(s.Limit))
}

// Statuses lists at most 1000 workflows, newest first. If id is not nil, it lists only that
// workflow.
func Statuses(ctx context.Context, db Connection, id *string, s Selection) ([]Status, error) {
	const maxPageSize = 1000
	err := s.check()
	if id != nil {
		err = cmp.Or(err, checkIDs(*id))
	}
	if err != nil {
		return nil, err
	}
	var statuses []string
	if s.State != "" {
		statuses = s.State.statuses()
	}
	found, err := db.Query(ctx, runQueries.Get("statuses"), id, s.Prefix, s.Workflow, statuses, s.After.Submitted.UnixMilli(), s.After.ID, min(s.Limit, maxPageSize))
	if err != nil {
		return nil, err
	}
	return pgx.CollectRows(found, func(row pgx.CollectableRow) (s Status, err error) {
		var until, submitted, finished *int64
		if err := row.Scan(&s.ID, &s.Workflow, &s.State, &s.WaitsFor, &s.Topic, &until, &submitted, &finished); err != nil {
			return s, err
		}
		s.Until, s.Submitted, s.Finished = timeFromMillis(until), timeFromMillis(submitted), timeFromMillis(finished)
		s.State, err = stateOf(string(s.State))
		return s, err
	})
}

func timeFromMillis(ms *int64) time.Time {
	if ms == nil {
		return time.Time{}
	}
	return time.UnixMilli(*ms)
}

// do runs a query whose result is "" on success, and otherwise the reason why it did nothing.
func do(ctx context.Context, db Connection, query string, args ...any) error {
	var why string
	if err := db.QueryRow(ctx, runQueries.Get(query), args...).Scan(&why); err != nil {
		return err
	}
	return refusal(why)
}

// refusal converts such a reason to an error. It returns nil for "".
func refusal(why string) error {
	if why == "" {
		return nil
	}
	if why == "other_application" {
		return fmt.Errorf("%w: %w", Invalid("application", "is not the one that migrated this database"), lease.ErrOtherApplication)
	}
	if why == "no_current_version" {
		return fmt.Errorf("%w: %w", Invalid("version", "cannot be the current one until the database has been migrated by this release"), ErrSchemaOld)
	}
	known := map[string]error{"unknown": ErrNotFound, "ended": ErrEnded, "taken": ErrTaken, "recorded": ErrRecorded, "in_use": ErrIDInUse}
	return cmp.Or(known[why], ErrRequest)
}
