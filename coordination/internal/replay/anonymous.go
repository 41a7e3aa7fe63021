package replay

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/dbos-inc/dbos-transact-golang/dbos"

	"github.com/kesita/platform/coordination/internal/closures"
	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/internal/variables"
)

// The questions about anonymous steps whose answers a Checker remembers.
type (
	workersOf struct{ version string }
	recordOf  struct{ digest string }
	changeOf  struct{ name, digest string }
	namingOf  question
)

// checkAnonymous doubts the steps whose names are numbers that other functions may have taken.
//
// By keeping the version, a team says that its edits are compatible, so only a function that has evidently been renumbered is
// doubted. With another version nobody has said so, and a function must evidently be the same.
func (c *Checker) checkAnonymous(ctx context.Context, w *registered, run *Run) (Result, error) {
	// Work without a version goes to the current one.
	sameVersion := run.snapshot.Version == "" || run.snapshot.Version == dbos.GetApplicationVersion(c.config.SDK)
	var doubts []string
	var result Result
	reported := map[string]bool{}
	for _, step := range slices.Sorted(maps.Keys(run.sites)) {
		name := run.nameAt(step)
		if !closures.IsName(name) || reported[name] {
			continue
		}
		change, err := c.compareClosure(ctx, run, step)
		if err != nil {
			return Result{}, err
		}
		trusted := sameVersion && (change == closures.Edited || change == closures.Ambiguous)
		if change == closures.Unchanged || trusted || !c.isNumbered(ctx, w, run, step) {
			continue
		}
		if sameVersion && change == closures.Unknown {
			result = Result{Verdict: Fits, Reason: "no worker has recorded the code of its anonymous steps"}
			continue
		}
		reported[name] = true
		doubts = append(doubts, fmt.Sprintf("step %d is an anonymous function %s: if the step that ran is still there, give it dbos.WithStepName(%q)",
			step, describeChange(change), name))
	}
	if len(doubts) > 0 {
		result = doubt(variables.DoubtAnonymous, "%s", strings.Join(doubts, "; "))
	}
	return result, ctx.Err()
}

func describeChange(change closures.Change) string {
	switch change {
	case closures.Renumbered:
		return "whose code now has another number"
	case closures.Edited:
		return "that was edited or replaced"
	case closures.Ambiguous:
		return "that has the same machine code as another one"
	default:
		return "whose code no worker has recorded"
	}
}

// compareClosure compares the function that has a step's name with that of each build which may have recorded the step.
func (c *Checker) compareClosure(ctx context.Context, run *Run, step int) (worst closures.Change, err error) {
	s, name := run.snapshot, run.nameAt(step)
	workers := remember(c, workersOf{s.Version}, func() (workers []journal.RecordedWorker, sure bool) {
		workers, err = c.config.Journal.RecordedWorkers(ctx, s.Version)
		return workers, err == nil
	})
	for _, digest := range buildsAt(workers, s.Steps[step].CompletedAt) {
		then := remember(c, recordOf{digest}, func() (record closures.Record, sure bool) {
			var text []byte
			if text, err = c.config.Journal.Closures(ctx, digest); err == nil {
				err = json.Unmarshal(text, &record)
			}
			return record, err == nil
		})
		if err != nil {
			return worst, err
		}
		worst = max(worst, remember(c, changeOf{name, digest}, func() (closures.Change, bool) { return then.Compare(name), true }))
	}
	return worst, err
}

// buildsAt returns the builds that were running at a time. If there is none, the step came from an earlier release or from
// another version, and the next build stands in for its own. workers is in the order of their starts.
func buildsAt(workers []journal.RecordedWorker, at int64) (digests []string) {
	for i, w := range workers {
		ran, standsIn := w.From <= at && at <= w.Until, len(digests) == 0 && (at < w.From || i == len(workers)-1)
		if (ran || standsIn) && !slices.Contains(digests, w.Digest) {
			digests = append(digests, w.Digest)
		}
	}
	return digests
}

// isNumbered reports whether the SDK has chosen a step's name, and not the code. The SDK shows that name only in a mismatch.
func (c *Checker) isNumbered(ctx context.Context, w *registered, run *Run, step int) bool {
	return remember(c, namingOf{w, run.sites[step], run.nameAt(step), ""}, func() (numbered, sure bool) {
		probe, err := c.replayWith(ctx, w, run, step, func(s *journal.StoredStep) { s.Name = renamed })
		if err != nil || probe.called == "" {
			return true, false
		}
		return closures.IsGenerated(probe.called), true
	})
}
