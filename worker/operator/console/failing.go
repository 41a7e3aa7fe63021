package console

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/kesita/platform/coordination/inspect"
	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/coordination/timing"
)

// The two parts of the fault that stands in for a service's own error.
const (
	ownError = "an error of the service"
	howToSee = ", which kesita explain shows"
)

// timedOut is the fault of workflows that were cancelled at their deadlines.
const timedOut = "timed out"

// retry is a row of the overview.
type retry struct {
	journal.RetryGroup
	Service string
	// List is the address of the page that lists the retrying workflows of its name and queue.
	List string
}

// shownRetries are the groups of retrying workflows that the overview lists.
func (r Reading) shownRetries() []journal.RetryGroup {
	return r.Retries[:min(len(r.Retries), shownReasons)]
}

// shownErrors reads the errors of the overview's examples, if the service allows that. They are not kept, so they disappear when it
// no longer does. The page does without them if the database is slow.
func (s *source) shownErrors(ctx context.Context, r Reading, f failures) map[string]string {
	var ids []string
	for _, g := range r.shownRetries() {
		ids = append(ids, g.Example)
	}
	for _, one := range f.reasons[:min(len(f.reasons), shownReasons)] {
		ids = append(ids, one.First)
	}
	if len(ids) == 0 {
		return nil
	}
	// A cancelled question would cost the connection.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), timing.Production().LeaseCheck)
	defer cancel()
	texts, _ := journal.ShownErrors(ctx, s.questions, ids)
	return texts
}

// addRetries adds the retrying workflows of one database to the overview.
func (o *overview) addRetries(r Reading, texts map[string]string) {
	o.MoreRetries = o.MoreRetries || len(r.Retries) > shownReasons
	for _, g := range r.shownRetries() {
		g.Error, g.Fault = texts[g.Example], beside(g.Fault, texts[g.Example])
		query := url.Values{"service": {r.Service}, "state": {string(journal.Retrying)}, "name": {g.Name}, "queue": {g.Queue}}
		o.Retries = append(o.Retries, retry{g, r.Service, "/workflows?" + query.Encode()})
	}
}

// beside returns a fault as it stands beside the text of its error, where it need not say how to get that text.
func beside(fault, errorText string) string {
	if errorText == "" {
		return fault
	}
	return strings.Replace(fault, howToSee, "", 1)
}

// failing returns the findings that raise the alert workflows_failing. Their objects are the names of workflows.
func (r Reading) failing() []inspect.Finding {
	return slices.DeleteFunc(slices.Clone(r.Findings), func(f inspect.Finding) bool {
		return f.Check != inspect.WorkflowsFailing || f.Count == 0 || f.Object == inspect.More
	})
}

func (r Reading) isFailing(name string) bool {
	return slices.ContainsFunc(r.failing(), func(f inspect.Finding) bool { return f.Object == name })
}

// failingCases has a case for each name that raises the alert, and one for all other workflows that are retrying.
func (r Reading) failingCases(f failures) (list []matter) {
	for _, finding := range r.failing() {
		list = append(list, r.incident(finding, f))
	}
	others := slices.DeleteFunc(slices.Clone(r.Retries), func(g journal.RetryGroup) bool { return r.isFailing(g.Name) })
	if len(others) == 0 {
		return list
	}
	g := others[0]
	return append(list, matter{
		Urgency: morning, Service: r.Service, Since: g.Since, Title: counted(retrying(others), "workflow is ", "workflows are ") + "retrying",
		Workflow: &link{r.Service, g.Example}, Why: sentence(fmt.Sprintf("try %d of step %s has failed: %s", g.Try, short(g.Step), g.Fault)),
		Do: "Too few workflows are affected to raise the alert. They go on by themselves if the fault passes.",
	})
}

func retrying(groups []journal.RetryGroup) (workflows int64) {
	for _, g := range groups {
		workflows += g.Workflows
	}
	return workflows
}

// example is a workflow that stands for others with the same step and fault.
type example struct {
	id, step, fault string
	workflows       float64
}

// mainCauses returns examples of the largest groups of one name's failed and retrying workflows. Either may be zero.
func (r Reading) mainCauses(name string, since time.Time, f failures) (failed, retried example) {
	for _, one := range f.reasons {
		if n := failedSince(one, since); one.Name == name && n > failed.workflows {
			failed = example{one.First, one.Step, cmp.Or(one.Fault, ownError+howToSee), n}
		}
	}
	for _, g := range r.Retries {
		if g.Name == name {
			return failed, example{g.Example, g.Step, g.Fault, float64(g.Workflows)}
		}
	}
	return failed, example{}
}

// incident is the case of one name whose workflows keep failing.
func (r Reading) incident(finding inspect.Finding, f failures) matter {
	name := short(finding.Object)
	m := matter{
		Urgency: now, Service: r.Service, headline: "Workflows named " + name + " keep failing", Title: name + " fails",
		Since: r.Now.Add(-time.Duration(finding.AgeMS) * time.Millisecond), Extent: sentence(finding.Detail),
	}
	failed, retried := r.mainCauses(finding.Object, m.Since, f)
	cause := failed
	if retried.workflows > failed.workflows {
		cause = retried
	}
	if cause.workflows == 0 {
		m.Do, m.Command = "This lists the reasons:", "kesita workflows failures"
		return m
	}
	if cause.step != "" {
		m.Title += " in step " + short(cause.step)
	}
	m.Workflow, m.Error = &link{r.Service, cause.id}, f.texts[cause.id]
	m.Why, m.Do = text(beside(cause.fault, m.Error))+".", advice(cause.fault)
	if retried.workflows > 0 {
		m.Do += " Once that is fixed, the retrying workflows go on by themselves."
	}
	if cause.fault == timedOut {
		m.Do, m.Command = m.Do+" A fork continues a workflow that has timed out. This lists them:", inspect.Command("kesita workflows --like", cause.id)
		return m
	}
	// Other failures, such as declined cards, are not offered for a retry.
	if cause == failed || cause.step == failed.step && cause.fault == failed.fault && !strings.HasPrefix(cause.fault, ownError) {
		m.Do += " Then retry the failed ones. This counts them, and retries them if you add --yes:"
		m.Command = inspect.Command("kesita workflows retry --like", failed.id)
	} else {
		m.Do, m.Command = m.Do+" This lists them:", "kesita workflows --state retrying"
	}
	return m
}

// failedCall matches the fault of a request to another system.
var failedCall = regexp.MustCompile(`(?:^|: )(\S+) (?:did not answer|answered (\d+))$`)

// advice says where to look first for the cause of a fault.
func advice(fault string) string {
	switch call := failedCall.FindStringSubmatch(fault); {
	case strings.HasPrefix(fault, "panic: "):
		return "Roll the release back, or deploy a fix."
	case fault == timedOut:
		return "Check whether a system that the workflow calls hangs, or whether its queue has a backlog."
	case call == nil:
		return "Read the error. If it began with a release, roll back; otherwise check the systems that the workflow calls."
	case call[2] == "401" || call[2] == "403":
		return "Check whether the key for " + text(call[1]) + " has expired."
	case call[2] == "429":
		return "Slow the queue down, or have the quota at " + text(call[1]) + " raised."
	default:
		return "Find out why the calls to " + text(call[1]) + " fail."
	}
}

// failedSince estimates how many workflows have failed for a reason since an incident began. Otherwise the ordinary failures of a whole
// day could outnumber those of the incident.
func failedSince(one journal.Reason, since time.Time) float64 {
	since = since.Add(-time.Second) // it comes from an age, which was read a moment after the clock
	switch {
	case one.LastAt.Before(since):
		return 0
	case one.FirstAt.Before(since):
		return float64(one.Workflows) * one.LastAt.Sub(since).Seconds() / one.LastAt.Sub(one.FirstAt).Seconds()
	}
	return float64(one.Workflows)
}
