package operator

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/internal/reviewed"
)

type workflowsCommands struct {
	List     workflowsListCommand     `cmd:"" default:"withargs" help:"List workflows, the newest first."`
	Failures workflowsFailuresCommand `cmd:"" help:"Group recent failures by their reason."`
	Show     workflowsShowCommand     `cmd:"" help:"Print a workflow's input, the result or error of each step, and its output. Needs the owner's login."`
	Submit   workflowsSubmitCommand   `cmd:"" help:"Start a workflow with a JSON input. Needs the API's login."`
	Result   workflowsResultCommand   `cmd:"" help:"Wait for a workflow and print its result as JSON. Needs the API's login."`
	Send     workflowsSendCommand     `cmd:"" help:"Send a workflow a JSON message. Needs the API's login."`
	Cancel   workflowsCancelCommand   `cmd:"" help:"Cancel unfinished workflows. This cannot be undone. Needs the owner's login."`
	Retry    workflowsRetryCommand    `cmd:"" help:"Continue failed workflows at the step that failed, and those that are quarantined for a caught panic. Needs the owner's login."`
	Fork     workflowsForkCommand     `cmd:"" help:"Start a new workflow from a step of an old one, optionally on another version. Needs the owner's login."`
}

// filtered are the flags that choose workflows.
type filtered struct {
	State nonEmpty      `placeholder:"STATE" help:"waiting, claimed, retrying, succeeded, failed, cancelled or quarantined."`
	Queue nonEmpty      `placeholder:"NAME" help:"Only those of this queue."`
	Name  nonEmpty      `placeholder:"NAME" help:"Only those with this name."`
	ID    nonEmpty      `placeholder:"ID" help:"Only this ID; with * at its end, all that begin so."`
	Like  nonEmpty      `placeholder:"ID" help:"Only those that failed for the same reason as this workflow."`
	Older time.Duration `placeholder:"DURATION" help:"Only those submitted at least this long ago, such as 90m or 48h."`
	Newer time.Duration `placeholder:"DURATION" help:"Only those submitted at most this long ago."`
}

func (f filtered) filter() journal.Filter {
	return journal.Filter{
		State: journal.State(f.State), Queue: string(f.Queue), Name: string(f.Name), ID: string(f.ID), Like: string(f.Like), Older: f.Older, Newer: f.Newer,
	}
}

// nonEmpty is a value that would choose every workflow if it were empty.
type nonEmpty string

// UnmarshalText implements kong's way to read a value.
func (n *nonEmpty) UnmarshalText(text []byte) error {
	if *n = nonEmpty(text); *n == "" {
		return errors.New("it is empty: is a variable not set?")
	}
	return nil
}

// findWorkflows returns the first limit workflows after a key. Each page is a short transaction of its own.
func findWorkflows(ctx context.Context, pool *pgxpool.Pool, f journal.Filter, after journal.Key, limit int) (found []journal.Entry, err error) {
	const longestPage = 100_000
	for more := true; more && err == nil; more = after != "" && len(found) < limit {
		err = journal.Look(ctx, pool, func(tx pgx.Tx) error {
			page, err := journal.List(ctx, tx, f, after, min(limit-len(found), longestPage))
			found, after = append(found, page.Workflows...), page.Next
			return err
		})
	}
	if errors.Is(err, journal.ErrFilter) {
		err = Refused(err)
	}
	return found, err
}

type workflowsListCommand struct {
	DatabaseFlags
	filtered
	Limit atMost      `default:"50" help:"The largest number of workflows."`
	After journal.Key `placeholder:"KEY" help:"Continue the list that ended with this key."`
	IDs   bool        `name:"ids" help:"Print only the IDs, one a line, as cancel and retry read them."`
}

// workflowList is what list prints.
type workflowList struct {
	journal.Page
	onlyIDs bool
}

// Run implements kong's command.
func (c workflowsListCommand) Run(ctx context.Context, s *Session) error {
	places, err := c.places(s)
	if err != nil {
		return err
	}
	list := &workflowList{journal.Page{Workflows: []journal.Entry{}}, c.IDs}
	err = s.Collect(ctx, places, list, func(_ Place, pool *pgxpool.Pool) error {
		if err := journal.CheckCatalog(reviewed.ForReading(ctx), pool); err != nil {
			return err
		}
		found, err := findWorkflows(ctx, pool, c.filter(), c.After, int(c.Limit)+1)
		list.add(found, c.Limit)
		return err
	})
	if journal.State(c.State) == journal.Failed && c.Like == "" && !c.IDs && !s.json && len(list.Workflows) > 1 {
		s.warn("to group them by their reason, run kesita workflows failures")
	}
	if c.IDs && list.Next != "" {
		s.warn("there are more: raise --limit, or continue with --after " + string(list.Next))
	}
	return err
}

// add merges the workflows of one more database, so that one key continues them all.
func (l *workflowList) add(found []journal.Entry, limit atMost) {
	l.Workflows = append(l.Workflows, found...)
	slices.SortFunc(l.Workflows, func(a, b journal.Entry) int {
		return cmp.Or(b.SubmittedAt.Compare(a.SubmittedAt), strings.Compare(b.WorkflowID, a.WorkflowID))
	})
	var more bool
	if l.Workflows, more = cut(l.Workflows, limit); more {
		l.Next = l.Workflows[limit-1].Key()
	}
}

func (l *workflowList) WriteText(out io.Writer) {
	switch {
	case l.onlyIDs:
		for _, w := range l.Workflows {
			_, _ = fmt.Fprintln(out, idLine(w.WorkflowID))
		}
		return
	case len(l.Workflows) == 0:
		_, _ = fmt.Fprintln(out, "no workflow matches")
		return
	}
	_, _ = fmt.Fprintln(out, "SUBMITTED\tSTATE\tQUEUE\tNAME\tWORKFLOW")
	for _, w := range l.Workflows {
		retry := ""
		if w.Retrying != nil {
			w.State, retry = journal.Retrying, "\t"+Printable(describeRetry(w.Retrying, func(t time.Time) string { return "at " + t.UTC().Format(time.RFC3339) }))
		}
		_, _ = fmt.Fprintf(out, "%s\t%s\t%s\t%s\t%s%s\n", w.SubmittedAt.UTC().Format(time.RFC3339), w.State, Printable(cmp.Or(w.Queue, "-")),
			Printable(w.Name), Printable(named(w.WorkflowID)), retry)
	}
	if l.Next != "" {
		_, _ = fmt.Fprintf(out, "\nand more: --after %s\n", l.Next)
	}
}

// describeRetry names a retrying step, its last try and the time of the next one.
func describeRetry(r *journal.RetryingStep, when func(time.Time) string) string {
	next := "running"
	if r.NextAt != nil {
		next = "due " + when(*r.NextAt)
	}
	return fmt.Sprintf("step %s, try %d failed, next try %s", r.Step, r.Try, next)
}
