// Package timing defines the durations that Kesita's parts share, and applications do not need it except for the [Timing] that worker/app
// gives them or coordination.Config takes.
//
// The durations in a [Timing] form a profile, and scale together. [Timing.Validate] refuses a
// profile whose durations contradict each other, because two workers could then act as the owner of
// one workflow. The constants of this package do not scale: they are the same in every profile.
package timing

import (
	"errors"
	"fmt"
	"time"

	"github.com/kesita/platform/internal/dburl"
)

// ErrUnsafe means that the durations of a profile contradict each other. Match it with errors.Is.
var ErrUnsafe = errors.New("unsafe timing")

// ShortestLease and LongestLease are the limits that the database puts on a lease's length. A
// shorter lease would expire from ordinary delays. A longer one, set by mistake, would keep a lost
// worker's workflows from its peers for too long.
const (
	ShortestLease = 100 * time.Millisecond
	LongestLease  = time.Hour
)

// Timing is a profile: the durations of the runtime that scale together. Create it with Production
// and Scale, and check it with Validate.
type Timing struct {
	// Renew is the interval between two lease renewals, measured between the requests. Production:
	// 10 s.
	Renew time.Duration
	// RenewAttempt is the timeout of one renewal, on a connection that is open. Production: 5 s.
	RenewAttempt time.Duration
	// Lease is how long a lease is valid after a renewal, by the database's clock. Production:
	// 75 s.
	Lease time.Duration
	// LeaseCheck is the timeout of the lease check before a step or an outgoing call. Production:
	// 2 s.
	LeaseCheck time.Duration
	// LeaseCheckRetry is the pause between two lease checks while the database does not respond.
	// Production: 500 ms.
	LeaseCheckRetry time.Duration

	// Scan is the interval between two scans for lost workers. Production: 5 s.
	Scan time.Duration
	// RowLock is the lock timeout of Kesita's own statements. Production: 2 s.
	RowLock time.Duration

	// Probation is how long a group of held workflows may run without a checkpoint before the next
	// group returns to its queues. Production: 30 s.
	Probation time.Duration
	// UnrunClaim is how long a claimed workflow must not have been running before it counts as a
	// stray and returns to its queue. It exceeds the SDK's longest backoff after an outage of up to
	// 50 s (25.6 s), so a workflow that merely starts late is left alone. Production:
	// 30 s.
	UnrunClaim time.Duration
	// HungWorkflow is how long a workflow may stay between two steps before it is logged as hung.
	// Production: 5 min.
	HungWorkflow time.Duration

	// Probe is the interval between two probes. Production: 15 s.
	Probe time.Duration
	// QueuePoll is the longest time between two polls of a queue. Notifications normally start work
	// much sooner. Production: 1 s.
	QueuePoll time.Duration

	// Monitor is the interval at which the queues are checked and slow steps are reported.
	// Production: 5 s.
	Monitor time.Duration
	// ClaimBackoff is the SDK's longest backoff after conflicting claims. The SDK's own value is a
	// constant, so the queue monitor uses the unscaled value for a queue that is not being polled
	// at all, which may be in such a backoff. Production: 120 s.
	ClaimBackoff time.Duration

	// Watchdog is how long a worker may go without a successful renewal, scan or probe before it is
	// ended. It is measured on the monotonic clock, from the start of the last successful one.
	// Production: 45 s.
	Watchdog time.Duration
	// WatchdogTick is the interval at which the watchdog checks for progress. Production: 1 s.
	WatchdogTick time.Duration
	// ForcedExit is the time from the tripping of the watchdog to the exit of the process.
	// Production: 5 s.
	ForcedExit time.Duration

	// StepExecute is the default budget of a step. Production: 30 min.
	StepExecute time.Duration
	// StepSettle is the budget of a step that has the option workflow.Settle. Production: 1 min.
	StepSettle time.Duration
	// StepCooperate is how long a cancelled step may take to return before the watchdog is tripped.
	// Production: 5 s.
	StepCooperate time.Duration
	// StepRetryFirst and StepRetryCap are the first and the longest pause before a step is retried
	// after a failure of the platform. Production: 250 ms and 5 s.
	StepRetryFirst, StepRetryCap time.Duration
	// StepRetryOthers is the longest pause before a step is retried after a failure of another
	// system. Production: 1 min.
	StepRetryOthers time.Duration

	// Statement is the statement_timeout of fenced pools. Production: 15 s.
	Statement time.Duration
	// IdleInTransaction is the idle_in_transaction_session_timeout of fenced pools. Production:
	// 10 s.
	IdleInTransaction time.Duration
	// Transaction is how long after its first write a transaction of Kesita's own pools may write,
	// and how long a lost worker's transaction may hold up its takeover. Production: 20 s.
	Transaction time.Duration
	// Connect is the timeout for opening a connection to one address. A shorter connect_timeout in
	// the URL replaces it. Production: 5 s.
	Connect time.Duration
	// SilentPeer is how long the other end of a database connection may be unresponsive. It sets
	// TCP_USER_TIMEOUT and the keep-alive times. Production: 15 s.
	SilentPeer time.Duration

	// Shutdown is the time allowed for all stages of a graceful shutdown together. A drain that is
	// longer than the default comes on top. Production: 25 s.
	Shutdown time.Duration
	// StartupFirst and StartupCap limit the backoff between attempts to start. The first pause is a
	// random time between StartupFirst/2 and StartupFirst. Later ones grow until they are between
	// StartupCap/2 and StartupCap. Production: 1 s and 30 s.
	StartupFirst, StartupCap time.Duration
	// Summary is the interval at which a worker logs its summary line, and checks for stuck work
	// and hung workflows. Production: 60 s.
	Summary time.Duration

	// Retention is how long a finished workflow is kept. During this time it can be explained, and
	// its ID makes a repeated submission harmless. It scales like the other fields, so a profile
	// scaled to a tenth keeps workflows for three days. Production: 30 days.
	Retention time.Duration
	// RetentionEvery is the interval between two rounds of deleting old workflows. Production:
	// 60 s.
	RetentionEvery time.Duration
}

// StopPause is how long a process on Kubernetes keeps serving before it is told to stop, while the
// cluster takes it out of its Services. It is not scaled, because it depends on the cluster alone.
const StopPause = 5 * time.Second

// Production returns the default profile, whose lease lasts 75 s.
func Production() Timing {
	return Timing{
		Renew:        10 * time.Second,
		RenewAttempt: 5 * time.Second,
		Lease:        75 * time.Second,

		LeaseCheck:      2 * time.Second,
		LeaseCheckRetry: 500 * time.Millisecond,

		Scan:    5 * time.Second,
		RowLock: 2 * time.Second,

		Probation:  30 * time.Second,
		UnrunClaim: 30 * time.Second,

		HungWorkflow: 5 * time.Minute,

		Probe:     15 * time.Second,
		QueuePoll: time.Second,

		Monitor:      5 * time.Second,
		ClaimBackoff: 120 * time.Second,

		Watchdog:     45 * time.Second,
		WatchdogTick: time.Second,
		ForcedExit:   5 * time.Second,

		StepExecute:     30 * time.Minute,
		StepSettle:      time.Minute,
		StepCooperate:   5 * time.Second,
		StepRetryFirst:  250 * time.Millisecond,
		StepRetryCap:    5 * time.Second,
		StepRetryOthers: time.Minute,

		Statement:         15 * time.Second,
		IdleInTransaction: 10 * time.Second,
		Transaction:       20 * time.Second,
		Connect:           dburl.ConnectTimeout,
		SilentPeer:        15 * time.Second,

		Shutdown:     25 * time.Second,
		StartupFirst: time.Second,
		StartupCap:   30 * time.Second,
		Summary:      time.Minute,

		Retention:      30 * 24 * time.Hour,
		RetentionEvery: time.Minute,
	}
}

// OfLease returns the profile that has a lease of the given length. This works because profiles are
// scaled as a whole. For a length of 0 it returns Production.
func OfLease(lease time.Duration) Timing {
	if lease == 0 {
		return Production()
	}
	return Production().Scale(float64(lease) / float64(Production().Lease))
}

// Scale returns the profile with every duration multiplied by factor, and rounded to whole
// microseconds. The ratios stay the same, so a safe profile stays safe as long as its lease is
// within the database's limits.
func (t Timing) Scale(factor float64) Timing {
	for _, field := range t.fields() {
		*field.value = time.Duration(float64(*field.value) * factor).Round(time.Microsecond)
	}
	return t
}

// Validate returns nil if the profile is safe. Otherwise the error matches ErrUnsafe and names
// every inequality that is violated.
func (t Timing) Validate() error {
	var broken []error
	for _, field := range t.fields() {
		if *field.value <= 0 {
			broken = append(broken, fmt.Errorf("%w: %s = %s must be positive", ErrUnsafe, field.name, *field.value))
		}
	}
	less := func(left string, leftValue time.Duration, right string, rightValue time.Duration) {
		if leftValue >= rightValue {
			broken = append(broken, fmt.Errorf("%w: %s = %s must be less than %s = %s", ErrUnsafe, left, leftValue, right, rightValue))
		}
	}
	less("watchdog + forced exit + transaction", t.Watchdog+t.ForcedExit+t.Transaction, "lease", t.Lease)
	less("transaction", t.Transaction, "lease - renew", t.Lease-t.Renew)
	less("shutdown + forced exit", t.Shutdown+t.ForcedExit, "watchdog", t.Watchdog)
	less("lease check", t.LeaseCheck, "shutdown", t.Shutdown)
	less("statement", t.Statement, "transaction", t.Transaction)
	less("idle in transaction", t.IdleInTransaction, "transaction", t.Transaction)
	less("statement", t.Statement, "unrun claim", t.UnrunClaim)
	less("scan", t.Scan, "probation", t.Probation)
	// An outage must not be mistaken for a hung workflow.
	less("watchdog + forced exit", t.Watchdog+t.ForcedExit, "hung workflow", t.HungWorkflow)
	less("monitor", t.Monitor, "watchdog", t.Watchdog)
	less("renew + renew attempt", t.Renew+t.RenewAttempt, "watchdog", t.Watchdog)
	less("renew attempt", t.RenewAttempt, "renew", t.Renew)
	less("scan", t.Scan, "watchdog", t.Watchdog)
	less("row lock", t.RowLock, "statement", t.Statement)
	less("probe + queue poll", t.Probe+t.QueuePoll, "watchdog", t.Watchdog)
	less("watchdog tick", t.WatchdogTick, "forced exit", t.ForcedExit)
	// An outage must not use up a step's budget.
	less("watchdog + forced exit", t.Watchdog+t.ForcedExit, "step settle", t.StepSettle)
	less("step settle", t.StepSettle, "step execute", t.StepExecute)
	less("lease check", t.LeaseCheck, "forced exit", t.ForcedExit)
	less("connect", t.Connect, "renew", t.Renew)
	less("silent peer", t.SilentPeer, "watchdog", t.Watchdog)
	less("step execute", t.StepExecute, "retention", t.Retention)
	less("retention every", t.RetentionEvery, "retention", t.Retention)
	// The sums above could overflow for huge durations, and then pass their checks.
	if longest := max(t.Watchdog, t.ForcedExit, t.Transaction, t.Shutdown, t.Renew, t.RenewAttempt, t.Probe, t.QueuePoll); longest > LongestLease {
		broken = append(broken, fmt.Errorf("%w: a duration that must fit into a lease is %s, the limit is %s", ErrUnsafe, longest, LongestLease))
	}
	if t.Lease < ShortestLease || t.Lease > LongestLease {
		broken = append(broken, fmt.Errorf("%w: lease = %s must lie between %s and %s", ErrUnsafe, t.Lease, ShortestLease, LongestLease))
	}
	if t.StartupFirst > t.StartupCap {
		broken = append(broken, fmt.Errorf("%w: startup first = %s must not exceed startup cap = %s", ErrUnsafe, t.StartupFirst, t.StartupCap))
	}
	if t.StepRetryFirst > t.StepRetryCap {
		broken = append(broken, fmt.Errorf("%w: step retry first = %s must not exceed step retry cap = %s", ErrUnsafe, t.StepRetryFirst, t.StepRetryCap))
	}
	return errors.Join(broken...)
}

// TakeoverBound is the longest time from a worker's last renewal until a peer claims its work,
// provided that no open transaction has locked the lease row. It is Lease + Scan + QueuePoll.
// Production: 81 s.
func (t Timing) TakeoverBound() time.Duration {
	return t.Lease + t.Scan + t.QueuePoll
}

// TakeoverOverdue is how long after the end of a lease a live peer should have taken over the work,
// as a fraction of Lease. It allows for a scan, a poll, and an open transaction that blocks the
// takeover. Production: about a third.
func (t Timing) TakeoverOverdue() float64 {
	return float64(t.Scan+t.QueuePoll+t.Transaction) / float64(t.Lease)
}

// BacklogStall is how long a queue with work and a free slot may go without a claim before it
// counts as stalled. It allows for the SDK's longest backoff with its 5 % jitter, and for two
// checks of the monitor. Production: 136 s, or more if the polling interval exceeds 120 s.
func (t Timing) BacklogStall(poll time.Duration) time.Duration {
	return max(t.ClaimBackoff, poll)*105/100 + 2*t.Monitor
}

// ConnectAny is the timeout for opening a connection to any of a URL's addresses, which are tried in
// turn. It allows for three that do not answer. Production: 20 s.
func (t Timing) ConnectAny() time.Duration {
	return 4 * t.Connect
}

// Drain is how long a stopping worker lets its steps finish by default. It is part of Shutdown.
// Production: 15 s.
func (t Timing) Drain() time.Duration {
	return t.Shutdown * 3 / 5
}

// AfterDrain is the time for the rest of a shutdown whose drain took this long. Production: 25 s
// less the drain, but at least 10 s.
func (t Timing) AfterDrain(took time.Duration) time.Duration {
	return t.Shutdown - min(took, t.Drain())
}

// Blind is how long a background check that the watchdog does not cover may keep failing before it
// is logged as an error. It is Watchdog + ForcedExit, and an outage of the database does not count.
// Production: 50 s.
func (t Timing) Blind() time.Duration {
	return t.Watchdog + t.ForcedExit
}

// LongTry is how long a step's new try must run before its workflow no longer counts as retrying. It is less than
// Summary, so that one failure is not found by two checks in a row. After several failures, it is added to the time
// that a try took to fail. Production: 45 s.
func (t Timing) LongTry() time.Duration {
	return t.Summary * 3 / 4
}

// Lingering is how long a workflow waits for what is left of an aborted run: a parallel step that is
// still open, or code that ignores its errors. Production: 10 s.
func (t Timing) Lingering() time.Duration {
	return t.UnrunClaim / 3
}

// ProbePoll is the polling interval of the probe's queue, whose latency does not matter.
// Production: 5 s.
func (t Timing) ProbePoll() time.Duration {
	return max(t.QueuePoll, min(t.Probe, t.Watchdog-t.Probe)/3)
}

// CheckShared is how long the result of a lease check is reused for steps that start, counted from
// when the check was sent. Production: 50 ms.
func (t Timing) CheckShared() time.Duration {
	return t.LeaseCheckRetry / 10
}

// OutboundMinimum is the least remaining time of the lease with which a worker may call another
// system. With less, the watchdog should already have ended the process. Production: 25 s.
func (t Timing) OutboundMinimum() time.Duration {
	return t.Lease - t.Watchdog - t.ForcedExit
}

type field struct {
	name  string
	value *time.Duration
}

func (t *Timing) fields() []field {
	return []field{
		{"renew", &t.Renew},
		{"renew attempt", &t.RenewAttempt},
		{"lease", &t.Lease},
		{"lease check", &t.LeaseCheck},
		{"lease check retry", &t.LeaseCheckRetry},
		{"scan", &t.Scan},
		{"row lock", &t.RowLock},
		{"probation", &t.Probation},
		{"unrun claim", &t.UnrunClaim},
		{"hung workflow", &t.HungWorkflow},
		{"probe", &t.Probe},
		{"queue poll", &t.QueuePoll},
		{"monitor", &t.Monitor},
		{"claim backoff", &t.ClaimBackoff},
		{"watchdog", &t.Watchdog},
		{"watchdog tick", &t.WatchdogTick},
		{"forced exit", &t.ForcedExit},
		{"step execute", &t.StepExecute},
		{"step settle", &t.StepSettle},
		{"step cooperate", &t.StepCooperate},
		{"step retry first", &t.StepRetryFirst},
		{"step retry cap", &t.StepRetryCap},
		{"step retry others", &t.StepRetryOthers},
		{"statement", &t.Statement},
		{"idle in transaction", &t.IdleInTransaction},
		{"transaction", &t.Transaction},
		{"connect", &t.Connect},
		{"silent peer", &t.SilentPeer},
		{"shutdown", &t.Shutdown},
		{"startup first", &t.StartupFirst},
		{"startup cap", &t.StartupCap},
		{"summary", &t.Summary},
		{"retention", &t.Retention},
		{"retention every", &t.RetentionEvery},
	}
}
