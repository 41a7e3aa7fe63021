package journal

import (
	"context"
	"encoding/json"
	"fmt"
	"time"
)

const failingQueries queryFile = "sql/inspect_failing_queries.sql"

// Retrying is a state for Filter, and selects the workflows that have a RetryingStep. Their own State
// is Waiting or Claimed, because programs tell from those two that a workflow is unfinished.
const Retrying State = "retrying"

// RetryingStep is a step that has failed and is tried again.
type RetryingStep struct {
	Step string `json:"step"`
	// Try is the number of the last try that failed, and Fault describes its error without user data.
	Try   int    `json:"try"`
	Fault string `json:"fault"`
	// Since is when the step began, apart from its time in the queue. NextAt is when the next try is
	// due, and is nil while that try runs.
	Since  time.Time  `json:"since"`
	NextAt *time.Time `json:"next_at"`
	// Error is the text of the last error, and is protected like Failure.Error.
	Error string `json:"error,omitempty" db:"-"`
}

// RetryGroup counts the workflows of one name and queue that retry the same step for the same fault.
// It has their highest try and their earliest times.
type RetryGroup struct {
	RetryingStep
	Name, Queue string
	Workflows   int64
	// Example is the ID of one of them.
	Example string
}

// DeclareFailureSettings records when this executor's workflows count as failing, and whether the
// reader may see their errors. Call it between Declare and DeclareRole.
func (j *Journal) DeclareFailureSettings(ctx context.Context, settings json.RawMessage) error {
	if _, err := j.control.Exec(ctx, failingQueries.Get("declare"), j.executor, settings); err != nil {
		return fmt.Errorf("declare failure settings: %w", err)
	}
	return nil
}

// ShownErrors returns the first 2,000 characters of the errors of failed and retrying workflows, by
// their IDs. Whatever the login, it returns none unless the workers run with KESITA_SHOW_ERRORS.
func ShownErrors(ctx context.Context, db Connection, workflowIDs []string) (texts map[string]string, err error) {
	if err := checkIDs(workflowIDs...); err != nil {
		return nil, err
	}
	if err := scanIfCallable(ctx, db, "shown_errors", "shown_errors", &texts, workflowIDs); err != nil {
		return nil, fmt.Errorf("read errors: %w", err)
	}
	return texts, nil
}

// KeptInQuarantine returns those of the given workflows that RetryFailed leaves in quarantine, because
// they are there for something other than panics that their workers caught.
func (o Operator) KeptInQuarantine(ctx context.Context, workflowIDs []string) (kept []string, err error) {
	if err := checkIDs(workflowIDs...); err != nil {
		return nil, err
	}
	if err = o.db.QueryRow(ctx, failingQueries.Get("quarantined"), workflowIDs).Scan(&kept); err == nil {
		err = scanIfCallable(ctx, o.db, "has_only_panicked", "not_only_panicked", &kept, kept)
	}
	if err != nil {
		return nil, fmt.Errorf("find quarantined workflows: %w", err)
	}
	return kept, nil
}

// scanIfCallable reads one value. It does nothing if the schema is too old to have the query's
// function, or if this login may not call it.
func scanIfCallable(ctx context.Context, db Connection, function, query string, value any, args ...any) error {
	if callable, err := mayCall(ctx, db, function); !callable {
		return err
	}
	return db.QueryRow(ctx, failingQueries.Get(query), args...).Scan(value)
}

// rowsIfCallable is scanIfCallable for rows.
func rowsIfCallable[T any](ctx context.Context, db Connection, function, query string, args ...any) ([]T, error) {
	if callable, err := mayCall(ctx, db, function); !callable {
		return nil, err
	}
	return rows[T](ctx, db, failingQueries.Get(query), args...)
}

// addRetries sets Retrying in the entries of the workflows that are retrying.
func addRetries(ctx context.Context, db Connection, entries []Entry) error {
	var ids []string
	byID := map[string]*Entry{}
	for i, e := range entries {
		if !e.State.Terminal() {
			ids, byID[e.WorkflowID] = append(ids, e.WorkflowID), &entries[i]
		}
	}
	if len(ids) == 0 {
		return nil
	}
	found, err := rowsIfCallable[struct {
		WorkflowID string
		RetryingStep
	}](ctx, db, "retrying_steps", "steps", ids)
	if err != nil {
		return fmt.Errorf("read retrying steps: %w", err)
	}
	for _, r := range found {
		byID[r.WorkflowID].Retrying = &r.RetryingStep
	}
	return nil
}

// readRetry reads the step that the workflow is retrying, and its error if this login may.
func (s *Situation) readRetry(ctx context.Context, db Connection) error {
	entries := []Entry{{WorkflowID: s.ID, State: s.State}}
	err := addRetries(ctx, db, entries)
	if s.Retrying = entries[0].Retrying; s.Retrying == nil {
		return err
	}
	return scanIfCallable(ctx, db, "retry_of", "error", &s.RecordedError, s.ID)
}

// readPanic reads the panic for which the workflow is quarantined, if there is one.
func (s *Situation) readPanic(ctx context.Context, db Connection) error {
	found, err := rowsIfCallable[Failure](ctx, db, "has_only_panicked", "panic", s.ID)
	if len(found) > 0 {
		s.Panic = &found[0]
	}
	return err
}
