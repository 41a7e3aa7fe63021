package lease

import (
	"context"
	"fmt"
	"net"
	"syscall"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/kesita/platform/coordination/internal/admission"
	"github.com/kesita/platform/internal/startup"
)

// Fence changes a caller's pool configuration so that every session carries the executor's ID. It
// returns ErrEndpoint unless the configuration points to the same database as control, and
// ErrNotWorker unless it has the same login. After an error, the configuration is unchanged.
//
// Unlike Apply, it keeps the caller's dialer, hooks, isolation level and timeouts. The fence does
// not depend on those timeouts, because a takeover terminates a session that blocks it. So the
// pool's transactions may take any time, and its errors reach the caller unchanged.
func (id Identity) Fence(control *pgx.ConnConfig, config *pgxpool.Config) error {
	if err := sameEndpoint(control, config.ConnConfig); err != nil {
		return err
	}
	return id.FenceExamined(control, config)
}

// FenceExamined is Fence for a configuration that is known to reach the lease's database, whatever
// its address; see Examine.
func (id Identity) FenceExamined(control *pgx.ConnConfig, config *pgxpool.Config) error {
	if err := id.Admits(control, config); err != nil {
		return err
	}
	id.FenceConnection(config.ConnConfig)
	if config.ConnConfig.ConnectTimeout == 0 {
		config.ConnConfig.ConnectTimeout = id.Timing.Connect
	}
	id.lendPassword(config)
	dropStale(config)
	if id.Pooled {
		startup.DeferInPool(config)
	}
	AddTracer(config.ConnConfig, admission.Of(id.ExecutorID).Keeper())
	return nil
}

// dropStale makes a pool replace the connections of admission.IsStale.
func dropStale(config *pgxpool.Config) {
	prepare := PrepareHook(config)
	config.PrepareConn = func(ctx context.Context, conn *pgx.Conn) (bool, error) {
		if admission.IsStale(conn.PgConn()) {
			return false, nil
		}
		return prepare(ctx, conn)
	}
}

// Admits returns ErrNotWorker or ErrPlaintext if a pool with this login or transport cannot be fenced.
func (id Identity) Admits(control *pgx.ConnConfig, config *pgxpool.Config) error {
	connection := config.ConnConfig
	if connection.User != control.User && config.BeforeConnect == nil && !id.AnyLogin {
		return fmt.Errorf("%w that holds this lease: %s, and the lease is that of %s", ErrNotWorker, connection.User, control.User)
	}
	return id.checkTransport(connection)
}

// Enlist gives the executor's ID to a session that started without it. A startup.Keeper must trace
// the session from then on.
func (id Identity) Enlist(ctx context.Context, conn *pgconn.PgConn) error {
	config := &pgx.ConnConfig{Config: pgconn.Config{RuntimeParams: map[string]string{}}}
	id.FenceConnection(config)
	delete(config.RuntimeParams, "options")
	if err := startup.Impose(ctx, conn, config.RuntimeParams); err != nil {
		return err
	}
	if err := config.ValidateConnect(ctx, conn); err != nil {
		return err
	}
	return config.AfterConnect(ctx, conn)
}

// FenceConnection makes one connection carry the executor's ID, without any check.
func (id Identity) FenceConnection(connection *pgx.ConnConfig) {
	id.setParameters(connection)
	id.markSessions(connection)
	allowLongTransactions(connection)
	connection.DialFunc = id.wrapDialer(connection.DialFunc)
	onError := connection.OnPgError
	connection.OnPgError = func(conn *pgconn.PgConn, e *pgconn.PgError) bool {
		id.noteRefusal(e)
		return onError == nil || onError(conn, e)
	}
}

// wrapDialer gives the connections of a caller's dialer our timeout for an unresponsive server.
func (id Identity) wrapDialer(dial pgconn.DialFunc) pgconn.DialFunc {
	dial = admission.Of(id.ExecutorID).Dialer(dial)
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		if tcp, is := conn.(*net.TCPConn); is {
			if err := id.setTimeouts(tcp); err != nil {
				_ = conn.Close()
				return nil, err
			}
		}
		return withDeadlines(conn), nil
	}
}

func (id Identity) setTimeouts(conn *net.TCPConn) (err error) {
	// net.Dialer ignores this error too, because some systems lack some of the options.
	_ = conn.SetKeepAliveConfig(keepAlive(id.Timing))
	control := userTimeoutControl(id.Timing.SilentPeer)
	if control == nil {
		return nil
	}
	var raw syscall.RawConn
	if raw, err = conn.SyscallConn(); err != nil {
		return err
	}
	return control("tcp", "", raw)
}
