package plain

import (
	"cmp"
	"log/slog"
	"time"

	"github.com/kesita/platform/coordination/internal/goroutine"
	"github.com/kesita/platform/coordination/internal/undocumented"
)

// Retry is the last failed try of a step that is still open. Began is when its first try began.
type Retry struct {
	undocumented.Retry
	Began time.Time
	// Longest is the duration of the longest failed try other than the first.
	Longest time.Duration
}

// NoteRetry remembers the retry that a record of the SDK's logger announces, and ignores any other
// record. Call it on the goroutine that logs.
func (p *Progress) NoteRetry(record slog.Record) {
	retry, found := undocumented.RetryOf(record)
	if !found {
		return
	}
	caller := goroutine.ID()
	p.mu.Lock()
	defer p.mu.Unlock()
	if id, step, open := p.stepOn(caller); open {
		if step.retry == nil {
			step.retry = &Retry{Began: step.began}
			p.byWorkflow[id.workflowID].open[id.number] = step
		} else {
			step.retry.Longest = max(step.retry.Longest, record.Time.Sub(step.retry.Next))
		}
		step.retry.Retry = retry
	}
}

type stepID struct {
	workflowID string
	number     int
}

// stepOn returns the step that is open on a goroutine. The caller holds mu.
func (p *Progress) stepOn(goroutineID uint64) (id stepID, step openStep, open bool) {
	id = p.byGoroutine[goroutineID]
	if at := p.byWorkflow[id.workflowID]; at != nil {
		step, open = at.open[id.number]
		open = open && cmp.Or(step.goroutine, at.goroutine) == goroutineID // a later run may have begun the same step
	}
	return id, step, open
}

// Retries returns, for each running workflow that has one, the step that the SDK has retried longest.
// It also forgets the goroutines of steps that have ended, so it must be called periodically.
func (p *Progress) Retries() map[string]Retry {
	retries := map[string]Retry{}
	p.mu.Lock()
	defer p.mu.Unlock()
	for goroutineID := range p.byGoroutine {
		id, step, open := p.stepOn(goroutineID)
		if other, found := retries[id.workflowID]; !open {
			delete(p.byGoroutine, goroutineID)
		} else if step.retry != nil && (!found || step.retry.Began.Before(other.Began)) {
			retries[id.workflowID] = *step.retry
		}
	}
	return retries
}
