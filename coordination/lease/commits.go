package lease

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/kesita/platform/coordination/pgerr"
	"github.com/kesita/platform/internal/startup"
)

// remoteApply is the only value of synchronous_commit that is stronger than on.
const remoteApply = "remote_apply"

// ReadCommits returns the identity for connections like those of config: it keeps their
// synchronous_commit if that is remote_apply. This takes a connection of its own, because a session
// that starts with the parameter cannot see which value it would have had. It also reads ConnectionLimit.
func (id Identity) ReadCommits(ctx context.Context, config *pgxpool.Config) (Identity, error) {
	ctx, cancel := context.WithTimeout(ctx, id.Timing.ConnectAny()+id.Timing.Statement)
	defer cancel()
	connection, err := id.trialConfig(ctx, config)
	if err != nil {
		return id, err
	}
	conn, err := startup.Connect(ctx, connection)
	if err != nil {
		return id, fmt.Errorf("connect: %w", err)
	}
	defer func() { _ = conn.Close(ctx) }()
	var value string
	if err := conn.QueryRow(ctx, queries.Get("synchronous_commit")).Scan(&value); err != nil {
		return id, fmt.Errorf("read synchronous_commit: %w", err)
	}
	id.appliesRemotely = value == remoteApply
	err = conn.QueryRow(ctx, queries.Get("connection_limit")).Scan(&id.ConnectionLimit)
	if err != nil && pgerr.Of(err) != pgerr.Permission { // an administrator may have hidden the catalogs
		return id, fmt.Errorf("read the connection limit: %w", err)
	}
	return id, nil
}

// commits returns the synchronous_commit with which a session of config starts. With a weaker value
// than on, a crash or a fail-over could lose a step that this process considers done.
func (id Identity) commits(config *pgx.ConnConfig) string {
	if id.appliesRemotely || startup.Get(config, "synchronous_commit") == remoteApply {
		return remoteApply
	}
	return "on"
}
