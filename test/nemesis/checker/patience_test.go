package checker

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// leaseOf is the row of an executor that has just renewed its lease.
func leaseOf(patient bool, at float64) *Row {
	row := active(0)
	row.Patient, row.Heartbeat, row.Expires = patient, int64(at*second), int64((at+10)*second)
	return row
}

// third adds a worker whose lease runs out at 11 s, and which holds no work.
func (s *story) third(patient bool) {
	s.write(1, "register C", "C", "executor", "C", nil, leaseOf(patient, 1))
	s.tell(1, Event{Kind: Ready, Process: "w3.1", Executor: "C"})
	s.tell(1, Event{Kind: Log, Process: "w3.1", Executor: "C", Operation: "executor_startup", Reason: "started"})
}

// comesBack lets a third worker renew its lease 8 s after it has run out.
func comesBack(patient bool, then func(*story)) func(*story) {
	return func(s *story) {
		s.third(patient)
		s.write(19, "rejoin C", "C", "executor", "C", leaseOf(patient, 1), leaseOf(patient, 19))
		then(s)
	}
}

// isRevoked lets a patient third worker be taken over at a time.
func isRevoked(at float64, then func(*story)) func(*story) {
	return func(s *story) {
		s.third(true)
		revoked := leaseOf(true, 1)
		revoked.State = "revoked"
		s.write(at, "recover C", "B", "executor", "C", leaseOf(true, 1), revoked)
		s.find("renew B", "").Old.Heartbeat = 9 * second
		then(s)
	}
}

func verdict(at float64, reason string) func(*story) {
	return func(s *story) {
		s.tell(at, Event{Kind: Log, Process: "w3.1", Executor: "C", Operation: "executor_watchdog", Reason: reason})
	}
}

func exits(at float64) func(*story) {
	return func(s *story) { s.tell(at, Event{Kind: Exited, Process: "w3.1", Executor: "C"}) }
}

func TestAPatientWorkerIsHeldToItsOwnRules(t *testing.T) {
	t.Parallel()
	writesAt := func(at float64) func(*story) {
		return func(s *story) { s.write(at, "late", "C", "effect", "c#0", nil, &Row{}) }
	}
	for name, c := range map[string]struct {
		change func(*story)
		broken []string
	}{
		"ALateRenewal":              {comesBack(true, writesAt(19.5)), nil},
		"ALateRenewalOfAnotherKind": {comesBack(false, writesAt(19.5)), []string{RuleRenewal}},
		"ARenewalAfterAnEarlyEnd":   {comesBack(true, func(s *story) { s.find("rejoin C", "").Old.Vanished = "gone" }), []string{RuleRenewal}},
		"ARenewalAfterARevocation":  {comesBack(true, func(s *story) { s.find("rejoin C", "").Old.State = "revoked" }), []string{RuleRenewal}},
		"AWriteBeforeALateRenewal":  {comesBack(true, writesAt(15)), []string{RuleExpiry}},
		"AWriteInALateRenewal": {comesBack(true, func(s *story) {
			s.write(19, "rejoin C", "C", "effect", "c#0", nil, &Row{})
			s.find("rejoin C", "effect").Begun = 18 * second
		}), nil},
		"ReadyBeforeALateRenewal": {comesBack(true, func(s *story) {
			s.tell(2, Event{Kind: Health, Process: "w3.1", Name: Ready, Status: 200})
		}), []string{RuleHealth}},
		"AWriteToAnotherServer": {comesBack(true, func(s *story) { writesAt(5)(s); s.find("late", "").Server = "next" }), []string{RuleRejoin}},
		"AWriteAfterARejoin": {comesBack(true, func(s *story) {
			writesAt(19.5)(s)
			s.find("rejoin C", "").New.Timeline, s.find("late", "").Server = "next", "next"
		}), nil},
		"AnExitWithoutARevocation": {comesBack(true, verdict(19.5, "lease_lost")), []string{RulePatience}},
		"AnExitAfterARevocation":   {isRevoked(11.5, func(s *story) { exits(11)(s); verdict(12, "lease_lost")(s) }), nil},
		"AnExitForAStall":          {comesBack(true, verdict(19.5, "probe_stalled")), nil},
		"AnExitForAnOutage": {comesBack(true, func(s *story) {
			s.tell(14, Event{Kind: Fault, Name: "crash database", Until: 19 * second, Count: 1})
			verdict(19.5, "probe_stalled")(s)
		}), []string{RulePatience}},
		"AnIdleWorkerIsTakenOver":         {isRevoked(11.5, func(*story) {}), []string{RuleIdle}},
		"AnIdleWorkerIsSparedUntilItDies": {isRevoked(19, exits(18.5)), nil},
		"ADeadWorkerIsSpared":             {isRevoked(19, exits(12)), []string{RuleTakeover}},
		"ABusyWorkerIsSpared": {isRevoked(19, func(s *story) {
			s.write(4, "start c", "C", "workflow_status", "c", nil, &Row{Application: "app", Version: "v1", Status: pending, Executor: "C"})
			s.write(18.9, "cancel c", "", "workflow_status", "c", s.find("start c", "").New, &Row{Application: "app", Version: "v1", Status: "CANCELLED"})
		}), []string{RuleTakeover}},
		"APeerThatHasComeBackWaits": {isRevoked(16, func(s *story) {
			exits(10)(s)
			back := leaseOf(false, 11)
			back.Returned, back.Expires = 11*second, 40*second
			s.write(11, "rejoin B", "B", "executor", "B", s.find("renew B", "").New, back)
		}), nil},
		"AnOutageCostsAnAttempt": {func(s *story) { s.find("recover A", "executor").New.Timeline = "former" }, []string{RuleBlame}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := good()
			c.change(s)
			require.Equal(t, c.broken, violated(s))
		})
	}
}
