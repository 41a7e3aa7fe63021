package operator

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/kesita/platform/coordination/inspect"
	"github.com/kesita/platform/coordination/journal"
)

// original is what the database says about the workflow that is to be forked.
type original struct {
	journal.Origin
	journal.Course
	hook journal.Hook
}

// plan decides what the fork is to be, and refuses one that could not run.
func (c workflowsForkCommand) plan(ctx context.Context, pool *pgxpool.Pool) (p forkPlan, err error) {
	err = journal.Look(ctx, pool, func(tx pgx.Tx) error {
		o, err := readOriginal(ctx, tx, string(c.Original))
		if err != nil {
			return err
		}
		if p, err = c.describe(o); err != nil {
			return Refused(err)
		}
		if p.exists, err = c.exists(ctx, tx, p); err != nil || p.exists {
			return err
		}
		if err := c.fork(p).Check(ctx, tx); errors.Is(err, journal.ErrRequest) {
			return Refused(err)
		} else if err != nil {
			return err
		}
		served, err := journal.NewOperator(tx).QueueExists(ctx, p.Queue)
		if err != nil {
			return err
		}
		obstacles := o.obstacles(p, served)
		if o.Overdue && c.Deadline == 0 {
			return Refused(errors.New("the original's deadline has passed: " + overdueHint))
		}
		if len(obstacles) > 0 && !c.Force {
			return Refused(errors.New(Printable(strings.Join(obstacles, "; ")) + "; --force forks all the same"))
		}
		p.Notes = slices.Concat(obstacles, o.notes(p), o.notesOnChildren(p))
		return nil
	})
	return p, err
}

func readOriginal(ctx context.Context, tx pgx.Tx, id string) (o original, err error) {
	if err := journal.CheckFork(ctx, tx); err != nil {
		return o, err
	}
	if o.Origin, err = journal.NewOperator(tx).Origin(ctx, id); errors.Is(err, journal.ErrNotFound) {
		return o, Refused(errNoWorkflow)
	} else if err != nil {
		return o, err
	}
	if o.Course, err = journal.ReadCourse(ctx, tx, id); err != nil {
		return o, err
	}
	o.hook, err = journal.NewOperator(tx).Reopens(ctx, []string{id})
	return o, err
}

// describe fills in the defaults. The default ID depends only on the command line and on the original, so a repeated command makes
// no second fork.
func (c workflowsForkCommand) describe(o original) (forkPlan, error) {
	step, err := o.step(string(c.Step))
	if err != nil {
		return forkPlan{}, err
	}
	p := forkPlan{
		Original: string(c.Original), Name: o.Name, Step: step, Notes: []string{},
		Version: cmp.Or(string(c.Version), o.Version), Queue: cmp.Or(string(c.Queue), o.Queue),
	}
	for _, s := range o.Steps {
		switch {
		case s.Number < step:
			p.Kept++
		case !s.Failed && !s.Waits:
			p.Repeated++
		}
		if s.Number == step {
			p.StepName = s.Name
		}
	}
	if p.Version == "" {
		return p, errors.New("the original has no version, and no worker has run yet: add --version")
	}
	p.WorkflowID = fmt.Sprintf("%s-fork-%d", p.Original, step)
	if p.Version != o.Version {
		p.WorkflowID += "-" + p.Version
	}
	p.WorkflowID = cmp.Or(string(c.ID), p.WorkflowID)
	if err := journal.CheckName("the fork's ID", p.WorkflowID); err != nil {
		return p, fmt.Errorf("%w: choose another with --id", err)
	}
	return p, nil
}

// step returns the number of the step that --step means.
func (o original) step(wanted string) (int, error) {
	if wanted == "" {
		if i := slices.IndexFunc(o.Steps, func(s journal.CourseStep) bool { return s.Fatal }); i >= 0 {
			return o.Steps[i].Number, nil
		} else if o.State == journal.Succeeded {
			return 0, errors.New("the workflow has succeeded, so choose a step with --step; kesita workflows show lists them")
		}
		return o.NextStep, nil
	}
	if number, err := strconv.Atoi(wanted); err == nil {
		if number < 0 || number > o.NextStep {
			return 0, fmt.Errorf("--step must be between 0 and %d, the first step that the workflow has not run", o.NextStep)
		}
		return number, nil
	}
	matches := slices.DeleteFunc(slices.Clone(o.Steps), func(s journal.CourseStep) bool { return s.Name != wanted })
	if len(matches) != 1 {
		return 0, fmt.Errorf("%d steps are named %q, so give a number; kesita workflows show lists them", len(matches), wanted)
	}
	return matches[0].Number, nil
}

// exists reports whether an earlier command has made the fork. It refuses an ID that any other workflow has.
func (c workflowsForkCommand) exists(ctx context.Context, tx pgx.Tx, p forkPlan) (bool, error) {
	switch other, err := journal.NewOperator(tx).Origin(ctx, p.WorkflowID); {
	case errors.Is(err, journal.ErrNotFound):
		return false, nil
	case err != nil:
		return false, err
	case other.ForkedFrom != p.Original:
		return false, Refused(fmt.Errorf("a workflow that is no fork of this one has the ID %q: choose another with --id", p.WorkflowID))
	case other.Unreleased() && (other.Queue != c.fork(p).HoldingQueue() || other.Version != p.Version):
		return false, Refused(fmt.Errorf("an interrupted command left %q with another step or version: repeat that command, or cancel that fork and choose another --id", p.WorkflowID))
	default:
		return !other.Unreleased(), nil
	}
}

// obstacles are the reasons against a fork that --force overrides.
func (o original) obstacles(p forkPlan, queueExists bool) (list []string) {
	if !o.State.Terminal() {
		list = append(list, "the original has not ended, so both would run: cancel it first")
	}
	if o.CalledOff {
		list = append(list, "the original was cancelled after it had failed, or its parent was cancelled")
	}
	if !queueExists {
		list = append(list, fmt.Sprintf("no worker has registered the queue %q", p.Queue))
	}
	var able []string
	for _, r := range o.Runners {
		if r.Knows {
			able = append(able, r.Version)
		}
	}
	if slices.Contains(able, p.Version) {
		return list
	}
	why := fmt.Sprintf("no worker of version %q is alive", p.Version)
	if slices.Contains(o.Runners, journal.Runner{Version: p.Version}) {
		why = fmt.Sprintf("the workers of version %q do not know the workflow %q", p.Version, o.Name)
	}
	if len(able) > 0 {
		why += ": --version can choose " + strings.Join(able, " or ")
	}
	return append(list, why)
}

// notes say what an operator might not expect of the fork.
func (o original) notes(p forkPlan) (list []string) {
	if p.Repeated > 0 {
		list = append(list, fmt.Sprintf("steps that succeeded in the original, are not undone and may run again: %d", p.Repeated))
	}
	if i := slices.IndexFunc(o.Steps, func(s journal.CourseStep) bool { return s.Fatal && s.Number < p.Step }); i >= 0 {
		list = append(list, fmt.Sprintf("the fork keeps the error of step %d, at which the original failed", o.Steps[i].Number))
	}
	if o.State == journal.Failed && p.Kept > 0 && p.Step == o.NextStep {
		list = append(list, "the fork repeats no step, so it fails like the original unless the code has changed; --step chooses an earlier one")
	}
	list = append(list, "the fork has a new ID: send later messages to it, and expect new idempotency keys if they contain the ID")
	if o.ParentID != "" {
		list = append(list, "the fork has no parent, so "+o.ParentID+" does not get its result; a retry would give it that")
	}
	if o.State == journal.Quarantined && !o.Discarded {
		list = append(list, "the original stays in quarantine; so that nobody retries it too, run "+inspect.Command("kesita quarantine discard", p.Original))
	}
	if o.hook == journal.HookPresent {
		list = append(list, "the service's Reopen hook is not called, so its own records may still say that this work has failed; a retry would call it")
	}
	for _, earlier := range o.Forks {
		if earlier.WorkflowID != p.WorkflowID && earlier.State != journal.Cancelled {
			list = append(list, fmt.Sprintf("the original has another fork, %s (%s)", earlier.WorkflowID, earlier.State))
		}
	}
	return list
}

func (o original) notesOnChildren(p forkPlan) (list []string) {
	var shared, unfinished int
	var spoiled, deleted []journal.StartedChild
	for _, child := range o.Started {
		kept := child.Step < p.Step
		switch {
		case child.State == "" && kept:
			deleted = append(deleted, child)
		case child.State == "":
		case (kept || hasFixedID(child)) && (child.State == journal.Failed || child.State == journal.Cancelled):
			spoiled = append(spoiled, child)
		case kept:
			shared++
		case !child.State.Terminal():
			unfinished++
		}
	}
	if len(spoiled) > 0 {
		list = append(list, noteOnSpoiled(spoiled[0]))
	}
	if shared > 0 {
		list = append(list, fmt.Sprintf("children that the fork shares with the original, and does not start again: %d", shared))
	}
	if n := len(deleted); n > 0 {
		list = append(list, fmt.Sprintf("the child %s has been deleted, so the fork gets an error if it still awaits it; --step %d starts it again",
			deleted[n-1].ID, deleted[n-1].Step))
	}
	if unfinished > 0 {
		list = append(list, fmt.Sprintf("children of the repeated steps that have not ended, and that the fork may start again: %d", unfinished))
	}
	return list
}

// hasFixedID reports whether the code chose the child's ID. Both workflow APIs end a generated ID with the number of the step.
func hasFixedID(child journal.StartedChild) bool {
	rest, numbered := strings.CutSuffix(child.ID, strconv.Itoa(child.Step))
	return !numbered || strings.TrimRight(rest, "-/.") == rest
}

func noteOnSpoiled(child journal.StartedChild) string {
	remedy := fmt.Sprintf("--step %d starts a child again", child.Step)
	if hasFixedID(child) {
		remedy = "that holds for any step if the code asks for the same ID again"
		if child.State == journal.Failed {
			remedy += ", so retry the child first"
		}
	}
	return fmt.Sprintf("the fork would get the outcome of the child %s (%s); %s; this says more: %s",
		child.ID, child.State, remedy, inspect.Command("kesita explain", child.ID))
}
