package journal

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"
)

const replayQueries queryFile = "sql/recovery_replay_queries.sql"

// ParkMisfit parks a claimed workflow whose history does not fit this executor's code, until a worker
// with other code is there. difference names the step. claim is the Claim.Number, or 0 for any claim of
// this executor. It returns false if the claim had already ended.
func (j *Journal) ParkMisfit(ctx context.Context, workflowID string, claim int64, difference string) (parked bool, err error) {
	if err := j.control.QueryRow(ctx, replayQueries.Get("park_misfit"), j.executor, workflowID, claim, difference).Scan(&parked); err != nil {
		return false, fmt.Errorf("park %s: %w", workflowID, err)
	}
	return parked, nil
}

// StepAfter returns the first checkpoint of a workflow that has a higher number than step. If there is
// none, next is negative.
func (j *Journal) StepAfter(ctx context.Context, workflowID string, step int) (next int, name string, err error) {
	switch err := j.control.QueryRow(ctx, replayQueries.Get("step_after"), workflowID, step).Scan(&next, &name); {
	case errors.Is(err, pgx.ErrNoRows):
		return -1, "", nil
	case err != nil:
		return -1, "", fmt.Errorf("read the history of %s: %w", workflowID, err)
	}
	return next, name, nil
}

// Versioned is a workflow and its version, which is empty if the workflow was submitted without one.
type Versioned struct{ WorkflowID, Version string }

// UnfinishedOf lists an application's unfinished and quarantined workflows, oldest first. If versions is
// not nil, it lists only those of these versions.
func (j *Journal) UnfinishedOf(ctx context.Context, application string, versions []string) ([]Versioned, error) {
	rows, _ := j.control.Query(ctx, replayQueries.Get("unfinished"), application, versions)
	list, err := pgx.CollectRows(rows, pgx.RowToStructByPos[Versioned])
	if err != nil {
		return nil, fmt.Errorf("list unfinished workflows: %w", err)
	}
	return list, nil
}

// AbandonedVersions returns the versions that have had a worker and have none left. It returns none
// unless own is the current version.
func (j *Journal) AbandonedVersions(ctx context.Context, application, own string) (versions []string, err error) {
	if err := j.control.QueryRow(ctx, replayQueries.Get("abandoned_versions"), application, own).Scan(&versions); err != nil {
		return nil, fmt.Errorf("list versions without workers: %w", err)
	}
	return versions, nil
}

// Marks returns the Snapshot.Mark of each workflow.
func (j *Journal) Marks(ctx context.Context, workflowIDs []string) (map[string]string, error) {
	var id, mark string
	marks := map[string]string{}
	rows, _ := j.control.Query(ctx, replayQueries.Get("marks"), workflowIDs)
	if _, err := pgx.ForEachRow(rows, []any{&id, &mark}, func() error { marks[id] = mark; return nil }); err != nil {
		return nil, fmt.Errorf("read the marks of histories: %w", err)
	}
	return marks, nil
}

// Snapshot is an unfinished workflow at one moment, with its input and history as the SDK stores them.
type Snapshot struct {
	WorkflowID, Name, ConfigName, Version, Queue string
	// Stopped is true if the workflow is quarantined or parked.
	Stopped                   bool
	Input                     *string
	Serialization, User, Role string
	// Mark changes whenever the history does.
	Mark string
	// Wait has the number and the name of the step in which a workflow of package workflow waits.
	Wait  *Wait
	Steps map[int]StoredStep
	// Results are those of the children that have succeeded, unless a dbos.WorkflowHandle has read them.
	Results []struct {
		Name, ConfigName      string
		Output, Serialization *string
	}
}

// StoredStep is a checkpoint as the SDK stores it.
type StoredStep struct {
	Name                                string
	Output, Error, Serialization, Child *string
	// These are in milliseconds since 1970.
	StartedAt, CompletedAt int64
	// Queue is that of the child.
	Queue string
}

// Columns returns the checkpoint's row in the SDK's table.
func (s StoredStep) Columns(number int) map[string]any {
	return map[string]any{
		"function_id": number, "function_name": s.Name, "output": s.Output, "error": s.Error, "serialization": s.Serialization, "child_workflow_id": s.Child,
	}
}

// Past returns the history as package workflow reads it.
func (s *Snapshot) Past() Past {
	past := Past{Wait: s.Wait, Steps: make(map[int]Record, len(s.Steps))}
	for number, step := range s.Steps {
		record := Record{Name: step.Name, Value: decodeValue(nil)}
		if step.Output != nil {
			record.Value = decodeValue([]byte(*step.Output))
		}
		if step.Error != nil {
			record.Err = decodeError(*step.Error)
		}
		past.Steps[number] = record
	}
	return past
}

// Snapshot reads an unfinished workflow. It returns nil if the workflow has ended.
func (j *Journal) Snapshot(ctx context.Context, workflowID string) (*Snapshot, error) {
	s := Snapshot{WorkflowID: workflowID}
	switch err := j.control.QueryRow(ctx, replayQueries.Get("snapshot"), workflowID).Scan(
		&s.Name, &s.ConfigName, &s.Version, &s.Queue, &s.Stopped, &s.Input, &s.Serialization, &s.User, &s.Role, &s.Mark, &s.Wait, &s.Steps, &s.Results); {
	case errors.Is(err, pgx.ErrNoRows):
		return nil, nil //nolint:nilnil // documented
	case err != nil:
		return nil, fmt.Errorf("read %s: %w", workflowID, err)
	}
	return &s, nil
}

// NoteClosures records a description of the anonymous functions of this executor's build.
func (j *Journal) NoteClosures(ctx context.Context, record []byte) error {
	if _, err := j.control.Exec(ctx, replayQueries.Get("note_closures"), j.executor, record); err != nil {
		return fmt.Errorf("record the anonymous functions: %w", err)
	}
	return nil
}

// RecordedWorker is an executor that has called NoteClosures. Its times are in milliseconds since 1970.
type RecordedWorker struct {
	Digest      string
	From, Until int64
}

// RecordedWorkers returns those of a version, in the order of their starts.
func (j *Journal) RecordedWorkers(ctx context.Context, version string) ([]RecordedWorker, error) {
	rows, _ := j.control.Query(ctx, replayQueries.Get("recorded_workers"), version)
	workers, err := pgx.CollectRows(rows, pgx.RowToStructByPos[RecordedWorker])
	if err != nil {
		return nil, fmt.Errorf("list the workers of a version: %w", err)
	}
	return workers, nil
}

// Closures returns the record that has a RecordedWorker.Digest.
func (j *Journal) Closures(ctx context.Context, digest string) (record []byte, err error) {
	if err := j.control.QueryRow(ctx, replayQueries.Get("closures"), digest).Scan(&record); err != nil {
		return nil, fmt.Errorf("read the anonymous functions of a build: %w", err)
	}
	return record, nil
}

// VersionMove is the outcome of MoveToVersion.
type VersionMove string

// The outcomes of MoveToVersion.
const (
	// Moved means that the workflow has this executor's version now.
	Moved VersionMove = "moved"
	// MoveHeld means that a worker holds the workflow.
	MoveHeld VersionMove = "held"
	// MoveOutdated means that its history has changed since the snapshot.
	MoveOutdated VersionMove = "changed"
	// MoveGone means that it has ended, or has another version by now.
	MoveGone VersionMove = "gone"
)

// MoveToVersion gives a workflow this executor's version, if it still has the version and the mark of
// its Snapshot, and no worker holds it.
func (j *Journal) MoveToVersion(ctx context.Context, w Versioned, mark string) (done VersionMove, err error) {
	if err := j.control.QueryRow(ctx, replayQueries.Get("move_to_version"), j.executor, w.WorkflowID, w.Version, mark).Scan(&done); err != nil {
		return "", fmt.Errorf("move %s: %w", w.WorkflowID, err)
	}
	return done, nil
}
