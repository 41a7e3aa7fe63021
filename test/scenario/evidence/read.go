package evidence

import (
	"context"
	_ "embed" // the queries
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/coordination/sqlfile"
)

//go:embed queries.sql
var queries sqlfile.Queries

// Now is the database's time: all times of a run are compared by one clock.
func Now(ctx context.Context, db journal.Connection) (now time.Time, err error) {
	if err := db.QueryRow(ctx, queries.Get("now")).Scan(&now); err != nil {
		return time.Time{}, fmt.Errorf("read the database's time: %w", err)
	}
	return now, nil
}

// Read brings the service up to date with its database. Rows of the business tables count from since on; workers names
// the worker of each executor.
func (s *Service) Read(ctx context.Context, db journal.Connection, since time.Time, workers map[string]string) error {
	rows, err := s.rows(ctx, db, since)
	if err != nil {
		return fmt.Errorf("read business tables of %s: %w", s.Name, err)
	}
	s.apply(rows)
	histories, err := journal.Histories(ctx, db, s.WorkflowIDs())
	if err != nil {
		return err
	}
	s.Histories = map[string]journal.History{}
	for _, h := range histories {
		s.Histories[h.WorkflowID] = h
	}
	executors, err := query(ctx, db, queries.Get("executors"), func(row pgx.CollectableRow) (Executor, error) {
		var e Executor
		var revoked *time.Time
		err := row.Scan(&e.ID, &e.State, &e.HeartbeatAt, &e.ExpireAt, &e.Early, &revoked, &e.RevokedBy)
		if revoked != nil {
			e.RevokedAt = *revoked
		}
		return e, err
	})
	if err != nil {
		return fmt.Errorf("read executors: %w", err)
	}
	s.Executors = map[string]Executor{}
	for _, e := range executors {
		e.Worker = workers[e.ID]
		s.Executors[e.ID] = e
	}
	s.Takeovers, err = query(ctx, db, queries.Get("takeovers"), func(row pgx.CollectableRow) (Takeover, error) {
		var t Takeover
		err := row.Scan(&t.WorkflowID, &t.Lost, &t.Scanner, &t.Cause, &t.Action, &t.Checkpoints, &t.At)
		return t, err
	})
	if err != nil {
		return fmt.Errorf("read takeovers: %w", err)
	}
	return nil
}

func (s *Service) rows(ctx context.Context, db journal.Connection, since time.Time) ([]Item, error) {
	work := queries.Get("jobs")
	if s.Name == "product" {
		work = queries.Get("tasks")
	}
	return query(ctx, db, work, func(row pgx.CollectableRow) (Item, error) {
		var i Item
		err := row.Scan(&i.ID, &i.State, &i.Failure, &i.Settled, &i.Refused, &i.Published, &i.Passages, &i.Doubled, &i.Missing)
		return i, err
	}, since)
}

// apply puts what the business tables say into the items.
func (s *Service) apply(rows []Item) {
	known := map[string]*Item{}
	for i := range s.Items {
		s.Items[i].Rows = 0
		known[s.Items[i].ID] = &s.Items[i]
	}
	s.Extra = nil
	for _, row := range rows {
		item := known[row.ID]
		if item == nil {
			s.Extra = append(s.Extra, row.ID)
			continue
		}
		row.Document, row.WorkflowID, row.Key, row.Rows = item.Document, item.WorkflowID, item.Key, item.Rows+1
		row.Answer = item.Answer
		*item = row
	}
}

func query[T any](ctx context.Context, db journal.Connection, sql string, scan pgx.RowToFunc[T], args ...any) ([]T, error) {
	rows, err := db.Query(ctx, sql, args...)
	if err != nil {
		return nil, err
	}
	return pgx.CollectRows(rows, scan)
}
