package coordination

import (
	"context"
	"fmt"
	"log/slog"

	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/coordination/internal/undocumented"
	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/internal/reviewed"
	"github.com/kesita/platform/internal/variables"
)

// checkCatalog refuses a catalog that this process cannot work with, and warns of one that was not reviewed. Kesita can rely on
// the latter only as far as the linked SDK does, so that SDK must be a reviewed one.
func (r *Runtime) checkCatalog(ctx context.Context) error {
	if r.settings.Replay.Mode == variables.Check { // whereas the gate must refuse what the workers would
		return journal.CheckCatalog(reviewed.ForReading(ctx), r.control)
	}
	warning, err := journal.CatalogWarning(ctx, r.control)
	if warning == "" {
		return err
	}
	if err := undocumented.CheckRelease(); err != nil {
		return fmt.Errorf("%w: %s, and %w", journal.ErrCatalog, warning, err)
	}
	r.log.Warn(ctx, event.Startup, event.CatalogUnreviewed, slog.String("warning", warning))
	return nil
}
