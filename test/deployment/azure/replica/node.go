package replica

import (
	"bytes"
	"context"
	"crypto/rand"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"

	"github.com/kesita/platform/test/harness/engine"
)

// Node is where replicas run: the engine of this machine, which the first of them borrows.
type Node struct {
	owner, folder, authorities string
	// prepare sets what follows it, and returns the program of package pod.
	prepare  func() (string, error)
	engine   *engine.Engine
	giveBack func() error
	cgroup   string
}

// NewNode makes a node that keeps its files in a folder. The certificates in the file authorities stand for the public roots.
func NewNode(folder, authorities string) *Node {
	n := &Node{owner: "azure-" + strings.ToLower(rand.Text()[:8]), folder: folder, authorities: authorities}
	n.prepare = sync.OnceValues(func() (pod string, err error) {
		if n.engine, n.giveBack, err = engine.Borrow(context.Background(), n.owner); err != nil {
			return "", err
		}
		// Shares count among siblings. In Docker's own cgroup all containers together weigh as much as one session of PostgreSQL.
		if driver, _ := n.docker("info", "--format", "{{.CgroupDriver}}"); driver == "cgroupfs" {
			n.cgroup = "/"
		}
		empty := bytes.NewReader(make([]byte, 1024)) // an archive without files
		if _, err := n.engine.Feed(context.Background(), empty, "import", "-", n.owner+"/empty"); err != nil {
			return "", err
		}
		return n.Compile("pod")
	})
	return n
}

// Compile makes a static program of a package below this one, and returns its path.
func (n *Node) Compile(name string) (string, error) {
	program := filepath.Join(n.folder, name)
	build := exec.Command("go", "build", "-trimpath", "-ldflags=-s -w", "-o", program, "github.com/kesita/platform/test/deployment/azure/replica/"+name)
	build.Env = append(os.Environ(), "CGO_ENABLED=0")
	if said, err := build.CombinedOutput(); err != nil {
		return "", fmt.Errorf("compile %s: %w: %s", name, err, said)
	}
	return program, nil
}

// Close gives the engine back. All replicas must have ended.
func (n *Node) Close() error {
	if n.giveBack == nil {
		return nil
	}
	return n.giveBack()
}

// docker is never cancelled: the engine would go on, and leave a container that nobody knows.
func (n *Node) docker(args ...string) (string, error) {
	return n.engine.Docker(context.Background(), args...)
}

// running are the last arguments of a container. Its program is mounted, which costs less than an image for each, and goes before whatever
// else computes: on Azure nobody takes its processor away.
func (n *Node) running(program string, args []string) []string {
	return append([]string{
		"--rm", "--read-only", "--cap-drop=all", "--log-driver=none", "--cpu-shares=10240", "--cgroup-parent=" + n.cgroup,
		mount(program, "/service,readonly"), n.owner + "/empty", "/service",
	}, args...)
}

func mount(from, to string) string { return "--mount=type=bind,source=" + from + ",target=" + to }
