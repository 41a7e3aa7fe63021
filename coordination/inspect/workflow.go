package inspect

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/coordination/workflow"
	"github.com/kesita/platform/internal/reviewed"
)

// Explanation says why a workflow is in its current state, and what would make it continue.
type Explanation struct {
	WorkflowID string `json:"workflow_id"`
	// Cause is the reason as a constant, and Why is the same reason as a sentence.
	Cause Cause  `json:"cause"`
	Why   string `json:"why"`
	// Until is when the cause will end by itself, if that is known.
	Until *time.Time `json:"until,omitempty"`
	// Move says what would make the workflow continue. Command is the command line that does so, if
	// there is one.
	Move    string `json:"move"`
	Command string `json:"command,omitempty"`

	Name        string        `json:"name,omitempty"`
	Application string        `json:"application,omitempty"`
	Version     string        `json:"version,omitempty"`
	State       journal.State `json:"state,omitempty"`
	Queue       string        `json:"queue,omitempty"`
	Partition   string        `json:"partition,omitempty"`
	Priority    int           `json:"priority"`
	ParentID    string        `json:"parent_id,omitempty"`
	// ForkedFrom is the workflow of which this one is a fork. Fork is its own newest fork that was not
	// cancelled.
	ForkedFrom string `json:"forked_from,omitempty"`
	Fork       string `json:"fork,omitempty"`
	// ExecutorID is the executor that last claimed the workflow. Lease is the state of its lease:
	// live, expired, released, revoked or unregistered.
	ExecutorID string `json:"executor_id,omitempty"`
	Lease      string `json:"lease,omitempty"`
	// Attempts counts the claims that cost an attempt, and MaxAttempts is their limit. TakenBack
	// counts the claims that did not.
	Attempts    int64 `json:"attempts"`
	MaxAttempts int64 `json:"max_attempts"`
	TakenBack   int64 `json:"taken_back"`
	// Checkpoints counts the recorded steps, and Steps are the last five of them.
	Checkpoints int    `json:"checkpoints"`
	Steps       []Step `json:"steps"`
	// These times are nil where they do not apply.
	SubmittedAt *time.Time `json:"submitted_at"`
	ClaimedAt   *time.Time `json:"claimed_at"`
	FinishedAt  *time.Time `json:"finished_at"`
	Deadline    *time.Time `json:"deadline"`
	// Now is the database's time when the explanation was read.
	Now time.Time `json:"now"`
	// Running is the current step, if it is slow. Failure says why the workflow failed.
	Running *journal.SlowStep `json:"running,omitempty"`
	Failure *journal.Failure  `json:"failure,omitempty"`
	// Retrying is nil unless a step has failed and is tried again.
	Retrying *journal.RetryingStep `json:"retrying,omitempty"`
	// Holders are the executors that occupy the slots of the workflow's queue.
	Holders []journal.Holder `json:"holders,omitempty"`
	// Takeovers are the workflow's latest moves, newest first.
	Takeovers []journal.Takeover `json:"takeovers"`
}

// Step is one recorded step.
type Step struct {
	Number      int       `json:"number"`
	Name        string    `json:"name"`
	CompletedAt time.Time `json:"completed_at"`
}

// shownSteps is the number of recorded steps that an explanation includes.
const shownSteps = 5

// Workflow explains why a workflow is not making progress, and what would make it continue. Any
// login with read access can call it. If the workflow does not exist, the cause is CauseNotFound.
// It returns journal.ErrCatalog if the database has no journal.
func Workflow(ctx context.Context, db journal.Beginner, workflowID string) (Explanation, error) {
	var situation *journal.Situation
	var errorText string
	err := journal.Look(ctx, db, func(tx pgx.Tx) (err error) {
		if err := journal.CheckCatalog(reviewed.ForReading(ctx), tx); err != nil {
			return err
		}
		if situation, err = journal.Explain(ctx, tx, workflowID); err != nil || situation == nil {
			return err
		}
		if situation.Retrying != nil {
			situation.Retrying.Error = situation.RecordedError
			return nil
		}
		errorText, err = journal.ErrorText(ctx, tx, situation.RecordedError, workflow.ErrorText)
		return err
	})
	if err != nil {
		return Explanation{}, err
	}
	e := explain(workflowID, situation)
	if errorText != "" {
		e.Failure.Error = errorText
	}
	return e, nil
}

// explain builds the explanation of a situation, which is nil if the workflow does not exist.
func explain(workflowID string, s *journal.Situation) Explanation {
	if s == nil {
		return Explanation{
			WorkflowID: workflowID, Cause: CauseNotFound, Why: "there is no such workflow",
			Move:  "check the ID and the database; a finished workflow is deleted when it is old enough",
			Steps: []Step{}, Takeovers: []journal.Takeover{},
		}
	}
	w := s.Workflow
	e := Explanation{
		WorkflowID: workflowID, Name: w.Name, Application: w.Application, Version: w.Version, State: s.State,
		Queue: cmp.Or(w.HomeQueue, w.Queue), Partition: w.Partition, Priority: w.Priority, ParentID: w.ParentID,
		ForkedFrom: w.ForkedFrom, Fork: w.Fork, Retrying: s.Retrying,
		ExecutorID: w.ExecutorID, Lease: leaseOf(s), Attempts: w.Attempts, MaxAttempts: journal.MaxAttempts, TakenBack: w.Refunds,
		Checkpoints: len(s.Checkpoints), Steps: []Step{}, SubmittedAt: &w.SubmittedAt, ClaimedAt: w.ClaimedAt,
		FinishedAt: w.FinishedAt, Deadline: w.Deadline, Now: w.Now, Holders: s.Holders, Takeovers: s.Takeovers, Failure: s.Failure,
	}
	if e.Lease == "live" && !s.Delayed {
		e.Running = s.Running
	}
	for _, c := range s.Checkpoints[max(0, len(s.Checkpoints)-shownSteps):] {
		e.Steps = append(e.Steps, Step{c.Number, c.Name, c.CompletedAt})
	}
	a := diagnose(s)
	e.Cause, e.Why, e.Until, e.Move, e.Command = a.cause, a.why, a.until, a.remedy, a.command
	if s.Unread.Messages > 0 {
		e.Why += fmt.Sprintf("; messages that it left unread: %d, on the topics %q", s.Unread.Messages, s.Unread.Topics)
	}
	return e
}

// leaseOf returns the state of the lease of the executor that last claimed the workflow.
func leaseOf(s *journal.Situation) string {
	switch {
	case s.Workflow.ExecutorID == "":
		return ""
	case s.Owner == nil:
		return "unregistered"
	case s.Owner.Live:
		return "live"
	case s.Owner.State == "active":
		return "expired"
	}
	return s.Owner.State
}

// Group is a set of unfinished workflows that are in the same situation, with the explanation of
// the oldest.
type Group struct {
	// Workflows is their number, and Since is when the oldest was submitted.
	Workflows int64     `json:"workflows"`
	Since     time.Time `json:"since"`
	// Oldest explains the oldest workflow. It may not be the whole explanation for the others,
	// which also wait for the workflows ahead of them.
	Oldest Explanation `json:"oldest"`
}

// Unfinished explains the unfinished workflows in at most limit groups, starting with the group
// that has waited longest. These are followed by the workflows that failed within
// timing.RecentFailure, grouped by name, for which Since is the time of the first failure. It needs
// the same login, and returns the same errors, as Workflow.
func Unfinished(ctx context.Context, db journal.Beginner, limit int) ([]Group, error) {
	var list []Group
	err := journal.Look(ctx, db, func(tx pgx.Tx) error {
		if err := journal.CheckCatalog(reviewed.ForReading(ctx), tx); err != nil {
			return err
		}
		failures, err := journal.Failures(ctx, tx)
		if err == nil {
			list, err = explainGroups(ctx, tx, failures, limit)
		}
		return err
	})
	return list, err
}

// explainGroups is Unfinished for a snapshot whose failures have been read.
func explainGroups(ctx context.Context, tx pgx.Tx, failures []journal.FailureCount, limit int) ([]Group, error) {
	found, err := journal.Unfinished(ctx, tx, limit)
	if err != nil {
		return nil, err
	}
	for _, f := range failures {
		found = append(found, f.Group)
	}
	var list []Group
	for _, g := range found[:min(len(found), limit)] {
		situation, err := journal.Explain(ctx, tx, g.Oldest)
		if err != nil {
			return nil, err
		}
		list = append(list, Group{Workflows: g.Workflows, Since: g.Since, Oldest: explain(g.Oldest, situation)})
	}
	return list, nil
}
