package workflow

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/coordination/lease"
	"github.com/kesita/platform/coordination/pgerr"
	"github.com/kesita/platform/coordination/timing"
)

// Client submits work to one service and follows it, from a process that is no worker. Make it with OpenClient, once; it has
// no connection of its own, and goroutines may share it.
//
// What it changes in a transaction happens when that commits, and not otherwise; until then no workflow is held up. After
// ErrRequest, ErrNotFound and ErrEnded the transaction is still usable; after any other error roll it back. A call that
// waited 5 s for a lock returns ErrLocked.
type Client struct{ application, version string }

// OpenClient checks the service's database and returns a client for the workers of this application and compatibility version.
// url has the login of the service's API.
func OpenClient(ctx context.Context, url, application, version string) (*Client, error) {
	config, err := pgxpool.ParseConfig(url) // it may have the parameters of the API's pool
	if err != nil {
		return nil, fmt.Errorf("parse database url: %w", err)
	}
	if err := lease.CheckTransport(config.ConnConfig); err != nil {
		return nil, err
	}
	conn, err := pgx.ConnectConfig(ctx, config.ConnConfig)
	if err != nil {
		return nil, fmt.Errorf("open submit client: %w", err)
	}
	defer func() { _ = conn.Close(context.WithoutCancel(ctx)) }()
	if err := journal.CheckCatalog(ctx, conn); err != nil {
		return nil, err
	}
	return &Client{application, version}, nil
}

// Request is one piece of work.
type Request struct {
	// Queue is a named business queue.
	Queue string
	// Workflow is the name it was registered under.
	Workflow string
	// ID makes the submission idempotent: the same ID is enqueued once. At most 500 bytes, and no dash in front.
	ID string
	// Input is what the workflow gets, as JSON of at most 1 MiB.
	Input any
	// Delay is how long it waits before it enters its queue.
	Delay time.Duration
	// Priority orders a queue: 0, the default, comes first, higher numbers later.
	Priority int
	// Partition is its part of a queue with a limit for each part, a tenant for example. Work without one shares a part.
	Partition string
	// Deadline is when it is cancelled unless it has ended, whether it runs or waits. Default: never.
	Deadline time.Time
}

// DB is a transaction, a connection or a pool of pgx that leads to the service's database. Databases chooses among several.
type DB = journal.Connection

// Submit enqueues the request. The same ID is enqueued once, with the input and the options of the first request.
// Errors: ErrRequest.
func (c *Client) Submit(ctx context.Context, db DB, r Request) error {
	return during("submit "+r.Workflow, journal.Submit(ctx, db, c.application, c.version, journal.Request(r)))
}

// Send gives a workflow a message for Receive, as JSON of at most 1 MiB. Errors: ErrNotFound, ErrEnded, ErrRequest.
func (*Client) Send(ctx context.Context, db DB, id, topic string, message any) error {
	return during("send "+topic, journal.Send(ctx, db, id, topic, message))
}

// Cancel ends a workflow and its children, whether they run or wait. A try of a step that has begun goes on; no other one
// begins, and no RunTransaction commits. Then a worker calls the service's Settle. A workflow that has ended stays as it is,
// but one that failed can no longer be retried. Errors: ErrNotFound.
func (*Client) Cancel(ctx context.Context, db DB, id string) error {
	return during("cancel workflow", journal.CancelAtCommit(ctx, db, id))
}

// Status is where a workflow stands and what it waits for.
type Status = journal.Status

// State is one of the constants below.
type State = journal.State

// The states of a workflow. One in quarantine waits for an operator.
const (
	Waiting     = journal.Waiting
	Claimed     = journal.Claimed
	Succeeded   = journal.Succeeded
	Failed      = journal.Failed
	Cancelled   = journal.Cancelled
	Quarantined = journal.Quarantined
)

// Status returns that of one workflow. Errors: ErrNotFound.
func (*Client) Status(ctx context.Context, db DB, id string) (Status, error) {
	found, err := journal.Statuses(ctx, db, &id, journal.Selection{Limit: 1})
	if len(found) == 0 {
		return Status{}, during("read status", cmp.Or(err, ErrNotFound))
	}
	return found[0], nil
}

// Filter selects workflows. Its zero value selects all.
type Filter struct {
	// Workflow is a registered name, Prefix what the ID begins with.
	Workflow, Prefix string
	State            State
	// After is the last one of the page before.
	After Status
	// Limit is the size of a page. Default 100, at most 1000.
	Limit int
}

// List returns one page of workflows, the newest first. A filter that matches few may read all: give ctx a deadline.
func (*Client) List(ctx context.Context, db DB, f Filter) ([]Status, error) {
	f.Limit = cmp.Or(f.Limit, 100)
	found, err := journal.Statuses(ctx, db, nil, journal.Selection(f))
	return found, during("list workflows", err)
}

// Result waits until the workflow or ctx has ended, and reads the result into out, a pointer or nil. It asks at least once a
// second, so give it a pool and no transaction. Errors: ErrNotFound, ErrCancelled, or the workflow's own as a *Failure.
func (*Client) Result(ctx context.Context, db DB, id string, out any) error {
	longest := timing.Production().QueuePoll
	for wait := longest / 32; ; wait = min(2*wait, longest) {
		answer, err := journal.ReadResult(ctx, db, id)
		if err == nil && answer != nil {
			return unpack(answer, out)
		}
		if err == nil {
			err = pause(ctx, wait)
		}
		if err != nil {
			return during("read result", err)
		}
	}
}

// Events returns what the workflow has published with SetEvent, by key. Errors: ErrNotFound.
func (*Client) Events(ctx context.Context, db DB, id string) (map[string]json.RawMessage, error) {
	events, err := journal.ReadEvents(ctx, db, id)
	return events, during("read events", err)
}

// during names the operation of an error. nil stays nil.
func during(operation string, err error) error {
	switch {
	case err == nil:
		return nil
	case pgerr.Locked(err):
		return fmt.Errorf("%s: %w: %w", operation, ErrLocked, err)
	}
	return fmt.Errorf("%s: %w", operation, err)
}
