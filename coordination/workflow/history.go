package workflow

import (
	"encoding/json"
	"fmt"
	"time"

	"github.com/kesita/platform/coordination/journal"
)

// A run reads the size of its workflow's history before the workflow's function starts, and then
// the checkpoints one page at a time as the replay reaches them. Its memory therefore does not
// depend on the length of the history.

// begin prepares the run, on the goroutine that will call the workflow's function.
func (r *run) begin() error {
	r.goroutine = r.caller()
	if err := r.readPast(); err != nil {
		return err
	}
	if r.limits = r.host.config.Limits.forHistory(r.size); r.limits != r.host.config.Limits {
		r.warnOfHistory()
	}
	if err := r.seek(0); err != nil {
		return err
	}
	if first := r.past.Steps[0]; first.Name == continuedStep {
		if err := json.Unmarshal(first.Value, &r.continued); err != nil {
			return r.abortOn(resultMismatch(0, continuedStep, err))
		}
		r.fence.Continued(r.continued)
		r.skip()
	}
	return nil
}

// readPast reads the state of the workflow's history from the journal.
func (r *run) readPast() error {
	return r.retryJournal(func() (err error) {
		if store, streams := r.host.config.Store.(journal.Streamer); streams {
			r.past, r.size, err = store.History(r.sdk, r.WorkflowID)
			r.unread = 0
		} else {
			r.past, err = r.host.config.Store.Past(r.sdk, r.WorkflowID)
			r.size = measure(r.past.Steps)
			r.unread = r.size.Steps
		}
		r.read, r.recorded = time.Now(), r.size.Steps
		r.waited.Store(r.past.Wait)
		if w := r.past.Wait; w != nil {
			r.size.Steps = max(r.size.Steps, w.Step+1)
		}
		return err
	})
}

func measure(steps map[int]journal.Record) (size journal.HistorySize) {
	for number, record := range steps {
		size.Steps, size.Bytes, size.Largest = max(size.Steps, number+1), size.Bytes+record.Size(), max(size.Largest, int64(len(record.Value)))
	}
	return size
}

// seek loads the checkpoint of this step into r.past.Steps, if there is one. Successive calls must
// not pass a lower number.
func (r *run) seek(number int) error {
	store, streams := r.host.config.Store.(journal.Streamer)
	if !streams || number < r.unread || number >= r.recorded {
		return nil
	}
	checked := r.claimChecked // reading a page does not confirm the claim
	defer func() { r.claimChecked = checked }()
	return r.retryJournal(func() (err error) {
		r.past.Steps, r.unread, err = store.Checkpoints(r.sdk, r.WorkflowID, number)
		return err
	})
}

// recordedName returns the name that a step had in earlier runs. number must be the step for which
// seek was last called.
func (r *run) recordedName(number int) (name string, found bool) {
	if w := r.past.Wait; w != nil && w.Step == number {
		return w.Name, true
	}
	record, found := r.past.Steps[number]
	return record.Name, found
}

// replaying reports whether an earlier run got as far as the next step, or further.
func (r *run) replaying() bool { return r.next() < r.size.Steps }

// childID returns the ID for a child that the current step starts without one. Step numbers repeat
// after Continue, so the ID includes the number of times that the workflow has continued.
func (r *run) childID() string {
	if r.continued == 0 {
		return fmt.Sprintf("%s/%d", r.WorkflowID, r.next()-1)
	}
	return fmt.Sprintf("%s/%d.%d", r.WorkflowID, r.continued, r.next()-1)
}
