//go:build nightly

// Package containers_test brings the platform up in containers and takes it down, as make up and make down do.
package containers_test

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/deployment/providers/mirror"
	"github.com/kesita/platform/test/harness/engine"
)

const root = "../../.."

// builder returns a function that runs the program in the root of the source tree.
func builder(t *testing.T, name, state string) func(ctx context.Context, verb string, args ...string) (out string, err error) {
	t.Helper()
	program := filepath.Join(t.TempDir(), "scenario")
	out, err := exec.Command("bash", "../build.sh", "full", program).CombinedOutput()
	require.NoError(t, err, "%s", out)
	return func(ctx context.Context, verb string, args ...string) (string, error) {
		command := exec.CommandContext(ctx, program, append([]string{verb, "--name", name, "--state", state}, args...)...)
		command.Dir = root
		out, err := command.CombinedOutput()
		return string(out), err
	}
}

// One container is killed and one frozen; both come back, a second up finds what is there, and down leaves nothing.
func TestUpLosesContainersAndNothingElseAndDownLeavesNothing(t *testing.T) {
	name, state := fmt.Sprintf("kesita-test-%d", os.Getpid()), filepath.Join(t.TempDir(), "state")
	// An engine that up starts is ended by down: the test has one of its own, if any, to look with.
	e, giveBack, err := engine.Borrow(t.Context(), "kesita")
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, giveBack()) })
	scenario := builder(t, name, state)
	t.Cleanup(func() { _, _ = scenario(context.Background(), "down") })

	out, err := scenario(t.Context(), "up")
	require.NoError(t, err, out)
	t.Log(out)
	for _, told := range []string{`killed product-[12] in the middle of [1-9]`, `froze corpus-[12] in the middle of [1-9]`, `Every rule held\.`} {
		require.Regexp(t, told, out)
	}

	ports, err := e.Docker(t.Context(), "ps", "--filter", "label=com.kesita.environment="+name, "--format", "{{.Ports}}")
	require.NoError(t, err)
	require.Regexp(t, `127\.0\.0\.1:\d+->`, ports)
	require.NotRegexp(t, `(0\.0\.0\.0|::):\d+->`, ports, "a port is open to others than this machine")

	shell := regexp.MustCompile(`in another shell, first\n +(.+)\n`).FindStringSubmatch(out)
	require.NotNil(t, shell)
	said, err := exec.CommandContext(t.Context(), "sh", "-euc", shell[1]+"; kesita executors; kesita doctor").CombinedOutput()
	require.NoError(t, err, "%s", said) // also when the fence could not be tried, or refused nothing
	require.Equal(t, 4, strings.Count(string(said), " active "), "%s", said)

	address := regexp.MustCompile(`the console, in a browser\n +http://(.+@)(.+)\n`).FindStringSubmatch(out)
	require.NotNil(t, address)
	for token, want := range map[string]string{address[1]: "had no connection left or had fallen silent", "": "CONSOLE_TOKEN as the password"} {
		said, err = exec.CommandContext(t.Context(), "curl", "-s", "http://"+token+address[2]).CombinedOutput()
		require.NoError(t, err)
		require.Contains(t, string(said), want)
	}
	require.Contains(t, out, "docker exec "+name+"-console kesita doctor")
	examined, err := e.Docker(t.Context(), "exec", name+"-console", "kesita", "doctor")
	require.NoError(t, err)
	require.Equal(t, 2, strings.Count(examined, "the fence was tried"), examined)
	_, err = e.Docker(t.Context(), "exec", name+"-console", "kesita", "executors", "revoke", "00000000-0000-0000-0000-000000000001")
	require.ErrorContains(t, err, "lists those that are known", "only the owner gets that far")

	out, err = scenario(t.Context(), "up")
	require.NoError(t, err, out)

	out, err = scenario(t.Context(), "down")
	require.NoError(t, err, out)
	require.NoDirExists(t, state)
	for _, kind := range [][]string{{"container", "ls", "--all"}, {"network", "ls"}, {"volume", "ls"}} {
		left, err := e.Docker(t.Context(), append(kind, "--quiet", "--filter", "label=com.kesita.environment="+name)...)
		require.NoError(t, err)
		require.Empty(t, left, kind[0])
	}
	out, err = scenario(t.Context(), "down")
	require.NoError(t, err)
	require.Equal(t, "nothing is up\n", out)
}

// Fewer than two workers, images without an ID and the like are refused before anything is made.
func TestTheEnvironmentRefusesASingleWorker(t *testing.T) {
	folder := t.TempDir()
	require.NoError(t, os.CopyFS(folder, os.DirFS(filepath.Join(root, "environments", "local"))))
	text, err := os.ReadFile(filepath.Join(folder, "tests", "refusals.tftest.hcl"))
	require.NoError(t, err)
	declared := len(regexp.MustCompile(`(?m)^run "`).FindAll(text, -1))
	configuration, err := mirror.Prepare(t.Context(), os.Stderr, "docker")
	require.NoError(t, err)
	for _, args := range [][]string{{"init", "-input=false", "-no-color"}, {"test", "-no-color"}} {
		command := exec.CommandContext(t.Context(), "terraform", args...)
		command.Dir, command.Env = folder, append(os.Environ(), "TF_CLI_CONFIG_FILE="+configuration)
		out, err := command.CombinedOutput()
		require.NoError(t, err, "%s", out)
		if args[0] == "test" {
			require.Contains(t, string(out), fmt.Sprintf("Success! %d passed, 0 failed.", declared))
		}
	}
}
