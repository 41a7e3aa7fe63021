package suite

import (
	"context"
	_ "embed"
	"fmt"
	"slices"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/coordination/sqlfile"
)

//go:embed queries.sql
var queries sqlfile.Queries

// Query runs a query that returns one value.
func Query[T any](t *testing.T, database *pgxpool.Pool, sql string, args ...any) (value T) {
	require.NoError(t, database.QueryRow(t.Context(), sql, args...).Scan(&value))
	return value
}

// unfinished returns the workflows that have not ended. It is an error if one has ended without success.
func unfinished(ctx context.Context, database *pgxpool.Pool, ids []string) (left []string, err error) {
	for _, id := range ids {
		found, err := journal.Statuses(ctx, database, &id, journal.Selection{Limit: 1})
		switch {
		case err != nil:
			return nil, err
		case len(found) == 0:
			return nil, fmt.Errorf("the workflow %s does not exist", id)
		case found[0].State == journal.Succeeded:
		case slices.Contains([]journal.State{journal.Failed, journal.Cancelled, journal.Quarantined}, found[0].State):
			return nil, fmt.Errorf("the workflow %[1]s has the state %s; kesita explain %[1]s says why", id, found[0].State)
		default:
			left = append(left, id)
		}
	}
	return left, nil
}

// RequireSuccess waits for workflows to end, and requires that all have succeeded.
func RequireSuccess(t *testing.T, database *pgxpool.Pool, ids []string) {
	Await(t, "the workflows have ended", func() bool {
		// Each poll stops at the first that has not ended, because there may be hundreds.
		for ; len(ids) > 0; ids = ids[1:] {
			left, err := unfinished(t.Context(), database, ids[:1])
			require.NoError(t, err)
			if len(left) > 0 {
				return false
			}
		}
		return true
	})
}

type worker struct{ executor, host string }

// awaitWorker returns a worker that is running one of the workflows, or nil if they all end first.
func awaitWorker(t *testing.T, database *pgxpool.Pool, ids []string) (found *worker) {
	Await(t, "a workflow runs", func() bool {
		left, err := unfinished(t.Context(), database, ids)
		require.NoError(t, err)
		for _, id := range slices.Backward(left) { // the newest has the longest to run
			var now *journal.Situation
			require.NoError(t, journal.Look(t.Context(), database, func(tx pgx.Tx) (err error) {
				now, err = journal.Explain(t.Context(), tx, id)
				return err
			}))
			if now != nil && now.Workflow.Status == "PENDING" && now.Owner != nil {
				executor := now.Owner.ExecutorID.String()
				found = &worker{executor, Query[string](t, database, queries.Get("executor_host"), executor)}
				return true
			}
		}
		return len(left) == 0
	})
	return found
}
