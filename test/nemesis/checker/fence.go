package checker

import (
	"fmt"
	"maps"
)

// checkFence: the commit of a write comes before the commit that ended its executor's lease.
func (h *history) checkFence() {
	fenced := h.fenced()
	for _, w := range h.writes {
		end, over := fenced[w.Executor]
		if !guarded(w) {
			continue
		}
		h.checked(RuleFence)
		switch {
		case over && w.Commit > end.Commit && w.Xid != end.Xid:
			what := "the lease was " + end.New.State
			if isMove(end) {
				what = "a peer took its work"
			}
			h.violate(RuleFence, w.Executor, fmt.Sprintf("%s %s committed %s after %s", w.Table, w.Key, milliseconds(w.Commit-end.Commit), what), w.Commit)
		case h.header.Adopted && len(h.renewed[w.Executor]) == 0:
			h.violate(RuleFence, w.Executor, fmt.Sprintf("%s %s was written without a lease", w.Table, w.Key), w.Commit)
		}
	}
}

// fenced has, for each executor, the write after which it may commit nothing. In an adopted database, a release lets open
// transactions commit until a peer takes the executor's work.
func (h *history) fenced() map[string]Event {
	if !h.header.Adopted {
		return h.ended
	}
	fenced := maps.Clone(h.ended)
	maps.DeleteFunc(fenced, func(_ string, end Event) bool { return end.New.State == "released" })
	for _, w := range h.writes {
		if isMove(w) && w.New.Cause == "released" && w.New.Executor != w.Executor {
			if _, earlier := fenced[w.New.Executor]; !earlier {
				fenced[w.New.Executor] = w
			}
		}
	}
	return fenced
}

// checkExpiry: a statement begins while its executor's lease, as renewed by then, is valid. An adopted database does not promise that.
func (h *history) checkExpiry() {
	if h.header.Adopted {
		return
	}
	tolerance := h.header.Slack / 2 // between the guard's look at the clock and the audit's
	for _, w := range h.writes {
		if !guarded(w) || w.Table == "executor" {
			continue
		}
		until := h.validUntil(w.Executor, w.Begun)
		for _, r := range h.renewed[w.Executor] {
			if r.Xid == w.Xid && r.Serial < w.Serial { // the check of the runs, which commits with its renewal
				until = max(until, r.New.Expires)
			}
		}
		h.checked(RuleExpiry)
		switch {
		case until == 0:
			h.violate(RuleExpiry, w.Executor, fmt.Sprintf("%s %s was written without a lease", w.Table, w.Key), w.Begun)
		case w.Begun > until+tolerance:
			h.violate(RuleExpiry, w.Executor, fmt.Sprintf("%s %s was written %s after the lease expired", w.Table, w.Key, milliseconds(w.Begun-until)), w.Begun)
		}
	}
}

// validUntil is how long the lease of an executor was valid, as far as it was renewed at a time; 0 without any.
func (h *history) validUntil(executor string, at int64) (until int64) {
	for _, r := range h.renewed[executor] {
		if r.Commit > at+h.header.Slack/2 && until > 0 {
			break
		}
		until = max(until, r.New.Expires)
	}
	return until
}
