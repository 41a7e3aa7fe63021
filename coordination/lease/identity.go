package lease

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"strconv"
	"strings"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/kesita/platform/coordination/internal/admission"
	"github.com/kesita/platform/coordination/internal/pgwrite"
	"github.com/kesita/platform/coordination/internal/runfence"
	"github.com/kesita/platform/coordination/internal/signin"
	"github.com/kesita/platform/coordination/internal/undocumented"
	"github.com/kesita/platform/coordination/pgerr"
	"github.com/kesita/platform/coordination/timing"
	"github.com/kesita/platform/internal/dburl"
	"github.com/kesita/platform/internal/startup"
)

// identitySetting is the session setting that carries the executor's ID.
const identitySetting = "kesita.executor_id"

// Identity holds the executor's ID and the settings that every connection of one worker uses.
type Identity struct {
	// ExecutorID identifies this worker from its start to its end.
	ExecutorID uuid.UUID
	// Timing supplies the timeouts for statements, idle transactions and unresponsive servers.
	Timing timing.Timing
	// Password returns the password for each new connection. If it is nil, the URL's password is
	// used.
	Password func(ctx context.Context) (string, error)
	// Template is the configuration of a pool of the application. Connections to its URL take over
	// its address, TLS settings, dialer, hooks and tracer. It may be nil.
	Template *pgxpool.Config
	// Refused is called for each write that the fence refuses, even if the writer ignores the
	// error. It may be nil.
	Refused func(error)
	// Acquired is called each time that a pool hands out a connection. It may be nil.
	Acquired func(ctx context.Context, conn *pgx.Conn)
	// AnyTransport accepts a URL that does not verify the server's certificate. Without it, such a
	// URL gets ErrPlaintext.
	AnyTransport bool
	// AnyLogin accepts a pool with another login than the lease's, as an adopted database does.
	AnyLogin bool
	// Pooled sets each session's parameters after its start, because a pooler would drop or refuse
	// them; see Route.
	Pooled bool
	// BusinessTracer traces the pools that OpenPool returns. It may be nil.
	BusinessTracer pgx.QueryTracer
	// Restrict is applied last to the configuration of each connection. It may be nil.
	Restrict func(config *pgx.ConnConfig)
	// PatientJournal lets the statements and transactions of JournalConfig take any time, as they
	// may on plain DBOS.
	PatientJournal bool
	// ConnectionLimit is how many sessions the server allows this login in this database. ReadCommits
	// sets it. It is 0 if it is not known.
	ConnectionLimit int32

	// patient is set in the copy from which JournalConfig builds such a configuration.
	patient bool
	// appliesRemotely is set by ReadCommits.
	appliesRemotely bool
}

// Apply puts the executor's ID and the timeouts into a connection's start-up parameters, where
// resetting the session cannot remove them. If the ID does not reach the server, as behind most
// poolers, connecting fails with ErrIdentityLost.
//
// It also overrides two server defaults. It raises synchronous_commit to at least on, because a crash
// of the server could otherwise lose a step that this process considers done. And it sets the default
// isolation to READ COMMITTED, because checkpoints use the default, and concurrent ones fail at
// stricter levels.
func (id Identity) Apply(config *pgx.ConnConfig) {
	id.setParameters(config)
	// The pools of Fence do without it, because Linux also applies it to a client that reads a result slowly.
	startup.Set(config, "tcp_user_timeout", milliseconds(id.Timing.SilentPeer))
	if id.patient {
		allowLongTransactions(config)
	} else {
		startup.Set(config, "statement_timeout", milliseconds(id.Timing.Statement))
	}
	startup.Set(config, "idle_in_transaction_session_timeout", milliseconds(id.Timing.IdleInTransaction))
	startup.Set(config, "default_transaction_isolation", "read committed")
	config.ConnectTimeout = id.connectTimeout(config)
	if !id.copies(config.ConnString()) {
		config.DialFunc, config.OnPgError = admission.Of(id.ExecutorID).Dialer(dialer(id.Timing)), id.onError
		return
	}
	config.DialFunc, config.BuildContextWatcherHandler = id.wrapDialer(config.DialFunc), cancelAtOnce
	own := config.OnPgError
	config.OnPgError = func(conn *pgconn.PgConn, e *pgconn.PgError) bool {
		kept := id.onError(conn, e)
		return (own == nil || own(conn, e)) && kept
	}
}

// connectTimeout returns how long each address of config may take.
func (id Identity) connectTimeout(config *pgx.ConnConfig) time.Duration {
	return min(cmp.Or(config.ConnectTimeout, id.Timing.Connect), id.Timing.Connect)
}

func (id Identity) sessionName() string { return "kesita:" + id.ExecutorID.String() }

// setParameters sets the start-up parameters that every fenced session needs.
func (id Identity) setParameters(config *pgx.ConnConfig) {
	config.RuntimeParams["application_name"] = "kesita:" + id.ExecutorID.String()
	startup.Set(config, identitySetting, id.ExecutorID.String())
	startup.Set(config, "synchronous_commit", id.commits(config))
	id.requireArrival(config)
	markErrors(config)
	runfence.HearWarnings(&config.Config)
	pgwrite.CloseWhenInterrupted(config)
	if id.Restrict != nil {
		id.Restrict(config)
	}
}

// allowLongTransactions exempts a session from the guard's limit on the age of a transaction.
func allowLongTransactions(config *pgx.ConnConfig) {
	startup.Set(config, "kesita.write_deadline", "infinity")
}

func (id Identity) checkTransport(config *pgx.ConnConfig) error {
	if id.AnyTransport {
		return nil
	}
	return CheckTransport(config)
}

func (id Identity) noteRefusal(e *pgconn.PgError) {
	if id.Refused != nil && pgerr.RefusedWrite(e) {
		id.Refused(e)
	}
	id.noteRefusedLogin(e)
}

func (id Identity) noteRefusedLogin(err error) {
	if signin.IsRefusal(err) {
		admission.Of(id.ExecutorID).NoteRefusedLogin()
	}
}

// onError is called for each error that the server sends on one of our own pools, and reports
// whether to keep the session.
func (id Identity) onError(conn *pgconn.PgConn, e *pgconn.PgError) bool {
	id.noteRefusal(e)
	return keepsSession(conn, e)
}

const (
	// readOnly is the SQLSTATE for a write in a read-only session or transaction.
	readOnly = "25006"
	// idleTooLong is the SQLSTATE with which idle_in_transaction_session_timeout ends a session.
	idleTooLong = "25P03"
	fatal       = "FATAL"
	// beganReadOnly is where a connection remembers that its session was read-only from the start.
	beganReadOnly = "kesita.read_only"
)

func isReadOnly(conn *pgconn.PgConn) bool {
	return conn.ParameterStatus("in_hot_standby") == "on" || conn.ParameterStatus("default_transaction_read_only") == "on"
}

// keepsSession reports whether to keep a session after an error. A session that was read-only from
// its start is closed. It is connected to the former primary of a fail-over, and would fail every
// write until its pool retired it for its age. Its error becomes fatal, like that of any session
// that ends.
//
// A standby rejects BEGIN READ WRITE, which the SDK sends, as an unsupported feature. That error is
// changed to the SQLSTATE of a read-only session.
func keepsSession(conn *pgconn.PgConn, e *pgconn.PgError) bool {
	const unsupported = "0A000"
	if e.Code == unsupported && conn.ParameterStatus("in_hot_standby") == "on" {
		e.Code = readOnly
	}
	if e.Code == readOnly && conn.CustomData()[beganReadOnly] == true {
		e.SeverityUnlocalized = fatal
	}
	return e.SeverityUnlocalized != fatal && !strings.EqualFold(e.Severity, fatal)
}

// PoolConfig parses url into the configuration of a pool whose sessions carry the executor's ID.
// maxConns is the pool's size.
func (id Identity) PoolConfig(url string, maxConns int32) (*pgxpool.Config, error) {
	config, err := id.businessConfig(url, maxConns)
	if err == nil {
		dburl.DescribeStatements(config.ConnConfig)
	}
	return config, err
}

// businessConfig is PoolConfig for the application's statements, and so keeps any query mode of url.
func (id Identity) businessConfig(url string, maxConns int32) (*pgxpool.Config, error) {
	config, err := id.Parse(url)
	if err != nil {
		return nil, err
	}
	if err := id.checkTransport(config.ConnConfig); err != nil {
		return nil, err
	}
	welcomeInPgconn(config.ConnConfig)
	id.Apply(config.ConnConfig)
	config.BeforeConnect, config.AfterConnect = id.SignIn, id.Welcome
	if id.Template != nil && !id.copies(url) {
		config.BeforeConnect, config.AfterConnect = id.borrowPassword, nil
		if id.Pooled {
			startup.DeferInPool(config)
		}
	}
	id.reportAcquired(config)
	dropStale(config)
	AddTracer(config.ConnConfig, admission.Of(id.ExecutorID).Keeper())
	config.MaxConns = maxConns
	config.MinConns = 0
	config.MaxConnIdleTime = timing.IdleConnection
	return config, nil
}

// JournalConfig is PoolConfig for the SDK's own pool. The SDK retries only after a broken
// connection, so this makes a read-only session and a connect timeout look like one. Otherwise a
// checkpoint during a short outage would end the worker.
//
// Even with PatientJournal, the server ends a session that is idle in a transaction, because the
// locks of a frozen worker would hold up its peers' claims. No code of the application runs in
// those transactions, and the SDK repeats them.
func (id Identity) JournalConfig(url string, maxConns int32) (*pgxpool.Config, error) {
	id.patient = id.PatientJournal
	config, err := id.PoolConfig(url, maxConns)
	if err != nil {
		return nil, err
	}
	onError := config.ConnConfig.OnPgError
	config.ConnConfig.OnPgError = func(conn *pgconn.PgConn, e *pgconn.PgError) bool {
		kept := onError(conn, e)
		if e.Code == readOnly || e.Code == mustRejoin || e.Code == idleTooLong && id.patient {
			undocumented.MakeRetryable(e)
			return false
		}
		return kept
	}
	startup.LimitDial(config)
	return config, nil
}

// SignIn completes the configuration of a connection that is about to be opened. It runs the
// Template's BeforeConnect, and then calls Password. If the source of the credentials does not
// respond, pgerr.Of classifies the error as an outage.
func (id Identity) SignIn(ctx context.Context, config *pgx.ConnConfig) error {
	err := id.addCredentials(ctx, config)
	id.noteRefusedLogin(err)
	if err == nil && id.Pooled {
		startup.Defer(config)
	}
	return err
}

func (id Identity) addCredentials(ctx context.Context, config *pgx.ConnConfig) error {
	ctx, cancel := context.WithTimeout(ctx, id.Timing.Connect)
	defer cancel()
	if err := id.askTemplate(ctx, config); err != nil || id.Password == nil {
		return err
	}
	password, err := id.Password(ctx)
	if err != nil {
		return fmt.Errorf("sign in: %w", mark(err))
	}
	config.Password = password
	return nil
}

func dialer(t timing.Timing) func(ctx context.Context, network, address string) (net.Conn, error) {
	d := &net.Dialer{
		Timeout:         t.Connect,
		KeepAliveConfig: keepAlive(t),
		Control:         userTimeoutControl(t.SilentPeer),
	}
	return d.DialContext
}

func keepAlive(t timing.Timing) net.KeepAliveConfig {
	return net.KeepAliveConfig{Enable: true, Idle: t.SilentPeer, Interval: t.SilentPeer / 3, Count: 3}
}

func milliseconds(d time.Duration) string {
	return strconv.FormatInt(max(1, d.Milliseconds()), 10)
}
