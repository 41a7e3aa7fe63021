package journaltest

import (
	"context"
	"encoding/json"
	"errors"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/kesita/platform/coordination/journal"
)

// Store is a real journal in which a test does the SDK's part, by a clock of its own.
type Store struct{ journal.Database }

// Work is a claimed workflow.
type Work struct {
	ID, Name string
	Input    []byte
}

// OpenStore refuses a database that has workflows: the test's clock would run or cancel them. owner has the owner's login.
func OpenStore(ctx context.Context, owner *pgxpool.Pool) (Store, error) {
	s := Store{journal.Database{Pool: owner, Version: "test", Executor: uuid.NewString()}}
	err := owner.QueryRow(ctx, queries.Get("unused")).Scan(&s.Application)
	if errors.Is(err, pgx.ErrNoRows) {
		err = errors.New("the database is in use: a test needs a new one")
	}
	return s, err
}

// Claim cancels what is past its deadline and returns a workflow that can run; or else when the next one can, zero for never.
func (s Store) Claim(ctx context.Context, now time.Time) (*Work, time.Time, error) {
	if err := s.Pool.QueryRow(ctx, queries.Get("overdue"), now.UnixMilli()).Scan(nil); err != nil {
		return nil, now, err
	}
	var w Work
	err := s.Pool.QueryRow(ctx, queries.Get("claim"), now.UnixMilli(), s.Executor).Scan(&w.ID, &w.Name, &w.Input)
	if !errors.Is(err, pgx.ErrNoRows) {
		return &w, now, err
	}
	var next pgtype.Timestamptz
	err = s.Pool.QueryRow(ctx, queries.Get("next")).Scan(&next)
	return nil, next.Time.UTC(), err
}

// Finish records the outcome of a claimed workflow.
func (s Store) Finish(ctx context.Context, id string, outcome journal.Record) error {
	value, failure := outcome.Encode()
	return s.Pool.QueryRow(ctx, queries.Get("finish"), id, value, failure).Scan(nil)
}

// Result is journal.ReadResult.
func (s Store) Result(ctx context.Context, id string) (*journal.Answer, error) {
	return journal.ReadResult(ctx, s.Pool, id)
}

// Events is journal.ReadEvents.
func (s Store) Events(ctx context.Context, id string) (map[string]json.RawMessage, error) {
	return journal.ReadEvents(ctx, s.Pool, id)
}
