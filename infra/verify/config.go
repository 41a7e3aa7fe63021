package verify

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"testing"

	"github.com/kesita/platform/infra/verify/internal/suite"
)

// Config says what [Staging] tests. It needs Workflow, and either Alerts or WithoutAlerts.
type Config struct {
	// Context is staging's context in the kubeconfig that KUBE_CONFIG_PATH names. The default is
	// KUBE_CTX, or else the file's current context. It is not used on Azure.
	Context string
	// Service is the service to test, if the root has several. The images of all services are
	// compared with the release.
	Service string

	// Workflow is the registered name of a workflow of either API. It must run for some seconds and
	// end without a message, and is submitted up to a few hundred times. A plain DBOS workflow must
	// use the default serializer, and no configured instance.
	Workflow string
	// Queue is the workflow's queue. A service with only one queue does not need it, but a plain DBOS
	// workflow does.
	Queue string
	// Input is the workflow's input as JSON, by default null. {id} is replaced by the workflow's ID,
	// which is unique and begins with "verify-".
	Input string

	// Alerts is asked whether the loss of a worker has raised an alert.
	Alerts AlertSource
	// WithoutAlerts leaves that scenario out. The report can still be signed.
	WithoutAlerts bool

	// SendSignal sends the signal "KILL" or "STOP" to the worker in a pod. The default runs the
	// worker's own program with kubectl exec. That needs foundation.share_process_namespace, and one
	// image for the worker and the operator's commands. Azure offers no way to send signals.
	SendSignal func(t *testing.T, pod, signal string)
	// WithoutSignals leaves out the scenarios that kill and freeze a worker. The report can still be signed.
	WithoutSignals bool

	// Scenarios are the team's own. They run in order, before the last check of the release.
	Scenarios []Scenario

	// EditDatabaseURL may change each database URL before the test connects, for example to use a
	// tunnel. By default, the test connects to the same address as the workers.
	EditDatabaseURL func(*url.URL)
	// Report is the file to write. The default is .release/report.json in the root of the test's Go module.
	Report string
}

// Scenario is a team's own test of staging.
type Scenario struct {
	// Name is that of the subtest, and of its entry in the report.
	Name string
	// Run must not call t.Parallel. A scenario that is skipped has not passed.
	Run func(t *testing.T, staging Deployment)
}

// Deployment tells a [Scenario] where the service runs.
type Deployment struct {
	// Namespace is that of the workers. It is empty on Azure.
	Namespace string
	// DatabaseURL logs in as the owner of the service's database. It contains the password.
	DatabaseURL string
}

func (c Config) check() error {
	switch {
	case c.Workflow == "":
		return errors.New("set Workflow to the name of a workflow that the test may submit")
	case !json.Valid([]byte(suite.InputFor(c.Input, "id"))):
		return errors.New("write Input as JSON; a string needs its quotes, as in `\"order-{id}\"`")
	case c.WithoutAlerts == (c.Alerts != nil):
		return errors.New("set either Alerts, for example to verify.Prometheus(URL), or WithoutAlerts")
	case c.WithoutSignals && c.SendSignal != nil:
		return errors.New("set SendSignal or WithoutSignals, but not both")
	}
	taken := map[string]bool{}
	for _, step := range suite.Scenarios(true, true) {
		taken[step.Name] = true
	}
	for _, one := range c.Scenarios {
		if one.Name == "" || one.Run == nil {
			return errors.New("each of Scenarios needs a Name and a Run")
		}
		if taken[one.Name] {
			return fmt.Errorf("there is already a scenario named %s", one.Name)
		}
		taken[one.Name] = true
	}
	return nil
}
