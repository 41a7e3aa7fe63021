//go:build integration

package terraform_test

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

const application = "infra/application"

// planApplication plans the module with the values of its tests and these, in which DIGEST stands for the image's digest.
func planApplication(t *testing.T, values string) planned {
	t.Helper()
	b := newBench(t)
	b.write(t, application+"/more.tfvars", strings.ReplaceAll(values, "DIGEST", "sha256:"+strings.Repeat("a", 64)))
	return b.plan(t, application, "-var-file=."+valuesFile, "-var-file=more.tfvars")
}

// podSpecs returns each planned pod as JSON, by its component. The last worker counts, which is the current one.
func podSpecs(t *testing.T, plan planned) map[string]string {
	t.Helper()
	type object struct {
		Spec [1]struct {
			Template [1]struct {
				Metadata [1]struct{ Labels map[string]string }
				Spec     json.RawMessage
			}
		}
	}
	pods := map[string]string{}
	for _, one := range append(after[object](t, plan, "kubernetes_deployment_v1"), after[object](t, plan, "kubernetes_job_v1")...) {
		pod := one.Spec[0].Template[0]
		pods[pod.Metadata[0].Labels["app.kubernetes.io/component"]] = string(pod.Spec)
	}
	require.Len(t, pods, 4)
	return pods
}

func TestApplication_EveryPodStartsAsTheInputsOrTheReleaseSay(t *testing.T) {
	t.Parallel()
	const staged = `image = "localhost/web"
		database_connections = 500
		release = { images = { web = { digest = "DIGEST", command = ["/app"], args = ["serve"], user = 1000 } } }
		earlier_versions = { v1 = { digest = "DIGEST" }, v2 = { digest = "DIGEST", command = [], args = ["old"], user = 7 } }
		`
	for name, c := range map[string]struct{ inputs, program, args, user string }{
		"release": {"", "web /app", " serve", "1000"},
		"inputs":  {"command = [\"/init\", \"/app\"]\nargs = [\"$(A)\"]\nrun_as_user = 5", "web /init /app", " $$(A)", "5"},
	} {
		t.Run(name, func(t *testing.T) {
			plan := planApplication(t, staged+c.inputs)
			assert.Equal(t, map[string]string{
				"shop-shop": c.program + c.args, "shop-shop-replay-check": c.program + c.args,
				"shop-shop-3bfc26": c.program + c.args, "shop-shop-fb04dc": "web old",
				"shop-shop-migration": c.program + " adopt --application shop --yes --create-database",
				"shop-console":        c.program + " console --address :8080",
			}, podCommands(t, plan))
			for component, pod := range podSpecs(t, plan) {
				assert.Contains(t, pod, `"run_as_user":"`+c.user+`"`, component)
			}
			assert.Contains(t, plan.text, `"run_as_user":"7"`)
		})
	}
}

func TestApplication_ItsSettingsReachThePods(t *testing.T) {
	t.Parallel()
	plan := planApplication(t, `
		architecture = "arm64"
		image_pull_secrets = ["pull"]
		service_account_name = "team"
		database_ca_reference = { secret = "authority" }
		database_verify_host = false
		database_name = "legacy"
		existing_logins = { owner = "app" }
		resources = { limits = { cpu = "3" } }
		migration_resources = { limits = { cpu = "3" } }
		console_resources = { limits = { cpu = "3" } }
		tolerations = [{ key = "spot", effect = "NoExecute", seconds = 9 }]
		environment_from_secrets = ["all-secrets"]
		environment_from_config_maps = ["all-settings"]
		secret_references = { KEY = { name = "own", key = "key" } }
		volumes = { cache = { path = "/cache", read_only = true } }
		path_prefix = "/internal/"
		health_paths = { readiness = "/ready" }
		sidecars = { a = { image = "localhost/a@DIGEST" }, b = { image = "localhost/b@DIGEST", args = ["collect"] } }
		network_policy_from = [{ cidr = "10.0.0.0/8" }, { namespace = "monitoring", pod_labels = { app = "prometheus" } }]
		alert_tuning = { queue_backlog = { for_minutes = 77 } }
		failure_alert = { percent = 50 }
		skip_migration_for = ["DIGEST"]`)
	pods := podSpecs(t, plan)
	for component, pod := range pods {
		for _, want := range []string{
			`"kubernetes.io/arch":"arm64"`, `"value":"arm64"`, `"name":"pull"`, `"service_account_name":"team"`, `"cpu":"3"`, `"toleration_seconds":"9"`,
			"postgres://app@postgres.example.com:5432/legacy?sslmode=verify-ca", `"secret_name":"authority"`, `"mount_path":"/tmp"`, `"run_as_user":"65532"`,
		} {
			assert.Contains(t, pod, want, component)
		}
		for _, ofWorkers := range []string{"all-secrets", "all-settings", `"name":"own"`, "/cache", "KESITA_FAILURE_PERCENT"} {
			assert.Equal(t, component == "worker" || component == "replay-check", strings.Contains(pod, ofWorkers), "%s of %s", ofWorkers, component)
		}
	}
	for _, want := range []string{`"/internal/health/live"`, `"/internal/health/pause"`, `"/ready"`, `"collect"`} {
		assert.Contains(t, pods["worker"], want)
	}
	assert.NotContains(t, pods["migration"], "ADMIN_")
	assert.Equal(t, "shop adopt --application shop", podCommands(t, plan)["shop-shop-migration"])
	assert.Empty(t, after[struct{}](t, plan, "kubernetes_service_account_v1"))
	assert.NotEmpty(t, after[struct{}](t, plan, "kubernetes_network_policy_v1"))
	assert.Contains(t, plan.text, "77m")
}

func TestApplication_AllowsFiveMinutesForANewNode(t *testing.T) {
	t.Parallel()
	type deployment struct {
		Spec [1]struct {
			Deadline int `json:"progress_deadline_seconds"`
		}
	}
	deployments := after[deployment](t, planApplication(t, ""), "kubernetes_deployment_v1")
	require.Len(t, deployments, 2)
	for _, one := range deployments {
		assert.Equal(t, 300, one.Spec[0].Deadline)
	}
}
