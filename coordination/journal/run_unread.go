package journal

import (
	"context"
	"fmt"
	"time"
)

// CloseTopic closes the topic of a wait that has found no message. If one has arrived since, it
// returns false instead, and deletes the wait's checkpoint if there is one. It may return ErrTaken.
func (t *transaction) CloseTopic(ctx context.Context, w Wait) (closed bool, err error) {
	var why string
	if err := t.tx.QueryRow(ctx, runQueries.Get("close_topic"), t.db.Executor, w.Subject, w.Topic, w.Step).Scan(&why); err != nil || why == "unread" {
		return false, err
	}
	return why == "", refusal(why)
}

// Unread counts the messages that a workflow has not received. Topics has at most five entries.
type Unread struct {
	Messages int64
	Topics   []string
}

// SearchUnread calls found for each workflow that has ended with unread messages since the last call
// of any worker, and at least lag ago.
func (j *Journal) SearchUnread(ctx context.Context, lag time.Duration, found func(workflowID, name string, unread Unread)) error {
	list, err := rows[struct {
		WorkflowID, Name string
		Unread
	}](ctx, j.control, runQueries.Get("search_unread"), j.executor, lag.Milliseconds())
	if err != nil {
		return fmt.Errorf("search for unread messages: %w", err)
	}
	for _, one := range list {
		found(one.WorkflowID, one.Name, one.Unread)
	}
	return nil
}
