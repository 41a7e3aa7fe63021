package coordination

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/dbos-inc/dbos-transact-golang/dbos"
	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/coordination/internal/dispatch"
	"github.com/kesita/platform/coordination/internal/early"
	"github.com/kesita/platform/coordination/internal/outages"
	"github.com/kesita/platform/coordination/internal/plain"
	"github.com/kesita/platform/coordination/internal/runfence"
	"github.com/kesita/platform/coordination/internal/signin"
	"github.com/kesita/platform/coordination/internal/timers"
	"github.com/kesita/platform/coordination/internal/undocumented"
	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/coordination/lease"
	"github.com/kesita/platform/coordination/loop"
	"github.com/kesita/platform/coordination/monitor"
	"github.com/kesita/platform/coordination/recovery"
	"github.com/kesita/platform/coordination/workflow"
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
	settings settings
	mode     mode
	runs     runs
	identity lease.Identity
	log      *event.Log
	database *pgx.ConnConfig
	control  *pgxpool.Pool
	watchdog *monitor.Watchdog
	lease    *lease.Lease
	journal  *journal.Journal
	polls    journal.PollTracer
	dispatch *dispatch.Dispatcher
	// progress follows the SDK's own steps and waits.
	progress *plain.Progress
	timers   *timers.Timers
	sdk      dbos.Context
	sdkPool  *pgxpool.Pool // closed here, because the SDK leaves it open since DBOS 1.9
	host     *workflow.Host
	pools    []*lease.Pool
	// peers lasts as long as the lease, because a stopping worker would otherwise seem frozen.
	peers           loop.Group
	adoptedDatabase bool
	probe           *monitor.Probe
	health          *monitor.Health
	observer        atomic.Pointer[event.Observer]
	traces          tracing.Runs
	// patient is set under NewContext, where an outage does not end the process. mayRun is set when the launch begins.
	patient bool
	mayRun  atomic.Bool
	// openCalls counts the calls to other systems that a peer could not safely repeat.
	openCalls atomic.Int64
	// fence ends single runs, and handovers is the loop that does so for peers.
	fence     *runfence.Fence
	handovers *loop.Loop
	drain     drain
	// logins are those of the application's pools, and early is this lease as early pools see it.
	logins lease.Logins
	early  early.Lease
	// loginWatch notices when those logins or Kesita's own are refused.
	loginWatch *loginWatch
	outages    outages.Signs
	// sandbox is where replays run.
	sandbox *undocumented.Sandbox

	// statsMu guards stats, which has the pools that Usage reports, by their purpose.
	statsMu sync.Mutex
	stats   map[string][]func() *pgxpool.Stat

	// mu keeps the launch, the drain and the stop apart, because they may come from different goroutines.
	// The fields below are written under it. services and launched do not change after the launch.
	mu       sync.Mutex
	services loop.Group
	// stops is set when the application has told the SDK to stop.
	launched, stops bool
}

// mode is a way of running: ownWorker for Open, adoptedApp for NewContext, and replayCheck in place
// of either.
type mode interface {
	// launch and shutdown implement the Runtime's methods of these names.
	launch(ctx context.Context) error
	shutdown(ctx context.Context) error
	// closeUnlaunchedSDK closes an SDK that was never launched.
	closeUnlaunchedSDK() error
	// sdkConfig returns the SDK's configuration, without Kesita's pool and executor's ID.
	sdkConfig() dbos.Config
	// queues returns the queues that the process is configured to serve.
	queues() []string
}

// runs answers for the workflows that are running in this process. In an adopted application, these
// include the plain DBOS workflows.
type runs interface {
	recovery.Host
	monitor.Host
	// inRun reports whether ctx belongs to a run, or to a batch that serves runs.
	inRun(ctx context.Context) bool
	// fenceOf returns the run that ctx belongs to, or nil.
	fenceOf(ctx context.Context) *runfence.Run
	// surrender tells a workflow's run that another may continue it.
	surrender(workflowID string)
	// noteFault keeps the failure of a call that Kesita delayed or cancelled from becoming a step's result.
	noteFault(ctx context.Context, err error)
	// noteRefusal is called when a request was refused because its run has been ended.
	noteRefusal(ctx context.Context)
}

// drain is the state of a worker that stops.
type drain struct {
	// claims is the loop that hands the workflows back. It offers a value to empty whenever it finds
	// nothing to wait for.
	claims *loop.Loop
	empty  chan struct{}
	// unrun has the time since which each claim has had no run in this process.
	unrun map[string]time.Time
	// begun is set when the worker has stopped claiming.
	begun atomic.Bool
	// began is when the stop was requested. It is written inside noted.
	began                     time.Time
	noted, starting, reported sync.Once
}

type runtimeKey struct{}

// RuntimeOf returns the Runtime behind a context from [NewContext], or behind the context of one of
// its workflows or steps. It returns nil for any other context.
func RuntimeOf(ctx context.Context) *Runtime {
	if ctx == nil {
		return nil
	}
	r, _ := ctx.Value(runtimeKey{}).(*Runtime)
	return r
}

// carriedBy returns a context in which RuntimeOf and early pools find the Runtime.
func (r *Runtime) carriedBy(ctx context.Context) context.Context {
	return r.early.CarriedBy(context.WithValue(ctx, runtimeKey{}, r))
}

// Launch starts the worker. From then on it claims workflows from its queues, takes over the work
// of lost workers, and checks its own progress. Register all workflows and schedules first. Launch
// returns once the worker is running, and cancelling ctx afterwards does not stop it.
//
// If a registration was refused, the error matches [ErrConfiguration]. After any error, call
// [Runtime.Shutdown] to release the lease; [Diagnose] says whether a new Runtime may succeed. For a
// Runtime from [NewContext], Launch calls dbos.Launch.
//
// With the variable KESITA_REPLAY, Launch runs the replay check instead, and ends the process through
// [Config.Exit]; see [Runtime.Replaying].
func (r *Runtime) Launch(ctx context.Context) error {
	if err := r.checkRegistration(); err != nil {
		return err
	}
	return r.mode.launch(ctx)
}

// checkRegistration returns an error if a call of workflow.Register was refused, or cannot work
// with the application's configuration.
func (r *Runtime) checkRegistration() error {
	if err := r.host.Check(); err != nil {
		return fmt.Errorf("%w: %w", ErrConfiguration, err)
	}
	if r.mode.sdkConfig().Serializer != nil && len(r.host.Names()) > 0 {
		return fmt.Errorf("%w: workflow.Register cannot be used with a custom Serializer: its workflows are stored as JSON", ErrConfiguration)
	}
	return refuseAutoUpgrade(r.sdk)
}

// Shutdown stops the worker, closes its pools and releases its lease. Call it once for each
// Runtime, even one that was never launched or whose launch failed. It first lets the running steps
// finish; see [Runtime.Drain]. Those that outlast the drain have their contexts cancelled. All
// unfinished workflows return to their queues, and another worker continues them.
//
// Shutdown takes at most Timing.Shutdown (25 s), plus the part of [Config.DrainTime] that exceeds its
// default. It stops waiting for running work when ctx ends, and shortens the drain to meet a deadline
// of ctx. Do not pass a context that a signal has already cancelled.
//
// The lease is released only if nothing is left but workflows that are outside any step, and the
// watchdog has not tripped.
// Otherwise, or if the release fails, the lease is left to expire and the error matches
// [ErrNotClean]. A step may then still be running, so exit the process. Its workflow loses no attempt.
//
// For a Runtime from [NewContext], [Drain] followed by dbos.Shutdown does the same.
func (r *Runtime) Shutdown(ctx context.Context) error { return r.mode.shutdown(ctx) }

// Verdict returns a channel that is closed when the watchdog trips, because the worker has stalled
// or has lost its lease. The Runtime cannot recover from this. Timing.ForcedExit (5 s) later the
// watchdog ends the process through [Config.Exit], and nothing can prevent that. Use the time to
// call [Runtime.Shutdown], and exit with ExitRestart.
func (r *Runtime) Verdict() <-chan struct{} { return r.watchdog.Verdict() }

// ExecutorID returns the ID that identifies this executor in the database and in its log records.
func (r *Runtime) ExecutorID() uuid.UUID { return r.identity.ExecutorID }

// Host implements [workflow.Registrar], so that the Runtime can be passed to [workflow.Register].
func (r *Runtime) Host() *workflow.Host { return r.host }

// Log returns the Runtime's log, which adds the executor's ID to each record.
func (r *Runtime) Log() *event.Log { return r.log }

// Replaying reports whether this process only runs the replay check, because KESITA_REPLAY is set. The check
// runs the application's code up to the launch. Use Replaying to skip what must not happen then, such as
// consuming messages from a broker.
func (r *Runtime) Replaying() bool { return r.settings.Replay.Mode != "" }

func (r *Runtime) watchdogTripped() bool {
	select {
	case <-r.watchdog.Verdict():
		return true
	default:
		return false
	}
}

// isStopping reports whether the SDK's root context has ended.
func (r *Runtime) isStopping() bool { return r.sdk != nil && r.sdk.Err() != nil }

// checkLease, isOutage and blame read r.lease only when they are called, so they can be passed to
// components that are created before the lease is acquired.
func (r *Runtime) checkLease(ctx context.Context) (time.Duration, error) {
	if r.loginWatch.refused() {
		return 0, errLoginRefused
	}
	return r.lease.CheckShared(ctx)
}

func (r *Runtime) isOutage(ctx context.Context, err error) bool {
	if signin.Refused(err) { // the source of a password may have refused it, which no connection sees
		if r.runs.inRun(ctx) || undocumented.InStep() {
			r.loginWatch.needed.Store(refusedUser(err), true)
		}
		r.loginWatch.suspect()
	}
	return r.lease.IsOutage(ctx, err)
}

func (r *Runtime) blame(workflowID string) { r.lease.Blame(workflowID) }

// noteWaits implements plain.NoteWaits. The journal is opened after plain.Waits is created.
func (r *Runtime) noteWaits(ctx context.Context, waiting map[string]int, ended []string) error {
	return r.journal.NoteWaits(ctx, waiting, ended)
}

// store returns the journal that this executor's workflows reach through pool.
func (r *Runtime) store(pool journal.Pool) journal.Store {
	return journal.Database{Pool: pool, Application: r.config.Application, Version: r.config.Version, Executor: r.identity.ExecutorID.String()}
}
