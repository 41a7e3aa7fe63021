package coordination

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/coordination/monitor"
	"github.com/kesita/platform/coordination/pgerr"
)

// Health returns a handler for four GET paths. Mount it at "/health/". Package worker/app serves
// these paths by itself.
//
//   - /health/live always answers 200. It does not use the database, so an outage does not make a
//     supervisor restart every worker.
//   - /health/startup answers 200 from the launch until the shutdown begins, and 503 otherwise.
//   - /health/ready does the same, but also answers 503 while a check of [Runtime.Readiness] fails.
//   - /health/pause answers after five seconds. As a preStop hook, it lets Kubernetes take the pod
//     out of its Services before SIGTERM.
func (r *Runtime) Health() http.Handler { return r.health.Handler() }

// Readiness returns the checks that must pass for this worker to be ready. [Runtime.Health] runs
// them already. Use Readiness to pass them to a monitor.Health of your own, together with the
// service's checks. They require that:
//
//   - the watchdog has not tripped;
//   - the database confirms the lease now, which costs one query, and has not refused the worker's login;
//   - the lease renewal, the recovery scan and the probe have each succeeded recently;
//   - every pool from [Runtime.OpenPool] has a free connection.
//
// "Recently" means within the task's own period plus Timing.ReadinessSlack (10 s), so that a single late
// renewal does not make the worker unready.
func (r *Runtime) Readiness() []monitor.Check {
	recent := func(part string, reason event.Reason, period time.Duration) monitor.Check {
		return monitor.Check{Name: part, Reason: reason, Run: func(context.Context) error {
			if age := r.watchdog.Ages()[part]; age > period+r.config.Timing.ReadinessSlack() {
				return fmt.Errorf("%s is %s old", part, age)
			}
			return nil
		}}
	}
	t := r.config.Timing
	return []monitor.Check{
		{Name: "verdict", ReasonOf: func(error) event.Reason { return r.watchdog.Reason() }, Run: func(context.Context) error {
			if r.watchdog.Reason() != "" {
				return fmt.Errorf("watchdog: %s", r.watchdog.Reason())
			}
			return nil
		}},
		{Name: "lease", ReasonOf: leaseReason, Run: func(ctx context.Context) error {
			if r.loginWatch.refused() {
				return errLoginRefused
			}
			_, err := r.lease.Check(ctx)
			return err
		}},
		recent(partRenewal, event.RenewalStalled, t.Renew),
		recent(partScan, event.ScanStalled, t.Scan),
		recent(partProbe, event.ProbeStalled, t.Probe+t.ProbePoll()),
		{Name: "pool", Reason: event.PoolExhausted, Run: r.freeConnection},
	}
}

// freeConnection returns an error if the service holds every connection of a pool. Nothing else
// would notice, because lease renewals and checks have connections of their own.
func (r *Runtime) freeConnection(ctx context.Context) error {
	for _, pool := range r.pools {
		if err := pool.Free(ctx); err != nil {
			return err
		}
	}
	return nil
}

// leaseReason distinguishes a lost lease from an unreachable database.
func leaseReason(err error) event.Reason {
	if pgerr.Of(err) == pgerr.Fenced {
		return event.LeaseLost
	}
	return event.DatabaseDown
}

// Usage is a snapshot of the resources that an executor holds. For its activity over time, see
// [Config.Observer].
type Usage struct {
	Application, Version string
	// LeaseLeft is the time until the lease expires, measured from the last renewal by this
	// process's clock. It is never negative.
	LeaseLeft time.Duration
	// Workflows is the number of workflows that are running in this process.
	Workflows int
	// Pools holds the statistics of the connection pools by purpose: "control" for lease checks and
	// recovery scans, "journal" for the SDK, and "business" for the pools from [Runtime.OpenPool]
	// and [NewPool].
	Pools map[string][]*pgxpool.Stat
}

// Usage returns the executor's current usage. It does not query the database, so it works during an
// outage.
func (r *Runtime) Usage() Usage {
	if r.Replaying() {
		return Usage{Application: r.config.Application, Version: r.config.Version}
	}
	r.statsMu.Lock()
	defer r.statsMu.Unlock()
	pools := map[string][]*pgxpool.Stat{}
	for purpose, list := range r.stats {
		for _, stat := range list {
			pools[purpose] = append(pools[purpose], stat())
		}
	}
	return Usage{
		Application: r.config.Application, Version: r.config.Version, LeaseLeft: max(0, time.Until(r.lease.Deadline())),
		Workflows: len(r.runs.Active()), Pools: pools,
	}
}

// The purposes in Usage.Pools.
const (
	controlPool  = "control"
	journalPool  = "journal"
	businessPool = "business"
)

func (r *Runtime) reportPool(purpose string, stat func() *pgxpool.Stat) {
	r.statsMu.Lock()
	defer r.statsMu.Unlock()
	r.stats[purpose] = append(r.stats[purpose], stat)
}

// Observe adds an observer, which is called in addition to [Config.Observer] for activities that
// begin from now on. It is safe for concurrent use, and ignores nil. metrics.Attach calls it.
func (r *Runtime) Observe(observer event.Observer) {
	for observer != nil {
		before, both := r.observer.Load(), observer
		if before != nil {
			both = before.Then(observer)
		}
		if r.observer.CompareAndSwap(before, &both) {
			return
		}
	}
}

// observe passes an activity of the Runtime's log on to the current observers.
func (r *Runtime) observe(ctx context.Context, activity event.Activity, attrs ...slog.Attr) (context.Context, event.End) {
	if observer := r.observer.Load(); observer != nil {
		return (*observer)(ctx, activity, attrs...)
	}
	return ctx, func(error, ...slog.Attr) {}
}

func (r *Runtime) refused(err error) {
	_, end := r.log.Begin(context.Background(), event.RefusedWrite)
	end(err)
}
