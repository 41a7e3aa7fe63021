//go:build infrastructure

package verify_test

import (
	"context"
	"net/url"
	"path/filepath"
	"strings"
	"testing"

	"github.com/caarlos0/env/v11"
	"github.com/gruntwork-io/terratest/modules/terraform"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/infra/verify"
	"github.com/kesita/platform/infra/verify/parts"
	"github.com/kesita/platform/test/deployment/verify/scenario"
)

// deployment is the staging of product and corpus, on Azure or in the simulation.
type deployment struct {
	// options lead to its workers, with the variables that name the subscription.
	options *terraform.Options
	// source is a document that its corpus may read.
	source string
	// alerts is nil if nobody can be asked.
	alerts verify.AlertSource
	// locate makes the URL of a database.
	locate func(host, user, password, database string) string
}

// at is the staging whose workers are configured in a folder, in the subscription that the variables name.
func at(t *testing.T, folder string, variables []string) *deployment {
	environ := env.ToMap(variables)
	for _, name := range []string{"ARM_SUBSCRIPTION_ID", "ARM_TENANT_ID", "SOURCE"} {
		require.NotEmpty(t, environ[name], "%s is not set: see test/deployment/README.md", name)
	}
	for _, name := range []string{"backend.hcl", "foundation.auto.tfvars.json"} {
		require.FileExists(t, filepath.Join(folder, name), "see test/deployment/README.md")
	}
	return &deployment{
		source: environ["SOURCE"], alerts: scenario.ShellAlerts(asked.Alerts, root),
		options: &terraform.Options{
			TerraformDir: folder, EnvVars: environ, NoColor: true, Lock: true,
			ExtraArgs: terraform.ExtraArgs{Init: []string{"-backend-config=backend.hcl"}},
		},
		locate: func(host, user, password, database string) string {
			return (&url.URL{Scheme: "postgres", User: url.UserPassword(user, password), Host: host, Path: database, RawQuery: "sslmode=verify-full"}).String()
		},
	}
}

// create applies the workers, and destroys them at the end, also after a failure.
func (d *deployment) create(t *testing.T) {
	state := terraform.RunTerraformCommandContext(t, t.Context(), d.options, "state", "pull")
	if strings.Contains(state, "azurerm_") {
		t.Fatal("staging has workers, which FRESH would destroy")
	}
	t.Cleanup(func() { terraform.DestroyContext(t, context.WithoutCancel(t.Context()), d.options) })
	terraform.ApplyContext(t, t.Context(), d.options)
}

// open signs in, and takes the logins of the databases from the vault.
func (d *deployment) open(t *testing.T) (*parts.ContainerApps, *scenario.Staging) {
	azure := parts.OpenContainerApps(t, parts.ReadRoot(t, d.options))
	host, vault := terraform.OutputContext(t, t.Context(), d.options, "database_host"), terraform.OutputContext(t, t.Context(), d.options, "key_vault_uri")
	staging := &scenario.Staging{Platform: azure, Options: d.options, Services: azure.Services(), Source: d.source, Alerts: d.alerts}
	staging.Open(t, func(service, login string) string {
		return d.locate(host, service+"_"+login, azure.Secret(t, vault, service+"-"+login), service)
	})
	return azure, staging
}
