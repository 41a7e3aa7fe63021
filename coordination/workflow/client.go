package workflow

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/kesita/platform/coordination/internal/dispatch"
	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/coordination/lease"
	"github.com/kesita/platform/coordination/pgerr"
	"github.com/kesita/platform/coordination/timing"
	"github.com/kesita/platform/internal/dburl"
)

// Client submits workflows to one service and reads their state, typically from an API server.
// Create it once with [OpenClient]. It is safe for concurrent use. It has no connection of its own:
// each method takes the transaction, connection or pool to use.
//
// A change that is made in a transaction takes effect only when that transaction commits. Until
// then, the open transaction does not block any workflow.
//
// An invalid argument gives an error that matches [ErrRequest], and errors.As finds a
// [*RequestError] that names the argument, the cause and the limit. A call that has waited 5 s for
// a lock returns [ErrLocked]. After ErrRequest, [ErrNotFound] and [ErrEnded], the caller's
// transaction is still usable. After any other error, roll it back.
type Client struct {
	application, version string
	ends                 *dispatch.Ends
}

// CurrentVersion makes [OpenClient] return a client that follows deploys and rollbacks. The database
// gives each submission the version that is current at that moment, which is normally the newest
// one that has running workers. Work that is submitted before the first worker has ever started goes
// to that worker's version.
//
// Every version must then accept the inputs that the client sends.
const CurrentVersion = journal.Current

// OpenClient returns a client that submits work to the workers of this application and version. url
// is the connection string of the service's database, with the api login. OpenClient connects once,
// to check that the database has been migrated to DBOS tables that this build supports, and closes
// that connection again.
//
// version is [CurrentVersion], or the name of one version. OpenClient does not check that any worker
// has that name. Work that is submitted with the wrong version waits until such a worker starts. The
// error matches lease.ErrPlaintext if url names a remote host whose certificate would not be verified.
func OpenClient(ctx context.Context, url, application, version string) (*Client, error) {
	if err := cmp.Or(journal.CheckText("application", application), journal.CheckText("version", version)); err != nil {
		return nil, during("open submit client", err)
	}
	config, err := dburl.ParsePool(url) // it may have the parameters of the API's pool
	if err != nil {
		return nil, fmt.Errorf("parse database url: %w", pgerr.WithoutURL(err))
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
	return &Client{application, version, &dispatch.Ends{}}, nil
}

// Request describes a workflow to submit.
//
// Queue, Workflow, ID and Partition are names. A name is valid UTF-8 of at most 500 bytes, has no
// NUL character, and does not begin with "-", "_dbos_", "kesita-probe" or "kesita.probe". Partition
// may be empty, and so may the ID of a child; see [Start].
type Request struct {
	// Queue is the queue on which the workflow runs. If no worker serves it, the workflow waits
	// until one does.
	Queue string
	// Workflow is the name that was passed to [Register].
	Workflow string
	// ID identifies the workflow, and makes the submission idempotent: submitting the same ID again
	// does nothing. That holds until the finished workflow is deleted, by default after 30 days.
	ID string
	// Input is the workflow's argument. It is stored as JSON of at most 1 MiB.
	Input any
	// Delay is how long the workflow waits before it enters its queue. The default, 0, and negative
	// values mean no delay.
	Delay time.Duration
	// Priority orders the workflows of a queue, across all its partitions. The default, 0, runs
	// first, and higher numbers run later. It must be between 0 and math.MaxInt32. An urgent
	// workflow whose partition is full does not hold up other partitions.
	Priority int
	// Partition groups workflows, for example by tenant, on a queue that has a concurrency limit
	// per partition. Workflows without a Partition all share one.
	Partition string
	// Deadline is the time at which the workflow is cancelled if it has not ended, whether it is
	// running or waiting. It must lie between the years 1970 and 5138. Default: none.
	Deadline time.Time
}

// DB is a pgx transaction, connection or pool for the service's database. If the service has
// several databases, [Databases] finds the right one.
type DB = journal.Connection

// Submit adds a workflow to its queue. Pass a transaction as db to commit the submission together
// with your own writes.
//
// If a workflow with this ID and name already exists, Submit returns nil and changes nothing, even
// if the input or the options differ. The error matches [ErrRequest] if the request is invalid, or
// if the ID belongs to a workflow with another name. To let the newer request win, use
// [Client.SubmitOrReplace].
func (c *Client) Submit(ctx context.Context, db DB, r Request) error {
	if c == nil {
		return during("submit", journal.Invalid("client", "is nil; use OpenClient"))
	}
	return during(operation("submit", r.Workflow), withDB(ctx, db, func() error {
		return journal.Submit(ctx, db, c.application, c.version, journal.Request(r))
	}))
}

// Send sends a message to the workflow with this ID, which reads it with [Receive]. The message is
// stored as JSON of at most 1 MiB, and the topic follows the rules for the names in a [Request].
// Each call adds a message, so if the call may be repeated, wrap the message with [WithKey].
//
// The error matches [ErrNotFound] for an unknown ID, [ErrEnded] if the workflow has ended or has
// closed the topic, and [ErrRequest] for an invalid argument. If db is a transaction, and either
// happens before its commit, the commit fails with a serialization failure (SQLSTATE 40001). Repeat
// the transaction, and Send returns ErrEnded.
func (*Client) Send(ctx context.Context, db DB, id, topic string, message any) error {
	return during(operation("send", topic), withDB(ctx, db, func() error { return journal.Send(ctx, db, id, topic, message) }))
}

// Cancel cancels a workflow and all its unfinished descendants, whether they are running or
// waiting. It does not interrupt a step that is running, but no further step or retry begins, and
// no [RunTransaction] commits. The workflow cannot run steps to clean up; instead, a worker calls
// the service's Settle hook.
//
// If the workflow has already ended, it keeps its result, but its unfinished descendants are still
// cancelled. If it had failed, it can no longer be retried. The error matches [ErrNotFound] for an
// unknown ID, and [ErrRequest] for an invalid argument.
func (*Client) Cancel(ctx context.Context, db DB, id string) error {
	return during("cancel workflow", withID(ctx, db, id, func() error { return journal.CancelAtCommit(ctx, db, id) }))
}

// Status describes a workflow's state, when it was submitted and finished, and what it is waiting
// for.
type Status = journal.Status

// State is the state of a workflow: [Waiting], [Claimed], [Succeeded], [Failed], [Cancelled] or
// [Quarantined].
type State = journal.State

// The states of a workflow. A Waiting workflow is queued, delayed, or in a wait such as Sleep. A
// Claimed one has been taken from its queue by a worker. A Quarantined one has used up its
// attempts, and runs again only if an operator retries it.
const (
	Waiting     = journal.Waiting
	Claimed     = journal.Claimed
	Succeeded   = journal.Succeeded
	Failed      = journal.Failed
	Cancelled   = journal.Cancelled
	Quarantined = journal.Quarantined
)

// Status returns the status of one workflow. The error matches [ErrNotFound] for an unknown ID, and
// [ErrRequest] for an invalid argument.
func (*Client) Status(ctx context.Context, db DB, id string) (status Status, err error) {
	err = withID(ctx, db, id, func() error {
		found, err := journal.Statuses(ctx, db, &id, journal.Selection{Limit: 1})
		if len(found) == 0 {
			return cmp.Or(err, ErrNotFound)
		}
		status = found[0]
		return nil
	})
	return status, during("read status", err)
}

// Filter selects the workflows that [Client.List] returns. Fields that are empty match every
// workflow.
type Filter struct {
	// Workflow matches the registered name, and Prefix matches the beginning of the ID.
	Workflow, Prefix string
	State            State
	// After is the last Status of the previous page. Leave it zero for the first page.
	After Status
	// Limit is the size of a page. Default: 100. Values above 1000 are treated as 1000.
	Limit int
}

// List returns one page of the workflows that match f, newest first. A filter that matches few
// workflows may have to scan all of them, so give ctx a deadline. The error matches [ErrRequest]
// for an invalid filter.
func (*Client) List(ctx context.Context, db DB, f Filter) (found []Status, err error) {
	f.Limit = cmp.Or(f.Limit, 100)
	err = withDB(ctx, db, func() (err error) {
		found, err = journal.Statuses(ctx, db, nil, journal.Selection(f))
		return err
	})
	return found, during("list workflows", err)
}

// Result waits until the workflow has ended, and decodes its result into out, which is a pointer or
// nil. It also keeps waiting while the workflow is quarantined, so give ctx a deadline. Pass a pool
// as db rather than a transaction, which would stay open for the whole wait.
//
// With a *pgxpool.Pool of at least four connections, Result is notified as soon as the workflow
// ends. All waiting calls share one connection of the pool for that. It also polls at least once a
// second, and relies on polling alone with any other db or behind a connection pooler.
//
// If the workflow failed, or its result does not fit out, the error is a [*Failure]. Otherwise it
// matches [ErrCancelled], [ErrNotFound], [ErrRequest] or the error of ctx.
func (c *Client) Result(ctx context.Context, db DB, id string, out any) error {
	if out != nil && (reflect.TypeOf(out).Kind() != reflect.Pointer || isNil(out)) {
		return during("read result", journal.Invalid("out", "must be nil or point to a variable"))
	}
	registerFailureType() // a process that runs no worker has not done this yet
	longest := timing.ResultPoll
	var woken <-chan struct{}
	for wait := longest / 64; ; wait = min(2*wait, longest) {
		var answer *journal.Answer
		err := withID(ctx, db, id, func() (err error) {
			answer, err = journal.ReadResult(ctx, db, id)
			return err
		})
		if err == nil && answer != nil {
			return unpack(answer, out)
		}
		if err != nil {
			return during("read result", err)
		}
		if pool, isPool := db.(*pgxpool.Pool); isPool && woken == nil && c != nil && c.ends != nil {
			var stop func()
			woken, stop = c.ends.Watch(pool, id)
			defer stop() //nolint:gocritic // this happens once
		}
		select {
		case <-woken:
		case <-time.After(wait):
		case <-ctx.Done():
			return during("read result", ctx.Err())
		}
	}
}

// Events returns the latest value of each key that the workflow has published with [SetEvent]. It
// does not wait. The error matches [ErrNotFound] for an unknown ID, and [ErrRequest] for an invalid
// argument.
func (*Client) Events(ctx context.Context, db DB, id string) (events map[string]json.RawMessage, err error) {
	err = withID(ctx, db, id, func() (err error) {
		events, err = journal.ReadEvents(ctx, db, id)
		return err
	})
	return events, during("read events", err)
}

// withDB runs call unless the context or the database is nil.
func withDB(ctx context.Context, db DB, call func() error) error {
	switch {
	case ctx == nil:
		return journal.Invalid("context", "is nil")
	case isNil(db):
		return journal.Invalid("db", "is nil")
	}
	return call()
}

// withID is withDB for a call that finds a workflow by its ID. If there is none and the ID is not
// valid, the error says why, and matches both ErrNotFound and ErrRequest.
func withID(ctx context.Context, db DB, id string, call func() error) error {
	err := withDB(ctx, db, call)
	if invalid := journal.CheckName("id", id); invalid != nil && errors.Is(err, ErrNotFound) {
		return fmt.Errorf("%w: %w", err, invalid)
	}
	return err
}

// isNil reports whether value is nil or holds a nil pointer.
func isNil(value any) bool {
	v := reflect.ValueOf(value)
	return !v.IsValid() || v.Kind() == reflect.Pointer && v.IsNil()
}

// operation joins a verb and its object for the text of an error. An object that is not a valid
// name is left out, because it may be huge or unprintable.
func operation(verb, object string) string {
	if journal.CheckName("", object) != nil {
		return verb
	}
	return verb + " " + object
}

// during prefixes err with the operation that failed, and marks a lock timeout with ErrLocked. It
// returns nil for nil.
func during(operation string, err error) error {
	switch {
	case err == nil:
		return nil
	case pgerr.Locked(err):
		return fmt.Errorf("%s: %w: %w", operation, ErrLocked, err)
	}
	return fmt.Errorf("%s: %w", operation, err)
}
