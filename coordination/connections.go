package coordination

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"

	"github.com/kesita/platform/coordination/event"
)

const (
	defaultJournalConnections = 20
	controlConnections        = 5 // for lease checks and recovery scans
	peerConnections           = 1 // for polling the peers' sessions
	renewalConnections        = 1 // used for nothing else, so that nothing can delay a renewal

	// ampleConnections has room for two workers with the default pools, including a business pool of 10. On a
	// server that allows fewer, those pools shrink in proportion.
	ampleConnections = 80
	// smallestPool is the size below which no pool shrinks.
	smallestPool = 2
	// spareJournalConnections is what the journal's pool needs besides one connection for each queue.
	spareJournalConnections = 4
)

// Connections returns the largest number of database connections that one worker with this
// configuration opens: 27 by default. Pools from [Runtime.OpenPool] and [NewPool] come on top.
func (c Config) Connections() int32 {
	return controlConnections + peerConnections + renewalConnections + cmp.Or(c.JournalConnections, defaultJournalConnections)
}

// PoolSize returns the size for a pool that would have usual connections on a large server. If the
// database allows this worker's login fewer than 80 connections, the result is smaller in proportion,
// but not below 2. Kesita sizes its own pools in this way.
func (r *Runtime) PoolSize(usual int32) int32 {
	limit := r.identity.ConnectionLimit
	if limit == 0 || limit >= ampleConnections {
		return usual
	}
	return min(usual, max(smallestPool, int32(int64(usual)*int64(limit)/ampleConnections)))
}

// journalConnections returns the size of the journal's pool.
func (r *Runtime) journalConnections() int32 {
	return cmp.Or(r.config.JournalConnections, max(r.PoolSize(defaultJournalConnections), r.smallestJournal()))
}

// smallestJournal returns the size below which the journal's pool does not shrink. The queues of plain
// workflows are registered later, and count as one.
func (r *Runtime) smallestJournal() int32 {
	needed := max(1, len(r.config.Queues)) + spareJournalConnections
	return int32(min(needed, int(cmp.Or(r.config.JournalConnections, defaultJournalConnections))))
}

// checkConnections refuses a server that has no room for one worker with the smallest pools, and warns
// of one on which the pools shrink. A larger size that was set is no reason to refuse, because the pool may never reach it.
func (r *Runtime) checkConnections(ctx context.Context) error {
	const single, advice = peerConnections + renewalConnections, "raise max_connections, or the connection limit of the login or the database"
	limit := r.identity.ConnectionLimit
	if limit == 0 || limit >= ampleConnections {
		return nil
	}
	const controlAndBusiness = 2 * smallestPool
	if needed := single + controlAndBusiness + r.smallestJournal(); limit < needed {
		return fmt.Errorf("%w: each worker needs at least %d connections, but the database allows this login %d; %s", ErrConfiguration, needed, limit, advice)
	}
	warning := fmt.Sprintf("the database allows this login only %d connections, so work may be slow; this worker opens up to %d, besides the application's pools; %s",
		limit, single+r.PoolSize(controlConnections)+r.journalConnections(), advice)
	r.log.Warn(ctx, event.Startup, event.VariableSuspect, slog.String("warning", warning))
	return nil
}
