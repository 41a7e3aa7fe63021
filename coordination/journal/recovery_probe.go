package journal

import (
	"context"
	"errors"
	"fmt"
)

// ErrProbeLost means that the probe will not come back, and must be sent again. A client has
// cancelled, deleted, delayed or resumed it, or has deleted or limited its queue.
var ErrProbeLost = errors.New("the probe or its queue was changed by somebody else")

// CollectProbe reports whether this executor's probe has succeeded, and if so deletes its records.
// It returns ErrProbeLost if the probe cannot succeed any more, and deletes what would keep the next
// one from being sent.
func (j *Journal) CollectProbe(ctx context.Context) (succeeded bool, err error) {
	var underWay bool
	if err := j.control.QueryRow(ctx, recoveryQueries.Get("collect_probe"), j.ProbeQueue(), j.executor).Scan(&succeeded, &underWay); err != nil {
		return false, fmt.Errorf("delete probe: %w", err)
	}
	if !succeeded && !underWay {
		return false, ErrProbeLost
	}
	return succeeded, nil
}
