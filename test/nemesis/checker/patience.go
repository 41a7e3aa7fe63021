package checker

import (
	"fmt"
	"slices"
)

// waits reports whether an executor may renew its lease after it has run out.
func (r *Row) waits() bool { return r.Patient && r.Vanished == "" && r.Culprits == nil }

// checkRenewals: a lease that has ended stays so, and one that has run out is renewed only by an executor that may do that.
func (h *history) checkRenewals() {
	for _, w := range h.writes {
		if w.Table != "executor" || w.Old == nil || w.New == nil {
			continue
		}
		h.checked(RuleRenewal)
		switch {
		case w.Old.State != "active" && w.New.State == "active":
			h.violate(RuleRenewal, w.Key, "became active again after it was "+w.Old.State, w.Commit)
		case w.New.Expires > w.Old.Expires && w.New.Heartbeat > w.Old.Expires && !w.Old.waits():
			h.violate(RuleRenewal, w.Key, fmt.Sprintf("was renewed %s after it had expired", milliseconds(w.New.Heartbeat-w.Old.Expires)), w.Commit)
		}
	}
}

// checkRejoins: an executor writes to a server only in or after the transaction that moves its lease there.
func (h *history) checkRejoins() {
	for _, w := range h.writes {
		if !guarded(w) || w.Table == "executor" || len(h.renewed[w.Executor]) == 0 {
			continue
		}
		h.checked(RuleRejoin)
		if !slices.ContainsFunc(h.renewed[w.Executor], func(r Event) bool { return r.New.Timeline == w.Server && r.Commit <= w.Commit }) {
			h.violate(RuleRejoin, w.Executor, fmt.Sprintf("%s %s was written while the lease was that of an earlier server", w.Table, w.Key), w.Commit)
		}
	}
}

// checkIdle: a worker that holds no work is not taken over for being silent, nor for being late if it is patient.
func (h *history) checkIdle() {
	for executor, end := range h.ended {
		process, known := h.process[executor]
		if !known || end.New.State != "revoked" || !end.New.Patient && end.New.Vanished == "" {
			continue
		}
		h.checked(RuleIdle)
		// The decision precedes the revocation, which may have to wait for an open write.
		lately := span{min(end.New.Expires, end.At) - h.header.Slack, end.Commit}
		if end.New.Vanished == "" {
			lately.from = end.At - h.header.Transaction - h.header.Slack
		}
		sinceRenewal := span{end.New.Heartbeat - h.header.Lease, end.Commit}
		if covered(lately, h.busy(executor)) == 0 && !h.over(process, end.Commit) && !h.hurt(process, sinceRenewal) {
			h.violate(RuleIdle, executor, "was connected and held no work", end.Commit)
		}
	}
}

// busy are the spans in which an executor had claimed a workflow other than its probe.
func (h *history) busy(executor string) (spans []span) {
	holds := func(r *Row) bool { return r != nil && r.Status == pending && r.Executor == executor }
	since := map[string]int64{}
	for _, w := range h.writes {
		switch {
		case w.Table != "workflow_status" || probe(w.Key) || holds(w.Old) == holds(w.New):
		case holds(w.New):
			since[w.Key] = w.Commit
		default:
			spans = append(spans, span{since[w.Key], w.Commit})
			delete(since, w.Key)
		}
	}
	for _, from := range since {
		spans = append(spans, span{from, h.end})
	}
	return merge(spans)
}

// spared are the parts of a span in which a patient executor held no work, and the server may have had one of its sessions. A
// network that is silent or slow keeps a session open after its process has ended.
func (h *history) spared(executor string, of span) []span {
	process, known := h.process[executor]
	if !known {
		return nil
	}
	if i := slices.IndexFunc(h.life, func(x Event) bool { return x.Kind == Exited && x.Process == process }); i >= 0 {
		connected := h.life[i].At
		for _, f := range h.faults {
			if f.Target == place(process) && (f.Name == "silent network" || f.Name == "slow network") && f.At <= h.life[i].At {
				connected = max(connected, f.Until)
			}
		}
		of.until = min(of.until, connected)
	}
	return gaps(of, h.busy(executor))
}

// lenient are the spans in which a scanner gives patient peers time: while its own renewal is overdue, and for a fifth of a lease
// after it has registered or rejoined.
func (h *history) lenient(scanner string) (spans []span) {
	grace := h.header.Lease / 5
	for _, r := range h.renewed[scanner] {
		if r.Old == nil || r.New.Returned != r.Old.Returned {
			spans = append(spans, span{r.New.Heartbeat, r.New.Heartbeat + grace})
		}
		if r.Old != nil && r.Old.Heartbeat+grace < r.Commit {
			spans = append(spans, span{r.Old.Heartbeat + grace, r.Commit})
		}
	}
	return spans
}

// checkPatience: the watchdog ends a patient worker only if its lease has ended, or if it stalled while it could use the database.
func (h *history) checkPatience() {
	for _, l := range h.logs {
		renewals := h.renewed[l.Executor]
		if l.Operation != "executor_watchdog" || len(renewals) == 0 || !renewals[0].New.Patient {
			continue
		}
		h.checked(RulePatience)
		switch l.Reason {
		case "lease_lost", "fence_refused", "checkpoint_failed":
			if !h.mayHaveEnded(l.Executor, l.At) {
				h.violate(RulePatience, l.Process, "ended for "+l.Reason+", but nobody had ended its lease", l.At)
			}
		case "renewal_stalled", "scan_stalled", "probe_stalled", "queue_stalled":
			if away := covered(span{l.At - h.header.Watchdog, l.At}, h.unserved(l.Process)); away > h.header.Watchdog/2 {
				h.violate(RulePatience, l.Process, fmt.Sprintf("ended for %s after %s without its database", l.Reason, milliseconds(away)), l.At)
			}
		}
	}
}

// mayHaveEnded reports whether a lease was past renewing at a time. The history lacks a revocation that a promotion has lost.
func (h *history) mayHaveEnded(executor string, at int64) bool {
	return slices.ContainsFunc(h.writes, func(w Event) bool {
		return w.Table == "executor" && w.Key == executor && w.New != nil && w.At <= at && (w.New.State != "active" || !w.New.waits())
	}) || slices.ContainsFunc(h.faults, func(f Event) bool {
		return f.Name == "lose commits" && f.At <= at && at <= f.Until+h.header.Slack
	})
}

// unserved are the spans in which a process was frozen, or could not reach the database.
func (h *history) unserved(process string) (spans []span) {
	kinds := []string{"crash database", "cut network", "silent network", "freeze", "freeze in write"}
	for _, f := range h.faults {
		if slices.Contains(kinds, f.Name) && (f.Target == "" || f.Target == place(process)) {
			spans = append(spans, span{f.At, f.Until})
		}
	}
	return merge(spans)
}
