package lease

import (
	"context"
	"errors"
	"fmt"
	"os"
	"sync"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"golang.org/x/sync/singleflight"

	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/coordination/internal/admission"
	"github.com/kesita/platform/coordination/internal/signin"
	"github.com/kesita/platform/coordination/loop"
	"github.com/kesita/platform/coordination/pgerr"
	"github.com/kesita/platform/coordination/timing"
)

// ErrLost means that the database refused to renew the lease, because it was revoked, or has
// expired and its executor is not patient. The executor must stop.
var ErrLost = errors.New("lease lost")

// Owner identifies the holder of a lease.
type Owner struct {
	ExecutorID           uuid.UUID
	Application, Version string
	// BuildVersion and BuildRevision identify the binary. They are recorded in the registry, and do
	// not decide which work the executor gets.
	BuildVersion, BuildRevision string
}

// Config configures a Lease.
type Config struct {
	Owner  Owner
	Timing timing.Timing
	// Connection is the configuration of the dedicated connection for renewals. It must already
	// carry the executor's ID.
	Connection *pgx.ConnConfig
	// SignIn adds the credentials to a copy of Connection before each use. It may be nil.
	SignIn func(ctx context.Context, connection *pgx.ConnConfig) error
	// Welcome is called with each connection that was opened from Connection. It may be nil.
	Welcome func(ctx context.Context, conn *pgx.Conn) error
	// Control is the pool for everything except renewals. It must also carry the executor's ID.
	Control *pgxpool.Pool
	Log     *event.Log
	// Renewed is called after each successful renewal, with the time at which the request was sent.
	Renewed func(sent time.Time)
	// Lost is called once, when the database reports that the lease has ended.
	Lost func(error)
	// Failed is called after each attempt to renew that the database could not serve. It may be nil.
	Failed func()
	// Check is called when the server has restarted or is another one, in the transaction that moves the lease
	// there. No other session of the executor writes to that server until it has succeeded. It may be nil.
	Check func(ctx context.Context, tx pgx.Tx, change Change) error
	// Patient allows the executor to renew a lease that has run out but was not revoked.
	Patient bool
	// AwaySince is when an outage first kept this process from acquiring a lease, or zero.
	AwaySince time.Time
}

// Lease is one executor's right to write. Create it with Acquire, keep it alive with Start, and end
// it with Release or Abandon.
type Lease struct {
	config Config
	loop   *loop.Loop
	gate   *admission.Gate
	// checkTurn has room for one value, which the caller of CheckShared whose turn it is puts there.
	checkTurn chan struct{}

	newServerRenewals singleflight.Group

	// renewMu serialises renewals and guards the fields down to closed. It is held during network calls, so
	// only renewals and the end of the executor may wait for it.
	renewMu sync.Mutex
	conn    *pgx.Conn
	// server is where the lease was last renewed, until expires by that server's clock. reached is where conn leads.
	server, reached admission.Server
	expires         time.Time
	// mark is what this executor has left on server; see restart_mark in sql/rejoin.sql.
	mark string
	// attempted is when the last attempt to renew ended. awaySince is zero unless it failed.
	attempted, awaySince time.Time
	closed               bool

	// mu guards the fields below.
	mu   sync.Mutex
	sent time.Time
	lost bool
	// checked is when the last check was sent, or zero if it failed. left is the remaining time
	// that it returned.
	checked time.Time
	left    time.Duration
	// calls counts the open calls of BeginCall. phase is explained at note_phase() in
	// sql/lease.sql.
	calls, phase int64
	// repeatable holds the cancel functions of the open calls of WhileConnected.
	repeatable map[context.Context]context.CancelCauseFunc
	// trials holds the last trial of IsOutage for each SQLSTATE.
	trials map[string]*trial
}

// Acquire registers the executor and returns its lease, which is valid for Timing.Lease by the
// database's clock. Call Start to keep renewing it. Use pgerr.Of to classify the error.
func Acquire(ctx context.Context, config Config) (*Lease, error) {
	l := &Lease{config: config, checkTurn: make(chan struct{}, 1), phase: 1, repeatable: map[context.Context]context.CancelCauseFunc{}, trials: map[string]*trial{}}
	l.loop = loop.New(l.untilNext, func(ctx context.Context) { _ = l.RunOnce(ctx) })
	sent := time.Now()
	o := config.Owner
	var adopted bool
	err := config.Control.QueryRow(ctx, queries.Get("register"), o.ExecutorID, o.Application, o.Version,
		config.Timing.Lease.Milliseconds(), config.Timing.Transaction.Milliseconds(), o.BuildVersion, o.BuildRevision, config.Patient).
		Scan(&l.expires, &adopted, &l.server.Started, &l.server.Reset, &l.mark)
	if err != nil {
		return nil, fmt.Errorf("register executor: %w", err)
	}
	l.sent, l.gate, l.awaySince = sent, admission.Of(o.ExecutorID), config.AwaySince
	holder := admission.Holder{RenewOnNewServer: l.renewOnNewServer}
	if adopted {
		holder.Control = config.Control
	}
	l.gate.Open(holder, l.server)
	return l, nil
}

// Start renews the lease every Timing.Renew until Stop.
func (l *Lease) Start(ctx context.Context) { l.loop.Start(ctx) }

// Stop ends the renewals without changing the lease. Follow it with Release or Abandon.
func (l *Lease) Stop() { l.loop.Stop() }

// untilNext returns the time between two attempts to renew: Timing.Renew after a success, and a
// quarter of that while renewals fail.
func (l *Lease) untilNext() time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	if time.Since(l.sent) > l.config.Timing.Renew {
		return l.config.Timing.Renew / 4
	}
	return l.config.Timing.Renew
}

// RunOnce makes one attempt to renew the lease, which takes at most Timing.RenewAttempt once it has a
// connection. It returns ErrLost if the database refused. After any other error the lease may still
// be valid, and the next attempt uses a new connection.
func (l *Lease) RunOnce(ctx context.Context) error {
	l.renewMu.Lock()
	defer l.renewMu.Unlock()
	return l.attempt(ctx)
}

// attempt is RunOnce for a caller that holds renewMu.
func (l *Lease) attempt(ctx context.Context) (err error) {
	if l.isLost() {
		return ErrLost
	}
	ctx, end := l.config.Log.Begin(ctx, event.Renewal)
	defer func() { end(err) }()
	sent, expires, err := l.renew(ctx)
	l.attempted = time.Now()
	switch {
	case err != nil && ctx.Err() != nil:
		return ctx.Err()
	case err != nil && pgerr.Of(err) != pgerr.Fenced:
		if l.awaySince.IsZero() {
			l.awaySince = l.attempted
		}
		if l.config.Failed != nil {
			l.config.Failed()
		}
		l.config.Log.Warn(ctx, event.Coordination, event.RenewalFailed, event.Fault(err))
		return err
	case err != nil || expires == nil:
		l.markLost(ctx)
		return ErrLost
	}
	l.mu.Lock()
	l.sent, l.expires = sent, *expires
	l.mu.Unlock()
	if l.config.Renewed != nil {
		l.config.Renewed(sent)
	}
	return nil
}

// renew renews the lease and returns the time at which the request was sent. The local deadline is
// counted from that time, because the reply may be late, and the database cannot have started
// counting any earlier.
func (l *Lease) renew(ctx context.Context) (sent time.Time, expires *time.Time, err error) {
	conn, err := l.connection(ctx)
	if err != nil {
		return time.Time{}, nil, err
	}
	sent = time.Now()
	if l.awaySince.IsZero() && l.reached == l.server {
		limited, cancel := context.WithTimeout(ctx, l.config.Timing.RenewAttempt)
		defer cancel()
		err = conn.QueryRow(limited, queries.Get("renew"), l.config.Owner.ExecutorID).Scan(&expires)
	}
	if err == nil && expires == nil {
		expires, err = l.rejoin(ctx, conn)
	}
	if err != nil {
		// Whatever the cause (a read-only node, an unresponsive server, a restart), the next
		// attempt uses a new connection.
		l.dropConnection(ctx)
		return sent, nil, fmt.Errorf("renew lease: %w", err)
	}
	return sent, expires, nil
}

// connection returns the connection for renewals, and opens it if necessary. The caller must hold
// renewMu.
func (l *Lease) connection(ctx context.Context) (*pgx.Conn, error) {
	if l.conn != nil && !l.conn.IsClosed() {
		return l.conn, nil
	}
	conn, err := l.connectToRenew(ctx)
	if err != nil {
		return nil, fmt.Errorf("connect to renew lease: %w", err)
	}
	l.conn = conn
	limited, cancel := context.WithTimeout(ctx, l.config.Timing.RenewAttempt)
	defer cancel()
	if l.reached, err = admission.Identify(limited, conn.PgConn()); err != nil {
		l.dropConnection(ctx)
		return nil, fmt.Errorf("identify the server: %w", err)
	}
	return conn, nil
}

// connect opens a session that writes nothing but the lease's own row. It needs no admission, so a worker
// that was taken over can still tell its peers that it is alive.
func (l *Lease) connect(ctx context.Context) (*pgx.Conn, error) {
	ctx, cancel := context.WithTimeout(admission.Exempt(ctx), l.config.Timing.ConnectAny())
	defer cancel()
	config := l.config.Connection.Copy()
	if l.config.SignIn != nil {
		if err := l.config.SignIn(ctx, config); err != nil {
			return nil, err
		}
	}
	conn, err := pgx.ConnectConfig(ctx, config)
	if err != nil || l.config.Welcome == nil {
		return conn, err
	}
	ctx, cancel = context.WithTimeout(ctx, l.config.Timing.Connect)
	defer cancel()
	if err := l.config.Welcome(ctx, conn); err != nil {
		_ = conn.Close(ctx)
		return nil, err
	}
	return conn, nil
}

// dropConnection closes the connection for renewals. The caller must hold renewMu.
func (l *Lease) dropConnection(ctx context.Context) {
	if l.conn != nil {
		done, cancel := context.WithTimeout(context.WithoutCancel(ctx), l.config.Timing.LeaseCheck)
		_ = l.conn.Close(done)
		cancel()
		l.conn = nil
	}
}

// markLost records that the lease is lost. It calls Config.Lost before it logs, so that a blocked
// log cannot delay the worker's stop.
func (l *Lease) markLost(ctx context.Context) {
	l.mu.Lock()
	first := !l.lost
	l.lost = true
	l.mu.Unlock()
	if !first {
		return
	}
	if l.config.Lost != nil {
		l.config.Lost(ErrLost)
	}
	l.config.Log.Error(ctx, event.Coordination, event.LeaseLost)
}

func (l *Lease) isLost() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.lost
}

// Announce records which workflows this executor can run, so that a worker of an older build does
// not park them. It also records the host name and process ID, so that an operator can find the
// process.
func (l *Lease) Announce(ctx context.Context, names []string) error {
	host, _ := os.Hostname() // an empty name is shown as unknown
	if _, err := l.config.Control.Exec(ctx, queries.Get("note"), l.config.Owner.ExecutorID, names, nil, host, os.Getpid()); err != nil {
		return fmt.Errorf("announce workflows: %w", err)
	}
	return nil
}

// Blame records that this executor is exiting because of the given workflow. In the takeover, only
// the blamed workflows then lose an attempt. If the call fails, it logs the error, and all running
// workflows lose an attempt, as they do when a worker is killed.
func (l *Lease) Blame(workflowID string) { l.blame([]string{workflowID}) }

// BlameNobody records that this executor was asked to stop. If it is taken over before it has
// released its lease, no workflow then loses an attempt, unless Blame has named it.
func (l *Lease) BlameNobody() { l.blame([]string{}) }

func (l *Lease) blame(workflowIDs []string) {
	ctx, cancel := context.WithTimeout(context.Background(), l.config.Timing.ForcedExit)
	defer cancel()
	args := []any{l.config.Owner.ExecutorID, nil, workflowIDs, nil, nil}
	_, err := l.config.Control.Exec(ctx, queries.Get("note"), args...)
	if signin.Refused(err) { // the connection for renewals may be the only one that is left
		l.renewMu.Lock()
		defer l.renewMu.Unlock()
		if l.conn != nil {
			_, err = l.conn.Exec(ctx, queries.Get("note"), args...)
		}
	}
	if err != nil {
		l.config.Log.Warn(ctx, event.Coordination, event.ObservationFailed, event.Fault(err))
	}
}

// Deadline returns the local time after which the lease must no longer be trusted. That is
// Timing.Lease after the last successful renewal was sent, on the monotonic clock.
func (l *Lease) Deadline() time.Time { return l.lastSent().Add(l.config.Timing.Lease) }

// lastSent returns when the last successful renewal was sent.
func (l *Lease) lastSent() time.Time {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.sent
}

// Release ends the lease, so that peers need not wait for it to expire. It reports whether the
// lease was still valid. Call it only after the SDK has shut down cleanly.
func (l *Lease) Release(ctx context.Context) (held bool, err error) {
	l.Stop()
	defer l.closeConnection(ctx)
	defer l.gate.Release()
	if err := l.config.Control.QueryRow(ctx, queries.Get("release"), l.config.Owner.ExecutorID).Scan(&held); err != nil {
		return false, fmt.Errorf("release lease: %w", err)
	}
	return held, nil
}

// Abandon stops renewing the lease and lets it expire. Peers then take over its work.
func (l *Lease) Abandon(ctx context.Context) {
	l.Stop()
	l.closeConnection(ctx)
}

// closeConnection closes the connection for renewals. Call it after Stop.
func (l *Lease) closeConnection(ctx context.Context) {
	l.renewMu.Lock()
	defer l.renewMu.Unlock()
	l.closed = true
	l.dropConnection(ctx)
}
