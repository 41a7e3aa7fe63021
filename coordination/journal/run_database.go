package journal

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/dbos-inc/dbos-transact-golang/dbos"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/kesita/platform/coordination/internal/undocumented"
	"github.com/kesita/platform/coordination/lease"
	"github.com/kesita/platform/coordination/pgerr"
	"github.com/kesita/platform/internal/tracing"
)

// Pool is a connection pool whose sessions may write to the journal.
type Pool interface {
	Connection
	Begin(ctx context.Context) (pgx.Tx, error)
}

// Database implements Store on PostgreSQL.
type Database struct {
	Pool                           Pool
	Application, Version, Executor string
}

// Holds implements Store.
func (d Database) Holds(ctx context.Context, id string) error {
	return do(ctx, d.Pool, "holds", d.Executor, id)
}

// Checkpoint implements Store.
func (d Database) Checkpoint(ctx context.Context, id string, step int, r Record) error {
	if len(r.Value) > maxValueBytes { // a large value would delay the rest of its batch
		return d.Transact(ctx, func(tx Tx) error { return tx.Record(ctx, id, step, r) })
	}
	return do(ctx, d.Pool, "record", d.recordArgs(id, step, r)...)
}

// recordArgs returns the arguments for the queries that call record_step(). The value is passed as
// raw JSON and encoded by the server, which saves the worker two copies of it.
func (d Database) recordArgs(id string, step int, r Record) []any {
	value, failure := []byte(r.Value), ""
	if r.Err != nil {
		value, failure = nil, r.encodeError()
	}
	return []any{d.Executor, d.Application, id, step, r.Name, value, failure, r.Took.Milliseconds()}
}

// Transact implements Store.
func (d Database) Transact(ctx context.Context, fn func(Tx) error) error {
	tx, err := d.Pool.Begin(ctx)
	if err != nil {
		return err
	}
	defer func() { _ = tx.Rollback(ctx) }() // if this fails, pgx closes the connection
	t := &transaction{db: d, tx: tx}
	if err := fn(t); err != nil {
		return err
	}
	if !t.ended {
		return tx.Commit(ctx)
	}
	// Record has committed without pgx knowing. Committing with a cancelled context makes pgx close
	// tx without sending anything.
	cancelled, cancel := context.WithCancel(ctx)
	cancel()
	_ = tx.Commit(cancelled)
	return t.commitErr
}

// transaction implements Tx.
type transaction struct {
	db Database
	tx pgx.Tx
	// ended is true once Record has sent the commit. commitErr is the commit's result.
	ended     bool
	commitErr error
}

func (t *transaction) SQL() pgx.Tx { return t.tx }

// Record sends the checkpoint and the commit together. This saves a round trip, and a worker cannot
// freeze between the two.
func (t *transaction) Record(ctx context.Context, id string, step int, r Record) error {
	if len(r.Value) > maxValueBytes {
		return doLarge(ctx, t.tx, "record", t.db.recordArgs(id, step, r)...)
	}
	var pipeline pgx.Batch
	pipeline.Queue(runQueries.Get("record_or_raise"), t.db.recordArgs(id, step, r)...)
	pipeline.Queue(runQueries.Get("commit"))
	results := t.tx.SendBatch(ctx, &pipeline)
	_, err := results.Exec()
	t.ended, t.commitErr = err == nil, results.Close()
	return cmp.Or(refusal(pgerr.Unrecorded(err)), err)
}

func (t *transaction) Suspend(ctx context.Context, id string, w Wait) error {
	until := pgtype.Timestamptz{Time: w.Until, Valid: !w.Until.IsZero()}
	if w.Kind == ForTime {
		return do(ctx, t.tx, "pause_step", t.db.Executor, id, w.Step, w.Name, until, w.Tries)
	}
	return do(ctx, t.tx, "suspend", t.db.Executor, id, w.Step, w.Name, w.Kind, w.Subject, w.Topic, until)
}

func (t *transaction) Take(ctx context.Context, w Wait) (*Answer, error) {
	found, err := t.tx.Query(ctx, runQueries.Get("take"), w.Kind, w.Subject, w.Topic, w.Step)
	if err != nil {
		return nil, err
	}
	var status, failure string
	var value parts
	read, err := pgx.ForEachRow(found, []any{&status, &failure, &value.size, &value}, func() error { return nil })
	if err != nil || read.RowsAffected() == 0 {
		return nil, err
	}
	state, err := stateOf(status)
	return &Answer{state, decodeValue(value.joined), decodeError(failure)}, err
}

func (t *transaction) Start(ctx context.Context, r Request, now time.Time, parent string) error {
	input, err := r.Encode()
	if err != nil {
		return err
	}
	if err := CheckName("version", t.db.Version); err != nil {
		return err
	}
	return do(ctx, t.tx, "start", t.db.Application, t.db.Version, r.Queue, r.Workflow, r.ID, string(input), r.options(now, tracing.From(ctx).Carrier()), parent)
}

func (t *transaction) Send(ctx context.Context, id, topic string, message any) error {
	return Send(ctx, t.tx, id, topic, message)
}

func (t *transaction) SetEvent(ctx context.Context, id, key string, value any) error {
	text, err := EncodeValue("event", value)
	if err := cmp.Or(CheckName("event key", key), err); err != nil {
		return err
	}
	return do(ctx, t.tx, "set_event", id, key, string(text))
}

func (t *transaction) Cancel(ctx context.Context, id string) error {
	return CancelAtCommit(ctx, t.tx, id)
}

func (t *transaction) Pass(ctx context.Context, schedule string, now time.Time) (before time.Time, err error) {
	err = t.tx.QueryRow(ctx, runQueries.Get("pass"), schedule, now).Scan(&before)
	return before, err
}

// Outlook is the result of one poll of a worker's peers.
type Outlook struct {
	Peers []lease.Peer
	// Due is when Attend will next have something to do, or nil if no timer is set. Now is the
	// database's time.
	Due *time.Time
	Now time.Time
	// Handover is true if HandOver has, or will soon have, something to do.
	Handover bool
}

// Outlook polls the peers and the next timer. These are all that an idle worker must learn within a
// second, so one statement reads both.
func (j *Journal) Outlook(ctx context.Context, session Connection) (o Outlook, err error) {
	if err := session.QueryRow(ctx, runQueries.Get("outlook"), j.executor).Scan(&o.Peers, &o.Due, &o.Now, &o.Handover); err != nil {
		return o, fmt.Errorf("look at peers: %w", err)
	}
	return o, nil
}

// Attend wakes the workflows whose timer has expired, and those that a sender's commit failed to
// wake; see sql/run_wait.sql. It returns the database's time, and the time at which the next sleep,
// timeout or delay ends. next is nil if there is none.
func (j *Journal) Attend(ctx context.Context) (now time.Time, next *time.Time, err error) {
	const batch = 200
	for done := batch; done > batch/2; {
		if err := j.control.QueryRow(ctx, runQueries.Get("attend"), j.executor, batch).Scan(&done, &next, &now); err != nil {
			return now, nil, fmt.Errorf("wake workflows: %w", err)
		}
	}
	return now, next, nil
}

func scanAnswer(row pgx.Row) (*Answer, error) {
	var status, failure string
	var value []byte
	switch err := row.Scan(&status, &value, &failure); {
	case errors.Is(err, pgx.ErrNoRows):
		return nil, nil
	case err != nil:
		return nil, err
	case status == "unknown":
		return nil, ErrNotFound
	}
	state, err := stateOf(status)
	return &Answer{state, decodeValue(value), decodeError(failure)}, err
}

// noValue is what the SDK stores for nil.
const noValue = undocumented.NilValue

// Encode returns the value and the error in the form in which the SDK stores them.
func (r Record) Encode() (value, failure string) {
	if r.Err == nil {
		return base64.StdEncoding.EncodeToString(r.Value), ""
	}
	return noValue, r.encodeError()
}

func (r Record) encodeError() string {
	if stored, err := dbos.NewGobSerializer().Encode(r.Err); err == nil {
		return *stored
	}
	return r.Err.Error()
}

func decodeValue(stored []byte) json.RawMessage {
	if len(stored) == 0 || string(stored) == noValue {
		return json.RawMessage("null")
	}
	if text, err := base64.StdEncoding.AppendDecode(nil, stored); err == nil {
		return text
	}
	return stored // the SDK's portable form
}

func decodeError(stored string) error {
	if stored == "" {
		return nil
	}
	decoded, _ := dbos.NewGobSerializer().Decode(&stored) // anything that is not a gob is the error's text
	if err, is := decoded.(error); is {
		return err
	}
	return errors.New(stored)
}
