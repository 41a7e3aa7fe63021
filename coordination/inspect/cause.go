package inspect

import (
	"cmp"
	"fmt"
	"time"

	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/internal/variables"
)

// Cause is the reason for a workflow's current state. The list is fixed, so scripts may rely on it.
type Cause string

// The causes.
const (
	// CauseNoWorker means that the service has no live worker. For an unfinished workflow, it takes
	// precedence over every other cause.
	CauseNoWorker Cause = "no_worker"
	// CauseRunning means that a live executor has claimed the workflow.
	CauseRunning Cause = "running"
	// CauseBlocked means that its step is waiting for a lock that another session holds.
	CauseBlocked Cause = "blocked"
	// CauseQueuePaused means that its queue is paused.
	CauseQueuePaused Cause = "queue_paused"
	// CauseDue means that nothing is in its way, and a worker's next poll will claim it.
	CauseDue Cause = "due"
	// CauseWaitingForCapacity means that all slots of its queue are occupied.
	CauseWaitingForCapacity Cause = "waiting_for_capacity"
	// CauseRateLimited means that its queue has reached the rate limit for this period.
	CauseRateLimited Cause = "rate_limited"
	// CauseDelayed means that it was submitted with a delay that has not passed yet.
	CauseDelayed Cause = "delayed"
	// CauseSleeping means that it is in a durable sleep.
	CauseSleeping Cause = "sleeping"
	// CauseRetrying means that a step has failed and is tried again.
	CauseRetrying Cause = "retrying"
	// CauseWaitingForMessage means that it is waiting for a message.
	CauseWaitingForMessage Cause = "waiting_for_message"
	// CauseWaitingForEvent means that it is waiting for an event of another workflow.
	CauseWaitingForEvent Cause = "waiting_for_event"
	// CauseWaitingForChild means that it is waiting for a child.
	CauseWaitingForChild Cause = "waiting_for_child"
	// CauseVersionNotRunning means that its application and version have no live worker. For an
	// unclaimed workflow, it takes precedence over whatever else the workflow waits for.
	CauseVersionNotRunning Cause = "version_not_running"
	// CauseOwnerNotRegistered means that it was claimed by a process that is not in the registry.
	CauseOwnerNotRegistered Cause = "owner_not_registered"
	// CauseTakeoverDue means that its owner's lease has ended, and a peer will take it over.
	CauseTakeoverDue Cause = "takeover_due"
	// CauseOwnerFrozen means that its owner's lease has ended, but an open transaction of that
	// owner blocks the takeover.
	CauseOwnerFrozen Cause = "owner_frozen"
	// CauseHeldSuspect means that it is held, because it has lost two or more attempts.
	CauseHeldSuspect Cause = "held_suspect"
	// CauseParked means that no worker had registered its name, or had code that fits its history.
	CauseParked Cause = "parked"
	// CauseQuarantined means that it has lost its last attempt, or was discarded.
	CauseQuarantined Cause = "quarantined"
	// CauseCancelled means that it was cancelled, on request or at its deadline.
	CauseCancelled Cause = "cancelled"
	// CauseFailed means that it ended with an error.
	CauseFailed Cause = "failed"
	// CauseFinished means that it succeeded.
	CauseFinished Cause = "finished"
	// CauseStray means that a worker claimed it and put it back, because it did not run or it panicked.
	CauseStray Cause = "stray"
	// CauseQueueNotRegistered means that its queue does not exist, so no worker polls it.
	CauseQueueNotRegistered Cause = "queue_not_registered"
	// CauseQueueNotServed means that its queue exists and has a free slot, but no worker claims
	// from it.
	CauseQueueNotServed Cause = "queue_not_served"
	// CauseWithoutID means that its ID is empty. The ID is what prevents a duplicate execution, so
	// such a workflow is never taken over.
	CauseWithoutID Cause = "without_id"
	// CauseNotFound means that there is no such workflow.
	CauseNotFound Cause = "not_found"
)

// Causes returns all causes.
func Causes() []Cause {
	return []Cause{
		CauseNoWorker, CauseRunning, CauseBlocked, CauseQueuePaused,
		CauseDue, CauseWaitingForCapacity, CauseRateLimited, CauseDelayed,
		CauseSleeping, CauseRetrying, CauseWaitingForMessage, CauseWaitingForEvent, CauseWaitingForChild,
		CauseVersionNotRunning, CauseOwnerNotRegistered, CauseTakeoverDue,
		CauseOwnerFrozen, CauseHeldSuspect, CauseParked, CauseQuarantined, CauseCancelled, CauseFailed, CauseFinished, CauseStray, CauseQueueNotRegistered, CauseQueueNotServed, CauseWithoutID, CauseNotFound,
	}
}

// diagnosis is a cause with its explanation and its remedy; see Explanation.
type diagnosis struct {
	cause       Cause
	why, remedy string
	command     string
	until       *time.Time
}

const startWorkers = "start the service's workers, or check their log if they fail to start; the first worker that starts continues the work"

// orMove is the second remedy for stranded work.
const orMove = "or move the work that fits to the current version, by running its binary with " + variables.ReplayMode + "=move"

func diagnose(s *journal.Situation) diagnosis {
	if !s.Workflow.AnyWorker && !s.State.Terminal() {
		return diagnosis{cause: CauseNoWorker, why: "no worker of this service is alive (" + s.Workflow.DatabaseApplication + ")", remedy: startWorkers, command: "kesita executors"}
	}
	if s.ID == "" && (s.State == journal.Waiting || s.State == journal.Claimed) {
		return diagnosis{
			cause: CauseWithoutID, why: "its ID is empty, so a duplicate execution could not be prevented and it is never taken over",
			remedy: "find out what submits workflows without an ID, then discard this one", command: "kesita quarantine discard --without-id --yes",
		}
	}
	switch s.State {
	case journal.Failed:
		return failed(s)
	case journal.Succeeded:
		return diagnosis{cause: CauseFinished, why: "it " + string(s.State), remedy: "nothing: it has finished"}
	case journal.Cancelled:
		return cancelled(s)
	case journal.Quarantined:
		return withNewDeadline(s, quarantined(s))
	case journal.Claimed:
		return claimed(s)
	case journal.Waiting, journal.Retrying:
	}
	return waiting(s)
}

func cancelled(s *journal.Situation) diagnosis {
	a := diagnosis{cause: CauseCancelled, why: "it was cancelled, on request or at its deadline", remedy: "a cancelled workflow cannot be resumed; submit it again under another ID"}
	if len(s.Takeovers) > 0 && s.Takeovers[0].Action == "cancelled" {
		a.why = "an operator cancelled it, as kesita log shows"
	} else if w := s.Workflow; w.Deadline != nil && w.FinishedAt != nil && w.Deadline.Sub(*w.FinishedAt) <= time.Second { // as has_timed_out
		a.why, a.remedy = "it timed out, and was cancelled at its deadline", "find out what it waited for, then fork it; its finished steps do not run again"
		a.command = Command("kesita workflows fork --deadline 1h", s.ID)
	}
	if w := s.Workflow; w.Kind != "" && w.SettledAt == nil {
		a.why += fmt.Sprintf("; its business state is not settled yet; failed attempts to settle it: %d", w.SettleFailures)
	}
	return a
}

func quarantined(s *journal.Situation) diagnosis {
	w := s.Workflow
	settled := "its business state was settled by its service"
	switch {
	case w.Kind != "quarantined":
		settled = "no worker has found it yet"
	case w.SettledAt == nil && w.SettleFailures > 0:
		settled = fmt.Sprintf("settling its business state failed %d times and will be tried again", w.SettleFailures)
	case w.SettledAt == nil:
		settled = "its business state is not settled yet"
	}
	if w.Reason == "discarded" {
		if w.SettledAt != nil {
			settled = "it needs no further action"
		}
		return diagnosis{
			cause: CauseQuarantined, why: "an operator discarded it; " + settled,
			remedy: "nothing, unless you want it to run after all; in that case retry it:", command: fill("kesita quarantine retry {argument} --yes", s.ID),
		}
	}
	if s.Peers.Live == 0 {
		settled += "; no worker of version " + cmp.Or(w.Version, w.LatestVersion) + " is alive to run it after a retry"
	}
	if p := s.Panic; p != nil {
		where := "its own code"
		if p.Step != "" {
			where = "step " + p.Step
		}
		return diagnosis{
			cause: CauseQuarantined, why: "it panicked in " + where + " and has no attempt left (" + p.Fault + "); " + settled,
			remedy:  "the log line workflow_panicked has the stack; deploy a fix or roll back, then retry all workflows with this panic:",
			command: Command("kesita workflows retry --yes --like", s.ID),
		}
	}
	lost := fmt.Sprintf("it lost %d workers and has no attempt left", w.Attempts)
	if t := s.Takeovers; len(t) > 0 && t[0].Cause == "stray" {
		lost = fmt.Sprintf("it has no attempt left; executor %s ended its last run without an outcome, and logged why, such as workflow_panicked", t[0].LostExecutor)
	}
	return diagnosis{
		cause: CauseQuarantined, why: lost + "; " + settled,
		remedy:  "fix the cause first, because a retry resets its attempts:",
		command: fill("kesita quarantine retry {argument} --yes", s.ID),
	}
}

// claimed diagnoses a claimed workflow from the state of its owner's lease.
func claimed(s *journal.Situation) diagnosis {
	w, owner := s.Workflow, s.Owner
	switch {
	case owner == nil:
		return unregistered(s)
	case owner.Application != w.Application:
		return diagnosis{
			cause:  CauseOwnerNotRegistered,
			why:    fmt.Sprintf("its owner is registered for %s %s, not for %s %s, so a takeover of that executor would not include it", owner.Application, owner.Version, w.Application, w.Version),
			remedy: "find out what claimed it and why; it is not taken over automatically",
		}
	case owner.Live:
		return running(s)
	case s.Peers.Live == 0:
		return noVersion(s, "its owner's lease has ended, and no peer is left to take it over: ")
	}
	return takeover(s)
}

func unregistered(s *journal.Situation) diagnosis {
	a := diagnosis{
		cause:  CauseOwnerNotRegistered,
		why:    "it was claimed by a process that is not registered as an executor of this database",
		remedy: "make sure that this process is no longer running, then revoke its ID so that the work is taken over:",
	}
	if looksLikeExecutor(s.Workflow.ExecutorID) {
		a.command = "kesita executors revoke " + s.Workflow.ExecutorID + " --force"
		return a
	}
	a.remedy = "find the process that starts workflows outside of a worker; its work is not taken over automatically"
	return a
}

func held(s *journal.Situation) diagnosis {
	return diagnosis{
		cause: CauseHeldSuspect, remedy: "nothing: it returns to its queue automatically; if it did not crash those workers, you can reset its attempts:",
		command: "kesita quarantine grant " + quote(s.ID),
		why: fmt.Sprintf("it lost %d workers, so it is held until its group returns for a trial run; held: %d, on probation: %d",
			s.Workflow.Attempts, s.Turn.Held, s.Turn.OnProbation),
	}
}

// takeover diagnoses a workflow whose owner's lease has ended, and that has live peers.
func takeover(s *journal.Situation) diagnosis {
	owner, w := s.Owner, s.Workflow
	t := owner.Timing()
	from := owner.EndedAt
	if w.ClaimedAt != nil && w.ClaimedAt.After(from) { // claimed after its owner's lease had ended
		from = *w.ClaimedAt
	}
	until := from.Add(t.Scan + t.QueuePoll)
	revoke := "kesita executors revoke " + owner.ExecutorID.String()
	if owner.Transactions > 0 {
		until = until.Add(t.Transaction)
		return diagnosis{
			cause: CauseOwnerFrozen, until: &until, command: revoke,
			why:    fmt.Sprintf("its owner's lease has ended, but the owner's open transactions block the takeover: %d", owner.Transactions),
			remedy: "nothing yet: peers end the owner's sessions once the transaction limit has passed; to do it by hand:",
		}
	}
	a := diagnosis{
		cause: CauseTakeoverDue, until: &until, why: fmt.Sprintf("its owner's lease has ended, and a peer will take it over; live peers: %d", s.Peers.Live),
		remedy: "nothing: the next scan takes it over",
	}
	if w.Now.After(until) {
		a.why += "; this is overdue"
		a.remedy, a.command = "check the peers' log for executor_recovery; to take it over by hand:", revoke
	}
	return a
}

func noVersion(s *journal.Situation, before string) diagnosis {
	w := s.Workflow
	a := diagnosis{
		cause: CauseVersionNotRunning, why: fmt.Sprintf("%sno live worker of application %s, version %s", before, cmp.Or(w.Application, "(any)"), cmp.Or(w.Version, w.LatestVersion, "(any)")),
		remedy: "start a worker of exactly that application and version; " + orMove + ". To see the versions:", command: "kesita versions",
	}
	if w.Version == "" && w.LatestVersion != "" {
		a.why += "; it has no version, so it waits for the latest one"
	}
	if w.Application != "" && w.Application != w.DatabaseApplication {
		a.why += "; this database belongs to " + w.DatabaseApplication
	}
	return a
}

// lastProgress returns the time of the workflow's submission, claim or last checkpoint, whichever
// is latest.
func lastProgress(s *journal.Situation) time.Time {
	last := s.Workflow.SubmittedAt
	if s.Workflow.ClaimedAt != nil {
		last = *s.Workflow.ClaimedAt
	}
	for _, c := range s.Checkpoints {
		if c.CompletedAt.After(last) {
			last = c.CompletedAt
		}
	}
	return last
}
