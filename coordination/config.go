package coordination

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math"
	"os"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/dbos-inc/dbos-transact-golang/dbos"
	"github.com/jackc/pgx/v5/pgxpool"
	"go.opentelemetry.io/otel/trace"

	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/coordination/internal/undocumented"
	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/coordination/lease"
	"github.com/kesita/platform/coordination/pgerr"
	"github.com/kesita/platform/coordination/timing"
	"github.com/kesita/platform/coordination/workflow"
	"github.com/kesita/platform/internal/dburl"
	"github.com/kesita/platform/internal/stamp"
	"github.com/kesita/platform/internal/variables"
)

// Config configures one worker. Application, Version and DatabaseURL are required. Durations in
// these comments are those of timing.Production.
type Config struct {
	// Application is the name of the service, such as "acme-shop". It consists of 3 to 256
	// lower-case letters, digits, '-' and '_', and must be the name for which the database was
	// migrated.
	Application string
	// Version says which builds can replay each other's workflows, for example "acme-shop-v1". It
	// has the syntax of Application, but may be shorter.
	//
	// Work moves only between workers of the same version, so
	// after changing it, move the unfinished workflows, or keep workers of the old version for them.
	Version string
	// BuildVersion and BuildRevision identify the binary. They are logged and stored with the lease
	// for operators, and do not affect which work the worker gets. If both are empty, they are read from the binary.
	BuildVersion, BuildRevision string
	// DatabaseURL is the connection string of the service's database, with a worker login. [Open]
	// needs a direct connection. Unless the host is a loopback address or a Unix socket, it also needs
	// sslmode=verify-full, or verify-ca with a private authority. [NewContext] also accepts a pooler
	// in session mode.
	DatabaseURL string
	// Password is called for each new connection. Use it for a password that changes while the
	// worker runs, such as an access token. An error that matches pgerr.ErrSignIn is permanent;
	// after any other error the connection is tried again. Default: the password in DatabaseURL.
	Password func(ctx context.Context) (string, error)
	// Prepare is called by [NewContext] before it connects, and is ignored by [Open]. The option
	// migrate.ForDevelopment sets it. Default: the database must have been prepared before.
	Prepare func(ctx context.Context, database *pgxpool.Config, application string) error
	// Queues are the queues from which this worker claims workflows. Work on a queue that no worker
	// lists waits until one does.
	Queues []Queue
	// Settle is called after a workflow was quarantined or cancelled, so that the service can mark
	// its own records as ended. name is the workflow's registered name, and [Cancelled] tells the
	// two cases apart. Any worker of the workflow's version may make the call, or one of another
	// version if none of those is left.
	//
	// Settle must be idempotent, and should return nil when there is nothing to update. Its context
	// ends after half of Timing.IdleInTransaction, which is 5 s. After an error, a panic or a
	// timeout it is called again later, until it succeeds. Default: nothing is called.
	Settle func(ctx context.Context, workflowID, name string) error
	// Reopens declares that the service has a hook, app.Service.Reopen, that undoes Settle when an
	// operator retries a workflow. The worker records this in the database, and a command line that
	// lacks the hook then refuses to retry the service's workflows. Default: false.
	Reopens bool
	// NoEarlyTakeover makes peers wait for this worker's lease to expire (75 s), even when all its
	// database sessions have ended. By default they take over after about a second without a
	// session, and if the worker was in fact alive, it exits and must be restarted. Set this if
	// your network often drops one worker's connections for longer than a second.
	NoEarlyTakeover bool
	// SilenceTime is how long this worker may send nothing to the database before its peers take it over.
	// A worker falls silent when it is frozen or its host is gone. If it was only paused or cut off, it exits
	// and must be restarted, so choose a time above the longest such pause that you expect. The least is 3 s.
	// With [NoSilenceTakeover] or NoEarlyTakeover, peers wait for the lease. Default: the variable
	// KESITA_SILENCE_TIME or, without it, timing.Silence (12 s).
	SilenceTime time.Duration
	// MoveWorkflows makes the workers of the current version move the unfinished work of versions that
	// have no worker left to their own. They first replay each workflow against their code, without running
	// a step, and move it only if its history fits. The workflow's code outside its steps does run in that
	// replay. Default: the variable KESITA_MOVE_WORKFLOWS or, without it, false.
	MoveWorkflows bool
	// ReplayReport receives the report of the replay check; see [Runtime.Replaying]. Default: os.Stdout.
	ReplayReport io.Writer
	// AcceptUnreviewedSDK lets the worker start with a release of DBOS Go that Kesita was not
	// reviewed with, or with a replaced module. Kesita relies on behaviour that the SDK does not
	// promise, so an outage may then fail workflows, or queues may stop. Such a build never
	// starts on an unknown catalog. Default: it is refused with [ErrConfiguration].
	AcceptUnreviewedSDK bool
	// Retention is how long a finished workflow and its result are kept. Once a workflow has been
	// deleted, submitting its ID runs it again. The minimum is Timing.RetentionEvery (1 min).
	// [KeepForever] turns deletion off, and the journal then grows without bound. If running
	// workers have different values, the longest applies.
	//
	// Default: Timing.Retention (30 days). With [NewContext] or in an adopted database, the default
	// is KeepForever.
	Retention time.Duration
	// DrainTime is how long a stopping worker lets its running steps finish; see [Runtime.Drain]. It
	// is at most Timing.StepExecute (30 min), and [NoDrain] switches the drain off. The supervisor's
	// grace period must be at least 10 s longer. Default: the variable KESITA_DRAIN_TIME or, without
	// it, Timing.Drain() (15 s).
	DrainTime time.Duration
	// Timing holds the lease duration, the timeouts and the polling intervals. Default:
	// timing.Production(). Only the zero value selects the default, so to change one field, start
	// from a copy of it. Durations that contradict each other are refused with timing.ErrUnsafe.
	Timing timing.Timing
	// Limits bound the results and the history of each workflow; see [workflow.Limits] for the
	// defaults. Give all workers of a version the same limits, or a workflow's success depends on
	// which worker runs it.
	Limits workflow.Limits
	// Logger receives one record for each event. The alerts depend on these records. Default:
	// nothing is logged. With NewContext, the default is the SDK's logger.
	Logger *slog.Logger
	// Observer is called for each lease renewal, probe, scan, takeover, step and refused write, and
	// for lasting conditions such as a failing readiness check; see event.Activity. It is the hook
	// for metrics. Default: none.
	Observer event.Observer
	// TracerProvider receives the spans of workflows, their steps and their waits. Default: the
	// provider that otel.SetTracerProvider has installed. Without either, nothing is traced.
	TracerProvider trace.TracerProvider
	// JournalConnections is the size of the SDK's connection pool. Allow at least one connection for
	// each queue and four more, or polls and checkpoints wait for each other. Only a size below 2 is
	// refused. Default: 20, or fewer on a small server; see [Runtime.PoolSize].
	JournalConnections int32
	// Environ is the environment, as NAME=value entries. The variables that begin with KESITA_
	// are read from it, except that KESITA_LOG_FORMAT and early pools go by the process's own. Variables such
	// as DBOS__VMID, which would override the SDK's configuration, are refused. Default: os.Environ().
	Environ []string
	// Exit is called with ExitRestart when Timing.ForcedExit (5 s) has passed since the watchdog
	// tripped, even if the Runtime was shut down meanwhile; see [Runtime.Verdict]. Default:
	// os.Exit. Outside tests, a replacement must end the process too, because a stalled step may
	// still be running.
	Exit func(code int)
}

// KeepForever is the value of [Config.Retention] that turns off the deletion of finished workflows.
const KeepForever time.Duration = math.MaxInt64

// NoDrain is the value of [Config.DrainTime] with which a stopping worker cancels its running steps
// at once.
const NoDrain time.Duration = -1

// NoSilenceTakeover is the value of [Config.SilenceTime] with which a worker that is frozen, or whose
// host is gone, keeps its work until its lease expires.
const NoSilenceTakeover time.Duration = -1

// Cancelled reports why [Config.Settle] was called, given the context of that call. It is true if
// the workflow was cancelled or passed its deadline, and false if it was quarantined. A step of a
// cancelled workflow may still be running.
func Cancelled(ctx context.Context) bool { return journal.SettlesCancelled(ctx) }

// Queue configures a queue from which a worker claims workflows.
type Queue struct {
	// Name identifies the queue. It follows the rules for the names in a [workflow.Request].
	Name string
	// Concurrency is how many of the queue's workflows may run at once, on all workers together. It
	// is required, and must be at least 1. If workers have different values, the newest configuration
	// that still has a running worker applies.
	Concurrency int
	// WorkerConcurrency is how many of the queue's workflows one worker may run at once. With the
	// default, 0, a single worker may run all of them, so size each worker for that. Set it below
	// Concurrency to make more workers do more work. A value above Concurrency has no effect.
	WorkerConcurrency int
	// PerPartition is how many running workflows may have the same [workflow.Request.Partition].
	// The default, 0, means no limit. So does a negative number, which is logged as a warning.
	// Priority still orders the whole queue. Partitions whose work has the same priority are served
	// in random order.
	PerPartition int
	// OpenPerPartition is how many workflows with the same partition may have begun and not ended.
	// Unlike PerPartition, it counts those that wait, so 1 allows one open order for each customer.
	// Priority then orders each partition, but not the whole queue. The default, 0, means no limit.
	OpenPerPartition int
	// Rate limits how many workflows may begin in a period. Default: no limit.
	Rate workflow.Rate
}

// check returns a *journal.RequestError for the first field that the database cannot store, or for
// a name to which no request could be submitted.
func (q Queue) check() error {
	if err := journal.CheckName("name", q.Name); err != nil {
		return err
	}
	if q.Concurrency < 1 {
		return journal.Invalid("concurrency", "must be at least 1")
	}
	if q.Concurrency > math.MaxInt32 {
		return journal.TooLarge("concurrency", int64(q.Concurrency), math.MaxInt32, "workflows")
	}
	if q.WorkerConcurrency < 0 {
		return journal.Invalid("concurrency of a worker", "must not be negative")
	}
	if q.PerPartition > math.MaxInt32 {
		return journal.TooLarge("concurrency of a partition", int64(q.PerPartition), math.MaxInt32, "workflows")
	}
	if q.OpenPerPartition < 0 || q.OpenPerPartition > math.MaxInt32 {
		return journal.Invalid("limit on the open workflows of a partition", "must be between 0 and %d", math.MaxInt32)
	}
	return q.Rate.Validate()
}

// perWorker returns how many of the queue's workflows one worker may run.
func (q Queue) perWorker() int { return min(cmp.Or(q.WorkerConcurrency, q.Concurrency), q.Concurrency) }

func (c Config) withDefaults() Config {
	if c.Timing == (timing.Timing{}) {
		c.Timing = timing.Production()
	}
	if c.Environ == nil {
		c.Environ = os.Environ()
	}
	if c.Exit == nil {
		c.Exit = os.Exit
	}
	if c.BuildVersion == "" && c.BuildRevision == "" {
		c.BuildVersion, c.BuildRevision = stamp.Read()
	}
	return c
}

// settings are what a Config and its environment say together.
type settings struct {
	variables.Worker
	// drain and silence are 0 if they are switched off.
	drain, silence time.Duration
}

var (
	applicationName = regexp.MustCompile(`^[a-z0-9_-]{3,256}$`)
	versionName     = regexp.MustCompile(`^[a-z0-9_-]{1,256}$`)
)

// Validate checks the configuration as [Open] does, with the defaults applied, but without
// connecting to the database. It returns all problems as one joined error. Each matches
// [ErrConfiguration], timing.ErrUnsafe or lease.ErrPlaintext. The error may name the database's
// host, but never quotes DatabaseURL.
func (c Config) Validate() error {
	_, err := c.withDefaults().validate()
	return err
}

func (c Config) validate() (settings, error) {
	var faults []error
	if !applicationName.MatchString(c.Application) {
		faults = append(faults, fmt.Errorf("%w: application name %q must match %s", ErrConfiguration, c.Application, applicationName))
	}
	if !versionName.MatchString(c.Version) {
		faults = append(faults, fmt.Errorf("%w: compatibility version %q must match %s", ErrConfiguration, c.Version, versionName))
	}
	if connection, err := dburl.Parse(c.DatabaseURL); err == nil {
		faults = append(faults, lease.CheckTransport(connection))
	}
	s, common := c.readSettings()
	return s, errors.Join(slices.Concat(faults, common, refuseOverrides(c.Environ))...)
}

// validateForSDK is validate for NewContext. It accepts every name, version and URL that the SDK
// accepts, and the SDK's variables for the application's ID and version.
func (c Config) validateForSDK() (settings, error) {
	s, faults := c.readSettings()
	if err := journal.CheckText("application name", c.Application); err != nil {
		faults = append(faults, fmt.Errorf("%w: %w", ErrConfiguration, err))
	}
	environ := slices.DeleteFunc(slices.Clone(c.Environ), func(entry string) bool {
		return strings.HasPrefix(entry, "DBOS__APPVERSION=") || strings.HasPrefix(entry, "DBOS__APPID=")
	})
	return s, errors.Join(append(faults, refuseOverrides(environ)...)...)
}

// readSettings reads the variables, and checks all that does not depend on the way of running.
func (c Config) readSettings() (s settings, faults []error) {
	s.Worker, faults = variables.ReadWorker(c.Environ)
	faults = append(append(c.checkLimits(), c.checkSDK()), faults...)
	s.Replay.WorkersMove = s.Replay.WorkersMove || c.MoveWorkflows
	var name string
	s.drain, name = chooseDuration(c.DrainTime, "DrainTime", s.DrainTime, variables.DrainTime, c.Timing.Drain())
	if s.drain < 0 || s.drain > c.Timing.StepExecute {
		faults = append(faults, fmt.Errorf("%w: %s must be a duration such as 90s, and at most the budget of a step, %s", ErrConfiguration, name, c.Timing.StepExecute))
	}
	s.silence, name = chooseDuration(c.SilenceTime, "SilenceTime", s.SilenceTime, variables.SilenceTime, timing.Silence)
	if s.silence != 0 && (s.silence < timing.ShortestSilence || s.silence > timing.LongestLease) {
		faults = append(faults, fmt.Errorf("%w: %s must be a duration from %s to %s, or 0s to switch it off", ErrConfiguration, name, timing.ShortestSilence, timing.LongestLease))
	}
	if err := c.Timing.Validate(); err != nil {
		faults = append(faults, err)
	}
	if err := c.Limits.Validate(); err != nil {
		faults = append(faults, fmt.Errorf("%w: %w", ErrConfiguration, err))
	}
	if _, err := dburl.Parse(c.DatabaseURL); err != nil {
		faults = append(faults, fmt.Errorf("%w: database url: %w", ErrConfiguration, pgerr.WithoutURL(err)))
	}
	return s, faults
}

// chooseDuration returns a duration that is set by a field of Config or, if that is 0, by a variable,
// and the name under which it was set. A field of -1 switches the feature off, and gives 0.
func chooseDuration(field time.Duration, fieldName string, variable *time.Duration, variableName string, otherwise time.Duration) (_ time.Duration, name string) {
	switch {
	case field == -1:
		return 0, fieldName
	case field != 0:
		return field, fieldName
	case variable != nil:
		return *variable, variableName
	}
	return otherwise, fieldName
}

// checkLimits returns an error for each value that is out of range. Each matches ErrConfiguration
// and wraps a *journal.RequestError.
func (c Config) checkLimits() (faults []error) {
	add := func(err error) {
		if err != nil {
			faults = append(faults, fmt.Errorf("%w: %w", ErrConfiguration, err))
		}
	}
	for _, q := range c.Queues {
		if err := q.check(); err != nil {
			add(fmt.Errorf("queue %.60q: %w", q.Name, err))
		}
	}
	add(journal.CheckText("build version", c.BuildVersion))
	add(journal.CheckText("build revision", c.BuildRevision))
	if connections := cmp.Or(c.JournalConnections, defaultJournalConnections); connections < 2 {
		add(journal.Invalid("JournalConnections", "must be at least 2, because the SDK keeps one connection for notifications"))
	}
	if c.Retention != 0 && c.Retention < c.Timing.RetentionEvery {
		add(journal.Invalid("retention", "must be at least %s; coordination.KeepForever switches the deletion off", c.Timing.RetentionEvery))
	}
	return faults
}

// checkSDK refuses a release of the SDK that was not reviewed, unless the risk is accepted.
func (c Config) checkSDK() error {
	if err := undocumented.CheckRelease(); err != nil && !c.AcceptUnreviewedSDK {
		return fmt.Errorf("%w: %w; build with a reviewed release, or accept the risk with coordination.WithUnreviewedSDK, "+
			"Config.AcceptUnreviewedSDK or Service.AcceptUnreviewedSDK", ErrConfiguration, err)
	}
	return nil
}

// refuseOverrides returns an error for each variable that would override the SDK's configuration.
// An overridden executor ID would no longer match the lease, and an overridden version would mix
// the work of incompatible builds. With a Conductor key, Conductor would recover workflows too.
func refuseOverrides(environ []string) []error {
	var faults []error
	for _, entry := range environ {
		name, value, _ := strings.Cut(entry, "=")
		if value == "" {
			continue
		}
		if strings.HasPrefix(name, "DBOS__") || name == "DBOS_CONDUCTOR_KEY" || name == "DBOS_CONDUCTOR_URL" || name == "DBOS_DOMAIN" {
			faults = append(faults, fmt.Errorf("%w: unset %s", errOverride, name))
		}
	}
	return faults
}

const autoUpgradeUnsupported = "AutoUpgrade is not supported: it would move workflows that a live worker owns, without asking for its lease"

// refuseAutoUpgrade returns an error if a workflow was registered with dbos.WithAutoUpgrade(true).
func refuseAutoUpgrade(sdk dbos.Context) error {
	if slices.ContainsFunc(dbos.ListRegisteredWorkflows(sdk), func(w dbos.WorkflowRegistryEntry) bool { return undocumented.AutoUpgrades(w) }) {
		return fmt.Errorf("%w: %s; remove dbos.WithAutoUpgrade", ErrConfiguration, autoUpgradeUnsupported)
	}
	return nil
}

// concurrency returns the configured concurrency of each queue.
func (c Config) concurrency() map[string]int {
	limits := map[string]int{}
	for _, q := range c.Queues {
		limits[q.Name] = q.Concurrency
	}
	return limits
}
