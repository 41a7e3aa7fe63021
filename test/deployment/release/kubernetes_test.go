//go:build infrastructure

package release_test

import (
	"encoding/json"
	"path/filepath"
	"regexp"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/cmd/kesita/release"
)

const (
	kubernetesStaging    = "environments/kubernetes/staging"
	kubernetesProduction = "environments/kubernetes/production"
)

// prepareKubernetes makes a repository that deploys to Kubernetes. The real provider plans a first
// deployment without a cluster; test/deployment/kubernetes applies the same modules to one.
func prepareKubernetes(t *testing.T) *pipeline {
	p := newPipeline(t, release.PlatformKubernetes, "kubernetes")
	p.Values["vars.PRODUCTION_REGISTRY"] += "/acme/live"
	p.Env = append(p.Env, "KUBE_CONFIG_PATH=", "KUBE_CONFIG_PATHS=", "KUBERNETES_SERVICE_HOST=")
	p.Copy(t, "modules infra/kubernetes environments/kubernetes")
	write(t, `{"foundation": {"namespace": {"name": "kesita", "uid": "of-staging"}}}`, p.Root, kubernetesStaging, "foundation.auto.tfvars.json")
	for name, text := range map[string]string{
		"backend_override.tf": "terraform {\n  backend \"local\" {}\n}\n",
		"backend.hcl":         `path = "` + p.Kept + `/state"`,
		"site.auto.tfvars":    `runbook_base_url = "https://example.com/runbooks"`,
		"foundation.auto.tfvars.json": `{"foundation": {"name": "kesita", "namespace": {"name": "kesita"},
			"registry": {"login_server": "` + p.Values["vars.PRODUCTION_REGISTRY"] + `"}, "database": {"host": "db", "connections": 600},
			"services": {"product": {"secrets": {"PROVIDER_URL": {"name": "provider", "key": "url"}}}, "corpus": {}}}}`,
	} {
		write(t, text, p.Root, kubernetesProduction, name)
	}
	p.Begin(t)
	return p
}

func TestKubernetes_AReleaseGoesFromAMergeToACheckedPlan(t *testing.T) {
	t.Parallel()
	p := prepareKubernetes(t)
	built := p.proposeOnKubernetes(t)

	reviewed, said := p.Run(t, "review/check", "release")
	require.Regexp(t, `against +Kubernetes\nnamespace +kesita \(of-staging\)`, said)
	require.Contains(t, read(t, p.Kept, "gh"), "/product@"+built["product"], "the pull request shows the plan")
	t.Run("TheCheckRefuses", func(t *testing.T) { p.kubernetesRefusals(t, reviewed) })

	p.Do(t, "git merge release")
	p.Run(t, "production/plan", "main")
	require.FileExists(t, filepath.Join(p.Kept, "plan/plan"), "the plan is kept for the job that applies it")
	t.Run("WithAnEarlierVersion", func(t *testing.T) { p.keepEarlierVersion(t, built["product"]) })
}

// proposeOnKubernetes builds main, and opens its pull request with a report of staging.
func (p *pipeline) proposeOnKubernetes(t *testing.T) release.Digests {
	built := p.build(t)
	report, err := json.Marshal(release.Evidence{
		Platform: release.PlatformKubernetes, Namespace: release.Namespace{Name: "kesita", UID: "of-staging"},
		Digests: built, Passed: map[string]bool{"TheFenceHolds": true},
	})
	require.NoError(t, err)
	write(t, string(report), p.Kept, "report/report.json")
	p.Run(t, "staging/propose", "main")
	return built
}

// keepEarlierVersion proposes a second release, in which the first one's product is kept, and corpus is an adopted application.
func (p *pipeline) keepEarlierVersion(t *testing.T, digest string) {
	p.Do(t, spoiling+`edit `+kubernetesProduction+`/foundation.auto.tfvars.json '.foundation.services.product.earlier_versions.v1.digest = "`+digest+`"'
		sed -i 's/^    corpus = {/&\n adopted = { port = 3000 }/' `+kubernetesProduction+`/main.tf
		git commit --all --message 'keep v1'`)
	require.NotEqual(t, digest, p.proposeOnKubernetes(t)["product"])
	folder, _ := p.Run(t, "review/check", "release")
	plan := read(t, folder, "plan.json")
	require.Contains(t, plan, "/product@"+digest)
	require.Contains(t, plan, `"adopt"`)
	const (
		kept           = `kept() { plan 'deployment_v1.earlier' ".change |= ($1)"; }; `
		withoutHistory = `git show origin/main:"$WORKERS/evidence.json" >first.json; export GIT_DIR=none; `
	)
	for _, c := range []struct{ name, rule, change string }{
		{"ADigestWithoutEvidence", "plan-digests", `kept '.after.spec[0].template[0].spec[0].container[0].image |= .[:-64] + "a" * 64'`},
		{"NoHistory", "plan-digests", withoutHistory},
		{"ButNotWithTheFile", "", withoutHistory + `set -- --earlier-evidence first.json`},
		{"ButNotAfterStagingWasCreatedAnew", "", `edit ` + kubernetesStaging + `/foundation.auto.tfvars.json '.foundation.namespace.uid = "new"'; report '.namespace.uid = "new"'`},
		{"OneReplica", "plan-replicas", `kept '.after.spec[0].replicas = "1"'`},
		{"OnlyTheEarlierVersion", "plan-replicas", `edit plan.json 'del(.resource_changes[] | select(.address | test("product.*deployment_v1.this")))'`},
		{"ButNotItsRemoval", "", `remove deployment_v1.earlier`},
		{"ButNotAReplacementThatStartsFirst", "", `kept '.actions = ["create", "delete"]'`},
	} {
		t.Run(c.name, func(t *testing.T) {
			write(t, plan, folder, "plan.json")
			p.requireRefusal(t, folder, kubernetesProduction, spoilingKubernetes+kept+c.change, c.rule)
		})
	}
}

// spoilingKubernetes are further functions for the cases below.
const spoilingKubernetes = `
worker() { plan 'product.*deployment' ".change.after.spec[0] |= ($1)"; }
pod() { worker ".template[0].spec[0] |= ($1)"; }
budget() { plan 'product.*disruption' ".change.after |= ($1)"; }
remove() { plan "$1" '.change = {actions: ["delete"], before: .change.after, after: null}'; }
add() { edit plan.json ".resource_changes += [{mode: \"managed\", address: \"other\"} + $1]"; }
rule() {
  # Terraform prints a notice beside the value when it is slow to lock the state.
  manifest="$(terraform console <<<'jsonencode(yamldecode(file("modules/kubernetes_alerts/prometheusrule.yaml")))' |
    grep -v 'state lock\.' | jq "fromjson | $1")"
  add "{type: \"kubernetes_manifest\", change: {after: {manifest: $manifest}}}"
}
manifest() { add "{type: \"kubernetes_manifest\", change: {after: {manifest: {kind: \"$1\", metadata: {namespace: \"kesita\"}, spec: $2}}}}"; }
scaled() { worker 'del(.replicas)'; manifest ScaledObject "{scaleTargetRef: {name: \"kesita-product\"}, minReplicaCount: $1}"; }
proxy() { add "{type: \"kubernetes_deployment_v1\", change: {after: {spec: [{template: [{spec: [{container: [{image: ($1)}]}]}]}]}}}"; }
`

func (p *pipeline) kubernetesRefusals(t *testing.T, folder string) {
	plan := read(t, folder, "plan.json")
	const onAzure = `report 'del(.platform, .namespace) | .resource_manager = "https://management.azure.com" | .database = "` + stagingDatabase + `"'
		mkdir -p azure; echo '{"foundation": {"database": {"resource_id": "` + stagingDatabase + `"}}}' >azure/foundation.auto.tfvars.json; set -- --staging azure`
	for _, c := range []struct{ name, rule, change string }{
		{"EvidenceOfAStranger", "evidence-signed", `stranger; report .`},
		{"EvidenceOfAzuresStaging", "evidence-staging", onAzure},
		{"EvidenceOfAnotherCluster", "evidence-staging", `report '.namespace.uid = "of-a-laptop"'`},
		{"AStagingWithoutAUID", "evidence-staging", `report '.namespace.uid = ""'; edit ` + kubernetesStaging + `/foundation.auto.tfvars.json 'del(.foundation.namespace.uid)'`},
		{"ImagesThatAreNotInTheRegistry", "image-signed", `REGISTRY+=/other`},
		{"APlanWithATarget", "plan-complete", `edit plan.json '.complete = false'`},
		{"ADeletedServer", "plan-database", `add '{type: "aws_db_instance", change: {actions: ["delete"]}}'`},
		{"ButNotAServerOnAzure", "", `add '{type: "azurerm_postgresql_flexible_server", change: {actions: ["update"]}}'`},
		{"ADeletedNamespace", "plan-replicas", `add '{type: "kubernetes_namespace_v1", change: {actions: ["delete", "create"]}}'`},
		{"OneReplica", "plan-replicas", `worker '.replicas = "1"'`},
		{"AnUnknownNumberOfReplicas", "plan-replicas", `worker 'del(.replicas)'`},
		{"ButNotWithAnAutoscaler", "", `scaled 2`},
		{"AnAutoscalerThatLeavesOne", "plan-replicas", `scaled 1`},
		{"ButNotABudgetAsAManifest", "", `remove 'corpus.*disruption'; manifest PodDisruptionBudget '{maxUnavailable: 1, selector: {matchLabels: {"app.kubernetes.io/instance": "kesita-corpus"}}}'`},
		{"ARolloutThatRecreates", "plan-replicas", `worker '.strategy = [{type: "Recreate"}]'`},
		{"ARolloutThatStopsOneOfTwo", "plan-replicas", `worker '.strategy[0].rolling_update[0].max_unavailable = "1"'`},
		{"ButNotOneOfThree", "", `worker '.replicas = "3" | .strategy[0].rolling_update[0].max_unavailable = "1"'`},
		{"AReplacedWorker", "plan-replicas", `plan 'corpus.*deployment' '.change.actions = ["delete", "create"]'`},
		{"ADeletedWorker", "plan-replicas", `remove 'corpus.*deployment'`},
		{"ADeletedBudget", "plan-replicas", `remove 'corpus.*disruption'`},
		{"ABudgetThatAllowsAll", "plan-replicas", `budget '.spec[0].max_unavailable = "100%"'`},
		{"ABudgetInAnotherNamespace", "plan-replicas", `budget '.metadata[0].namespace = "other"'`},
		{"NoLivenessProbe", "plan-probes", `pod '.container[0].liveness_probe = []'`},
		{"OneProbeForTwo", "plan-probes", `pod '.container[0] |= (.liveness_probe = .readiness_probe)'`},
		{"AWorkerOfAnotherRelease", "plan-digests", `pod '.container[0].image |= .[:-64] + "a" * 64'`},
		{"AMigrationOfAnotherRelease", "plan-digests", `plan job_v1 '.change.after.spec[0].template[0].spec[0].container[0].image |= .[:-64] + "a" * 64'`},
		{"AnInitContainerByTag", "plan-digests", `pod '.init_container = [{image: "example.com/agent:latest"}]'`},
		{"AnotherDeploymentByTag", "plan-digests", `proxy '"example.com/proxy:latest"'`},
		{"ButNotAnotherDeploymentByDigest", "", `proxy '"example.com/proxy@sha256:" + "a" * 64'`},
		{"DeletedRules", "plan-alerts", `remove config_map`},
		{"AMissingRule", "plan-alerts", `plan config_map '.change.after.data[] |= gsub("workflow_recovery_exhausted"; "other")'`},
		{"ButNotTheSameRulesAsAPrometheusRule", "", `remove config_map; rule .`},
		{"APrometheusRuleThatLacksOne", "plan-alerts", `remove config_map; rule 'del(.spec.groups[0].rules[0])'`},
		{"NoConsoleForTheRulesToRead", "plan-alerts", `remove 'console.*deployment'`},
	} {
		t.Run(c.name, func(t *testing.T) {
			write(t, plan, folder, "plan.json")
			p.requireRefusal(t, folder, kubernetesProduction, spoilingKubernetes+c.change, c.rule)
		})
	}
}

// requireRefusal changes a reviewed pull request, and requires that exactly one rule refuses it, or
// none if rule is empty.
func (p *pipeline) requireRefusal(t *testing.T, folder, workers, change, rule string) {
	t.Helper()
	said, err := p.Shell(t, folder, spoiling+"git reset --hard\n"+change+"\n"+`kesita release check --plan plan.json --registry "$REGISTRY" "$@"`,
		"WORKERS="+workers, "REGISTRY="+p.Values["vars.PRODUCTION_REGISTRY"],
		"KESITA_TRUSTED_KEYS="+p.Values["vars.KESITA_TRUSTED_KEYS"], "KESITA_SIGNING_KEY="+p.Secrets["signing"]["KESITA_SIGNING_KEY"])
	if rule == "" {
		require.NoError(t, err, said)
		return
	}
	require.EqualError(t, err, "exit status 1", said)
	require.Equal(t, []string{"refused  " + rule}, slices.Compact(regexp.MustCompile(`(?m)^refused +\S+`).FindAllString(said, -1)), said)
}
