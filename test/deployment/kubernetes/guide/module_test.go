//go:build infrastructure

package guide_test

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/deployment/kubernetes/cluster"
	"github.com/kesita/platform/test/deployment/release/actions"
)

const modulePage = "infra/application/README.md"

func TestGuideOfTheModule(t *testing.T) {
	require.NotNil(t, cluster.Find(os.Getenv("KUBECONFIG")), "run this test with make guide")
	environ, program := publishKesita(t), filepath.Join(t.TempDir(), "orders")
	(&team{}).run(t, `CGO_ENABLED=0 go build -trimpath -ldflags=-s -o "$BUILT" ./testdata/orders`, "BUILT="+program)
	t.Run("Readme", func(t *testing.T) {
		t.Parallel()
		r := newPlainRoot(t, "orders", environ, program)
		r.applyReadme(t)
		t.Run("WhatOthersAddLeavesThePlanEmpty", r.keepAdditions)
		t.Run("AFailedMigrationStopsEachApplyWithItsReason", r.failMigration)
		t.Run("AnotherKindOfImageDeploysWithoutTheAdministrator", r.releaseWithoutAdministrator)
		r.run(t, applyRoot+" -destroy")
	})
	t.Run("ChangeOver", func(t *testing.T) {
		t.Parallel()
		r := newPlainRoot(t, "store", environ, program)
		r.changeOver(t)
		r.run(t, applyRoot+" -destroy")
	})
}

// The image runs as root, like that of most Dockerfiles.
func (r plainRoot) applyReadme(t *testing.T) {
	image := r.push(t, v1.Config{Entrypoint: []string{ordersProgram}, Cmd: []string{"serve"}})
	call := regexp.MustCompile(`registry\.example\.com/[^"]+`).ReplaceAllString(hclUnder(t, "README.md", "Deploy with Terraform"), image)
	actions.Write(t, strings.Replace(call, "postgres.example.com", os.Getenv("DATABASE_HOST"), 1), r.folder, "main.tf")
	actions.Write(t, `output "access" { value = module.orders.access }`, r.folder, "outputs.tf")
	r.run(t, "terraform init; "+applyRoot, "TF_VAR_postgres_password="+os.Getenv("DATABASE_PASSWORD"))
	r.requireWorkersAndPrompt(t)
	require.NotContains(t, r.run(t, "terraform state pull"), os.Getenv("DATABASE_PASSWORD"))
}

func (r plainRoot) requireWorkersAndPrompt(t *testing.T) {
	require.Equal(t, "2", r.staging(t, `kubectl get "deployment/$NAME-$NAME" -o 'jsonpath={.status.readyReplicas}'`))
	require.Contains(t, r.run(t, `echo kesita versions | sh -c "$(terraform output -raw access)"`), "v1")
	r.run(t, emptyPlan)
}

func (r plainRoot) keepAdditions(t *testing.T) {
	r.staging(t, `kubectl annotate deployments,jobs,secrets,configmaps,poddisruptionbudgets --all policies.kyverno.io/patches=some
		kubectl annotate services --all cloud.google.com/neg-status=some
		kubectl patch serviceaccount orders-orders -p '{"imagePullSecrets": [{"name": "added"}], "secrets": [{"name": "added"}]}'
		kubectl patch deployment orders-console -p '{"spec": {"template": {"metadata": {"annotations": {"cattle.io/timestamp": "now"}}}}}'
		kubectl get deployments -o json | jq -e 'all(.items[].spec.template.spec;
			any(.tolerations[]; . == {key: "kubernetes.io/arch", operator: "Equal", value: "amd64", effect: "NoSchedule"}))'
		kubectl delete pods --field-selector status.phase=Succeeded`)
	r.run(t, emptyPlan)

	actions.Write(t, hclUnder(t, modulePage, "A complete root"), r.folder, "versions.tf")
	r.staging(t, `kubectl label namespace orders-staging istio-injection=enabled
		kubectl label deployments,jobs,secrets,configmaps,poddisruptionbudgets,services,serviceaccounts --all cost-centre=7
		kubectl annotate services,serviceaccounts --all example.com/owner=platform`)
	r.run(t, emptyPlan)
}

func (r plainRoot) failMigration(t *testing.T) {
	const reason, generation = "column total does not exist", `kubectl get deployment orders-orders -o 'jsonpath={.metadata.generation}'`
	before := r.staging(t, generation)
	broken := r.push(t, v1.Config{Entrypoint: []string{ordersProgram}, Cmd: []string{"serve"}, Env: []string{"BROKEN_MIGRATION=" + reason}})
	r.override(t, fmt.Sprintf("image = %q", broken))
	for range 2 {
		said, err := r.try(t, applyRoot)
		require.Error(t, err, said)
		require.Contains(t, said, "kubernetes_job_v1.migration[0]: Creating", "each apply tries again")
		_, message, _ := strings.Cut(said, "The migration of orders-orders failed")
		require.Contains(t, message, reason, said)
		require.Equal(t, before, r.staging(t, generation), "the workers have changed")
		t.Log(message)
	}
}

// The image has only a CMD, and a user with a name.
func (r plainRoot) releaseWithoutAdministrator(t *testing.T) {
	r.staging(t, `kubectl delete "$(kubectl get secrets -o name | grep administrator)"
		kubectl create serviceaccount team
		kubectl create secret generic settings --from-literal=GREETING=hello`)
	inputs := fmt.Sprintf(`image = %q
		command = [%q]
		args = ["serve"]
		service_account_name = "team"
		environment_from_secrets = ["settings"]`, r.push(t, v1.Config{Cmd: []string{ordersProgram, "serve"}, User: "app"}), ordersProgram)
	r.override(t, inputs)
	r.run(t, applyRoot)
	r.requireWorkersAndPrompt(t)
	require.Contains(t, r.staging(t, "kubectl logs --tail=-1 --ignore-errors -l app.kubernetes.io/component=worker"), "greeting: hello")
	require.Equal(t, "7", r.staging(t, `kubectl get deployment orders-orders -o 'jsonpath={.metadata.labels.cost-centre}'`))

	r.override(t, inputs, "revisions = { administrator = 2 }")
	said, err := r.try(t, applyRoot)
	require.Error(t, err, said)
	require.Contains(t, said, `"administrator" must be written`)

	r.override(t, inputs, "database_administrator = null")
	r.run(t, applyRoot)
	require.NotContains(t, r.staging(t, "kubectl get secrets"), "administrator")
}

// rootOfTwoModules writes the root that kesita init wrote at the commit d8c4b055, and that commit's modules.
const rootOfTwoModules = `git -C "$CHECKOUT" archive --prefix=old/ d8c4b055 modules infra examples/shop/deploy/staging | tar -x
	cp old/examples/shop/deploy/staging/{main,outputs,variables}.tf .
	sed -i -e "s/shop/$NAME/g; s|\.\./\.\./\.\./\.\./|./old/|; s|registry.example.com/acme|$REGISTRY|; s/postgres.example.com/$DATABASE_HOST/" \
		-e '/secret_values/a certificate_authority = file("database-ca.pem")' main.tf
	echo "release = { images = { $NAME = { digest = \"${IMAGE#*@}\" } } }" >release.auto.tfvars`

const rootOfOneModule = `module "application" {
  source = "git::https://github.com/kesita/platform.git//infra/application"

  name                    = "store"
  environment             = "staging"
  image                   = "$REGISTRY/store"
  release                 = var.release
  command                 = ["` + ordersProgram + `"]
  args                    = ["serve"]
  port                    = 3000
  path_prefix             = "/internal"
  database_url_variable   = "SHOP_DB"
  database_host           = "$DATABASE_HOST"
  database_ca             = file("database-ca.pem")
  database_connections    = 400
  secrets                 = ["PARTNER_URL"]
  secret_values           = var.secrets
  share_process_namespace = true
}
`

func (r plainRoot) changeOver(t *testing.T) {
	const identities = `kubectl get namespace "$NAME-staging" -o 'jsonpath={.metadata.uid}'
		kubectl get secrets,deployments,services,serviceaccounts -o json | jq -c '.items[] | [.metadata.name, .metadata.uid, .data]'`
	image := r.push(t, v1.Config{
		Entrypoint: []string{ordersProgram}, Cmd: []string{"serve"}, User: "1000",
		Env: []string{"LISTEN=:3000", "PREFIX=/internal", "SCRATCH=/dev/null"}, // the old Job has no /tmp
	})
	root, err := filepath.Abs(checkout)
	require.NoError(t, err)
	r.run(t, rootOfTwoModules, "CHECKOUT="+root, "IMAGE="+image)
	r.run(t, "terraform init; "+applyRoot, fmt.Sprintf(`TF_VAR_secrets={"administrator": %q, "store/PARTNER_URL": "none"}`, os.Getenv("DATABASE_PASSWORD")))
	before := r.staging(t, identities)

	r.run(t, `sed -i 's|\./old/|git::https://github.com/kesita/platform.git//|' main.tf; terraform init; `+applyRoot)
	require.Equal(t, before, r.staging(t, identities), "the same root with the present modules")
	r.run(t, emptyPlan)

	actions.Write(t, os.ExpandEnv(rootOfOneModule)+hclUnder(t, modulePage, "Change over from two modules"), r.folder, "main.tf")
	r.run(t, "sed -i s/module.workers/module.application/ outputs.tf; terraform init; "+applyRoot)
	require.Equal(t, before, r.staging(t, identities), "the root with one module")
	r.requireWorkersAndPrompt(t)
}
