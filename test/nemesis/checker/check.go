package checker

import (
	"cmp"
	"fmt"
	"slices"
)

// Rules, by the name that a violation carries.
const (
	RuleFence      = "no guarded write after the revocation of its executor"
	RuleExpiry     = "no guarded statement begins after its lease expired"
	RuleRenewal    = "only a patient executor renews a lease that has run out, and nobody one that was ended"
	RuleRejoin     = "no executor writes to a restarted or different server before it has rejoined"
	RuleIdle       = "a connected worker that holds no work is not taken over"
	RulePatience   = "a patient worker ends itself only for a lease that was ended, or for a stall of its own"
	RuleAlive      = "work is taken only from executors whose lease has ended"
	RuleIsolation  = "no claim crosses a version, and nothing crosses an application"
	RuleTogether   = "a revocation requeues the work in the same commit, except for locked rows"
	RuleBlame      = "no workflow loses an attempt for an outage, or for a crash that another one is known to have caused"
	RuleAccepted   = "no accepted workflow is lost"
	RuleEffect     = "a workflow that succeeded took effect"
	RuleTerminal   = "terminal states are never left"
	RuleAttempts   = "a workflow's attempts equal its claims minus those that were refunded"
	RuleExhausted  = "a workflow is quarantined when its attempts are used up, and not before"
	RulePreserved  = "a workflow keeps its priority, partition, deadline and time limit"
	RuleCaps       = "no queue exceeds its concurrency limit"
	RuleTakeover   = "an expired lease is revoked within the documented time"
	RuleResult     = "an error of the platform never fails a workflow of the SDK's own API"
	RuleEarly      = "a worker is taken over early only if it ended, was frozen for long, or its connections were disturbed"
	RuleSelfStop   = "a worker that cannot renew ends itself in time"
	RuleHealth     = "a worker that answers is live, and ready only while it holds a lease"
	RuleQuarantine = "every quarantine is signalled once and settled"
	RuleRest       = "when the faults stop, all work finishes and nothing more happens"
	RuleMove       = "a workflow changes its version only by a move, and only while no worker has it"
	RuleFit        = "no workflow is moved to a version, or claimed by one, that cannot replay its history"
	RuleOnce       = "no step runs again after its checkpoint"
	RuleHistory    = "the recorded history is complete"
)

// Violation is one broken promise.
type Violation struct {
	Rule    string `json:"rule"`
	Subject string `json:"subject"`
	Detail  string `json:"detail"`
	At      int64  `json:"at"`
}

// String is one line.
func (v Violation) String() string {
	return fmt.Sprintf("%s: %s: %s (at %d)", v.Rule, v.Subject, v.Detail, v.At)
}

// Report is what a check saw.
type Report struct {
	Header     Header
	Violations []Violation
	// Checks is how often each rule was applied.
	Checks map[string]int
	// Faults is how many things each kind of fault hit.
	Faults map[string]int
	// What happened.
	Writes, Submitted, Succeeded, Claims, Revocations, Takeovers, Quarantines, Processes, Lost int
	// SlowestTakeover is the longest time from an expiry to its revocation, in microseconds, less what faults obstructed.
	SlowestTakeover int64
}

// rules lists all, in the order of a report.
func rules() []func(*history) {
	return []func(*history){
		(*history).checkFence, (*history).checkExpiry, (*history).checkRows, (*history).checkIsolation, (*history).checkAccepted, (*history).checkTakeovers,
		(*history).checkEarly, (*history).checkSelfStop, (*history).checkHealth, (*history).checkQuarantines, (*history).checkRest,
		(*history).checkRenewals, (*history).checkRejoins, (*history).checkIdle, (*history).checkPatience,
	}
}

// Check applies every rule to a history.
func Check(events []Event) Report {
	h := index(events)
	for _, rule := range rules() {
		rule(h)
	}
	for rule, least := range map[string]int{RuleFence: len(h.writes), RuleAccepted: h.report.Submitted} {
		if least == 0 {
			h.violate(RuleHistory, rule, "nothing was there to check", 0)
		}
	}
	return h.report
}

// history is an indexed run.
type history struct {
	header Header
	report Report
	// writes in the order of their commits.
	writes []Event
	// ended is the write that ended an executor's lease.
	ended map[string]Event
	// renewed are the writes to an executor's row that left it active, in order.
	renewed map[string][]Event
	// home is the application and version of each executor.
	home map[string]home
	// process names whose executor is known.
	process map[string]string
	faults  []Event
	life    []Event // started, ready and exited
	logs    []Event
	visits  map[string][]Event // answers to probes, by process
	submits []Event
	forks   []Event
	calm    int64
	rest    int64
	end     int64
	// final is the last row of each workflow.
	final map[string]*Row
	// claims counts those of each workflow.
	claims map[string]int
	effect map[string]bool
}

func index(events []Event) *history {
	h := &history{
		header: *events[0].Header, ended: map[string]Event{}, renewed: map[string][]Event{}, home: map[string]home{}, process: map[string]string{}, visits: map[string][]Event{},
		final: map[string]*Row{}, claims: map[string]int{}, effect: map[string]bool{},
		report: Report{Header: *events[0].Header, Checks: map[string]int{}, Faults: map[string]int{}},
	}
	for _, e := range events[1:] {
		h.add(e)
	}
	// Two transactions can commit in the same microsecond. The rows of each must stay together.
	slices.SortStableFunc(h.writes, func(a, b Event) int {
		return cmp.Or(cmp.Compare(a.Commit, b.Commit), cmp.Compare(a.Xid, b.Xid), cmp.Compare(a.Serial, b.Serial))
	})
	for _, w := range h.writes {
		if w.Table != "executor" || w.New == nil || w.New.State == "active" && w.New.Vanished != "" { // an early end is no renewal
			continue
		}
		h.home[w.Key] = home{w.New.Application, w.New.Version}
		if w.New.State == "active" {
			h.renewed[w.Key] = append(h.renewed[w.Key], w)
		} else if _, known := h.ended[w.Key]; !known {
			h.ended[w.Key] = w
		}
	}
	h.report.Writes = len(h.writes)
	return h
}

func (h *history) add(e Event) {
	switch e.Kind {
	case Write:
		h.writes = append(h.writes, e)
	case Fault:
		h.faults = append(h.faults, e)
		h.report.Faults[e.Name] += e.Count
	case Promoted:
		h.forks = append(h.forks, e)
	case Submitted:
		h.submits = append(h.submits, e)
		h.report.Submitted++
	case Started, Ready, Exited:
		h.life = append(h.life, e)
		if e.Kind == Started {
			h.report.Processes++
		}
		if e.Executor != "" {
			h.process[e.Executor] = e.Process
		}
	case Health:
		h.visits[e.Process] = append(h.visits[e.Process], e)
	case Log:
		h.logs = append(h.logs, e)
		if e.Executor != "" {
			h.process[e.Executor] = e.Process
		}
	case Calm:
		h.calm = e.At
	case Rest:
		h.rest = e.At
	case End:
		h.end = e.At
	}
}

func (h *history) violate(rule, subject, detail string, at int64) {
	h.report.Violations = append(h.report.Violations, Violation{rule, subject, detail, at})
}

func (h *history) checked(rule string) { h.report.Checks[rule]++ }

// guarded says whether a write is one that the fence covers: to journal and business tables, and those of a recovery.
func guarded(w Event) bool {
	// Signals and settlements ask for the lease and hold no lock on it: late, they do no harm.
	// Nor does the note of a revoked executor that it was alive.
	returned := w.Table == "executor" && w.Old != nil && w.Old.Vanished == "gone" && w.New.Vanished == "returned"
	return w.Table != "set_aside" && w.Executor != "" && !returned
}

// milliseconds for people.
func milliseconds(micro int64) string { return fmt.Sprintf("%.1f ms", float64(micro)/1000) }
