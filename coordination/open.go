package coordination

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/dbos-inc/dbos-transact-golang/dbos"
	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/multitracer"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/coordination/internal/dispatch"
	"github.com/kesita/platform/coordination/internal/early"
	"github.com/kesita/platform/coordination/internal/runfence"
	"github.com/kesita/platform/coordination/internal/timers"
	"github.com/kesita/platform/coordination/internal/undocumented"
	"github.com/kesita/platform/coordination/internal/unguarded"
	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/coordination/lease"
	"github.com/kesita/platform/coordination/loop"
	"github.com/kesita/platform/coordination/monitor"
	"github.com/kesita/platform/coordination/pgerr"
	"github.com/kesita/platform/coordination/timing"
	"github.com/kesita/platform/coordination/workflow"
	"github.com/kesita/platform/internal/installation"
	"github.com/kesita/platform/internal/startup"
	"github.com/kesita/platform/internal/tracing"
)

// newRuntime returns a Runtime that has no mode yet, and has opened nothing.
func newRuntime(config Config, s settings) *Runtime {
	id := uuid.New()
	r := &Runtime{
		config:   config,
		settings: s,
		stats:    map[string][]func() *pgxpool.Stat{},
		identity: lease.Identity{ExecutorID: id, Timing: config.Timing, Password: config.Password, Acquired: workflow.Using},
	}
	r.log = event.New(config.Logger).With(id.String()).Observed(r.observe)
	r.Observe(config.Observer)
	r.identity.Refused = r.refused
	r.fence, r.handovers = runfence.New(r.terminate), r.newHandovers()
	r.fence.Aborted = r.requeueAborted
	r.loginWatch = newLoginWatch(r)
	r.runs = managedRuns{r}
	r.drain.claims, r.drain.empty = loop.New(loop.Every(timing.DrainPoll), r.returnClaims), make(chan struct{})
	r.watchdog = monitor.NewWatchdog(config.Timing, r.log, func() { config.Exit(ExitRestart) })
	r.health = monitor.NewHealth(r.log, config.Timing.LeaseCheck)
	return r
}

// open runs the steps of a start in order, and cleans up if one of them fails.
func (r *Runtime) open(ctx context.Context, steps ...func(context.Context) error) error {
	for _, step := range steps {
		if err := step(ctx); err != nil {
			noteStart(err)
			_ = r.closeUnlaunched(ctx) // the step's error is the one to report
			return err
		}
	}
	return nil
}

// openControl opens the pool for lease checks and recovery scans. Lease renewals have a connection
// of their own.
func (r *Runtime) openControl(ctx context.Context) error {
	config, err := r.identity.PoolConfig(r.config.DatabaseURL, r.PoolSize(controlConnections))
	if err != nil {
		return err
	}
	unfenced, err := r.identity.Unfenced(r.config.DatabaseURL)
	if err != nil {
		return err
	}
	r.loginWatch.own.Add(r.identity, unfenced)
	startup.Set(config.ConnConfig, "lock_timeout", fmt.Sprint(r.config.Timing.RowLock.Milliseconds()))
	r.database = config.ConnConfig.Copy()
	config.ConnConfig.Tracer = multitracer.New(undocumented.DriverTracer(config.ConnConfig.Tracer)) // as on the SDK's pool
	if r.control, err = pgxpool.NewWithConfig(context.WithoutCancel(ctx), config); err != nil {
		return fmt.Errorf("open control pool: %w", err)
	}
	r.reportPool(controlPool, r.control.Stat)
	r.journal = journal.Open(r.control, r.identity.ExecutorID)
	if !r.Replaying() {
		r.traces = tracing.Runs{
			Provider: r.config.TracerProvider, Journal: r.journal, Executor: r.identity.ExecutorID.String(), Probe: r.journal.ProbeQueue(),
			Timeout: r.config.Timing.LeaseCheck, Class: func(err error) string { return string(pgerr.Of(err)) },
		}
	}
	return nil
}

func (r *Runtime) checkDatabase(ctx context.Context) error {
	if err := r.checkSchema(ctx); err != nil {
		return err
	}
	if !r.adoptedDatabase {
		if err := unguarded.GuardOrReport(ctx, r.control, r.log); err != nil {
			return err
		}
	}
	if _, err := journal.InstallGuards(ctx, r.control); err != nil {
		return err
	}
	return lease.VerifyGuards(ctx, r.control)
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
	if err := r.checkCatalog(ctx); err != nil {
		return err
	}
	return r.checkDriver(ctx)
}

// checkDriver refuses a release of pgx with which Kesita could not stop a run.
func (r *Runtime) checkDriver(ctx context.Context) error {
	err := undocumented.CheckDriver(ctx, r.control)
	if errors.Is(err, undocumented.ErrUnknownDriver) {
		return fmt.Errorf("%w: %w", ErrConfiguration, err)
	}
	return err
}

// checkInstallation refuses the database of another installation. It only reads.
func (r *Runtime) checkInstallation(ctx context.Context) error {
	return installation.Check(ctx, r.control, r.settings.Installation)
}

// checkAdoption finds out whether the database was adopted. Its history then predates Kesita, so nothing is
// deleted unless a retention is set.
func (r *Runtime) checkAdoption(ctx context.Context) error {
	adoption, err := lease.ReadAdoption(ctx, r.control)
	if err != nil || adoption == nil {
		return err
	}
	r.adoptedDatabase, r.identity.AnyLogin = true, true
	r.config.Retention = cmp.Or(r.config.Retention, KeepForever)
	if r.identity.Template != nil { // its user may change
		r.addLogin(r.identity.Template)
	}
	r.checkLogin("")
	return nil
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
		Failed:  r.noteOutage, Check: r.checkRuns, Patient: r.patient, AwaySince: awaySince(),
	})
	if err != nil {
		return err
	}
	noteStart(nil)
	r.watchdog.Watch(partRenewal, event.RenewalStalled)
	r.lease.Start(context.WithoutCancel(ctx))
	r.watchdog.Start(context.WithoutCancel(ctx))
	return r.checkInstallation(ctx) // the database may have been handed over since the first check
}

// openJournal opens the SDK's pool, whose sessions carry the executor's ID, and what runs on it. trace
// gives the pool its tracer, which must pass the polls on to r.dispatch.
func (r *Runtime) openJournal(ctx context.Context, trace func(*pgx.ConnConfig)) error {
	config, err := r.identity.JournalConfig(r.config.DatabaseURL, r.journalConnections())
	if err != nil {
		return err
	}
	r.dispatch = dispatch.New(dispatch.Config{
		Interval: r.config.Timing.QueuePoll, Exempt: []string{journal.InternalQueue, r.journal.ProbeQueue()}, Next: &r.polls,
		Running: r.runs.Running, InRun: r.runs.inRun, Paused: r.loginWatch.refused,
	})
	trace(config.ConnConfig)
	if r.sdkPool, err = pgxpool.NewWithConfig(context.WithoutCancel(ctx), config); err != nil {
		return fmt.Errorf("open journal pool: %w", err)
	}
	r.reportPool(journalPool, r.sdkPool.Stat)
	r.host = workflow.NewHost(workflow.HostConfig{
		Store: r.store(&journal.Batching{Pool: r.sdkPool}), Timing: r.config.Timing, Log: r.log, CheckLease: r.checkLease, Trip: r.watchdog.Trip, Blame: r.blame,
		Panicked: r.returnPanicked,
		Misfit:   func(ctx context.Context, id, difference string) { r.parkMisfit(ctx, id, 0, difference) }, Succeeded: r.dispatch.Finished,
		Fence: r.fence, IsOutage: r.isOutage, Failed: r.journal.NoteFailure, Left: func() { r.dispatch.Freed(); r.timers.RunSoon() }, Limits: r.config.Limits,
		Traces: &r.traces, Patient: r.patient, RunsOn: r.runsOn,
	})
	r.timers = timers.New(timers.Config{Journal: r.journal, Host: r.host, Timing: r.config.Timing, Log: r.log, NoSchedules: r.settings.Earlier})
	return nil
}

// attachSDK connects package workflow and the replays to an SDK that has just been opened.
func (r *Runtime) attachSDK() (err error) {
	r.host.Attach(r.sdk)
	if r.sandbox, err = undocumented.NewSandbox(r.sdk); err != nil {
		return fmt.Errorf("%w: %w", ErrConfiguration, err)
	}
	return nil
}

// checkOverride fails if the SDK has taken its executor's ID or its version from elsewhere.
func (r *Runtime) checkOverride() error {
	if dbos.GetExecutorID(r.sdk) != r.identity.ExecutorID.String() || dbos.GetApplicationVersion(r.sdk) != r.config.Version {
		return errOverride
	}
	return nil
}

// fenceEarlyPools makes the new lease known to the pools that were opened before it.
func (r *Runtime) fenceEarlyPools(ctx context.Context) error {
	r.early.Begin(ctx, early.Holder{
		Identity: r.identity, Control: r.control, Database: r.database, RunOf: r.runs.fenceOf,
		Bound: func(config *pgxpool.Config) { r.addLogin(config); r.noteFencedPool() },
	})
	return nil
}
