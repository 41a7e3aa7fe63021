//go:build infrastructure

package scenario

import (
	"context"
	"fmt"
	"os/exec"
	"regexp"

	"github.com/kesita/platform/infra/verify"
	"github.com/kesita/platform/test/deployment/verify/request"
)

// lostWorker matches the name of the alert about a lost worker: KesitaExecutorWatchdog in Prometheus, NAME-executor-watchdog on Azure.
var lostWorker = regexp.MustCompile(`(?i)executor.?watchdog`)

// Config translates make's variables for verify.Staging.
func Config(asked request.Request, report string) verify.Config {
	return verify.Config{
		Service: asked.Service, Workflow: asked.Workflow, Queue: asked.Queue, Input: asked.Input, Report: report,
		Alerts: ShellAlerts(asked.Alerts, asked.Root), WithoutAlerts: !asked.Wants(request.Alerts), WithoutSignals: !asked.Wants(request.Signals),
	}
}

// ShellAlerts runs the command of ALERTS in a folder. It is nil for an empty command. The command need only print names, so it must
// select staging's alerts itself.
func ShellAlerts(command, folder string) verify.AlertSource {
	if command == "" {
		return nil
	}
	return func(ctx context.Context, _ verify.Alert) (bool, error) {
		list := exec.CommandContext(ctx, "sh", "-c", command)
		list.Dir = folder
		said, err := list.CombinedOutput()
		// grep fails silently while no alert fires.
		if err != nil && len(said) > 0 {
			return false, fmt.Errorf("ALERTS failed: %w: %s", err, said)
		}
		return lostWorker.Match(said), nil
	}
}
