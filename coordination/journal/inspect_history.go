package journal

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
)

// State is the state of a workflow. One state may cover several of the SDK's statuses.
type State string

// The states.
const (
	// Waiting means that the workflow is enqueued, delayed or suspended. No worker is running it.
	Waiting State = "waiting"
	// Claimed means that an executor has claimed the workflow and may be running it.
	Claimed State = "claimed"
	// Succeeded, Failed and Cancelled are terminal.
	Succeeded State = "succeeded"
	Failed    State = "failed"
	Cancelled State = "cancelled"
	// Quarantined means that the workflow has used up its attempts. It is terminal.
	Quarantined State = "quarantined"
)

// Terminal reports whether the workflow has stopped for good, unless an operator retries it.
func (s State) Terminal() bool { return s != Waiting && s != Claimed }

// History is a workflow's state and the list of its checkpoints. It never contains an input or a
// result.
type History struct {
	WorkflowID, Name string
	Application      string
	State            State
	// Queue is empty if the workflow was started without a queue, is quarantined, or was cancelled
	// by the SDK.
	Queue string
	// ExecutorID is the executor that last claimed the workflow. It is kept when the workflow waits
	// again.
	ExecutorID string
	// Claims counts the claims that count as attempts.
	Claims      int
	SubmittedAt time.Time
	// ClaimedAt is the time of the current claim, or zero while the workflow waits.
	ClaimedAt time.Time
	// FinishedAt is zero until the state is terminal.
	FinishedAt  time.Time
	Checkpoints []Checkpoint
}

// Checkpoint is one recorded step. Its times come from the database's clock or, if the SDK recorded
// the step, from the worker's.
type Checkpoint struct {
	Number                 int
	Name                   string
	StartedAt, CompletedAt time.Time
}

// Histories returns the histories of the given workflows, in the order of their submission. Unknown
// IDs are left out. The states are read by one statement and the checkpoints by another, so call it
// inside Look if they must be consistent. Any login with read access can call it.
func Histories(ctx context.Context, db Connection, workflowIDs []string) ([]History, error) {
	if len(workflowIDs) == 0 {
		return nil, nil
	}
	if err := checkIDs(workflowIDs...); err != nil {
		return nil, err
	}
	rows, err := db.Query(ctx, explainQueries.Get("history"), workflowIDs)
	if err != nil {
		return nil, fmt.Errorf("read workflow history: %w", err)
	}
	list, err := pgx.CollectRows(rows, scanHistory)
	if err != nil {
		return nil, fmt.Errorf("read workflow history: %w", err)
	}
	if err := addCheckpoints(ctx, db, list, workflowIDs); err != nil {
		return nil, fmt.Errorf("read checkpoints: %w", err)
	}
	return list, nil
}

func scanHistory(row pgx.CollectableRow) (History, error) {
	var h History
	var status string
	var claimed, finished *time.Time
	err := row.Scan(&h.WorkflowID, &h.Name, &h.Application, &status, &h.Queue, &h.ExecutorID, &h.Claims, &h.SubmittedAt, &claimed, &finished)
	if err != nil {
		return History{}, err
	}
	if h.State, err = stateOf(status); err != nil {
		return History{}, err
	}
	if claimed != nil {
		h.ClaimedAt = *claimed
	}
	if finished != nil {
		h.FinishedAt = *finished
	}
	return h, nil
}

// States returns all states.
func States() []State { return []State{Waiting, Claimed, Succeeded, Failed, Cancelled, Quarantined} }

// statuses returns the SDK's statuses that make up the state.
func (s State) statuses() []string {
	switch s {
	case Waiting:
		return []string{"ENQUEUED", "DELAYED", "SUSPENDED"}
	case Claimed:
		return []string{"PENDING"}
	case Succeeded:
		return []string{"SUCCESS"}
	case Failed:
		return []string{"ERROR"}
	case Cancelled:
		return []string{"CANCELLED"}
	case Quarantined:
		return []string{"MAX_RECOVERY_ATTEMPTS_EXCEEDED"}
	case Retrying: // no status shows it
	}
	return []string{}
}

func stateOf(status string) (State, error) {
	for _, state := range States() {
		if slices.Contains(state.statuses(), status) {
			return state, nil
		}
	}
	return "", fmt.Errorf("unknown workflow status %q", status)
}

func addCheckpoints(ctx context.Context, db Connection, list []History, workflowIDs []string) error {
	at := make(map[string]int, len(list))
	for i, h := range list {
		at[h.WorkflowID] = i
	}
	rows, err := db.Query(ctx, explainQueries.Get("checkpoints"), workflowIDs)
	if err != nil {
		return err
	}
	var id string
	var c Checkpoint
	_, err = pgx.ForEachRow(rows, []any{&id, &c.Number, &c.Name, &c.StartedAt, &c.CompletedAt}, func() error {
		if i, known := at[id]; known {
			list[i].Checkpoints = append(list[i].Checkpoints, c)
		}
		return nil
	})
	return err
}
