package app

import (
	"context"
	"io/fs"
	"net/http"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/coordination/lease"
	"github.com/kesita/platform/coordination/monitor"
	"github.com/kesita/platform/coordination/workflow"
	"github.com/kesita/platform/worker/hosts"
	"github.com/kesita/platform/worker/migrate"
)

// Service describes a service to [Main], which uses it both to run a worker and to migrate the
// database. Application, Version, Schema, Queues and Register are required.
type Service struct {
	// Application is the name of the service, such as "acme-shop". It consists of 3 to 256
	// lower-case letters, digits, '-' and '_'. The first migration records it in the database,
	// which then refuses workers with any other name.
	Application string
	// Version says which builds can replay each other's workflows, for example "acme-shop-v1". It
	// has the syntax of Application, but may be shorter.
	//
	// Change it only when the new code cannot continue existing
	// workflows. Work moves only between workers of the same version, so keep workers of the old
	// version running until its workflows have ended.
	Version string
	// Schema is the PostgreSQL schema of the service's own tables. It is also the default prefix of
	// the database logins, as in shop_worker.
	Schema string
	// Migrations holds the service's goose migrations, in a directory named "migrations". Number
	// them from 2, because number 1 is reserved for Kesita's own SQL. Leave it nil if the service
	// has no tables.
	Migrations fs.FS
	// Queues are the names of the queues from which the workers claim workflows. There must be at
	// least one.
	Queues []string
	// Concurrency sets, by queue, how many workflows may run at once on all workers together. A
	// queue without an entry gets the value of QUEUE_CONCURRENCY, by default 4. The variable
	// QUEUE_CONCURRENCY_<QUEUE> overrides both. A key that is not in Queues is a configuration
	// error.
	Concurrency map[string]int
	// WorkerConcurrency sets, by queue, how many workflows one worker may run at once. A queue
	// without an entry gets the value of QUEUE_WORKER_CONCURRENCY, and by default one worker may run
	// all that Concurrency allows. The variable QUEUE_WORKER_CONCURRENCY_<QUEUE> overrides both. A
	// key that is not in Queues is a configuration error.
	WorkerConcurrency map[string]int
	// Partitions sets, by queue, how many running workflows may have the same
	// [workflow.Request.Partition]. A queue without an entry has no such limit. A negative limit,
	// or a key that is not in Queues, is logged as a warning and ignored.
	Partitions map[string]int
	// OpenPerPartition sets, by queue, how many workflows with the same partition may have begun and
	// not ended; see [coordination.Queue.OpenPerPartition]. Unlike Partitions, it counts those that
	// wait. A key that is not in Queues is a configuration error.
	OpenPerPartition map[string]int
	// Rates sets, by queue, how many workflows may begin in a period. A key that is not in Queues is
	// a configuration error.
	Rates map[string]workflow.Rate
	// Limits bound the results and the history of each workflow; see [workflow.Limits] for the
	// defaults.
	Limits workflow.Limits
	// Retention is how long a finished workflow is kept; see [coordination.Config.Retention]. Once
	// it has been deleted, submitting its ID runs it again. Default: 30 days, scaled by TIMING.
	// coordination.KeepForever turns deletion off. The variable RETENTION does not affect this.
	Retention time.Duration
	// AcceptUnreviewedSDK lets workers start with a release of DBOS Go that was not reviewed; see
	// coordination.Config.AcceptUnreviewedSDK.
	AcceptUnreviewedSDK bool
	// Settings declares the service's own environment variables; see [DeclareSettings]. Default:
	// none.
	Settings *OwnSettings
	// Commands are additional subcommands of the service's binary, such as operator.Commands(). By
	// default the only subcommand is migrate.
	Commands []Command
	// Needs lists the variables of the type Settings that this service requires besides
	// DATABASE_URL.
	//
	// Deprecated: declare the variable in Service.Settings, with the option "required".
	Needs []string
	// CheckSettings, if set, validates the common settings for this service. It is called once,
	// before the worker connects to anything. Its error should match coordination.ErrConfiguration
	// and have one line for each problem. Fields that were already found invalid are zero, and
	// should not be reported again.
	//
	// Deprecated: pass the function to [DeclareSettings].
	CheckSettings func(s Settings) error
	// Register registers the service's workflows, schedules and HTTP routes. It is called before
	// any workflow runs, and again with a new Worker for each attempt to start. Do not keep ctx,
	// and use [Worker.OnStop] to close whatever Register opens.
	//
	// An error that coordination.Diagnose considers temporary, such as a database outage, leads to
	// another attempt. Any other error ends the process.
	Register func(ctx context.Context, w *Worker) error
	// Settle is called after a workflow was quarantined or cancelled, so that the service can mark
	// its own records as ended. It must be idempotent and finish within 5 s, and is retried until
	// it succeeds; see [coordination.Config.Settle]. Default: nothing is called.
	Settle func(ctx context.Context, w *Worker, workflowID, name string) error
	// Reopen undoes Settle when an operator retries a workflow. The command line calls it in the
	// transaction of the retry, with the owner's login, and an error rolls the retry back. It is
	// also called for a workflow that was never settled, such as one that failed. Default: nothing
	// is called.
	//
	// The kesita binary does not contain your function, and therefore refuses to retry the
	// workflows of a service that sets Reopen. Add operator.Commands() to Commands, and retry with
	// the service's own binary.
	Reopen func(ctx context.Context, tx pgx.Tx, workflowID, name string) error
}

// Database returns the description of the service that package migrate needs. It does not read the
// migrations, so a missing directory is reported only when they are used.
func (s Service) Database() (migrate.Service, error) {
	if s.Migrations == nil {
		return migrate.Service{Application: s.Application, Schema: s.Schema}, nil
	}
	migrations, err := fs.Sub(s.Migrations, "migrations")
	return migrate.Service{Application: s.Application, Schema: s.Schema, Migrations: migrations}, err
}

// Worker holds what a service needs to build its workflows: a database pool, an HTTP client, the
// settings and the log. [Service.Register] receives it. Each attempt to start has a new Worker, and
// a failed attempt closes its pool, so do not keep one in a global variable.
type Worker struct {
	// Runtime is the worker's runtime. Main launches it and shuts it down.
	Runtime *coordination.Runtime
	// Pool connects to the service's own database, which refuses its writes once the lease has
	// ended. Its size is BUSINESS_CONNECTIONS, by default 10. workflow.RunTransaction uses it too.
	Pool *lease.Pool
	// HTTP is the client for calls to other systems. It confirms the lease before each request, and
	// never resends a request by itself; see [coordination.Runtime.Transport]. Its timeout is
	// HTTP_TIMEOUT, by default 60 s. It connects to any host, so use [Worker.WebClient] for URLs
	// that come from users.
	HTTP *http.Client
	// Web is like HTTP, but connects only to the hosts that WEB_HOSTS allows.
	//
	// Deprecated: declare a hosts.List in Service.Settings, and pass it to [Worker.WebClient].
	Web *http.Client
	// Settings are the settings that all workers have. [SettingsOf] returns the service's own.
	Settings Settings
	// Log adds the executor's ID to each record.
	Log *event.Log

	configuration *configuration
	checks        []monitor.Check
	routes        []route
	stops         []func()
}

// IsSet reports whether the variable has a non-blank value in the worker's environment. Use it to
// distinguish an explicit value from a default.
func (w *Worker) IsSet(variable string) bool { return w.configuration.isSet(variable) }

// WebClient returns a client like [Worker.HTTP] for URLs that come from users. It connects only to
// the hosts that allowed lists, also when it follows a redirect, and ignores the proxy variables.
// It makes at most ten requests for one URL, and then returns the last redirect as the response.
func (w *Worker) WebClient(allowed hosts.List) *http.Client {
	return webClient(w.Settings, allowed, w.Runtime.Transport)
}

// Host implements [workflow.Registrar], so that the Worker can be passed to [workflow.Register].
func (w *Worker) Host() *workflow.Host { return w.Runtime.Host() }

// AddCheck adds a check to /health/ready. Call it in [Service.Register]; later calls have no
// effect. All checks together have Timing.LeaseCheck (2 s). A failing check makes the worker
// unready, but does not stop it from running workflows.
func (w *Worker) AddCheck(check monitor.Check) { w.checks = append(w.checks, check) }

// OnStop registers a function that closes something that [Service.Register] opened. The functions
// are called in reverse order, after a graceful shutdown has stopped the workflows or after an
// attempt to start has failed. They must return quickly. They are not called when the watchdog has
// tripped or the shutdown was not clean, because a step may still be running.
func (w *Worker) OnStop(stop func()) { w.stops = append(w.stops, stop) }

func (w *Worker) runStopHooks() {
	for _, stop := range slices.Backward(w.stops) {
		stop()
	}
	w.stops = nil
}
