//go:build integration

package terraform_test

import (
	"cmp"
	"encoding/json"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/caarlos0/env/v11"
	"github.com/gruntwork-io/terratest/modules/logger"
	"github.com/gruntwork-io/terratest/modules/terraform"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/deployment/azure"
	"github.com/kesita/platform/test/documents/operations"
	"github.com/kesita/platform/worker/services"
)

// The modules guarantee two replicas, three probes and the alerts. test/nemesis/mutants/modules breaks each on each platform.

// planStaging plans an environment with Terratest. Only the place of the state differs from what is applied.
func (b bench) planStaging(t *testing.T, folder string, arguments ...string) (plan planned) {
	t.Helper()
	b.write(t, folder+"/backend_override.tf", "terraform {\n  backend \"local\" {}\n}\n")
	variables := env.ToMap(b.environment())
	for name := range env.ToMap(os.Environ()) {
		if strings.HasPrefix(name, "KUBE") { // Terratest passes the shell's variables on, which may name somebody's cluster
			variables[name] = ""
		}
	}
	plan.text = terraform.InitAndPlanAndShowContext(t, t.Context(), &terraform.Options{
		TerraformBinary: "terraform",
		TerraformDir:    filepath.Join(b.folder, folder),
		PlanFilePath:    filepath.Join(b.folder, "plan"),
		EnvVars:         variables,
		ExtraArgs:       terraform.ExtraArgs{Plan: arguments},
		NoColor:         true,
		Logger:          logger.Discard,
	})
	require.NoError(t, json.Unmarshal([]byte(plan.text), &plan))
	return plan
}

func TestGuarantees_HoldInThePlanOfStagingOnKubernetes(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	plan := b.planStaging(t, "environments/kubernetes/staging", releaseOf("product", "corpus", "kesita"), "-var=runbook_base_url=https://example.com",
		`-var=foundation={ name = "shop", namespace = { name = "shop" }, registry = { login_server = "localhost" },
			database = { host = "db", connections = 366 },
			services = { product = { secrets = { PROVIDER_URL = { name = "provider", key = "url" } } }, corpus = {} } }`)
	b.assertKubernetesGuarantees(t, plan, services.Names()...)
}

func TestGuarantees_HoldInThePlanOfOneApplication(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	b.assertKubernetesGuarantees(t, b.planStaging(t, application, "-var-file=."+valuesFile), "shop")
	out, err := b.terraform(t.Context(), application, "plan", "-no-color", "-var-file=."+valuesFile, "-var=replicas=1")
	require.Error(t, err, "one replica is accepted")
	require.Contains(t, out, "is below 2")
}

func (b bench) assertKubernetesGuarantees(t *testing.T, plan planned, names ...string) {
	t.Helper()
	var workers []string
	for _, deployment := range after[workload](t, plan, "kubernetes_deployment_v1") {
		pod := deployment.Spec[0].Template[0]
		if pod.Metadata[0].Labels["app.kubernetes.io/component"] != "worker" {
			continue
		}
		name := strings.TrimPrefix(pod.Metadata[0].Labels["app.kubernetes.io/instance"], "shop-")
		workers = append(workers, name)
		assert.GreaterOrEqual(t, parse(t, deployment.Spec[0].Replicas), 2.0, "the replicas of %s", name)
		container := pod.Spec[0].Container[0]
		for kind, probe := range map[string]podProbe{"startup": container.Startup, "liveness": container.Liveness, "readiness": container.Readiness} {
			assert.Equal(t, healthPaths()[kind], probe[0].HTTP[0].Path, "the %s probe of %s", kind, name)
		}
	}
	assert.ElementsMatch(t, names, workers)

	var rules string
	for _, config := range after[struct{ Data map[string]string }](t, plan, "kubernetes_config_map_v1") {
		rules = cmp.Or(rules, config.Data["rules.yml"])
	}
	require.NotEmpty(t, rules, "the alerts are missing")
	b.write(t, "rules.yml", rules)
	assertAllAlerts(t, slices.Collect(maps.Keys(operations.PrometheusRules(t, filepath.Join(b.folder, "rules.yml")))))
}

func TestGuarantees_HoldInThePlanOfStagingOnAzure(t *testing.T) {
	t.Parallel()
	b := newBench(t).withPrebuiltAzurerm(t, append(azure.Start(t, azure.Options{}).Env(),
		"ARM_RESOURCE_PROVIDER_REGISTRATIONS=none", "ARM_PROVIDER_ENHANCED_VALIDATION=false")...) // the simulation serves neither
	plan := b.planStaging(t, "environments/staging/workers", b.ourValues(t, "infra/workers"))

	var workers []string
	for _, app := range after[containerApp](t, plan, "azurerm_container_app") {
		if app.Name != "kesita-console" {
			workers = append(workers, strings.TrimPrefix(app.Name, "kesita-"))
			requireSafe(t, "staging", app)
		}
	}
	assert.ElementsMatch(t, services.Names(), workers)

	requireWatched(t, plan)
	type rule struct {
		Action [1]struct {
			Properties struct{ Alert string } `json:"custom_properties"`
		}
	}
	var alerts []string
	for _, r := range after[rule](t, plan, "azurerm_monitor_scheduled_query_rules_alert_v2") {
		alerts = append(alerts, r.Action[0].Properties.Alert)
	}
	assertAllAlerts(t, alerts)
}

func assertAllAlerts(t *testing.T, alerts []string) {
	t.Helper()
	catalogue := slices.Collect(maps.Keys(operations.Alerts(t, source)))
	require.NotEmpty(t, catalogue)
	assert.Subset(t, alerts, catalogue, "an alert is missing")
}

func TestGuarantees_OneReplicaIsRefused(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	for platform, folder := range map[string]string{"Azure": workerService, "Kubernetes": kubernetesWorker} {
		t.Run(platform, func(t *testing.T) {
			place := folder + "_variables" // beside the shared files
			b.write(t, place+"/main.tf", variablesOf(t, folder))
			b.write(t, place+"/terraform.tfvars", read(t, folder+valuesFile))
			out, err := b.terraform(t.Context(), place, "plan", "-no-color", "-var=replicas={ min = 2 }")
			require.NoError(t, err, out)
			for _, replicas := range []string{"{ min = 1 }", "{ min = 0, max = 2 }", "{ max = 1 }"} {
				out, err := b.terraform(t.Context(), place, "plan", "-no-color", "-var=replicas="+replicas)
				require.Error(t, err, "replicas = %s is accepted", replicas)
				require.Contains(t, out, "is below 2")
			}
		})
	}
}
