// Package ledger is the product service's access to the control ledger, and applications do not need it. It asks the ledger, a
// database of somebody else, whether a tenant's work is admitted. Every statement runs in a read-only transaction.
//
// Without an answer nobody is admitted. The errors of Admit hold no database
// error, because a ledger that is down must not look like the worker's own
// database being down. Without a URL there is no ledger, and everybody is
// admitted.
package ledger

import (
	"cmp"
	"context"
	_ "embed" // the statements
	"errors"
	"fmt"
	"time"

	"github.com/cenkalti/backoff/v5"
	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/kesita/platform/coordination/lease"
	"github.com/kesita/platform/coordination/pgerr"
)

// Schema creates an empty ledger, for tests and the demo.
//
//go:embed sql/schema.sql
var Schema string

//go:embed sql/admit.sql
var admitSQL string

// ErrUnavailable says that the ledger gave no answer.
var ErrUnavailable = errors.New("control ledger is unavailable")

// Connections is enough for admissions, which are one short statement a step,
// and a readiness check beside them.
const Connections = 3

// Settings of a ledger.
type Settings struct {
	// URL leads to the ledger's database; empty is no ledger.
	URL string
	// Timeout bounds one question, Patience all questions of one admission while the ledger is away.
	Timeout, Patience time.Duration
	// FirstPause and LongestPause bound the jittered, doubling pause between two
	// questions of one admission.
	FirstPause, LongestPause time.Duration
}

// Ledger is a control ledger. It is safe for concurrent use.
type Ledger struct {
	pool     *pgxpool.Pool // nil: no ledger is configured
	settings Settings
}

// Open returns a ledger that connects when it is first asked. Errors name no
// part of the URL.
func Open(ctx context.Context, settings Settings) (*Ledger, error) {
	if settings.URL == "" {
		return &Ledger{}, nil
	}
	config, err := lease.Identity{}.Parse(settings.URL) // its connections read the certificate authorities again
	if err != nil {
		return nil, errors.New("control ledger url is not valid")
	}
	if err := lease.CheckTransport(config.ConnConfig); err != nil {
		return nil, fmt.Errorf("control ledger: %w", err)
	}
	config.MaxConns = Connections
	// The pool's default of two minutes would be spent on a lost host before the next is tried.
	config.ConnConfig.ConnectTimeout = cmp.Or(config.ConnConfig.ConnectTimeout, settings.Timeout)
	pool, err := pgxpool.NewWithConfig(context.WithoutCancel(ctx), config)
	if err != nil {
		return nil, fmt.Errorf("open control ledger pool: %w", err)
	}
	return &Ledger{pool: pool, settings: settings}, nil
}

// Configured reports whether there is a ledger.
func (l *Ledger) Configured() bool { return l.pool != nil }

// Verdict is the ledger's answer about a tenant.
type Verdict struct {
	Admitted bool
	// Epoch is the ledger's recovery epoch; 0 without a ledger.
	Epoch int64
}

// Epoch asks once for the ledger's recovery epoch; 0 without a ledger. The
// error keeps the database's, so that a start can tell a fault that heals from
// one that does not.
func (l *Ledger) Epoch(ctx context.Context) (int64, error) {
	verdict, err := l.ask(ctx, uuid.Nil)
	if err != nil {
		return 0, fmt.Errorf("%w: %w", ErrUnavailable, askError{err})
	}
	return verdict.Epoch, nil
}

// Admit reports whether the tenant's work may run. A ledger that is away for
// a while is asked again until its patience is used up. ErrUnavailable without an answer, with the
// class of the fault as text, or the cause of ctx's end.
func (l *Ledger) Admit(ctx context.Context, tenant uuid.UUID) (Verdict, error) {
	verdict, err := backoff.Retry(ctx, func() (Verdict, error) {
		verdict, err := l.ask(ctx, tenant)
		if err != nil && !Heals(err) {
			err = backoff.Permanent(err)
		}
		return verdict, err
	}, backoff.WithMaxElapsedTime(l.settings.Patience), backoff.WithBackOff(&backoff.ExponentialBackOff{
		InitialInterval: l.settings.FirstPause, MaxInterval: l.settings.LongestPause, Multiplier: 2, RandomizationFactor: 0.5,
	}))
	switch {
	case err == nil:
		return verdict, nil
	case ctx.Err() != nil:
		return Verdict{}, fmt.Errorf("ask control ledger: %w", context.Cause(ctx))
	}
	return Verdict{}, fmt.Errorf("%w: %s", ErrUnavailable, pgerr.Of(err))
}

// Heals reports whether a later question may get an answer. A question that
// took too long is one of those.
func Heals(err error) bool { return pgerr.Heals(err) || errors.Is(err, context.DeadlineExceeded) }

// Close ends the ledger's connections.
func (l *Ledger) Close() {
	if l.pool != nil {
		l.pool.Close()
	}
}

// ask runs one question in a read-only transaction. Without a ledger the answer
// is yes.
func (l *Ledger) ask(ctx context.Context, tenant uuid.UUID) (Verdict, error) {
	if l.pool == nil {
		return Verdict{Admitted: true}, nil
	}
	ctx, cancel := context.WithTimeout(ctx, l.settings.Timeout)
	defer cancel()
	var verdict Verdict
	err := pgx.BeginTxFunc(ctx, l.pool, pgx.TxOptions{AccessMode: pgx.ReadOnly}, func(tx pgx.Tx) error {
		return tx.QueryRow(ctx, admitSQL, tenant).Scan(&verdict.Admitted, &verdict.Epoch)
	})
	return verdict, err
}
