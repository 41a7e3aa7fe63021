package journal

import (
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/kesita/platform/coordination/timing"
)

const listQueries queryFile = "sql/inspect_list_queries.sql"

// ErrFilter means that a filter or a key is not valid. Match it with errors.Is.
var ErrFilter = errors.New("filter is not valid")

// ListWindow is the maximum number of finished workflows that one call of List examines.
const ListWindow = 5000

// Filter selects the workflows that match all its fields. A zero field matches every workflow.
type Filter struct {
	State       State
	Queue, Name string
	// ID is a complete ID, or a prefix followed by *.
	ID string
	// Older is the minimum and Newer the maximum time since the submission, by the database's
	// clock.
	Older, Newer time.Duration
	// Like is the ID of a failed workflow. It selects those that failed for the same reason; see
	// Reason. It selects none in a database that has no such workflow.
	Like string
}

// Entry is one workflow of a list.
type Entry struct {
	WorkflowID  string     `json:"workflow_id"`
	Name        string     `json:"name"`
	Application string     `json:"application"`
	Queue       string     `json:"queue"`
	State       State      `json:"state" db:"-"`
	Attempts    int64      `json:"attempts"`
	SubmittedAt time.Time  `json:"submitted_at"`
	FinishedAt  *time.Time `json:"finished_at"`
	// Retrying is nil unless a step has failed and is tried again.
	Retrying *RetryingStep `json:"retrying,omitempty" db:"-"`
}

// Key is a pagination cursor: a position in the order of workflows, valid for any database. It
// needs no quoting in a URL or a shell. The empty key is the start of the list.
type Key string

// Key returns the cursor for the position of this entry.
func (e Entry) Key() Key {
	return Key(fmt.Sprintf("%d.%s", e.SubmittedAt.UnixMilli(), base64.RawURLEncoding.EncodeToString([]byte(e.WorkflowID))))
}

func (k Key) parse() (submittedMS int64, workflowID string, err error) {
	if k == "" {
		return math.MaxInt64, "", nil
	}
	number, encoded, found := strings.Cut(string(k), ".")
	submittedMS, err = strconv.ParseInt(number, 10, 64)
	id, decodeErr := base64.RawURLEncoding.DecodeString(encoded)
	if !found || err != nil || decodeErr != nil {
		return 0, "", fmt.Errorf("%w: the key is not that of a list", ErrFilter)
	}
	return submittedMS, string(id), nil
}

// Page is one page of a list. Next is empty on the last page. A short or even empty page is not
// necessarily the last.
type Page struct {
	Workflows []Entry `json:"workflows"`
	Next      Key     `json:"next"`
}

// List returns at most limit matching workflows, newest first, starting after the given key. It
// returns ErrFilter for an invalid filter or key.
//
// Its cost depends on the amount of waiting work or on ListWindow, not on the number of finished
// workflows. Call it inside Look. Any login with read access can call it.
func List(ctx context.Context, db Connection, f Filter, after Key, limit int) (Page, error) {
	if f.Like != "" {
		return listAlike(ctx, db, f, after, limit)
	}
	var now int64
	if err := db.QueryRow(ctx, listQueries.Get("sorting"), "off").Scan(&now); err != nil {
		return Page{}, fmt.Errorf("list workflows: %w", err)
	}
	args, err := f.arguments(after, now)
	if err != nil {
		return Page{}, err
	}
	if f.State == Retrying {
		if err := selectRetrying(ctx, db, args); err != nil {
			return Page{}, err
		}
	}
	limit = min(max(limit, 1), math.MaxInt-1) // one extra row shows whether a next page exists
	args["limit"] = limit + 1
	found, err := rows[struct {
		Entry
		Status        string
		Matches, Last bool
	}](ctx, db, listQueries.Get("workflows"), pgx.QueryExecModeCacheDescribe, args) // plan each call: the arguments decide the index
	if err == nil {
		err = db.QueryRow(ctx, listQueries.Get("sorting"), "on").Scan(nil)
	}
	if err != nil {
		return Page{}, fmt.Errorf("list workflows: %w", err)
	}
	page := Page{Workflows: []Entry{}}
	for i, w := range found[:min(len(found), limit)] {
		if w.State, err = stateOf(w.Status); err != nil {
			return Page{}, err
		}
		if w.Matches {
			page.Workflows = append(page.Workflows, w.Entry)
		}
		if w.Last || i == limit-1 && len(found) > limit {
			page.Next = w.Key()
		}
	}
	return page, addRetries(ctx, db, page.Workflows)
}

// selectRetrying confines the arguments of a list to the workflows that are retrying.
func selectRetrying(ctx context.Context, db Connection, args pgx.NamedArgs) error {
	var ids []string
	if err := scanIfCallable(ctx, db, "retrying_steps", "ids", &ids); err != nil {
		return fmt.Errorf("list retrying workflows: %w", err)
	} else if ids == nil {
		return ErrOldSchema
	}
	if args["source"] == "one" {
		ids = slices.DeleteFunc(ids, func(id string) bool { return id != args["id"] })
	}
	args["source"], args["retrying"], args["statuses"] = "retrying", ids, []string{}
	return nil
}

func (f Filter) arguments(after Key, nowMS int64) (pgx.NamedArgs, error) {
	afterMS, afterID, err := after.parse()
	if err != nil {
		return nil, err
	}
	err = cmp.Or(CheckText("queue", f.Queue), CheckText("workflow name", f.Name), CheckText("id", f.ID), CheckText("key", afterID))
	if min(f.Older, f.Newer) < 0 {
		err = Invalid("an age", "is negative")
	}
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrFilter, err)
	}
	source := map[State]string{
		"": "all", Retrying: "retrying", Succeeded: "all", Waiting: "waiting", Claimed: "claimed", Failed: "ended", Cancelled: "ended", Quarantined: "ended",
	}[f.State]
	if source == "" {
		return nil, fmt.Errorf("%w: the states are %v", ErrFilter, append(States(), Retrying))
	}
	id, prefix := strings.CutSuffix(f.ID, "*")
	if id != "" && !prefix {
		source = "one"
	}
	from, to := int64(0), afterMS
	if f.Newer > 0 {
		from = nowMS - f.Newer.Milliseconds()
	}
	if f.Older > 0 {
		to = min(to, nowMS-f.Older.Milliseconds())
	}
	return pgx.NamedArgs{
		"source": source, "statuses": f.State.statuses(), "queue": f.Queue, "name": f.Name, "id": id,
		"from_ms": from, "to_ms": to, "after_ms": afterMS, "after_id": afterID, "window": ListWindow, "retrying": []string{},
	}, nil
}

// FailureCount counts the failed workflows of one name. Since is when the first of them failed, and
// Oldest is its ID.
type FailureCount struct {
	Name string
	Group
}

// Failures counts, by name, the workflows that failed within timing.RecentFailure and have been
// neither retried nor forked. It examines at most ExaminedFailures workflows. Call it inside Look.
func Failures(ctx context.Context, db Connection) ([]FailureCount, error) {
	list, err := rows[FailureCount](ctx, db, listQueries.Get("failures"), timing.RecentFailure.Milliseconds())
	if err != nil {
		return nil, fmt.Errorf("count failed workflows: %w", err)
	}
	return list, nil
}

// Change is an entry in the log of changes: one command with which a person changed the database.
type Change struct {
	HappenedAt  time.Time `json:"happened_at"`
	Application string    `json:"application"`
	Login       string    `json:"login"`
	Command     string    `json:"command"`
	Reason      string    `json:"reason"`
	// Objects counts the workflows, queues, executors or documents that the command changed.
	Objects int64 `json:"objects"`
}

// Changes lists at most limit changes, newest first. Any login with read access can call it.
func Changes(ctx context.Context, db Connection, limit int) ([]Change, error) {
	if err := checkLimit(limit); err != nil {
		return nil, err
	}
	list, err := rows[Change](ctx, db, listQueries.Get("changes"), limit)
	if err != nil {
		return nil, fmt.Errorf("list changes: %w", err)
	}
	return list, nil
}
