package journal

import (
	"context"
	"encoding/json"
	"time"

	"github.com/jackc/pgx/v5"
)

// Store is the journal as the workflows of one executor use it. It has two implementations:
// Database, and the in-memory store of package workflowtest.
type Store interface {
	// Past returns what a workflow has done so far. It may return ErrTaken.
	Past(ctx context.Context, id string) (Past, error)
	// Holds returns nil if the executor still has the workflow's claim, and otherwise ErrTaken.
	Holds(ctx context.Context, id string) error
	// Checkpoint is like Tx.Record, without a surrounding transaction.
	Checkpoint(ctx context.Context, id string, step int, r Record) error
	// Transact runs fn in a transaction, which commits unless fn fails.
	Transact(ctx context.Context, fn func(Tx) error) error
}

// Tx is a transaction of a Store.
type Tx interface {
	// SQL returns the database transaction, or nil for the in-memory store.
	SQL() pgx.Tx
	// Record writes a checkpoint. It must be the last operation of the transaction, because it may
	// send the commit too. It may return ErrTaken or ErrRecorded. An error of the commit is
	// returned by Transact.
	Record(ctx context.Context, id string, step int, r Record) error
	// Suspend gives up the workflow's claim until the wait ends. It may return ErrTaken or
	// ErrRecorded.
	Suspend(ctx context.Context, id string, w Wait) error
	// Take returns the result of the wait, or nil if there is none yet. A message is consumed.
	Take(ctx context.Context, w Wait) (*Answer, error)
	// Start enqueues a workflow unless it exists already. If parent is not empty, the workflow is
	// its child. Start may return ErrRequest.
	Start(ctx context.Context, r Request, now time.Time, parent string) error
	// Send sends a message. It may return ErrRequest, ErrNotFound or ErrEnded.
	Send(ctx context.Context, id, topic string, message any) error
	// SetEvent sets an event. It may return ErrRequest or ErrTaken.
	SetEvent(ctx context.Context, id, key string, value any) error
	// Cancel cancels a workflow and its descendants. It may return ErrNotFound.
	Cancel(ctx context.Context, id string) error
	// Pass advances a schedule to now, and returns the time up to which it had been processed. For
	// a new schedule, that is now.
	Pass(ctx context.Context, schedule string, now time.Time) (time.Time, error)
}

// Past is what a workflow has done so far.
type Past struct {
	// Now is the database's time.
	Now time.Time
	// Steps are its checkpoints by number, from 0.
	Steps map[int]Record
	// Wait is the step in which the workflow last waited, or nil if that step has a checkpoint.
	Wait *Wait
}

// Record is a checkpoint with its content.
type Record struct {
	Name  string
	Value json.RawMessage
	// Err must have a type that is registered with encoding/gob.
	Err error
	// Took is how long the step ran. It is stored, but not read back.
	Took time.Duration
}

// The kinds of wait, other than a sleep.
const (
	ForMessage = "message"
	ForEvent   = "event"
	ForChild   = "child"
	// ForTime is the pause between two tries of a step.
	ForTime = "time"
)

// Wait is what one step waits for. A sleep has only Until.
type Wait struct {
	Step int
	Name string
	// Subject is the workflow that receives the message, sets the event, or is the child. Topic is
	// the message's topic or the event's key.
	Kind, Subject, Topic string
	// Tries is nil unless Kind is ForTime.
	Tries *Tries
	// Until is zero if the wait has no timeout.
	Until time.Time
	// Closes is set if a timeout closes the topic. It is not stored.
	Closes bool
}

// Tries is what a step remembers while it pauses without a run.
type Tries struct {
	// Begun counts all tries, and Counted the failed ones that count towards the step's limit.
	Begun, Counted int
	// Backoff is the last pause, apart from what a Retry-After header has added. Spent is how much
	// of the budget is used up when the pause ends.
	Backoff, Spent time.Duration
	// Fault describes the error of the last try, without user data.
	Fault string
	// Error is its text, which may contain user data. It is stored apart, and is not read back.
	Error string `json:",omitempty"`
}

// Answer is the result of a wait: a message, an event, or the result of a workflow.
type Answer struct {
	// State is Succeeded, Failed or Cancelled.
	State State
	Value json.RawMessage
	Err   error
}
