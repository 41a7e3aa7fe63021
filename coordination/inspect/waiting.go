package inspect

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/google/uuid"

	"github.com/kesita/platform/coordination/journal"
)

// waiting diagnoses an unclaimed workflow, by finding what keeps workers from claiming it.
func waiting(s *journal.Situation) diagnosis {
	w, q := s.Workflow, s.Queue
	switch {
	case s.Peers.Live == 0:
		return stranded(s)
	case w.Kind == "parked" && w.Reason == "code_changed":
		return diagnosis{
			cause: CauseParked, why: "its history does not fit the code of the worker that claimed it: " + w.Difference,
			remedy: "deploy code that fits, and the workflow returns to its queue automatically",
		}
	case w.Kind == "parked":
		return diagnosis{
			cause: CauseParked, why: fmt.Sprintf("it was claimed, but no worker had registered the name %q; it is parked in queue %s", w.Name, w.Queue),
			remedy: "deploy a worker that registers this name, and the workflow returns to its queue automatically",
		}
	case s.Delayed && w.Kind == "":
		return delayed(s)
	case w.PausedAt != nil:
		return diagnosis{
			cause: CauseQueuePaused, why: "queue " + w.Queue + " is paused", remedy: "kesita log shows who paused it and why; to resume it:",
			command: "kesita queues resume " + quote(w.Queue),
		}
	case w.Kind == "held":
		return held(s)
	case q == nil:
		return diagnosis{
			cause: CauseQueueNotRegistered, why: "queue " + w.Queue + " is not registered, so no worker polls it",
			remedy: "start a worker that serves this queue; a worker registers its queues at its start",
		}
	case q.Partitioned && w.Partition == "":
		return diagnosis{
			cause: CauseQueueNotServed, why: "queue " + w.Queue + " is partitioned and the workflow names no partition, so it will never be claimed",
			remedy: "submit it again with a partition",
		}
	}
	if a, full := limited(s); full {
		return a
	}
	return unlimited(s)
}

// delayed diagnoses a workflow that is waiting for a timer, a message, an event or a child. It has
// no claim and occupies no slot.
func delayed(s *journal.Situation) diagnosis {
	a := diagnosis{cause: CauseDelayed, why: "it was submitted for later", until: s.Workflow.DelayedUntil, remedy: "nothing: it continues when its timer expires"}
	switch awaited := s.Awaited; {
	case awaited.Kind == journal.ForMessage:
		a.cause, a.why = CauseWaitingForMessage, fmt.Sprintf("it waits for a message with the topic %q", awaited.Topic)
		a.remedy = "it continues when the application or another workflow sends that message"
	case awaited.Kind == journal.ForEvent:
		a.cause, a.why = CauseWaitingForEvent, fmt.Sprintf("it waits for the event %q of workflow %s", awaited.Topic, awaited.Subject)
		a.remedy, a.command = "it continues when that workflow sets the event:", "kesita explain "+quote(awaited.Subject)
	case awaited.Kind == journal.ForChild:
		a.cause, a.why = CauseWaitingForChild, "it waits for its child "+awaited.Subject
		a.remedy, a.command = "it continues when that child ends:", "kesita explain "+quote(awaited.Subject)
	case s.Running != nil:
		step := s.Running
		a.cause, a.why = CauseRetrying, fmt.Sprintf("step %s pauses after try %d, and occupies no slot of its queue; last fault: %s", step.Step, step.Try, lastFault(step))
		a.remedy = retriedUntil
	case len(s.Checkpoints) > 0:
		a.cause, a.why = CauseSleeping, "it sleeps, and occupies no slot of its queue"
	}
	return a
}

// stranded diagnoses an unclaimed workflow whose version has no worker. Whatever else it waits for,
// nobody would continue it afterwards.
func stranded(s *journal.Situation) diagnosis {
	switch {
	case s.Workflow.Kind != "":
		return noVersion(s, "it is "+s.Workflow.Kind+", and there is ")
	case s.Delayed:
		return noVersion(s, delayed(s).why+", but nobody will continue it: ")
	}
	return noVersion(s, "")
}

// limited diagnoses a workflow whose queue has reached one of its limits. It returns false if no
// limit is reached.
func limited(s *journal.Situation) (diagnosis, bool) {
	w, q := s.Workflow, s.Queue
	if n := len(s.CancelledRuns); n > 0 && q.WorkerLimit != nil && q.WorkerUsed >= *q.WorkerLimit {
		const named = 5
		return diagnosis{
			cause: CauseWaitingForCapacity,
			why: fmt.Sprintf("the live workers of queue %s run %d of %d; cancelled workflows whose steps are still running: %d, such as %s",
				w.Queue, q.WorkerUsed, *q.WorkerLimit, n, strings.Join(s.CancelledRuns[:min(n, named)], ", ")),
			remedy: "nothing: a slot becomes free when one of those steps returns; with workflow.StopOnCancel, a cancellation ends a step's context",
		}, true
	}
	for _, l := range []struct {
		what  string
		limit *int64
		used  int64
	}{
		{"queue " + w.Queue, q.GlobalLimit, q.GlobalUsed},
		{"the live workers of queue " + w.Queue, q.WorkerLimit, q.WorkerUsed},
		{"partition " + w.Partition + " of queue " + w.Queue, q.PartLimit, q.PartUsed},
		{"the live workers of partition " + w.Partition, q.PartWorkerLimit, q.PartWorkerUsed},
	} {
		if l.limit != nil && l.used >= *l.limit {
			return diagnosis{
				cause: CauseWaitingForCapacity, why: fmt.Sprintf("%s runs %d of %d: %s; workflows ahead of it: %d", l.what, l.used, *l.limit, holders(s.Holders), q.Ahead),
				remedy: capacity(s.Holders),
			}, true
		}
	}
	if q.OpenLimit != nil && q.OpenUsed >= *q.OpenLimit {
		return diagnosis{
			cause:  CauseWaitingForCapacity,
			why:    fmt.Sprintf("partition %s of queue %s has %d of %d open workflows, including those that wait", w.Partition, w.Queue, q.OpenUsed, *q.OpenLimit),
			remedy: "nothing: it can start when one of those workflows ends",
		}, true
	}
	for _, l := range []struct {
		what  string
		limit *int64
		used  int64
		free  *time.Time
	}{
		{"queue " + w.Queue, q.RateLimit, q.RateUsed, q.RateFreeAt},
		{"partition " + w.Partition + " of queue " + w.Queue, q.PartRateLimit, q.PartRateUsed, q.PartRateFreeAt},
	} {
		if l.limit != nil && l.used >= *l.limit {
			return diagnosis{
				cause: CauseRateLimited, why: fmt.Sprintf("%s started %d of %d in its period; workflows ahead of it: %d", l.what, l.used, *l.limit, q.Ahead),
				until: l.free, remedy: "nothing: it can start when the period ends",
			}, true
		}
	}
	return diagnosis{}, false
}

// unlimited diagnoses a workflow that a worker could claim. Either one is about to, or none is
// polling the queue.
func unlimited(s *journal.Situation) diagnosis {
	w, q := s.Workflow, s.Queue
	if t := s.Takeovers; len(t) > 0 && t[0].Cause == "stray" && t[0].Action == "returned" {
		count := 0
		for count < len(t) && t[count].Cause == "stray" {
			count++
		}
		return diagnosis{
			cause: CauseStray, why: fmt.Sprintf("executor %s claimed it and put it back without an outcome; that happened %d times in a row", t[0].LostExecutor, count),
			remedy: "nothing: it will be claimed again; if this repeats, check that executor's log for workflow_stray and workflow_panicked",
		}
	}
	poll := time.Duration(q.PollMS) * time.Millisecond
	since := w.UpdatedAt
	if q.LastClaimAt != nil && q.LastClaimAt.After(since) {
		since = *q.LastClaimAt
	}
	if budget := s.Peers.Timing().BacklogStall(poll); w.Now.Sub(since) > budget {
		if len(s.Lockers) > 0 {
			return locked(s)
		}
		return diagnosis{
			cause: CauseQueueNotServed, why: fmt.Sprintf("queue %s has a free slot and workers are alive (%d), but none of them claims from it", w.Queue, s.Peers.Live),
			remedy: "start a worker that serves this queue; a worker that has stopped polling it is ended by its own monitor",
		}
	}
	until := w.Now.Add(poll)
	return diagnosis{
		cause: CauseDue, why: fmt.Sprintf("queue %s has a free slot; workflows ahead of it: %d", w.Queue, q.Ahead), until: &until,
		remedy: "nothing: a worker's next poll claims it, or the workflows ahead of it",
	}
}

// locked diagnoses a queue whose rows another session has locked. Claims skip locked rows, so it
// looks as if no worker were polling.
func locked(s *journal.Situation) diagnosis {
	return diagnosis{
		cause: CauseQueueNotServed, why: fmt.Sprintf("queue %s has a free slot and workers are alive (%d), but none of them claims from it; locks of the journal are held by %s",
			s.Workflow.Queue, s.Peers.Live, Sessions(s.Lockers)),
		remedy: endSession, command: terminate(s.Lockers[0]),
	}
}

// Sessions describes sessions in enough detail for a person to find them.
func Sessions(list []journal.Locker) string {
	var names []string
	for _, l := range list {
		names = append(names, fmt.Sprintf("session %d (login %s, program %s)", l.PID, l.Login, cmp.Or(l.Program, "unknown")))
	}
	return strings.Join(names, ", ")
}

// holders describes the executors that occupy a queue's slots.
func holders(list []journal.Holder) string {
	var names []string
	for _, h := range list {
		names = append(names, fmt.Sprintf("%d by %s (%s)", h.Workflows, cmp.Or(h.ExecutorID, "nobody"), h.Lease))
	}
	return strings.Join(names, ", ")
}

// capacity says what will free a slot.
func capacity(list []journal.Holder) string {
	if slices.ContainsFunc(list, func(h journal.Holder) bool { return h.Lease == "live" }) {
		return "nothing: a slot becomes free when one of those workflows ends"
	}
	if slices.ContainsFunc(list, func(h journal.Holder) bool { return h.Lease == "set aside" }) {
		return "held and parked workflows keep their slots; kesita quarantine list shows them"
	}
	return "those executors must be taken over; run kesita explain on one of their workflows, or kesita doctor"
}

func looksLikeExecutor(id string) bool {
	_, err := uuid.Parse(id)
	return err == nil && plain.MatchString(id) // Parse ignores one extra character at each end
}
