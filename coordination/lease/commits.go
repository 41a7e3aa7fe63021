package lease

import (
	"context"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
)

// weakDefault is where a connection remembers that RESET ALL would weaken its commits again.
const weakDefault = "kesita.weak_commits"

// raiseCommits turns synchronous_commit on, unless it is remote_apply, the only stronger value. With
// a weaker one, a crash or a fail-over could lose a step that this process considers done.
//
// A start-up parameter cannot do this, because it would hide the value that the server has.
func raiseCommits(ctx context.Context, conn *pgconn.PgConn) error {
	result := conn.ExecParams(ctx, queries.Get("raise_commits"), nil, nil, nil, nil).Read()
	if result.Err != nil {
		return fmt.Errorf("turn synchronous_commit on: %w", result.Err)
	}
	conn.CustomData()[weakDefault] = len(result.Rows) == 1 && !slices.Contains([]string{"on", "remote_apply"}, string(result.Rows[0][0]))
	return nil
}

// keepCommitsRaised repeats raiseCommits after the hooks of a pool, which may reset the session. It
// costs nothing unless the pool has such hooks and the session's default is weak.
func keepCommitsRaised(config *pgxpool.Config) {
	if !hasUseHooks(config) {
		return
	}
	prepare := PrepareHook(config)
	config.PrepareConn = func(ctx context.Context, conn *pgx.Conn) (bool, error) {
		usable, err := prepare(ctx, conn)
		if usable && err == nil && conn.PgConn().CustomData()[weakDefault] == true {
			err = raiseCommits(ctx, conn.PgConn())
			usable = err == nil
		}
		return usable, err
	}
}
