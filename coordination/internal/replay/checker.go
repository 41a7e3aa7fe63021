package replay

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"

	"github.com/dbos-inc/dbos-transact-golang/dbos"

	"github.com/kesita/platform/coordination/internal/runfence"
	"github.com/kesita/platform/coordination/internal/undocumented"
	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/internal/variables"
)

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
	Fence   *runfence.Fence
	Journal *journal.Journal
	// Accepted saves the replays that can only lead to these doubts, and may allow an early end.
	Accepted variables.Doubts
}

// Checker replays workflows against the code that is registered with one SDK context. It is safe for
// concurrent use.
type Checker struct {
	// Resumed is called when a replay that stood still has returned after all. Suspended is called once for a workflow
	// whose replay is blocked because it ignores its errors. Both may be nil.
	Resumed, Suspended func(workflowID string)

	config    Config
	ending    ending
	workflows map[string]*registered
	// answers has the outcome of each probe and lookup, by its question; see remember.
	answers sync.Map
}

// registered is a workflow's code.
type registered struct {
	entry   undocumented.Entry
	managed bool
	input   inputType
	// revealing lets each replay return at once, for a probe that needs its error.
	revealing bool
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

// Check replays one workflow. An error means that ctx has ended, that a query has failed, or that the SDK is not supported.
func (c *Checker) Check(ctx context.Context, s *journal.Snapshot) (Result, error) {
	w := c.workflows[journal.SDKName(s.Name, s.ConfigName)]
	queues, unserved := c.config.Queues, "this binary does not listen to the queue "+quote(s.Queue)
	serves := len(queues) == 0 || s.Queue == "" || s.Queue == journal.InternalQueue || slices.Contains(queues, s.Queue)
	switch {
	case w == nil && !serves:
		return Result{Verdict: Elsewhere, Reason: unserved}, nil
	case w == nil:
		return misfit("no workflow is registered as %s", quote(s.Name)), nil
	case !serves && s.Version != "" && s.Version != dbos.GetApplicationVersion(c.config.SDK):
		return misfit("%s", unserved), nil
	}
	input, checked := c.checkInput(ctx, w, s)
	if input.Verdict == Misfit || checked && len(s.Steps) == 0 {
		return input, ctx.Err() // without a history, there is no need to begin the workflow
	}
	run, err := c.replay(ctx, w, s)
	if err != nil {
		return Result{}, err
	}
	result := input
	for _, check := range []func(context.Context, *registered, *Run) (Result, error){c.judge, c.checkAnonymous, c.checkFields, c.checkChildren} {
		if result.Verdict == Misfit {
			break
		}
		found, err := check(ctx, w, run)
		if err != nil {
			return Result{}, err
		}
		result = result.and(found)
	}
	return result, nil
}

// remember returns the first answer to a question that ask has been sure of.
func remember[Q comparable, A any](c *Checker, question Q, ask func() (answer A, sure bool)) A {
	type memo struct {
		mu     sync.Mutex
		sure   bool
		answer A
	}
	stored, _ := c.answers.LoadOrStore(question, &memo{})
	m, _ := stored.(*memo)
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.sure {
		m.answer, m.sure = ask()
	}
	return m.answer
}

// replayWith replays again with one checkpoint changed.
func (c *Checker) replayWith(ctx context.Context, w *registered, baseline *Run, step int, change func(*journal.StoredStep)) (*Run, error) {
	changed := *baseline.snapshot
	changed.Steps = maps.Clone(changed.Steps)
	checkpoint := changed.Steps[step]
	change(&checkpoint)
	changed.Steps[step] = checkpoint
	return c.replay(ctx, w, &changed)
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
