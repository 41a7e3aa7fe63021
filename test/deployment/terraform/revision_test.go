//go:build infrastructure

package terraform_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/deployment/azure"
	"github.com/kesita/platform/test/deployment/azure/arm"
	"github.com/kesita/platform/test/deployment/azure/catalog"
)

// Someone who restores the old image during an apply makes the newest revision ready, too.
func TestAwaitRevision_FailsIfAnotherImageIsReady(t *testing.T) {
	t.Parallel()
	cloud := azure.Start(t, azure.Options{})
	group := cloud.Subscription() + "/resourceGroups/shop"
	environment, app := group+"/providers/"+catalog.Environment+"/shop", group+"/providers/"+catalog.App+"/orders"
	for _, path := range []string{group, environment} {
		require.NoError(t, cloud.Put(t.Context(), path, arm.Document{"location": "westeurope"}))
	}
	container := object{"name": "orders", "image": "example.com/old", "resources": object{"cpu": 0.5, "memory": "1Gi"}}
	require.NoError(t, cloud.Put(t.Context(), app, arm.Document{
		"location": "westeurope", "properties": object{"environmentId": environment, "template": object{"containers": []any{container}}},
	}))
	await := func(image string) (string, error) {
		script := exec.CommandContext(t.Context(), "sh", "await-revision.sh")
		script.Dir = filepath.Join(source, shared)
		script.Env = append(cloud.Env(), "PATH="+os.Getenv("PATH"), "RESOURCE="+app, "IMAGE="+image)
		said, err := script.CombinedOutput()
		return string(said), err
	}

	said, err := await("example.com/old")
	require.NoError(t, err, said)
	said, err = await("example.com/new")
	require.Error(t, err, said)
	require.Contains(t, said, "orders does not run example.com/new")
}
