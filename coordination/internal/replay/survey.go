package replay

import (
	"context"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/internal/variables"
)

// atOnce is how many workflows are replayed at the same time. Each has its whole history in memory.
const atOnce = 8

// connections is how many statements a survey sends at the same time. On a worker, it shares its pool with
// the checks of the lease.
const connections = 2

// Finding is the Result for one workflow.
type Finding struct {
	journal.Versioned
	Result
	// Mark is that of the history that was checked. Stopped is journal.Snapshot.Stopped.
	Mark    string
	Stopped bool
	// Move is what happened when the workflow was to be moved, and is empty otherwise.
	Move journal.VersionMove
}

// Mover moves a workflow whose history has this mark; see journal.Journal.MoveToVersion.
type Mover func(ctx context.Context, w journal.Versioned, mark string) (journal.VersionMove, error)

// Survey checks a list of workflows.
type Survey struct {
	Checker *Checker
	Journal *journal.Journal
	// AcceptDoubts lets a workflow count as fitting if it has no other doubts.
	AcceptDoubts variables.Doubts
	// Move is called for each workflow that fits. It may be nil.
	Move Mover

	turns chan struct{}
}

// Accepts reports whether a workflow with this Result may run on this code.
func (s Survey) Accepts(r Result) bool {
	return r.Verdict == Fits || r.Verdict == Doubtful && s.AcceptDoubts.Has(r.Doubts)
}

// Run returns the findings in the order of the list. It leaves out the workflows that have ended meanwhile.
// After an error, it returns those that it has so far.
func (s Survey) Run(ctx context.Context, list []journal.Versioned) ([]Finding, error) {
	for _, w := range list {
		s.Checker.answers.Delete(workersOf{w.Version}) // the version may have had further workers since the last run
	}
	findings := make([]Finding, len(list))
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(atOnce)
	s.turns = make(chan struct{}, connections)
	last := new(sync.WaitGroup)
	for i, w := range list {
		before, own := last, new(sync.WaitGroup)
		own.Add(1)
		last = own
		group.Go(func() (err error) {
			defer own.Done()
			defer before.Wait()
			findings[i], err = s.one(ctx, w, before.Wait)
			return err
		})
	}
	err := group.Wait()
	return slices.DeleteFunc(findings, func(f Finding) bool { return f.Verdict == "" }), err
}

// one checks and moves one workflow. If its history grows in between, it tries again. awaitEarlier
// keeps the moves in the order of the list, because a workflow can be claimed as soon as it has moved.
func (s Survey) one(ctx context.Context, w journal.Versioned, awaitEarlier func()) (f Finding, err error) {
	const tries = 3
	for range tries {
		s.turns <- struct{}{}
		snapshot, err := s.Journal.Snapshot(ctx, w.WorkflowID)
		<-s.turns
		if err != nil || snapshot == nil || s.Move != nil && snapshot.Version != w.Version {
			return Finding{}, err
		}
		w.Version = snapshot.Version
		f = Finding{Versioned: w, Mark: snapshot.Mark, Stopped: snapshot.Stopped}
		if f.Result, err = s.Checker.Check(ctx, snapshot); err != nil {
			return Finding{}, err
		}
		if s.Move == nil || !s.Accepts(f.Result) {
			break
		}
		awaitEarlier()
		s.turns <- struct{}{}
		f.Move, err = s.Move(ctx, w, f.Mark)
		<-s.turns
		if err != nil || f.Move == journal.MoveGone {
			return Finding{}, err
		}
		if f.Move != journal.MoveOutdated {
			break
		}
	}
	return f, nil
}
