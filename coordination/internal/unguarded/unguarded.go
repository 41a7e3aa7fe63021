// Package unguarded deals with the tables that lack the guard and yet do not stop a worker's start.
package unguarded

import (
	"context"
	_ "embed" // the queries
	"fmt"
	"log/slog"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/coordination/sqlfile"
)

//go:embed queries.sql
var queries sqlfile.Queries

// GuardOrReport guards a batch of new partitions, and logs the tables that remain outside the fence.
func GuardOrReport(ctx context.Context, db *pgxpool.Pool, log *event.Log) error {
	if _, err := db.Exec(ctx, queries.Get("guard_partitions")); err != nil {
		return fmt.Errorf("guard partitions: %w", err)
	}
	var count int
	var tables []string
	if err := db.QueryRow(ctx, queries.Get("list")).Scan(&count, &tables); err != nil {
		return fmt.Errorf("list unguarded tables: %w", err)
	}
	if count > 0 {
		log.Warn(ctx, event.Startup, event.TableUnguarded, slog.Int("count", count), slog.Any("tables", tables))
	}
	return nil
}
