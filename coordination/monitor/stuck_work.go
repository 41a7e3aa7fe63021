package monitor

import (
	"cmp"
	"context"
	"log/slog"

	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/coordination/loop"
)

// stuckLimit is the maximum number of objects of one kind that one check reports.
const stuckLimit = 10

// StuckWork checks every Timing.Summary for work that no worker can continue, or that has waited
// for timing.LongWait, for workflows that keep failing, and for a server that is running out of
// multixact members. It logs only what two consecutive checks have found, because a single check may
// coincide with a deployment or a takeover. It changes nothing.
type StuckWork struct {
	*loop.Loop
	config Config
	// found is what the last check found, and reported is the part of it that has been logged.
	found, reported map[stuck]bool
}

// stuck is one object that one query found.
type stuck struct{ query, object string }

// stuckKind is one of the journal's symptom queries, with the way in which its results are logged.
type stuckKind struct {
	query  string
	reason event.Reason
	// field is the name of the log attribute that holds the object.
	field string
	// unit is the name of the log attribute that holds the count. The default is "workflows".
	unit string
	// errorsOnly ignores the query's warnings, which are not overdue yet.
	errorsOnly bool
	// heals means that the problem resolves itself, or that another kind reports why it does not.
	// It is then logged as a warning. All other kinds need an operator.
	heals bool
	// repeat logs the problem at every check, so that its alert lasts as long as its cause. Other
	// kinds are logged again only if they disappeared in between.
	repeat bool
}

func stuckKinds() []stuckKind {
	return []stuckKind{
		{query: "stranded_version", reason: event.VersionStranded, field: "stranded_version", repeat: true},
		{query: "missing_registry_row", reason: event.OwnerUnregistered, field: "owner"},
		{query: "foreign_owner", reason: event.OwnerUnregistered, field: "owner"},
		{query: "orphaned_pending", reason: event.TakeoverOverdue, field: "lost_executor_id", errorsOnly: true},
		{query: "unendable_session", reason: event.NeedsSignalRight, field: "lost_executor_id", errorsOnly: true},
		{query: "multixact_members", reason: event.MultixactMembers, field: "database", unit: "members", errorsOnly: true, repeat: true},
		{query: "empty_workflow_id", reason: event.WithoutID, field: "workflow_id"},
		{query: "blocked_queue", reason: event.QueueBlocked, field: "queue", heals: true},
		{query: "long_wait", reason: event.QueueBacklog, field: "queue", heals: true, repeat: true},
		{query: "workflows_failing", reason: event.WorkflowsFailing, field: "workflow_name", repeat: true},
	}
}

// NewStuckWork returns a StuckWork. Call Start to run it.
func NewStuckWork(config Config) *StuckWork {
	w := &StuckWork{config: config}
	w.Loop = loop.New(loop.Spread(config.Timing.Summary), loop.Lasting(config.Log, "stuck work", config.Timing.Blind(), w.RunOnce))
	return w
}

// RunOnce checks once.
func (w *StuckWork) RunOnce(ctx context.Context) error {
	var queries []string
	for _, k := range stuckKinds() {
		queries = append(queries, k.query)
	}
	symptoms, err := w.config.Journal.Stuck(ctx, queries, journal.Bounds{Overdue: w.config.Timing.TakeoverOverdue(), Limit: stuckLimit})
	if err != nil {
		if ctx.Err() == nil {
			w.config.Log.Warn(ctx, event.Coordination, event.ObservationFailed, event.Fault(err))
		}
		return err
	}
	found, reported := map[stuck]bool{}, map[stuck]bool{}
	for _, k := range stuckKinds() {
		log := w.config.Log.Error
		if k.heals {
			log = w.config.Log.Warn
		}
		for _, s := range symptoms[k.query] {
			if k.errorsOnly && s.Severity != "error" {
				continue
			}
			object := stuck{k.query, s.Object}
			found[object], reported[object] = true, w.reported[object]
			if w.found[object] && (k.repeat || !w.reported[object]) {
				reported[object] = true
				log(ctx, event.Recovery, k.reason, slog.String(k.field, s.Object),
					slog.Int64(cmp.Or(k.unit, "workflows"), s.Count), slog.Int64("waiting_ms", s.AgeMS))
			}
		}
	}
	w.found, w.reported = found, reported
	return nil
}
