//go:build infrastructure

package terraform_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination/timing"
	"github.com/kesita/platform/test/deployment/azure"
	"github.com/kesita/platform/test/deployment/providers/mirror"
	"github.com/kesita/platform/worker/services"
)

// withAzurerm adds the pinned azurerm, which is built if neither the mirror nor the registry has it.
func (b bench) withAzurerm(t *testing.T) bench {
	t.Helper()
	var err error
	b.cli, err = mirror.Prepare(t.Context(), os.Stderr, "azurerm")
	require.NoError(t, err)
	return b
}

// withCloud is for commands that configure the provider.
func (b bench) withCloud(t *testing.T) bench {
	t.Helper()
	b.terraformWith = azure.Start(t, azure.Options{}).Env()
	return b.withAzurerm(t)
}

// withOneProvider is for commands that do not configure it: validate, and tests with mocks.
func (b bench) withOneProvider(t *testing.T) bench {
	t.Helper()
	b = b.withAzurerm(t)
	return b.serve(t, b.installProvider(t, "modules/registry", "azurerm"), "-debuggable")
}

func TestEveryRunPasses_WithThePinnedProvidersAndBreaksEveryRule(t *testing.T) {
	t.Parallel()
	mocked := newBench(t).withOneProvider(t)
	for _, folder := range tested(t) {
		t.Run(folder, func(t *testing.T) {
			b := mocked
			if !strings.HasPrefix(read(t, folder+runsFile), "mock_provider") {
				b = b.withCloud(t)
			}
			b.requireEveryRuleBroken(t, folder, b.requireRunsPass(t, folder))
		})
	}
}

// The example of the page, from a repository that has nothing but this module and the files that it shares.
func TestTheWorkerServiceWorksAloneFromGit(t *testing.T) {
	t.Parallel()
	b := newBench(t).withCloud(t)
	b.write(t, "outside/main.tf", "provider \"azurerm\" {\n  features {}\n}\n"+example(t, workerService, b.publish(t, workerService+" "+shared), "v1"))
	require.Len(t, after[containerApp](t, b.plan(t, "outside"), "azurerm_container_app"), 1)
}

// A slow apply outlasts the stand-in's late roles even without a wait. Here sleep is a script that notes its argument.
func TestAnApplyWaitsTenMinutesForItsRoles(t *testing.T) {
	t.Parallel()
	const folder = "modules/identities"
	b, tools := newBench(t).withOneProvider(t), t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(tools, "sleep"), []byte("#!/bin/sh\necho \"$1\" >\"$0.seconds\"\n"), 0o700))
	b.terraformWith = append(b.terraformWith, "PATH="+tools+":"+os.Getenv("PATH"))
	b.write(t, folder+runsFile, `mock_provider "azurerm" {
  mock_resource "azurerm_user_assigned_identity" { defaults = { principal_id = "00000000-0000-0000-0000-000000000001" } }
}
run "apply" {}`)
	b.initialise(t, folder)
	out, err := b.terraform(t.Context(), folder, "test", "-no-color")
	require.NoError(t, err, out)
	seconds, err := os.ReadFile(filepath.Join(tools, "sleep.seconds"))
	require.NoError(t, err, "nothing waited")
	require.Equal(t, "600\n", string(seconds))
}

func TestKubernetes_TheWorkerWorksAloneFromGitAndIsProbedAsOnAzure(t *testing.T) {
	t.Parallel()
	b := newBench(t).withCloud(t)
	repository := b.publish(t, kubernetesWorker+" "+shared)
	b.write(t, "outside/main.tf", example(t, kubernetesWorker, repository, "v1"))
	pod := after[workload](t, b.plan(t, "outside"), "kubernetes_deployment_v1")[0].Spec[0].Template[0].Spec[0]

	b.write(t, workerService+"/provider.tf", "provider \"azurerm\" {\n  features {}\n}\n")
	app := after[containerApp](t, b.plan(t, workerService, "-var-file=."+valuesFile), "azurerm_container_app")[0].Template[0]

	assert.Equal(t, app.Grace+int(timing.StopPause.Seconds()), pod.Grace)
	for name, pair := range map[string]struct {
		azure      probe
		kubernetes podProbe
	}{
		"startup":   {app.Container[0].Startup[0], pod.Container[0].Startup},
		"liveness":  {app.Container[0].Liveness[0], pod.Container[0].Liveness},
		"readiness": {app.Container[0].Readiness[0], pod.Container[0].Readiness},
	} {
		assert.Equal(t, pair.azure.Path, pair.kubernetes[0].HTTP[0].Path, name)
		assert.Equal(t, pair.azure.Interval, pair.kubernetes[0].Interval, name)
		assert.Equal(t, pair.azure.Threshold, pair.kubernetes[0].Threshold, name)
		assert.Equal(t, pair.azure.Timeout, pair.kubernetes[0].Timeout, name)
	}
}

// What Azure would be told: never one replica, never a missing probe, never a tag, never a secret in plain sight.
func TestTheEnvironmentsPlansAreSafe(t *testing.T) {
	t.Parallel()
	b := newBench(t).withCloud(t)
	var bills []amounts
	addresses := map[string][]string{}
	for _, environment := range azureEnvironments() {
		foundation := b.plan(t, environment+"/foundation", b.ourValues(t, "infra/foundation"))
		require.NotContains(t, foundation.text, password, "a secret is in the plan")
		require.Regexp(t, `server_version += "`, read(t, environment+"/foundation/main.tf"), "a new server would get whatever the default is")
		workers := b.plan(t, environment+"/workers", b.ourValues(t, "infra/workers"))
		apps := after[containerApp](t, workers, "azurerm_container_app")
		require.Len(t, apps, len(services.All())+1, environment)
		for _, a := range apps {
			if a.Name != "kesita-console" {
				requireSafe(t, environment, a)
			}
		}
		requireWatched(t, workers)
		for _, resource := range workers.Resources {
			addresses[environment] = append(addresses[environment], resource.Address)
		}
		bills = append(bills, amountsOf(t, foundation, workers))
	}
	require.Equal(t, addresses[azureEnvironments()[0]], addresses[azureEnvironments()[1]], "a promotion changes names and sizes only")
	t.Run("TheCostPageIsCurrent", func(t *testing.T) { requireCosts(t, bills[0], bills[1]) })
}
