package recovery

import (
	"context"
	"log/slog"

	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/coordination/loop"
	"github.com/kesita/platform/coordination/pgerr"
)

// batchLimit is the most workflows of one batch.
const batchLimit = 500

// Retention deletes finished workflows that are older than Timing.Retention, a small batch every Timing.RetentionEvery. The
// SDK never deletes any. A worker whose clean-up fails works on: only disk space depends on it.
type Retention struct {
	*loop.Loop
	config Config
	// limit is the size of the next batch: halved when one was too large for a transaction, doubled again when one was not.
	limit int
	// from is where this round continues.
	from journal.Place
}

// NewRetention returns a part that is not running yet.
func NewRetention(config Config) *Retention {
	r := &Retention{config: config, limit: batchLimit}
	r.Loop = loop.New(loop.Spread(config.Timing.RetentionEvery), loop.Lasting(config.Log, "retention", config.Timing.Blind(), r.RunOnce))
	return r
}

// RunOnce deletes one batch. After an error the next batch begins at the same place.
func (r *Retention) RunOnce(ctx context.Context) error {
	done, err := r.config.Journal.Retire(ctx, r.config.Timing.Retention, r.limit, r.from)
	if err != nil {
		if pgerr.Of(err) == pgerr.Transient { // many steps a workflow: the statement took too long
			r.limit = max(1, r.limit/2)
		}
		if ctx.Err() == nil {
			r.config.Log.Warn(ctx, event.Retention, event.RetentionFailed, slog.Int("batch", r.limit), event.Fault(err))
		}
		return err
	}
	r.limit, r.from = min(2*r.limit, batchLimit), done.Next
	if done.Deleted > 0 {
		r.config.Log.Info(ctx, event.Retention, event.WorkflowsDeleted, slog.Int("deleted", done.Deleted), slog.Int("examined", done.Examined))
	}
	return nil
}
