// Package verify tests a deployed staging with Terratest, and writes the report that a release
// needs to reach production. It serves Terraform roots that call infra/application, infra/kubernetes or infra/workers:
//
//	func TestStaging(t *testing.T) {
//		verify.Staging(t, &terraform.Options{TerraformDir: "."}, verify.Config{
//			Context:  "staging",
//			Workflow: "book", Queue: "bookings", Input: `{"id": "{id}"}`,
//			Alerts:   verify.Prometheus("http://prometheus.example.com"),
//		})
//	}
//
// The scenarios end workers on purpose, so never run them against production. See docs/verify.md.
package verify

import (
	"context"
	"testing"

	"github.com/gruntwork-io/terratest/modules/terraform"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/cmd/kesita/release"
	"github.com/kesita/platform/infra/verify/internal/cluster"
	"github.com/kesita/platform/infra/verify/internal/containerapps"
	"github.com/kesita/platform/infra/verify/internal/report"
	"github.com/kesita/platform/infra/verify/internal/root"
	"github.com/kesita/platform/infra/verify/internal/suite"
)

// Staging runs the scenarios as subtests of t, against what has been applied from the Terraform
// root in options. It stops at the first that fails, and destroys nothing.
//
// It first deletes the report of an earlier run. The new report can be signed only if every
// scenario has run and t has passed. Go's test cache never keeps the result. Run the test with
// -timeout 1h, because it can take longer than Go's default of ten minutes.
func Staging(t *testing.T, options *terraform.Options, config Config) {
	t.Helper()
	file := report.Begin(t, config.Report)
	require.NoError(t, config.check(), "verify.Config")
	require.NotNil(t, options, "verify.Staging needs the options of staging's Terraform root")
	suite.WarnOfDeadline(t)
	built, err := release.Read(options.TerraformDir)
	require.NoError(t, err, "TerraformDir must be the folder from which you applied staging")

	options = root.WithDefaults(options)
	if config.Context != "" {
		options.EnvVars["KUBE_CTX"] = config.Context
	}
	service := config.open(t, root.Open(t, options))
	seen := service.Platform.Identity()
	seen.Revision = report.Revision(t, options.TerraformDir)
	images := service.Platform.Images(t)
	seen.Digests, seen.Repositories = suite.DigestsOf(t, images), suite.RepositoriesOf(images)
	seen.NotDeployed = report.NotDeployed(built, seen.Digests)
	service.Release = built

	deployment := Deployment{Namespace: seen.Namespace.Name, DatabaseURL: service.OwnerURL()}
	var added []suite.Step[*suite.Service]
	for _, one := range config.Scenarios {
		added = append(added, suite.Step[*suite.Service]{Name: one.Name, Run: func(_ *suite.Service, t *testing.T) { one.Run(t, deployment) }})
	}
	seen.Passed = suite.Run(t, service, suite.Scenarios(service.SendSignal != nil, service.Alerts != nil, added...))
	if !t.Failed() {
		require.Equal(t, seen.Digests, service.Platform.Running(t), "the images have changed during the test")
	}
	report.Finish(t, file, seen)
}

// open connects to the service. It tries everything that the scenarios need before a worker is disturbed.
func (c Config) open(t *testing.T, applied *root.Root) *suite.Service {
	service := &suite.Service{
		Name: applied.Choose(t, c.Service), Options: applied.Options, Workflow: c.Workflow, Queue: c.Queue, Input: c.Input,
	}
	if applied.OnAzure() {
		service.Platform = containerapps.Open(t, applied)
	} else {
		service.Platform, service.SendSignal = cluster.Open(t, applied), c.SendSignal
	}
	if c.Alerts != nil {
		service.Alerts = func(ctx context.Context, alert suite.Alert) (bool, error) { return c.Alerts(ctx, Alert(alert)) }
		service.Alerts.RequireAnswer(t, service.Platform.LostWorkerAlert("none"))
	}
	service.Open(t, c.EditDatabaseURL)
	if staging, is := service.Platform.(*cluster.Staging); is && !c.WithoutSignals && c.SendSignal == nil {
		service.SendSignal = staging.SignalSender(t, service.Name, service.ProcessOn)
	}
	return service
}
