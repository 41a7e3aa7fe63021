//go:build infrastructure

package image_test

import (
	"encoding/json"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination/timing"
)

// project is compose.yaml, running under a name of its own.
type project struct {
	name    string
	command []string
	environ []string
}

// up starts compose.yaml and waits until everything is healthy.
func up(t *testing.T) *project {
	t.Helper()
	reference(t, "product") // the images are in the engine then
	postgres, err := docker.Postgres(t.Context())
	require.NoError(t, err)
	p := &project{name: fmt.Sprintf("kesita-test-%d", os.Getpid()), command: []string{"docker-compose"}}
	if exec.CommandContext(t.Context(), "docker", "compose", "version").Run() == nil {
		p.command = []string{"docker", "compose"}
	}
	p.environ = append(os.Environ(), "PASSWORD=s3cretOfSixteen16", "TAG="+tag, "POSTGRES_IMAGE="+postgres,
		"POSTGRES_PORT="+freePort(t), "PRODUCT_PORT="+freePort(t), "CORPUS_PORT="+freePort(t), "CONSOLE_PORT="+freePort(t))
	t.Cleanup(func() { p.compose(t, "down", "--volumes", "--timeout", "5") })
	p.compose(t, "up", "--detach")
	for _, service := range []string{"provider", "product", "corpus", "console"} {
		p.awaitHealth(t, service, "healthy")
	}
	return p
}

func freePort(t *testing.T) string {
	t.Helper()
	listener, err := (&net.ListenConfig{}).Listen(t.Context(), "tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer func() { _ = listener.Close() }()
	return strconv.Itoa(listener.Addr().(*net.TCPAddr).Port)
}

func (p *project) compose(t *testing.T, args ...string) string {
	t.Helper()
	line := append(append([]string{}, p.command...), "--project-name", p.name, "--file", filepath.Join(root, "compose.yaml"))
	line = append(line, args...)
	command := exec.Command(line[0], line[1:]...) // it also cleans up after the test's context
	command.Env = p.environ
	said, err := command.CombinedOutput()
	require.NoError(t, err, "%s", said)
	return string(said)
}

// container is the ID of a service's container.
func (p *project) container(t *testing.T, service string) string {
	t.Helper()
	id := ask(t, "ps", "--all", "--quiet", "--filter", "label=com.docker.compose.project="+p.name, "--filter", "label=com.docker.compose.service="+service)
	require.NotEmpty(t, id, service)
	return id
}

// state is what the engine says of a container.
type state struct {
	RestartCount int
	State        struct {
		Status   string
		ExitCode int
		Pid      int
		Health   struct{ Status string }
	}
	HostConfig struct {
		ReadonlyRootfs bool
		RestartPolicy  struct{ Name string }
	}
	NetworkSettings struct {
		Ports map[string][]struct{ HostIp string } //nolint:revive // the engine spells it so
	}
}

func inspect(t *testing.T, id string) state {
	t.Helper()
	var found state
	require.NoError(t, json.Unmarshal([]byte(ask(t, "inspect", "--format", "{{json .}}", id)), &found))
	return found
}

func (p *project) awaitHealth(t *testing.T, service, wanted string) {
	t.Helper()
	id := p.container(t, service)
	require.Eventually(t, func() bool { return inspect(t, id).State.Health.Status == wanted }, patience, poll,
		"%s is not %s:\n%s", service, wanted, lazily(func() string { return p.compose(t, "logs", "--tail", "20") }))
}

// lazily is a text that is only made when it is shown.
type lazily func() string

func (l lazily) String() string { return l() }

// process reads a file of a container's first process, as this machine sees it.
func process(t *testing.T, pid int, name string) string {
	t.Helper()
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/%s", pid, name))
	require.NoError(t, err)
	return string(text)
}

// tool runs the command line beside the project's database.
func (p *project) tool(t *testing.T, environ string, args ...string) string {
	t.Helper()
	line := []string{
		"run", "--rm", "--read-only", "--network", "none", "--volume", p.name + "_socket:/var/run/postgresql",
	}
	for variable := range strings.FieldsSeq(environ) {
		line = append(line, "--env", variable)
	}
	line = append(line, reference(t, "kesita"))
	out, err := docker.Docker(t.Context(), append(line, args...)...)
	require.NoError(t, err)
	return out
}

// followThePage types what test/scenario/README.md says to type once the project is up, with this project's port.
func (p *project) followThePage(t *testing.T) string {
	t.Helper()
	page, err := os.ReadFile(filepath.Join(root, "test/scenario/README.md"))
	require.NoError(t, err)
	lines := regexp.MustCompile(`(?s)docker compose up --detach\n(.*?)docker compose exec`).FindSubmatch(page)
	require.NotNil(t, lines)
	shell := exec.CommandContext(t.Context(), "sh", "-euc", strings.ReplaceAll(string(lines[1]), "15432", "$POSTGRES_PORT"))
	shell.Dir, shell.Env = root, p.environ
	said, err := shell.CombinedOutput()
	require.NoError(t, err, "%s", said)
	return string(said)
}

// compose.yaml runs one worker of each service that does its job; what an image promises holds for a process in it.
func TestComposeRunsOneWorkerOfEachService(t *testing.T) {
	p := up(t)
	const reader = "PRODUCT_DATABASE_URL=postgres://product_reader:s3cretOfSixteen16@/product?host=/var/run/postgresql"

	for _, service := range []string{"provider", "product", "corpus", "console"} {
		t.Run(service+"IsProcess1WithoutRights", func(t *testing.T) { p.holdsNoRights(t, service) })
	}

	t.Run("ItDoesItsJob", func(t *testing.T) {
		require.Contains(t, p.followThePage(t), "done")
		said := p.tool(t, "CORPUS_DATABASE_URL=postgres://corpus_api:s3cretOfSixteen16@/corpus?host=/var/run/postgresql", "corpus", "add", "--wait", "/documents")
		require.Regexp(t, `[1-9]\d* indexed`, said)
	})

	t.Run("TheConsoleCarriesTheCommandLineWithItsLogins", func(t *testing.T) {
		said := p.compose(t, "exec", "-T", "console", "kesita", "doctor")
		require.Equal(t, 2, strings.Count(said, "the fence was tried"), said)
	})

	t.Run("TheLeaseNamesTheBuild", func(t *testing.T) {
		require.Contains(t, p.tool(t, reader, "executors", "--output", "json"), `"build_version": "`+version+`"`)
		require.Contains(t, ask(t, "logs", p.container(t, "product")), `"version":"`+version+`","revision":"`+revision+`"`)
	})

	t.Run("TheHealthCheckFollowsTheDatabase", func(t *testing.T) {
		paused := time.Now()
		ask(t, "pause", p.container(t, "postgres"))
		p.awaitHealth(t, "product", "unhealthy")
		restarts := inspect(t, p.container(t, "product")).RestartCount
		if time.Since(paused) < timing.Production().Watchdog { // after that the worker ends by itself
			require.Zero(t, restarts, "not ready is no reason to restart")
		}
		ask(t, "unpause", p.container(t, "postgres"))
		p.awaitHealth(t, "product", "healthy")
	})

	t.Run("ACrashIsHealedByARestart", func(t *testing.T) {
		id := p.container(t, "corpus")
		before := inspect(t, id)
		require.NoError(t, syscall.Kill(before.State.Pid, syscall.SIGKILL))
		require.Eventually(t, func() bool { return inspect(t, id).RestartCount == before.RestartCount+1 }, patience, poll)
		p.awaitHealth(t, "corpus", "healthy")
	})

	t.Run("ASignalToProcess1IsAnOrderlyStop", func(t *testing.T) {
		id, began := p.container(t, "product"), time.Now()
		ask(t, "stop", "--time", "60", id)
		require.Less(t, time.Since(began), timing.Production().Shutdown)
		require.Zero(t, inspect(t, id).State.ExitCode)
		require.Regexp(t, `(?s)"state": "released"`, p.tool(t, reader, "executors", "--output", "json"))
	})
}

// holdsNoRights looks at the process from outside: it is the first one of its container, of user 65532, without any
// capability, on a root file system that nobody can write to.
func (p *project) holdsNoRights(t *testing.T, service string) {
	t.Helper()
	found := inspect(t, p.container(t, service))
	require.True(t, strings.HasPrefix(process(t, found.State.Pid, "cmdline"), "/service\x00"))
	status := process(t, found.State.Pid, "status")
	require.Regexp(t, `(?m)^NSpid:\s+\d+\s+1$`, status)
	require.Regexp(t, `(?m)^Uid:\s+65532\s+65532\s+65532\s+65532$`, status)
	require.Regexp(t, `(?m)^CapBnd:\s+0+$`, status)
	require.Regexp(t, `(?m)^NoNewPrivs:\s+1$`, status)
	require.True(t, found.HostConfig.ReadonlyRootfs)
	require.Regexp(t, `(?m)^\d+ \d+ \S+ \S+ / ro,`, process(t, found.State.Pid, "mountinfo"))
	require.Equal(t, "unless-stopped", found.HostConfig.RestartPolicy.Name)
	for port, bindings := range found.NetworkSettings.Ports {
		for _, binding := range bindings {
			require.Equal(t, "127.0.0.1", binding.HostIp, port)
		}
	}
}
