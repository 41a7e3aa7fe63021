package inspect

// Check names one check of kesita doctor. The list is fixed, so scripts may rely on it.
type Check string

// The checks.
const (
	// NoWorker checks that the service has a live worker.
	NoWorker Check = "no_worker"
	// Fence checks, by trying it, that a worker cannot write without a valid lease.
	Fence Check = "fence"
	// GuardFunction checks that the fence's functions are those that the migration installed.
	GuardFunction Check = "guard_function"
	// UnguardedTable checks that every table, partition and foreign table that a worker may write
	// has a complete guard, or is exempt.
	UnguardedTable Check = "unguarded_table"
	// WorkerRights checks that worker logins own nothing, and cannot change any part of the fence.
	WorkerRights Check = "worker_rights"
	// LegacyRights checks that the API and reader logins no longer have the access to all tables
	// that schema version 1 gave them.
	LegacyRights Check = "legacy_rights"
	// PreparedTransaction checks that no worker has left a prepared transaction, which could keep a
	// lease row locked.
	PreparedTransaction Check = "prepared_transaction"
	// CoordinationSchema checks that the coordination schema is that of this release, or a newer
	// one that supports it.
	CoordinationSchema Check = "coordination_schema"
	// Catalog checks that the journal's catalog is supported.
	Catalog Check = "catalog"
	// ExpiredExecutor checks that expired leases have been revoked.
	ExpiredExecutor Check = "expired_executor"
	// UnendableSession checks that no takeover in an adopted database waits for a session that nobody
	// has the right to end.
	UnendableSession Check = "unendable_session"
	// OrphanedPending checks that no pending workflow belongs to an executor that has ended.
	OrphanedPending Check = "orphaned_pending"
	// MissingRegistryRow checks that the owners of pending workflows are in the registry.
	MissingRegistryRow Check = "missing_registry_row"
	// ForeignOwner checks that every owner of pending workflows has an executor ID.
	ForeignOwner Check = "foreign_owner"
	// StrandedVersion checks that every version with unfinished work has a live executor.
	StrandedVersion Check = "stranded_version"
	// EmptyWorkflowID checks that no workflow has an empty ID.
	EmptyWorkflowID Check = "empty_workflow_id"
	// SlowPending checks that the pending workflows of live executors are making progress.
	SlowPending Check = "slow_pending"
	// BlockedQueue checks that no queue is full because ended executors occupy its slots.
	BlockedQueue Check = "blocked_queue"
	// UnservedQueue checks that every queue with work is registered and polled.
	UnservedQueue Check = "unserved_queue"
	// BlockedStep checks that no step has been waiting long for a lock.
	BlockedStep Check = "blocked_step"
	// PausedQueue checks that no queue is paused.
	PausedQueue Check = "paused_queue"
	// WorkflowsFailing checks that the failed and retrying workflows of each name stay below the
	// thresholds of the alert workflows_failing.
	WorkflowsFailing Check = "workflows_failing"
	// FailedWorkflows checks that every workflow that failed within timing.RecentFailure has been
	// retried.
	FailedWorkflows Check = "failed_workflows"
	// Quarantined checks that no quarantined workflow is waiting for an operator.
	Quarantined Check = "quarantined"
	// Unsettled checks that quarantined and cancelled workflows have been settled.
	Unsettled Check = "unsettled"
	// Parked checks that no workflow is parked.
	Parked Check = "parked"
	// HeldSuspect checks that no workflow is held.
	HeldSuspect Check = "held_suspect"
	// LastAttempt checks that no workflow is on its last attempt.
	LastAttempt Check = "last_attempt"
	// AbandonedQueue checks that no probe's queue has outlived its executor.
	AbandonedQueue Check = "abandoned_queue"
	// RetentionBehind checks that finished workflows are deleted when their retention period ends.
	RetentionBehind Check = "retention_behind"
	// MultixactAge checks that vacuum keeps up with the multixacts that the fence's row locks
	// create.
	MultixactAge Check = "multixact_age"
	// MultixactMembers checks that those multixacts leave room in the server's space for their
	// members.
	MultixactMembers Check = "multixact_members"
)

// check is one row of the table of checks.
type check struct {
	id Check
	// query is true if the check is a query over the journal.
	query  bool
	ok     string
	remedy string // the object is {} in prose, '{}' in SQL, {argument} in a shell
}

// Checks returns all checks, in the order of a report.
func Checks() []Check {
	var list []Check
	for _, c := range checks() {
		list = append(list, c.id)
	}
	return list
}

func checks() []check {
	return []check{
		{NoWorker, true, "a worker is alive, or none has been needed yet", startWorkers},
		{Fence, false, "every write without a valid lease was refused, on every table", "stop the workers of this database until the guard is repaired: run the migration of this service, then run kesita doctor again"},
		{GuardFunction, false, "the functions of the fence are those that the migration installed", "find out who changed {}, then run the migration again"},
		{UnguardedTable, false, "every table that workers may write carries the guard", "call workflow_coordination.guard_table('{}') in a migration of the service, and run it; a journal table gets its guard back at the next start of a worker; give a table of another role to the owner first, or call exempt_table if it needs no fence"},
		{WorkerRights, false, "worker logins own nothing and cannot change the fence", "as the owner or an administrator, revoke this privilege from the worker login; the migration grants everything that it needs"},
		{PreparedTransaction, false, "no worker login has left a prepared transaction", "as that login or an administrator: rollback prepared '{}'"},
		{CoordinationSchema, false, "the schema is that of this release, or a newer one that supports it", "use the newest release for the workers, the migration and this program"},
		{Catalog, false, "the journal's catalog is supported", "use the same release for the workers, the migration and this program"},
		{ExpiredExecutor, true, "every expired lease has been revoked", "kesita executors revoke {}"},
		{UnendableSession, true, "no takeover waits for the right to end a session", "as an administrator, grant pg_signal_backend to the owner of workflow_coordination, or end the sessions of {}"},
		{OrphanedPending, true, "no pending work belongs to an executor that has ended", "kesita executors revoke {}; if it has no live peer, start a worker of the same version"},
		{MissingRegistryRow, true, "every owner of pending work is registered", "make sure that this process is no longer running, then: kesita executors revoke {argument} --force"},
		{ForeignOwner, true, "every owner of pending work has an executor ID", "make sure that nothing runs under that name, then: kesita executors adopt {argument} --yes"},
		{StrandedVersion, true, "every version with unfinished work has a live executor", "start a worker of {}; " + orMove},
		{EmptyWorkflowID, true, "no workflow has an empty ID", "find out what submits workflows without an ID, then discard this one: kesita quarantine discard --without-id --yes"},
		{SlowPending, true, "all pending work of live executors is making progress", "kesita explain {argument}"},
		{BlockedQueue, true, "no queue is blocked by the work of lost workers", "run kesita explain on a waiting workflow of queue {}; a takeover frees the slots"},
		{UnservedQueue, true, "every queue with work is served", "start a worker that serves queue {}; if one is running, run kesita explain on the queue's oldest workflow"},
		{BlockedStep, true, "no step has been waiting long for a lock", "kesita explain {argument}"},
		{PausedQueue, true, "no queue is paused", "kesita queues resume {argument}"},
		{WorkflowsFailing, true, "no workflows keep failing or retrying", "find the cause with kesita workflows failures and kesita workflows --state retrying; see docs/runbooks/workflows_failing.md"},
		{FailedWorkflows, true, "no workflow has failed in the last day", "kesita explain {argument}"},
		{Quarantined, true, "no quarantined work", "fix the cause, then: kesita quarantine retry {argument} --yes"},
		{Unsettled, true, "no unsettled work", "check the workers' log for workflow_recovery_settlement of {}"},
		{Parked, true, "no parked work", "deploy a worker that registers this name and fits its history, and the workflow returns automatically; or discard it: kesita quarantine discard {argument} --yes"},
		{HeldSuspect, true, "no work is held back", "kesita quarantine list; held workflows return to their queues automatically, a group at a time"},
		{LastAttempt, true, "no workflow is on its last attempt", "if it did not crash those workers: kesita quarantine grant {argument}"},
		{AbandonedQueue, true, "no abandoned private queues", "a live peer's next scan removes it, so start a worker if there is none; if the executor is unknown, delete queue {} as the owner"},
		{RetentionBehind, true, "old finished workflows are deleted in time", "a running worker of {} catches up automatically; if the age keeps growing, look for retention_failed in the workers' log"},
		{MultixactAge, true, "vacuum keeps up with the multixacts of row locks", "as the owner of the database: vacuum (freeze); if the age of {} stays, an old transaction, a prepared one or a replication slot is holding vacuum back, and must be ended"},
		{MultixactMembers, true, "the multixacts of row locks use less than half of their space", "as an administrator: end old transactions, prepared ones and unused replication slots, then run vacuum (freeze) in each database, first in {}; see docs/runbooks/work_stuck.md"},
		{LegacyRights, false, "API and reader have only the rights that migrations allow them", "when no program built for the first release uses these logins (docs/upgrade.md): kesita migrate --revoke-legacy-rights"},
	}
}
