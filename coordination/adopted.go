package coordination

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/dbos-inc/dbos-transact-golang/dbos"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/multitracer"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/coordination/internal/dispatch"
	"github.com/kesita/platform/coordination/internal/early"
	"github.com/kesita/platform/coordination/internal/goroutine"
	"github.com/kesita/platform/coordination/internal/plain"
	"github.com/kesita/platform/coordination/internal/replay"
	"github.com/kesita/platform/coordination/internal/runfence"
	"github.com/kesita/platform/coordination/internal/undocumented"
	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/coordination/lease"
	"github.com/kesita/platform/coordination/loop"
	"github.com/kesita/platform/coordination/monitor"
	"github.com/kesita/platform/internal/dburl"
	"github.com/kesita/platform/internal/installation"
	"github.com/kesita/platform/internal/variables"
)

// NewContext replaces dbos.NewContext. It returns the SDK's own context, backed by a [Runtime] that
// holds a lease. Register workflows, and call dbos.Launch and dbos.Shutdown, as before. Open the
// application's pools with [NewEarlyPool] or [NewPool], so that the fence covers their writes too.
//
// NewContext creates no tables, so prepare the database first, with "kesita adopt" or a migration.
// In tests and on a developer's machine, the option migrate.ForDevelopment does that. NewContext
// makes a single attempt to start. After an error, [Diagnose] says whether another may succeed.
//
// It differs from the SDK's function in these ways:
//
//   - Each process is a new executor, so config.ExecutorID is ignored, and the variable DBOS__VMID
//     is refused.
//   - Work moves only between processes with the same ApplicationVersion. The SDK's default is a
//     hash of the binary, which changes with each build, so set it or add [WithMoveWorkflows].
//   - A workflow whose history does not fit the code is parked, until code that fits is deployed.
//   - With the variable KESITA_REPLAY, dbos.Launch runs the replay check and ends the process.
//   - The process exits with status 75 when its lease has been revoked, or when it has stalled although
//     its database could serve it. Run it under a supervisor that restarts it. While the database is
//     away, the process waits.
//   - A workflow is quarantined when it has lost all four of its attempts to crashes.
//   - When ctx ends, the process drains as in [Drain], and only then does the SDK's context end. The
//     workflows are not cancelled: another process continues them. The lease lasts until
//     dbos.Shutdown has returned, so call that in any case.
//   - If SystemDBPool is set, Kesita opens pools of its own that connect in the same way: with its
//     TLS settings, dialer, hooks, tracer and credentials. The SDK uses SystemDBPool itself, and
//     writes through it are fenced, only if it comes from [NewEarlyPool].
//   - SQLite, Conductor, AutoUpgrade and a DatabaseSchema other than "dbos" are refused, with an
//     error that matches [ErrConfiguration]. So is a release of the SDK that was not reviewed; see
//     [WithUnreviewedSDK]. If a workflow has dbos.WithAutoUpgrade(true), dbos.Launch panics.
//
// To use package workflow as well, register its workflows with the result of [RuntimeOf]. That is
// not possible if config has a Serializer. If such a registration was refused, dbos.Launch panics,
// whereas [Runtime.Launch] returns the error.
func NewContext(ctx context.Context, config dbos.Config, options ...Option) (dbos.Context, error) {
	logger, invalid := platformLogger()
	a, err := newAdoptedApp(config, options, logger)
	if err = errors.Join(invalid, err); err == nil {
		err = a.open(ctx)
	}
	logStart(ctx, logger, err)
	if err != nil {
		return nil, err
	}
	return a.r.sdk, nil
}

// adoptedApp is the mode of a Runtime from NewContext. The application holds the SDK's context and
// calls dbos.Launch and dbos.Shutdown itself, so the Runtime starts and stops inside those calls; see act.
type adoptedApp struct {
	r *Runtime
	// config is the configuration that the application passed to NewContext.
	config dbos.Config
	runs   *plain.Runs
	waits  *plain.Waits
	served *plain.Queues
	// shared is the application's SystemDBPool if that is an early pool, which the SDK then uses.
	shared *early.Pool
	// followed is set when NewContext has succeeded. From then on, a launch or shutdown of the SDK
	// comes from the application.
	followed atomic.Bool
	// launched is closed when the queue runner may begin. stopped is closed when the Runtime's
	// background services have ended.
	launched, stopped chan struct{}
	// unfollow stops watching the context that was passed to NewContext. interrupt ends the SDK's root
	// context.
	unfollow  func() bool
	interrupt context.CancelCauseFunc

	stopping, closing sync.Once
	leftBehind        atomic.Bool

	// notClean is the reason why the shutdown did not release the lease. The Runtime's mu guards it.
	notClean error
}

// newAdoptedApp validates the configuration. logger replaces the application's for Kesita's records, unless it is nil.
func newAdoptedApp(config dbos.Config, options []Option, logger *slog.Logger) (*adoptedApp, error) {
	own, err := configOf(config, options)
	if err != nil {
		return nil, err
	}
	s, err := own.validateForSDK()
	if err != nil {
		return nil, err
	}
	own.Logger = cmp.Or(logger, own.Logger)
	config.Logger = cmp.Or(config.Logger, own.Logger)
	r := newRuntime(own, s)
	a := &adoptedApp{r: r, config: config, launched: make(chan struct{}), stopped: make(chan struct{})}
	a.runs = plain.NewRuns(plain.Config{
		Timing: r.config.Timing, Log: r.log, Fence: r.fence, CheckLease: r.checkLease, Trip: r.watchdog.Trip, Verdict: r.watchdog.Verdict(), Claim: a.claim,
		Traces: &r.traces, Unserved: r.watchdog.ExcusedWithin, WasRefused: r.loginWatch.noteIfRefused,
		// The journal is opened later.
		WasPutBack: func(ctx context.Context, id string, step int) (bool, error) {
			return r.journal.WasPutBack(ctx, id, step)
		},
		StepAfter: func(ctx context.Context, id string, step int) (int, string, error) {
			return r.journal.StepAfter(ctx, id, step)
		},
		MayEndEarly: func(ctx context.Context, id string, step int) (bool, error) {
			if r.settings.Replay.AcceptDoubts.Has(variables.EarlyEnd) {
				return true, nil
			}
			return r.journal.MayEndEarly(ctx, id, step)
		},
		Awaited:    func(ctx context.Context, id string) (bool, bool, error) { return r.journal.Awaited(ctx, id) },
		Unfinished: func(ctx context.Context, ids []string) ([]string, error) { return r.journal.Unfinished(ctx, ids) },
	})
	a.waits = plain.NewWaits(r.config.Timing, r.log, r.noteWaits)
	r.mode, r.runs, r.progress = a, plainRuns{managedRuns{r}, a.runs}, plain.NewProgress(a.runs, a.waits)
	r.identity.BusinessTracer = multitracer.New(runfence.Tracer{RunOf: r.runs.fenceOf, Writes: r.fence}, plain.Business{Runs: a.runs, IsOutage: r.isOutage})
	r.patient, r.identity.PatientJournal = true, true
	r.watchdog.BePatient()
	r.identity.AnyTransport = true // the application's URL stays valid
	return a, nil
}

func (a *adoptedApp) sdkConfig() dbos.Config { return a.config }

func (a *adoptedApp) queues() []string { return dbos.ListenedQueues(a.r.sdk) }

func (a *adoptedApp) open(ctx context.Context) error {
	r := a.r
	if r.Replaying() {
		return explainUnprepared(r.openForReplay(r.carriedBy(ctx), a.takeSystemPool, a.findRoute), r.config.Application)
	}
	if err := r.open(ctx, a.takeSystemPool, a.prepare); err != nil {
		return err
	}
	starting, cancel := context.WithTimeout(ctx, cmp.Or(max(a.config.SystemDBStartupTimeout, 0), r.config.Timing.StartupLimit()))
	defer cancel()
	// Open the SDK before acquiring the lease, because the SDK decides the version. It writes
	// nothing yet.
	err := r.open(r.carriedBy(starting), a.findRoute, r.checkConnections, r.openControl, r.checkDatabase, a.openSDK, r.acquire, r.noteNoPool, r.fenceEarlyPools)
	if err != nil {
		return explainUnprepared(err, r.config.Application)
	}
	a.follow(ctx)
	return nil
}

// takeSystemPool makes the worker connect as the application's SystemDBPool does, if there is one.
func (a *adoptedApp) takeSystemPool(context.Context) error {
	pool := a.config.SystemDBPool
	if pool == nil {
		return nil
	}
	if a.shared = early.Of(pool); a.shared == nil {
		a.r.identity.Template = pool.Config()
		dburl.FollowAuthorities(a.r.identity.Template.ConnConfig)
		return nil
	}
	if a.r.identity.Template = a.shared.Config(); a.r.Replaying() { // the SDK gets a pool of its own
		a.shared = nil
		return nil
	}
	a.r.reportPool(journalPool, pool.Stat)
	return a.r.early.Claim(a.shared)
}

// prepare runs Config.Prepare.
func (a *adoptedApp) prepare(ctx context.Context) error {
	r := a.r
	if r.config.Prepare == nil {
		return nil
	}
	database, err := r.identity.Parse(r.config.DatabaseURL)
	if err != nil {
		return err
	}
	if password := r.config.Password; password != nil {
		if database.ConnConfig.Password, err = password(ctx); err != nil {
			return fmt.Errorf("sign in: %w", err)
		}
	}
	if err := r.config.Prepare(ctx, database, r.config.Application); err != nil {
		return explainUnprepared(fmt.Errorf("prepare the database: %w", err), r.config.Application)
	}
	return nil
}

// explainUnprepared adds what to do, if err says that the database is not ready for this application.
func explainUnprepared(err error, application string) error {
	const noDatabase = "3D000"
	if err == nil {
		return nil
	}
	if other, found := errors.AsType[*installation.OtherError](err); found {
		return fmt.Errorf("%w; %s", err, other.Hint())
	}
	if errors.Is(err, lease.ErrOtherApplication) {
		return fmt.Errorf("%w; only one application of a database can use Kesita: give this one a database of its own, or keep it on dbos.NewContext. "+
			"Tests that do not run at the same time can share a database with the option migrate.ForDevelopment", err)
	}
	if pg, found := errors.AsType[*pgconn.PgError](err); found && pg.Code == noDatabase || Diagnose(err).ExitCode == ExitSchema {
		return fmt.Errorf("%w; if the database was not prepared for this release, run: kesita adopt --application %s", err, application)
	}
	return err
}

// findRoute finds out whether the database is behind a pooler.
func (a *adoptedApp) findRoute(ctx context.Context) error {
	r := a.r
	config, err := r.identity.Unfenced(r.config.DatabaseURL)
	if err == nil {
		r.identity, err = r.identity.Route(ctx, config)
	}
	return err
}

// traceJournal gives the SDK's pools the tracer in which Kesita follows plain workflows.
func (a *adoptedApp) traceJournal(config *pgx.ConnConfig) {
	r := a.r
	a.served = plain.NewQueues(r.config.Timing, r.journal.ProbeQueue(), func() dbos.Context { return r.sdk })
	tracer := plain.Journal{
		Runs: a.runs, Queues: a.served, Progress: r.progress, Launched: a.launched, NoSchedules: r.settings.Earlier, Failed: r.excuseOutage,
		Opener:  goroutine.ID(),
		Next:    dispatch.ByQueue{Dispatcher: r.dispatch, Interval: a.served.Interval},
		Backlog: plain.Backlog{Long: r.config.Timing.QueuePoll, Advanced: func(at time.Time) { r.watchdog.Progress(partProbe, at) }},
	}
	lease.AddTracer(config, tracer)
	r.early.TraceSDK(tracer)
}

// openSDK opens the SDK with the application's configuration, and adopts the application version
// that the SDK chose.
func (a *adoptedApp) openSDK(ctx context.Context) (err error) {
	r, c := a.r, a.config
	if err := r.openJournal(ctx, a.traceJournal); err != nil {
		return err
	}
	if a.shared == nil {
		if c.SystemDBPool != nil {
			c.Logger.Warn("Kesita opens its own pools in place of SystemDBPool. Writes through that pool are not fenced: open it with coordination.NewEarlyPool")
			if c.SystemDBPool.Config().ConnConfig.OnNotification != nil {
				c.Logger.Warn("OnNotification of SystemDBPool is called only for that pool's connections, and not for Kesita's own")
			}
		}
		c.SystemDBPool = r.sdkPool
	}
	c.SkipMigrations, c.ExecutorID = true, r.identity.ExecutorID.String()
	c.Logger = slog.New(following{c.Logger.Handler(), r, &a.followed, a.act})
	ctx, a.interrupt = context.WithCancelCause(context.WithoutCancel(ctx))
	if r.sdk, err = dbos.NewContext(ctx, c); err != nil {
		return fmt.Errorf("%w: %w", errSDK, err)
	}
	if err := a.runs.Attach(r.sdk); err != nil {
		return fmt.Errorf("%w: %w", ErrConfiguration, err)
	}
	r.config.Version = dbos.GetApplicationVersion(r.sdk)
	if err := journal.CheckText("application version", r.config.Version); err != nil {
		return fmt.Errorf("%w: %w", ErrConfiguration, err)
	}
	if err := r.checkOverride(); err != nil {
		return err
	}
	return r.attachSDK()
}

// claim implements plain.Config.Claim.
func (a *adoptedApp) claim(ctx context.Context, workflowID string) (putBack func(difference string)) {
	claims, _ := a.r.journal.OwnClaims(ctx) // after an error, recovery.Claims finds the claim later
	for _, claim := range claims {
		if claim.WorkflowID != workflowID {
			continue
		}
		return func(difference string) {
			if difference != "" {
				a.r.parkMisfit(ctx, workflowID, claim.Number, difference)
				return
			}
			_, _ = a.r.journal.ReturnClaim(ctx, claim, journal.Return{Refund: true})
		}
	}
	return nil
}

// act does the Runtime's share of the SDK call that record belongs to. The SDK's log messages are
// the only sign that it is being launched or shut down. dbos.Shutdown may be called again after a
// timeout, but only the first call decides whether the lease is released.
func (a *adoptedApp) act(record slog.Record) {
	if undocumented.PrecedesAutoUpgrade(record) {
		if err := refuseAutoUpgrade(a.r.sdk); err != nil {
			panic(err) // as for any other invalid registration
		}
	}
	switch moment, workflowID := undocumented.MomentOf(record); moment {
	case undocumented.Launching:
		a.begin()
	case undocumented.Stopping:
		a.stopping.Do(a.stop)
	case undocumented.LeftBehind:
		a.leftBehind.Store(true)
	case undocumented.Closing:
		a.closing.Do(a.close)
	case undocumented.Yielding:
		a.runs.Yielded(workflowID)
	case undocumented.Interrupted:
		a.runs.Returned(workflowID)
	case undocumented.NoMoment:
	}
}

func (a *adoptedApp) launch(context.Context) error { return dbos.Launch(a.r.sdk) }

// begin starts the Runtime inside dbos.Launch. It has no way to return an error, so it retries
// until it succeeds, the SDK is shut down, or the watchdog ends the process.
func (a *adoptedApp) begin() {
	r := a.r
	if err := errors.Join(r.checkRegistration(), a.watchWorkflows()); err != nil {
		panic(err) // the SDK also panics after an invalid registration
	}
	r.mu.Lock()
	if !r.stops {
		r.watchdog.Watch(partProbe, event.ProbeStalled)
	}
	r.mu.Unlock()
	for {
		_, err := r.declare(r.sdk)
		if err == nil {
			err = a.declareWorkflows(r.sdk)
		}
		if err == nil {
			break
		}
		r.log.Warn(r.sdk, event.Startup, event.DatabaseDown, event.Fault(err))
		select {
		case <-r.sdk.Done():
			return
		case <-time.After(r.config.Timing.StartupFirst):
		}
	}
	_ = a.served.RunOnce(r.sdk) // only for the log line below; the loop retries
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.stops {
		return
	}
	close(a.launched)
	a.warnOfUnsetVersion(r.sdk)
	services := []loop.Service{a.served, duringDrain{a.waits}, loop.New(loop.Every(r.config.Timing.QueuePoll), a.excuseFullPool)}
	watch := monitor.Config{Served: a.served.Served, InPlainStep: plainRuns{managedRuns{r}, a.runs}.inStep}
	r.begin(r.sdk, append(a.served.Served(), r.journal.ProbeQueue()), watch, services...)
}

// watchWorkflows makes each plain workflow that comes from a queue stop at a history that it does not fit.
func (a *adoptedApp) watchWorkflows() error {
	for _, w := range a.r.sdkWorkflows() {
		if err := undocumented.WrapEntry(a.r.sdk, w, a.watch); err != nil {
			return err
		}
	}
	return nil
}

// watch is plain.Runs.Watch, except for the replays of a worker that moves work.
func (a *adoptedApp) watch(entry undocumented.Entry) undocumented.Entry {
	watched := a.runs.Watch(entry)
	return func(ctx dbos.Context, input any, serialization string) (any, error) {
		if replay.From(ctx) != nil {
			return entry(ctx, input, serialization)
		}
		return watched(ctx, input, serialization)
	}
}

// declareWorkflows records the names of the plain workflows in the database, and the limits of
// recoveries that the application has set for them.
func (a *adoptedApp) declareWorkflows(ctx context.Context) error {
	r := a.r
	registered, limits := r.sdkWorkflows(), map[string]int{}
	for name, w := range registered {
		if undocumented.HasRecoveryLimit(w) {
			limits[name] = w.MaxRetries
		}
	}
	if err := r.journal.NoteSDKWorkflows(ctx, slices.Sorted(maps.Keys(registered))); err != nil {
		return err
	}
	if err := r.journal.NoteSDKProcess(ctx, a.queues()); err != nil {
		return err
	}
	return r.journal.NoteRecoveryLimits(ctx, limits)
}

// warnOfUnsetVersion warns if each build of the application gets a version of its own, and nothing moves
// the work of the previous one.
func (a *adoptedApp) warnOfUnsetVersion(ctx context.Context) {
	r := a.r
	if a.config.ApplicationVersion == "" && !slices.Contains(r.config.Environ, "DBOS__APPVERSION="+r.config.Version) &&
		r.config.Version != undocumented.PatchingVersion && !r.settings.Replay.WorkersMove && !r.settings.Earlier {
		r.log.Warn(ctx, event.Startup, event.VersionUnset, slog.String("application_version", r.config.Version),
			slog.String("advice", "each build gets a new version, so a deploy strands the unfinished workflows; "+
				"set ApplicationVersion, or add coordination.WithMoveWorkflows()"))
	}
}

// excuseFullPool keeps the watchdog from ending the process because the probe and the polls get no connection from
// a pool that the application shares, as SystemDBPool or in workflow.RunTransaction. Its statements may take any time,
// and may use every connection.
func (a *adoptedApp) excuseFullPool(context.Context) {
	pool := a.r.sdkPool
	if a.shared != nil {
		pool = a.config.SystemDBPool
	} else if !a.r.host.InTransaction() {
		return
	}
	if stat := pool.Stat(); stat.AcquiredConns() >= stat.MaxConns() {
		a.r.watchdog.Progress(partProbe, time.Now())
		a.r.watchdog.Excuse()
	}
}

// follow makes the Runtime react to dbos.Launch and dbos.Shutdown. When ctx ends, the worker drains.
// Then the SDK's context ends too, and the remaining workflows stop without being cancelled. The lease
// stays valid until the application calls dbos.Shutdown, because it may still be serving requests.
func (a *adoptedApp) follow(ctx context.Context) {
	a.r.mu.Lock()
	defer a.r.mu.Unlock()
	a.followed.Store(true)
	a.unfollow = context.AfterFunc(ctx, func() {
		_ = a.r.Drain(context.WithoutCancel(ctx)) // it logs the steps that are still running
		a.stopping.Do(a.stop)
		a.interrupt(undocumented.ErrStopping)
	})
}

// stop runs at the beginning of dbos.Shutdown, or when the application's context ends. It must not
// block, because the SDK has not yet cancelled its work. The lease is still renewed. The SDK limits
// each stage of its shutdown, so close is certain to follow it.
func (a *adoptedApp) stop() {
	r := a.r
	r.mu.Lock()
	defer r.mu.Unlock()
	r.stops = true
	a.unfollow()
	r.noteStop(context.Background())
	go func() {
		defer close(a.stopped)
		r.stopServices()
	}()
}

// close runs at the end of dbos.Shutdown. Like Runtime.Shutdown, it releases the lease only if no
// step is running.
func (a *adoptedApp) close() {
	r := a.r
	ctx, cancel := context.WithTimeout(context.Background(), r.config.Timing.Connect+r.config.Timing.LeaseCheck)
	defer cancel()
	var err error
	select {
	case <-a.stopped:
	case <-time.After(r.config.Timing.Connect):
		err = errOverBudget
	}
	if err == nil && a.leftBehind.Load() && !r.endIdleRuns(ctx) {
		err = errOverBudget
	}
	err = r.endLease(ctx, err)
	r.mu.Lock()
	defer r.mu.Unlock()
	a.notClean = err
}

func (a *adoptedApp) shutdown(ctx context.Context) error {
	budget := a.r.drainWithin(ctx)
	ctx, cancel := context.WithTimeoutCause(ctx, budget, errOverBudget)
	defer cancel()
	done := make(chan error, 1)
	go func() { done <- dbos.Shutdown(a.r.sdk, budget/2) }()
	select {
	case <-ctx.Done():
		return fmt.Errorf("%w: work did not stop: %w", ErrNotClean, context.Cause(ctx))
	case err := <-done:
		a.r.mu.Lock()
		defer a.r.mu.Unlock()
		return errors.Join(a.notClean, err)
	}
}

func (a *adoptedApp) closeUnlaunchedSDK() error {
	if a.shared != nil {
		a.interrupt(nil) // dbos.Shutdown would close the application's pool
		return nil
	}
	return dbos.Shutdown(a.r.sdk, a.r.config.Timing.LeaseCheck)
}
