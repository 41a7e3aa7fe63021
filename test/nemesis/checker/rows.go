package checker

import (
	"fmt"
	"slices"
	"strings"
)

// Statuses of a workflow.
const (
	pending     = "PENDING"
	enqueued    = "ENQUEUED"
	delayed     = "DELAYED"
	succeeded   = "SUCCESS"
	quarantined = "MAX_RECOVERY_ATTEMPTS_EXCEEDED"
)

func terminal(status string) bool {
	return slices.Contains([]string{succeeded, "ERROR", "CANCELLED", quarantined}, status)
}

// probe says whether a key is that of a worker's private diagnostic workflow.
func probe(key string) bool { return strings.HasPrefix(key, "kesita-probe-") }

// replay is the state of the journal while the rows are gone through, one commit after the other.
type replay struct {
	*history
	running map[string]map[string]bool // queue -> workflows that run
	owned   map[string]map[string]bool // executor -> workflows that it runs
	group   map[string]int             // workflow -> size of its last group on probation
	aside   map[string]bool            // whether a workflow is held or parked: it keeps its slot, and no executor runs it
	born    map[string]string          // the transaction that inserted a workflow
	// checkpoints has each workflow's history, by the number of the step.
	checkpoints map[string]map[string]checkpoint
}

// checkRows goes through the commits and applies what is about single rows and about the state after each commit.
func (h *history) checkRows() {
	r := &replay{
		history: h, running: map[string]map[string]bool{}, owned: map[string]map[string]bool{}, group: map[string]int{},
		aside: map[string]bool{}, born: map[string]string{}, checkpoints: map[string]map[string]checkpoint{},
	}
	for i := 0; i < len(h.writes); {
		j := i
		for j < len(h.writes) && h.writes[j].Xid == h.writes[i].Xid && h.writes[j].Commit == h.writes[i].Commit {
			j++
		}
		r.commit(h.writes[i:j])
		i = j
	}
}

// commit takes the writes of one transaction. A transaction can move a workflow more than once, so each change of a row is judged by the
// last move before that change. If there is none, the workflow's first move in the transaction applies.
func (r *replay) commit(writes []Event) {
	moves := r.note(writes)
	for _, w := range writes {
		if isMove(w) {
			moves[w.Key] = *w.New
		}
		if w.Table != "workflow_status" {
			continue
		}
		if w.Old != nil && w.New != nil {
			r.row(w, moves[w.Key])
			r.blame(w, moves[w.Key])
			r.moved(w, moves[w.Key])
			r.noteAside(w, moves[w.Key])
		}
		r.apply(w)
	}
	r.caps(writes)
	for _, w := range writes {
		if w.Table == "executor" && w.New != nil && w.New.State == "revoked" && w.Xid == r.ended[w.Key].Xid {
			r.together(w)
		}
	}
}

func isMove(w Event) bool { return w.Table == "takeover" && w.Old == nil && w.New != nil }

// note takes what a transaction wrote beside the workflows' rows, and returns its first move of each workflow.
func (r *replay) note(writes []Event) (moves map[string]Row) {
	moves = map[string]Row{}
	for _, w := range writes {
		switch {
		case w.Table == "operation_outputs":
			r.noteCheckpoint(w)
		case w.New == nil:
		case w.Table == "run":
			r.repeated(w)
		case w.Table == "set_aside":
			r.group[w.Key] = w.New.Group
		case isMove(w):
			r.report.Takeovers++
			if _, earlier := moves[w.Key]; !earlier {
				moves[w.Key] = *w.New
			}
		case w.Table == "effect":
			r.effect[w.Key] = true
		}
	}
	return moves
}

// noteAside follows whether a workflow is held or parked, which its status does not show.
func (r *replay) noteAside(w Event, move Row) {
	r.aside[w.Key] = move.Action == "held" || move.Action == "parked" || r.aside[w.Key] && w.New.Status == pending
}

// row checks one change of one workflow.
func (r *replay) row(w Event, move Row) {
	r.checked(RuleTerminal)
	if terminal(w.Old.Status) && w.New.Status != w.Old.Status {
		r.violate(RuleTerminal, w.Key, w.Old.Status+" became "+w.New.Status, w.Commit)
	}
	claimed := w.Old.Status != pending && w.New.Status == pending
	// A run that waits gives its own claim back.
	waits := w.Old.Status == pending && w.New.Status == delayed && w.Executor == w.Old.Executor && (move.Cause == "" || move.Action == "acquitted")
	want := w.Old.Attempts
	switch {
	case claimed:
		want++
		r.claims[w.Key]++
		r.report.Claims++
	case waits:
		want -= move.Refunds + 1
	case w.Old.Status == pending || move.Action == "acquitted":
		want -= move.Refunds
	}
	r.checked(RuleAttempts)
	if w.New.Attempts != want {
		r.violate(RuleAttempts, w.Key, fmt.Sprintf("%s -> %s: %d attempts became %d instead of %d", w.Old.Status, w.New.Status, w.Old.Attempts, w.New.Attempts, want), w.Commit)
	}
	if w.Old.Status != quarantined && w.New.Status == quarantined {
		r.checked(RuleExhausted)
		if w.New.Attempts < r.header.MaxAttempts && r.claims[w.Key] < r.header.Ceiling {
			r.violate(RuleExhausted, w.Key, fmt.Sprintf("quarantined after %d attempts and %d claims", w.New.Attempts, r.claims[w.Key]), w.Commit)
		}
	}
	r.preserved(w)
	if !waits {
		r.taken(w, move)
	}
}

// taken: work is taken only from an executor whose lease has ended. One that stops may give it back itself.
func (r *replay) taken(w Event, move Row) {
	if move.Cause == "released" && w.Executor == w.Old.Executor {
		return
	}
	if w.Old.Status == pending && (w.New.Status == enqueued || w.New.Status == delayed || move.Action == "held") && move.Cause != "stray" {
		r.checked(RuleAlive)
		if end, over := r.ended[w.Old.Executor]; !over || end.Commit > w.Commit {
			r.violate(RuleAlive, w.Key, "was taken from "+w.Old.Executor+", whose lease had not ended", w.Commit)
		}
	}
}

// blame: where a lost worker named culprits, only they lose an attempt. Where it did not, nobody loses one if the server has
// changed since its last renewal, and nobody loses its last one in a group.
func (r *replay) blame(w Event, move Row) {
	end, over := r.ended[w.Old.Executor]
	if !over || move.Cause != "expired" && move.Cause != "revoked" {
		return
	}
	r.checked(RuleBlame)
	switch culprits := end.New.Culprits; {
	case culprits != nil && slices.Contains(culprits, w.Key) == (move.Refunds > 0):
		r.violate(RuleBlame, w.Key, fmt.Sprintf("got %d attempts back, and its worker blamed %v", move.Refunds, culprits), w.Commit)
	case culprits == nil && end.New.Timeline != w.Server && move.Refunds == 0:
		r.violate(RuleBlame, w.Key, "lost an attempt although the server had restarted or changed", w.Commit)
	case culprits == nil && w.New.Attempts >= r.header.MaxAttempts && r.group[w.Key] > 1:
		r.violate(RuleBlame, w.Key, fmt.Sprintf("lost its last attempt in a group of %d", r.group[w.Key]), w.Commit)
	}
}

func (r *replay) preserved(w Event) {
	if r.born[w.Key] == w.Xid || terminal(w.New.Status) {
		return // the submission itself; and what ended leaves its queue
	}
	r.checked(RulePreserved)
	if w.Old.Priority != w.New.Priority || !same(w.Old.Partition, w.New.Partition) || !same(w.Old.Timeout, w.New.Timeout) ||
		w.Old.Deadline != nil && !same(w.Old.Deadline, w.New.Deadline) {
		r.violate(RulePreserved, w.Key, fmt.Sprintf("%s -> %s changed it", w.Old.Status, w.New.Status), w.Commit)
	}
}

func same[T comparable](a, b *T) bool {
	return a == nil && b == nil || a != nil && b != nil && *a == *b
}

// apply brings the state up to date.
func (r *replay) apply(w Event) {
	if w.Old == nil {
		r.born[w.Key] = w.Xid
	}
	if w.Old != nil && w.Old.Status == pending {
		delete(r.running[queueOf(w.Old)], w.Key)
		delete(r.owned[w.Old.Executor], w.Key)
	}
	if w.New == nil {
		delete(r.final, w.Key)
		return
	}
	r.final[w.Key] = w.New
	if w.New.Status == pending {
		put(r.running, queueOf(w.New), w.Key)
		if !r.aside[w.Key] {
			put(r.owned, w.New.Executor, w.Key)
		}
	}
}

func queueOf(row *Row) string {
	if row.Queue == nil {
		return ""
	}
	return *row.Queue
}

func put(sets map[string]map[string]bool, set, key string) {
	if sets[set] == nil {
		sets[set] = map[string]bool{}
	}
	sets[set][key] = true
}

// caps: after a commit that claimed, no more run than the queue allows.
func (r *replay) caps(writes []Event) {
	queues := map[string]bool{}
	for _, w := range writes {
		if w.Table == "workflow_status" && w.New != nil && w.New.Status == pending && (w.Old == nil || w.Old.Status != pending) {
			queues[queueOf(w.New)] = true
		}
	}
	for queue := range queues {
		limit, limited := r.header.Caps[queue]
		if !limited {
			continue
		}
		r.checked(RuleCaps)
		if n := len(r.running[queue]); n > limit {
			r.violate(RuleCaps, queue, fmt.Sprintf("%d run, %d are allowed", n, limit), writes[0].Commit)
		}
	}
}

// together: the commit that revokes an executor leaves none of its work behind, but what somebody else had locked. A transaction that
// committed shows that; one that a fault cut short left no trace, so each fault of that moment excuses one row.
func (r *replay) together(revoked Event) {
	r.report.Revocations++
	r.checked(RuleTogether)
	excuses := 0
	for _, f := range r.faults {
		if f.Name != "kill" && f.At <= revoked.Commit && revoked.At <= f.Until+r.header.Transaction {
			excuses++
		}
	}
	for key := range r.owned[revoked.Key] {
		if slices.ContainsFunc(r.writes, func(w Event) bool {
			return w.Key == key && w.Xid != revoked.Xid && w.Begun <= revoked.Commit && revoked.At <= w.Commit
		}) {
			continue
		}
		if excuses--; excuses < 0 {
			r.violate(RuleTogether, key, "stayed with "+revoked.Key, revoked.Commit)
		}
	}
}
