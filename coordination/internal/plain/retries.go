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
	for _, at := range p.byWorkflow {
		for number, step := range at.open {
			if number == at.wait || cmp.Or(step.goroutine, at.goroutine) != caller {
				continue
			}
			if step.retry == nil {
				step.retry = &Retry{Began: step.began}
			}
			step.retry.Retry = retry
			at.open[number] = step
		}
	}
}

// Retries returns, for each running workflow that has one, the step that the SDK has retried longest.
func (p *Progress) Retries() map[string]Retry {
	retries := map[string]Retry{}
	p.mu.Lock()
	defer p.mu.Unlock()
	for id, at := range p.byWorkflow {
		for _, step := range at.open {
			if other, found := retries[id]; step.retry != nil && (!found || step.retry.Began.Before(other.Began)) {
				retries[id] = *step.retry
			}
		}
	}
	return retries
}
