package lease

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/kesita/platform/internal/dburl"
	"github.com/kesita/platform/internal/startup"
)

// Route returns the identity for connections like those of config: it has Pooled set if they pass
// through a pooler in session mode. For a pooler in another mode, the error matches ErrIdentityLost.
// It includes ReadCommits.
func (id Identity) Route(ctx context.Context, config *pgxpool.Config) (Identity, error) {
	connection, err := id.trialConfig(ctx, config)
	if err != nil {
		return id, err
	}
	limited, cancel := context.WithTimeout(ctx, id.Timing.ConnectAny()+id.Timing.Statement)
	defer cancel()
	pooled, err := startup.NeedsDeferring(limited, connection)
	if errors.Is(err, startup.ErrSharedSessions) {
		return id, fmt.Errorf("%w: %w", ErrIdentityLost, err)
	}
	if err != nil {
		return id, fmt.Errorf("connect: %w", err)
	}
	id.Pooled = pooled
	return id.ReadCommits(ctx, config)
}

func (id Identity) trialConfig(ctx context.Context, config *pgxpool.Config) (*pgx.ConnConfig, error) {
	limited, cancel := context.WithTimeout(ctx, id.Timing.Connect)
	defer cancel()
	connection, err := startup.SignedIn(limited, config)
	if err != nil {
		return nil, fmt.Errorf("sign in: %w", mark(err))
	}
	dburl.RefreshAuthorities(connection)
	connection.Tracer, connection.DefaultQueryExecMode = nil, pgx.QueryExecModeExec // which works behind every pooler
	connection.ConnectTimeout = id.connectTimeout(connection)
	markErrors(connection)
	return connection, nil
}

// Reaches returns nil if config leads to the database of control, and ErrEndpoint if it leads to
// another. After any other error, the question is open.
//
// It asks whether that database has a session of this executor. No replica or copy has one, and
// every login may ask.
func (id Identity) Reaches(ctx context.Context, control *pgxpool.Pool, config *pgxpool.Config) error {
	ctx, cancel := context.WithTimeout(ctx, id.Timing.ConnectAny()+id.Timing.Statement)
	defer cancel()
	connection, err := id.trialConfig(ctx, config)
	if err != nil {
		return err
	}
	conn, err := startup.Connect(ctx, connection)
	if err != nil {
		return fmt.Errorf("connect: %w", err)
	}
	defer func() { _ = conn.Close(ctx) }()
	var seen bool
	look := func() error { return conn.QueryRow(ctx, queries.Get("has_session"), id.sessionName()).Scan(&seen) }
	if err = look(); err == nil && !seen {
		// The executor may have had no session at that moment, or a hook may have renamed them. So look
		// again while one certainly has the name. The commit shows that it has lasted.
		err = pgx.BeginFunc(ctx, control, func(held pgx.Tx) error {
			if _, err := held.Exec(ctx, queries.Get("name_transaction"), id.sessionName()); err != nil {
				return err
			}
			return look()
		})
	}
	switch {
	case err != nil:
		return fmt.Errorf("compare databases: %w", err)
	case !seen:
		return fmt.Errorf("%w: the database %q at %s is not the one that has the lease", ErrEndpoint, connection.Database, connection.Host)
	}
	return nil
}

// Examine is Reaches followed by Route, for a configuration that is about to be fenced. address is
// the configuration of control's connections.
//
// If the server cannot be asked, the same address counts as the same database, so that an outage
// does not prevent opening a pool. Any other address then gets ErrEndpoint.
func (id Identity) Examine(ctx context.Context, control *pgxpool.Pool, address *pgx.ConnConfig, config *pgxpool.Config) (Identity, error) {
	differs := sameEndpoint(address, config.ConnConfig)
	if differs == nil {
		config = config.Copy()
		id.lendPassword(config)
	}
	routed, err := id, id.Reaches(ctx, control, config)
	if err == nil {
		routed, err = id.Route(ctx, config)
	}
	switch {
	case err == nil, errors.Is(err, ErrEndpoint), errors.Is(err, ErrIdentityLost):
		return routed, err
	case differs != nil:
		return id, fmt.Errorf("%w, and it could not be asked whether it is the same: %w", differs, err)
	}
	return id, nil
}
