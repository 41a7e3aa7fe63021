package coordination_test

import (
	"time"

	"github.com/kesita/platform/coordination/timing"
	"github.com/kesita/platform/test/harness/fixture"
)

// pace returns production's deadlines with short polls, so that a busy machine does not end a worker. A test that waits for a deadline
// shortens it with one of the functions below. Each of them leaves the other deadlines as long as Timing.Validate allows.
func pace(shorten ...func(*timing.Timing)) timing.Timing {
	t := fixture.ShortPolls()
	for _, change := range shorten {
		change(&t)
	}
	return t
}

// justUnder returns a duration that Timing.Validate accepts where it must be less than limit.
func justUnder(limit time.Duration) time.Duration { return limit - time.Millisecond }

// quickRenewals is for a test that waits for a renewal, or for one that fails.
func quickRenewals(t *timing.Timing) {
	t.Renew = 2 * time.Second
	t.RenewAttempt, t.Connect = justUnder(t.Renew), justUnder(t.Renew)
}

// quickProbes is for a test that waits for several probes.
func quickProbes(t *timing.Timing) { t.Probe = 3 * time.Second }

// quickExit is for a test that waits for the forced exit after a verdict.
func quickExit(t *timing.Timing) { t.ForcedExit = t.LeaseCheck + time.Millisecond }

// quickShutdown is for a test in which a step outlasts the shutdown, or waits for Timing.Drain, which is a part of it.
func quickShutdown(t *timing.Timing) { t.Shutdown = 5 * time.Second }

// quickProbation is for a test that waits until held workflows return.
func quickProbation(t *timing.Timing) { t.Probation = 6 * time.Second }

// quickStrays is for a test that waits until a claim counts as a stray.
func quickStrays(t *timing.Timing) {
	t.UnrunClaim = 6 * time.Second
	t.Statement = justUnder(t.UnrunClaim)
}

// quickestStrays is quickStrays for a test that waits several times.
func quickestStrays(t *timing.Timing) {
	t.UnrunClaim = 3 * time.Second
	t.Statement = justUnder(t.UnrunClaim)
}

// scaled returns production's timing times factor, for a test that waits for the watchdog or outlasts a lease. The timeouts of
// connections and statements are not its subject, and stay as close to production's as Timing.Validate allows.
func scaled(factor float64) timing.Timing {
	t, production := timing.Production().Scale(factor), timing.Production()
	t.Connect = min(production.Connect, justUnder(t.Renew))
	t.RenewAttempt = min(production.RenewAttempt, justUnder(t.Renew))
	t.LeaseCheck = min(production.LeaseCheck, justUnder(t.ForcedExit))
	t.Statement = min(production.Statement, justUnder(t.Transaction))
	t.IdleInTransaction = min(production.IdleInTransaction, justUnder(t.Transaction))
	t.RowLock = min(production.RowLock, justUnder(t.Statement))
	t.SilentPeer = min(production.SilentPeer, justUnder(t.Watchdog))
	return t
}

// hurried has a watchdog of 9 s and a lease of 15 s, and limits transactions to 4 s.
func hurried() timing.Timing { return scaled(0.2) }

// quickWatchdog replaces the whole timing with hurried, because nearly every other deadline must fit into the watchdog's.
func quickWatchdog(t *timing.Timing) { *t = hurried() }
