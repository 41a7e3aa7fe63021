package journal

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"
	"github.com/jackc/pgx/v5/pgxpool"
)

const manualQueries queryFile = "sql/run_manual_queries.sql"

// Manual is a real journal without the SDK. The caller claims and finishes workflows itself, using
// its own clock. Package workflowtest runs on it.
type Manual struct{ Database }

// Work is a claimed workflow.
type Work struct {
	ID, Name         string
	Queue, Partition string
	Input            []byte `db:"-"`
}

// OpenManual opens the journal through a pool with the owner's login. It refuses a database that
// already has workflows, because the test's clock would run or cancel them.
func OpenManual(ctx context.Context, owner *pgxpool.Pool) (Manual, error) {
	s := Manual{Database{Pool: owner, Version: "test", Executor: uuid.NewString()}}
	err := owner.QueryRow(ctx, manualQueries.Get("unused")).Scan(&s.Application)
	if errors.Is(err, pgx.ErrNoRows) {
		err = errors.New("the database is in use: a test needs a new one")
	}
	return s, err
}

// Claim cancels the workflows that are past their deadline, and claims one that can run. If none
// can, it returns nil and the time at which the next one can, which is zero if there is none.
func (s Manual) Claim(ctx context.Context, now time.Time) (*Work, time.Time, error) {
	return s.ClaimIf(ctx, now, func(Work) bool { return true })
}

// ClaimIf is like Claim, and passes over the workflows that admit refuses.
func (s Manual) ClaimIf(ctx context.Context, now time.Time, admit func(Work) bool) (*Work, time.Time, error) {
	if err := s.Pool.QueryRow(ctx, manualQueries.Get("overdue"), now.UnixMilli()).Scan(nil); err != nil {
		return nil, now, err
	}
	ready, err := rows[Work](ctx, s.Pool, manualQueries.Get("ready"), now.UnixMilli())
	if err != nil {
		return nil, now, err
	}
	if i := slices.IndexFunc(ready, admit); i >= 0 {
		return &ready[i], now, s.Pool.QueryRow(ctx, manualQueries.Get("claim"), ready[i].ID, s.Executor).Scan(&ready[i].Input)
	}
	var next pgtype.Timestamptz
	err = s.Pool.QueryRow(ctx, manualQueries.Get("next"), now.UnixMilli()).Scan(&next)
	return nil, next.Time.UTC(), err
}

// Finish records the outcome of a claimed workflow.
func (s Manual) Finish(ctx context.Context, id string, outcome Record) error {
	value, failure := outcome.Encode()
	return s.Pool.QueryRow(ctx, manualQueries.Get("finish"), id, value, failure).Scan(nil)
}

// Result calls ReadResult.
func (s Manual) Result(ctx context.Context, id string) (*Answer, error) {
	return ReadResult(ctx, s.Pool, id)
}

// Events calls ReadEvents.
func (s Manual) Events(ctx context.Context, id string) (map[string]json.RawMessage, error) {
	return ReadEvents(ctx, s.Pool, id)
}
