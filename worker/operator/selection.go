package operator

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/kesita/platform/coordination/journal"
)

// selection is the flags of a command that changes one workflow or many.
type selection struct {
	OwnerFlags
	filtered
	Yes bool     `help:"Do it. Without this, only the number of workflows is shown."`
	IDs []string `arg:"" optional:"" sep:"none" name:"workflow-id" help:"IDs in place of a filter; - reads them from standard input, one a line and at most 1,000,000."`
}

// bulk is a change of many workflows.
type bulk struct {
	// action is what they are afterwards, states what they must be before.
	action string
	states []journal.State
	// adjust changes the choice of one database: given are the IDs that were asked for, found the workflows in one of the states. The
	// notes explain the change.
	adjust func(ctx context.Context, pool *pgxpool.Pool, given, found []string) (chosen, notes []string, err error)
	// check sees the chosen workflows of each database before any is changed. Its errNoHook ends the whole command. Optional.
	check func(ctx context.Context, pool *pgxpool.Pool, workflowIDs []string) error
	// apply changes those that are still in such a state, and returns them.
	apply func(ctx context.Context, tx pgx.Tx, workflowIDs []string) ([]string, error)
}

type workflowsCancelCommand struct{ selection }

// Run implements kong's command.
func (c workflowsCancelCommand) Run(ctx context.Context, s *Session) error {
	return c.run(ctx, s, bulk{
		action: "cancelled", states: []journal.State{journal.Waiting, journal.Claimed}, adjust: c.withDescendants,
		apply: func(ctx context.Context, tx pgx.Tx, ids []string) ([]string, error) {
			return journal.NewOperator(tx).Cancel(ctx, ids)
		},
	})
}

// withDescendants adds the unfinished descendants of workflows that were named by their ID and have ended.
func (c workflowsCancelCommand) withDescendants(ctx context.Context, pool *pgxpool.Pool, given, found []string) (chosen, notes []string, err error) {
	if id := string(c.ID); id != "" && !strings.HasSuffix(id, "*") && c.filter() == (journal.Filter{ID: id}) {
		given = []string{id}
	}
	ended := without(given, found)
	if len(ended) == 0 {
		return found, nil, nil
	}
	below, err := journal.NewOperator(pool).UnfinishedBelow(ctx, ended)
	if below = without(below, found); len(below) > 0 {
		notes = []string{fmt.Sprintf("unfinished workflows that are chosen in place of an ancestor that has ended: %d", len(below))}
	}
	return append(found, below...), notes, err
}

func warnOfRepeats(ctx context.Context, s *Session, pool *pgxpool.Pool, ids []string) error {
	steps, err := journal.NewOperator(pool).Repeated(ctx, ids)
	if steps > 0 {
		_, _ = fmt.Fprintf(s.Stderr, "steps that succeeded after the failed one, are not undone and may run again: %d\n", steps)
	}
	return err
}

// foresee looks beyond the chosen workflows: a cancellation reaches their children, and a retry repeats steps.
func (c selection) foresee(ctx context.Context, s *Session, pool *pgxpool.Pool, b bulk, ids []string) (children int, err error) {
	switch {
	case !slices.Contains(b.states, journal.Failed):
		return journal.NewOperator(pool).Descendants(ctx, ids)
	case !c.Yes:
		return 0, warnOfRepeats(ctx, s, pool, ids)
	}
	return 0, nil
}

func withChildren(chosen, children int) string {
	if children == 0 {
		return strconv.Itoa(chosen)
	}
	return fmt.Sprintf("%d (%d chosen, and %d of their children)", chosen+children, chosen, children)
}

// run counts in every database before it changes any, and chooses no workflow that it did not count.
func (c selection) run(ctx context.Context, s *Session, b bulk) error {
	ids, err := c.given(ctx, s.Stdin, b)
	if err != nil {
		return Refused(err)
	}
	places, err := s.ownerPlaces(ctx, c.OperatorURL)
	if err != nil {
		return err
	}
	done, chosen := changedWorkflows{Action: b.action, Workflows: []string{}}, map[string][]string{}
	var children int
	var inState, notes []string
	_, seekErr := seek(ctx, places, ConnectOwner, func(pool *pgxpool.Pool) (bool, error) {
		found, err := c.choose(ctx, pool, ids, b.states)
		if err != nil {
			return false, err
		}
		inState = append(inState, found...)
		found, why, err := b.adjust(ctx, pool, ids, found)
		notes = append(notes, why...)
		if err == nil && len(found) > 0 && b.check != nil {
			err = b.check(ctx, pool, found)
		}
		if err != nil {
			return false, err
		}
		more, err := c.foresee(ctx, s, pool, b, found)
		if err == nil {
			chosen[pool.Config().ConnString()], done.Matched, children = found, done.Matched+len(found), children+more
		}
		return false, err
	})
	switch {
	case done.Matched == 0 && seekErr != nil, errors.Is(seekErr, errNoHook):
		return seekErr
	case done.Matched == 0 && len(notes) > 0:
		return Refused(errors.New(strings.Join(notes, "\n")))
	case done.Matched == 0 && len(ids) > 0:
		return Refused(fmt.Errorf("no workflow matches in a state of %v; kesita explain says where one stands. The IDs were %s", b.states, someIDs(ids)))
	case done.Matched == 0:
		return Refused(fmt.Errorf("no workflow matches in a state of %v; kesita explain says where one stands", b.states))
	}
	for _, note := range notes {
		_, _ = fmt.Fprintln(s.Stderr, note)
	}
	if !c.Yes {
		return errors.Join(Refused(fmt.Errorf("workflows that would be %s: %s; add --yes", b.action, withChildren(done.Matched, children))), seekErr)
	}
	_, _ = fmt.Fprintf(s.Stderr, "workflows to be %s: %s\n", b.action, withChildren(done.Matched, children))
	tellUnmatched(s, ids, inState)
	places = slices.DeleteFunc(places, func(p Place) bool { return len(chosen[p.URL]) == 0 })
	_, err = seek(ctx, places, ConnectOwner, func(pool *pgxpool.Pool) (bool, error) {
		changed, err := b.inBatches(ctx, pool, chosen[pool.Config().ConnString()])
		done.Workflows = append(done.Workflows, changed...)
		return false, err
	})
	return errors.Join(s.Print(done), err, seekErr)
}

// tellUnmatched names the given IDs that are not among the matched ones.
func tellUnmatched(s *Session, given, matched []string) {
	if left := without(given, matched); len(left) > 0 {
		_, _ = fmt.Fprintf(s.Stderr, "IDs that are unknown or in another state: %d\n  %s\n", len(left), someIDs(left))
	}
}

// without returns those of the IDs that are not among the others, in their order.
func without(ids, others []string) []string {
	others = slices.Sorted(slices.Values(others))
	return slices.DeleteFunc(slices.Clone(ids), func(id string) bool {
		_, found := slices.BinarySearch(others, id)
		return found
	})
}

// given returns the IDs of the command line or of standard input, each once.
func (c selection) given(ctx context.Context, in io.Reader, b bulk) (ids []string, err error) {
	f := c.filter()
	hasFilter, hasIDs := f != journal.Filter{}, len(c.IDs) > 0
	if f.State == journal.Retrying { // a command that takes waiting workflows takes these too
		f.State = journal.Waiting
	}
	switch {
	case hasFilter && hasIDs, !hasFilter && !hasIDs:
		return nil, errors.New("give either IDs or a filter, such as --state or --name")
	case f.State != "" && !slices.Contains(b.states, f.State):
		return nil, fmt.Errorf("only workflows in a state of %v are %s", b.states, b.action)
	case slices.Equal(c.IDs, []string{"-"}):
		ids, err = Interruptibly(ctx, func() ([]string, error) { return readIDs(in) })
	default:
		ids = c.IDs
	}
	if slices.Contains(ids, "") {
		return nil, errors.New("an ID is empty: is a variable not set?")
	}
	return slices.Compact(slices.Sorted(slices.Values(ids))), err
}

// choose returns the workflows of one database that are meant and in one of the states. The newest come first, so a child is
// retried before the parent that awaits it.
func (c selection) choose(ctx context.Context, pool *pgxpool.Pool, ids []string, states []journal.State) (chosen []string, err error) {
	known, err := journal.Histories(ctx, pool, ids)
	for _, w := range slices.Backward(known) {
		if slices.Contains(states, w.State) {
			chosen = append(chosen, w.WorkflowID)
		}
	}
	if len(c.IDs) > 0 {
		return chosen, err
	}
	f := c.filter()
	if f.State != "" && f.State != journal.Failed { // a retry counts a quarantine for a caught panic as a failure
		states = []journal.State{f.State}
	}
	seen := map[string]bool{} // one that is claimed meanwhile is in two lists
	for _, f.State = range states {
		found, err := findWorkflows(ctx, pool, f, "", math.MaxInt)
		if err != nil {
			return nil, err
		}
		for _, w := range found {
			if !seen[w.WorkflowID] {
				seen[w.WorkflowID], chosen = true, append(chosen, w.WorkflowID)
			}
		}
	}
	return chosen, nil
}

// inBatches keeps each transaction short: claims and outcomes of workers wait for its locks. It returns what was committed.
func (b bulk) inBatches(ctx context.Context, pool *pgxpool.Pool, ids []string) (changed []string, err error) {
	const batch = 200
	for some := range slices.Chunk(ids, batch) {
		err := pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) (err error) {
			some, err = b.apply(ctx, tx, some)
			return err
		})
		if lockedOut(err) {
			return changed, fault{fmt.Errorf("a workflow is locked%s: repeat the command for the rest", lockedBy(ctx, pool, journal.WorkflowTable)), ExitFailedWork}
		} else if err != nil {
			return changed, err
		}
		changed = append(changed, some...)
	}
	return changed, nil
}

// changedWorkflows is what cancel and retry print. Workflows are fewer than Matched when some moved on meanwhile.
type changedWorkflows struct {
	Action    string   `json:"action"`
	Matched   int      `json:"matched"`
	Workflows []string `json:"workflows"`
}

func (c changedWorkflows) WriteText(out io.Writer) {
	_, _ = fmt.Fprintf(out, "%s\t%d of %d\n", c.Action, len(c.Workflows), c.Matched)
}
