//go:build infrastructure

package guide_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/deployment/kubernetes/tools"
	"github.com/kesita/platform/test/deployment/release/actions"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/child"
)

// startDocker gives the team a Docker engine of its own, because the machine's could not reach the cluster's registry. It only builds
// and pushes, so it needs no network for containers.
func (m *team) startDocker(t *testing.T) {
	program, err := tools.Find("dockerd")
	require.NoError(t, err)
	folder := t.TempDir()
	host := "unix://" + filepath.Join(folder, "socket")
	registry, _, _ := strings.Cut(os.Getenv("REGISTRY"), "/")
	actions.Write(t, "{}", folder, "daemon.json")
	// With a private /run, it starts its own containerd. The namespaces end that process and all mounts together with the engine.
	command := exec.Command("setpriv", "--pdeathsig=KILL", "unshare", "--mount", "--pid", "--kill-child", "--mount-proc",
		"sh", "-ec", `mount -t tmpfs run /run; exec "$@"`, "sh",
		program, "--config-file", filepath.Join(folder, "daemon.json"), "--data-root", filepath.Join(folder, "data"), "--host", host,
		"--storage-driver=vfs", "--bridge=none", "--iptables=false", "--ip-forward=false", "--insecure-registry", registry)
	engine := child.Capture(t, command)
	m.environ = append(m.environ, "DOCKER_HOST="+host, "DOCKER_CONFIG="+folder, "DOCKER_BUILDKIT=0", "DOCKER_CLI_HINTS=false")
	harness.Await(t, "Docker answers", func() bool {
		require.True(t, engine.Running(), "dockerd has ended")
		_, err := m.try(t, "docker version")
		return err == nil
	})
}

// compile does the work of the first stage of testdata/shop/Dockerfile, and gives IMAGE a new tag.
func (m *team) compile(t *testing.T) {
	m.run(t, `go build -o "$TO/server" . && tar -cC "$TO" server | docker import - compiled`, "TO="+t.TempDir())
	m.environ = append(m.environ, "IMAGE="+os.Getenv("REGISTRY")+"/"+m.name+":"+m.run(t, "git rev-parse --short HEAD"))
}
