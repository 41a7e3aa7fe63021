package dispatch

import (
	"slices"
	"sync"

	"github.com/kesita/platform/coordination/internal/undocumented"
)

// arrivals has the workflows that the last poll of one queue claimed, and that have not ended since.
//
// The SDK enforces a limit per worker by counting the runs of the process before each poll, but a
// run counts only once its goroutine has been scheduled. On a busy worker that can take longer than
// the shortened pause between two polls. The count is then too low, so that poll must claim nothing.
// While it waits for the database, the goroutines get their turn.
type arrivals struct {
	mu      sync.Mutex
	claimed []string
}

// expect notes the claims of a poll.
func (a *arrivals) expect(claims []string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.claimed = slices.Clone(claims)
}

// Expected returns the workflows of the latest claims. Their runs may not have begun yet.
func (d *Dispatcher) Expected() (workflowIDs []string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, r := range d.runners {
		r.arrivals.mu.Lock()
		workflowIDs = append(workflowIDs, r.arrivals.claimed...)
		r.arrivals.mu.Unlock()
	}
	return workflowIDs
}

// ended forgets the workflow whose outcome a statement with these arguments records.
func (a *arrivals) ended(args []any) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.claimed = slices.DeleteFunc(a.claimed, func(id string) bool { return undocumented.IsOutcomeOf(args, id) })
}

// late reports whether one of the workflows has no run yet, and forgets them all. A run that has
// already left without an outcome looks the same, which costs one more poll.
func (a *arrivals) late(running func() []string) bool {
	a.mu.Lock()
	claimed := a.claimed
	a.claimed = nil
	a.mu.Unlock()
	if len(claimed) == 0 {
		return false
	}
	runs := running()
	return slices.ContainsFunc(claimed, func(id string) bool { return !slices.Contains(runs, id) })
}
