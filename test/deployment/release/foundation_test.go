//go:build infrastructure

package release_test

import (
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/deployment/azure/catalog"
	"github.com/kesita/platform/test/deployment/azure/staging"
)

type object = map[string]any

// lay makes what the workers need of a foundation, without Terraform: the provider sleeps for minutes over a real one, which no release changes.
func (p *pipeline) lay(t *testing.T) {
	s := p.site
	put := func(path string, properties object) string {
		require.NoError(t, s.Cloud.Put(t.Context(), path, object{"location": staging.Location, "properties": properties}))
		return path
	}
	group := put(s.Cloud.Subscription()+"/resourceGroups/"+s.Name, object{})
	vault := put(s.Path(catalog.Vault, s.Name), object{})
	secret := func(name string) string {
		made := s.Cloud.Find(put(vault+"/secrets/"+name, object{"value": "secret of " + name}))
		return "https://" + s.Name + ".vault.azure.net/secrets/" + name + "/" + made.Text("properties", "version")
	}
	identity := func(name string) object {
		made := s.Cloud.Find(put(s.Path(catalog.Identity, name), object{}))
		const secretsUser, pull = "4633458b-17de-408a-b874-0445c86b69e6", "7f951dda-4ed3-4680-a7ca-43fe172d538d"
		for _, role := range []string{secretsUser, pull} {
			put(group+"/providers/Microsoft.Authorization/roleAssignments/"+name+role, object{
				"principalId": made.Text("properties", "principalId"), "roleDefinitionId": group + "/providers/Microsoft.Authorization/roleDefinitions/" + role,
			})
		}
		return object{"resource_id": made.Text("id"), "client_id": made.Text("properties", "clientId")}
	}
	identities, services := object{"console": identity("console")}, object{}
	for _, name := range staging.Services() {
		identities[name], identities[name+"-migration"] = identity(name), identity(name+"-migration")
		passwords, secrets := object{}, object{}
		for _, login := range []string{"owner", "worker", "api", "reader"} {
			passwords[login] = secret(name + "-" + login)
		}
		if name == "product" {
			secrets["PROVIDER_URL"] = secret("provider")
		}
		services[name] = object{"passwords": passwords, "secrets": secrets}
	}
	require.NoError(t, s.Cloud.Put(t.Context(), s.Path("Microsoft.ContainerRegistry/registries", "kesita"), object{"location": staging.Location, "sku": object{"name": "Basic"}}))
	profiles := object{"workloadProfiles": []any{object{"name": "Consumption", "workloadProfileType": "Consumption"}}}
	text, err := json.Marshal(object{"foundation": object{
		"name": s.Name, "location": staging.Location, "tags": object{}, "action_group_resource_id": s.OnCall(), "key_vault_uri": "",
		"console_token": secret("token"), "registry": object{"login_server": "kesita.azurecr.io"}, "identities": identities, "services": services,
		"environment": object{
			"resource_id": put(s.Path(catalog.Environment, s.Name), profiles), "default_domain": "example.com",
			"workspace_resource_id": put(s.Path(catalog.Workspace, s.Name), object{}),
		},
		"database": object{
			"resource_id": s.Server(), "host": s.Name + ".postgres.database.azure.com", "connections": 1000,
			"administrator": "administrator", "administrator_password": secret("administrator"),
		},
	}})
	require.NoError(t, err)
	write(t, string(text), s.Folder, "foundation.auto.tfvars.json")
	write(t, `resource "azurerm_monitor_metric_alert" "database" { for_each = {} }`, p.Root, withoutMetrics)
}

// withoutMetrics keeps the metric alerts out of the applies, for the same reason. The plan of the pull request has them.
const withoutMetrics = "modules/operations/metrics_override.tf"
