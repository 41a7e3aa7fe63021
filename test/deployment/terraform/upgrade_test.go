//go:build infrastructure

package terraform_test

import (
	"encoding/json"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/compat"
	"github.com/kesita/platform/test/deployment/azure"
	"github.com/kesita/platform/test/deployment/azure/arm"
	"github.com/kesita/platform/test/deployment/azure/catalog"
	"github.com/kesita/platform/test/deployment/azure/staging"
)

// upgrade is a subscription of the simulation in which the real provider applies a release's modules, and then plans the checkout's.
type upgrade struct {
	bench
	cloud *azure.Cloud
	// release is the source of the release.
	release string
}

func newUpgrade(t *testing.T, name string) upgrade {
	t.Helper()
	releases := compat.Releases(t, "addresses")
	i := slices.IndexFunc(releases, func(r compat.Release) bool { return r.Name() == name })
	require.GreaterOrEqual(t, i, 0, "no release %s", name)
	u := upgrade{bench: newBench(t).withAzurerm(t), cloud: azure.Start(t, azure.Options{}), release: releases[i].Tree(t).Dir}
	u.terraformWith = u.cloud.Env()
	u.useModules(t, u.release)
	return u
}

// useModules replaces the modules by those of a source tree.
func (u upgrade) useModules(t *testing.T, tree string) {
	t.Helper()
	for _, top := range []string{"modules", "infra"} {
		require.NoError(t, os.RemoveAll(filepath.Join(u.folder, top)))
		require.NoError(t, os.CopyFS(filepath.Join(u.folder, top), os.DirFS(filepath.Join(tree, top))))
	}
}

func (u upgrade) group() string { return u.cloud.Subscription() + "/resourceGroups/acme" }

// provideWhatTheCallerBrought makes the network, the vault and the action group, which a0b176f did not create.
func (u upgrade) provideWhatTheCallerBrought(t *testing.T) {
	t.Helper()
	const secret = "/providers/" + catalog.Vault + "/acme/secrets/worker"
	const network = "/providers/" + catalog.Network + "/ours"
	for _, below := range []string{
		"", network, network + "/subnets/apps", network + "/subnets/postgres", "/providers/" + catalog.Zone + "/private.postgres.database.azure.com",
		"/providers/" + catalog.Vault + "/acme", secret, "/providers/" + catalog.ActionGroup + "/on-call",
	} {
		properties := map[string]any{"value": "made up", "groupShortName": "on-call"}
		require.NoError(t, u.cloud.Put(t.Context(), u.group()+below, arm.Document{"location": "westeurope", "properties": properties}))
	}
	account := u.cloud.Account()
	values, err := json.Marshal(map[string]any{
		"group": u.group(), "image": "acmeimages.azurecr.io/corpus@sha256:" + strings.Repeat("a", 64),
		"password":            "https://acme.vault.azure.net/secrets/worker/" + u.cloud.Find(u.group()+secret).Text("properties", "version"),
		"entra_administrator": map[string]any{"object_id": account.Object, "principal_name": "administrators", "tenant_id": account.Tenant},
	})
	require.NoError(t, err)
	u.write(t, "root/terraform.tfvars.json", string(values))
	u.write(t, "root/inputs.tf", read(t, "test/deployment/terraform/testdata/inputs.tf"))
}

// call makes a configuration of testdata the root.
func (u upgrade) call(t *testing.T, name string) {
	t.Helper()
	u.write(t, "root/main.tf", read(t, "test/deployment/terraform/testdata/"+name+"/main.tf"))
	u.run(t, "root", "init")
}

func (u upgrade) run(t *testing.T, folder string, arguments ...string) string {
	t.Helper()
	out, err := u.terraform(t.Context(), folder, slices.Insert(arguments, 1, "-no-color")...)
	require.NoError(t, err, out)
	return out
}

func (u upgrade) apply(t *testing.T, folder string, options ...string) {
	t.Helper()
	u.run(t, folder, append([]string{"apply", "-auto-approve", "-input=false", "-parallelism=50"}, options...)...)
}

// refusal returns, on one line, what a plan says that must fail.
func (u upgrade) refusal(t *testing.T, folder string, options ...string) string {
	t.Helper()
	out, err := u.terraform(t.Context(), folder, append([]string{"plan", "-no-color", "-input=false", "-refresh=false"}, options...)...)
	require.Error(t, err, out)
	return strings.Join(strings.Fields(out), " ")
}

// with are the addresses for which a plan has an action.
func (p planned) with(action string) []string {
	var addresses []string
	for _, resource := range p.Resources {
		if slices.Contains(resource.Change.Actions, action) {
			addresses = append(addresses, resource.Address)
		}
	}
	return addresses
}

func TestUpgrade_CallersOfTheFirstModulesKeepTheirData(t *testing.T) {
	t.Parallel()
	u := newUpgrade(t, "a0b176f")
	u.provideWhatTheCallerBrought(t)
	u.call(t, "a0b176f")
	u.apply(t, "root")
	u.useModules(t, source)
	u.call(t, "a0b176f/upgraded")
	server := u.group() + "/providers/" + catalog.Server + "/acme"
	version := func() string { return u.cloud.Find(server).Text("properties", "version") }

	t.Run("ThePlanDeletesNothing", func(t *testing.T) {
		plan := u.plan(t, "root")
		require.Empty(t, plan.with("delete"))
		require.ElementsMatch(t, []string{
			`module.environment.azurerm_role_assignment.secret["corpus/worker"]`,
			`module.environment.azurerm_user_assigned_identity.this["corpus"]`,
			`module.postgres.azurerm_postgresql_flexible_server_database.this["corpus"]`,
			`module.postgres.azurerm_postgresql_flexible_server_database.this["product"]`,
			`module.registry.azurerm_role_assignment.pull["corpus"]`,
			`module.worker.azurerm_role_assignment.pull[0]`,
			`module.worker.azurerm_role_assignment.secret["pgpassword"]`,
			`module.worker.azurerm_user_assigned_identity.this[0]`,
		}, plan.with("forget"))
	})
	t.Run("AnInputThatWouldReplaceTheServerIsRefused", func(t *testing.T) {
		for _, input := range []string{`name = "other"`, `group = "other"`, `location = "northeurope"`, `subnet = "apps"`} {
			require.Contains(t, u.refusal(t, "root", "-target=module.postgres", "-var=server={"+input+"}"), "without losing its databases", input)
		}
	})
	t.Run("TheApplyKeepsTheDatabasesAndTheVersion", func(t *testing.T) {
		u.apply(t, "root")
		require.NotNil(t, u.cloud.Find(server+"/databases/product"))
		require.NotNil(t, u.cloud.Find(server+"/databases/corpus"))
		require.Equal(t, "15", version())
	})
	t.Run("ACallerWhoNamesAVersionGetsIt", func(t *testing.T) {
		said := u.run(t, "root", "plan", "-out=plan", `-var=server={version = "16"}`)
		require.Regexp(t, `from\s+PostgreSQL\s+15\s+to\s+16`, said)
		u.run(t, "root", "apply", "plan")
		require.Equal(t, "16", version())
	})
	t.Run("ALowerVersionIsRefused", func(t *testing.T) {
		require.Contains(t, u.refusal(t, "root", "-refresh=true", "-target=module.postgres", `-var=server={version = "15"}`), "cannot lower a major version")
	})
	t.Run("AFailedUpgradeFailsTheApply", func(t *testing.T) {
		u.cloud.Fault(arm.Fault{Method: http.MethodPatch, Type: catalog.Server, Times: 1, Fail: arm.Conflict("PreCheckFailed", "An extension is in the way.")})
		out, err := u.terraform(t.Context(), "root", "apply", "-auto-approve", "-no-color", "-target=module.postgres", `-var=server={version = "17"}`)
		require.Error(t, err)
		require.Contains(t, out, "PreCheckFailed")
	})
}

// infra/foundation now creates its own network, into which no server can move.
func TestUpgrade_TheFirstFoundationIsRefusedBeforeAnythingChanges(t *testing.T) {
	t.Parallel()
	u := newUpgrade(t, "a0b176f")
	u.provideWhatTheCallerBrought(t)
	u.call(t, "a0b176f/foundation")
	u.apply(t, "root")
	u.useModules(t, source)
	u.call(t, "a0b176f/foundation/upgraded")
	said := u.refusal(t, "root")
	require.Contains(t, said, "Follow docs/upgrade.md")
	require.NotRegexp(t, `(flexible_server|alert_v2)\S* (will be destroyed|must be replaced)`, said)
}

func TestUpgrade_AServerKeepsTheVersionThatItsCallerNoLongerNames(t *testing.T) {
	t.Parallel()
	u := newUpgrade(t, "3d84e3a")
	u.provideWhatTheCallerBrought(t)
	u.call(t, "a0b176f/upgraded")
	u.apply(t, "root", "-target=module.postgres", `-var=server={version = "15"}`)
	u.useModules(t, source)
	u.apply(t, "root", "-target=module.postgres")
	require.Equal(t, "15", u.cloud.Find(u.group()+"/providers/"+catalog.Server+"/acme").Text("properties", "version"))
}

// The roots are those of the release, unchanged but for the version, which is left to the default.
func TestUpgrade_TheRootsOfTheLastReleaseLoseNothing(t *testing.T) {
	t.Parallel()
	u := newUpgrade(t, "3d84e3a")
	const foundation, workers = "environments/staging/foundation", "environments/staging/workers"
	images := map[string]staging.Image{}
	for _, name := range []string{"product", "corpus", "kesita"} {
		images[name] = staging.Image{Program: filepath.Join(u.release, "go.mod"), Pinned: []string{name}} // nothing runs here
	}
	site, err := staging.Prepare(t.Context(), u.cloud, u.release, u.folder, images)
	require.NoError(t, err)
	root, err := os.ReadFile(filepath.Join(site.Foundation, "main.tf"))
	require.NoError(t, err)
	require.Contains(t, string(root), `server_version    = "17"`)
	u.write(t, foundation+"/main.tf", strings.Replace(string(root), `server_version    = "17"`, "", 1))
	require.NoError(t, site.Lay(t.Context(), append(u.cloud.Env(), "TF_CLI_CONFIG_FILE="+u.cli)))
	u.run(t, workers, "init")
	u.apply(t, workers)
	u.useModules(t, source)

	t.Run("TheServerStaysAsItIs", func(t *testing.T) {
		plan := u.plan(t, foundation)
		require.Empty(t, plan.with("delete"))
		require.Empty(t, plan.with("update"))
		require.Equal(t, []string{"module.foundation.module.postgres.terraform_data.major_version"}, plan.with("create"))
	})
	// Apps and jobs learn the name of their installation. What is replaced only starts a migration or waits for a revision.
	t.Run("NoAppOrJobIsReplaced", func(t *testing.T) {
		plan := u.plan(t, workers)
		require.Contains(t, plan.with("update"), `module.workers.module.service["product"].azurerm_container_app.this`)
		for _, address := range plan.with("delete") {
			require.Regexp(t, `\.terraform_data\.(ready|migration\[0\])$`, address)
		}
	})
	// Azure has stored the change, so the second plan finds nothing to change in the app.
	t.Run("AChangeThatAzureFailedToCarryOutFailsEveryApply", func(t *testing.T) {
		u.cloud.Fault(arm.Fault{Method: http.MethodPut, Type: catalog.App, Name: staging.Group + "-console", Times: 1, Fail: arm.Conflict("NoRevision", "The image cannot be pulled.")})
		for _, message := range []string{`NoRevision`, `failed\s+to\s+carry\s+out`} {
			out, err := u.terraform(t.Context(), workers, "apply", "-auto-approve", "-no-color", "-target=module.workers.module.console")
			require.Error(t, err, out)
			require.Regexp(t, message, out)
		}
	})
}
