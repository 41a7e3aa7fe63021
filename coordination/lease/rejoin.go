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
		l.gate.Leave(server)
	}
	var away *int64
	if since := l.awaySince; !since.IsZero() || server != before {
		away = new(max(time.Since(l.lastSent()), timeSince(since)).Milliseconds())
	}
	ctx, cancel := context.WithTimeout(ctx, l.config.Timing.RenewAttempt+l.config.Timing.Statement)
	defer cancel()
	err = pgx.BeginFunc(ctx, conn, func(tx pgx.Tx) error {
		var found time.Time
		err := tx.QueryRow(ctx, queries.Get("rejoin"), l.config.Owner.ExecutorID, away).Scan(&found, &expires)
		if err != nil || server == before || l.config.Check == nil {
			return err
		}
		change := Change{Crashed: server.Started == before.Started}
		if !found.Before(l.expires) { // the last renewal has survived, and with it every earlier commit
			change.Kept = l.lastSent()
		}
		return l.config.Check(ctx, tx, change)
	})
	switch {
	case errors.Is(err, pgx.ErrNoRows):
		return nil, nil
	case err != nil:
		return nil, fmt.Errorf("rejoin: %w", err)
	}
	l.server, l.awaySince = server, time.Time{}
	l.gate.Arrive(server)
	return expires, nil
}

// timeSince is time.Since, except that it returns 0 for the zero time.
func timeSince(t time.Time) time.Duration {
	if t.IsZero() {
		return 0
	}
	return time.Since(t)
}

// visit implements admission.Holder.Visit. Sessions that arrive together share one attempt, and a server on which it
// fails is not tried again for Timing.LeaseCheckRetry.
func (l *Lease) visit(ctx context.Context, server admission.Server) {
	if l.config.Connection == nil { // the lease is never renewed
		return
	}
	done := l.visits.DoChan(server.Started+server.Reset, func() (any, error) {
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
