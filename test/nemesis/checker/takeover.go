package checker

import (
	"cmp"
	"fmt"
	"slices"
)

// span is a time from and until.
type span struct{ from, until int64 }

// merge sorts spans and joins those that meet.
func merge(spans []span) []span {
	slices.SortFunc(spans, func(a, b span) int { return cmp.Compare(a.from, b.from) })
	var joined []span
	for _, s := range spans {
		if n := len(joined); n > 0 && s.from <= joined[n-1].until {
			joined[n-1].until = max(joined[n-1].until, s.until)
			continue
		}
		joined = append(joined, s)
	}
	return joined
}

// covered is how much of a span lies in merged spans.
func covered(of span, by []span) (sum int64) {
	for _, s := range by {
		if length := min(of.until, s.until) - max(of.from, s.from); length > 0 {
			sum += length
		}
	}
	return sum
}

// gaps are the parts of a span that merged spans do not cover.
func gaps(of span, by []span) []span {
	var left []span
	at := of.from
	for _, s := range by {
		if s.from >= of.until {
			break
		}
		if s.from > at {
			left = append(left, span{at, s.from})
		}
		at = max(at, s.until)
	}
	if at < of.until {
		left = append(left, span{at, of.until})
	}
	return left
}

// checkTakeovers: from the expiry of a lease to its revocation it takes a scan, and the longest transaction that may hold the
// lease's row, of the time in which somebody could scan. Not counted: faults of the database and what a worker needs to get
// over one, and times in which no other worker was ready, awake and reachable. For a patient executor, neither is the time in which
// it was idle and connected, or in which its peers let it come back.
func (h *history) checkTakeovers() {
	obstructed := h.obstructions()
	for executor, end := range h.ended {
		if end.New.State != "revoked" || end.New.Vanished != "" {
			continue
		}
		expired := h.lastExpiry(executor, end.Commit)
		late := span{expired, end.Commit}
		if late.until <= late.from {
			if end.New.Timeline == end.Server { // else it was the lease of an earlier server
				h.violate(RuleAlive, executor, "was revoked before its lease expired", end.Commit)
			}
			continue
		}
		hindered := slices.Concat(h.idle(executor, late), obstructed, h.locked(executor))
		if end.New.waits() {
			hindered = append(hindered, h.spared(executor, late)...)
		}
		took := late.until - late.from - covered(late, merge(hindered))
		if took == 0 {
			continue // nobody could have been late: nothing is proven
		}
		h.report.SlowestTakeover = max(h.report.SlowestTakeover, took)
		h.checked(RuleTakeover)
		if bound := 2*h.header.Scan + h.header.Transaction + h.header.Slack; took > bound {
			h.violate(RuleTakeover, executor, fmt.Sprintf("took %s, the bound is %s", milliseconds(took), milliseconds(bound)), end.Commit)
		}
	}
	for executor, renewals := range h.renewed {
		last := renewals[len(renewals)-1].New.Expires
		if _, over := h.ended[executor]; !over && h.rest > 0 && last < h.rest-h.header.Scan-h.header.Transaction-h.header.Slack {
			h.violate(RuleTakeover, executor, "expired and was never revoked", last)
		}
	}
}

// lastExpiry is validUntil, unless the executor has shortened its lease, as it does when it stops and cannot release it. A lease that a
// peer has shortened keeps its length here, so that the peer cannot excuse its own revocation.
func (h *history) lastExpiry(executor string, at int64) int64 {
	until := h.validUntil(executor, at)
	for _, r := range h.renewed[executor] {
		if byPeer := r.Executor != "" && r.Executor != executor; r.Commit <= at && !byPeer {
			until = r.New.Expires
		}
	}
	return until
}

// checkEarly: before an early takeover the process had ended or begun to stop, had been frozen for long, or a fault had hit its connections.
func (h *history) checkEarly() {
	for executor, end := range h.ended {
		if end.New.Vanished == "" {
			continue
		}
		h.checked(RuleEarly)
		process := h.process[executor]
		silent := h.header.Silence > 0 && h.frozen(process, span{end.Commit - h.header.Lease, end.Commit}) >= h.header.Silence
		if !silent && !h.over(process, end.Commit) && !h.hurt(process, span{end.Commit - h.header.Lease, end.Commit}) {
			h.violate(RuleEarly, executor, "was alive and connected", end.Commit)
		}
	}
}

// over reports whether a process had ended or begun to stop by a time.
func (h *history) over(process string, at int64) bool {
	ends := func(e Event) bool {
		return e.Process == process && e.At <= at && (e.Kind == Exited || e.Operation == "executor_watchdog" || e.Operation == "executor_shutdown")
	}
	return slices.ContainsFunc(h.life, ends) || slices.ContainsFunc(h.logs, ends)
}

// hurt reports whether a fault hit the connections of a process during a span.
func (h *history) hurt(process string, during span) bool {
	return slices.ContainsFunc(h.faults, func(f Event) bool {
		harmless := slices.Contains([]string{"freeze", "freeze in write", "kill", "cancel workflow", "move clock"}, f.Name)
		return !harmless && (f.Target == "" || f.Target == place(process)) && f.At <= during.until && during.from <= f.Until
	})
}

// obstructions are the faults that hit everybody, each with what it takes to get over it.
func (h *history) obstructions() []span {
	var spans []span
	for _, f := range h.faults {
		if f.Target == "" {
			spans = append(spans, span{f.At, f.Until + h.header.SilentPeer + h.header.Watchdog})
		}
	}
	return spans
}

// locked are the spans in which a lock of the nemesis was on the lease of the lost executor's replica.
func (h *history) locked(lost string) []span {
	var spans []span
	for _, f := range h.faults {
		if f.Name == "lock lease row" && f.Target == place(h.process[lost]) {
			spans = append(spans, span{f.At, f.Until})
		}
	}
	return spans
}

// idle are the spans in which no process but the lost one could scan.
func (h *history) idle(lost string, of span) []span {
	return gaps(of, merge(h.able(lost)))
}

// able are the spans in which a process other than the lost one, of its version, was ready and under no fault of its own.
func (h *history) able(lost string) []span {
	began := map[string]Event{}
	var spans []span
	add := func(ready Event, until int64) {
		process := ready.Process
		if process == h.process[lost] && process != "" {
			return
		}
		var hit []span
		if h.ended[lost].New.waits() {
			hit = h.lenient(ready.Executor)
		}
		for _, f := range h.faults {
			if f.Target == place(process) {
				hit = append(hit, h.hindered(f))
			}
		}
		spans = append(spans, gaps(span{ready.At, until}, merge(hit))...)
	}
	for _, x := range h.life {
		switch x.Kind {
		case Ready:
			if h.home[x.Executor] == h.home[lost] {
				began[x.Process] = x
			}
		case Exited:
			if ready, was := began[x.Process]; was {
				add(ready, x.At)
				delete(began, x.Process)
			}
		}
	}
	for _, ready := range began {
		add(ready, h.end)
	}
	return spans
}

// hindered is when a fault keeps its own replica from scanning. A cancellation hits a workflow, and no scan asks the wall clock. A
// connection that is reset is known to be gone, and the next scan takes another; a silent one must first be found out.
func (h *history) hindered(f Event) span {
	switch f.Name {
	case "cancel workflow", "move clock":
		return span{}
	case "drop connections", "end backends":
		return span{f.At, f.Until + h.header.Scan}
	}
	return span{f.At, f.Until + h.header.SilentPeer + h.header.Scan}
}

// checkSelfStop: a process ends within the watchdog's time and the forced exit after the last renewal that the database
// granted it; time in which it was frozen does not count. A start that failed after its lease was granted may go on without
// one: it is an executor no more once it starts anew. A patient worker waits instead; see checkPatience.
func (h *history) checkSelfStop() {
	last := map[string]string{} // the newest executor of each process
	for _, l := range h.logs {
		if l.Executor != "" {
			last[l.Process] = l.Executor
		}
	}
	verdict := map[string]int64{}
	for _, l := range h.logs {
		if _, known := verdict[l.Process]; !known && l.Operation == "executor_watchdog" {
			verdict[l.Process] = l.At
		}
	}
	for _, x := range h.life {
		renewals := h.renewed[last[x.Process]]
		if x.Kind != Exited || len(renewals) == 0 || renewals[0].New.Patient || h.end > 0 && x.At > h.end {
			continue
		}
		heartbeat := renewals[len(renewals)-1].New.Expires - h.header.Lease
		ended := h.begunAnew(x.Process, span{heartbeat, x.At})
		frozen := h.frozen(x.Process, span{heartbeat, ended})
		h.checked(RuleSelfStop)
		if bound := h.header.Watchdog + h.header.Tick + h.header.ForcedExit + h.header.Slack; ended-heartbeat-frozen > bound {
			h.violate(RuleSelfStop, x.Process, fmt.Sprintf("ended %s after its last renewal, the bound is %s", milliseconds(ended-heartbeat-frozen), milliseconds(bound)), ended)
		}
		bound := h.header.Watchdog + h.header.Tick + h.header.Slack
		if at, was := verdict[x.Process]; was && at-heartbeat-h.frozen(x.Process, span{heartbeat, at}) > bound {
			h.violate(RuleSelfStop, x.Process, fmt.Sprintf("judged itself %s after its last renewal, the bound is %s", milliseconds(at-heartbeat), milliseconds(bound)), at)
		}
	}
}

// begunAnew is when a process said in a span that it starts, as no executor, or the span's end.
func (h *history) begunAnew(process string, in span) int64 {
	for _, l := range h.logs {
		if l.Process == process && l.Operation == "executor_startup" && l.Executor == "" && l.At > in.from && l.At < in.until {
			return l.At
		}
	}
	return in.until
}

// frozen is how long a process was stopped from outside during a span. A renewal that a promotion lost had been granted.
func (h *history) frozen(process string, of span) int64 {
	var spans []span
	for _, f := range h.faults {
		if f.Target == place(process) && (f.Name == "freeze" || f.Name == "freeze in write") || f.Name == "lose commits" {
			spans = append(spans, span{f.At, f.Until})
		}
	}
	return covered(of, merge(spans))
}
