package plain

import "github.com/kesita/platform/coordination/internal/undocumented"

// Outlasting returns the workflows whose functions a shutdown has interrupted, and of which a parallel step still runs.
// dbos.Shutdown does not wait for a step of dbos.Go. An interrupted step has no checkpoint, so only its goroutine shows its end.
func (p *Progress) Outlasting() (workflowIDs []string) {
	sdk := p.runs.sdk.Load()
	if sdk.Err() == nil {
		return nil
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	var inStep map[uint64]bool
	for id, at := range p.byWorkflow {
		for number, step := range at.open {
			if step.goroutine == 0 || sdk.Has(id) {
				continue
			}
			if inStep == nil {
				inStep = undocumented.StepGoroutines()
			}
			if inStep[step.goroutine] {
				workflowIDs = append(workflowIDs, id)
				break
			}
			delete(at.open, number)
		}
	}
	return workflowIDs
}
