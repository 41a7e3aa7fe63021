package journal

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"
)

const courseQueries queryFile = "sql/inspect_course_queries.sql"

// ExaminedFailures is the maximum number of failed workflows that Reasons and Failures examine.
const ExaminedFailures = 10_000

// ErrOldSchema means that the database's schema is too old to group failures or to fork. Match
// it with errors.Is.
var ErrOldSchema = errors.New("the database was migrated by an earlier release: run kesita migrate first")

// Reason is a group of workflows that failed for the same reason. They have the same name, failed
// in the same step, and their errors differ only in IDs and numbers. It contains nothing that is
// derived from the text of an error.
type Reason struct {
	Name string `json:"name"`
	// Step and Fault are those of the Failure of the first workflow.
	Step      string    `json:"step"`
	Fault     string    `json:"fault"`
	Workflows int64     `json:"workflows"`
	FirstAt   time.Time `json:"first_at"`
	LastAt    time.Time `json:"last_at"`
	// First and Last are the IDs of the workflows that failed at those times. As Filter.Like, either
	// selects the whole group.
	First string `json:"first"`
	Last  string `json:"last"`
}

// Reasons groups the workflows that failed within the given time and have been neither retried nor
// forked, including those that timed out or are quarantined for panics that their workers caught.
// The largest group comes first. An empty name or queue matches every workflow.
//
// It examines the ExaminedFailures most recently submitted failed workflows. Call it inside Look.
// Any login with read access can call it.
func Reasons(ctx context.Context, db Connection, within time.Duration, name, queue string) ([]Reason, error) {
	if err := cmp.Or(CheckText("workflow name", name), CheckText("queue", queue)); err != nil {
		return nil, err
	}
	if err := checkReasons(ctx, db); err != nil {
		return nil, err
	}
	list, err := rows[Reason](ctx, db, courseQueries.Get("reasons"), within.Milliseconds(), name, queue)
	if err != nil {
		return nil, fmt.Errorf("group failed workflows: %w", err)
	}
	return list, nil
}

// HasUnexaminedFailures reports whether more than ExaminedFailures workflows have failed, so that
// Reasons may miss some. Call it inside Look.
func HasUnexaminedFailures(ctx context.Context, db Connection) (more bool, err error) {
	if err := db.QueryRow(ctx, courseQueries.Get("unexamined")).Scan(&more); err != nil {
		return false, fmt.Errorf("count failed workflows: %w", err)
	}
	return more, nil
}

func checkReasons(ctx context.Context, db Connection) error {
	var installed bool
	if err := db.QueryRow(ctx, courseQueries.Get("has_reasons")).Scan(&installed); err != nil {
		return fmt.Errorf("group failed workflows: %w", err)
	}
	if !installed {
		return ErrOldSchema
	}
	return nil
}

// listAlike is List for a filter with Like. It compares one window of failed workflows.
func listAlike(ctx context.Context, db Connection, f Filter, after Key, limit int) (Page, error) {
	example := f.Like
	if err := CheckText("id", example); err != nil {
		return Page{}, fmt.Errorf("%w: %w", ErrFilter, err)
	}
	if !slices.Contains([]State{"", Failed, Quarantined, Cancelled}, f.State) {
		return Page{}, fmt.Errorf("%w: only failed workflows have a reason", ErrFilter)
	}
	if err := checkReasons(ctx, db); err != nil {
		return Page{}, err
	}
	var status string
	if err := db.QueryRow(ctx, courseQueries.Get("example_status"), example).Scan(&status); err != nil {
		return Page{}, fmt.Errorf("compare failed workflows: %w", err)
	}
	state, _ := stateOf(status) // an unknown status has no reason either
	f.State, f.Like = cmp.Or(f.State, state), ""
	page, err := List(ctx, db, f, after, ListWindow)
	if err != nil {
		return Page{}, err
	}
	var candidates, alike []string
	for _, w := range page.Workflows {
		candidates = append(candidates, w.WorkflowID)
	}
	if err := db.QueryRow(ctx, courseQueries.Get("alike"), example, candidates).Scan(&alike); err != nil {
		return Page{}, fmt.Errorf("compare failed workflows: %w", err)
	}
	if len(alike) == 0 { // the example is not even like itself, so it is not a failed workflow of this database
		return Page{Workflows: []Entry{}}, nil
	}
	slices.Sort(alike)
	page.Workflows = slices.DeleteFunc(page.Workflows, func(w Entry) bool {
		_, found := slices.BinarySearch(alike, w.WorkflowID)
		return !found
	})
	if limit = max(limit, 1); len(page.Workflows) > limit {
		page.Workflows, page.Next = page.Workflows[:limit], page.Workflows[limit-1].Key()
	}
	return page, nil
}

// stepFailure is a step that ended with an error. Fatal marks the one at which its workflow failed.
type stepFailure struct {
	Number int
	Name   string
	Fatal  bool
}

// stepFailures returns the failed steps of a workflow by number. It returns none if the schema is
// too old to tell.
func stepFailures(ctx context.Context, db Connection, workflowID string) (map[int]stepFailure, error) {
	if err := checkReasons(ctx, db); errors.Is(err, ErrOldSchema) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	list, err := rows[stepFailure](ctx, db, courseQueries.Get("step_failures"), workflowID)
	if err != nil {
		return nil, fmt.Errorf("find failed steps: %w", err)
	}
	failures := make(map[int]stepFailure, len(list))
	for _, f := range list {
		failures[f.Number] = f
	}
	return failures, nil
}
