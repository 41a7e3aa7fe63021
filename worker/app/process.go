package app

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"log/slog"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/coordination/monitor"
	"github.com/kesita/platform/worker/internal/entra"
	"github.com/kesita/platform/worker/metrics"
	"github.com/kesita/platform/worker/migrate"
)

// process holds the state of a worker process, across all its attempts to start.
type process struct {
	service       Service
	settings      Settings
	configuration *configuration
	config        coordination.Config
	log           *event.Log
	health        *monitor.Health
	metrics       *metrics.Worker
	routes        gate
	stderr        io.Writer
	// executor is the log of the latest attempt to start. Exporters use it, because they outlive
	// the attempts.
	executor atomic.Pointer[event.Log]
	// ending is the exporters' metrics.Source.Ending.
	ending chan struct{}
}

// run starts the worker, serves until it ends, and returns the exit status. ctx ends at the first
// signal.
func run(ctx context.Context, service Service, environ []string, stdout, stderr io.Writer, exporters []metrics.Exporter) int {
	p, err := prepare(service, environ, stdout)
	p.stderr = stderr
	for _, warning := range p.configuration.warnings {
		p.log.Warn(ctx, event.Startup, event.VariableSuspect, slog.String("warning", warning.String()))
	}
	if err == nil {
		err = p.export(ctx, exporters)
		defer p.metrics.Close()
	}
	if err != nil {
		p.log.Error(ctx, event.Startup, event.Configuration, slog.Any("faults", strings.Split(err.Error(), "\n")))
		return p.reportFatal("configuration", err)
	}
	// Listen before anything slow happens, so that health checks get an answer.
	server, err := listen(ctx, p.settings, p.handler())
	if err != nil {
		p.log.Error(ctx, event.Startup, event.Configuration, event.Fault(err))
		if errors.Is(err, syscall.EADDRINUSE) {
			_ = p.reportFatal("start", err)
			return coordination.ExitUnavailable
		}
		return p.reportFatal("start", fmt.Errorf("%w: %w", coordination.ErrConfiguration, err))
	}
	defer server.close()
	p.log.Info(ctx, event.Startup, event.NotReady, slog.String("http_address", server.address))
	worker, err := p.start(ctx)
	switch {
	case worker != nil:
		return p.serve(ctx, worker, server.failed)
	case ctx.Err() != nil:
		p.log.Info(ctx, event.Shutdown, event.Requested)
		return coordination.ExitClean
	}
	return p.reportFatal("start", err)
}

// prepare reads the settings, and makes every check that needs no connection. The error has one
// line for each problem. The process is returned even then, so that the problems can be logged.
func prepare(service Service, environ []string, stdout io.Writer) (*process, error) {
	c := service.configure(environ)
	s := c.common
	build, logger := ReadBuild(), event.JSON(stdout, s.LogLevel)
	p := &process{service: service, settings: s, configuration: c, log: event.New(logger), ending: make(chan struct{})}
	p.health = monitor.NewHealth(p.log, s.Timing.LeaseCheck)
	p.metrics = metrics.NewWorker(service.Application)
	p.config = coordination.Config{
		Application: service.Application, Version: service.Version, BuildVersion: build.Version, BuildRevision: build.Revision,
		DatabaseURL: s.DatabaseURL.Reveal(), Timing: s.Timing, Logger: logger, Environ: environ,
		NoEarlyTakeover: !s.EarlyTakeover, AcceptUnreviewedSDK: service.AcceptUnreviewedSDK,
		Reopens:   service.Reopen != nil,
		Limits:    service.Limits,
		Retention: service.Retention,
		Observer:  p.metrics.Observe,
	}
	if c.isSet("JOURNAL_CONNECTIONS") { // the runtime has the same default, and shrinks it on a small server
		p.config.JournalConnections = s.JournalConnections
	}
	for _, name := range service.Queues {
		p.config.Queues = append(p.config.Queues, coordination.Queue{
			Name: name, Concurrency: c.concurrency[name], WorkerConcurrency: c.workerConcurrency[name], PerPartition: service.Partitions[name],
			OpenPerPartition: service.OpenPerPartition[name], Rate: service.Rates[name],
		})
	}
	return p, errors.Join(service.check(c), p.checkService(), p.checkConnections(), p.checkRuntime(), p.signIn())
}

func (p *process) checkService() error {
	if p.service.Register == nil || len(p.service.Queues) == 0 {
		return fmt.Errorf("%w: service %s has no queue or no Register", coordination.ErrConfiguration, p.service.Application)
	}
	for field, queues := range map[string]iter.Seq[string]{
		"Concurrency": maps.Keys(p.service.Concurrency), "WorkerConcurrency": maps.Keys(p.service.WorkerConcurrency),
		"OpenPerPartition": maps.Keys(p.service.OpenPerPartition), "Rates": maps.Keys(p.service.Rates),
	} {
		for queue := range queues {
			if !slices.Contains(p.service.Queues, queue) {
				return fmt.Errorf("%w: Service.%s names the queue %q, which is not in Service.Queues", coordination.ErrConfiguration, field, queue)
			}
		}
	}
	return nil
}

func (p *process) checkConnections() error {
	const spare = 4 // the SDK's listener, the private queue, and room for checkpoints
	needed := len(p.service.Queues) + spare
	if p.settings.JournalConnections == 0 || int(p.settings.JournalConnections) >= needed {
		return nil
	}
	return SettingFaults{{Variable: "JOURNAL_CONNECTIONS", Problem: "is too small for the queues of this service", Instead: fmt.Sprint("at least ", needed)}}
}

// checkRuntime runs the runtime's own validation, which refuses the SDK's variables, for example.
// Invalid settings are zero by now. They are replaced with valid values here, so that they are not
// reported twice.
func (p *process) checkRuntime() error {
	config := p.config
	if config.DatabaseURL == "" {
		config.DatabaseURL = "postgres://localhost"
	}
	if p.settings.QueueConcurrency == 0 {
		config.Queues = nil
	}
	return config.Validate()
}

// signIn makes the runtime log in with tokens instead of a password, if DATABASE_IDENTITY is set.
func (p *process) signIn() error {
	if p.settings.DatabaseIdentity == "" {
		return nil
	}
	tokens, err := entra.NewTokens(p.settings.DatabaseIdentity)
	if err != nil {
		return fmt.Errorf("%w: DATABASE_IDENTITY: %w", coordination.ErrConfiguration, err)
	}
	p.config.Password = tokens.Password
	return nil
}

// export starts the exporters. It warns if the environment names an OTLP receiver but the program
// has no exporter, because the receiver would get nothing and no error would say why.
func (p *process) export(ctx context.Context, exporters []metrics.Exporter) error {
	failed := func(err error) {
		cmp.Or(p.executor.Load(), p.log).Warn(ctx, event.Coordination, event.ExportFailed, event.Fault(err))
	}
	if len(exporters) == 0 && slices.ContainsFunc(p.config.Environ, func(entry string) bool { return strings.HasPrefix(entry, "OTEL_EXPORTER_OTLP_") }) {
		failed(errors.New("OTEL_ variables are set, but this program does not hand otlp.Export to app.Main"))
	}
	source := metrics.Source{Name: p.service.Application, Version: p.config.BuildVersion, Timing: p.settings.Timing, Failed: failed, Ending: p.ending}
	for _, exporter := range exporters {
		if err := p.metrics.Export(ctx, exporter, source); err != nil {
			return fmt.Errorf("%w: %w", coordination.ErrConfiguration, err)
		}
	}
	return nil
}

func (p *process) handler() http.Handler {
	mux := http.NewServeMux()
	mux.Handle("/", &p.routes)
	mux.Handle("/health/", p.health.Handler())
	mux.Handle("GET /metrics", metrics.Handler(p.metrics))
	return mux
}

// reportFatal explains on stderr why the process exits, and returns the exit status.
func (p *process) reportFatal(what string, err error) int {
	text, code := Explain(p.service.Application, what, err)
	_, _ = io.WriteString(p.stderr, text)
	for _, warning := range p.configuration.warnings { // one of them may be the cause
		_, _ = fmt.Fprintln(p.stderr, "  warning:", warning)
	}
	return code
}

// start makes attempts until one succeeds, one fails with a permanent error, or ctx ends.
func (p *process) start(ctx context.Context) (worker *Worker, err error) {
	err = coordination.Retry(ctx, p.settings.Timing, p.log, func(ctx context.Context, number int, pause time.Duration) error {
		p.health.Starting(number, pause)
		var err error
		worker, err = p.attempt(ctx)
		p.metrics.StartEnded(err)
		return err
	})
	return worker, err
}

// attempt tries once to start, as a new executor. After an error it has closed everything that it
// opened.
func (p *process) attempt(ctx context.Context) (*Worker, error) {
	w, config := &Worker{Settings: p.settings, configuration: p.configuration}, p.config
	if p.service.Settle != nil {
		config.Settle = func(ctx context.Context, workflowID, name string) error {
			return p.service.Settle(ctx, w, workflowID, name)
		}
	}
	var err error
	if w.Runtime, err = coordination.Open(ctx, config); err != nil {
		return nil, err
	}
	w.Log = w.Runtime.Log()
	p.executor.Store(w.Log)
	w.HTTP = outboundClient(p.settings, w.Runtime.Transport)
	w.Web = w.WebClient(p.settings.WebHosts)
	w.OnStop(w.HTTP.CloseIdleConnections)
	if err := p.launch(ctx, w); err != nil {
		w.runStopHooks()
		_ = w.Runtime.Shutdown(ctx) // it logs its own failures
		return nil, err
	}
	return w, nil
}

func (p *process) launch(ctx context.Context, w *Worker) error {
	if !p.configuration.isSet("BUSINESS_CONNECTIONS") {
		w.Settings.BusinessConnections = w.Runtime.PoolSize(p.settings.BusinessConnections)
	}
	var err error
	if w.Pool, err = w.Runtime.OpenPool(ctx, p.settings.DatabaseURL.Reveal(), w.Settings.BusinessConnections); err != nil {
		return err
	}
	database, err := p.service.Database()
	if err != nil {
		return err
	}
	if err := migrate.Verify(ctx, w.Pool, database); err != nil {
		return err
	}
	if err := p.service.Register(ctx, w); err != nil {
		return fmt.Errorf("register %s: %w", p.service.Application, err)
	}
	routes, err := muxOf(w.routes)
	if err != nil {
		return err
	}
	if err := w.Runtime.Launch(ctx); err != nil {
		return err
	}
	p.routes.open(routes)
	p.metrics.Watch(w.Runtime)
	p.health.Identify(w.Log)
	p.health.Launched(slices.Concat(w.Runtime.Readiness(), w.checks))
	return nil
}

// serve waits until the running worker has to stop, stops it, and returns the exit status.
func (p *process) serve(ctx context.Context, w *Worker, serverFailed <-chan error) int {
	defer p.health.Stopping(ctx)
	served := make(chan struct{})
	defer close(served)
	go p.announceVerdict(w, served)
	select {
	case <-w.Runtime.Verdict():
		return p.abandon(ctx, w)
	case <-ctx.Done():
		return p.stop(ctx, w)
	case err := <-serverFailed:
		// Health checks can no longer reach this worker. Stop gracefully now, before a supervisor
		// kills it.
		w.Log.Error(ctx, event.Readiness, event.HealthUnserved, event.Fault(err))
		_ = p.stop(ctx, w)
		return coordination.ExitInternal
	}
}

// announceVerdict tells the exporters when the watchdog trips, until served is closed. They cannot
// wait for the end of the shutdown: if it hangs, the watchdog ends the process first.
func (p *process) announceVerdict(w *Worker, served <-chan struct{}) {
	select {
	case <-w.Runtime.Verdict():
		close(p.ending)
	case <-served:
	}
}

// stop shuts the worker down gracefully. Running steps and open requests finish side by side. All
// stages together have the budget Timing.Shutdown, plus the part of the drain that exceeds its default.
func (p *process) stop(ctx context.Context, w *Worker) int {
	ctx, began := context.WithoutCancel(ctx), time.Now()
	p.health.Stopping(ctx)
	var finishing sync.WaitGroup
	finishing.Go(func() {
		limited, cancel := context.WithTimeout(ctx, p.settings.Timing.Shutdown/3)
		defer cancel()
		p.routes.drain(limited)
	})
	_ = w.Runtime.Drain(ctx) // it logs the steps that are still running, and the shutdown cancels them
	finishing.Wait()
	ctx, cancel := context.WithTimeout(ctx, p.settings.Timing.AfterDrain(time.Since(began)))
	defer cancel()
	err := w.Runtime.Shutdown(ctx)
	select {
	case <-w.Runtime.Verdict():
		return coordination.ExitRestart
	default:
	}
	if err != nil {
		_ = p.reportFatal("stop", err)
		return coordination.ExitInternal // whatever the cause, because a shutdown cannot be retried
	}
	p.runStopHooks(ctx, w)
	return coordination.ExitClean
}

// abandon is called when the watchdog has tripped. It stops what can be stopped, and leaves the
// lease to expire. If that takes longer than Timing.ForcedExit, the watchdog ends the process.
func (p *process) abandon(ctx context.Context, w *Worker) int {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), p.settings.Timing.ForcedExit)
	defer cancel()
	p.health.Stopping(ctx)
	p.routes.open(nil)
	_ = w.Runtime.Shutdown(ctx) // it logs its own failures, which do not change the status
	return coordination.ExitRestart
}

// runStopHooks calls the functions of Worker.OnStop, and waits for them until ctx ends.
func (p *process) runStopHooks(ctx context.Context, w *Worker) {
	done := make(chan struct{})
	go func() { w.runStopHooks(); close(done) }()
	select {
	case <-done:
	case <-ctx.Done():
		w.Log.Warn(ctx, event.Shutdown, event.StageTimedOut)
	}
}
