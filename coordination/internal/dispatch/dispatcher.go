package dispatch

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/kesita/platform/coordination/internal/bulk"
	"github.com/kesita/platform/coordination/internal/goroutine"
	"github.com/kesita/platform/coordination/internal/undocumented"
	"github.com/kesita/platform/coordination/timing"
)

// Config is what a Dispatcher needs.
type Config struct {
	// Interval is the longest time between two polls of a queue.
	Interval time.Duration
	// Exempt are the queues between whose polls the SDK still sleeps for their interval: its internal queue, and the probe's.
	Exempt []string
	// Running returns the IDs of the workflows that have a run in this process.
	Running func() []string
	// InRun reports whether a context belongs to a run. Such a caller is no poll, which saves reading its stack.
	InRun func(ctx context.Context) bool
	// Paused reports whether the polls must claim nothing for now. It may be nil.
	Paused func() bool
	// Next is told of every statement too.
	Next pgx.QueryTracer
}

// Dispatcher is the tracer of the SDK's pool. It holds the SDK's polls back until there is a reason for them.
type Dispatcher struct {
	config Config
	closed atomic.Bool

	mu sync.Mutex
	// runners has the SDK's polling goroutines by their number.
	runners map[uint64]*runner
}

// runner is one polling goroutine of the SDK. Its queue is known from its first statement on.
type runner struct {
	*gate
	queue, digest string
	// left is when the runner last passed the gate. It is nil while the runner is being held.
	left     atomic.Pointer[time.Time]
	arrivals arrivals
}

// session is what a connection is being used for. The connection keeps it under sessionKey.
type session struct {
	// runner is set while the connection polls.
	runner    *runner
	statement undocumented.Statement
	// counted and chose say which statements the poll's transaction has had. claims are the workflows that it tries to claim.
	counted, chose bool
	claims         []string
	// ending says that the transaction records the outcome of a workflow.
	ending bool
	// sent is when the poll's current statement was sent. trip is how long its BEGIN took, and search how much longer than that it took
	// to count and to choose.
	sent         time.Time
	trip, search time.Duration
}

const sessionKey = "kesita.dispatch"

// largestClaim bounds a poll of a queue without limits, which would claim its whole backlog in one statement. It is
// several batches, because the SDK's internal queue is polled only once a second, and must keep up with a takeover.
const largestClaim = 5 * bulk.BatchSize

type runnerKey struct{}

// New returns a dispatcher. Without Listen it wakes the SDK only when a run ends.
func New(config Config) *Dispatcher {
	return &Dispatcher{config: config, runners: map[uint64]*runner{}}
}

// Freed says that a run in this process has ended without an outcome.
func (d *Dispatcher) Freed() { d.wake(freed, "") }

// Finished says that a run in this process has recorded its own outcome. The dispatcher notices by itself when the SDK records one.
func (d *Dispatcher) Finished(workflowID string) {
	d.noteOutcome([]any{workflowID})
	d.Freed()
}

// Close holds every further poll until the SDK is shut down. A poll that is under way claims nothing,
// unless it has already sent its claim.
func (d *Dispatcher) Close() { d.closed.Store(true) }

// wake asks for a poll of the queue with this digest, or of all queues if that is empty.
func (d *Dispatcher) wake(why reason, digest string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, r := range d.runners {
		if digest == "" || digest == r.digest {
			r.wake(why)
		}
	}
}

// TraceAcquireStart implements pgxpool.AcquireTracer. A poll waits here, where it has neither a connection nor a transaction.
func (d *Dispatcher) TraceAcquireStart(ctx context.Context, _ *pgxpool.Pool, _ pgxpool.TraceAcquireStartData) context.Context {
	if d.config.InRun(ctx) {
		return ctx
	}
	call := undocumented.CurrentRunnerCall()
	if call != undocumented.Dequeuing && call != undocumented.ListingPartitions {
		return ctx
	}
	r := d.currentRunner()
	r.left.Store(nil)
	defer func() {
		if d.closed.Load() {
			<-ctx.Done()
		}
		r.left.Store(new(time.Now()))
	}()
	switch {
	case slices.Contains(d.config.Exempt, r.queue):
		return ctx
	case call == undocumented.Dequeuing && r.round.unvisited > 0:
		if r.round.unvisited--; r.round.full {
			return undocumented.SkipPartition(ctx)
		}
	default:
		// The SDK has just counted its runs. For a partitioned queue it counts them only after it has listed the partitions.
		miscounted := call == undocumented.Dequeuing && r.arrivals.late(d.config.Running)
		r.hold(ctx)
		r.round.miscounted = miscounted
	}
	return context.WithValue(ctx, runnerKey{}, r)
}

func (d *Dispatcher) currentRunner() *runner {
	id := goroutine.ID()
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.runners[id] == nil {
		d.runners[id] = &runner{gate: newGate(d.config.Interval)}
	}
	return d.runners[id]
}

// name notes which queue a runner polls, and forgets an earlier goroutine for the same queue.
func (d *Dispatcher) name(r *runner, queue string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for id, other := range d.runners {
		if other.queue == queue {
			delete(d.runners, id)
		}
	}
	r.queue, r.digest = queue, digestOf(queue)
}

// TraceAcquireEnd implements pgxpool.AcquireTracer.
func (*Dispatcher) TraceAcquireEnd(ctx context.Context, _ *pgxpool.Pool, acquired pgxpool.TraceAcquireEndData) {
	if acquired.Conn != nil {
		r, _ := ctx.Value(runnerKey{}).(*runner) // nil for any other use
		acquired.Conn.PgConn().CustomData()[sessionKey] = &session{runner: r}
	}
}

// TraceQueryStart implements pgx.QueryTracer.
func (d *Dispatcher) TraceQueryStart(ctx context.Context, conn *pgx.Conn, q pgx.TraceQueryStartData) context.Context {
	ctx = d.config.Next.TraceQueryStart(ctx, conn, q)
	s, known := conn.PgConn().CustomData()[sessionKey].(*session)
	if !known {
		return ctx
	}
	if s.statement = undocumented.Classify(q.SQL); s.statement == undocumented.Claim {
		undocumented.ClaimAtMost(q.Args, largestClaim)
	}
	switch {
	case s.statement == undocumented.Outcome:
		s.ending = true
		d.noteOutcome(q.Args)
	case s.statement == undocumented.ListQueues && undocumented.CurrentRunnerCall() == undocumented.ReadingQueues:
		undocumented.ReadIntervalAs(q.Args, queries.Get("shortened_interval"), d.pauses())
	case s.statement == undocumented.Claim && (d.closed.Load() || d.config.Paused != nil && d.config.Paused()):
		undocumented.ClaimNothing(q.Args)
	case s.runner == nil:
	case s.statement == undocumented.Claim && s.runner.round.miscounted:
		undocumented.ClaimNothing(q.Args)
	case s.statement == undocumented.Claim:
		s.claims = undocumented.Claimed(q.Args)
	case s.statement.NamesQueue():
		d.notePoll(ctx, conn, s, q)
	}
	if s.runner != nil {
		s.sent = time.Now()
	}
	return ctx
}

// notePoll is called before each statement of a poll that names its queue.
func (d *Dispatcher) notePoll(ctx context.Context, conn *pgx.Conn, s *session, q pgx.TraceQueryStartData) {
	if queue := undocumented.PolledQueue(q.Args); queue != s.runner.queue {
		d.name(s.runner, queue)
	}
	// Only a poll that counts can collide: without a shared limit the SDK skips the rows that a peer has locked.
	if s.statement == undocumented.Count && !s.counted && s.runner.round.urgent {
		d.takeTurn(ctx, conn.PgConn(), s.runner.queue)
	}
	s.counted, s.chose = s.counted || s.statement == undocumented.Count, s.chose || s.statement == undocumented.Choose
	if s.statement == undocumented.ListPartitions {
		undocumented.ListPartitionsAs(q.Args, queries.Get("partitions"))
	}
}

// noteOutcome tells the runners of a workflow that has run to its end.
func (d *Dispatcher) noteOutcome(args []any) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, r := range d.runners {
		r.arrivals.ended(args)
	}
}

// takeTurn waits until no peer polls this queue. Polls that overlap fail, and after each failure the SDK doubles its pause. The turn is an
// advisory lock, which a frozen peer or any login can hold, so the wait is short and the poll goes ahead without the lock after it.
func (d *Dispatcher) takeTurn(ctx context.Context, conn *pgconn.PgConn, queue string) {
	wait := max(min(timing.TurnWait, d.config.Interval).Milliseconds(), 1)
	if err := conn.Exec(ctx, fmt.Sprintf(queries.Get("take_turn"), crc32.ChecksumIEEE([]byte(queue))>>1, wait)).Close(); err != nil {
		_ = conn.Close(ctx) // the session may still hold the lock; the SDK repeats the poll on another connection
	}
}

// TraceQueryEnd implements pgx.QueryTracer.
func (d *Dispatcher) TraceQueryEnd(ctx context.Context, conn *pgx.Conn, q pgx.TraceQueryEndData) {
	d.config.Next.TraceQueryEnd(ctx, conn, q)
	s, known := conn.PgConn().CustomData()[sessionKey].(*session)
	if !known {
		return
	}
	over := conn.PgConn().TxStatus() == 'I'
	if s.ending && over {
		s.ending = false
		d.Freed()
	}
	if s.runner == nil {
		return
	}
	s.noteTime()
	s.note(q, over)
	if over && q.Err == nil && s.counted && len(s.claims) == 0 && s.runner.round.unvisited > 0 {
		s.runner.noteLimit(ctx, conn.PgConn())
	}
	if over && q.Err == nil && len(s.claims) > 0 {
		d.awaitEarlierRuns(ctx, s.claims)
		s.runner.arrivals.expect(s.claims)
	}
}

// noteLimit is called when a partition gave no work. The SDK would try each of the others in a transaction of its own, even
// if the limit is that of the whole queue. Where the partitions' own limits are the reason, it asks only now and then.
func (r *runner) noteLimit(ctx context.Context, conn *pgconn.PgConn) {
	const every = 16
	if r.round.fullPartitions%every == 0 {
		result := conn.ExecParams(ctx, queries.Get("is_queue_full"), [][]byte{[]byte(r.queue)}, nil, nil, nil).Read()
		r.round.full = result.Err == nil && string(result.Rows[0][0]) == "t"
	}
	r.round.fullPartitions++
}

// noteTime measures the poll's search. A poll that found the queue full has searched less, and says nothing about the next one.
func (s *session) noteTime() {
	took := time.Since(s.sent)
	switch {
	case s.trip == 0:
		s.trip = took
	case s.statement == undocumented.Count:
		s.search += took - s.trip
	case s.statement == undocumented.Choose:
		s.runner.round.search = max(s.search+took-s.trip, 1)
	}
}

// note adds the result of one statement of a poll to the runner's round.
func (s *session) note(q pgx.TraceQueryEndData, over bool) {
	r, rows := &s.runner.round, int(q.CommandTag.RowsAffected())
	switch {
	case collided(q.Err):
		s.claims = nil
		r.contended = true
		if !r.partitioned() { // each partition has its own transaction, so the claims of earlier ones stand
			r.claimed = false
		}
	case q.Err != nil:
		s.claims = nil
		r.claimed = false
	case s.statement == undocumented.ListPartitions:
		r.partitions, r.unvisited = rows, rows
		r.empty = rows == 0
	case s.statement == undocumented.Choose && !r.partitioned():
		r.empty = rows == 0
	case s.statement == undocumented.Claim && (rows > 0 || r.miscounted): // either way, the next poll follows at once
		r.claimed = true
		r.claims += rows
		r.fullPartitions = 0
	case s.statement == undocumented.Claim: // the queue is paused, or the places are for a better priority
		s.claims = nil
		r.full = !r.partitioned()
	case over && s.counted && !s.chose: // the count showed that a limit was reached
		r.full = !r.partitioned() && !r.contended
	}
}

// collided reports whether a statement failed because of another transaction: it could not be serialised, or met a lock.
func collided(err error) bool {
	const serializationFailure, lockNotAvailable = "40001", "55P03"
	pg, refused := errors.AsType[*pgconn.PgError](err)
	return refused && (pg.Code == serializationFailure || pg.Code == lockNotAvailable)
}

// awaitEarlierRuns gives earlier runs of the claimed workflows a moment to leave this process. A workflow can be woken and claimed again
// while the goroutine of its last run is still ending, and the SDK would drop that claim.
func (d *Dispatcher) awaitEarlierRuns(ctx context.Context, claims []string) {
	claimed := func(id string) bool { return slices.Contains(claims, id) }
	for began := time.Now(); time.Since(began) < timing.TurnWait && slices.ContainsFunc(d.config.Running(), claimed); {
		select {
		case <-ctx.Done():
			return
		case <-time.After(timing.FirstFollowUp):
		}
	}
}
