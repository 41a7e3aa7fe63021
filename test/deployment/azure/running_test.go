//go:build infrastructure

package azure_test

import (
	"context"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore/runtime"
	"github.com/Azure/azure-sdk-for-go/sdk/resourcemanager/appcontainers/armappcontainers/v3"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/deployment/azure"
	"github.com/kesita/platform/test/deployment/azure/arm"
	"github.com/kesita/platform/test/deployment/azure/catalog"
	"github.com/kesita/platform/test/deployment/azure/console"
	"github.com/kesita/platform/test/deployment/azure/replica"
)

// One app through its life, in containers: the waits of Container Apps are a small part of the real ones.
func TestAnAppRunsRollsFailsAndEnds(t *testing.T) {
	t.Parallel()
	cloud := azure.Start(t, azure.Options{Run: true, Pace: 0.04})
	require.NoError(t, cloud.ProvidePuppet("sha256:"+strings.Repeat("0", 64)))
	environment := stage(t, cloud)
	client := appsClient(t, cloud)
	path := cloud.Subscription() + "/resourceGroups/" + group + "/providers/" + catalog.App + "/product"
	wanted := app(environment)

	require.Equal(t, "product--0000001", *create(t, client, "product", wanted).Properties.LatestReadyRevisionName)
	first := cloud.Apps.Running(path)
	requireReady(t, first, "product--0000001")

	t.Run("SecretsAndNamesAreInTheEnvironment", func(t *testing.T) {
		awaitLines(t, cloud, "hello with postgres://secret as "+first[0].Name(), 1)
	})
	t.Run("MicrosoftsClientSeesTheReplicas", func(t *testing.T) {
		replicas, err := armappcontainers.NewContainerAppsRevisionReplicasClient(cloud.Account().Subscription, credential{}, clientOptions(cloud))
		require.NoError(t, err)
		listed, err := replicas.ListReplicas(t.Context(), group, "product", "product--0000001", nil)
		require.NoError(t, err)
		require.Len(t, listed.Value, 2)
		require.True(t, *listed.Value[0].Properties.Containers[0].Ready)
	})
	t.Run("TheOldRevisionEndsWhenTheNewOneIsReady", func(t *testing.T) {
		wanted.Properties.Template.Containers[0].Env = append(wanted.Properties.Template.Containers[0].Env, &armappcontainers.EnvironmentVar{Name: new("A"), Value: new("B")})
		create(t, client, "product", wanted)
		requireReady(t, cloud.Apps.Running(path), "product--0000002")
		for _, one := range first {
			one.Stop() // it was told to; this waits for its end
		}
		last, bye := 0, -1
		for i, entry := range cloud.Console.Entries() {
			if entry.Revision == "product--0000002" && strings.HasPrefix(entry.Text, "hello") {
				last = i
			}
			if entry.Revision == "product--0000001" && entry.Text == "goodbye" && bye < 0 {
				bye = i
			}
		}
		require.Greater(t, bye, last, "the old one ended before the new one ran")
	})
	t.Run("ARevisionThatIsNeverReadyFailsAndTheOldOneGoesOn", func(t *testing.T) {
		broken := wanted
		broken.Properties.Template.Containers[0].Env[1].Name = new("BROKEN")
		change := begin(t, client, broken)
		require.NoError(t, cloud.Apps.Await(t.Context(), path, func(all []*replica.Replica) bool {
			return len(all) > 2 && !slices.ContainsFunc(all, func(one *replica.Replica) bool { return !one.State().Containers[0].Started })
		}))
		cloud.Apps.Expire(path)
		requireFailed(t, change, "Operation expired")
		var names []string
		for _, one := range cloud.Apps.Running(path) {
			names = append(names, one.Name()[:len("product--0000001")])
		}
		require.Equal(t, []string{"product--0000002", "product--0000002", "product--0000003", "product--0000003"}, names)
	})
	t.Run("AnImageThatNobodyPushedFails", func(t *testing.T) {
		unknown := wanted
		unknown.Properties.Template.Containers[0].Image = new("kesita.azurecr.io/product@sha256:" + strings.Repeat("f", 64))
		requireFailed(t, begin(t, client, unknown), "MANIFEST_UNKNOWN")
	})
	t.Run("NothingRunsAfterTheDeletion", func(t *testing.T) {
		var processes []int
		for _, one := range cloud.Apps.Running(path) {
			processes = append(processes, one.State().Containers[0].PID)
		}
		require.NotContains(t, processes, 0)
		require.NoError(t, cloud.Delete(t.Context(), path))
		for _, process := range processes {
			require.ErrorIs(t, syscall.Kill(process, 0), syscall.ESRCH)
		}
		require.Empty(t, cloud.Apps.Running(path))
	})
}

func requireReady(t *testing.T, replicas []*replica.Replica, revision string) {
	t.Helper()
	require.Len(t, replicas, 2)
	for _, one := range replicas {
		require.True(t, strings.HasPrefix(one.Name(), revision), one.Name())
		require.True(t, one.State().Ready)
	}
}

// update is a change of an app that is under way.
type update = *runtime.Poller[armappcontainers.ContainerAppsClientCreateOrUpdateResponse]

func begin(t *testing.T, client *armappcontainers.ContainerAppsClient, wanted armappcontainers.ContainerApp) update {
	t.Helper()
	change, err := client.BeginCreateOrUpdate(t.Context(), group, "product", wanted, nil)
	require.NoError(t, err)
	return change
}

func requireFailed(t *testing.T, change update, why string) {
	t.Helper()
	_, err := change.PollUntilDone(t.Context(), &runtime.PollUntilDoneOptions{Frequency: time.Second})
	require.ErrorContains(t, err, "ContainerAppOperationError")
	require.ErrorContains(t, err, why)
}

// awaitLines waits until a line was written so many times.
func awaitLines(t *testing.T, cloud *azure.Cloud, text string, times int) {
	t.Helper()
	require.Eventually(t, func() bool {
		return len(slices.DeleteFunc(cloud.Console.Entries(), func(entry console.Entry) bool { return entry.Text != text })) == times
	}, 5*time.Minute, 10*time.Millisecond, text)
}

func TestAnExecutionOfAJobEndsWithItsContainerItsRetriesOrItsTimeout(t *testing.T) {
	t.Parallel()
	cloud := azure.Start(t, azure.Options{Run: true})
	digest := "sha256:" + strings.Repeat("0", 64)
	require.NoError(t, cloud.ProvidePuppet(digest))
	environment := stage(t, cloud)
	execute := func(timeout float64, args ...any) error {
		return cloud.Apps.Execute(t.Context(), arm.Document{"id": environment, "name": "job", "properties": map[string]any{
			"environmentId": environment, "configuration": map[string]any{"replicaTimeout": timeout, "replicaRetryLimit": 1.0},
			"template": map[string]any{"containers": []any{map[string]any{"name": "job", "image": "kesita.azurecr.io/job@" + digest, "args": args}}},
		}}, "job-1", cloud.Store)
	}
	require.NoError(t, execute(600, "print", "migrated"))
	awaitLines(t, cloud, "migrated", 1)
	require.ErrorContains(t, execute(600, "fail"), "exit status 3")
	awaitLines(t, cloud, "cannot start", 2)
	require.ErrorIs(t, execute(1, "sidecar"), context.DeadlineExceeded)
}
