package startup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
)

// ErrSharedSessions means that a pooler does not give each client a session of its own.
var ErrSharedSessions = errors.New("the pooler is in transaction mode, and would lend a session with Kesita's settings and locks to other clients; " +
	"use its session mode, or connect directly")

// Refused reports whether a pooler has refused a connection because of its start-up parameters.
func Refused(err error) bool {
	pg, found := errors.AsType[*pgconn.PgError](err)
	if !found {
		return false
	}
	// Poolers use 08P01 for outages too. RDS Proxy rejects the parameter "options" with 0A000.
	return pg.Code == "08P01" && strings.Contains(pg.Message, "startup parameter") ||
		pg.Code == "0A000" && strings.Contains(pg.Message, "command-line options")
}

// NeedsDeferring reports whether config leads to a pooler in session mode that drops or refuses start-up parameters. For a pooler in
// another mode, it returns ErrSharedSessions.
func NeedsDeferring(ctx context.Context, config *pgx.ConnConfig) (bool, error) {
	probe := config.Copy()
	Set(probe, "kesita.arrives", "on")
	conn, err := pgconn.ConnectConfig(ctx, &probe.Config)
	if err == nil {
		result := conn.ExecParams(ctx, sqlText("arrives.sql"), nil, nil, nil, nil).Read()
		_ = conn.Close(ctx)
		if result.Err != nil || len(result.Rows) == 1 && string(result.Rows[0][0]) == "on" {
			return false, result.Err
		}
	} else if !Refused(err) {
		return false, err
	}
	return true, requireOwnSessions(ctx, config)
}

// requireOwnSessions asks two clients in turn for their server's process ID, twice each. A pooler that reuses the latest session
// gives both the same one, and a pooler that rotates its sessions gives one client two. Nothing is set before this is known, because
// it would stay in the sessions of other clients.
func requireOwnSessions(ctx context.Context, config *pgx.ConnConfig) error {
	const rounds = 5
	bare := config.Copy()
	takeSettings(bare)
	var clients [2]*pgconn.PgConn
	for i := range clients {
		conn, err := pgconn.ConnectConfig(ctx, &bare.Config)
		if err != nil {
			return err
		}
		defer func() { _ = conn.Close(ctx) }() //nolint:gocritic // both are needed until the function returns
		clients[i] = conn
	}
	var sessions [2]string
	for _, i := range slices.Repeat([]int{0, 0, 1, 1}, rounds) {
		pid, err := apply(ctx, clients[i], []byte("{}"))
		if err != nil {
			return err
		}
		if sessions[i] != "" && sessions[i] != pid || sessions[1-i] == pid {
			return ErrSharedSessions
		}
		sessions[i] = pid
	}
	return nil
}

// Defer makes a connection set its parameters with its first statement, instead of sending them at its start. RESET ALL then removes
// them; see Keeper.
func Defer(config *pgx.ConnConfig) {
	settings, next := takeSettings(config), config.ValidateConnect
	config.ValidateConnect = func(ctx context.Context, conn *pgconn.PgConn) error {
		if err := Impose(ctx, conn, settings); err != nil || next == nil {
			return err
		}
		return next(ctx, conn)
	}
}

// takeSettings returns all settings of config, and leaves it only those that every pooler forwards.
func takeSettings(config *pgx.ConnConfig) map[string]string {
	settings := parseOptions(config.RuntimeParams["options"])
	delete(config.RuntimeParams, "options")
	for name, value := range config.RuntimeParams {
		settings[name] = value
		if !slices.Contains([]string{nameSetting, "client_encoding", "datestyle", "timezone"}, strings.ToLower(name)) {
			delete(config.RuntimeParams, name)
		}
	}
	return settings
}

// parseOptions returns the settings in the parameter "options", which are written as -c name=value or --name=value.
func parseOptions(options string) map[string]string {
	settings := map[string]string{}
	var word []byte
	escaped := false
	for _, b := range []byte(options + " ") {
		switch {
		case escaped || b != '\\' && strings.IndexByte(separators, b) < 0:
			word, escaped = append(word, b), false
		case b == '\\':
			escaped = true
		default:
			if name, value, is := strings.Cut(string(word), "="); is {
				settings[strings.ReplaceAll(strings.TrimPrefix(strings.TrimPrefix(name, "-c"), "--"), "-", "_")] = value
			}
			word = nil
		}
	}
	return settings
}

// Connect is pgx.ConnectConfig. If a pooler in session mode refuses the start-up parameters, it defers them.
func Connect(ctx context.Context, config *pgx.ConnConfig) (*pgx.Conn, error) {
	conn, refusal := pgx.ConnectConfig(ctx, config)
	if !Refused(refusal) {
		return conn, refusal
	}
	if err := requireOwnSessions(ctx, config); err != nil {
		return nil, fmt.Errorf("%w: %w", err, refusal)
	}
	config = config.Copy()
	Defer(config)
	return pgx.ConnectConfig(ctx, config)
}

// DeferInPool applies Defer to each connection of a pool, after the pool's own BeforeConnect.
func DeferInPool(config *pgxpool.Config) {
	before := config.BeforeConnect
	config.BeforeConnect = func(ctx context.Context, connection *pgx.ConnConfig) error {
		if before != nil {
			if err := before(ctx, connection); err != nil {
				return err
			}
		}
		Defer(connection)
		return nil
	}
}

// Reopen replaces a pool whose start-up parameters were refused by one that defers them. It closes the first pool, unless it returns
// an error.
func Reopen(ctx context.Context, refused *pgxpool.Pool) (*pgxpool.Pool, error) {
	config := refused.Config()
	connection, err := SignedIn(ctx, config)
	if err == nil {
		err = requireOwnSessions(ctx, connection)
	}
	if err != nil {
		return refused, err
	}
	DeferInPool(config)
	pool, err := pgxpool.NewWithConfig(ctx, config)
	if err != nil {
		return refused, err
	}
	refused.Close()
	return pool, nil
}

// SignedIn returns the configuration that a pool would use for its next connection.
func SignedIn(ctx context.Context, config *pgxpool.Config) (*pgx.ConnConfig, error) {
	connection := config.ConnConfig.Copy()
	if config.BeforeConnect == nil {
		return connection, nil
	}
	return connection, config.BeforeConnect(ctx, connection)
}
