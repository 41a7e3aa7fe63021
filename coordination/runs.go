package coordination

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"time"

	"github.com/dbos-inc/dbos-transact-golang/dbos"

	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/coordination/internal/plain"
	"github.com/kesita/platform/coordination/internal/runfence"
	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/coordination/lease"
	"github.com/kesita/platform/coordination/loop"
	"github.com/kesita/platform/coordination/workflow"
)

// managedRuns are the runs of a worker of our own, all of which belong to package workflow.
type managedRuns struct{ r *Runtime }

func (m managedRuns) Running() []string                  { return m.r.host.Running() }
func (m managedRuns) Active() map[string]time.Time       { return m.r.host.Active() }
func (m managedRuns) Between() []workflow.Run            { return m.r.host.Between() }
func (m managedRuns) Knows(name, configName string) bool { return m.r.host.Knows(name, configName) }

// RanSince implements recovery.Host. It leaves out a run that has met an outage, which explains why its outcome is missing.
func (m managedRuns) RanSince(id string, since time.Time) bool {
	return m.r.host.RanSince(id, since) && !m.r.watchdog.ExcusedWithin(time.Since(since))
}

func (managedRuns) inRun(ctx context.Context) bool {
	_, managed := runfence.From(ctx)
	return managed
}

func (managedRuns) fenceOf(ctx context.Context) *runfence.Run {
	run, _ := runfence.From(ctx)
	return run
}

// surrender does nothing, because a run of package workflow notices that its fence has ended.
func (managedRuns) surrender(string) {}

// noteFault and noteRefusal do nothing, because package workflow examines the errors of its steps.
func (managedRuns) noteFault(context.Context, error) {}
func (managedRuns) noteRefusal(context.Context)      {}

// plainRuns adds the workflows that are registered directly with the SDK.
type plainRuns struct {
	managedRuns
	plain *plain.Runs
}

func (p plainRuns) inRun(ctx context.Context) bool {
	return p.managedRuns.inRun(ctx) || p.plain.InRun(ctx)
}
func (p plainRuns) fenceOf(ctx context.Context) *runfence.Run { return p.plain.FenceOf(ctx) }
func (p plainRuns) surrender(workflowID string)               { p.plain.Surrender(workflowID) }
func (p plainRuns) noteFault(ctx context.Context, err error)  { p.plain.Fault(ctx, err) }
func (p plainRuns) noteRefusal(ctx context.Context)           { p.plain.Refused(ctx) }

// Running implements monitor.Host.
func (p plainRuns) Running() []string {
	probe := p.r.journal.ProbeQueue()
	return slices.DeleteFunc(p.plain.Running(), func(id string) bool { return id == probe })
}

// Active implements recovery.Host. The SDK does not report when its own workflows started, so they
// have the zero time.
func (p plainRuns) Active() map[string]time.Time {
	active := p.managedRuns.Active()
	for _, id := range p.Running() {
		if _, listed := active[id]; !listed {
			active[id] = time.Time{}
		}
	}
	return active
}

// Between implements monitor.Host. The SDK's own workflows get negative numbers, so that these
// cannot collide with the numbers that package workflow assigns.
func (p plainRuns) Between() []workflow.Run {
	return append(p.managedRuns.Between(), p.unmanaged(p.r.progress.Idle())...)
}

// inStep implements monitor.Config.InPlainStep.
func (p plainRuns) inStep() []workflow.Run { return p.unmanaged(p.r.progress.InStep()) }

// unmanaged leaves out the probe and the workflows of package workflow.
func (p plainRuns) unmanaged(list []plain.Idle) (kept []workflow.Run) {
	managed := p.managedRuns.Active()
	for _, run := range list {
		if _, own := managed[run.WorkflowID]; !own && run.WorkflowID != p.r.journal.ProbeQueue() {
			kept = append(kept, workflow.Run{Number: -run.Number, WorkflowID: run.WorkflowID, Moved: run.Moved})
		}
	}
	return kept
}

// Knows implements recovery.Host.
func (p plainRuns) Knows(name, configName string) bool {
	if p.managedRuns.Knows(name, configName) {
		return true
	}
	_, registered := p.r.sdkWorkflows()[journal.SDKName(name, configName)]
	return registered
}

// sdkWorkflows returns the workflows of dbos.RegisterWorkflow, by the names under which the SDK
// finds them.
func (r *Runtime) sdkWorkflows() map[string]dbos.WorkflowRegistryEntry {
	registered := map[string]dbos.WorkflowRegistryEntry{}
	for _, w := range dbos.ListRegisteredWorkflows(r.sdk) {
		if name := cmp.Or(w.Name, w.FQN); !r.host.Knows(name, w.ConfigName) {
			registered[journal.SDKName(name, w.ConfigName)] = w
		}
	}
	return registered
}

// newHandovers returns the loop that ends this process's runs of workflows which are back in their queues,
// so that a peer may claim them. The poll of the peers wakes it when there is such a workflow.
func (r *Runtime) newHandovers() *loop.Loop {
	t := r.config.Timing
	// For one polling interval the workflow is left to this process. Before DBOS 1.6, a run that is
	// still in its step then simply goes on, as it does without Kesita.
	return loop.New(loop.Every(t.Summary), loop.Lasting(r.log, "handovers", t.Blind(), func(ctx context.Context) error {
		return r.journal.HandOver(ctx, t.QueuePoll, r.endRun)
	}))
}

// endRun ends this process's run of a workflow, and reports whether it can no longer write.
func (r *Runtime) endRun(workflowID string) (quiet bool) {
	r.runs.surrender(workflowID)
	run := r.fence.Latest(workflowID)
	if run == nil {
		return true
	}
	run.End()
	return run.Quiet()
}

// terminate implements runfence.Terminate.
func (r *Runtime) terminate(ctx context.Context, sessions []runfence.Session) (int, error) {
	ages := map[uint32]time.Duration{}
	for _, session := range sessions {
		if session.Pooled {
			own, err := lease.StillOwn(ctx, r.control, r.identity.ExecutorID, []uint32{session.PID})
			if err != nil {
				return 0, err
			}
			if len(own) == 0 {
				continue
			}
		}
		ages[session.PID] = time.Since(session.Since)
	}
	return r.logins.EndOwnSessions(ctx, r.control, r.identity.ExecutorID, ages)
}

// parkMisfit sets aside a claimed workflow whose history does not fit this code. claim is the number of
// the claim, or 0 for the current one. After an error, recovery.Claims puts the workflow back into its
// queue, and the next run finds the difference again.
func (r *Runtime) parkMisfit(ctx context.Context, workflowID string, claim int64, difference string) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), r.config.Timing.Statement)
	defer cancel()
	switch parked, err := r.journal.ParkMisfit(ctx, workflowID, claim, difference); {
	case err != nil:
		r.log.Warn(ctx, event.Coordination, event.ObservationFailed, slog.String("workflow_id", workflowID), event.Fault(err))
	case parked:
		r.log.Error(ctx, event.Stray, event.CodeChanged, slog.String("workflow_id", workflowID), slog.String("fault", difference))
		r.dispatch.Freed()
	}
}

// returnPanicked implements workflow.HostConfig.Panicked.
func (r *Runtime) returnPanicked(ctx context.Context, workflowID string) bool {
	ctx, cancel := context.WithTimeout(runfence.Detach(context.WithoutCancel(ctx)), r.config.Timing.Statement)
	defer cancel()
	returned, id := journal.MovedOn, slog.String("workflow_id", workflowID)
	claims, err := r.journal.OwnClaims(ctx)
	if i := slices.IndexFunc(claims, func(c journal.Claim) bool { return c.WorkflowID == workflowID }); i >= 0 {
		returned, err = r.journal.ReturnClaim(ctx, claims[i], journal.Return{})
	}
	if err != nil {
		r.log.Warn(ctx, event.Coordination, event.ObservationFailed, id, event.Fault(err))
	} else if returned == journal.LastChance {
		r.log.Warn(ctx, event.RecoveryWarning, event.LastChance, id)
	}
	return err == nil
}

// returnDropped requeues a claim that the SDK has dropped because an earlier run of the workflow
// was still active in this process. That happens when a workflow is woken right after it began to
// wait, so the attempt is refunded. It blocks the goroutine that the SDK started for the claim.
// Errors are ignored, because recovery.Claims finds the claim later.
func (r *Runtime) returnDropped(workflowID string) {
	claims, _ := r.journal.OwnClaims(r.sdk)
	for _, claim := range claims {
		if claim.WorkflowID == workflowID && r.host.LeavesToWait(r.sdk, workflowID) {
			_, _ = r.journal.ReturnClaim(r.sdk, claim, journal.Return{Refund: true})
		}
	}
}
