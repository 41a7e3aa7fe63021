package monitor

import (
	"context"
	"log/slog"

	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/coordination/loop"
)

// stuckLimit is the most objects of one kind that one look reports.
const stuckLimit = 10

// StuckWork looks every Timing.Summary for work that no worker can move, and logs what two looks in a row found: one look may
// meet a deploy or a takeover. It moves nothing.
type StuckWork struct {
	*loop.Loop
	config Config
	// found is what the last look found, reported what was logged of it.
	found, reported map[stuck]bool
}

// stuck is one object that one query found.
type stuck struct{ query, object string }

// stuckKind is one query of the journal and how its objects are logged.
type stuckKind struct {
	query  string
	reason event.Reason
	// field is what the log calls the object.
	field string
	// errorsOnly leaves out what the query calls a warning: it is not overdue yet.
	errorsOnly bool
	// heals means that it ends by itself, or that another kind says why not. All others need a person.
	heals bool
	// repeat logs it at each look, for an alert that lasts as long as its cause. The others are logged again only when they were
	// gone in between.
	repeat bool
}

func stuckKinds() []stuckKind {
	return []stuckKind{
		{query: "stranded_version", reason: event.VersionStranded, field: "stranded_version", repeat: true},
		{query: "missing_registry_row", reason: event.OwnerUnregistered, field: "owner"},
		{query: "foreign_owner", reason: event.OwnerUnregistered, field: "owner"},
		{query: "orphaned_pending", reason: event.TakeoverOverdue, field: "lost_executor_id", errorsOnly: true},
		{query: "empty_workflow_id", reason: event.WithoutID, field: "workflow_id"},
		{query: "blocked_queue", reason: event.QueueBlocked, field: "queue", heals: true},
	}
}

// NewStuckWork returns a part that is not running yet.
func NewStuckWork(config Config) *StuckWork {
	w := &StuckWork{config: config}
	w.Loop = loop.New(loop.Spread(config.Timing.Summary), loop.Lasting(config.Log, "stuck work", config.Timing.Blind(), w.RunOnce))
	return w
}

// RunOnce looks once.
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
					slog.Int64("workflows", s.Count), slog.Int64("waiting_ms", s.AgeMS))
			}
		}
	}
	w.found, w.reported = found, reported
	return nil
}
