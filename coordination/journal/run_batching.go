package journal

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/kesita/platform/coordination/internal/runfence"
	"github.com/kesita/platform/coordination/pgerr"
	"github.com/kesita/platform/coordination/timing"
)

// Batching is the connection pool for checkpoints. Calls of QueryRow that arrive while an earlier
// one is in progress are batched: they share one round trip and one commit, so a busy worker needs
// fewer of both. The checkpoints of a batch also share one statement, and so do its outcomes and
// its reads of histories.
//
// A call fails only because of its own statement or an outage, never because of another call in its
// batch. It waits at most timing.Batch for the previous batch, and at most that long for a lock
// that another call needs.
type Batching struct {
	*pgxpool.Pool

	// mu guards the fields below.
	mu sync.Mutex
	// open is the batch that accepts new calls. If it is nil, the next call starts a batch.
	open *batch
	// idle is closed when the most recent batch has ended. It is nil before the first batch.
	idle chan struct{}
}

// batch is a group of calls that share a transaction. The goroutine of the first call sends it.
type batch struct {
	calls []*call
	ended chan struct{}
}

// call is one query. Once answered is true, err is its final result.
type call struct {
	// run is the run that has made the call, or nil.
	run        *runfence.Run
	sql        string
	args, dest []any
	answered   bool
	err        error
	// skipped is set if the call was part of a merged statement that did nothing for it.
	skipped bool
}

// unlessEnded is a first argument that keeps a statement from being sent if the run of one of the calls has been ended.
// pgx asks it after the session's admission, which is where a changed server makes the worker check its runs.
type unlessEnded []*call

// RewriteQuery implements pgx.QueryRewriter.
func (calls unlessEnded) RewriteQuery(_ context.Context, _ *pgx.Conn, sql string, args []any) (string, []any, error) {
	if slices.ContainsFunc(calls, func(c *call) bool { return c.run.Ended() }) {
		return "", nil, runfence.ErrEnded
	}
	return sql, args, nil
}

type scanner func(dest ...any) error

func (s scanner) Scan(dest ...any) error { return s(dest...) }

// QueryRow implements Connection. The query must return a row. It is not sent until Scan is called,
// and it has committed when Scan returns nil.
func (b *Batching) QueryRow(ctx context.Context, sql string, args ...any) pgx.Row {
	run, _ := runfence.From(ctx)
	ctx = runfence.Detach(ctx) // the end of the first caller's run must not affect the others
	return scanner(func(dest ...any) error {
		c := &call{run: run, sql: sql, args: args, dest: dest}
		own, first, before := b.join(c)
		if first {
			b.seal(before)
			b.send(ctx, own.calls)
			close(own.ended)
		}
		<-own.ended
		if !c.answered {
			b.sendAlone(ctx, c)
		}
		return c.err
	})
}

// join adds c to the open batch, or starts one. For the first call of a batch, before is a channel
// that is closed when the previous batch has ended.
func (b *Batching) join(c *call) (own *batch, first bool, before <-chan struct{}) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if first = b.open == nil; first {
		b.open = &batch{ended: make(chan struct{})}
		before, b.idle = b.idle, b.open.ended
	}
	b.open.calls = append(b.open.calls, c)
	return b.open, first, before
}

// seal waits until the previous batch has ended, or for timing.Batch, and then closes the open
// batch to new calls.
func (b *Batching) seal(before <-chan struct{}) {
	if before != nil {
		select {
		case <-before:
		case <-time.After(timing.Batch):
		}
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.open = nil
}

func (b *Batching) sendAlone(ctx context.Context, c *call) {
	c.answered, c.err = true, b.Pool.QueryRow(ctx, c.sql, append([]any{unlessEnded{c}}, c.args...)...).Scan(c.dest...)
}

// send runs the calls in one transaction. Calls that it leaves unanswered were rolled back or
// skipped, and must be sent again alone. That is also how the culprit is found when a merged
// statement fails. ctx belongs to the first call, so its cancellation must not affect the others.
func (b *Batching) send(ctx context.Context, calls []*call) {
	if len(calls) == 1 {
		b.sendAlone(ctx, calls[0])
		return
	}
	var all pgx.Batch
	var failed *call
	all.Queue(runQueries.Get("limit_lock_wait"), unlessEnded(calls), timing.Batch.Milliseconds())
	for _, c := range queueMerged(&all, calls) {
		all.Queue(c.sql, c.args...).QueryRow(func(r pgx.Row) error {
			err := r.Scan(c.dest...)
			if err != nil {
				failed = c
			}
			return err
		})
	}
	err := b.SendBatch(context.WithoutCancel(ctx), &all).Close()
	if errors.Is(err, runfence.ErrEnded) {
		return
	}
	for _, c := range calls {
		if err == nil && c.skipped {
			continue
		}
		// After an outage the commit may or may not have happened, so every caller gets the error.
		if !pgerr.RolledBack(err) || c == failed && !pgerr.Locked(err) {
			c.answered, c.err = true, err
		}
	}
}
