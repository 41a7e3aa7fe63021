package console

import (
	"context"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/kesita/platform/coordination/inspect"
	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/coordination/timing"
)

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
	return strings.Replace(fault, ", which kesita explain shows", "", 1)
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

// incident is the case of one name whose workflows keep failing. Its example stands for the most of them.
func (r Reading) incident(finding inspect.Finding, f failures) matter {
	name := finding.Object
	m := matter{
		Urgency: now, Service: r.Service, Title: "Workflows named " + short(name) + " keep failing", failing: true,
		Since: r.Now.Add(-time.Duration(finding.AgeMS) * time.Millisecond), Extent: sentence(finding.Detail),
	}
	var most float64
	consider := func(workflows float64, id, step, fault string) {
		if workflows <= most {
			return
		}
		why := "its own code fails"
		if step != "" {
			why = "step " + short(step) + " fails"
		}
		if fault != "" {
			why += ": " + beside(fault, f.texts[id])
		}
		most, m.Workflow, m.Why, m.Error = workflows, &link{r.Service, id}, sentence(why), f.texts[id]
	}
	for _, one := range f.reasons {
		if one.Name == name {
			consider(failedSince(one, m.Since), one.First, one.Step, one.Fault)
		}
	}
	m.Do = "Fix the cause: check the system that is called and its key, or roll back a new release. "
	if m.Workflow == nil {
		m.Do += "Retrying workflows then go on by themselves. This lists them:"
		m.Command = "kesita workflows --state retrying"
	} else {
		m.Do += "Retrying workflows then go on by themselves. This counts those that failed for the main reason, and retries them if you add --yes:"
		m.Command = inspect.Command("kesita workflows retry --like", m.Workflow.ID)
	}
	for _, g := range r.Retries {
		if g.Name == name {
			consider(float64(g.Workflows), g.Example, g.Step, g.Fault)
		}
	}
	return m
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
