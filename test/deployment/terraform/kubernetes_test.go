//go:build integration

package terraform_test

import (
	"fmt"
	"os"
	"os/exec"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// The tests of this file plan with the real provider, which needs no cluster for a first plan.
// test/deployment/kubernetes applies the modules to one.

type podProbe [1]struct {
	Interval  int                      `json:"period_seconds"`
	Threshold int                      `json:"failure_threshold"`
	Timeout   int                      `json:"timeout_seconds"`
	HTTP      [1]struct{ Path string } `json:"http_get"`
}

// workload is a Deployment or a Job.
type workload struct {
	Spec [1]struct {
		Replicas string
		Template [1]struct {
			Metadata [1]struct{ Labels map[string]string }
			Spec     [1]struct {
				Grace     int `json:"termination_grace_period_seconds"`
				Container [1]struct {
					Image     string
					Command   []string
					Args      []string
					Startup   podProbe `json:"startup_probe"`
					Liveness  podProbe `json:"liveness_probe"`
					Readiness podProbe `json:"readiness_probe"`
				}
			}
		}
	}
}

// podCommands returns the image's name and the command line of each Deployment and Job, by its instance, and a Job's component.
func podCommands(t *testing.T, plan planned) map[string]string {
	t.Helper()
	found := map[string]string{}
	for _, one := range append(after[workload](t, plan, "kubernetes_deployment_v1"), after[workload](t, plan, "kubernetes_job_v1")...) {
		container := one.Spec[0].Template[0].Spec[0].Container[0]
		image, _, _ := strings.Cut(path.Base(container.Image), "@")
		labels := one.Spec[0].Template[0].Metadata[0].Labels
		name := labels["app.kubernetes.io/instance"]
		if component := labels["app.kubernetes.io/component"]; component != "worker" && component != "console" {
			name += "-" + component
		}
		found[name] = strings.Join(slices.Concat([]string{image}, container.Command, container.Args), " ")
	}
	return found
}

func releaseOf(images ...string) string {
	const digest = ` = { digest = "sha256:aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa" }`
	return "-var=release={ images = { " + strings.Join(images, digest+", ") + digest + " } }"
}

// shell runs commands in a folder of the copy.
func (b bench) shell(t *testing.T, folder, commands string, variables ...string) {
	t.Helper()
	command := exec.CommandContext(t.Context(), "sh", "-euc", "mkdir -p "+folder+"; cd "+folder+"\n"+commands)
	command.Dir, command.Env = b.folder, append([]string{"HOME=" + b.folder, "PATH=" + os.Getenv("PATH")}, variables...)
	said, err := command.CombinedOutput()
	require.NoError(t, err, "%s", said)
}

// publish makes the copy a repository whose tag v1 has these folders, and returns its URL.
func (b bench) publish(t *testing.T, folders string) string {
	t.Helper()
	b.shell(t, ".", "git init -q; git add "+folders+"; git -c user.name=test -c user.email=test@example.com commit -qm v1; git tag v1")
	return "file://" + b.folder
}

// The examples are what kesita init writes.
func TestKubernetes_TheExamplesPlanFromNothing(t *testing.T) {
	t.Parallel()
	const logins = "--api-login invoices_staging_api --reader-login invoices_staging_reader --worker-login invoices_staging_worker"
	for name, c := range map[string]struct{ secret, migration, check string }{
		"invoices": {"MAIL_URL", "invoices migrate " + logins, "invoices replay gate"},
		"shop":     {"PARTNER_URL", "shop adopt --application shop --yes --create-database", "shop"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b, folder := newBench(t), "examples/"+name+"/deploy/staging"
			b.write(t, folder+"/context_override.tf", `provider "kubernetes" { config_context = null }`) // there is no kubeconfig
			plan := b.plan(t, folder, releaseOf(name),
				fmt.Sprintf(`-var=secrets={"administrator": "a${b", "%s/%s": "c%%{d"}`, name, c.secret))
			workers := name + "-" + name
			assert.Equal(t, map[string]string{
				workers: name, workers + "-migration": c.migration, workers + "-replay-check": c.check, name + "-console": name + " console --address :8080",
			}, podCommands(t, plan))
		})
	}
}

func TestKubernetes_TheRootsRunTheirServicesAndHoldNoSecret(t *testing.T) {
	t.Parallel()
	const bundled = `product = { secrets = { PROVIDER_URL = { name = "provider", key = "url" } } }, corpus = {}`
	ours := map[string]string{
		"shop-product": "product", "shop-product-migration": "kesita migrate --service product --worker-login product_worker",
		"shop-corpus": "corpus", "shop-corpus-migration": "kesita migrate --service corpus --worker-login corpus_worker",
		"shop-product-replay-check": "product replay gate", "shop-corpus-replay-check": "corpus replay gate",
		"shop-console": "kesita console --address :8080",
	}
	for _, folder := range []string{"environments/kubernetes/staging", "environments/kubernetes/production"} {
		t.Run(folder, func(t *testing.T) {
			t.Parallel()
			plan := newBench(t).plan(t, folder, releaseOf("product", "corpus", "kesita"), "-var=runbook_base_url=https://example.com",
				`-var=foundation={ name = "shop", namespace = { name = "shop" }, registry = { login_server = "localhost" },
					database = { host = "db", connections = 366 }, services = { `+bundled+` } }`)
			assert.Equal(t, ours, podCommands(t, plan))
			assert.NotContains(t, plan.text, "kubernetes_secret", "neither a resource nor a data source")
			assert.NotContains(t, plan.text, `"name":"ADMIN_DATABASE_PASSWORD"`, "without an administrator, no pod needs that Secret")
		})
	}
}

// A single pod that still verified the name could not reach an ordinary Cloud SQL instance.
func TestKubernetes_WithoutVerifyHostEveryURLChecksOnlyTheAuthority(t *testing.T) {
	t.Parallel()
	plan := newBench(t).plan(t, "infra/kubernetes", releaseOf("invoices"), "-var=services={ invoices = {} }", "-var=runbook_base_url=https://example.com",
		`-var=foundation={ name = "shop", namespace = { name = "shop" }, registry = { login_server = "localhost" }, services = { invoices = {} },
			database = { host = "db", connections = 366, administrator = "postgres", certificate_authority = { secret = "ca", verify_host = false } } }`)
	for _, login := range []string{"postgres", "invoices_owner", "invoices_worker", "invoices_reader"} {
		assert.Regexp(t, `postgres://`+login+`@db:5432/\w+\?sslmode=verify-ca"`, plan.text)
	}
	assert.NotRegexp(t, `postgres://[^"]*verify-full`, plan.text)
}

// annotatedService is a state with a Service as the provider reads it on GKE. The verbs are its index_key and its name.
const annotatedService = `{"version": 4, "serial": 1, "lineage": "gke", "resources": [{
	"mode": "managed", "type": "kubernetes_service_v1", "name": "this", "provider": "provider[\"registry.terraform.io/hashicorp/kubernetes\"]",
	"instances": [{%s "schema_version": 1, "attributes": {"id": "shop/%[2]s", "metadata": [{"name": %[2]q, "namespace": "shop",
		"annotations": {"cloud.google.com/neg": "ingress", "cloud.google.com/neg-status": "groups", "other": "drift"}}],
		"spec": [{"type": "ClusterIP", "cluster_ip": "10.0.0.1", "cluster_ips": ["10.0.0.1"], "health_check_node_port": 0}]}}]}]}`

func TestKubernetes_APlanLeavesGKEsAnnotationsOnTheServices(t *testing.T) {
	t.Parallel()
	type service struct {
		Metadata [1]struct{ Annotations map[string]string }
	}
	b := newBench(t)
	for folder, c := range map[string]struct{ index, name, option string }{
		kubernetesWorker:  {`"index_key": 0,`, "shop-orders", "-var=expose={}"},
		kubernetesConsole: {"", "shop-console", "-var=labels={}"},
	} {
		b.write(t, folder+"/terraform.tfstate", fmt.Sprintf(annotatedService, c.index, c.name))
		plan := b.plan(t, folder, "-var-file=."+valuesFile, c.option, "-refresh=false", "-target=kubernetes_service_v1.this")
		assert.Equal(t, map[string]string{"cloud.google.com/neg": "ingress", "cloud.google.com/neg-status": "groups"},
			after[service](t, plan, "kubernetes_service_v1")[0].Metadata[0].Annotations, folder)
	}
}

func TestKubernetes_AnAnnotationOfTheServiceMayComeFromAnotherResource(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	b.write(t, "caller/main.tf", `resource "terraform_data" "other" {}
		module "workers" {
			source = "../`+kubernetesWorker+`"
			expose = { annotations = { "cloud.google.com/backend-config" = terraform_data.other.id } }
			`+read(t, kubernetesWorker+valuesFile)+"}\n")
	plan := b.plan(t, "caller")
	assert.Len(t, after[struct{}](t, plan, "kubernetes_service_v1"), 1)
	assert.Empty(t, after[struct{}](t, plan, "kubernetes_annotations"))
}
