//go:build infrastructure

package terraform_test

import (
	"encoding/json"
	"path"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// commands returns, by the name of each app and job of a plan, the name of its image and its arguments.
func commands(t *testing.T, plan planned) map[string]string {
	t.Helper()
	found := map[string]string{}
	for _, resource := range plan.Resources {
		if !strings.HasPrefix(resource.Type, "azurerm_container_app") {
			continue
		}
		var one struct {
			Name     string
			Template [1]struct {
				Container [1]struct {
					Image string
					Args  []string
				}
			}
		}
		require.NoError(t, json.Unmarshal(resource.Change.After, &one))
		container := one.Template[0].Container[0]
		image, _, _ := strings.Cut(path.Base(container.Image), "@")
		found[one.Name] = strings.Join(append([]string{image}, container.Args...), " ")
	}
	return found
}

func TestWorkers_RunEachServiceWithItsOwnImageAndMigration(t *testing.T) {
	t.Parallel()
	const folder = "infra/workers"
	b := newBench(t).withCloud(t)
	b.write(t, folder+"/provider.tf", "provider \"azurerm\" {\n  features {}\n}\n")
	b.write(t, folder+"/terraform.tfvars", strings.NewReplacer("/search", "/search", "search", "web_search").Replace(read(t, folder+valuesFile))) // but not in URLs
	digest := `{ digest = "sha256:` + strings.Repeat("a", 64) + `" }`

	t.Run("WithoutKesitaAndWithoutAConsole", func(t *testing.T) {
		plan := b.plan(t, folder, "-var=console={ enabled = false }",
			"-var=release={ images = { shop = "+digest+", web_search = "+digest+", schema = "+digest+" } }",
			`-var=services={ orders = { image = "shop" }, web_search = { migration = { image = "schema", args = ["up"] } } }`)
		require.Equal(t, map[string]string{
			"kesita-orders": "shop", "kesita-orders-job": "shop migrate", "kesita-web-search": "web_search", "kesita-web-search-job": "schema up",
		}, commands(t, plan))
		for _, alert := range after[struct{ Description string }](t, plan, "azurerm_monitor_scheduled_query_rules_alert_v2") {
			require.NotContains(t, alert.Description, "Console:")
		}
	})
	// A rollback deploys workers whose own migrate cannot create logins.
	t.Run("KesitaMigratesUnlessAServiceSaysOtherwise", func(t *testing.T) {
		plan := b.plan(t, folder, `-var=services={ orders = {}, web_search = { migration = { image = "web_search" } } }`)
		require.Equal(t, map[string]string{
			"kesita-orders": "orders", "kesita-orders-job": "kesita migrate --service orders --worker-login orders_worker",
			"kesita-web-search": "web_search", "kesita-web-search-job": "web_search migrate", "kesita-console": "kesita console --address :8080",
		}, commands(t, plan))
	})
}
