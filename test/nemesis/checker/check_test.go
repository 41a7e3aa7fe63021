package checker

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

const second = 1_000_000

// story is a history that is written by hand; every time is in seconds.
type story struct {
	events []Event
	serial int64
}

func (s *story) tell(at float64, e Event) {
	e.At = int64(at * second)
	s.events = append(s.events, e)
}

// write is a row that executor wrote in a transaction that committed at a time.
func (s *story) write(at float64, xid, executor, table, key string, before, after *Row) {
	s.serial++
	micro := int64(at * second)
	s.tell(at, Event{
		Kind: Write, Executor: executor, Table: table, Key: key, Old: before, New: after, Xid: xid, Serial: s.serial, Commit: micro, Begun: micro,
	})
}

func active(until int64) *Row {
	return &Row{Application: "app", Version: "v1", State: "active", Expires: until * second}
}

func workflow(status, executor string, attempts int) *Row {
	queue := "work"
	return &Row{Application: "app", Version: "v1", Status: status, Executor: executor, Attempts: attempts, Queue: &queue}
}

// good is a run in which a worker dies and its peer goes on, and a workflow is quarantined. It breaks no promise.
func good() *story {
	s := &story{}
	s.tell(0, Event{Kind: Run, Header: &Header{
		Seed: 1, Replicas: 2, Caps: map[string]int{"work": 2}, Lease: 10 * second, Renew: second, Scan: second, Transaction: 2 * second,
		Watchdog: 5 * second, Tick: second / 10, ForcedExit: second / 2, SilentPeer: second, Statement: second, Silence: 3 * second, MaxAttempts: 4, Ceiling: 100,
		Slack: second / 5,
	}})
	for _, p := range []struct{ process, executor string }{{"w1.1", "A"}, {"w2.1", "B"}} {
		s.tell(0, Event{Kind: Started, Process: p.process})
		s.write(1, "register "+p.executor, p.executor, "executor", p.executor, nil, active(11))
		s.tell(1, Event{Kind: Ready, Process: p.process, Executor: p.executor})
		s.tell(1, Event{Kind: Log, Process: p.process, Executor: p.executor, Operation: "executor_startup", Reason: "started"})
		s.tell(1, Event{Kind: Health, Process: p.process, Name: Live, Status: 200})
		s.tell(1, Event{Kind: Health, Process: p.process, Name: Ready, Status: 200})
	}
	for _, id := range []string{"a", "p"} {
		s.write(2, "submit "+id, "", "workflow_status", id, nil, workflow(enqueued, "", 0))
		s.tell(2, Event{Kind: Submitted, Workflow: id, Position: 100})
	}
	s.write(3, "claim a", "A", "workflow_status", "a", workflow(enqueued, "", 0), workflow(pending, "A", 1))
	s.write(4, "effect a", "A", "effect", "a#0", nil, &Row{})
	s.tell(5, Event{Kind: Fault, Name: "kill", Target: "w1", Until: 5 * second, Count: 1})
	s.tell(5, Event{Kind: Exited, Process: "w1.1", Executor: "A", Status: -1})
	s.write(10, "renew B", "B", "executor", "B", active(11), active(40))
	s.write(11.5, "recover A", "B", "executor", "A", active(11), &Row{Application: "app", Version: "v1", State: "revoked", Expires: 11 * second})
	s.write(11.5, "recover A", "B", "workflow_status", "a", workflow(pending, "A", 1), workflow(enqueued, "A", 1))
	s.write(11.5, "recover A", "B", "takeover", "a", nil, &Row{Action: "reenqueued", Cause: "expired", Executor: "A", Attempts: 1})
	s.write(12, "claim a again", "B", "workflow_status", "a", workflow(enqueued, "A", 1), workflow(pending, "B", 2))
	s.write(13, "finish a", "B", "workflow_status", "a", workflow(pending, "B", 2), workflow(succeeded, "B", 2))
	s.poison()
	s.tell(6, Event{Kind: Health, Process: "w2.1", Name: Ready, Status: 503})
	s.tell(10, Event{Kind: Health, Process: "w2.1", Name: Ready, Status: 200})
	s.tell(20, Event{Kind: Calm})
	s.tell(25, Event{Kind: Rest})
	s.tell(30, Event{Kind: Health, Process: "w2.1", Name: Ready, Status: 503})
	s.tell(30, Event{Kind: End})
	s.tell(31, Event{Kind: Exited, Process: "w2.1", Executor: "B"})
	return s
}

// poison is claimed four times and never finishes.
func (s *story) poison() {
	for i := range 4 {
		at := 14 + float64(i)/2
		s.write(at, "claim p "+string(rune('0'+i)), "B", "workflow_status", "p", workflow(enqueued, "", i), workflow(pending, "B", i+1))
		after, move := workflow(enqueued, "B", i+1), "return p "+string(rune('0'+i))
		if i == 3 {
			after = &Row{Status: quarantined, Executor: "B", Attempts: 4}
			s.write(at+0.2, move, "B", "set_aside", "p", nil, &Row{Attempts: 4})
		}
		s.write(at+0.2, move, "B", "workflow_status", "p", workflow(pending, "B", i+1), after)
		s.write(at+0.2, move, "B", "takeover", "p", nil, &Row{Action: "returned", Cause: "stray", Executor: "B", Attempts: i + 1})
	}
	s.tell(17, Event{Kind: Log, Process: "w2.1", Executor: "B", Operation: "workflow_recovery_exhausted", Reason: "attempts_exhausted", Workflow: "p"})
	s.write(17, "signal p", "B", "set_aside", "p", &Row{Attempts: 4}, &Row{Attempts: 4, Signalled: true})
	s.write(17.8, "hook p", "B", "settled", "p", nil, &Row{})
	s.write(18, "settle p", "B", "set_aside", "p", &Row{Attempts: 4, Signalled: true}, &Row{Attempts: 4, Signalled: true, Settled: true})
}

// find is the first event of a transaction, and of a table if one is named.
func (s *story) find(xid, table string) *Event {
	i := slices.IndexFunc(s.events, func(e Event) bool { return e.Xid == xid && (table == "" || e.Table == table) })
	return &s.events[i]
}

func (s *story) drop(which func(Event) bool) { s.events = slices.DeleteFunc(s.events, which) }

func (s *story) move(e *Event, to float64) {
	e.At, e.Begun, e.Commit = int64(to*second), int64(to*second), int64(to*second)
}

func violated(s *story) []string {
	var found []string
	for _, v := range Check(s.events).Violations {
		if !slices.Contains(found, v.Rule) {
			found = append(found, v.Rule)
		}
	}
	return found
}

func TestAGoodHistoryBreaksNoRule(t *testing.T) {
	t.Parallel()
	report := Check(good().events)
	require.Empty(t, report.Violations)
	require.Equal(t, []int{2, 1, 6, 1, 1, 2}, []int{report.Submitted, report.Succeeded, report.Claims, report.Revocations, report.Quarantines, report.Processes})
	require.Equal(t, int64(second/2), report.SlowestTakeover)
	for _, rule := range []string{
		RuleFence, RuleExpiry, RuleTogether, RuleAccepted, RuleEffect, RuleTerminal, RuleAttempts, RuleExhausted, RulePreserved,
		RuleCaps, RuleTakeover, RuleSelfStop, RuleHealth, RuleQuarantine, RuleRest, RuleAlive, RuleIsolation, RuleBlame, RuleRenewal, RuleRejoin,
	} {
		require.Positive(t, report.Checks[rule], rule)
	}
}

// spoiled is a change of the good history, and the rule that it breaks.
type spoiled struct {
	rule  string
	spoil func(s *story)
}

// spoilFence: changes that break the fence and the recovery.
func spoilFence() map[string]spoiled {
	return map[string]spoiled{
		"AWriteAfterTheRevocation": {RuleFence, func(s *story) {
			e := s.find("effect a", "")
			e.Commit = 12 * second
		}},
		"AStatementAfterTheExpiry": {RuleExpiry, func(s *story) {
			e := s.find("effect a", "")
			e.Begun, e.Commit = 11.3*second, 11.4*second
		}},
		"AWriteWithoutAnyLease": {RuleExpiry, func(s *story) { s.find("effect a", "").Executor = "nobody" }},
		"ARecoveryOfALivingExecutor": {RuleAlive, func(s *story) {
			s.drop(func(e Event) bool { return e.Xid == "recover A" && e.Table == "executor" })
			s.find("renew B", "").Key = "A"
			s.write(9, "renew B too", "B", "executor", "B", active(11), active(40))
		}},
		"ARevocationBeforeTheExpiry": {RuleAlive, func(s *story) {
			for i := range s.events {
				if s.events[i].Xid == "recover A" {
					s.move(&s.events[i], 10.5)
				}
			}
		}},
		"AClaimFromAnotherVersion":        {RuleIsolation, func(s *story) { s.find("claim a again", "").Old.Version = "v2" }},
		"AClaimFromAnotherApplication":    {RuleIsolation, func(s *story) { s.find("claim a again", "").Old.Application = "other" }},
		"ARevocationByAnotherApplication": {RuleIsolation, func(s *story) { s.find("recover A", "executor").Old.Application = "other" }},
		"AMoveByAnotherApplication":       {RuleIsolation, func(s *story) { s.find("recover A", "workflow_status").Old.Application = "other" }},
		"AForeignWorkflowThatEnded": {RuleIsolation, func(s *story) {
			s.events[0].Header.Foreign = "other"
			s.write(4, "insert f", "", "workflow_status", "f", nil, &Row{Application: "other", Status: succeeded})
		}},
		"AVersionThatNeverWorked": {RuleHistory, func(s *story) { s.events[0].Header.Versions = 2 }},
		"AMoveAfterTheRevocation": {RuleTogether, func(s *story) {
			e := s.find("recover A", "workflow_status")
			e.Xid = "later"
			s.move(e, 11.7)
		}},
	}
}

// spoilRows: changes that lose workflows, their states, attempts and columns.
func spoilRows() map[string]spoiled {
	return map[string]spoiled{
		"AnAcceptedWorkflowIsGone": {RuleAccepted, func(s *story) { s.tell(2, Event{Kind: Submitted, Workflow: "lost", Position: 100}) }},
		"AnAcceptedWorkflowNeverEnds": {RuleAccepted, func(s *story) {
			s.write(19, "submit b", "", "workflow_status", "b", nil, workflow(enqueued, "", 0))
			s.tell(19, Event{Kind: Submitted, Workflow: "b", Position: 100})
		}},
		"ASuccessWithoutEffect": {RuleEffect, func(s *story) { s.drop(func(e Event) bool { return e.Xid == "effect a" }) }},
		"APlainWorkflowFails": {RuleResult, func(s *story) {
			s.write(13.5, "start", "B", "workflow_status", "plain-steps/1", nil, workflow(pending, "B", 1))
			s.write(13.6, "fail", "B", "workflow_status", "plain-steps/1", workflow(pending, "B", 1), workflow("ERROR", "B", 1))
		}},
		"ATerminalStateIsLeft": {RuleTerminal, func(s *story) {
			s.write(13.5, "revive", "B", "workflow_status", "a", workflow(succeeded, "B", 2), workflow("ERROR", "B", 2))
		}},
		"AnAttemptIsCountedTwice": {RuleAttempts, func(s *story) {
			s.find("claim a again", "").New.Attempts = 3
			s.find("finish a", "").Old.Attempts = 3
			s.find("finish a", "").New.Attempts = 3
		}},
		"ARecoveryCounts": {RuleAttempts, func(s *story) {
			s.find("recover A", "workflow_status").New.Attempts = 2
			s.find("claim a again", "").Old.Attempts = 2
			s.find("claim a again", "").New.Attempts = 3
			s.find("finish a", "").Old.Attempts = 3
			s.find("finish a", "").New.Attempts = 3
		}},
		"AQuarantineWithAttemptsLeft": {RuleExhausted, func(s *story) {
			for i := range 3 {
				n := string(rune('1' + i))
				s.drop(func(e Event) bool {
					return (e.Xid == "claim p "+n || e.Xid == "return p "+n) && e.Table == "workflow_status"
				})
			}
			s.write(16, "return p early", "B", "workflow_status", "p", workflow(enqueued, "B", 1), &Row{Status: quarantined, Attempts: 1})
		}},
		"ANeighbourOfTheCulpritLosesAnAttempt": {RuleBlame, func(s *story) { s.find("recover A", "executor").New.Culprits = []string{"p"} }},
		"ALastAttemptIsLostInAGroup": {RuleBlame, func(s *story) {
			s.write(2.5, "return a", "B", "set_aside", "a", nil, &Row{Group: 2})
			s.find("recover A", "workflow_status").New.Attempts = 4
		}},
		"APriorityIsLost": {RulePreserved, func(s *story) { s.find("recover A", "workflow_status").Old.Priority = 3 }},
		"ADeadlineIsMoved": {RulePreserved, func(s *story) {
			a, b := int64(1), int64(2)
			e := s.find("claim a again", "")
			e.Old.Deadline, e.New.Deadline = &a, &b
		}},
	}
}

// spoilRest: changes that break caps, times, quarantines and the rest.
func spoilRest() map[string]spoiled {
	return map[string]spoiled{
		"TooManyRunAtATime": {RuleCaps, func(s *story) {
			for _, id := range []string{"x", "y", "z"} {
				s.write(3.5, "claim "+id, "B", "workflow_status", id, nil, workflow(pending, "B", 1))
				s.write(3.8, "finish "+id, "B", "workflow_status", id, workflow(pending, "B", 1), workflow("ERROR", "B", 1))
			}
		}},
		"ATakeoverThatIsLate": {RuleTakeover, func(s *story) {
			for i := range s.events {
				if s.events[i].Commit >= 11.5*second {
					s.move(&s.events[i], float64(s.events[i].Commit)/second+4)
				}
			}
			s.find("renew B", "").New.Expires = 60 * second
		}},
		"ALeaseThatNobodyRevokes": {RuleTakeover, func(s *story) { s.write(6, "register C", "C", "executor", "C", nil, active(16)) }},
		"AnEarlyTakeoverOfAHealthyWorker": {RuleEarly, func(s *story) {
			s.drop(func(e Event) bool { return e.Kind == Exited && e.Process == "w1.1" })
			s.find("recover A", "executor").New.Vanished = "gone"
		}},
		"AnEarlyTakeoverAfterAShortFreeze": {RuleEarly, func(s *story) {
			s.drop(func(e Event) bool { return e.Kind == Exited && e.Process == "w1.1" })
			s.tell(9, Event{Kind: Fault, Name: "freeze", Target: "w1", Until: 11 * second, Count: 1})
			s.find("recover A", "executor").New.Vanished = "gone"
		}},
		"AnEarlyTakeoverOfAnIdleWorker": {RuleIdle, func(s *story) {
			s.drop(func(e Event) bool { return e.Kind == Exited && e.Process == "w1.1" || e.Xid == "claim a" })
			s.find("recover A", "workflow_status").Old.Status = enqueued
			s.tell(7, Event{Kind: Fault, Name: "freeze", Target: "w1", Until: 11 * second, Count: 1})
			s.find("recover A", "executor").New.Vanished = "gone"
		}},
		"AWorkerThatLivesOn": {RuleSelfStop, func(s *story) {
			i := slices.IndexFunc(s.events, func(e Event) bool { return e.Kind == Exited && e.Process == "w1.1" })
			s.events[i].At = 8 * second
		}},
		"AWorkerThatIsCalledDeadInAnOutage": {RuleHealth, func(s *story) {
			s.tell(7, Event{Kind: Health, Process: "w2.1", Name: Live, Status: 503})
		}},
		"AWorkerThatIsReadyBeforeItsLaunch": {RuleHealth, func(s *story) {
			s.tell(0, Event{Kind: Started, Process: "w3.1"})
			s.tell(1, Event{Kind: Health, Process: "w3.1", Name: Ready, Status: 200})
		}},
		"AWorkerThatStaysReadyWithoutALease": {RuleHealth, func(s *story) {
			s.find("renew B", "").New.Expires = 12 * second
		}},
		"AStartThatKeepsItsLeaseTooLong": {RuleSelfStop, func(s *story) {
			i := slices.IndexFunc(s.events, func(e Event) bool { return e.Kind == Exited && e.Process == "w1.1" })
			s.events[i].At = 9 * second
			s.tell(8, Event{Kind: Log, Process: "w1.1", Operation: "executor_startup", Reason: "database_unavailable"})
		}},
		"AWatchdogThatJudgesLate": {RuleSelfStop, func(s *story) {
			i := slices.IndexFunc(s.events, func(e Event) bool { return e.Kind == Exited && e.Process == "w1.1" })
			s.events[i].At = 6.6 * second
			s.tell(6.5, Event{Kind: Log, Process: "w1.1", Executor: "A", Operation: "executor_watchdog", Reason: "renewal_stalled"})
		}},
		"AQuarantineThatNobodySignals": {RuleQuarantine, func(s *story) {
			s.drop(func(e Event) bool { return e.Kind == Log && e.Operation == "workflow_recovery_exhausted" })
		}},
		"AQuarantineThatIsSignalledTwice": {RuleQuarantine, func(s *story) {
			s.write(17.5, "signal p again", "B", "set_aside", "p", &Row{Attempts: 4}, &Row{Attempts: 4, Signalled: true})
		}},
		"AQuarantineThatIsSaidTwice": {RuleQuarantine, func(s *story) {
			s.tell(19, Event{Kind: Log, Process: "w2.1", Executor: "B", Operation: "workflow_recovery_exhausted", Workflow: "p"})
		}},
		"AQuarantineThatIsOnlyMarkedAsSettled": {RuleQuarantine, func(s *story) { s.drop(func(e Event) bool { return e.Xid == "hook p" }) }},
		"AQuarantineThatIsNotSettled":          {RuleQuarantine, func(s *story) { s.drop(func(e Event) bool { return e.Xid == "settle p" }) }},
		"NoRest":                               {RuleRest, func(s *story) { s.drop(func(e Event) bool { return e.Kind == Rest }) }},
		"AnEndAtRest":                          {RuleRest, func(s *story) { s.tell(27, Event{Kind: Exited, Process: "w2.1", Executor: "B", Status: 75}) }},
		"NothingWasWritten":                    {RuleHistory, func(s *story) { s.drop(func(e Event) bool { return e.Kind == Write }) }},
		"NothingWasAccepted":                   {RuleHistory, func(s *story) { s.drop(func(e Event) bool { return e.Kind == Submitted }) }},
		"NoEnd":                                {RuleHistory, func(s *story) { s.drop(func(e Event) bool { return e.Kind == End }) }},
	}
}

func TestEachRuleFindsWhatBreaksIt(t *testing.T) {
	t.Parallel()
	for _, some := range []map[string]spoiled{spoilFence(), spoilRows(), spoilRest()} {
		for name, c := range some {
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				s := good()
				c.spoil(s)
				require.Contains(t, violated(s), c.rule)
			})
		}
	}
}

func TestWhatIsAllowedIsNoViolation(t *testing.T) {
	t.Parallel()
	for name, spare := range map[string]func(s *story){
		"AWorkflowThatAPromotionLost": func(s *story) {
			s.tell(6, Event{Kind: Submitted, Workflow: "lost", Position: 300})
			s.tell(7, Event{Kind: Promoted, Position: 200})
		},
		"AWaitThatGivesItsClaimBack": func(s *story) {
			s.write(12.2, "wait a", "B", "workflow_status", "a", workflow(pending, "B", 2), workflow(delayed, "B", 1))
			s.write(12.4, "wake a", "B", "workflow_status", "a", workflow(delayed, "B", 1), workflow(enqueued, "B", 1))
			s.write(12.6, "go on with a", "B", "workflow_status", "a", workflow(enqueued, "B", 1), workflow(pending, "B", 2))
		},
		"ATakeoverThatAnOutageDelayed": func(s *story) {
			s.tell(10, Event{Kind: Fault, Name: "crash database", Until: 15 * second, Count: 1})
			for i := range s.events {
				if s.events[i].Commit >= 11.5*second {
					s.move(&s.events[i], float64(s.events[i].Commit)/second+4)
				}
			}
			s.find("renew B", "").New.Expires = 60 * second
		},
		"AnEarlyTakeoverAfterALongFreeze": func(s *story) {
			s.drop(func(e Event) bool { return (e.Kind == Exited || e.Kind == Health) && e.Process == "w1.1" })
			s.tell(7, Event{Kind: Fault, Name: "freeze", Target: "w1", Until: 11 * second, Count: 1})
			s.find("recover A", "executor").New.Vanished = "gone"
		},
		"AWorkerThatWasFrozen": func(s *story) {
			s.tell(3, Event{Kind: Fault, Name: "freeze", Target: "w1", Until: 7 * second, Count: 1})
			i := slices.IndexFunc(s.events, func(e Event) bool { return e.Kind == Exited && e.Process == "w1.1" })
			s.events[i].At = 8 * second
		},
		"AStartThatGaveItsLeaseBackAndGoesOnWithoutOne": func(s *story) {
			i := slices.IndexFunc(s.events, func(e Event) bool { return e.Kind == Exited && e.Process == "w1.1" })
			s.events[i].At = 9 * second
			s.tell(5, Event{Kind: Log, Process: "w1.1", Operation: "executor_startup", Reason: "database_unavailable"})
		},
		"AClaimThatAnOrderlyStopTookBack": func(s *story) {
			s.write(18.1, "submit r", "", "workflow_status", "r", nil, workflow(enqueued, "", 0))
			s.write(18.2, "claim r", "B", "workflow_status", "r", workflow(enqueued, "", 0), workflow(pending, "B", 1))
			s.write(18.3, "return r", "B", "takeover", "r", nil, &Row{Cause: "stray", Refunds: 1})
			s.write(18.3, "return r", "B", "workflow_status", "r", workflow(pending, "B", 1), workflow(enqueued, "B", 0))
			s.write(18.4, "cancel r", "", "workflow_status", "r", workflow(enqueued, "B", 0), workflow("CANCELLED", "B", 0))
		},
		"ALockedWorkflowMovesLater": func(s *story) {
			s.find("recover A", "workflow_status").Xid = "release"
			s.move(s.find("release", ""), 11.8)
			s.write(11.6, "submit a again", "", "workflow_status", "a", workflow(pending, "A", 1), workflow(pending, "A", 1))
			s.find("submit a again", "").Begun = 11 * second
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := good()
			spare(s)
			require.Empty(t, Check(s.events).Violations)
		})
	}
}

// One scan can refund the attempt that a false takeover cost a held workflow, and then return it to its queue.
func TestEachChangeInACommitIsJudgedByItsOwnMove(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		refunded, returned int // the attempts after each of the two changes
		broken             []string
	}{
		"OneRefund":            {1, 1, nil},
		"TheRefundIsLeftOut":   {2, 2, []string{RuleAttempts}},
		"TheRefundIsMadeTwice": {1, 0, []string{RuleAttempts}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := good()
			s.write(4.1, "start h", "A", "workflow_status", "h", nil, workflow(pending, "A", 2))
			s.write(11.5, "recover A", "B", "takeover", "h", nil, &Row{Action: "held", Cause: "expired", Executor: "A", Attempts: 2})
			s.write(11.5, "recover A", "B", "workflow_status", "h", workflow(pending, "A", 2), workflow(pending, "A", 2))
			s.write(18.1, "scan", "B", "takeover", "h", nil, &Row{Action: "acquitted", Cause: "stray", Executor: "A", Refunds: 1})
			s.write(18.1, "scan", "B", "workflow_status", "h", workflow(pending, "A", 2), workflow(pending, "A", c.refunded))
			s.write(18.1, "scan", "B", "takeover", "h", nil, &Row{Action: "reenqueued", Cause: "suspect", Executor: "A"})
			s.write(18.1, "scan", "B", "workflow_status", "h", workflow(pending, "A", c.refunded), workflow(enqueued, "A", c.returned))
			s.write(18.2, "cancel h", "", "workflow_status", "h", workflow(enqueued, "A", c.returned), workflow("CANCELLED", "A", c.returned))
			require.Equal(t, c.broken, violated(s))
		})
	}
}

func TestAHistoryIsReadAsItWasWritten(t *testing.T) {
	t.Parallel()
	var text strings.Builder
	for _, e := range good().events {
		line, err := json.Marshal(e)
		require.NoError(t, err)
		text.Write(append(line, '\n'))
	}
	events, err := Read(strings.NewReader(text.String()))
	require.NoError(t, err)
	require.Equal(t, good().events, events)
	for _, bad := range []string{"", "{}\n", "not json\n", `{"kind":"calm","at":1}` + "\n"} {
		_, err := Read(strings.NewReader(bad))
		require.ErrorIs(t, err, ErrHistory)
	}
}

func TestTwoTransactionsThatCommitInTheSameMicrosecondAreJudgedSeparately(t *testing.T) {
	t.Parallel()
	s := good()
	s.write(11.5, "submit b", "", "workflow_status", "b", nil, workflow(succeeded, "", 0))
	s.write(11.5, "submit b", "", "effect", "b#0", nil, &Row{})
	s.find("submit b", "effect").Serial = s.find("recover A", "executor").Serial // between the rows of the takeover
	require.Empty(t, Check(s.events).Violations)
}
