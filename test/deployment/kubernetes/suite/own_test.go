//go:build infrastructure

package suite_test

import (
	"path/filepath"
	"testing"

	"github.com/kesita/platform/infra/verify"
	"github.com/kesita/platform/infra/verify/parts"
	"github.com/kesita/platform/test/deployment/verify/request"
	"github.com/kesita/platform/test/deployment/verify/scenario"
)

// testOwn tests the staging of a team's own service. The program that starts the suite passes ONLY on in -test.run.
func testOwn(t *testing.T, c *kubernetes) {
	requireAChoice(t, names(parts.Scenarios(asked.Wants(request.Signals), asked.Wants(request.Alerts))))
	options, config := scenario.RootOptions(asked.Root), scenario.Config(asked, *report)
	if *agents {
		c.readDigests(t)
		c.startAgents(t)
		s := &site{kubernetes: c, namespace: parts.OpenRoot(t, options).Namespace(t).Name}
		config.SendSignal = s.signalThroughAgent
	}
	verify.Staging(t, options, config)
}

// verifyOwn does the same in a site of the suite, with the agents. It returns the path of the report.
func (s *site) verifyOwn(t *testing.T, asked request.Request) string {
	config := scenario.Config(asked, filepath.Join(t.TempDir(), "report.json"))
	config.SendSignal, config.EditDatabaseURL = s.signalThroughAgent, s.useTunnel
	verify.Staging(t, s.options, config)
	return config.Report
}

// signalThroughAgent also reaches a worker that is process 1, or whose image lacks the operator's commands.
func (s *site) signalThroughAgent(t *testing.T, name, signal string) {
	s.strike(t, get[pod](t, s.kubernetes, s.path("pods", name)), map[string]string{"KILL": "kill", "STOP": "freeze"}[signal])
}
