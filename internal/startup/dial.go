package startup

import (
	"context"
	"errors"
	"net"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
)

// LimitDial enforces a pool's ConnectTimeout with a deadline on the socket instead of a context. The
// SDK would treat an expired context as a request to stop, and would not retry.
func LimitDial(config *pgxpool.Config) {
	dial, limit := config.ConnConfig.DialFunc, config.ConnConfig.ConnectTimeout
	config.ConnConfig.ConnectTimeout = 0
	config.ConnConfig.DialFunc = func(ctx context.Context, network, address string) (net.Conn, error) {
		limited, cancel := context.WithTimeout(ctx, limit) // an application's dialer may have no limit
		defer cancel()
		conn, err := dial(limited, network, address)
		if err != nil && ctx.Err() == nil {
			return nil, errors.New(err.Error()) // hides that the timeout matches a context error
		}
		if err != nil {
			return nil, err
		}
		_ = conn.SetDeadline(time.Now().Add(limit)) // if this fails, so does the first read
		return conn, nil
	}
	// Both hooks remove the deadline: ConnConfig may be used without its pool, and BeforeConnect may replace its hook.
	opened := config.ConnConfig.AfterConnect
	config.ConnConfig.AfterConnect = func(ctx context.Context, conn *pgconn.PgConn) error {
		defer func() { _ = conn.Conn().SetDeadline(time.Time{}) }()
		if opened == nil {
			return nil
		}
		return opened(ctx, conn)
	}
	welcome := config.AfterConnect
	config.AfterConnect = func(ctx context.Context, conn *pgx.Conn) error {
		_ = conn.PgConn().Conn().SetDeadline(time.Time{})
		if welcome == nil {
			return nil
		}
		return welcome(ctx, conn)
	}
}
