package recovery

import (
	"cmp"
	"context"
	"log/slog"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"

	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/coordination/internal/bulk"
	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/coordination/lease"
	"github.com/kesita/platform/coordination/loop"
	"github.com/kesita/platform/coordination/pgerr"
	"github.com/kesita/platform/coordination/timing"
)

// scanLimit is the maximum number of executors that one scan takes over.
const scanLimit = 100

// LostWorkers takes over the workflows of lost workers. Every takeover begins here, in one of three ways:
//
//   - A lease has expired, or was released or revoked. [LostWorkers.RunOnce] finds it, every Timing.Scan.
//   - A peer has no session any more. [LostWorkers.WatchPeers] notices that, and calls [LostWorkers.TakeVanished].
//   - A peer has fallen silent. WatchPeers calls [LostWorkers.TakeSilent].
//
// All three end in takeOver, which asks the database to revoke the lease and to put the first batch of workflows back
// into their queues, in one transaction. The other batches follow at once.
// That is recover_executor in journal/sql/recovery_takeover.sql, which also
// decides who loses an attempt. The conditions for the two early ways are in recovery_early.sql and
// lease/sql/silence.sql.
//
// There is no leader: a scan skips the executors that another worker's scan has locked.
type LostWorkers struct {
	*loop.Loop
	config Config
	// blocked holds, for each lost executor whose lease row or workflows are locked, the time at
	// which this worker first found that.
	blocked map[uuid.UUID]time.Time
}

// NewLostWorkers returns a LostWorkers. Call Start to run it.
func NewLostWorkers(config Config) *LostWorkers {
	l := &LostWorkers{config: config}
	returnSetAside := loop.Lasting(config.Log, "work set aside", config.Timing.Blind(), l.returnSetAside)
	endBlockers := loop.Lasting(config.Log, "sessions of lost workers", config.Timing.Blind(), l.endBlockers)
	l.Loop = loop.New(loop.Spread(config.Timing.Scan), func(ctx context.Context) {
		if l.RunOnce(ctx) == nil {
			returnSetAside(ctx)
			endBlockers(ctx)
		}
	})
	return l
}

// Watch configures [LostWorkers.WatchPeers].
type Watch struct {
	Lease   *lease.Lease
	Journal *journal.Journal
	// MayVanish and Silence say when the peers may take this worker over early; see lease.PeersConfig.
	MayVanish bool
	Silence   time.Duration
	// Polled is called with the result of each poll, which reads more than the peers to save a round trip.
	Polled func(journal.Outlook, error)
}

// WatchPeers returns the loop that polls the peers twice a second, and takes over a lost one without
// waiting for the next scan. Call Start to run it.
func (l *LostWorkers) WatchPeers(w Watch) *lease.Peers {
	return w.Lease.NewPeers(lease.PeersConfig{
		Ended: l.Wake, Vanished: l.TakeVanished, Silent: l.TakeSilent, MayVanish: w.MayVanish, Silence: w.Silence,
		Look: func(ctx context.Context, session *pgx.Conn) ([]lease.Peer, error) {
			seen, err := w.Journal.Outlook(ctx, session)
			w.Polled(seen, err)
			return seen.Peers, err
		},
		Predecessors: func(ctx context.Context, session *pgx.Conn) ([]uuid.UUID, error) {
			return w.Journal.Predecessors(ctx, session)
		},
	})
}

// RunOnce scans once. If the takeover of one executor fails, that is logged and does not delay the
// others. RunOnce returns an error only if the scan itself fails, or if this worker's own lease has
// ended.
func (l *LostWorkers) RunOnce(ctx context.Context) error {
	began := time.Now()
	ctx, end := l.config.Log.Begin(ctx, event.Scan)
	err := l.scan(ctx, began)
	end(err)
	switch {
	case err == nil:
		l.config.Scanned(began)
	case ctx.Err() == nil:
		if l.config.Failed != nil {
			l.config.Failed(err)
		}
		l.config.Log.Warn(ctx, event.Recovery, event.ScanFailed, event.Fault(err))
	}
	return err
}

func (l *LostWorkers) scan(ctx context.Context, began time.Time) error {
	candidates, err := l.config.Journal.Candidates(ctx, scanLimit)
	if err != nil {
		return err
	}
	blocked := map[uuid.UUID]time.Time{}
	for i, executor := range candidates {
		// Leave the rest to the next scan, so that the watchdog does not mistake slow takeovers for
		// a stalled scan.
		if i > 0 && time.Since(began) > l.config.Timing.Scan {
			blocked[executor] = l.blocked[executor]
			continue
		}
		r, err := l.takeOver(ctx, executor, l.config.Journal.Recover, "expired")
		switch {
		case err != nil && (ctx.Err() != nil || pgerr.Of(err) == pgerr.Fenced):
			return err
		case err != nil:
			l.config.Log.Warn(ctx, event.Recovery, event.ScanFailed, lostID(executor), event.Fault(err))
		case r.Recovered():
			l.report(ctx, reasonFor(r.Cause), executor, r)
			// If the next scan finds the executor again, some of its workflows were locked.
			blocked[executor] = cmp.Or(l.blocked[executor], time.Now())
			if r.Cause != "released" && time.Since(blocked[executor]) > l.config.Timing.Transaction {
				l.endSessions(ctx, executor, false)
			}
		case r.Outcome == connected: // the next scan tries again
		default:
			blocked[executor] = cmp.Or(l.blocked[executor], time.Now())
			l.endFrozenTransactions(ctx, executor, time.Since(blocked[executor]), r.Cause != "revoked")
		}
	}
	l.blocked = blocked
	return nil
}

// endBlockers terminates the sessions of revoked executors that others are waiting for. A frozen
// process can hold a lock on one of the application's rows without holding up its takeover, and
// the step that the successor repeats needs just that row.
func (l *LostWorkers) endBlockers(ctx context.Context) error {
	if l.config.Blocking == nil {
		return nil
	}
	executors, err := l.config.Blocking(ctx)
	for _, executor := range executors {
		l.endSessions(ctx, executor, false)
	}
	return err
}

// revokeFunc is one of the journal's ways to take over an executor.
type revokeFunc func(context.Context, uuid.UUID) (journal.Recovery, error)

// takeOver takes over one executor, and reports it to the observer as an activity. causeIfExpired is reported if
// the lease had run out.
func (l *LostWorkers) takeOver(ctx context.Context, executor uuid.UUID, revoke revokeFunc, causeIfExpired string) (journal.Recovery, error) {
	const maxTracedIDs = 100 // trace collectors reject spans that are too large
	ctx, end := l.config.Log.Begin(bulk.OneBatch(ctx), event.Takeover, lostID(executor))
	r, err := revoke(ctx, executor)
	if r.Outcome == connected {
		r, err = l.disconnect(ctx, executor, r)
	}
	if r.Recovered() && r.Cause == "expired" {
		r.Cause = causeIfExpired
	}
	r = l.moveRest(ctx, executor, r)
	moved := countMoved(r)
	attrs := []slog.Attr{slog.String("outcome", r.Outcome), slog.String("cause", r.Cause), slog.Int("workflows", moved)}
	if moved > 0 {
		attrs = append(attrs, slog.Any("workflow_ids", lazyIDs(func() []string {
			limited, cancel := context.WithTimeout(ctx, l.config.Timing.LeaseCheck)
			defer cancel()
			// After an error, the trace has only the number of workflows.
			ids, _ := l.config.Journal.TakenFrom(limited, executor, min(moved, maxTracedIDs))
			return ids
		})))
	}
	end(err, attrs...)
	return r, err
}

// moveRest moves further batches for as long as they are full, and adds them to the result of the first. After
// Timing.Scan it leaves the rest to a scan that starts at once, so that the watchdog sees progress and other lost
// workers get their turn.
func (l *LostWorkers) moveRest(ctx context.Context, executor uuid.UUID, all journal.Recovery) journal.Recovery {
	for last, began := all, time.Now(); countMoved(last) == bulk.BatchSize; {
		if time.Since(began) > l.config.Timing.Scan {
			l.Wake()
			break
		}
		var err error
		if last, err = l.config.Journal.Recover(ctx, executor); err != nil && ctx.Err() == nil {
			l.config.Log.Warn(ctx, event.Recovery, event.ScanFailed, lostID(executor), event.Fault(err))
		}
		all.Reenqueued, all.Held = all.Reenqueued+last.Reenqueued, all.Held+last.Held
		all.Quarantined, all.LastChance = append(all.Quarantined, last.Quarantined...), append(all.LastChance, last.LastChance...)
	}
	return all
}

func countMoved(r journal.Recovery) int { return r.Reenqueued + r.Held + len(r.Quarantined) }

// connected is the outcome of a takeover in an adopted database that found sessions which it could not end.
const connected = "connected"

// disconnect ends a lost executor's sessions with the rights of this worker's logins, and repeats the takeover.
// The database's own attempt had only the rights of the schema's owner.
func (l *LostWorkers) disconnect(ctx context.Context, executor uuid.UUID, first journal.Recovery) (journal.Recovery, error) {
	if _, err := l.config.EndSessions(ctx, executor); err != nil {
		l.config.Log.Warn(ctx, event.Recovery, event.PeerBlocked, lostID(executor), event.Fault(err))
		return first, nil
	}
	return l.config.Journal.Recover(ctx, executor)
}

// lazyIDs is an attribute whose value costs a query. Only a worker that exports traces evaluates
// it.
type lazyIDs func() []string

// LogValue implements slog.LogValuer.
func (f lazyIDs) LogValue() slog.Value { return slog.AnyValue(f()) }

// TakeVanished takes over an executor early, because its sessions have ended. If that fails or the
// database declines, the executor is taken over when its lease expires.
func (l *LostWorkers) TakeVanished(ctx context.Context, executor uuid.UUID) {
	l.takeEarly(ctx, executor, l.config.Journal.RecoverVanished)
}

// TakeSilent takes over an executor early, because it has begun no statement for too long. It ends the
// executor's lease, and then its sessions, whose open transactions would hold the takeover up. If the
// database declines, the executor keeps both. Whatever fails after that is left to the scans.
func (l *LostWorkers) TakeSilent(ctx context.Context, executor uuid.UUID) {
	if l.config.ExpireSilent == nil {
		return
	}
	expired, err := l.config.ExpireSilent(ctx, executor)
	if err != nil && ctx.Err() == nil {
		l.config.Log.Warn(ctx, event.Recovery, event.ScanFailed, lostID(executor), event.Fault(err))
	}
	if !expired {
		return
	}
	defer l.Wake()
	ended, err := l.config.EndSessions(ctx, executor)
	attrs := []slog.Attr{lostID(executor), slog.Int("sessions_ended", ended)}
	if err != nil {
		attrs = append(attrs, event.Fault(err))
	}
	l.config.Log.Warn(ctx, event.Recovery, event.PeerSilent, attrs...)
	// A session that was told to end keeps its locks for a moment.
	for range timing.Vanished / timing.SessionEnd {
		select {
		case <-ctx.Done():
			return
		case <-time.After(timing.SessionEnd):
		}
		if l.takeEarly(ctx, executor, l.config.Journal.Recover) {
			return
		}
	}
}

// takeEarly is takeOver for an executor whose lease is ended by a guess. It reports whether there is
// no point in trying again.
func (l *LostWorkers) takeEarly(ctx context.Context, executor uuid.UUID, revoke revokeFunc) (over bool) {
	r, err := l.takeOver(ctx, executor, revoke, "vanished") // the database expires the lease first, so it reports "expired"
	switch {
	case r.Recovered() && r.Cause == "vanished":
		l.report(ctx, event.PeerVanished, executor, r)
	case r.Recovered(): // a scan was faster
		l.report(ctx, reasonFor(r.Cause), executor, r)
	case err != nil && ctx.Err() == nil:
		l.config.Log.Warn(ctx, event.Recovery, event.ScanFailed, lostID(executor), event.Fault(err))
	}
	return err != nil || r.Recovered() || r.Outcome == connected
}

func lostID(executor uuid.UUID) slog.Attr { return slog.String("lost_executor_id", executor.String()) }

func (l *LostWorkers) report(ctx context.Context, reason event.Reason, executor uuid.UUID, r journal.Recovery) {
	if r.Cause != "expired" && reason != event.PeerVanished && countMoved(r)+r.ProbesRemoved == 0 {
		return // its remaining work is locked, or another scan was faster
	}
	l.config.Log.Info(ctx, event.Recovery, reason, lostID(executor), slog.String("cause", r.Cause), slog.Int("reenqueued", r.Reenqueued),
		slog.Int("held", r.Held), slog.Int("quarantined", len(r.Quarantined)), slog.Int("probes_removed", r.ProbesRemoved))
	for _, id := range r.LastChance {
		l.config.Log.Warn(ctx, event.RecoveryWarning, event.LastChance, lostID(executor), slog.String("workflow_id", id))
	}
}

func reasonFor(cause string) event.Reason {
	switch cause {
	case "released":
		return event.PeerReleased
	case "revoked":
		return event.PeerRevoked
	default:
		return event.PeerExpired
	}
}

// endFrozenTransactions terminates the sessions of a lost executor that has kept its lease row
// locked for longer than Timing.Transaction. A frozen process would otherwise keep its work for
// ever. The takeover is not outstanding if the lock is that of a peer that moves a later batch.
func (l *LostWorkers) endFrozenTransactions(ctx context.Context, executor uuid.UUID, blocked time.Duration, outstanding bool) {
	if blocked > l.config.Timing.Transaction {
		l.endSessions(ctx, executor, outstanding)
	}
}

// endSessions terminates the sessions of a lost executor. If it has none, that is logged only if
// its takeover is still outstanding.
func (l *LostWorkers) endSessions(ctx context.Context, executor uuid.UUID, outstanding bool) {
	ended, err := l.config.EndSessions(ctx, executor)
	if ended == 0 && err == nil && !outstanding {
		return
	}
	attrs := []slog.Attr{lostID(executor), slog.Int("sessions_ended", ended)}
	if err != nil {
		attrs = append(attrs, event.Fault(err))
	}
	l.config.Log.Warn(ctx, event.Recovery, event.PeerBlocked, attrs...)
}

// returnSetAside puts held and parked workflows back into their queues when it is their turn. It
// does not count as part of the scan: it gives up when the next scan is due, and its failure does
// not trip the watchdog.
func (l *LostWorkers) returnSetAside(ctx context.Context) error {
	limited, cancel := context.WithTimeout(ctx, l.config.Timing.Scan)
	defer cancel()
	held, parked, err := l.config.Journal.ReturnSetAside(limited, l.config.Timing)
	if err != nil && ctx.Err() == nil {
		l.config.Log.Warn(ctx, event.Coordination, event.ObservationFailed, event.Fault(err))
	}
	for _, id := range held {
		l.config.Log.Info(ctx, event.Recovery, event.SuspectReleased, slog.String("workflow_id", id), slog.Int("workflows", len(held)))
	}
	for _, id := range parked {
		l.config.Log.Info(ctx, event.Recovery, event.Unparked, slog.String("workflow_id", id))
	}
	return err
}
