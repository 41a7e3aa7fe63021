package journal

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/dbos-inc/dbos-transact-golang/dbos"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/kesita/platform/coordination/timing"
	"github.com/kesita/platform/internal/reviewed"
)

const scheduleQueries queryFile = "sql/operator_schedule_queries.sql"

// Schedule is a schedule of either workflow API, as an operator sees it. Queue is empty while only
// workers of an earlier release have the schedule, until it submits a tick. Zone is empty for a plain
// schedule that follows the local time of its workers.
type Schedule struct {
	ScheduleDefinition
	Application string `json:"application"`
	// Plain is set for a schedule of dbos.CreateSchedule or dbos.ApplySchedules. Only such a schedule can be Paused.
	Plain  bool `json:"plain"`
	Paused bool `json:"paused"`
	// Version is the current version if that has the schedule, and otherwise the newest one that does.
	Version string `json:"version"`
	// Current reports whether Version is the current version.
	Current bool `json:"current"`
	// Workers counts the live workers that have the schedule. For a plain one, those are the current version's.
	Workers int64 `json:"workers"`
	// LastRun is nil if there has been no run, or if retention has deleted it.
	LastRun *ScheduledRun `json:"last_run"`
}

// ScheduledRun is a workflow that a tick or an operator started from a schedule.
type ScheduledRun struct {
	WorkflowID  string    `json:"workflow_id"`
	SubmittedAt time.Time `json:"submitted_at"`
	State       State     `json:"state"`
}

// Schedules lists the schedules of both workflow APIs by name, and returns the database's time. The
// reader's login may call it.
func Schedules(ctx context.Context, db Beginner) (list []Schedule, now time.Time, err error) {
	err = Look(ctx, db, func(tx pgx.Tx) error {
		if err := CheckCatalog(reviewed.ForReading(ctx), tx); err != nil {
			return err
		}
		var application, current string
		if err := tx.QueryRow(ctx, scheduleQueries.Get("now")).Scan(&now, &application, &current); err != nil {
			return err
		}
		declared, err := declaredSchedules(ctx, tx)
		if err != nil {
			return err
		}
		plain, err := plainSchedules(ctx, tx, current)
		if err != nil {
			return err
		}
		list = slices.Concat(declared, plain)
		for i := range list {
			list[i].Application, list[i].Current = application, list[i].Version == current
			if list[i].LastRun, err = lastRun(ctx, tx, list[i]); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return nil, now, fmt.Errorf("list schedules: %w", err)
	}
	slices.SortStableFunc(list, func(a, b Schedule) int { return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.Queue, b.Queue)) })
	return list, now, nil
}

func declaredSchedules(ctx context.Context, db Connection) (list []Schedule, err error) {
	declared, err := rows[struct {
		ExecutorID, Version, Key, Queue string
		Live                            bool
		Definition                      *ScheduleDefinition
	}](ctx, db, scheduleQueries.Get("declared"))
	type member struct {
		schedule int
		executor string
	}
	counted := map[member]bool{}
	for _, row := range declared {
		d := *cmp.Or(row.Definition, parseScheduleKey(row.Key, row.Queue))
		i := slices.IndexFunc(list, func(s Schedule) bool {
			return s.Name == d.Name && s.Workflow == d.Workflow && s.Spec == d.Spec && s.Zone == d.Zone && (s.Queue == d.Queue || s.Queue == "" || d.Queue == "")
		})
		if i < 0 {
			i, list = len(list), append(list, Schedule{ScheduleDefinition: d, Version: row.Version})
		}
		list[i].Queue = cmp.Or(list[i].Queue, d.Queue)
		if m := (member{i, row.ExecutorID}); row.Live && !counted[m] {
			counted[m] = true
			list[i].Workers++
		}
	}
	return list, err
}

// parseScheduleKey splits the key of a schedule without a name into its workflow, expression and
// zone. A workflow's name may contain spaces, so it reads from the end: an expression is one word
// that begins with @, or five fields, or six if the word before those can be a field for seconds.
func parseScheduleKey(key, queue string) *ScheduleDefinition {
	words := strings.Fields(key)
	if len(words) < 3 {
		return &ScheduleDefinition{Name: key, Workflow: key, Queue: queue}
	}
	zone := len(words) - 1
	spec := max(1, zone-5)
	switch {
	case strings.HasPrefix(words[zone-1], "@"):
		spec = zone - 1
	case spec > 1 && strings.Trim(words[spec-1], "0123456789*/,-?") == "":
		spec--
	}
	workflow := strings.Join(words[:spec], " ")
	return &ScheduleDefinition{Name: workflow, Workflow: workflow, Queue: queue, Spec: strings.Join(words[spec:zone], " "), Zone: words[zone]}
}

func plainSchedules(ctx context.Context, db Connection, current string) (list []Schedule, err error) {
	plain, err := rows[struct {
		Name, Workflow, Queue, Spec, Zone string
		Paused                            bool
		Workers                           int64
	}](ctx, db, scheduleQueries.Get("plain"))
	for _, row := range plain {
		d := ScheduleDefinition{Name: row.Name, Workflow: row.Workflow, Queue: row.Queue, Spec: row.Spec, Zone: row.Zone}
		list = append(list, Schedule{ScheduleDefinition: d, Plain: true, Paused: row.Paused, Version: current, Workers: row.Workers})
	}
	return list, err
}

func lastRun(ctx context.Context, db Connection, s Schedule) (*ScheduledRun, error) {
	query, args := "last_run", []any{s.Name, s.Workflow, s.Queue}
	if s.Plain {
		query, args = "last_plain_run", []any{s.Name}
	}
	var run ScheduledRun
	var status string
	switch err := db.QueryRow(ctx, scheduleQueries.Get(query), args...).Scan(&run.WorkflowID, &run.SubmittedAt, &status); {
	case errors.Is(err, pgx.ErrNoRows):
		return nil, nil
	case err != nil:
		return nil, err
	}
	state, err := stateOf(status)
	run.State = state
	return &run, err
}

// UnfinishedRun returns the ID of the run because of which a schedule with SkipOverlap would drop a
// tick now, or "" if there is none.
func UnfinishedRun(ctx context.Context, db Connection, s ScheduleDefinition) (string, error) {
	id, unfinished, err := latestRun(ctx, db, s.Workflow, TickID(s.Name, endOfTime()), s.Name+"@")
	if err == nil && !unfinished {
		id, unfinished, err = latestRun(ctx, db, s.Workflow, ManualRunID(s.Name, endOfTime()), s.Name+"@manual-")
	}
	if err != nil || !unfinished {
		return "", err
	}
	return id, nil
}

// RunSchedule starts one run of a schedule with the time now as its input, and notes that in the log
// of changes. It does not move the schedule. The pool must have the owner's login. If it returns an
// ID with an error, the run was started.
func RunSchedule(ctx context.Context, owner *pgxpool.Pool, s Schedule, now time.Time) (workflowID string, err error) {
	if s.Plain {
		if workflowID, err = triggerPlainSchedule(ctx, owner, s); err != nil {
			return "", fmt.Errorf("trigger schedule: %w", err)
		}
		return workflowID, NewOperator(owner).Note(context.WithoutCancel(ctx), 1)
	}
	request := Request{Queue: s.Queue, Workflow: s.Workflow, ID: ManualRunID(s.Name, now), Input: now}
	err = pgx.BeginFunc(ctx, owner, func(tx pgx.Tx) error {
		if err := Submit(ctx, tx, s.Application, s.Version, request); err != nil {
			return err
		}
		return NewOperator(tx).Note(ctx, 1)
	})
	if err != nil {
		return "", err
	}
	return request.ID, nil
}

// triggerPlainSchedule calls the SDK's TriggerSchedule, which submits for the SDK's latest version.
// Workers make the current version the latest from time to time, so it does that first.
func triggerPlainSchedule(ctx context.Context, owner *pgxpool.Pool, s Schedule) (string, error) {
	if _, err := owner.Exec(ctx, scheduleQueries.Get("promote")); err != nil {
		return "", err
	}
	config := owner.Config()
	config.MaxConns = 4 // the client keeps one to listen, and needs two at once
	pool, err := pgxpool.NewWithConfig(ctx, config)
	if err != nil {
		return "", err
	}
	defer pool.Close()
	client, err := dbos.NewClient(ctx, dbos.ClientConfig{AppName: s.Application, SystemDBPool: pool, Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		return "", err
	}
	defer func() { _ = client.Shutdown(client, timing.CommandConnect) }()
	handle, err := client.TriggerSchedule(client, s.Name)
	if err != nil {
		return "", err
	}
	return handle.GetWorkflowID(), nil
}
