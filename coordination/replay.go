package coordination

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"log/slog"
	"os"
	"runtime"
	"slices"
	"time"

	"github.com/dbos-inc/dbos-transact-golang/dbos"
	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/multitracer"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/kesita/platform/coordination/internal/replay"
	"github.com/kesita/platform/coordination/internal/undocumented"
	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/coordination/recovery"
	"github.com/kesita/platform/coordination/workflow"
	"github.com/kesita/platform/internal/variables"
)

// replayCheck is the mode of a process that has the variable KESITA_REPLAY, and so runs the replay check in
// place of becoming a worker. It starts as usual, so that it registers its workflows, but its Runtime has no
// lease and its pools are read-only. The launch then checks the unfinished workflows, prints a report and
// ends the process.
type replayCheck struct {
	mode // that of the worker which the process would have become
	r    *Runtime
}

func (c replayCheck) launch(ctx context.Context) error { return c.r.launchReplay(ctx) }

func (c replayCheck) shutdown(ctx context.Context) error { return c.r.closeUnlaunched(ctx) }

// openForReplay is the start of a process that only checks. If the verdict belongs into the summary, so
// does a failure to start.
func (r *Runtime) openForReplay(ctx context.Context, first ...func(context.Context) error) error {
	r.mode = replayCheck{r.mode, r}
	r.identity.Restrict, r.identity.BusinessTracer = r.protect, multitracer.New(replay.Tracer{})
	err := r.open(ctx, append(first, r.openControl, r.checkSchema, r.openSDKForReplay)...)
	if err != nil && r.settings.Replay.VerdictInSummary {
		r.config.Exit(r.report(nil, err))
	}
	return err
}

// protect makes a connection of a process that only checks read-only.
func (r *Runtime) protect(config *pgx.ConnConfig) { replay.Protect(config, r.log) }

func (r *Runtime) openSDKForReplay(ctx context.Context) error {
	ctx = context.WithoutCancel(ctx)
	const connections = 2
	pool, err := r.identity.PoolConfig(r.config.DatabaseURL, connections)
	if err != nil {
		return err
	}
	if r.sdkPool, err = pgxpool.NewWithConfig(ctx, pool); err != nil {
		return fmt.Errorf("open journal pool: %w", err)
	}
	config := r.mode.sdkConfig()
	config.SystemDBPool, config.SkipMigrations, config.Logger = r.sdkPool, true, slog.New(slog.DiscardHandler)
	if r.sdk, err = dbos.NewContext(ctx, config); err != nil {
		return fmt.Errorf("%w: %w", errSDK, err)
	}
	r.config.Version = dbos.GetApplicationVersion(r.sdk)
	r.host = workflow.NewHost(workflow.HostConfig{Timing: r.config.Timing, Log: r.log, Limits: r.config.Limits})
	if err := r.attachSDK(); err != nil {
		return err
	}
	return undocumented.InterceptLaunch(r.sdk, func(what string) { replay.LogSkip(r.log, what) }, func() {
		_ = r.launchReplay(r.sdk)
		runtime.Goexit() // only if Config.Exit has returned
	})
}

// launchReplay runs the check or the move, and ends the process.
func (r *Runtime) launchReplay(ctx context.Context) error {
	exited := make(chan struct{})
	r.config.Exit(r.report(r.runReplay(ctx, exited)))
	close(exited)
	r.closePools()
	r.watchdog.Stop()
	return ErrReplaying
}

func (r *Runtime) runReplay(ctx context.Context, exited <-chan struct{}) ([]replay.Finding, error) {
	if err := r.checkRegistration(); err != nil {
		return nil, err
	}
	survey, err := r.newSurvey(ctx, exited)
	if err != nil {
		return nil, err
	}
	if r.settings.Replay.Mode == variables.Move {
		mover, err := r.openMover(ctx)
		if err != nil {
			return nil, err
		}
		defer func() { _ = mover.closeUnlaunched(ctx) }() // it logs a failure, after which the lease expires
		survey.Move = mover.journal.MoveToVersion
	}
	list, err := r.journal.UnfinishedOf(ctx, r.config.Application, nil)
	if err != nil {
		return nil, err
	}
	return survey.Run(ctx, slices.DeleteFunc(list, func(w journal.Versioned) bool {
		if w.Version == r.config.Version || w.Version == "" { // work without a version goes to the current one
			return r.settings.Replay.Mode == variables.Move
		}
		return slices.Contains(r.settings.Replay.Kept, w.Version)
	}))
}

// openMover returns a second Runtime for the command that moves work. It has a lease, because the fence
// admits no write without one, but it never launches. It first takes over lost workers, whose workflows
// could not be moved otherwise.
func (r *Runtime) openMover(ctx context.Context) (*Runtime, error) {
	mover := newRuntime(r.config, r.settings)
	id := r.identity
	id.ExecutorID, id.Refused, id.Restrict = mover.identity.ExecutorID, mover.identity.Refused, nil
	mover.identity = id
	err := mover.open(ctx, mover.openControl, mover.acquire, func(ctx context.Context) error {
		return recovery.NewLostWorkers(recovery.Config{
			Journal: mover.journal, Timing: r.config.Timing, Log: mover.log, Scanned: func(time.Time) {},
			EndSessions: func(ctx context.Context, lost uuid.UUID) (int, error) {
				return mover.logins.EndSessions(ctx, mover.control, lost)
			},
		}).RunOnce(ctx)
	})
	return mover, err
}

// newSurvey returns a survey with the workflows that are registered now. exited is replay.Config.Exited.
func (r *Runtime) newSurvey(ctx context.Context, exited <-chan struct{}) (replay.Survey, error) {
	config := replay.Config{SDK: r.sdk, Sandbox: r.sandbox, Managed: r.host.Knows, Exited: exited, Journal: r.journal, Accepted: r.settings.Replay.AcceptDoubts}
	config.Fence = r.fence
	config.Serializer, config.Queues = r.mode.sdkConfig().Serializer, r.mode.queues()
	checker, err := replay.NewChecker(ctx, config)
	return replay.Survey{Checker: checker, Journal: r.journal, AcceptDoubts: r.settings.Replay.AcceptDoubts}, err
}

// report writes the report, and returns the exit status.
func (r *Runtime) report(findings []replay.Finding, failure error) int {
	out := cmp.Or[io.Writer](r.config.ReplayReport, os.Stdout)
	passed, err := replay.Report{Settings: r.settings.Replay, Version: r.config.Version, Findings: findings, Err: failure}.Write(out)
	switch {
	case err != nil:
		_, _ = fmt.Fprintln(os.Stderr, err)
		return ExitInternal
	case passed || r.settings.Replay.VerdictInSummary:
		return ExitClean
	case failure != nil:
		return Diagnose(failure).ExitCode
	}
	return ExitRefused
}
