package journal

import (
	"cmp"
	"context"
	"fmt"
)

// Current stands for the current version in a call of Submit. No real version begins with a dash.
const Current = "-current"

// DeclareRole records whether this executor is kept only to finish the work of an earlier version.
// Such a worker never makes its version the current one. Call it after Declare, and before Limit or
// Configure, from which on the executor counts as launched.
func (j *Journal) DeclareRole(ctx context.Context, earlier bool) error {
	if _, err := j.control.Exec(ctx, runQueries.Get("declare_role"), j.executor, earlier); err != nil {
		return fmt.Errorf("declare role: %w", err)
	}
	return nil
}

// NoteMoves records that this executor moves the work of all versions but kept to its own, and that the workflows in
// left do not fit it. In a serial queue it then claims nothing that comes after other such work. Call it after Declare.
func (j *Journal) NoteMoves(ctx context.Context, kept, left []string) error {
	if _, err := j.control.Exec(ctx, runQueries.Get("note_moves"), j.executor, kept, left); err != nil {
		return fmt.Errorf("record what this worker moves: %w", err)
	}
	return nil
}

// CurrentVersion returns the version for which new work is submitted, or "" if no worker has
// launched yet. Every login may call it.
func CurrentVersion(ctx context.Context, db Connection) (version string, err error) {
	if err := db.QueryRow(ctx, runQueries.Get("current_version")).Scan(&version); err != nil {
		return "", fmt.Errorf("read current version: %w", err)
	}
	return version, nil
}

// CurrentVersionOr is like CurrentVersion, but returns fallback if no worker has launched yet, or if
// the database was last migrated by a release that has no current version.
func CurrentVersionOr(ctx context.Context, db Connection, fallback string) (string, error) {
	var known bool
	if err := db.QueryRow(ctx, runQueries.Get("knows_current_version")).Scan(&known); err != nil {
		return "", fmt.Errorf("read current version: %w", err)
	}
	if !known {
		return fallback, nil
	}
	version, err := CurrentVersion(ctx, db)
	if err != nil {
		return "", err
	}
	return cmp.Or(version, fallback), nil
}

// TakesNewWork reports whether a version has a running worker that is neither stopping nor kept
// only for earlier work. During a rollout, that is true of more versions than the current one.
func TakesNewWork(ctx context.Context, db Connection, version string) (takes bool, err error) {
	if err := db.QueryRow(ctx, runQueries.Get("takes_new_work"), version).Scan(&takes); err != nil {
		return false, fmt.Errorf("read workers of version: %w", err)
	}
	return takes, nil
}
