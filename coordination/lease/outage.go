package lease

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/kesita/platform/coordination/internal/signin"
	"github.com/kesita/platform/coordination/pgerr"
)

const (
	diskFull           = "53100"
	tooManyConnections = "53300"
	mustRejoin         = "KF010"
)

// trial is one attempt to confirm an outage. outage and ended are set before done is closed.
type trial struct {
	done   chan struct{}
	outage bool
	ended  time.Time
}

// IsOutage reports whether an error of an application's statement means that the database is out of
// service. That is so if the statement's connection died, if the worker's login was refused, or if a connection of our own fails too.
//
// The SQLSTATE alone cannot tell. A write in a transaction that was begun READ ONLY gets the same
// one as a write after a fail-over, and a foreign table passes on the errors of another server.
//
// Errors with one SQLSTATE that occur together share a trial. If ctx ends first, the result is
// false.
func (l *Lease) IsOutage(ctx context.Context, err error) bool {
	_, connecting := errors.AsType[*pgconn.ConnectError](err)
	switch {
	case signin.Refused(err):
		return true
	case connecting && !FailedToConnect(err):
		return false
	case pgerr.Disconnected(err), stateOf(err) == mustRejoin, connecting && stateOf(err) == tooManyConnections:
		return true
	case pgerr.Of(err) != pgerr.Outage:
		return false
	}
	state := stateOf(err)
	if state == "" && !connecting {
		return false // the caller's own deadline, or its use of something that it has closed
	}
	t := l.trialFor(ctx, state)
	select {
	case <-t.done:
		return t.outage
	case <-ctx.Done():
		return false
	}
}

// trialFor returns the current trial for an SQLSTATE, and starts one if necessary.
func (l *Lease) trialFor(ctx context.Context, state string) *trial {
	l.mu.Lock()
	defer l.mu.Unlock()
	if t := l.trials[state]; t != nil && (t.ended.IsZero() || time.Since(t.ended) < l.config.Timing.CheckShared()) {
		return t
	}
	t := &trial{done: make(chan struct{})}
	l.trials[state] = t
	go func() {
		defer close(t.done)
		t.outage = l.confirms(context.WithoutCancel(ctx), state)
		l.mu.Lock()
		defer l.mu.Unlock()
		t.ended = time.Now()
	}()
	return t
}

// confirms reports whether a write of our own meets an outage. It uses a new session, because older
// ones notice neither a limit on connections nor that the server's address leads to a standby.
func (l *Lease) confirms(ctx context.Context, state string) bool {
	executor := l.config.Owner.ExecutorID
	conn, err := l.connect(ctx)
	ctx, cancel := context.WithTimeout(ctx, l.config.Timing.Connect+l.config.Timing.RenewAttempt)
	defer cancel()
	if stateOf(err) == tooManyConnections && state != tooManyConnections { // that does not explain the error
		_, err = l.config.Control.Exec(ctx, queries.Get("try_write"), executor)
		return pgerr.Of(err) == pgerr.Outage && stateOf(err) != tooManyConnections
	}
	if err != nil {
		return pgerr.Of(err) == pgerr.Outage
	}
	defer func() { _ = conn.Close(ctx) }()
	if _, err = conn.Exec(ctx, queries.Get("try_write"), executor); err != nil || state != diskFull {
		return pgerr.Of(err) == pgerr.Outage
	}
	_, err = conn.Exec(ctx, queries.Get("try_disk"))
	return stateOf(err) == diskFull || pgerr.Disconnected(err)
}

// stateOf returns the SQLSTATE of err, or "" if it has none.
func stateOf(err error) string {
	if pg, found := errors.AsType[*pgconn.PgError](err); found {
		return pg.Code
	}
	return ""
}

// FailedToConnect reports whether err is the failure to open a session that would have carried an
// executor's ID, as opposed to one with some other database.
func FailedToConnect(err error) bool {
	connect, found := errors.AsType[*pgconn.ConnectError](err)
	return found && connect.Config != nil && strings.HasPrefix(connect.Config.RuntimeParams["application_name"], "kesita:")
}
