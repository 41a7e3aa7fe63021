package workflow

import (
	"cmp"
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/dbos-inc/dbos-transact-golang/dbos"

	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/coordination/internal/runfence"
	"github.com/kesita/platform/coordination/internal/signin"
	"github.com/kesita/platform/coordination/internal/undocumented"
	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/coordination/pgerr"
	"github.com/kesita/platform/coordination/timing"
	"github.com/kesita/platform/internal/tracing"
)

// HostConfig holds the dependencies of a [Host], and applications do not need it.
type HostConfig struct {
	Store  journal.Store
	Timing timing.Timing
	Limits Limits
	Log    *event.Log
	// CheckLease asks the database whether this executor's lease is valid, and how long it has
	// left.
	CheckLease func(ctx context.Context) (left time.Duration, err error)
	// IsOutage reports whether a step's error means that the database is out of service; see
	// lease.Lease.IsOutage. If it is nil, only a connection that died counts.
	IsOutage func(ctx context.Context, err error) bool
	// Trip trips the watchdog, which ends the process.
	Trip func(reason event.Reason, attrs ...slog.Attr)
	// Blame records that the process is ending because of this workflow, so that no other workflow
	// loses an attempt.
	Blame func(workflowID string)
	// Patient makes a run end without an outcome, where an error of the database would otherwise end the process.
	// Its workflow continues from the journal.
	Patient bool
	// Fence stops the writes of a run whose workflow has another. It may be nil.
	Fence *runfence.Fence
	// Failed records the step at which a workflow failed. It may be nil.
	Failed func(ctx context.Context, workflowID string, number int, step, fault string) error
	// Misfit parks a workflow whose history does not fit this code. It may be nil.
	Misfit func(ctx context.Context, workflowID, difference string)
	// Panicked takes an attempt from a claimed workflow, and returns it to its queue or quarantines it. It reports whether it did.
	// If it is nil, as in the test kit and the replay check, a panic calls Trip.
	Panicked func(ctx context.Context, workflowID string) bool
	// Left is called when a run has ended without an outcome, for example to wait, and has freed
	// its slot in the queue. It may be nil.
	Left func()
	// Succeeded is called in place of Left when a run has recorded its workflow's output without the
	// SDK. It may be nil.
	Succeeded func(workflowID string)
	// RunsOn reports whether a workflow may begin a step after this pause, although the worker drains. It may be nil.
	RunsOn func(workflowID string, pause time.Duration) bool
	// Traces opens the spans of runs. It may be nil.
	Traces *tracing.Runs
}

// Host runs the workflows of one executor, and applications do not need it. coordination.Open creates it. Its methods are exported for
// package coordination and the test kit.
type Host struct {
	config HostConfig
	sdk    dbos.Context
	// inside is set together with sdk.
	inside func() (*undocumented.Inside, error)
	// schedules is used only by the goroutine that calls Tick, once the worker is launched.
	schedules []*schedule
	// steps maps each running *step to the time at which it began.
	steps sync.Map
	// queues caches the names of the queues that are known to exist.
	queues sync.Map
	// draining is closed by Drain.
	draining chan struct{}

	// mu guards the fields below.
	mu sync.Mutex
	// runs holds the active runs by number. A workflow may have two: an old one that is still being
	// cancelled, and its successor.
	runs    map[int64]*run
	entries int64
	// ended records how each workflow's last run ended. Entries older than Timing.RunMemory are
	// removed, and pruned is when that last happened.
	ended  map[string]runEnd
	pruned time.Time
	names  map[string]body
	// refused joins the errors of all calls of Register that were refused.
	refused error
	// sealed is set once no schedule may be added.
	sealed bool
	// transactions is the store in which RunTransaction runs. If it is nil, HostConfig.Store is
	// used.
	transactions journal.Store
}

// NewHost returns a Host without workflows, and applications do not need it. A worker must call [Host.Attach] before it registers any.
func NewHost(config HostConfig) *Host {
	registerFailureType()
	config.Limits = config.Limits.withDefaults()
	return &Host{config: config, runs: map[int64]*run{}, ended: map[string]runEnd{}, names: map[string]body{}, draining: make(chan struct{})}
}

// Bind returns ctx unchanged.
//
// Deprecated: a workflow's context already refers to its host.
func (*Host) Bind(ctx context.Context) context.Context { return ctx }

// Attach gives the host the SDK's root context, with which [Register] then registers workflows.
func (h *Host) Attach(sdk dbos.Context) {
	h.sdk, h.inside = sdk, sync.OnceValues(func() (*undocumented.Inside, error) { return undocumented.LookInside(sdk) })
}

// TransactIn makes [RunTransaction] use store, so that slow transactions cannot take the
// connections that checkpoints and probes need. Only the first call has an effect.
func (h *Host) TransactIn(store journal.Store) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.transactions = cmp.Or(h.transactions, store)
}

func (h *Host) transactionStore() journal.Store {
	h.mu.Lock()
	defer h.mu.Unlock()
	return cmp.Or(h.transactions, h.config.Store)
}

// Knows reports whether this host can run a claimed workflow. That requires that name was
// registered, and that the workflow's configName is the one that [Register] uses.
func (h *Host) Knows(name, configName string) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.names[name] != nil && configName == Definition(name).ConfigName()
}

// Names returns the sorted names of the registered workflows.
func (h *Host) Names() []string {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.Sorted(maps.Keys(h.names))
}

// endProcess trips the watchdog. It blames the workflow of ctx, unless cause is a lost lease or a
// database outage. It then blocks until ctx ends, because an error returned any earlier would be
// recorded as the workflow's own failure. After a failed checkpoint, a patient host only aborts the run.
func (h *Host) endProcess(ctx context.Context, reason event.Reason, cause error, attrs ...slog.Attr) error {
	if reason == event.CheckpointFailed && pgerr.Of(cause) != pgerr.Fenced && h.abort(ctx, attrs...) {
		return errReplaced
	}
	h.config.Trip(reason, attrs...)
	if r, class := runOf(ctx), pgerr.Of(cause); r != nil && class != pgerr.Fenced && class != pgerr.Outage && !signin.Refused(cause) {
		h.config.Blame(r.WorkflowID)
	}
	<-ctx.Done()
	return ctx.Err()
}

// abort ends the run of ctx if the host is patient, and reports whether it did. recovery.Claims then puts the
// workflow back into its queue.
func (h *Host) abort(ctx context.Context, attrs ...slog.Attr) bool {
	r := runOf(ctx)
	if !h.config.Patient || r == nil || r.fence == nil {
		return false
	}
	r.fence.End()
	_ = r.abortOn(errReplaced)
	h.config.Log.Warn(ctx, event.Workflow, event.Infrastructure, attrs...)
	return true
}

func pause(ctx context.Context, d time.Duration) error {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-timer.C:
		return nil
	}
}
