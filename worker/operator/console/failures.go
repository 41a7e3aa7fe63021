package console

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/coordination/timing"
)

// shownReasons is how many reasons of one database the overview lists.
const shownReasons = 25

// failures are the reasons of the recent failures in one database.
type failures struct {
	reasons []journal.Reason
	err     error
	// partial is set if more workflows have failed than were examined.
	partial bool
	// texts are the errors of the examples on one page.
	texts map[string]string
	// counts, quarantined and failing are those of the reading for which the reasons were read.
	counts      []journal.FailureCount
	quarantined int64
	failing     int
	ended       time.Time
	took        time.Duration
}

// reason is a row of the overview.
type reason struct {
	journal.Reason
	Service string
	// List is the address of the page that lists its workflows.
	List string
	// Error is that of the first workflow, if the service lets the console show it.
	Error string
}

// failures groups the failed workflows of a reading. With thousands of them, comparing their errors takes a second or more. So only
// the overview asks for it, the result is kept, and a page does not wait long for a new result if there is an old one.
func (s *source) failures(ctx context.Context, r Reading) failures {
	if len(r.Failures) == 0 && r.quarantined() == 0 && len(r.failing()) == 0 { // only the last counts timeouts
		return failures{}
	}
	t := timing.Production()
	fresh := s.flight.DoChan("failures", func() (any, error) {
		if last := s.lastFailures.Load(); last != nil && last.serves(r) {
			return nil, nil
		}
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), t.Statement) // others wait for it, too
		defer cancel()
		began, found := time.Now(), failures{counts: r.Failures, quarantined: r.quarantined(), failing: len(r.failing())}
		found.err = journal.Look(ctx, s.questions, func(tx pgx.Tx) (err error) {
			if found.partial, err = journal.HasUnexaminedFailures(ctx, tx); err != nil {
				return err
			}
			found.reasons, err = journal.Reasons(ctx, tx, timing.RecentFailure, "", "")
			return err
		})
		found.ended, found.took = time.Now(), time.Since(began)
		s.lastFailures.Store(&found)
		return nil, nil
	})
	var impatient <-chan time.Time
	if s.lastFailures.Load() != nil {
		impatient = time.After(t.LeaseCheck)
	}
	select {
	case <-fresh:
	case <-impatient:
	case <-ctx.Done():
		return failures{err: ctx.Err()}
	}
	return *s.lastFailures.Load()
}

// quarantined counts the workflows in quarantine. Those that are there for a caught panic have a reason, like failed ones.
func (r Reading) quarantined() int64 {
	for _, aside := range r.Aside {
		if aside.Kind == "quarantined" {
			return aside.Workflows
		}
	}
	return 0
}

// serves reports whether the reasons are still good enough for a reading. During a flood of failures they are read again only so
// often that the connection is free nine tenths of the time.
func (f failures) serves(r Reading) bool {
	const flood, pauses = 1000, 9
	workflows := r.quarantined()
	for _, c := range r.Failures {
		workflows += c.Workflows
	}
	unchanged := f.err == nil && slices.Equal(f.counts, r.Failures) && f.quarantined == r.quarantined() && f.failing == len(r.failing())
	age := time.Since(f.ended)
	return age < timing.ConsoleReasonsKept && (unchanged || workflows > flood && age < pauses*f.took)
}

// addFailures adds the reasons of one database to the overview.
func (o *overview) addFailures(service string, f failures) {
	switch {
	case errors.Is(f.err, journal.ErrOldSchema):
		o.FailureNotes = append(o.FailureNotes, "The failures of "+service+" cannot be grouped until its database is migrated.")
	case f.err != nil:
		o.FailureNotes = append(o.FailureNotes, "The failures of "+service+" could not be read.")
	case len(f.reasons) > shownReasons:
		o.FailureNotes = append(o.FailureNotes, fmt.Sprintf("These are the %d most frequent of %d reasons in %s. kesita workflows failures lists more.",
			shownReasons, len(f.reasons), service))
	}
	if f.partial && f.err == nil {
		o.FailureNotes = append(o.FailureNotes, fmt.Sprintf("Only the latest %d failed workflows of %s were examined.", journal.ExaminedFailures, service))
	}
	for _, r := range f.reasons[:min(len(f.reasons), shownReasons)] {
		r.Fault, o.ShowsErrors = beside(r.Fault, f.texts[r.First]), o.ShowsErrors || f.texts != nil
		o.Reasons = append(o.Reasons, reason{r, service, likeAddress(service, r.First), f.texts[r.First]})
	}
}

func likeAddress(service, workflowID string) string {
	return "/workflows?" + url.Values{"service": {service}, "like": {workflowID}}.Encode()
}

// withReasons rewrites the case of failed workflows that have more than one reason, because its example would stand for them all.
func (f failures) withReasons(m matter) matter {
	reasons := 0
	for _, r := range f.reasons {
		if m.failed != nil && r.Name == *m.failed {
			reasons++
		}
	}
	if reasons > 1 {
		m.Workflow, m.Why = nil, fmt.Sprintf("Workflows named %s failed for %d different reasons, which are listed below.", short(*m.failed), reasons)
		m.Do, m.Command = "Fix each cause, then retry or fork its workflows. This lists the reasons, too:", "kesita workflows failures"
	}
	return m
}
