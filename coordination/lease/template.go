package lease

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/multitracer"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/kesita/platform/coordination/pgerr"
	"github.com/kesita/platform/internal/dburl"
)

var errParametersReplaced = errors.New("the pool's BeforeConnect has replaced the connection's RuntimeParams; change single entries instead")

// Parse returns the configuration of a pool for url. If url is the Template's, the result connects
// as the Template does. Its size and its query mode still come from the URL, because they suit the
// application's statements and not necessarily ours.
func (id Identity) Parse(url string) (*pgxpool.Config, error) {
	config, err := dburl.ParsePool(url)
	if err != nil {
		return nil, fmt.Errorf("parse database url: %w", pgerr.WithoutURL(err))
	}
	if !id.copies(url) {
		return config, nil
	}
	copied := id.Template.Copy()
	copied.MaxConns, copied.MinConns, copied.MinIdleConns = config.MaxConns, config.MinConns, config.MinIdleConns
	copied.ConnConfig.OnNotification = nil // it would take ours; the application's arrive on its own pool
	mode := config.ConnConfig.DefaultQueryExecMode
	if mode == pgx.QueryExecModeCacheStatement && mayDropStatements(copied) {
		mode = pgx.QueryExecModeDescribeExec
	}
	copied.ConnConfig.DefaultQueryExecMode = mode
	copied.ConnConfig.StatementCacheCapacity = config.ConnConfig.StatementCacheCapacity
	copied.ConnConfig.DescriptionCacheCapacity = config.ConnConfig.DescriptionCacheCapacity
	return copied, nil
}

// mayDropStatements reports whether a pool uses no prepared statements, and has a hook that may
// therefore run DISCARD ALL between two uses of a connection.
func mayDropStatements(config *pgxpool.Config) bool {
	older := config.BeforeAcquire //nolint:staticcheck // applications still set it
	return config.ConnConfig.DefaultQueryExecMode != pgx.QueryExecModeCacheStatement &&
		(config.AfterRelease != nil || config.PrepareConn != nil || older != nil)
}

func (id Identity) copies(url string) bool {
	return id.Template != nil && id.Template.ConnString() == url
}

// askTemplate runs the Template's BeforeConnect, which may change the credentials.
func (id Identity) askTemplate(ctx context.Context, config *pgx.ConnConfig) error {
	if id.Template == nil || id.Template.BeforeConnect == nil {
		return nil
	}
	carried := config.RuntimeParams[identitySetting]
	if err := id.Template.BeforeConnect(ctx, config); err != nil {
		return fmt.Errorf("sign in: %w", mark(err))
	}
	if carried == "" { // a trial connection
		return nil
	}
	if config.RuntimeParams[identitySetting] != carried {
		return errParametersReplaced
	}
	config.RuntimeParams["application_name"] = id.sessionName()
	return nil
}

// Welcome runs the Template's AfterConnect on a new connection. It then restores the settings on which
// the worker relies, such as the session's name, by which peers see that the worker is alive. It also
// ends the hook's LISTEN, whose notifications nobody would collect here.
func (id Identity) Welcome(ctx context.Context, conn *pgx.Conn) error {
	if id.Template == nil || id.Template.AfterConnect == nil {
		return nil
	}
	return keepSettings(ctx, conn.PgConn(), func() error { return id.Template.AfterConnect(ctx, conn) })
}

// welcomeInPgconn does what Welcome does for the other AfterConnect, that of pgconn.Config.
func welcomeInPgconn(config *pgx.ConnConfig) {
	if hook := config.AfterConnect; hook != nil {
		config.AfterConnect = func(ctx context.Context, session *pgconn.PgConn) error {
			return keepSettings(ctx, session, func() error { return hook(ctx, session) })
		}
	}
}

func keepSettings(ctx context.Context, session *pgconn.PgConn, hook func() error) error {
	own := session.ExecParams(ctx, queries.Get("own_settings"), nil, nil, nil, nil).Read()
	if own.Err != nil {
		return own.Err
	}
	if err := hook(); err != nil {
		return err
	}
	if err := session.ExecParams(ctx, queries.Get("restore_settings"), own.Rows[0], nil, nil, nil).Read().Err; err != nil {
		return err
	}
	return session.ExecParams(ctx, queries.Get("stop_listening"), nil, nil, nil, nil).Read().Err
}

// reportAcquired adds Acquired to the hooks with which a pool hands out a connection.
func (id Identity) reportAcquired(config *pgxpool.Config) {
	if id.Acquired == nil {
		return
	}
	prepare := PrepareHook(config)
	config.PrepareConn = func(ctx context.Context, conn *pgx.Conn) (bool, error) {
		usable, err := prepare(ctx, conn)
		if usable && err == nil {
			id.Acquired(ctx, conn)
		}
		return usable, err
	}
}

// PrepareHook returns the hook that a pool with this configuration runs before it hands out a
// connection. The result is never nil.
func PrepareHook(config *pgxpool.Config) func(context.Context, *pgx.Conn) (bool, error) {
	if config.PrepareConn != nil {
		return config.PrepareConn
	}
	older := config.BeforeAcquire //nolint:staticcheck // applications still set it, and pgx ignores it once PrepareConn is set
	return func(ctx context.Context, conn *pgx.Conn) (bool, error) { return older == nil || older(ctx, conn), nil }
}

// AddTracer makes tracer run after the one that config already has. Either may be nil.
func AddTracer(config *pgx.ConnConfig, tracer pgx.QueryTracer) {
	switch {
	case config.Tracer == nil:
		config.Tracer = tracer
	case tracer != nil:
		config.Tracer = multitracer.New(config.Tracer, tracer)
	}
}

// borrowPassword gives a connection to another URL the password that the worker's own would get.
func (id Identity) borrowPassword(ctx context.Context, config *pgx.ConnConfig) error {
	own := id.Template.ConnConfig.Copy()
	if err := id.addCredentials(ctx, own); err != nil {
		return err
	}
	if config.User == id.Template.ConnConfig.User {
		config.User, config.Password = own.User, own.Password
	}
	return nil
}

// lendPassword makes a pool that has no credentials of its own sign in as the worker does.
func (id Identity) lendPassword(config *pgxpool.Config) {
	switch {
	case config.BeforeConnect != nil || config.ConnConfig.Password != "":
	case id.Template == nil || id.copies(config.ConnString()):
		config.BeforeConnect = id.addCredentials
	default:
		config.BeforeConnect = id.borrowPassword
	}
}

// Unfenced returns the configuration for url with the worker's credentials, but without its ID.
func (id Identity) Unfenced(url string) (*pgxpool.Config, error) {
	config, err := id.Parse(url)
	if err == nil {
		config.BeforeConnect = id.addCredentials
	}
	return config, err
}
