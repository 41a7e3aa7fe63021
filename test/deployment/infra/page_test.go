//go:build infrastructure

package infra_test

import (
	"bytes"
	"cmp"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gruntwork-io/terratest/modules/terraform"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/deployment/azure"
	"github.com/kesita/platform/test/deployment/azure/catalog"
	"github.com/kesita/platform/test/deployment/azure/replica"
	"github.com/kesita/platform/test/deployment/azure/staging"
)

// roleDelay is longer than the provider's own wait after a role, and all that follows until the first job.
const roleDelay = time.Minute

// examples/complete from an empty folder outside of the repository and an empty subscription, by the commands of the pages.
func TestANewUserFollowsThePages(t *testing.T) {
	t.Parallel()
	made := staging.At(azure.Start(t, azure.Options{Run: true, Pace: pace, RoleDelay: roleDelay}), t.TempDir(), "acme")
	made.Global = "acme-kesita"
	s, repository := surround(t, made, release()), t.TempDir()
	s.env = append(s.env, fmt.Sprint("TF_VAR_role_propagation_seconds=", roleDelay.Seconds()))
	inOrder(t, []step{
		{"TheFoundationIsCreatedFromNothing", func(t *testing.T) { s.theFoundationIsCreated(t, repository) }},
		{"TheFirstApplyEndsWithReadyWorkersThoughRolesAreLate", s.noneIsReadyTooEarly},
		{"NoWorkerAndNoStateHasAnOwnersPassword", s.passwordsStayWhereTheyBelong},
		{"TheConsoleHasTheLoginsOfAnOperator", s.theConsoleHasItsLogins},
		{"AFailedMigrationLeavesTheWorkersAlone", s.aFailedMigrationChangesNoApp},
		{"APasswordIsChanged", s.aPasswordIsChanged},
		{"ARestoredServerCompletesTheWork", s.aRestoredServerCompletesTheWork},
		{"DestroyLeavesNothing", func(t *testing.T) {
			s.follow(t, "azure-tasks.md", "Remove everything")
			require.Empty(t, s.Cloud.Paths())
		}},
	})
}

// follow writes the files and runs the commands of one section of a page. What they export stays set, as in a person's shell.
func (s *site) follow(t *testing.T, page, heading string, variables ...string) {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(source, "docs", page))
	require.NoError(t, err)
	_, section, _ := strings.Cut(string(text), "## "+heading+"\n")
	section, _, _ = strings.Cut(section, "\n##")
	blocks := regexp.MustCompile("(?s)```(?:sh|hcl (\\S+))\n(.*?)```").FindAllStringSubmatch(section, -1)
	require.NotEmpty(t, blocks, heading)
	folder, yes := cmp.Or(s.home, filepath.Dir(s.Folder)), fmt.Sprint("-auto-approve -no-color -parallelism=", staging.Parallelism)
	for _, block := range blocks {
		if block[1] != "" {
			require.NoError(t, os.WriteFile(filepath.Join(folder, block[1]), []byte(block[2]), 0o600))
			continue
		}
		shell(t, folder, "touch exported; . ./exported\n"+block[2]+"export -p | sed -n /TF_VAR_/p >exported",
			slices.Concat(s.env, variables, []string{"TF_CLI_ARGS_apply=" + yes, "TF_CLI_ARGS_destroy=" + yes})...)
	}
}

func shell(t *testing.T, folder, script string, variables ...string) {
	t.Helper()
	command := exec.CommandContext(t.Context(), "nice", "-n", "10", "sh", "-euc", script)
	var said bytes.Buffer
	command.Dir, command.Env, command.Stderr = folder, append(os.Environ(), variables...), &said
	require.NoError(t, command.Run(), "%s\n%s", script, &said)
}

// The stand-in has no storage for states and no registry to push to: states are local, and images are handed to it.
func (s *site) theFoundationIsCreated(t *testing.T, repository string) {
	publish(t, repository)
	s.follow(t, "deploy.md", "Copy the complete example", "KESITA=file://"+repository, "VERSION=v1")
	for _, state := range []string{s.Foundation, s.Folder} {
		keepStateLocally(t, state)
	}
	s.allow(t, libraryHosts)
	require.NoError(t, s.Release(s.images))
	s.follow(t, "deploy.md", "Create their foundation", "PROVIDER_URL=http://"+staging.Provider)
}

// publish makes an empty folder a git repository of the modules and the examples, with the tag v1.
func publish(t *testing.T, repository string) {
	t.Helper()
	shell(t, source, `cp -R modules infra examples "$TO"; cd "$TO"
		git init -q; git add .; git -c user.name=test -c user.email=test@example.com commit -qm v1; git tag v1`, "TO="+repository, "HOME="+repository)
}

func keepStateLocally(t *testing.T, configuration string) {
	t.Helper()
	shell(t, configuration, `printf 'terraform {\n backend "local" {}\n}\n' >backend_override.tf; : >backend.hcl`)
}

func environOf(t *testing.T, one *replica.Replica) string {
	t.Helper()
	environ, err := os.ReadFile(fmt.Sprintf("/proc/%d/environ", one.State().Containers[0].PID))
	require.NoError(t, err)
	return string(environ)
}

func (s *site) passwordsStayWhereTheyBelong(t *testing.T) {
	secrets := s.Cloud.Below(s.Cloud.Subscription(), catalog.Vault+"/secrets")
	for service, wanted := range map[string][]string{"product": {"product-provider-url", "product-worker"}, "corpus": {"corpus-worker"}} {
		app := s.Cloud.Find(s.App(service))
		var readable []string
		for identity := range app.Object("identity", "userAssignedIdentities") {
			for _, secret := range secrets {
				address := "https://" + s.Global + ".vault.azure.net/secrets/" + secret.Text("name")
				if _, err := catalog.Secret(s.Cloud, s.Cloud.Subscription(), address, catalog.Principal(app, identity)); err == nil {
					readable = append(readable, secret.Text("name"))
				}
			}
		}
		require.Equal(t, wanted, readable)
		environ := environOf(t, s.replicas(service)[0])
		require.Contains(t, environ, "="+s.Password(service+"_worker")+"\x00")
		require.NotContains(t, environ, s.Password(service+"_owner"))
	}
	for _, folder := range []string{s.Foundation, s.Folder} {
		state, err := os.ReadFile(filepath.Join(folder, "terraform.tfstate"))
		require.NoError(t, err)
		for _, secret := range secrets {
			require.Zero(t, strings.Count(string(state), secret.Text("properties", "value")), "%s is in a state", secret.Text("name"))
		}
	}
}

// What exec does: a second process in the container, with its variables.
func (s *site) theConsoleHasItsLogins(t *testing.T) {
	console := s.replicas("console")[0]
	require.Equal(t, http.StatusUnauthorized, console.Ask(t.Context(), "/", port))
	for _, line := range []string{"doctor", "migrate"} { // as reader and worker; as owner
		command := exec.CommandContext(t.Context(), "nsenter", "--target", fmt.Sprint(console.State().Containers[0].PID), "--mount", "--net", "/service", line)
		command.Env = strings.Split(environOf(t, console), "\x00")
		said, err := command.CombinedOutput()
		require.NoError(t, err, "%s: %s", line, said)
	}
}

// The image of the job is a program that cannot migrate.
func (s *site) aFailedMigrationChangesNoApp(t *testing.T) {
	before := s.Cloud.Find(s.App("product"))
	broken := staging.Image{Program: program("poisoned")}
	require.NoError(t, s.Release(merged(s.images, map[string]staging.Image{"kesita": broken, "product": broken})))
	_, err := terraform.ApplyContextE(t, t.Context(), s.with(t, func(o *terraform.Options) { o.Targets = []string{"module.workers.module.service"} }))
	require.Error(t, err)
	require.Regexp(t, `status\s+Failed`, err.Error())
	require.Equal(t, before, s.Cloud.Find(s.App("product")))
	require.NoError(t, s.Release(s.images))
}

func (s *site) aPasswordIsChanged(t *testing.T) {
	old, other := s.Password("product_worker"), s.Password("product_api")
	s.follow(t, "azure-tasks.md", "Change a password")
	require.NotEqual(t, old, s.Password("product_worker"))
	require.Equal(t, other, s.Password("product_api"))
	s.awaitReplicas(t, "product", "two are ready", ready)
	for _, one := range s.replicas("product") {
		require.Contains(t, environOf(t, one), s.Password("product_worker"))
	}
}

// The backup has finished work, and work that waits for ever on the old server.
func (s *site) aRestoredServerCompletesTheWork(t *testing.T) {
	tasks := s.desk(t, "product")
	finished := tasks.submit(t, "finished", 1)
	tasks.awaitDone(t, finished)
	refuse(t, tasks, "dbos.workflow_status", "57014",
		fmt.Sprint("new.queue_name = 'product-run' and new.status = 'PENDING' and inet_server_port() = ", s.Cloud.Databases.Find(s.server).Port()))
	waiting := tasks.submit(t, "waiting", limit)
	s.follow(t, "restore.md", "2. Restore and move the workers", "NEW_SERVER=acme-restored", "POINT_IN_TIME="+time.Now().UTC().Format(time.RFC3339))
	require.NotNil(t, s.Cloud.Find(s.server), "the old server was deleted")
	require.Zero(t, tasks.number(t, inStateSQL, waiting, "SUCCESS"))
	require.NoError(t, s.Cloud.Delete(t.Context(), s.server))
	s.server = s.Path(catalog.Server, "acme-restored")
	s.desk(t, "product").requireOnce(t, slices.Concat(finished, waiting))
	s.awaitTwoReady(t)
}
