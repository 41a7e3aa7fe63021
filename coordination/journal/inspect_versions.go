package journal

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/kesita/platform/internal/reviewed"
)

const versionQueries queryFile = "sql/inspect_version_queries.sql"

// VersionUse describes the workers and the unfinished work of one version.
type VersionUse struct {
	Application string `json:"application"`
	// Version is empty for work that was submitted for the current version before any worker had
	// launched.
	Version string `json:"version"`
	Current bool   `json:"current"`
	// Workers counts the live workers, and Kept those of them that have KESITA_EARLIER_VERSION.
	Workers int64 `json:"workers"`
	Kept    int64 `json:"kept_workers"`
	// These four count the unfinished workflows. A waiting one is asleep, delayed, or waits for a
	// message, an event or a child. A plain DBOS workflow keeps its claim while it waits.
	Claimed  int64 `json:"claimed"`
	Queued   int64 `json:"queued"`
	Waiting  int64 `json:"waiting"`
	SetAside int64 `json:"set_aside"`
	// Oldest is when the oldest of them was submitted, or nil if there is none.
	Oldest *time.Time `json:"oldest"`
	// Late counts the workflows, other than children, that were submitted for this version in the
	// last hour, although the workers of the current version had been running for a minute.
	Late int64 `json:"late_submissions"`
}

// VersionUses lists the current version, and then the others that have a live worker or unfinished
// work, newest first. The reader's login may call it.
func VersionUses(ctx context.Context, db Beginner) (list []VersionUse, err error) {
	err = Look(ctx, db, func(tx pgx.Tx) error {
		if err := CheckCatalog(reviewed.ForReading(ctx), tx); err != nil {
			return err
		}
		list, err = rows[VersionUse](ctx, tx, versionQueries.Get("versions"))
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("list versions: %w", err)
	}
	return list, nil
}
