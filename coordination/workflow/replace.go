package workflow

import (
	"cmp"
	"context"
	"time"

	"github.com/google/uuid"

	"github.com/kesita/platform/coordination/journal"
)

// Submission is the result of [Client.SubmitOrReplace].
type Submission struct {
	// ID is the workflow that was added or replaced, or that had the request's ID already.
	ID      string
	Outcome Outcome
}

// Outcome says what a submission did: [Added], [Replaced] or [Duplicate].
type Outcome string

// The outcomes of [Client.SubmitOrReplace].
const (
	// Added means that no workflow with the key was waiting, so a new one was submitted.
	Added Outcome = "added"
	// Replaced means that a waiting workflow has taken on the request. It keeps its own ID.
	Replaced Outcome = "replaced"
	// Duplicate means that nothing has changed, because the request's ID is that of a workflow which
	// has begun, or does not have the key.
	Duplicate Outcome = "duplicate"
)

// SubmitOrReplace is like [Client.Submit], but if a workflow with the same queue, name and key has not
// begun yet, that workflow gets the input, delay, priority, partition, deadline and version of r. With
// a Delay, it therefore runs once no request has come for that long. A workflow that has begun is
// never replaced, and may still be running when the next one starts.
//
// The key has 1 to 500 bytes. r.ID is the ID for a new workflow. If it is empty, one is generated.
//
// If db is a transaction, and the replaced workflow begins or is cancelled before the commit, the
// commit fails with a serialization failure (SQLSTATE 40001). Repeat the transaction. The other
// errors are those of Submit.
func (c *Client) SubmitOrReplace(ctx context.Context, db DB, key string, r Request) (s Submission, err error) {
	if c == nil {
		return s, during("submit", journal.Invalid("client", "is nil; use OpenClient"))
	}
	r.ID = cmp.Or(r.ID, uuid.NewString())
	err = withDB(ctx, db, func() error {
		id, outcome, err := journal.SubmitOrReplace(ctx, db, c.application, c.version, key, journal.Request(r), time.Now())
		s = Submission{id, Outcome(outcome)}
		return err
	})
	return s, during(operation("submit", r.Workflow), err)
}
