//go:build staging

// This test kills and freezes staging's workers, so it runs only with its build tag:
//
//	go -C deploy/staging test -v -tags staging -timeout 1h
package staging_test

import (
	"testing"

	"github.com/gruntwork-io/terratest/modules/terraform"

	"github.com/kesita/platform/infra/verify"
)

func TestStaging(t *testing.T) {
	verify.Staging(t, &terraform.Options{TerraformDir: "."}, verify.Config{
		Context:  "example",
		Workflow: "checkout",
		Queue:    "orders",
		Input:    `{"id": "{id}"}`,
		Alerts:   verify.Prometheus("https://prometheus.example.com"),
		Report:   "../../.release/report.json",
	})
}
