package journal

import (
	"context"
	"fmt"
	"time"
)

// Failure describes why a workflow failed.
type Failure struct {
	// Step is the step that failed. It is empty if the error did not come from a step.
	Step string `json:"step"`
	// Fault is Kesita's description of the error, which contains no user data. It is empty if no
	// worker recorded one.
	Fault string `json:"fault"`
	// Error is the service's own error text, which may contain user data. It is empty if the login
	// may not read results.
	Error string `json:"error,omitempty" db:"-"`
}

// NoteFailure records why a workflow of this executor is about to fail. number is the number of the
// failed step, or -1 if no step failed.
func (j *Journal) NoteFailure(ctx context.Context, workflowID string, number int, step, fault string) error {
	if _, err := j.control.Exec(ctx, inspectQueries.Get("note_failure"), j.executor, workflowID, step, fault, number); err != nil {
		return fmt.Errorf("note failure: %w", err)
	}
	return nil
}

// StepReport is a worker's report on one of its running steps. The fields match those of SlowStep,
// but hold ages instead of times.
type StepReport struct {
	WorkflowID string `json:"workflow_id"`
	Step       string `json:"step"`
	AgeMS      int64  `json:"age_ms"`
	Try        int    `json:"try"`
	Pausing    bool   `json:"pausing"`
	Fault      string `json:"fault"`
	Host       string `json:"host"`
	CallMS     int64  `json:"call_ms"`
	// Sessions are the process IDs of the database sessions that this step was the last to use.
	Sessions []uint32 `json:"sessions"`
	// Error is the text of the last failed try, which may contain user data. NextMS is the rest of the pause.
	Error  string `json:"error,omitempty"`
	NextMS int64  `json:"next_ms"`
}

// NoteSlowSteps replaces this executor's previous report of slow steps.
func (j *Journal) NoteSlowSteps(ctx context.Context, steps []StepReport) error {
	if _, err := j.control.Exec(ctx, inspectQueries.Get("note_slow_steps"), j.executor, append([]StepReport{}, steps...)); err != nil {
		return fmt.Errorf("note slow steps: %w", err)
	}
	return nil
}

// SlowStep is a step that has run for longer than Timing.Monitor, as its worker last reported it.
type SlowStep struct {
	Step  string    `json:"step"`
	Since time.Time `json:"since"`
	// Try counts from 1. Pausing is true if that try has failed and the next one has not started.
	// Fault describes the error of the last failed try.
	Try     int    `json:"try"`
	Pausing bool   `json:"pausing"`
	Fault   string `json:"fault,omitempty"`
	// Host is the host that has not yet answered the request sent at CalledAt.
	Host     string     `json:"host,omitempty"`
	CalledAt *time.Time `json:"called_at,omitempty"`
	// Blocker holds the lock that the step waits for.
	Blocker *Locker `json:"blocker,omitempty"`
}

// Awaited is the kind, the subject and the topic of a Wait.
type Awaited struct{ Kind, Subject, Topic string }

// readStep reads the step that the workflow is running, is waiting in, or failed in.
func (s *Situation) readStep(ctx context.Context, db Connection) error {
	if s.State == Quarantined {
		return s.readPanic(ctx, db)
	}
	if err := s.readRetry(ctx, db); err != nil {
		return err
	}
	if s.State == Claimed {
		return s.readRunning(ctx, db, "slow_step")
	}
	if s.Delayed {
		awaited, err := rows[Awaited](ctx, db, explainQueries.Get("awaited"), s.ID)
		if len(awaited) > 0 {
			s.Awaited = awaited[0]
		}
		if s.Awaited.Kind == ForTime {
			return s.readRunning(ctx, db, "paused_step")
		}
		return err
	}
	if s.State != Failed {
		return nil
	}
	s.Failure = &Failure{}
	var readable bool
	if err := db.QueryRow(ctx, explainQueries.Get("failure"), s.ID).Scan(&s.Failure.Step, &s.Failure.Fault, &readable); err != nil {
		return err
	}
	if err := s.findFailedStep(ctx, db); err != nil || !readable {
		return err
	}
	return db.QueryRow(ctx, explainQueries.Get("error"), s.ID).Scan(&s.RecordedError)
}

func (s *Situation) readRunning(ctx context.Context, db Connection, query string) error {
	steps, err := rows[SlowStep](ctx, db, explainQueries.Get(query), s.ID)
	if len(steps) > 0 {
		s.Running = &steps[0]
	}
	return err
}

// findFailedStep names the failed step if no worker has, as for a plain DBOS workflow.
func (s *Situation) findFailedStep(ctx context.Context, db Connection) error {
	if s.Failure.Step != "" {
		return nil
	}
	failures, err := stepFailures(ctx, db, s.ID)
	for _, f := range failures {
		if f.Fatal {
			s.Failure.Step = f.Name
		}
	}
	return err
}

// Blockers returns the session at the head of the chain of lock waits that blocks the given
// session. The list is empty if that session is not blocked. Any login can call it.
func Blockers(ctx context.Context, db Connection, session uint32) ([]Locker, error) {
	list, err := rows[Locker](ctx, db, explainQueries.Get("blockers"), session)
	if err != nil {
		return nil, fmt.Errorf("find blocking session: %w", err)
	}
	return list, nil
}
