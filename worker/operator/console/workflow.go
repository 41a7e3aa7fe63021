package console

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/kesita/platform/coordination/inspect"
	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/coordination/timing"
)

// shownEvents is how much of a workflow's history its page lists: the end of it.
const shownEvents = 100

// story is the page of one workflow.
type story struct {
	inspect.Explanation
	Service, Headline string
	Case              matter
	// ShownError is the text of its error, if the service lets the console show it.
	ShownError string
	// Events are the last ones; Earlier counts the others.
	Events  []event
	Earlier int64
	// Stretches follow each other from its submission on, for Total; Sums add them up by kind.
	Stretches, Sums []stretch
	Total           time.Duration

	Timeline timeline
	// Repairs are further commands for a workflow that has failed. Alike is the address of the list of those with the same reason.
	Repairs []matter
	Alike   string
	Forks   []journal.Relative

	course journal.Course
	number int
	err    error
}

// event is a line of the history, and the end of a stretch of time.
type event struct {
	At           time.Time
	What, Note   string
	Loss, Failed bool
	// before is the kind of time that it ends, if only the end tells; after the one that it begins, if that changes.
	before, after string
}

// stretch is time that went into one thing. Kind is its style.
type stretch struct {
	Kind, Words  string
	From, Length time.Duration
}

// workflow is the page of the ID as it was given, else of the ID without the spaces that come with pasting.
func (c *Console) workflow(r *http.Request) page {
	id, sources := r.URL.Query().Get("id"), c.named(r.URL.Query().Get("service"))
	p := c.seek(r.Context(), sources, id)
	if trimmed := strings.TrimSpace(id); p.status == http.StatusNotFound && trimmed != id {
		return c.seek(r.Context(), sources, trimmed)
	}
	return p
}

// seek asks all databases at once, so that a silent one hides no workflow of another.
func (c *Console) seek(ctx context.Context, sources []*source, id string) page {
	answers := make(chan story, len(sources))
	for _, s := range sources {
		go func() { answers <- s.story(context.WithoutCancel(ctx), id) }() // a cancelled question would cost the connection
	}
	missing := page{Template: "missing", Title: "There is no such workflow", Body: id, status: http.StatusNotFound}
	for range sources {
		switch s := <-answers; {
		case s.err != nil:
			missing.Title, missing.status, missing.Every = unread(s.Service, s.err).Title, http.StatusServiceUnavailable, c.options.Every
		case s.Cause != inspect.CauseNotFound:
			s.tell()
			return page{Template: "workflow", Title: s.Headline + ": " + short(id), Now: s.Now, Body: s, Every: c.options.Every}
		}
	}
	return missing
}

func (s *source) story(ctx context.Context, id string) story {
	ctx, cancel := context.WithTimeout(ctx, timing.Production().Statement)
	defer cancel()
	found := story{Service: s.service, number: s.number}
	if found.Explanation, found.err = inspect.Workflow(ctx, s.questions, id); found.err != nil || found.Cause == inspect.CauseNotFound {
		return found
	}
	found.err = journal.Look(ctx, s.questions, func(tx pgx.Tx) (err error) {
		if found.Failure != nil || found.Retrying != nil {
			texts, err := journal.ShownErrors(ctx, tx, []string{id})
			if err != nil {
				return err
			}
			found.ShownError, found.Why = texts[id], beside(found.Why, texts[id])
		}
		found.course, err = journal.ReadCourse(ctx, tx, id)
		return err
	})
	return found
}

func (s *story) tell() {
	s.Headline, s.Case = "It is "+judge(s.Cause).state, explained(s.Service, s.Explanation).in(s.number)
	if s.State == journal.Succeeded || s.State == journal.Failed {
		s.Headline = "It " + string(s.State)
	}
	s.Case.Why = "" // it stands below the headline
	s.Timeline, s.Forks = s.timeline(), s.course.Forks
	if s.State == journal.Failed {
		s.offerRepairs()
	}
	if s.Retrying != nil && s.ShownError == "" {
		s.Repairs = []matter{matter{
			Do: "The error is not shown here. With the owner's login, this prints it:", Command: inspect.Command("kesita explain", s.WorkflowID),
		}.in(s.number)}
	}
	all := s.history()
	s.spend(all)
	all = slices.DeleteFunc(all, func(e event) bool { return e.What == "" })
	s.Earlier = int64(max(0, len(all)-shownEvents))
	s.Events = all[s.Earlier:]
}

func (s *story) offerRepairs() {
	s.Alike = likeAddress(s.Service, s.WorkflowID)
	s.Repairs = []matter{matter{
		Do: "The error and the data are not shown here. With the owner's login, this prints them:", Command: inspect.Command("kesita workflows show", s.WorkflowID),
	}.in(s.number)}
	if s.ShownError != "" {
		s.Repairs[0].Do = "With the owner's login, this prints its input and the results of its steps:"
	}
	if s.Fork != "" {
		s.Case.Urgency, s.Case.Since = fine, time.Time{}
		return
	}
	fork := "kesita workflows fork"
	if s.Deadline != nil && !s.Deadline.After(s.Now) {
		fork += " --deadline 1h"
	}
	s.Repairs = append(s.Repairs, matter{
		Do:      "A fork continues as a new workflow, if you wish from an earlier step or on another version. This shows its plan:",
		Command: inspect.Command(fork, s.WorkflowID),
	}.in(s.number))
}

// stepEvents are the beginning and the end of a step.
func (s *story) stepEvents(step journal.CourseStep) []event {
	name, length := stepName(step), took(step.CompletedAt.Sub(step.StartedAt))
	switch {
	case step.Copied:
		return nil
	case step.Open:
		return []event{{At: step.StartedAt, What: name + ": begun", after: "gap"}}
	case step.CompletedAt.After(s.Now): // a sleep is recorded when it begins
		return []event{{At: step.StartedAt, What: name + ": begun", Note: "for " + length, after: "gap"}}
	}
	end := event{At: step.CompletedAt, What: name + ": saved", Note: "took " + length, before: "work"}
	if step.Waits {
		end.Note, end.before = "waited "+length, "gap"
	}
	if step.Fatal {
		end.What, end.Failed = name+": failed", true
	} else if step.Failed {
		end.What = name + ": ended with an error"
	}
	return []event{{At: step.StartedAt}, end}
}

func movedWords(t journal.Takeover) string {
	return strings.TrimSuffix(sentence(moved(t.Action, t.Cause, t.LostExecutor)), ".")
}

// history is what the database remembers, the oldest first. That is only the last claim, and only steps that ended.
func (s *story) history() []event {
	all := []event{{At: *s.SubmittedAt, What: "Submitted", after: "gap"}}
	if s.ForkedFrom != "" {
		all[0].What = "Forked from " + short(s.ForkedFrom)
	}
	if s.ClaimedAt != nil {
		all = append(all, event{At: *s.ClaimedAt, What: fmt.Sprintf("Claimed, attempt %d of %d", s.Attempts, s.MaxAttempts), Note: "by " + short(s.ExecutorID), after: "open"})
	}
	for _, step := range s.course.Steps {
		all = append(all, s.stepEvents(step)...)
	}
	for _, t := range slices.Backward(s.Takeovers) {
		e := event{At: t.HappenedAt, What: movedWords(t), Note: "with " + count(t.Checkpoints, "saved step", "saved steps")}
		e.after = map[string]string{"reenqueued": "gap", "returned": "gap", "retried": "gap", "held": "held", "parked": "held", "quarantined": "held"}[t.Action]
		if slices.Contains([]string{"expired", "vanished", "revoked", "released"}, t.Cause) {
			e.before, e.Loss = "lost", t.Cause != "released"
		}
		all = append(all, e)
	}
	end := event{At: s.Now}
	if s.FinishedAt != nil && s.State.Terminal() && s.State != journal.Quarantined {
		end = event{At: *s.FinishedAt, What: s.Headline}
	}
	// Steps have the clock of their worker, which may be wrong: the submission stays first, and the end last.
	slices.SortStableFunc(all[1:], func(a, b event) int { return a.At.Compare(b.At) })
	return append(all, end)
}

// spend divides the time between the first and the last event.
func (s *story) spend(all []event) {
	s.Total = all[len(all)-1].At.Sub(all[0].At)
	var from time.Duration
	during, sums := "", map[string]time.Duration{}
	for _, e := range all {
		if length := min(e.At.Sub(all[0].At), s.Total) - from; length > 0 {
			kind := cmp.Or(e.before, during)
			s.Stretches = append(s.Stretches, stretch{Kind: kind, From: from, Length: length})
			sums[kind] += length
			from += length
		}
		during = cmp.Or(e.after, during)
	}
	for _, kind := range [][2]string{
		{"work", "in steps that were saved"}, {"open", "with its worker, in no saved step"}, {"lost", "until takeovers"}, {"gap", "waiting"}, {"held", "set aside"},
	} {
		if sum := sums[kind[0]]; sum > 0 {
			s.Sums = append(s.Sums, stretch{Kind: kind[0], Words: took(sum) + " " + kind[1]})
		}
	}
}
