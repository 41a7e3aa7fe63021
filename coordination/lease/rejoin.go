package lease

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/kesita/platform/coordination/internal/admission"
)

// Change describes a server that has restarted since the last renewal, or is another one.
type Change struct {
	// Intact says that the server has lost no commit, because it was stopped cleanly and has the same data.
	Intact bool
	// Kept is a time before which the server has lost no commit. It is zero if none is known.
	Kept time.Time
	// Crashed says that the server has restarted itself because one of its processes died.
	Crashed bool
}

// rejoin renews the lease after an outage, after it has run out, or on a server that has changed. In the last case
// Config.Check runs in the same transaction, and the executor's other sessions may write only when that has committed.
// The expiry is nil if the lease is lost. The caller must hold renewMu.
func (l *Lease) rejoin(ctx context.Context, conn *pgx.Conn) (expires *time.Time, err error) {
	before, server := l.server, l.reached
	if server != before {
		l.gate.SuspendWrites(server)
	}
	var away *int64
	if since := l.awaySince; !since.IsZero() || server != before {
		away = new(max(time.Since(l.lastSent()), timeSince(since)).Milliseconds())
	}
	ctx, cancel := context.WithTimeout(ctx, l.config.Timing.RenewAttempt+l.config.Timing.Statement)
	defer cancel()
	mark := l.mark
	err = pgx.BeginFunc(ctx, conn, func(tx pgx.Tx) error {
		var found time.Time
		err := tx.QueryRow(ctx, queries.Get("rejoin"), l.config.Owner.ExecutorID, away).Scan(&found, &expires)
		if err != nil || server == before {
			return err
		}
		var foundMark string
		err = tx.QueryRow(ctx, queries.Get("replace_mark"), l.config.Owner.ExecutorID).Scan(&foundMark, &mark)
		if err != nil || l.config.Check == nil {
			return err
		}
		var change Change
		if !found.Before(l.expires) { // the last renewal has survived, and with it every earlier commit
			change.Kept = l.lastSent()
			change.Intact = foundMark != "" && foundMark == l.mark
		}
		change.Crashed = server.Started == before.Started && !change.Intact
		return l.config.Check(ctx, tx, change)
	})
	switch {
	case errors.Is(err, pgx.ErrNoRows):
		return nil, nil
	case err != nil:
		return nil, fmt.Errorf("rejoin: %w", err)
	}
	l.server, l.mark, l.awaySince = server, mark, time.Time{}
	l.gate.AllowWritesTo(server)
	return expires, nil
}

// timeSince is time.Since, except that it returns 0 for the zero time.
func timeSince(t time.Time) time.Duration {
	if t.IsZero() {
		return 0
	}
	return time.Since(t)
}

// renewOnNewServer implements admission.Holder.RenewOnNewServer. Sessions that arrive together share one attempt, and a server on which it
// fails is not tried again for Timing.LeaseCheckRetry.
func (l *Lease) renewOnNewServer(ctx context.Context, server admission.Server) {
	if l.config.Connection == nil { // the lease is never renewed
		return
	}
	done := l.newServerRenewals.DoChan(server.Started+server.Reset, func() (any, error) {
		l.renewMu.Lock()
		defer l.renewMu.Unlock()
		if l.closed || l.gate.Server() == server || l.reached == server && time.Since(l.attempted) < l.config.Timing.LeaseCheckRetry {
			return nil, nil //nolint:nilnil // there is no result to share
		}
		l.dropConnection(context.Background()) // it may still lead to the former server
		return nil, l.attempt(context.Background())
	})
	select {
	case <-done:
	case <-ctx.Done():
	}
}

// connectToRenew is connect, except that it takes precedence over the sessions that may not write yet. They wait for
// this renewal, so if they filled the server or a pooler, neither would ever go on. A full pooler does not answer.
func (l *Lease) connectToRenew(ctx context.Context) (*pgx.Conn, error) {
	const pause = 50 * time.Millisecond // the server needs a moment to end a session
	isFull := func(err error) bool {
		const pooler = "08P01" // PgBouncer's code for all of its errors
		return stateOf(err) == tooManyConnections || stateOf(err) == pooler || errors.Is(err, context.DeadlineExceeded)
	}
	conn, err := l.connect(ctx)
	if !isFull(err) || l.gate.CloseUnadmitted() == 0 {
		return conn, err
	}
	defer l.gate.PauseDials()()
	for began := time.Now(); isFull(err) && time.Since(began) < l.config.Timing.LeaseCheck; {
		l.gate.CloseUnadmitted()
		select {
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-time.After(pause):
		}
		conn, err = l.connect(ctx)
	}
	return conn, err
}
