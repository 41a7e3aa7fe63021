package replay

import (
	"context"
	"fmt"
	"sync/atomic"

	"github.com/dbos-inc/dbos-transact-golang/dbos"

	"github.com/kesita/platform/coordination/internal/undocumented"
	"github.com/kesita/platform/coordination/journal"
)

// selfTest replays one step against three histories. Each must get its verdict, and
// the step must neither run nor seem to succeed.
func (c *Checker) selfTest(ctx context.Context) error {
	var escaped atomic.Bool
	w := &registered{entry: func(ctx dbos.Context, _ any, _ string) (any, error) {
		_, err := dbos.RunAsStep(ctx, func(context.Context) (int, error) { escaped.Store(true); return 0, nil }, dbos.WithStepName("a"))
		escaped.CompareAndSwap(false, err == nil)
		return nil, err
	}}
	for _, test := range []struct {
		steps map[int]journal.StoredStep
		want  Result
	}{
		{nil, Result{Verdict: Fits}},
		{map[int]journal.StoredStep{0: {Name: "b"}}, misfit("%s", difference(0, "b", "a"))},
		{map[int]journal.StoredStep{0: {Name: "a", Output: new("?")}}, misfit(`the result of step 0 ("a") no longer decodes into the code's type`)},
	} {
		r, err := c.replay(ctx, w, &journal.Snapshot{WorkflowID: "self-test", Steps: test.steps})
		if err != nil {
			return err
		}
		if got := r.result(); got != test.want || escaped.Load() {
			return fmt.Errorf("%w: the self-test of the replay check expected %v, and got %v", undocumented.ErrUnknownSDK, test.want, got)
		}
	}
	return nil
}
