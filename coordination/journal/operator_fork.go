package journal

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strconv"
	"strings"
	"time"

	"github.com/dbos-inc/dbos-transact-golang/dbos"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/kesita/platform/coordination/timing"
)

const forkQueries queryFile = "sql/operator_fork_queries.sql"

// Origin describes a workflow as the original of a fork.
type Origin struct {
	// Version and Queue are the defaults for a fork.
	Name, Version, Queue string
	State                State `db:"-"`
	ParentID, ForkedFrom string
	// Overdue is set if a fork would inherit a deadline that has passed. CalledOff is set if the
	// workflow, or an ancestor, was cancelled after it had failed.
	Overdue, CalledOff bool
	// Discarded is set if an operator has discarded the workflow from quarantine.
	Discarded bool
	// NextStep is the step that the workflow would run next.
	NextStep int
	// Started are the children that its steps have started.
	Started []StartedChild `db:"-"`
	// Runners are the versions that have live workers, newest first.
	Runners []Runner `db:"-"`
}

// Unreleased reports whether the workflow is a fork that an interrupted Fork.Start has left in its
// holding queue.
func (o Origin) Unreleased() bool {
	return o.State == Waiting && strings.HasPrefix(o.Queue, holdingQueue)
}

const holdingQueue = "kesita-unfinished-fork-at-"

// CheckFork returns ErrOldSchema if the database cannot fork workflows yet.
func CheckFork(ctx context.Context, db Connection) error { return checkReasons(ctx, db) } // both came with one schema version

// StartedChild is a child, with the step that started it. State is empty if the child has been deleted.
type StartedChild struct {
	Step  int
	ID    string
	State State `db:"-"`
}

// Runner is a version that has live workers. Knows reports whether they can run a given workflow.
type Runner struct {
	Version string
	Knows   bool
}

// Origin reads what a fork of a workflow would inherit. It returns ErrNotFound if there is no such
// workflow.
func (o Operator) Origin(ctx context.Context, workflowID string) (Origin, error) {
	if err := checkIDs(workflowID); err != nil {
		return Origin{}, err
	}
	found, err := row[struct {
		Origin
		Status string
	}](ctx, o.db, forkQueries.Get("origin"), workflowID)
	if errors.Is(err, pgx.ErrNoRows) {
		return Origin{}, ErrNotFound
	} else if err != nil {
		return Origin{}, fmt.Errorf("read workflow: %w", err)
	}
	if found.State, err = stateOf(found.Status); err != nil {
		return Origin{}, err
	}
	children, err := rows[struct {
		StartedChild
		Status string
	}](ctx, o.db, forkQueries.Get("started_children"), workflowID)
	if err != nil {
		return Origin{}, fmt.Errorf("list children: %w", err)
	}
	for _, child := range children {
		if child.Status != "" {
			if child.State, err = stateOf(child.Status); err != nil {
				return Origin{}, err
			}
		}
		found.Started = append(found.Started, child.StartedChild)
	}
	if found.Runners, err = rows[Runner](ctx, o.db, forkQueries.Get("runners"), workflowID); err != nil {
		return Origin{}, fmt.Errorf("list versions: %w", err)
	}
	return found.Origin, nil
}

// QueueExists reports whether any worker has registered the queue.
func (o Operator) QueueExists(ctx context.Context, queue string) (exists bool, err error) {
	if err := o.db.QueryRow(ctx, forkQueries.Get("queue_exists"), queue).Scan(&exists); err != nil {
		return false, fmt.Errorf("look up queue: %w", err)
	}
	return exists, nil
}

// Forked returns those of the given workflows that have a fork which was not cancelled.
func (o Operator) Forked(ctx context.Context, workflowIDs []string) (forked []string, err error) {
	if err := o.db.QueryRow(ctx, forkQueries.Get("forked"), workflowIDs).Scan(&forked); err != nil {
		return nil, fmt.Errorf("find forked workflows: %w", err)
	}
	return forked, nil
}

// Fork describes a new workflow that has the input of Original, and its results of the steps before
// Step.
type Fork struct {
	Original, ID   string
	Step           int
	Version, Queue string
	// Deadline is the time from now that the fork has. If it is 0, the fork inherits its deadline.
	Deadline time.Duration
}

// HoldingQueue is the queue in which the fork waits until it is complete. No worker serves it. A
// fork is found there only if Start was interrupted.
func (f Fork) HoldingQueue() string { return holdingQueue + strconv.Itoa(f.Step) }

// Check returns an error that matches ErrRequest if the fork could use a message twice. It passes if
// the schema is too old to tell.
func (f Fork) Check(ctx context.Context, db Connection) error {
	var step *int
	installed, err := mayCall(ctx, db, "ambiguous_message")
	if installed {
		err = db.QueryRow(ctx, forkQueries.Get("ambiguous_message"), f.Original, f.Step).Scan(&step)
	}
	switch {
	case err != nil:
		return fmt.Errorf("find the messages of the repeated steps: %w", err)
	case step != nil:
		return Invalid("fork", "could use a message twice, because that of step %d cannot be told from an equal one on another topic: "+
			"choose a step before the first of them, or after the last", *step)
	}
	return nil
}

// Start creates the fork, lets it run and logs the change. pool must have the owner's login. It
// returns false, and changes nothing, if a workflow has the ID already. The exception is a fork that
// an interrupted call has left in its HoldingQueue, which is completed.
func (f Fork) Start(ctx context.Context, pool *pgxpool.Pool) (started bool, err error) {
	if err := errors.Join(checkIDs(f.Original), CheckName("id", f.ID), CheckText("version", f.Version), CheckText("queue", f.Queue)); err != nil {
		return false, err
	}
	if f.Step < 0 {
		return false, Invalid("step", "is negative")
	}
	if err := f.Check(ctx, pool); err != nil {
		return false, err
	}
	if err := f.copy(ctx, pool); err != nil {
		if known, lookErr := Histories(ctx, pool, []string{f.ID}); lookErr != nil || len(known) == 0 {
			return false, fmt.Errorf("fork workflow: %w", err)
		}
	}
	// From here on, an interruption would leave the fork unfinished.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), timing.Production().Statement)
	defer cancel()
	if err := pool.QueryRow(ctx, forkQueries.Get("release"), f.ID, f.HoldingQueue(), f.Step, f.Queue, f.Deadline.Milliseconds()).Scan(&started); err != nil {
		return false, fmt.Errorf("the fork does not run yet, so repeat this: %w", err)
	}
	return started, nil
}

// copy calls the SDK's fork. The SDK gets a pool of its own, because it closes that.
func (f Fork) copy(ctx context.Context, pool *pgxpool.Pool) error {
	own, err := pgxpool.NewWithConfig(ctx, pool.Config())
	if err != nil {
		return err
	}
	defer own.Close()
	client, err := dbos.NewClient(ctx, dbos.ClientConfig{SystemDBPool: own, DatabaseSchema: Schema, Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		return err
	}
	defer func() { _ = dbos.Shutdown(client, timing.Production().Shutdown) }() // it has nothing left to write
	_, err = dbos.ForkWorkflow[any](client, dbos.ForkWorkflowInput{
		OriginalWorkflowID: f.Original, ForkedWorkflowID: f.ID, StartStep: uint(f.Step), ApplicationVersion: f.Version, QueueName: f.HoldingQueue(),
	})
	return err
}
