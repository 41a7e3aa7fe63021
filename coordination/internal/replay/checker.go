package replay

import (
	"cmp"
	"context"
	"maps"
	"regexp"
	"slices"
	"sync"

	"github.com/dbos-inc/dbos-transact-golang/dbos"

	"github.com/kesita/platform/coordination/internal/runfence"
	"github.com/kesita/platform/coordination/internal/undocumented"
	"github.com/kesita/platform/coordination/journal"
)

// Verdict says whether a history fits the code.
type Verdict string

// The verdicts.
const (
	Fits   Verdict = "fits"
	Misfit Verdict = "misfit"
	// Doubtful means that the check cannot tell.
	Doubtful Verdict = "doubtful"
	// Elsewhere means that this binary neither knows the workflow nor listens to its queue.
	Elsewhere Verdict = "skipped"
)

// Result is a Verdict and, unless that is Fits, its reason. The reason contains no value of the workflow.
type Result struct {
	Verdict Verdict
	Reason  string
}

// Config is what a Checker needs.
type Config struct {
	SDK     dbos.Context
	Sandbox *undocumented.Sandbox
	// Serializer is the application's, or nil. Queues are those to which this binary listens; none means all.
	Serializer dbos.Serializer[any]
	Queues     []string
	// Managed reports whether a workflow belongs to package workflow, which checks its types itself.
	Managed func(name, configName string) bool
	// Exited is nil on a worker. In a process that only checks, it stays open until the process should have
	// exited. Only in such a process may a probe let the code see a decoding error.
	Exited <-chan struct{}
	// Fence refuses the writes that a replay makes without its context.
	Fence *runfence.Fence
	// NoProbes leaves out the replays that can only lead to a doubt.
	NoProbes bool
}

// Checker replays workflows against the code that is registered with one SDK context. It is safe for
// concurrent use.
type Checker struct {
	// Resumed is called when a replay that stood still has returned after all. It may be nil.
	Resumed func(workflowID string)

	config    Config
	ending    ending
	workflows map[string]*registered
	// rejections has the answer of each probe, by its question.
	rejections sync.Map
}

// registered is a workflow's code.
type registered struct {
	entry   undocumented.Entry
	managed bool
	input   inputType
}

// NewChecker returns a Checker for the workflows that are registered now. It first proves with the linked
// SDK that a replay runs no step and notices a misfit.
func NewChecker(ctx context.Context, config Config) (*Checker, error) {
	c := &Checker{config: config, ending: newEnding(config.Exited), workflows: map[string]*registered{}}
	undocumented.AssumeDataSources(config.SDK)
	for _, w := range dbos.ListRegisteredWorkflows(config.SDK) {
		entry, err := undocumented.EntryOf(w)
		if err != nil {
			return nil, err
		}
		name := cmp.Or(w.Name, w.FQN)
		c.workflows[journal.SDKName(name, w.ConfigName)] = &registered{
			entry: entry, managed: config.Managed(name, w.ConfigName), input: inputType{name: undocumented.InputTypeName(config.SDK, w)},
		}
	}
	if err := c.selfTest(ctx); err != nil {
		return nil, err
	}
	return c, nil
}

// closure matches the names that the compiler gives to anonymous functions.
var closure = regexp.MustCompile(`\.func\d+(\.\d+)*$`)

// Check replays one workflow. An error means that ctx has ended, or that the SDK is not supported.
func (c *Checker) Check(ctx context.Context, s *journal.Snapshot) (Result, error) {
	w := c.workflows[journal.SDKName(s.Name, s.ConfigName)]
	queues, unserved := c.config.Queues, "this binary does not listen to the queue "+quote(s.Queue)
	serves := len(queues) == 0 || s.Queue == "" || s.Queue == journal.InternalQueue || slices.Contains(queues, s.Queue)
	switch {
	case w == nil && !serves:
		return Result{Elsewhere, unserved}, nil
	case w == nil:
		return Result{Misfit, "no workflow is registered as " + quote(s.Name)}, nil
	case !serves && s.Version != "" && s.Version != dbos.GetApplicationVersion(c.config.SDK):
		return Result{Misfit, unserved}, nil
	}
	input, checked := c.checkInput(ctx, w, s)
	if input.Verdict == Misfit || checked && len(s.Steps) == 0 {
		return input, ctx.Err() // without a history, there is no need to begin the workflow
	}
	run, err := c.replay(ctx, w, s)
	if err != nil {
		return Result{}, err
	}
	if result := run.result(); result.Verdict != Fits || input.Verdict == Doubtful {
		return cmp.Or(notFitting(result), input), nil
	}
	for _, step := range slices.Sorted(maps.Keys(run.sites)) {
		if closure.MatchString(run.nameAt(step)) {
			return Result{Doubtful, run.describe(step) + " is an anonymous function, whose number another one may have taken; name it with dbos.WithStepName"}, nil
		}
	}
	if c.config.NoProbes {
		return Result{Verdict: Fits}, nil
	}
	return c.checkFields(ctx, w, run)
}

func notFitting(result Result) Result {
	if result.Verdict == Fits {
		return Result{}
	}
	return result
}

// enter returns the context for the Entry of a replay.
func (c *Checker) enter(r *Run) (dbos.Context, error) {
	s := r.snapshot
	options := []dbos.WorkflowOption{dbos.WithWorkflowID(s.WorkflowID), dbos.WithAuthenticatedUser(s.User), dbos.WithAssumedRole(s.Role)}
	if s.Serialization == dbos.PortableSerializerName {
		options = append(options, dbos.WithPortableWorkflow())
	}
	state, err := c.config.Sandbox.Begin(c.config.SDK, options...)
	if err != nil {
		return nil, err
	}
	return undocumented.OnMismatch(c.config.Sandbox.Enter(runContext{state, r}, r), s.WorkflowID, r.met), nil
}
