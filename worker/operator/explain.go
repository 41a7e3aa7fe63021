package operator

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/coordination/inspect"
	"github.com/kesita/platform/coordination/journal"
)

type explainCommand struct {
	DatabaseFlags
	Limit atMost `default:"20" help:"Without an ID: the largest number of lines of one database."`
	ID    string `arg:"" optional:"" name:"workflow-id" help:"ID of the workflow. All databases that are set are searched. Without one: what is unfinished or failed within a day, and why."`
}

// explained is what the command prints: explain.Explanation.
type explained struct{ inspect.Explanation }

// Run implements kong's command.
func (c explainCommand) Run(ctx context.Context, s *Session) error {
	places, err := c.places(s)
	if err != nil {
		return err
	}
	if c.ID == "" {
		return c.overview(ctx, s, places)
	}
	var answer inspect.Explanation
	known, err := seek(ctx, places, connect, func(pool *pgxpool.Pool) (known bool, err error) {
		answer, err = inspect.Workflow(ctx, pool, c.ID)
		return err == nil && answer.Cause != inspect.CauseNotFound, err
	})
	if err != nil {
		return err
	}
	s.addErrorText(ctx, answer)
	if err := s.Print(explained{s.renamed(answer)}); err != nil || known {
		return err
	}
	return ExitStatus(coordination.ExitUsage)
}

// renamed returns the explanation with commands of the running program.
func (s *Session) renamed(e inspect.Explanation) inspect.Explanation {
	e.Why, e.Move, e.Command = s.rename(e.Why), s.rename(e.Move), s.rename(e.Command)
	if e.Failure != nil {
		e.Failure.Fault = s.rename(e.Failure.Fault)
	}
	if e.Retrying != nil {
		e.Retrying.Fault = s.rename(e.Retrying.Fault)
	}
	if e.Running != nil {
		e.Running.Fault = s.rename(e.Running.Fault)
	}
	return e
}

// errorText returns the field for the error of a failed or retrying workflow, and nil for any other.
func errorText(e inspect.Explanation) *string {
	switch {
	case e.Failure != nil:
		return &e.Failure.Error
	case e.Retrying != nil:
		return &e.Retrying.Error
	}
	return nil
}

// addErrorText asks as the owner for the service's own words about a failure, which the reader may not see. Without that login the
// explanation says that they are missing.
func (s *Session) addErrorText(ctx context.Context, e inspect.Explanation) {
	text := errorText(e)
	if text == nil || *text != "" {
		return
	}
	_, _ = OwnerFlags{}.seek(ctx, s, func(pool *pgxpool.Pool) (known bool, err error) {
		whole, err := inspect.Workflow(ctx, pool, e.WorkflowID)
		if known = errorText(whole) != nil && whole.Application == e.Application && whole.SubmittedAt.Equal(*e.SubmittedAt); known {
			*text = *errorText(whole)
		}
		return known, err
	})
}

func (e explained) WriteText(out io.Writer) {
	line := func(name, format string, values ...any) {
		_, _ = fmt.Fprintf(out, "%s\t%s\n", name, Printable(fmt.Sprintf(format, values...)))
	}
	line("workflow", "%s", named(e.WorkflowID))
	if e.Cause != inspect.CauseNotFound {
		e.standing(line)
	}
	line("cause", "%s", e.Cause)
	line("why", "%s", e.Why)
	if text := errorText(e.Explanation); text != nil {
		line("error", "%.2000s", cmp.Or(*text, "(it may hold data, and needs the owner's login in "+operatorVariable+")"))
	}
	if e.Until != nil {
		line("until", "%s", e.when(*e.Until))
	}
	line("move", "%s", e.Move)
	if e.Command != "" {
		line("command", "%s", e.Command)
	}
	e.history(out)
}

// standing is where the workflow is.
func (e explained) standing(line func(name, format string, values ...any)) {
	line("name", "%s (%s, %s)", e.Name, e.Application, e.Version)
	where := ""
	if e.Queue != "" {
		where = ", queue " + e.Queue + fmt.Sprintf(", priority %d", e.Priority)
	}
	if e.Partition != "" {
		where += ", partition " + e.Partition
	}
	if e.Retrying == nil {
		line("state", "%s%s", e.State, where)
	} else {
		line("state", "%s%s", journal.Retrying, where)
		line("retry", "%s", describeRetry(e.Retrying, e.when))
	}
	if e.ExecutorID != "" {
		line("owner", "%s, %s", e.ExecutorID, e.Lease)
	}
	taken := ""
	if e.TakenBack > 0 {
		taken = fmt.Sprintf(", %d more were taken back", e.TakenBack)
	}
	line("attempts", "%d of %d%s", e.Attempts, e.MaxAttempts, taken)
	line("checkpoints", "%d", e.Checkpoints)
	line("submitted", "%s", e.when(*e.SubmittedAt))
	for _, t := range []struct {
		name string
		at   *time.Time
	}{{"claimed", e.ClaimedAt}, {"finished", e.FinishedAt}, {"deadline", e.Deadline}} {
		if t.at != nil {
			line(t.name, "%s", e.when(*t.at))
		}
	}
	if e.ParentID != "" {
		line("parent", "%s", e.ParentID)
	}
	if e.ForkedFrom != "" {
		line("fork of", "%s", e.ForkedFrom)
	}
	if e.Fork != "" {
		line("forked as", "%s", e.Fork)
	}
}

// when is a time as seen from the moment of the look.
func (e explained) when(t time.Time) string {
	if d := e.Now.Sub(t); d >= 0 {
		return age(d) + " ago"
	}
	return "in " + age(t.Sub(e.Now))
}

func (e explained) history(out io.Writer) {
	if len(e.Takeovers) > 0 {
		_, _ = fmt.Fprintln(out, "\nHAPPENED\tWHAT\tBECAUSE\tOF EXECUTOR\tATTEMPTS\tCHECKPOINTS")
	}
	for _, t := range e.Takeovers {
		_, _ = fmt.Fprintf(out, "%s\t%s\t%s\t%s\t%d\t%d\n", e.when(t.HappenedAt), t.Action, t.Cause, whose(t), t.Attempts, t.Checkpoints)
	}
	if len(e.Steps) > 0 {
		_, _ = fmt.Fprintln(out, "\nSTEP\tNAME\tENDED")
	}
	for _, step := range e.Steps {
		_, _ = fmt.Fprintf(out, "%d\t%s\t%s\n", step.Number, Printable(step.Name), e.when(step.CompletedAt))
	}
}

// whose returns the executor that was lost, or "-" for an action of an operator.
func whose(t journal.Takeover) string {
	if text := t.LostExecutor.String(); strings.Trim(text, "0-") != "" {
		return text
	}
	return "-"
}

// unfinished is what explain prints without an ID.
type unfinished struct {
	Groups []inspect.Group `json:"groups"`
	// More: there are others, beyond the limit.
	More bool `json:"more"`

	program string
}

func (c explainCommand) overview(ctx context.Context, s *Session, places []Place) error {
	found := &unfinished{Groups: []inspect.Group{}, program: s.Name()}
	return s.Collect(ctx, places, found, func(_ Place, pool *pgxpool.Pool) error {
		all, err := inspect.Unfinished(ctx, pool, int(c.Limit)+1)
		some, more := cut(all, c.Limit)
		for i := range some {
			some[i].Oldest = s.renamed(some[i].Oldest)
		}
		found.Groups, found.More = append(found.Groups, some...), found.More || more
		return err
	})
}

func (u unfinished) WriteText(out io.Writer) {
	if len(u.Groups) == 0 {
		_, _ = fmt.Fprintln(out, "no workflow is unfinished")
		return
	}
	told := map[string]bool{}
	for _, g := range u.Groups {
		if e := g.Oldest; e.Cause == inspect.CauseNoWorker && !told[e.Why] {
			told[e.Why] = true
			_, _ = fmt.Fprintf(out, "%s; %s\n\n", Printable(e.Why), e.Move)
		}
	}
	_, _ = fmt.Fprintln(out, "WORKFLOWS\tSINCE\tCAUSE\tQUEUE\tVERSION\tTHE OLDEST")
	for _, g := range u.Groups {
		_, _ = fmt.Fprintf(out, "%d\t%s\t%s\t%s\t%s\t%s\n", g.Workflows, explained{g.Oldest}.when(g.Since), g.Oldest.Cause,
			Printable(named(g.Oldest.Queue)), Printable(named(g.Oldest.Version)), Printable(named(g.Oldest.WorkflowID)))
	}
	tellMore(out, u.More)
	_, _ = fmt.Fprintf(out, "\n%s explain WORKFLOW-ID says more, and what would move it\n", u.program)
}
