package suite

import "testing"

// Step is one scenario, for a deployment of the type D.
type Step[D any] struct {
	Name string
	Run  func(D, *testing.T)
}

// Run runs steps as subtests until one fails. The result has every step, with false for one that failed or did not run.
func Run[D any](t *testing.T, deployment D, steps []Step[D]) (passed map[string]bool) {
	passed = map[string]bool{}
	for _, step := range steps {
		completed := false // t.Run also returns true for a test that -run left out
		passed[step.Name] = !t.Failed() && t.Run(step.Name, func(t *testing.T) { step.Run(deployment, t); completed = true }) && completed
	}
	return passed
}
