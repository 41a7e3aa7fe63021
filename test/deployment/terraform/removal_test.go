//go:build infrastructure

package terraform_test

import (
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/deployment/azure"
	"github.com/kesita/platform/test/deployment/azure/arm"
	"github.com/kesita/platform/test/deployment/azure/catalog"
)

type object = map[string]any

// The container that an execution is started with cannot mount a volume.
func TestRemovalCheck_RunsTheRunningImageWithItsVolumes(t *testing.T) {
	t.Parallel()
	cloud := azure.Start(t, azure.Options{})
	put := func(path string, document arm.Document) string {
		document["location"] = "westeurope"
		require.NoError(t, cloud.Put(t.Context(), path, document))
		return path
	}
	resources := put(cloud.Subscription()+"/resourceGroups/shop", arm.Document{}) + "/providers/"
	environment := put(resources+catalog.Environment+"/shop", arm.Document{})
	identity := put(resources+catalog.Identity+"/shop", arm.Document{})
	workload := func(image string, variables ...any) arm.Document {
		return arm.Document{
			"identity": object{"type": "UserAssigned", "userAssignedIdentities": object{identity: object{}}},
			"properties": object{"environmentId": environment, "template": object{
				"volumes": []any{object{"name": "models", "storageType": "EmptyDir"}},
				"containers": []any{object{
					"name": "orders", "image": image, "resources": object{"cpu": 0.5, "memory": "1Gi"},
					"command": []any{image + "/app"}, "args": []any{image + "/serve"}, "env": append([]any{}, variables...),
					"volumeMounts": []any{object{"volumeName": "models", "mountPath": "/models"}},
				}},
			}},
		}
	}
	app := put(resources+catalog.App+"/orders", workload("example.com/running"))
	put(app+"/revisions/"+cloud.Find(app).Text("properties", "latestReadyRevisionName"), workload("example.com/running"))
	check := put(resources+catalog.Job+"/orders-chk", workload("example.com/refused", object{"name": "KESITA_REPLAY", "value": "gate"}))

	jobs := func() []arm.Document { return cloud.Below(cloud.Subscription(), catalog.Job) }
	run := func() (string, error) {
		script := exec.CommandContext(t.Context(), "sh", "check-removal.sh")
		script.Dir = filepath.Join(source, workerService)
		script.Env = append(cloud.Env(), "PATH="+os.Getenv("PATH"), "RESOURCE="+check, "APP="+app, "ENVIRONMENT="+environment,
			"KEPT_VERSIONS=v2", "TIMEOUT_SECONDS=600", "FAILURE=Refused.")
		said, err := script.CombinedOutput()
		return string(said), err
	}
	type start struct{ job, execution arm.Document }
	started := make(chan start, 1)
	cloud.Fault(arm.Fault{Method: http.MethodDelete, Type: catalog.Job, Times: 1, Before: func() {
		temporary := slices.DeleteFunc(jobs(), func(job arm.Document) bool { return job.Text("id") == check })[0]
		started <- start{temporary, cloud.Below(temporary.Text("id"), catalog.Execution)[0]}
	}})
	said, err := run()
	require.NoError(t, err, said)
	require.Len(t, started, 1, "no temporary job has run")
	ran := <-started
	require.Empty(t, ran.execution.Objects("properties", "template", "containers"), "a container of the execution would replace the job's")
	require.Equal(t, "models", ran.job.Objects("properties", "template", "volumes")[0].Text("name"))
	container := ran.job.Objects("properties", "template", "containers")[0]
	require.Equal(t, "example.com/running", container.Text("image"))
	require.Equal(t, "/models", container.Objects("volumeMounts")[0].Text("mountPath"))
	require.Equal(t, "v2", container.Objects("env")[1].Text("value"))
	require.Equal(t, []string{"example.com/running/app"}, container.Texts("command"))
	require.Equal(t, []string{"example.com/running/serve"}, container.Texts("args"))
	require.Eventually(t, func() bool { return len(jobs()) == 1 }, time.Minute, time.Second/10, "the temporary job is deleted")

	cloud.Fault(arm.Fault{Method: http.MethodPost, Type: catalog.Job, Answer: arm.Refuse("Busy", "Not now.")})
	said, err = run()
	require.Error(t, err, said)
	require.Contains(t, said, "Not now.")
	require.Eventually(t, func() bool { return len(jobs()) == 1 }, time.Minute, time.Second/10, "also after a failure")
}
