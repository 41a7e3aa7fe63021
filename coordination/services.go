package coordination

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/dbos-inc/dbos-transact-golang/dbos"
	"github.com/google/uuid"

	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/coordination/internal/closures"
	"github.com/kesita/platform/coordination/internal/errortext"
	"github.com/kesita/platform/coordination/internal/undocumented"
	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/coordination/lease"
	"github.com/kesita/platform/coordination/loop"
	"github.com/kesita/platform/coordination/monitor"
	"github.com/kesita/platform/coordination/recovery"
)

// declare records this worker's workflows, queues and schedules in the database, and returns the
// names of the queues to poll. It is safe to call again after an error.
func (r *Runtime) declare(ctx context.Context) (queues []string, err error) {
	r.mayRun.Store(true)
	r.host.Seal()
	if err := r.journal.NoteService(ctx, r.config.Reopens); err != nil {
		return nil, err
	}
	if err := r.lease.Announce(ctx, r.host.Names()); err != nil {
		return nil, err
	}
	if err := r.noteClosures(ctx); err != nil {
		return nil, err
	}
	if err := r.journal.AcceptHandovers(ctx); err != nil {
		return nil, err
	}
	if r.probe == nil {
		r.probe, err = monitor.NewProbe(monitor.ProbeConfig{
			SDK: r.sdk, Queue: r.journal.ProbeQueue(), Collect: r.journal.CollectProbe, Version: r.config.Version, Timing: r.config.Timing, Log: r.log,
			Probed: func(began time.Time) { r.watchdog.Progress(partProbe, began) },
		})
		if err != nil {
			return nil, fmt.Errorf("%w: %w", errSDK, err)
		}
	}
	queues, limits := []string{r.journal.ProbeQueue()}, map[string]journal.QueueLimit{}
	for _, q := range r.config.Queues {
		_, err := dbos.RegisterQueue(r.sdk, q.Name, dbos.WithQueueOnConflict(dbos.QueueConflictNeverUpdate), dbos.WithGlobalConcurrency(q.Concurrency),
			dbos.WithWorkerConcurrency(q.perWorker()), dbos.WithQueueBasePollingInterval(r.config.Timing.QueuePoll))
		if err != nil {
			return nil, fmt.Errorf("%w: register queue %s: %w", errSDK, q.Name, err)
		}
		queues = append(queues, q.Name)
		limits[q.Name] = journal.QueueLimit{
			Global: q.Concurrency, Worker: q.perWorker(), Partition: q.PerPartition, Open: q.OpenPerPartition, Starts: q.Rate.Starts, Period: q.Rate.Per,
		}
	}
	if err := r.declareRole(ctx); err != nil {
		return nil, err
	}
	// Set the limits here, because the SDK takes them only from the latest version that has
	// launched before.
	if err := r.journal.ConfigureQueues(ctx, limits, r.config.Timing.QueuePoll); err != nil {
		return nil, fmt.Errorf("%w: %w", errSDK, err)
	}
	return queues, nil
}

// declareRole records the schedules that the worker fires, its retention period, its settings for
// failures, and whether it moves earlier work or is kept for it.
func (r *Runtime) declareRole(ctx context.Context) error {
	var schedules []string
	var definitions []journal.ScheduleDefinition
	if !r.settings.Earlier {
		schedules, definitions = r.host.Schedules(), r.host.ScheduleDefinitions()
	}
	if err := r.journal.Declare(ctx, schedules, r.retention()); err != nil {
		return err
	}
	if err := r.journal.DefineSchedules(ctx, definitions); err != nil {
		return err
	}
	failures, _ := json.Marshal(r.settings.Failures) // numbers and a flag
	if err := r.journal.DeclareFailureSettings(ctx, failures); err != nil {
		return err
	}
	if r.movesWork() {
		if err := r.journal.NoteMoves(ctx, r.settings.Replay.Kept, nil); err != nil {
			return err
		}
	}
	return r.journal.DeclareRole(ctx, r.settings.Earlier)
}

// noteClosures records this build's anonymous functions, so that the replay check of a later build can tell
// whether their numbers have shifted.
func (r *Runtime) noteClosures(ctx context.Context) error {
	var functions []string
	for _, w := range dbos.ListRegisteredWorkflows(r.sdk) {
		functions = append(functions, w.FQN)
	}
	record, _ := json.Marshal(closures.OfApplication(functions)) // names and numbers
	return r.journal.NoteClosures(ctx, record)
}

// retention returns how long this worker keeps finished workflows.
func (r *Runtime) retention() time.Duration {
	return cmp.Or(r.config.Retention, r.config.Timing.Retention)
}

// begin starts the background services and reports the worker as started. It is called when the SDK
// is launched, with r.mu held. watch and more are what the mode adds to the monitors and the services.
func (r *Runtime) begin(ctx context.Context, queues []string, watch monitor.Config, more ...loop.Service) {
	r.warnOfIgnoredLimits(ctx)
	r.warnOfUnreviewedSDK(ctx)
	r.startServices(r.outages.CarriedBy(context.WithoutCancel(ctx)), watch, more)
	r.launched = true
	r.health.Launched(r.Readiness())
	r.log.Info(ctx, event.Startup, event.Started, slog.String("application", r.config.Application),
		slog.String("application_version", r.config.Version), slog.String("version", r.config.BuildVersion),
		slog.String("revision", r.config.BuildRevision), slog.Any("queues", queues))
}

// warnOfIgnoredLimits logs each negative limit per partition. It is not refused, because earlier
// releases accepted it as no limit.
func (r *Runtime) warnOfIgnoredLimits(ctx context.Context) {
	for _, q := range r.config.Queues {
		if q.PerPartition < 0 {
			warning := fmt.Sprintf("the limit per partition of the queue %q is negative, and is ignored", q.Name)
			r.log.Warn(ctx, event.Startup, event.VariableSuspect, slog.String("warning", warning))
		}
	}
}

// warnOfUnreviewedSDK logs the risk that the configuration has accepted.
func (r *Runtime) warnOfUnreviewedSDK(ctx context.Context) {
	if err := undocumented.CheckRelease(); err != nil {
		r.log.Warn(ctx, event.Startup, event.VariableSuspect, slog.String("warning", err.Error()))
	}
}

// startServices starts the worker's background loops. The lease renewal and the watchdog are
// already running.
func (r *Runtime) startServices(ctx context.Context, watch monitor.Config, more []loop.Service) {
	lost := recovery.Config{
		Journal: r.journal, Host: r.runs, Settle: r.config.Settle, Timing: r.config.Timing, Log: r.log, ExpireSilent: r.journal.ExpireSilent,
		EndSessions: func(ctx context.Context, executor uuid.UUID) (int, error) {
			return r.logins.EndSessions(ctx, r.control, executor)
		},
		Blocking: func(ctx context.Context) ([]uuid.UUID, error) { return lease.Blocking(ctx, r.control) },
		Failed:   r.excuseOutage,
		Scanned:  func(began time.Time) { r.watchdog.Progress(partScan, began) },
	}
	lost.Timing.Retention = r.retention()
	watch.Journal, watch.Host, watch.Limits, watch.Polls = r.journal, r.runs, r.config.concurrency(), r.polls.Polls
	watch.Timing, watch.Log, watch.Trip = r.config.Timing, r.log, r.tripUnlessExcused
	r.watchdog.Watch(partScan, event.ScanStalled)
	r.watchdog.Watch(partProbe, event.ProbeStalled)
	scan := recovery.NewLostWorkers(lost)
	r.peers = loop.Group{scan.WatchPeers(recovery.Watch{
		Lease: r.lease, Journal: r.journal, MayVanish: !r.config.NoEarlyTakeover, Silence: r.settings.silence, Polled: r.polled,
	})}
	listened := loop.Failing(r.log, "notifications", r.config.Timing.Blind())
	r.services = loop.Group{
		scan,
		recovery.NewClaims(lost),
		recovery.NewQuarantine(lost),
		recovery.NewRetention(lost),
		r.timers,
		loop.New(loop.Every(r.config.Timing.LeaseCheckRetry), func(ctx context.Context) {
			listened(ctx, r.dispatch.Listen(ctx, r.sdkPool, func() { listened(ctx, nil) }))
		}),
		r.probe,
		duringDrain{r.loginWatch},
		loop.New(loop.Every(r.config.Timing.Scan), r.excuseLockWaits),
		loop.New(loop.Spread(r.config.Timing.Scan), loop.Lasting(r.log, "unread messages", r.config.Timing.Blind(), r.reportUnread)),
		monitor.NewQueues(watch),
		monitor.NewStuckWork(watch),
		duringDrain{monitor.NewSlowSteps(watch, r.slowSteps, r.journal.NoteSlowSteps)},
		monitor.NewHungWorkflows(watch),
		duringDrain{loop.New(loop.Every(r.config.Timing.Summary), r.summarise)},
	}
	r.services = slices.Concat(r.services, more, r.newMoves())
	r.services.Start(ctx)
	r.peers.Start(ctx)
	r.handovers.Start(ctx)
}

// slowSteps describes the slow steps of package workflow, and the steps that the SDK has been retrying for as long.
func (r *Runtime) slowSteps(atLeast time.Duration) []journal.StepReport {
	steps := r.host.Steps(atLeast)
	for id, retry := range r.progress.Retries() {
		if age, pause := time.Since(retry.Began), time.Until(retry.Next); age >= atLeast && -pause < retry.Longest+r.config.Timing.LongTry() {
			report := journal.StepReport{
				WorkflowID: id, Step: errortext.Storable(retry.Step), AgeMS: age.Milliseconds(), Try: retry.Try, Pausing: pause > 0,
				Fault: errortext.Withheld, Error: errortext.Storable(retry.Error), NextMS: pause.Milliseconds(),
			}
			if !report.Pausing {
				report.Try++
			}
			steps = append(steps, report)
		}
	}
	return steps
}

// polled passes on what else the poll of the peers has read.
func (r *Runtime) polled(seen journal.Outlook, err error) {
	if seen.Handover {
		r.handovers.Wake()
	}
	r.timers.Note(seen, err)
}

// reportUnread logs the workflows that have ended with unread messages.
func (r *Runtime) reportUnread(ctx context.Context) error {
	return r.journal.SearchUnread(ctx, r.config.Timing.Scan, func(id, name string, unread journal.Unread) {
		r.log.Warn(ctx, event.Workflow, event.MessagesUnread, slog.String("workflow_id", id), slog.String("workflow_name", name),
			slog.Int64("messages", unread.Messages), slog.Any("topics", unread.Topics))
	})
}

// summarise logs the periodic heartbeat line. Monitoring counts live workers by it, and raises an
// alert when it is missing.
func (r *Runtime) summarise(ctx context.Context) {
	attrs := []slog.Attr{
		slog.String("application", r.config.Application), slog.String("application_version", r.config.Version),
		slog.Int("active_workflows", len(r.runs.Active())),
		slog.Int64("lease_left_ms", time.Until(r.lease.Deadline()).Milliseconds()),
	}
	for name, age := range r.watchdog.Ages() {
		attrs = append(attrs, slog.Int64(name+"_age_ms", age.Milliseconds()))
	}
	r.log.Info(ctx, event.Coordination, event.LeaseActive, attrs...)
}
