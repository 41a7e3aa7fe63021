//go:build integration

package terraform_test

import (
	"encoding/json"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination/timing"
	"github.com/kesita/platform/internal/prestop"
)

const kubernetesConsole = "modules/kubernetes_console"

// Each step of a release waits for the one before, and does not happen if that one fails.
func TestKubernetes_AReleaseMigratesChecksAndKeepsOldWorkersBeforeItsRollout(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	b.initialise(t, kubernetesWorker)
	graph, err := b.terraform(t.Context(), kubernetesWorker, "graph")
	require.NoError(t, err, graph)
	order := []string{
		"kubernetes_job_v1.migration", "data.kubernetes_resources.migration", "terraform_data.migration_verdict",
		"kubernetes_job_v1.replay_check", "data.kubernetes_resources.replay_check", "terraform_data.replay_verdict",
		"kubernetes_deployment_v1.earlier", "kubernetes_deployment_v1.this", "kubernetes_config_map_v1.rollout",
	}
	for i, step := range order[1:] {
		assert.Contains(t, graph, fmt.Sprintf("%q -> %q", step, order[i]))
	}
}

// The module has two copies of a worker's pod, because their Deployments must be applied one after the other.
func TestKubernetes_AKeptWorkerHasThePodOfACurrentOne(t *testing.T) {
	t.Parallel()
	body := func(file string) string {
		_, spec, _ := strings.Cut(read(t, kubernetesWorker+file), "min_ready_seconds")
		spec, _, found := strings.Cut(spec, "\n  lifecycle {")
		require.True(t, found, file)
		spec = regexp.MustCompile(`\s+# .*`).ReplaceAllString(spec, "")
		return strings.Join(strings.Fields(strings.ReplaceAll(spec, "each.value.", "local.")), " ")
	}
	require.Equal(t, body("/main.tf"), body("/earlier.tf"))
}

func TestKubernetes_TheConsoleStopsAndIsReplacedAsAWorkerIs(t *testing.T) {
	t.Parallel()
	type pod struct {
		Toleration json.RawMessage
		Container  [1]struct{ Lifecycle json.RawMessage }
	}
	type deployment struct {
		Spec [1]struct{ Template [1]struct{ Spec [1]pod } }
	}
	b := newBench(t)
	podOf := func(folder string) pod {
		return after[deployment](t, b.plan(t, folder, "-var-file=."+valuesFile), "kubernetes_deployment_v1")[0].Spec[0].Template[0].Spec[0]
	}
	worker, console := podOf(kubernetesWorker), podOf(kubernetesConsole)
	assert.JSONEq(t, string(worker.Toleration), string(console.Toleration))
	assert.Contains(t, string(console.Toleration), fmt.Sprintf(`"toleration_seconds":"%.0f"`, timing.Production().Lease.Seconds()))
	assert.JSONEq(t, string(worker.Container[0].Lifecycle), string(console.Container[0].Lifecycle))
	assert.Contains(t, string(worker.Container[0].Lifecycle), prestop.Path)
}

// checkedRelease is a Terraform test that applies the module while the check's Job has left these pods.
const checkedRelease = `mock_provider "kubernetes" {}
run "release" {
  variables {
    replay_check = true
    migration    = null
  }
  override_data {
    target = data.kubernetes_resources.replay_check
    values = { objects = [%s] }
  }
}`

func TestKubernetes_AnApplyFailsWithWhatTheReplayCheckSaid(t *testing.T) {
	t.Parallel()
	const pod = `{ status = { phase = %q, containerStatuses = [{ name = "check", state = { terminated = { message = %q } } }] } }`
	b := newBench(t)
	b.initialise(t, kubernetesWorker)
	b.write(t, kubernetesWorker+"/refused/terraform.tfvars", read(t, kubernetesWorker+valuesFile))
	for name, c := range map[string]struct{ pods, want string }{
		"a refusal":         {fmt.Sprintf(pod, "Succeeded", "refused\norder-1 differs at step 2\norder-2 passed no step"), "\n  order-1 differs at step 2\n  order-2 passed no step\n"},
		"a pod that failed": {fmt.Sprintf(pod, "Failed", "passed"), "It left no verdict"},
		"no pod":            {"", "It left no verdict"},
	} {
		b.write(t, kubernetesWorker+"/refused/release.tftest.hcl", fmt.Sprintf(checkedRelease, c.pods))
		out, err := b.terraform(t.Context(), kubernetesWorker, "test", "-no-color", "-test-directory=refused")
		require.Error(t, err, "%s: %s", name, out)
		assert.Contains(t, out, "The replay check refused this release of shop-orders", name)
		assert.Contains(t, out, c.want, name)
	}
}

func TestKubernetes_AnApplyFailsWithWhatTheMigrationSaid(t *testing.T) {
	t.Parallel()
	const (
		last    = `{ metadata = { annotations = { "batch.kubernetes.io/job-index-failure-count" = "2" } }, status = { phase = "Succeeded" } }`
		failed  = `{ status = { phase = "Failed", containerStatuses = [{ name = "migrate", state = { terminated = { message = "no such column" } } }] } }, `
		late    = `{ status = { phase = "Failed", message = "past its deadline" } }, `
		release = `mock_provider "kubernetes" {}
			run "release" {
				variables { replay_check = true }
				override_data {
					target = data.kubernetes_resources.migration
					values = { objects = [%s] }
				}
			}`
	)
	b := newBench(t)
	b.initialise(t, kubernetesWorker)
	b.write(t, kubernetesWorker+"/failed/terraform.tfvars", read(t, kubernetesWorker+valuesFile))
	for pods, want := range map[string]string{failed + late + last: `no such column\s+past its deadline`, last: "were deleted", "": "were deleted"} {
		b.write(t, kubernetesWorker+"/failed/release.tftest.hcl", fmt.Sprintf(release, pods))
		out, err := b.terraform(t.Context(), kubernetesWorker, "test", "-no-color", "-test-directory=failed")
		require.Error(t, err, out)
		assert.Contains(t, out, "The migration of shop-orders failed")
		assert.Regexp(t, want, out)
	}
}
