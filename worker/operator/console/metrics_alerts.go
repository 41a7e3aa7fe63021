package console

import (
	"strings"

	signal "github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/coordination/inspect"
	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/worker/metrics"
)

// This file has the metrics that the alert rules read. They are gauges of what the database holds,
// so they survive the worker that they are about, and a restart of the console.

// subject makes a label value of an ID. The reading limits how many there are at a time.
func subject(id string) string {
	if id == inspect.More {
		return metrics.Other
	}
	return new(metrics.Label).Value(id)
}

func (all samples) addService(r Reading) {
	s := series{application: r.Application}.with("service", r.Service)
	workers := s.named("kesita_service_workers", "Workers of all versions with a valid lease; 0 when there is none.")
	all.add(workers, 0)
	for _, w := range r.Workers {
		if w.Live {
			all.add(workers, 1)
		}
	}
	all.add(s.named("kesita_needed_workers", "Workers that the running and waiting workflows of the current version need, within the queues' limits."), r.NeededWorkers)
	all.add(s.named("kesita_database_connections", "Sessions of the whole database server."), r.Alerts.Connections)
	all.add(s.named("kesita_database_max_connections", "Sessions that the server allows, without those reserved for administrators."), r.Alerts.MaxConnections)
}

// addLeases reports each worker as the database sees it. A frozen worker answers no scrape, so its
// own metrics cannot show it.
func (all samples) addLeases(r Reading) {
	s := series{application: r.Application}
	for _, w := range r.Workers {
		all.age(s.with("executor_id", w.ExecutorID.String()).and("host", subject(w.Host)).
			named("kesita_lease_renewal_age_seconds", "Time since a worker last renewed its lease, until the lease is released or revoked."), r.Now, &w.HeartbeatAt)
	}
	for _, w := range r.Alerts.Lost {
		all.age(s.with("executor_id", w.ExecutorID.String()).and("host", subject(w.Host)).
			named("kesita_lost_worker_age_seconds", "Time since a worker's lease expired or was revoked, for 30 minutes."), r.Now, &w.LostAt)
	}
}

func (all samples) addFlagged(r Reading) {
	s := series{application: r.Application}.with("workflow_id", "")
	of := map[journal.Condition]series{
		journal.ConditionQuarantined:       s.named("kesita_quarantined_workflows", "Quarantined workflows that nobody has retried or discarded."),
		journal.ConditionParked:            s.named("kesita_parked_workflows", "Workflows whose name no worker knows, or whose history does not fit the code."),
		journal.ConditionSettlementFailing: s.named("kesita_settlement_failures", "Failed attempts to settle a workflow that is still not settled."),
	}
	for _, none := range of {
		all.add(none, 0)
	}
	for _, f := range r.Alerts.Flagged {
		id := metrics.Other
		if f.WorkflowID != nil {
			id = subject(*f.WorkflowID)
		}
		all.add(of[f.Condition].with("workflow_id", id), f.Count)
	}
}

// addFindings reports findings of kesita doctor. application is the name in the database, which
// lacks the number that r.Application may have.
func (all samples) addFindings(r Reading, application string) {
	s := series{application: r.Application}
	last := s.with("workflow_id", "").named("kesita_last_attempt_workflows", "Workflows that one more lost worker quarantines.")
	stranded := s.with("version", "").named("kesita_stranded_workflows", "Unfinished workflows of a version that no worker runs, while other versions run.")
	stuck := s.with("reason", "").and("subject", "").named("kesita_stuck_workflows", "Claimed workflows that no takeover moves.")
	members := s.named("kesita_multixact_members", "Estimated members of the server's multixacts, which has room for 2^32; 0 while less than half is in use.")
	failing := s.with("workflow_name", "").named("kesita_failing_workflows", "Recently failed and retrying workflows of a name that has reached the service's thresholds.")
	for _, none := range []series{last, failing, stranded, stuck, members} {
		all.add(none, 0)
	}
	// The reasons are those of the workers' log, which the runbook goes by.
	reasons := map[inspect.Check]signal.Reason{
		inspect.MissingRegistryRow: signal.OwnerUnregistered, inspect.ForeignOwner: signal.OwnerUnregistered,
		inspect.OrphanedPending: signal.TakeoverOverdue, inspect.EmptyWorkflowID: signal.WithoutID, inspect.UnendableSession: signal.NeedsSignalRight,
	}
	for _, f := range r.Findings {
		switch {
		case f.Count == 0: // a check that could not be made
		case f.Check == inspect.LastAttempt && f.Object == inspect.More:
			all.add(last.with("workflow_id", metrics.Other), f.Count)
		case f.Check == inspect.LastAttempt:
			all.add(last.with("workflow_id", subject(f.Object)), 1)
		case f.Check == inspect.StrandedVersion:
			all.add(stranded.with("version", subject(strings.TrimPrefix(f.Object, application+" "))), f.Count)
		case f.Check == inspect.WorkflowsFailing:
			all.add(failing.with("workflow_name", subject(f.Object)), f.Count)
		case f.Check == inspect.MultixactMembers:
			all.add(members, f.Count)
		case reasons[f.Check] != "" && f.Severity == inspect.Error:
			all.add(stuck.with("reason", string(reasons[f.Check])).and("subject", subject(f.Object)), f.Count)
		}
	}
}
