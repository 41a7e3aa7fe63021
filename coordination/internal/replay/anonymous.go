package replay

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"github.com/dbos-inc/dbos-transact-golang/dbos"

	"github.com/kesita/platform/coordination/internal/closures"
	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/internal/variables"
)

// The questions about anonymous steps whose answers a Checker remembers.
type (
	workersOf  struct{ version string }
	recordOf   struct{ digest string }
	siblingsOf struct{ name string }
	shiftOf    struct{ name, digest string }
	namingOf   question
)

// checkAnonymous returns a doubt for each step whose name is a number that another function may have taken.
func (c *Checker) checkAnonymous(ctx context.Context, w *registered, run *Run) (result Result, err error) {
	reported := map[string]bool{}
	for _, step := range slices.Sorted(maps.Keys(run.sites)) {
		name := run.nameAt(step)
		if !closures.IsName(name) || reported[name] {
			continue
		}
		found, err := c.compareClosure(ctx, run, step)
		if err != nil {
			return Result{}, err
		}
		if found.Reason != "" && c.isNumbered(ctx, w, run, step) {
			result, reported[name] = result.and(found), true
		}
	}
	return result, ctx.Err()
}

// compareClosure compares the function that has a step's name with that of the builds which may have recorded the step.
func (c *Checker) compareClosure(ctx context.Context, run *Run, step int) (result Result, err error) {
	s, name := run.snapshot, run.nameAt(step)
	now := remember(c, siblingsOf{name}, func() (closures.Record, bool) { return closures.Around(name), true })
	workers := remember(c, workersOf{s.Version}, func() (workers []journal.RecordedWorker, sure bool) {
		workers, err = c.config.Journal.RecordedWorkers(ctx, s.Version)
		return workers, err == nil
	})
	recorded := false
	for _, digest := range buildsAt(workers, s.Steps[step].CompletedAt) {
		then := remember(c, recordOf{digest}, func() (record closures.Record, sure bool) {
			var text []byte
			if text, err = c.config.Journal.Closures(ctx, digest); err == nil {
				err = json.Unmarshal(text, &record)
			}
			return record, err == nil
		})
		if err != nil || then[name] == nil {
			continue
		}
		if recorded = true; remember(c, shiftOf{name, digest}, func() (bool, bool) { return closures.Shifted(name, then, now), true }) {
			return doubt(variables.DoubtAnonymous, "%s is an anonymous function, and another one seems to have taken its number", run.describe(step)), nil
		}
	}
	if recorded || len(now) < 2 {
		return Result{}, err
	}
	reason := fmt.Sprintf("%s is one of several anonymous functions, and no worker has recorded their order", run.describe(step))
	if s.Version == dbos.GetApplicationVersion(c.config.SDK) { // which says that the code is compatible, or even the same
		return Result{Verdict: Fits, Reason: reason}, err
	}
	return doubt(variables.DoubtAnonymous, "%s", reason), err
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
