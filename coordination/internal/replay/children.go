package replay

import (
	"context"
	"reflect"

	"github.com/dbos-inc/dbos-transact-golang/dbos"

	"github.com/kesita/platform/coordination/internal/codec"
	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/internal/variables"
)

// checkChildren compares the results that a workflow has yet to read with the types that its children now return. A replay ends
// before it comes to them.
func (c *Checker) checkChildren(ctx context.Context, _ *registered, run *Run) (result Result, err error) {
	for _, child := range run.snapshot.Results {
		w := c.workflows[journal.SDKName(child.Name, child.ConfigName)]
		text, isJSON := jsonOf(child.Output, child.Serialization)
		if w == nil || !isJSON {
			continue
		}
		// Package workflow lets a field be removed.
		if t := c.resultType(ctx, w); t != nil && (w.managed && codec.DecodeAs(text, t) != nil || !w.managed && !keeps(t, text)) {
			result = result.and(doubt(variables.DoubtField, "a child %s has finished, and its result has a field or a type that %v lacks", quote(child.Name), t))
		}
	}
	return result, ctx.Err()
}

type resultOf struct{ workflow *registered }

// resultType returns the type of a workflow's result, or nil for an interface. Its Entry returns a zero result without calling the
// workflow's function: a plain one if it gets no input, and one of package workflow if there is no history.
func (c *Checker) resultType(ctx context.Context, w *registered) reflect.Type {
	return remember(c, resultOf{w}, func() (reflect.Type, bool) {
		types := make(chan reflect.Type, 1)
		_, _ = c.replay(ctx, &registered{entry: func(ctx dbos.Context, input any, serialization string) (any, error) {
			if !w.managed {
				input = nil
			}
			zero, _ := w.entry(ctx, input, serialization)
			types <- reflect.TypeOf(zero)
			return nil, nil
		}}, &journal.Snapshot{WorkflowID: "result-type"})
		if len(types) == 0 {
			return nil, false
		}
		return <-types, true
	})
}
