package coordination

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/dbos-inc/dbos-transact-golang/dbos"
	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/multitracer"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/coordination/internal/dispatch"
	"github.com/kesita/platform/coordination/internal/plain"
	"github.com/kesita/platform/coordination/internal/replay"
	"github.com/kesita/platform/coordination/internal/runfence"
	"github.com/kesita/platform/coordination/internal/undocumented"
	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/coordination/lease"
	"github.com/kesita/platform/coordination/loop"
	"github.com/kesita/platform/coordination/monitor"
	"github.com/kesita/platform/coordination/pgerr"
	"github.com/kesita/platform/coordination/workflow"
	"github.com/kesita/platform/internal/startup"
	"github.com/kesita/platform/internal/tracing"
)

// The names of the periodic tasks whose progress the watchdog checks.
const (
	partRenewal = "renewal"
	partScan    = "scan"
	partProbe   = "probe"
)

// Runtime is one executor: a worker from its start to its end, with one ID, one lease and one SDK
// context. Create it with [Open], register workflows, call [Runtime.Launch], and end it with
// [Runtime.Shutdown]. [NewContext] creates one too.
//
// A Runtime cannot be restarted; open a new one instead. Call OpenPool, Launch and Shutdown one
// after the other, never concurrently.
type Runtime struct {
	config   Config
	identity lease.Identity
	log      *event.Log
	database *pgx.ConnConfig
	control  *pgxpool.Pool
	watchdog *monitor.Watchdog
	lease    *lease.Lease
	journal  *journal.Journal
	polls    journal.PollTracer
	dispatch *dispatch.Dispatcher
	sdkWaits *plain.WaitTracer // nil with NewContext, where the plain side reports the waits
	timers   *timers
	sdk      dbos.Context
	sdkPool  *pgxpool.Pool // closed here, because the SDK leaves it open since DBOS 1.9
	host     *workflow.Host
	pools    []*lease.Pool
	services loop.Group
	// peers lasts as long as the lease, because a stopping worker would otherwise seem frozen.
	peers    loop.Group
	launched bool
	adopted  bool
	probe    *monitor.Probe
	health   *monitor.Health
	observer atomic.Pointer[event.Observer]
	traces   tracing.Runs
	// fence ends single runs, and handovers is the loop that does so for peers.
	fence     *runfence.Fence
	handovers *loop.Loop
	drain     *drain
	// logins are those of the application's pools. number is the value of process.leases that this
	// lease has caused, and ended is set when the Runtime closes its pools.
	logins lease.Logins
	number uint64
	ended  atomic.Bool
	// replay has the settings of the replay check, and sandbox is where its replays run.
	replay  replay.Settings
	sandbox *undocumented.Sandbox
	// plain is nil unless the Runtime comes from NewContext.
	plain *plainSide
}

// Open checks the configuration and the database, acquires a lease under a new executor ID, and
// prepares the SDK. The database must have been migrated. No workflow runs before [Runtime.Launch],
// but the lease is renewed and the watchdog runs from now on, so the caller must call
// [Runtime.Shutdown] in any case. ctx bounds only the call itself.
//
// Open makes a single attempt. After an error it has closed its connections, and has released its
// lease or left it to expire. [Diagnose] says whether another attempt may succeed, and [Retry]
// makes such attempts.
func Open(ctx context.Context, config Config) (*Runtime, error) {
	config = config.withDefaults()
	if err := config.Validate(); err != nil {
		return nil, err
	}
	r := newRuntime(config)
	if r.Replaying() {
		if err := r.openForReplay(ctx); err != nil {
			return nil, err
		}
		return r, nil
	}
	if err := r.open(ctx, r.readCommits, r.openControl, r.checkDatabase, r.acquire, r.openSDK, r.fenceEarlyPools); err != nil {
		return nil, err
	}
	return r, nil
}

func newRuntime(config Config) *Runtime {
	id := uuid.New()
	r := &Runtime{
		config:   config,
		replay:   config.replaySettings(),
		identity: lease.Identity{ExecutorID: id, Timing: config.Timing, Password: config.Password, Acquired: workflow.Using},
	}
	r.log = event.New(config.Logger).With(id.String()).Observed(r.observe)
	r.Observe(config.Observer)
	r.identity.Refused = r.refused
	r.fence, r.handovers = runfence.New(r.terminate), r.newHandovers()
	r.drain = &drain{claims: r.newClaimReturns()}
	r.identity.BusinessTracer = runfence.Tracer{RunOf: r.runOf}
	r.watchdog = monitor.NewWatchdog(config.Timing, r.log, func() { config.Exit(ExitRestart) })
	r.health = monitor.NewHealth(r.log, config.Timing.LeaseCheck)
	return r
}

// open runs the steps of a start in order, and cleans up if one of them fails.
func (r *Runtime) open(ctx context.Context, steps ...func(context.Context) error) error {
	for _, step := range steps {
		if err := step(ctx); err != nil {
			_ = r.discard(ctx) // the step's error is the one to report
			return err
		}
	}
	return nil
}

// readCommits finds out which synchronous_commit the worker's sessions need.
func (r *Runtime) readCommits(ctx context.Context) error {
	config, err := r.identity.Unfenced(r.config.DatabaseURL)
	if err != nil {
		return err
	}
	if err := lease.CheckTransport(config.ConnConfig); err != nil {
		return err
	}
	r.identity, err = r.identity.ReadCommits(ctx, config)
	return err
}

// openControl opens the pool for lease checks and recovery scans. Lease renewals have a connection
// of their own.
func (r *Runtime) openControl(ctx context.Context) error {
	config, err := r.identity.PoolConfig(r.config.DatabaseURL, controlConnections)
	if err != nil {
		return err
	}
	startup.Set(config.ConnConfig, "lock_timeout", fmt.Sprint(r.config.Timing.RowLock.Milliseconds()))
	r.database = config.ConnConfig.Copy()
	if r.control, err = pgxpool.NewWithConfig(context.WithoutCancel(ctx), config); err != nil {
		return fmt.Errorf("open control pool: %w", err)
	}
	r.journal = journal.Open(r.control, r.identity.ExecutorID)
	if !r.Replaying() {
		r.traces = tracing.Runs{
			Provider: r.config.TracerProvider, Journal: r.journal, Executor: r.identity.ExecutorID.String(), Probe: r.journal.ProbeQueue(),
			Timeout: r.config.Timing.LeaseCheck,
		}
	}
	return nil
}

func (r *Runtime) checkSchema(ctx context.Context) error {
	if err := lease.Verify(ctx, r.control, r.identity.ExecutorID, r.config.Application); err != nil {
		return err
	}
	if err := r.checkInstallation(ctx); err != nil {
		return err
	}
	if err := journal.ThisBuild().Verify(ctx, r.control, r.config.Application); err != nil {
		return err
	}
	if err := r.checkAdoption(ctx); err != nil {
		return err
	}
	return journal.CheckCatalog(ctx, r.control)
}

func (r *Runtime) checkDatabase(ctx context.Context) error {
	if err := r.checkSchema(ctx); err != nil {
		return err
	}
	if _, err := journal.InstallGuards(ctx, r.control); err != nil {
		return err
	}
	return lease.VerifyGuards(ctx, r.control)
}

func (r *Runtime) acquire(ctx context.Context) error {
	var err error
	r.lease, err = lease.Acquire(ctx, lease.Config{
		Owner: lease.Owner{
			ExecutorID: r.identity.ExecutorID, Application: r.config.Application, Version: r.config.Version,
			BuildVersion: r.config.BuildVersion, BuildRevision: r.config.BuildRevision,
		},
		Timing: r.config.Timing, Connection: r.database.Copy(), SignIn: r.identity.SignIn, Welcome: r.identity.Welcome,
		Control: r.control, Log: r.log,
		Renewed: func(sent time.Time) { r.watchdog.Progress(partRenewal, sent) },
		Lost:    func(error) { r.watchdog.Trip(event.LeaseLost) },
	})
	if err != nil {
		return err
	}
	r.watchdog.Watch(partRenewal, event.RenewalStalled)
	r.lease.Start(context.WithoutCancel(ctx))
	r.watchdog.Start(context.WithoutCancel(ctx))
	return r.checkInstallation(ctx) // the database may have been handed over since the first check
}

// openSDK opens the SDK on a pool whose sessions carry the executor's ID. The SDK's root context is
// detached from the caller's, because cancelling it would permanently cancel every running
// workflow.
func (r *Runtime) openSDK(ctx context.Context) error {
	config, err := r.identity.JournalConfig(r.config.DatabaseURL, r.config.JournalConnections)
	if err != nil {
		return err
	}
	r.dispatch = dispatch.New(dispatch.Config{
		Interval: r.config.Timing.QueuePoll, Exempt: []string{journal.InternalQueue, r.journal.ProbeQueue()}, Next: &r.polls,
		Running: func() []string { return r.runs().Running() }, InRun: r.inRun,
	})
	if r.plain != nil {
		r.plain.journalTracer = r.plain.tracer()
		lease.AddTracer(config.ConnConfig, r.plain.journalTracer)
	} else {
		r.sdkWaits = plain.NewWaitTracer(r.config.Timing, r.log, r.noteWaits)
		config.ConnConfig.Tracer = multitracer.New(r.sdkWaits, r.dispatch, runfence.Tracer{RunOf: r.runOf})
	}
	if r.sdkPool, err = pgxpool.NewWithConfig(context.WithoutCancel(ctx), config); err != nil {
		return fmt.Errorf("open journal pool: %w", err)
	}
	r.host = workflow.NewHost(workflow.HostConfig{
		Store: r.store(&journal.Batching{Pool: r.sdkPool}), Timing: r.config.Timing, Log: r.log, CheckLease: r.checkLease, Trip: r.watchdog.Trip, Blame: r.blame,
		Misfit: func(ctx context.Context, id, difference string) { r.parkMisfit(ctx, id, 0, difference) }, Succeeded: r.dispatch.Finished,
		Fence: r.fence, IsOutage: r.isOutage, Failed: r.journal.NoteFailure, Left: func() { r.dispatch.Freed(); r.timers.runSoon() }, Limits: r.config.Limits,
		Traces: &r.traces,
	})
	r.timers = r.newTimers()
	newSDK := r.newSDK
	if r.plain != nil {
		newSDK = r.plain.newSDK
	}
	if err := newSDK(context.WithoutCancel(ctx)); err != nil {
		return err
	}
	if dbos.GetExecutorID(r.sdk) != r.identity.ExecutorID.String() || dbos.GetApplicationVersion(r.sdk) != r.config.Version {
		return errOverride
	}
	r.host.Attach(r.sdk)
	return r.openSandbox()
}

func (r *Runtime) newSDK(ctx context.Context) (err error) {
	r.sdk, err = dbos.NewContext(ctx, dbos.Config{
		AppName: r.config.Application, ApplicationVersion: r.config.Version, ExecutorID: r.identity.ExecutorID.String(),
		SystemDBPool: r.sdkPool, DatabaseSchema: journal.Schema, SkipMigrations: true, EnablePatching: needsPatchingEnabled(),
		SystemDBStartupTimeout: r.config.Timing.ConnectAny() + r.config.Timing.Statement, Logger: r.sdkLogger(),
	})
	if err == nil {
		err = r.sdkWaits.Attach(r.sdk)
	}
	if err != nil {
		return fmt.Errorf("%w: %w", errSDK, err)
	}
	return nil
}

// checkLease, isOutage and blame read r.lease only when they are called, so they can be passed to
// components that are created before the lease is acquired.
func (r *Runtime) checkLease(ctx context.Context) (time.Duration, error) {
	return r.lease.CheckShared(ctx)
}

func (r *Runtime) isOutage(ctx context.Context, err error) bool { return r.lease.IsOutage(ctx, err) }

func (r *Runtime) blame(workflowID string) { r.lease.Blame(workflowID) }

// store returns the journal that this executor's workflows reach through pool.
func (r *Runtime) store(pool journal.Pool) journal.Store {
	return journal.Database{Pool: pool, Application: r.config.Application, Version: r.config.Version, Executor: r.identity.ExecutorID.String()}
}

// ExecutorID returns the ID that identifies this executor in the database and in its log records.
func (r *Runtime) ExecutorID() uuid.UUID { return r.identity.ExecutorID }

// Host implements [workflow.Registrar], so that the Runtime can be passed to [workflow.Register].
func (r *Runtime) Host() *workflow.Host { return r.host }

// Log returns the Runtime's log, which adds the executor's ID to each record.
func (r *Runtime) Log() *event.Log { return r.log }

// OpenPool opens a pool of at most maxConns connections for the service's own tables. The database
// refuses the pool's writes as soon as the lease has ended. Call OpenPool before Launch; Shutdown
// closes the pool. [workflow.RunTransaction] uses the first pool that was opened, and without one
// it shares the SDK's pool.
//
// The pool limits a statement to Timing.Statement (15 s), and a transaction to
// Timing.Transaction (20 s) from its first write. For longer work, use [Runtime.ConfigurePool].
//
// url must have the same host, port and database as [Config.DatabaseURL], or the error matches
// lease.ErrEndpoint. OpenPool connects at once, and returns an error if the fence does not admit
// the login. A maxConns below 1 is an [ErrConfiguration].
func (r *Runtime) OpenPool(ctx context.Context, url string, maxConns int32) (*lease.Pool, error) {
	if maxConns < 1 {
		return nil, fmt.Errorf("%w: %w", ErrConfiguration, journal.Invalid("maxConns", "must be at least 1"))
	}
	pool, err := lease.OpenPool(context.WithoutCancel(ctx), r.database, r.identity, url, maxConns)
	if err != nil {
		return nil, err
	}
	if err := r.prove(ctx, pool); err != nil {
		pool.Close()
		return nil, err
	}
	r.pools = append(r.pools, pool)
	r.noteFencedPool()
	r.host.TransactIn(r.store(pool))
	return pool, nil
}

// prove checks on a real session that the executor's ID reaches the server, and that the fence
// admits the session's login.
func (r *Runtime) prove(ctx context.Context, pool lease.Connection) error {
	if err := lease.Verify(ctx, pool, r.identity.ExecutorID, r.config.Application); err != nil || r.Replaying() {
		return err
	}
	err := lease.VerifyAdmission(ctx, pool, r.identity.ExecutorID)
	if pgerr.Of(err) == pgerr.Fenced {
		if _, checkErr := r.lease.Check(ctx); checkErr == nil {
			return fmt.Errorf("%w that holds this lease: %w", lease.ErrNotWorker, err)
		}
	}
	return err
}

// Verdict returns a channel that is closed when the watchdog trips, because the worker has stalled
// or has lost its lease. The Runtime cannot recover from this. Timing.ForcedExit (5 s) later the
// watchdog ends the process through [Config.Exit], and nothing can prevent that. Use the time to
// call [Runtime.Shutdown], and exit with ExitRestart.
func (r *Runtime) Verdict() <-chan struct{} { return r.watchdog.Verdict() }

// ErrNotClean is returned by [Runtime.Shutdown] when it left the lease to expire instead of
// releasing it. No work is lost, but peers may take over later than after a clean shutdown.
var ErrNotClean = errors.New("shutdown was not clean")
