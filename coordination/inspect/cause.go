package inspect

import (
	"cmp"
	"fmt"
	"time"

	"github.com/kesita/platform/coordination/journal"
)

// Cause is why a workflow stands where it stands. The list is closed: scripts may rely on it.
type Cause string

// The causes.
const (
	// CauseNoWorker: no worker of the service is alive. For unfinished work this comes before every other cause.
	CauseNoWorker Cause = "no_worker"
	// CauseRunning: a living executor has it.
	CauseRunning Cause = "running"
	// CauseBlocked: its step waits for a lock of another session.
	CauseBlocked Cause = "blocked"
	// CauseQueuePaused: somebody paused its queue.
	CauseQueuePaused Cause = "queue_paused"
	// CauseDue: nothing stands in its way; the next poll of a worker claims it.
	CauseDue Cause = "due"
	// CauseWaitingForCapacity: the places of its queue are taken.
	CauseWaitingForCapacity Cause = "waiting_for_capacity"
	// CauseRateLimited: its queue started as many as it may in this period.
	CauseRateLimited Cause = "rate_limited"
	// CauseDelayed: it was submitted for later.
	CauseDelayed Cause = "delayed"
	// CauseSleeping: it sleeps.
	CauseSleeping Cause = "sleeping"
	// CauseWaitingForMessage: it waits for a message.
	CauseWaitingForMessage Cause = "waiting_for_message"
	// CauseWaitingForEvent: it waits for an event of another workflow.
	CauseWaitingForEvent Cause = "waiting_for_event"
	// CauseWaitingForChild: it waits for a child.
	CauseWaitingForChild Cause = "waiting_for_child"
	// CauseVersionNotRunning: no living worker is of its application and version.
	CauseVersionNotRunning Cause = "version_not_running"
	// CauseOwnerNotRegistered: it was claimed by something that the registry does not know.
	CauseOwnerNotRegistered Cause = "owner_not_registered"
	// CauseTakeoverDue: its owner is over, a peer takes it over.
	CauseTakeoverDue Cause = "takeover_due"
	// CauseOwnerFrozen: its owner is over, but a transaction of it is still open.
	CauseOwnerFrozen Cause = "owner_frozen"
	// CauseHeldSuspect: it lost two workers or more and waits for its turn.
	CauseHeldSuspect Cause = "held_suspect"
	// CauseParked: no worker knew its name.
	CauseParked Cause = "parked"
	// CauseQuarantined: it lost its last allowed worker.
	CauseQuarantined Cause = "quarantined"
	// CauseCancelled: somebody, or its deadline, cancelled it.
	CauseCancelled Cause = "cancelled"
	// CauseFailed: it ended with an error.
	CauseFailed Cause = "failed"
	// CauseFinished: it succeeded.
	CauseFinished Cause = "finished"
	// CauseStray: a worker claimed it, did not start it and put it back.
	CauseStray Cause = "stray"
	// CauseQueueNotRegistered: its queue does not exist, so nobody polls it.
	CauseQueueNotRegistered Cause = "queue_not_registered"
	// CauseQueueNotServed: its queue exists and has room, and nobody claims.
	CauseQueueNotServed Cause = "queue_not_served"
	// CauseWithoutID: its ID is empty, which is what keeps two executions apart, so no takeover moves it.
	CauseWithoutID Cause = "without_id"
	// CauseNotFound: there is no such workflow.
	CauseNotFound Cause = "not_found"
)

// Causes is the closed list.
func Causes() []Cause {
	return []Cause{
		CauseNoWorker, CauseRunning, CauseBlocked, CauseQueuePaused,
		CauseDue, CauseWaitingForCapacity, CauseRateLimited, CauseDelayed,
		CauseSleeping, CauseWaitingForMessage, CauseWaitingForEvent, CauseWaitingForChild,
		CauseVersionNotRunning, CauseOwnerNotRegistered, CauseTakeoverDue,
		CauseOwnerFrozen, CauseHeldSuspect, CauseParked, CauseQuarantined, CauseCancelled, CauseFailed, CauseFinished, CauseStray, CauseQueueNotRegistered, CauseQueueNotServed, CauseWithoutID, CauseNotFound,
	}
}

// answer is a cause with its words.
type answer struct {
	cause     Cause
	why, move string
	command   string
	until     *time.Time
}

const startWorkers = "start its workers, or read in their log why they do not start; the first one continues the work"

func judge(s *journal.Situation) answer {
	if !s.Workflow.AnyWorker && !s.State.Terminal() {
		return answer{cause: CauseNoWorker, why: "no worker of this service is alive (" + s.Workflow.DatabaseApplication + ")", move: startWorkers, command: "kesita executors"}
	}
	if s.ID == "" && (s.State == journal.Waiting || s.State == journal.Claimed) {
		return answer{
			cause: CauseWithoutID, why: "its ID is empty, and the ID is what keeps two executions apart: no takeover moves it",
			move: "find out what submits without an ID, then end it", command: "kesita quarantine discard --without-id --yes",
		}
	}
	switch s.State {
	case journal.Failed:
		return failed(s)
	case journal.Succeeded:
		return answer{cause: CauseFinished, why: "it " + string(s.State), move: "nothing: it is over"}
	case journal.Cancelled:
		return cancelled(s)
	case journal.Quarantined:
		return quarantined(s)
	case journal.Claimed:
		return claimed(s)
	case journal.Waiting:
	}
	return waiting(s)
}

func cancelled(s *journal.Situation) answer {
	a := answer{cause: CauseCancelled, why: "it was cancelled, by somebody or by its deadline", move: "nothing resumes cancelled work; submit it again under another ID"}
	if len(s.Takeovers) > 0 && s.Takeovers[0].Action == "cancelled" {
		a.why = "an operator cancelled it, as kesita log shows"
	}
	if w := s.Workflow; w.Kind != "" && w.SettledAt == nil {
		a.why += fmt.Sprintf("; its business state is not settled yet, failed tries: %d", w.SettleFailures)
	}
	return a
}

func quarantined(s *journal.Situation) answer {
	w := s.Workflow
	settled := "its business state was settled by its service"
	switch {
	case w.Kind != "quarantined":
		settled = "no scan has taken notice of it yet"
	case w.SettledAt == nil && w.SettleFailures > 0:
		settled = fmt.Sprintf("settling its business state failed %d times and is tried again", w.SettleFailures)
	case w.SettledAt == nil:
		settled = "its business state is not settled yet"
	}
	if w.Reason == "discarded" {
		if w.SettledAt != nil {
			settled = "nothing is left to be done for it"
		}
		return answer{
			cause: CauseQuarantined, why: "an operator discarded it; " + settled,
			move: "nothing, if nobody wants it; a retry brings it back", command: fill("kesita quarantine retry {argument} --yes", s.ID),
		}
	}
	return answer{
		cause: CauseQuarantined, why: fmt.Sprintf("it lost %d workers, the last one it was allowed; %s", w.Attempts, settled),
		move:    "repair the cause first: a retry gives it all its attempts again",
		command: fill("kesita quarantine retry {argument} --yes", s.ID),
	}
}

// claimed: somebody took it. Who, and is that somebody still there?
func claimed(s *journal.Situation) answer {
	w, owner := s.Workflow, s.Owner
	switch {
	case owner == nil:
		return unregistered(s)
	case owner.Application != w.Application || owner.Version != w.Version:
		return answer{
			cause: CauseOwnerNotRegistered,
			why:   fmt.Sprintf("its owner is registered for %s %s, not for %s %s, so no scan takes it for that executor's work", owner.Application, owner.Version, w.Application, w.Version),
			move:  "find out what claimed it and why; nothing is guessed or taken",
		}
	case owner.Live:
		return running(s)
	case s.Peers.Live == 0:
		return noVersion(s, "its owner is over and nobody is left to take it over: ")
	}
	return takeover(s)
}

func unregistered(s *journal.Situation) answer {
	a := answer{
		cause: CauseOwnerNotRegistered,
		why:   "it was claimed by something that is no executor of this database, or whose registration is gone",
		move:  "make sure that no such process runs; then a revoked lease for its ID lets the next scan take the work over",
	}
	if looksLikeExecutor(s.Workflow.ExecutorID) {
		a.command = "kesita executors revoke " + s.Workflow.ExecutorID + " --force"
		return a
	}
	a.move = "find the process that starts workflows outside of a worker; nothing is guessed or taken"
	return a
}

func held(s *journal.Situation) answer {
	return answer{
		cause: CauseHeldSuspect, move: "nothing: it returns when its turn comes; give it its attempts back if it did not cause the losses",
		command: "kesita quarantine grant " + quote(s.ID),
		why: fmt.Sprintf("it lost %d workers, and such workflows return in groups that grow while nothing dies; held: %d, on probation: %d",
			s.Workflow.Attempts, s.Turn.Held, s.Turn.OnProbation),
	}
}

// takeover: the owner is over and peers live.
func takeover(s *journal.Situation) answer {
	owner, w := s.Owner, s.Workflow
	t := owner.Timing()
	from := owner.EndedAt
	if w.ClaimedAt != nil && w.ClaimedAt.After(from) { // claimed by an executor that was over already
		from = *w.ClaimedAt
	}
	until := from.Add(t.Scan + t.QueuePoll)
	revoke := "kesita executors revoke " + owner.ExecutorID.String()
	if owner.Transactions > 0 {
		until = until.Add(t.Transaction)
		return answer{
			cause: CauseOwnerFrozen, until: &until, command: revoke,
			why:  fmt.Sprintf("its owner is over, but open transactions of it hold the takeover off: %d", owner.Transactions),
			move: "nothing at first: scanners end its sessions when a transaction may not last any longer; by hand:",
		}
	}
	a := answer{
		cause: CauseTakeoverDue, until: &until, why: fmt.Sprintf("its owner's lease is over, and a peer takes it over; living peers: %d", s.Peers.Live),
		move: "nothing: the next scan does it",
	}
	if w.Now.After(until) {
		a.why += "; this is overdue"
		a.move, a.command = "look at the peers' log for executor_recovery; by hand:", revoke
	}
	return a
}

func noVersion(s *journal.Situation, before string) answer {
	w := s.Workflow
	a := answer{
		cause: CauseVersionNotRunning, why: fmt.Sprintf("%sno living worker of application %s, version %s", before, cmp.Or(w.Application, "(any)"), cmp.Or(w.Version, "(any)")),
		move: "start a worker of exactly that application and version: no other one takes it",
	}
	if w.Application != "" && w.Application != w.DatabaseApplication {
		a.why += "; this database belongs to " + w.DatabaseApplication
	}
	return a
}

// lastProgress is when the workflow did something that was recorded.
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
