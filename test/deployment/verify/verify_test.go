//go:build infrastructure

// Package verify_test is make verify: the Terratest suite of a deployed staging. It uses only what Azure offers, and so is the same against
// the stand-in. See test/deployment/README.md.
package verify_test

import (
	"flag"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/gruntwork-io/terratest/modules/terraform"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/cmd/kesita/image"
	"github.com/kesita/platform/infra/verify"
	"github.com/kesita/platform/infra/verify/parts"
	"github.com/kesita/platform/test/deployment/verify/request"
	"github.com/kesita/platform/test/deployment/verify/scenario"
)

const root = "../../.."

// Flags and not variables: ARM_* in somebody's shell must not turn make check against Azure.
var (
	onAzure = flag.Bool("azure", false, "test the staging of the subscription that ARM_* names, and not one on the stand-in")
	fresh   = flag.Bool("fresh", false, "apply the workers first, and destroy them at the end")
	report  = flag.String("report", "", "file for what kesita release sign signs")
)

var asked request.Request

func TestMain(m *testing.M) {
	asked.Declare(flag.CommandLine)
	os.Exit(m.Run())
}

func TestStaging(t *testing.T) {
	require.NoError(t, asked.Check())
	if asked.Root != "" {
		testOwn(t)
		return
	}
	var d *deployment
	if *onAzure {
		d = at(t, filepath.Join(root, "environments", "staging", "workers"), os.Environ())
	} else {
		d = inStandIn(t)
	}
	terraform.InitContext(t, t.Context(), d.options)
	if *fresh || !*onAzure {
		d.create(t)
	}
	azure, staging := d.open(t)
	steps := scenario.Steps()
	if staging.Alerts == nil {
		steps = scenario.WithoutAlert(t, steps)
	}
	source, err := image.ReadSource(t.Context(), root, "", "")
	require.NoError(t, err)
	seen := azure.Identity()
	seen.Revision, seen.Digests = source.Revision, azure.Running(t)
	seen.Repositories = parts.RepositoriesOf(azure.Images(t))
	seen.Passed = scenario.Run(t, staging, steps)
	require.Equal(t, seen.Digests, azure.Running(t))
	seen.Finished = time.Now().UTC()
	if !*onAzure {
		requireNoEvidence(t, d, seen)
	}
	if *report != "" {
		scenario.WriteReport(t, *report, seen)
	}
}

// testOwn tests the staging of a team's own service.
func testOwn(t *testing.T) {
	require.True(t, *onAzure, "ROOT needs ARM_SUBSCRIPTION_ID and ARM_TENANT_ID: see docs/verify.md")
	require.False(t, *fresh, "ROOT names a staging that is deployed, and takes no FRESH")
	verify.Staging(t, &terraform.Options{TerraformDir: asked.Root}, scenario.Config(asked, *report))
}
