//go:build infrastructure

package guide_test

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.yaml.in/yaml/v3"

	"github.com/kesita/platform/test/deployment/kubernetes/tools"
	"github.com/kesita/platform/test/deployment/release/actions"
	"github.com/kesita/platform/test/harness"
)

// prometheus is a team's Prometheus. It loads the scrape jobs and the rules that the guide writes into its folder. Debian's build cannot
// discover pods, so the test lists them in files, with the labels that the discovery gives.
type prometheus struct{ url, folder string }

func startPrometheus(t *testing.T) *prometheus {
	program, err := tools.Find("prometheus")
	require.NoError(t, err)
	free, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	require.NoError(t, free.Close())
	p := &prometheus{url: "http://" + free.Addr().String(), folder: t.TempDir()}
	actions.Write(t, "{}", p.folder, "prometheus.yml")
	server := exec.CommandContext(t.Context(), program, "--config.file=prometheus.yml", "--storage.tsdb.path=data", "--web.enable-lifecycle",
		"--web.listen-address="+free.Addr().String())
	server.Dir = p.folder
	require.NoError(t, server.Start())
	t.Cleanup(func() { _ = server.Wait() })
	return p
}

// reload loads the files of a further namespace, and waits until its targets and all earlier ones are up.
func (p *prometheus) reload(t *testing.T, namespace string) {
	ended := make(chan struct{})
	go func() { defer close(ended); p.discover(t.Context(), namespace) }()
	t.Cleanup(func() { <-ended })
	files, err := filepath.Glob(filepath.Join(p.folder, "kesita-*.scrape.yml"))
	require.NoError(t, err)
	var jobs []map[string]any
	for _, file := range files {
		var exported map[string][]map[string]any
		require.NoError(t, yaml.Unmarshal([]byte(actions.Read(t, file)), &exported))
		jobs = append(jobs, exported["scrape_configs"]...)
	}
	for _, job := range jobs {
		watched := regexp.MustCompile(`names:\[(\S+?)]`).FindStringSubmatch(fmt.Sprint(job["kubernetes_sd_configs"]))
		require.NotNil(t, watched, "a job names no namespace")
		delete(job, "kubernetes_sd_configs")
		job["file_sd_configs"] = []map[string][]string{{"files": {watched[1] + ".json"}}}
	}
	config, err := yaml.Marshal(map[string]any{"scrape_configs": jobs, "rule_files": []string{"kesita-*.rules.yml"}})
	require.NoError(t, err)
	actions.Write(t, string(config), p.folder, "prometheus.yml")
	response, err := http.Post(p.url+"/-/reload", "", nil)
	require.NoError(t, err)
	require.Equal(t, http.StatusOK, response.StatusCode)

	harness.Await(t, "Prometheus scrapes two workers and the console of each environment", func() bool {
		<-time.After(time.Second)
		type target struct{ Health string }
		var found struct {
			Data struct{ ActiveTargets []target }
		}
		response, err := http.Get(p.url + "/api/v1/targets")
		require.NoError(t, err)
		require.NoError(t, json.NewDecoder(response.Body).Decode(&found))
		require.NoError(t, response.Body.Close())
		return slices.Equal(found.Data.ActiveTargets, slices.Repeat([]target{{"up"}}, 3*len(files)))
	})
}

// podTargets is a jq program that turns a list of pods into Prometheus's targets, one for each port.
const podTargets = `
def meta($kind): . // {} | with_entries(.key |= "__meta_kubernetes_pod_\($kind)_" + gsub("\\W"; "_"));
[.items[] | select(.status.podIP) | .spec.containers[] as $container | $container.ports[]? as $port | {
	targets: ["\(.status.podIP):\($port.containerPort)"],
	labels: ((.metadata.labels | meta("label")) + (.metadata.annotations | meta("annotation")) + {
		__meta_kubernetes_namespace: .metadata.namespace, __meta_kubernetes_pod_name: .metadata.name, __meta_kubernetes_pod_phase: .status.phase,
		__meta_kubernetes_pod_container_name: $container.name, __meta_kubernetes_pod_container_port_name: $port.name
	})
}]`

func (p *prometheus) discover(ctx context.Context, namespace string) {
	for next := time.Tick(5 * time.Second); ctx.Err() == nil; <-next {
		list := exec.CommandContext(ctx, "bash", "-o", "pipefail", "-c", `kubectl get --raw "/api/v1/namespaces/$0/pods" | jq "$1"`, namespace, podTargets)
		if targets, err := list.Output(); err == nil { // otherwise the last list stays
			file := filepath.Join(p.folder, namespace)
			_ = os.WriteFile(file, targets, 0o600)
			_ = os.Rename(file, file+".json")
		}
	}
}
