package console

import (
	"cmp"
	"context"
	"errors"
	"io"
	"net"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/kesita/platform/coordination/inspect"
	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/coordination/pgerr"
)

// urgency says whether somebody must get up. The most urgent comes first.
type urgency int

const (
	// outage: a service does nothing at all. Its title is the headline.
	outage urgency = iota
	now
	morning
	heals
	fine
)

// String is its word on a page.
func (u urgency) String() string {
	return [...]string{"Now", "Now", "In the morning", "Heals by itself", "What moves it"}[u]
}

// Class is its style.
func (u urgency) Class() string { return [...]string{"now", "now", "later", "itself", "itself"}[u] }

// matter is one case of the overview: what, since when, why, what to do, and what to type.
type matter struct {
	Urgency                          urgency
	Service, Title, Why, Do, Command string
	// Since is when it began, Until when it ends by itself; zero when nobody knows.
	Since, Until time.Time
	// Workflow is the oldest of those that it is about. Fault is the one on the recovery page that shows it.
	Workflow *link
	Fault    string
	// Extent says how many workflows are failing. Error is that of Workflow, if the service lets the console show it.
	Extent, Error string

	// failed is the name of the workflows, if the case is about failed ones.
	failed *string
	// headline is set if the case raises the alert workflows_failing.
	headline string
}

// verdict is what the console makes of a cause.
type verdict struct {
	urgency urgency
	// state completes "One workflow is".
	state, fault string
}

func causes() map[inspect.Cause]verdict {
	return map[inspect.Cause]verdict{
		inspect.CauseQueueNotServed:     {now, "in a queue that stands still", ""},
		inspect.CauseQueueNotRegistered: {now, "in a queue that no worker serves", ""},
		inspect.CauseVersionNotRunning:  {now, "of a version that no worker runs", ""},
		inspect.CauseOwnerNotRegistered: {now, "claimed by something unknown", ""},
		inspect.CauseWithoutID:          {now, "without an ID", ""},
		inspect.CauseNoWorker:           {now, "waiting, and no worker is alive", ""},
		inspect.CauseBlocked:            {now, "waiting for a lock", ""},
		inspect.CauseQueuePaused:        {morning, "in a queue that is paused", ""},
		inspect.CauseFailed:             {morning, "marked as failed", ""},
		inspect.CauseQuarantined:        {morning, "in quarantine", "poison"},
		inspect.CauseParked:             {morning, "parked", ""},
		inspect.CauseTakeoverDue:        {heals, "waiting for a takeover", "kill"},
		inspect.CauseOwnerFrozen:        {heals, "with a frozen worker", "transaction"},
		inspect.CauseHeldSuspect:        {heals, "held back", "poison"},
		inspect.CauseRunning:            {fine, "running", ""},
		inspect.CauseDue:                {fine, "about to be claimed", ""},
		inspect.CauseWaitingForCapacity: {fine, "waiting for a place", ""},
		inspect.CauseRateLimited:        {fine, "waiting for its queue's rate", ""},
		inspect.CauseDelayed:            {fine, "waiting for its time", ""},
		inspect.CauseRetrying:           {fine, "retrying", ""},
		inspect.CauseSleeping:           {fine, "sleeping", ""},
		inspect.CauseWaitingForMessage:  {fine, "waiting for a message", ""},
		inspect.CauseWaitingForEvent:    {fine, "waiting for an event", ""},
		inspect.CauseWaitingForChild:    {fine, "waiting for a child", ""},
		inspect.CauseStray:              {fine, "back in its queue", ""},
		inspect.CauseCancelled:          {fine, "cancelled", ""},
		inspect.CauseFinished:           {fine, "finished", ""},
		inspect.CauseNotFound:           {fine, "not there", ""},
	}
}

// judge takes a cause that it does not know for one that somebody should look at.
func judge(cause inspect.Cause) verdict {
	return cmp.Or(causes()[cause], verdict{urgency: morning, state: strings.ReplaceAll(string(cause), "_", " ")})
}

// symptom is what the console makes of a check. An error is for now and a warning for the morning.
type symptom struct {
	// title is the whole title; or state completes "One workflow is", when the objects are workflows.
	title, state string
	// command: its remedy ends with one.
	command bool
	// causes say the same in more detail. The check is a case only when it is an error that none of them tells.
	causes []inspect.Cause
}

func symptoms() map[inspect.Check]symptom {
	by := func(title string, causes ...inspect.Cause) symptom { return symptom{title: title, causes: causes} }
	lost := []inspect.Cause{inspect.CauseNoWorker, inspect.CauseTakeoverDue, inspect.CauseOwnerFrozen, inspect.CauseVersionNotRunning, inspect.CauseOwnerNotRegistered}
	return map[inspect.Check]symptom{
		inspect.Fence:               by("The fence is open"),
		inspect.GuardFunction:       by("The fence was changed"),
		inspect.UnguardedTable:      by("A table is outside the fence"),
		inspect.WorkerRights:        by("A worker's login is not as the migration left it"),
		inspect.LegacyRights:        {title: "API and reader have the rights of the first release", command: true},
		inspect.PreparedTransaction: by("A prepared transaction holds a lease"),
		inspect.CoordinationSchema:  by("The database is of another release"),
		inspect.Catalog:             by("The journal is of another release"),
		inspect.MultixactAge:        by("Vacuum falls behind"),
		inspect.MultixactMembers:    by("The server is running out of multixact members"),
		inspect.ExpiredExecutor:     by("Nobody revokes an expired lease", lost...),
		inspect.UnendableSession:    by("A takeover lacks the right to end a session"),
		inspect.OrphanedPending:     by("A takeover is overdue", lost...),
		inspect.BlockedQueue:        by("Lost workers have all places of a queue", lost...),
		inspect.AbandonedQueue:      by("A private queue has no worker", inspect.CauseOwnerNotRegistered),
		inspect.MissingRegistryRow:  by("Something unknown has claimed work", inspect.CauseOwnerNotRegistered),
		inspect.ForeignOwner:        by("Something unknown has claimed work", inspect.CauseOwnerNotRegistered),
		inspect.StrandedVersion:     by("No worker runs a version that has work", inspect.CauseVersionNotRunning),
		inspect.EmptyWorkflowID:     by("A workflow has no ID", inspect.CauseWithoutID),
		inspect.UnservedQueue:       by("No worker serves a queue", inspect.CauseQueueNotRegistered),
		inspect.Parked:              by("Work is parked", inspect.CauseParked),
		inspect.HeldSuspect:         by("Work is held back", inspect.CauseHeldSuspect),
		inspect.NoWorker:            by("No worker is alive", inspect.CauseNoWorker),
		inspect.FailedWorkflows:     by("Work has failed", inspect.CauseFailed),
		inspect.WorkflowsFailing:    by("Workflows may be failing"),
		inspect.PausedQueue:         {title: "A queue is paused", command: true},
		inspect.BlockedStep:         {state: "waiting for a lock", command: true},
		inspect.SlowPending:         {state: "slower than a step may be", command: true},
		inspect.Quarantined:         by("Work is in quarantine", inspect.CauseQuarantined),
		inspect.RetentionBehind:     {title: "Old workflows are not deleted in time"},
		inspect.Unsettled:           {state: "over and not settled"},
		inspect.LastAttempt:         {state: "one lost worker away from quarantine", command: true},
	}
}

// cases are all that is not as it should be in one service.
func (r Reading) cases() []matter {
	if r.Err != nil {
		return []matter{unread(r.Service, r.Err)}
	}
	var list []matter
	if !slices.ContainsFunc(r.Workers, func(w journal.Worker) bool { return w.Live }) {
		list = append(list, matter{
			Urgency: outage, Service: r.Service, Title: "No worker of " + r.Service + " is alive", Why: "No lease is valid. Work waits, and none is lost.",
			Do: "Start workers, or read in their log why they do not start. This lists the last ones:", Command: "kesita executors",
		})
	}
	for _, g := range r.Groups {
		m := explained(r.Service, g.Oldest)
		// These three have a case of their own, which does not depend on the oldest workflow.
		if m.Urgency == fine || slices.Contains([]inspect.Cause{inspect.CauseNoWorker, inspect.CauseBlocked, inspect.CauseQueuePaused}, g.Oldest.Cause) {
			continue
		}
		m.Title = counted(g.Workflows, "workflow is ", "workflows are ") + judge(g.Oldest.Cause).state
		m.Workflow = &link{r.Service, g.Oldest.WorkflowID}
		if g.Oldest.Cause == inspect.CauseFailed {
			if r.isFailing(g.Oldest.Name) {
				continue
			}
			m.failed = &g.Oldest.Name
		}
		if m.Urgency == heals {
			m.Do, m.Command = "", "" // the workflow's page has them
		}
		list = append(list, m)
	}
	for _, check := range inspect.Checks() {
		if m := r.found(check); m.Urgency != fine {
			list = append(list, m)
		}
	}
	for _, w := range r.Workers {
		if w.Live && w.Silent() {
			list = append(list, r.silent(w))
		}
	}
	return list
}

// in confines the command to one database of a list: the others have the same queues, and the same IDs of scheduled workflows.
func (m matter) in(number int) matter {
	if rest, ours := strings.CutPrefix(m.Command, "kesita "); ours && number > 0 {
		m.Command = "kesita --database " + strconv.Itoa(number) + " " + rest
	}
	return m
}

func unread(service string, err error) matter {
	m := matter{
		Urgency: outage, Service: service, Title: "The database of " + service + " does not answer", Why: sentence(strings.Join(strings.Fields(pgerr.Text(err)), " ")),
		Do: "If the workers cannot reach it either, their work waits and none is lost. When it is back:", Command: "kesita doctor",
	}
	if errors.Is(err, context.DeadlineExceeded) {
		m.Why = "The console has waited for it in vain."
	}
	if pgerr.Locked(err) {
		m.Title, m.Why = "The database of "+service+" is locked", "A session has locked a whole table, as a migration does."
		m.Do = "Work may wait for it, and none is lost. This names the session:"
	} else if _, network := errors.AsType[net.Error](err); !network && !pgerr.Heals(err) && !errors.Is(err, io.ErrUnexpectedEOF) {
		m.Title, m.Do = "The database of "+service+" cannot be read", "The workers may be well. This says more:"
	}
	return m
}

// explained is the case of one workflow.
func explained(service string, e inspect.Explanation) matter {
	v := judge(e.Cause)
	m := matter{Urgency: v.urgency, Service: service, Why: sentence(e.Why), Do: sentence(e.Move), Command: e.Command, Fault: v.fault}
	switch {
	case e.Until != nil && e.Until.After(e.Now):
		m.Until = *e.Until
	case e.Until != nil && v.urgency == heals: // it should have
		m.Urgency, m.Since = now, *e.Until
	case len(e.Takeovers) > 0 && v.urgency != fine:
		m.Since = e.Takeovers[0].HappenedAt
	case v.urgency != fine:
		m.Since = *cmp.Or(e.FinishedAt, e.ClaimedAt, e.SubmittedAt)
	}
	return m
}

// found is the case of all findings of one check.
func (r Reading) found(check inspect.Check) matter {
	findings := slices.DeleteFunc(slices.Clone(r.Findings), func(f inspect.Finding) bool { return f.Check != check })
	if len(findings) == 0 || check == inspect.WorkflowsFailing && len(r.failing()) > 0 { // see failingCases
		return matter{Urgency: fine}
	}
	s, n := symptoms()[check], int64(len(findings))
	f := findings[max(0, slices.IndexFunc(findings, func(f inspect.Finding) bool { return f.Severity == inspect.Error }))]
	told := slices.ContainsFunc(r.Groups, func(g inspect.Group) bool { return slices.Contains(s.causes, g.Oldest.Cause) })
	if told || s.causes != nil && f.Severity != inspect.Error {
		return matter{Urgency: fine}
	}
	if last := findings[n-1]; n > 1 && last.Object == inspect.More {
		n += last.Count - 1
	}
	m := matter{Urgency: morning, Service: r.Service, Title: cmp.Or(s.title, "Doctor finds "+string(check)), Why: text(f.Object+": "+f.Detail) + "."}
	if f.Severity == inspect.Error {
		m.Urgency = now
	}
	if check == inspect.BlockedStep { // one finding is all that waits for one session, until somebody ends that
		m.Urgency, n = now, f.Count
	}
	if f.AgeMS > 0 {
		m.Since = r.Now.Add(-time.Duration(f.AgeMS) * time.Millisecond)
	}
	if check == inspect.Unsettled && f.Severity != inspect.Error { // as after each cancellation, until the next scan
		m.Urgency = heals
	} else {
		m.Do, m.Command = remedy(f.Remedy, s.command)
	}
	if s.state != "" {
		m.Title, m.Why, m.Workflow = counted(n, "workflow is ", "workflows are ")+s.state, text(f.Detail)+".", &link{r.Service, f.Object}
	}
	return m
}

// typed matches a remedy that ends with a command, whose arguments are plain or quoted.
var typed = regexp.MustCompile(`^([a-z, ;]+: )?(kesita (?:[-\w./:@%+=, ]|\$?'[^']*'|\\')+)$`)

// remedy is what to do and what to type. Only a remedy that is known to have no name in its prose is split: a name must not pass for a command.
func remedy(told string, split bool) (do, command string) {
	if parts := typed.FindStringSubmatch(told); split && parts != nil {
		return sentence(strings.TrimSpace(parts[1])), parts[2]
	}
	if len(told) <= longestText { // a part of it might lack a quotation mark
		do = sentence(told) + " "
	}
	return do + "This says more:", "kesita doctor"
}

// silent is the case of a worker whose lease runs out.
func (r Reading) silent(w journal.Worker) matter {
	m := matter{
		Urgency: heals, Service: r.Service, Title: "Worker " + executor(w.ExecutorID) + " is silent", Fault: "kill",
		Until: w.HeartbeatAt.Add(w.Timing().TakeoverBound()), Why: "It has stopped renewing its lease. ",
	}
	switch {
	case w.Pending == 0:
		m.Why += "It has no work."
	case slices.ContainsFunc(r.Workers, func(peer journal.Worker) bool { return peer.Version == w.Version && !peer.Silent() }):
		m.Why += "When the lease ends, another worker takes " + count(w.Pending, "workflow", "workflows") + " over."
	default:
		m.Urgency, m.Since, m.Until = now, w.HeartbeatAt, time.Time{}
		m.Why += "No other worker of its version renews one, so nobody would take " + count(w.Pending, "workflow", "workflows") + " over."
		m.Do = "Start a worker of version " + text(w.Version) + ", or read in the log why none starts."
	}
	return m
}
