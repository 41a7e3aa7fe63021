package coordination

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync/atomic"

	"github.com/dbos-inc/dbos-transact-golang/dbos"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/multitracer"

	"github.com/kesita/platform/coordination/internal/plain"
	"github.com/kesita/platform/coordination/internal/runfence"
	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/coordination/lease"
	"github.com/kesita/platform/coordination/monitor"
)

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
	s, err := config.validate()
	if err != nil {
		return nil, err
	}
	w := newOwnWorker(newRuntime(config, s))
	r := w.r
	if r.Replaying() {
		err = r.openForReplay(ctx)
	} else {
		err = r.open(ctx, w.readCommits, r.checkConnections, r.openControl, r.checkDatabase, r.acquire, w.openSDK, r.fenceEarlyPools)
	}
	if err != nil {
		return nil, err
	}
	return r, nil
}

// ownWorker is the mode of a Runtime from Open. The Runtime owns the SDK, and launches and stops it.
type ownWorker struct {
	r *Runtime
	// waits reports the SDK's own waits, which a workflow may call.
	waits *plain.WaitTracer
	// awaitsSDK is set while a shutdown waits for the SDK and its workflows.
	awaitsSDK atomic.Bool
}

func newOwnWorker(r *Runtime) *ownWorker {
	w := &ownWorker{r: r, waits: plain.NewWaitTracer(r.config.Timing, r.log, r.fence, r.noteWaits)}
	r.mode, r.progress = w, w.waits.Progress()
	r.identity.BusinessTracer = runfence.Tracer{RunOf: r.runs.fenceOf, Writes: r.fence}
	return w
}

func (w *ownWorker) sdkConfig() dbos.Config {
	c := w.r.config
	return dbos.Config{AppName: c.Application, ApplicationVersion: c.Version, DatabaseSchema: journal.Schema, EnablePatching: needsPatchingEnabled()}
}

// needsPatchingEnabled reports whether dbos.Patch fails without dbos.Config.EnablePatching in the linked
// SDK. From DBOS 1.8 on it does not, and the SDK warns that the field is deprecated.
func needsPatchingEnabled() bool {
	const firstWithout = 125 // the catalog of DBOS 1.8
	return journal.Catalog() < firstWithout
}

func (w *ownWorker) queues() []string { return slices.Collect(maps.Keys(w.r.config.concurrency())) }

// readCommits finds out which synchronous_commit the worker's sessions need.
func (w *ownWorker) readCommits(ctx context.Context) error {
	r := w.r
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

// openSDK opens the SDK. Its root context is detached from the caller's, because cancelling it would
// permanently cancel every running workflow.
func (w *ownWorker) openSDK(ctx context.Context) error {
	r := w.r
	err := r.openJournal(ctx, func(config *pgx.ConnConfig) {
		lease.AddTracer(config, multitracer.New(w.waits, r.dispatch, runfence.Tracer{RunOf: r.runs.fenceOf}))
	})
	if err != nil {
		return err
	}
	c := w.sdkConfig()
	c.ExecutorID, c.SystemDBPool, c.SkipMigrations, c.Logger = r.identity.ExecutorID.String(), r.sdkPool, true, r.sdkLogger()
	c.SystemDBStartupTimeout = r.config.Timing.ConnectAny() + r.config.Timing.Statement
	if r.sdk, err = dbos.NewContext(context.WithoutCancel(ctx), c); err == nil {
		err = w.waits.Attach(r.sdk)
	}
	if err != nil {
		return fmt.Errorf("%w: %w", errSDK, err)
	}
	if err := r.checkOverride(); err != nil {
		return err
	}
	return r.attachSDK()
}

func (w *ownWorker) launch(ctx context.Context) error {
	r := w.r
	queues, err := r.declare(ctx)
	if err != nil {
		return err
	}
	dbos.ListenQueues(r.sdk, queues...)
	if err := dbos.Launch(r.sdk); err != nil {
		return fmt.Errorf("%w: launch: %w", errSDK, err)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.begin(ctx, queues, monitor.Config{}, duringDrain{w.waits})
	return nil
}

func (w *ownWorker) shutdown(ctx context.Context) error {
	r := w.r
	if !r.launched {
		return r.closeUnlaunched(ctx)
	}
	budget := r.drainWithin(ctx)
	whole, cancel := context.WithTimeout(context.WithoutCancel(ctx), budget)
	defer cancel()
	// Keep part of the budget for releasing the lease. The cause is set so that this timeout is not
	// mistaken for a database outage.
	ctx, cancelWork := context.WithTimeoutCause(ctx, budget-r.config.Timing.LeaseCheck, errOverBudget)
	defer cancelWork()
	r.noteStop(ctx)
	stopped := make(chan error, 1)
	go func() { stopped <- w.stopWork() }()
	var err error
	select {
	case err = <-stopped:
	case <-ctx.Done():
		err = fmt.Errorf("work did not stop: %w", context.Cause(ctx))
	}
	if err != nil && w.awaitsSDK.Load() && r.endIdleRuns(whole) {
		err = nil
	}
	return r.endLease(whole, err)
}

// stopWork stops everything that writes. The SDK applies its timeout to each of its stages
// separately, so the caller must bound the total.
func (w *ownWorker) stopWork() error {
	r := w.r
	r.lease.Stop() // a shutdown that hangs must not keep the lease alive, and its budget is shorter than a lease
	r.stopServices()
	w.awaitsSDK.Store(true)
	if err := dbos.Shutdown(r.sdk, r.config.Timing.Shutdown); err != nil {
		return fmt.Errorf("stop sdk: %w", err)
	}
	w.awaitsSDK.Store(false)
	r.sdkPool.Close()
	for _, pool := range r.pools {
		pool.Close()
	}
	return nil
}

func (w *ownWorker) closeUnlaunchedSDK() error {
	return dbos.Shutdown(w.r.sdk, w.r.config.Timing.LeaseCheck)
}
