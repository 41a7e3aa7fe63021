package workflowtest

import (
	"errors"
	"time"

	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/coordination/workflow"
)

// WithRate limits how many workflows of a queue may begin in a period of the kit's time, as an entry
// of Service.Rates does. An invalid rate fails the test.
func WithRate(queue string, rate workflow.Rate) Option {
	return func(k *Kit) {
		k.must(rate.Validate())
		k.admission.rates[queue] = rate
	}
}

// WithOpenPerPartition limits how many workflows in one partition of a queue may have begun and not
// ended, as an entry of Service.OpenPerPartition does. A negative limit fails the test.
func WithOpenPerPartition(queue string, limit int) Option {
	return func(k *Kit) {
		if limit < 0 {
			k.must(errors.New("the limit on the open workflows of a partition is negative"))
		}
		k.admission.open[queue] = limit
	}
}

// admission holds the limits on the start of workflows, and what counts towards them.
type admission struct {
	// rates, open and starts are keyed by queue.
	rates  map[string]workflow.Rate
	open   map[string]int
	starts map[string][]time.Time
	// begun has the workflows that were admitted, by ID.
	begun map[string]journal.Work
	// next is when a rate that has held a workflow back has room again, or the zero time.
	next time.Time
}

func newAdmission() admission {
	return admission{rates: map[string]workflow.Rate{}, open: map[string]int{}, starts: map[string][]time.Time{}, begun: map[string]journal.Work{}}
}

// admit reports whether a workflow may run now. If it begins with this run, it is counted.
func (k *Kit) admit(w journal.Work) bool {
	a := &k.admission
	if _, begun := a.begun[w.ID]; begun {
		return true
	}
	if limit := a.open[w.Queue]; limit > 0 && k.openBeside(w) >= limit {
		return false
	}
	if rate, starts := a.rates[w.Queue], a.starts[w.Queue]; rate.Starts > 0 && len(starts) >= rate.Starts {
		if free := starts[len(starts)-rate.Starts].Add(rate.Per); free.After(k.now) {
			a.next = earlier(a.next, free)
			return false
		}
	}
	a.begun[w.ID], a.starts[w.Queue] = w, append(a.starts[w.Queue], k.now)
	return true
}

// openBeside counts the workflows in the partition of w that have begun and not ended.
func (k *Kit) openBeside(w journal.Work) (open int) {
	for id, other := range k.admission.begun {
		if other.Queue == w.Queue && other.Partition == w.Partition {
			answer, err := k.store.Result(k.t.Context(), id)
			if k.must(err); answer == nil {
				open++
			}
		}
	}
	return open
}
