//go:build infrastructure

package infra_test

import (
	"context"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/gruntwork-io/terratest/modules/logger"
	"github.com/gruntwork-io/terratest/modules/terraform"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/infra/verify/parts"
	"github.com/kesita/platform/test/deployment/azure"
	"github.com/kesita/platform/test/deployment/azure/replica"
	"github.com/kesita/platform/test/deployment/azure/staging"
	"github.com/kesita/platform/test/deployment/providers/mirror"
)

// patience bounds every wait: more than the longest takes on a busy machine.
const patience = 6 * time.Minute

// port is where workers answer.
const port = 8080

// site is a deployment of environments/staging, and what is outside of it.
type site struct {
	*staging.Site
	// images are the release under test.
	images map[string]staging.Image
	// azure is what everybody sees of it who may sign in.
	azure *parts.Subscription
	// server is the path of the database server that the workers use.
	server string
	// home is where the commands of a page run, if not in the folder above the two configurations.
	home string
	// env leads Terraform to the stand-in.
	env      []string
	options  *terraform.Options
	provider *provision
	library  *library
	pager    *pager
}

// open prepares a subscription for staging; nothing is applied. It leaves out the rules over metrics, for which the provider waits minutes:
// the new user and test/deployment/verify apply them.
func open(t *testing.T, options azure.Options, images map[string]staging.Image) *site {
	t.Helper()
	made, err := staging.Prepare(t.Context(), azure.Start(t, options), source, t.TempDir(), images)
	require.NoError(t, err)
	s := surround(t, made, images)
	s.allow(t, libraryHosts)
	s.rewrite(t, "../../../modules/operations/database.tf", "for_each = local.database_metrics", "for_each = {}")
	require.NoError(t, s.pager.subscribe(t.Context(), s))
	terraform.InitContext(t, t.Context(), s.options)
	return s
}

// libraryHosts has the addresses at which a replica finds what is exposed.
const libraryHosts = libraryName + ",127.0.1.0/24"

// surround starts what is outside of a deployment.
func surround(t *testing.T, made *staging.Site, images map[string]staging.Image) *site {
	t.Helper()
	s := &site{
		Site: made, images: images, server: made.Server(),
		provider: newProvider(t), library: newLibrary(t), pager: newPager(t, made.Cloud),
	}
	s.Cloud.Expose(staging.Provider, s.provider.address)
	s.Cloud.Expose(libraryName, s.library.address)
	configuration, err := mirror.Prepare(t.Context(), os.Stderr, "azurerm")
	require.NoError(t, err)
	s.env = append(s.Cloud.Env(), "TF_CLI_CONFIG_FILE="+configuration, "HOME="+t.TempDir(), "KESITA_INFRA="+programs)
	environment := map[string]string{}
	for _, pair := range s.env {
		name, value, _ := strings.Cut(pair, "=")
		environment[name] = value
	}
	s.options = &terraform.Options{
		TerraformDir: made.Folder, TerraformBinary: program("terraform"), EnvVars: environment, NoColor: true, Lock: true, Logger: logger.Discard,
		Parallelism: staging.Parallelism,
	}
	s.azure, err = parts.OpenSubscription(t.Context(), environment)
	require.NoError(t, err)
	return s
}

// allow lets the corpus read from hosts, as worker/corpus/README.md says.
func (s *site) allow(t *testing.T, hosts string) {
	t.Helper()
	const settings = "corpus  = { replicas = { min = 2, max = 2 }, environment_variables = { "
	s.rewrite(t, "main.tf", settings, settings+`WEB_HOSTS = "`+hosts+`", `)
}

// lay applies the foundation.
func (s *site) lay(t *testing.T) {
	t.Helper()
	require.NoError(t, s.Lay(t.Context(), s.env))
}

// another writes a release in which one image has a new digest.
func (s *site) another(t *testing.T, name string) {
	t.Helper()
	require.NoError(t, s.Release(merged(s.images, map[string]staging.Image{name: {Program: program(name), Pinned: []string{"KESITA_INFRA=second"}}})))
}

// apply applies the workers.
func (s *site) apply(t *testing.T) {
	t.Helper()
	terraform.ApplyContext(t, t.Context(), s.options)
}

// with are the options with a change.
func (s *site) with(t *testing.T, change func(*terraform.Options)) *terraform.Options {
	t.Helper()
	changed, err := s.options.Clone()
	require.NoError(t, err)
	change(changed)
	return changed
}

// requireNoChange plans and finds that nothing is to be done.
func (s *site) requireNoChange(t *testing.T) {
	t.Helper()
	if terraform.PlanExitCodeContext(t, t.Context(), s.options) != 0 {
		require.Fail(t, "the plan is not empty", terraform.PlanContext(t, t.Context(), s.options))
	}
}

// url leads to a service's database as one of its logins: owner, worker, api or reader.
func (s *site) url(service, login string) string {
	name := service + "_" + login
	return s.Cloud.Databases.Find(s.server).URL(name, s.Password(name), service)
}

// administrator leads to the server as whom it was made for.
func (s *site) administrator() string {
	return s.Cloud.Databases.Find(s.server).URL("kesita_administrator", s.Password("administrator"), "postgres")
}

// kesita runs the command line as somebody who has every login; what it changes, it changes in one service's database.
func (s *site) kesita(t *testing.T, service string, arguments ...string) string {
	t.Helper()
	command := exec.CommandContext(t.Context(), program("kesita"), arguments...)
	command.Env = []string{"HOME=" + t.TempDir(), "PATH=" + os.Getenv("PATH")}
	if service != "" {
		command.Env = append(command.Env, "OPERATOR_DATABASE_URL="+s.url(service, "owner"))
	}
	for _, service := range staging.Services() {
		prefix := strings.ToUpper(service) + "_"
		command.Env = append(command.Env, prefix+"DATABASE_URL="+s.url(service, "owner"))
	}
	out, err := command.CombinedOutput()
	require.NoError(t, err, "kesita %s: %s", arguments, out)
	return string(out)
}

// replicas are those of a service's active revisions.
func (s *site) replicas(service string) []*replica.Replica {
	return s.Cloud.Apps.Running(s.App(service))
}

// awaitReplicas waits until a condition holds of a service's replicas.
func (s *site) awaitReplicas(t *testing.T, service, what string, holds func([]*replica.Replica) bool) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	if err := s.Cloud.Apps.Await(ctx, s.App(service), holds); err != nil {
		for _, one := range s.replicas(service) {
			t.Logf("%s: %+v", one.Name(), one.State())
		}
		require.Fail(t, "waited in vain until "+what)
	}
}

// ready is that two replicas are there and ready.
func ready(replicas []*replica.Replica) bool {
	count := 0
	for _, one := range replicas {
		if one.State().Ready {
			count++
		}
	}
	return len(replicas) == 2 && count == 2
}

// entries are a service's console lines that hold all of the texts.
func (s *site) entries(service string, texts ...string) []entry {
	var found []entry
	for _, line := range s.Cloud.Console.Entries() {
		if line.App != s.Name+"-"+service && service != "" {
			continue
		}
		if one := parse(line); one.holds(texts) {
			found = append(found, one)
		}
	}
	return found
}

// await waits until a condition holds; it looks often.
func await(t *testing.T, what string, holds func() bool) {
	t.Helper()
	const often = 50 * time.Millisecond
	awaitEach(t, often, what, holds)
}

// awaitEach is await for who must not be asked that often.
func awaitEach(t *testing.T, often time.Duration, what string, holds func() bool) {
	t.Helper()
	limit, next := time.NewTimer(patience), time.NewTicker(often)
	defer limit.Stop()
	defer next.Stop()
	for !holds() {
		select {
		case <-next.C:
		case <-limit.C:
			require.FailNow(t, "waited in vain until "+what)
		case <-t.Context().Done():
			require.FailNow(t, "the test ended before "+what)
		}
	}
}

// listen serves until the test ends and answers its address.
func listen(t *testing.T, handler http.Handler) string {
	t.Helper()
	server := httptest.NewServer(handler)
	t.Cleanup(func() {
		server.CloseClientConnections()
		server.Close()
	})
	return strings.TrimPrefix(server.URL, "http://")
}

// merged is both maps.
func merged(a, b map[string]staging.Image) map[string]staging.Image {
	result := maps.Clone(a)
	maps.Copy(result, b)
	return result
}

// substitute replaces a text of a file that must be there once; the answer puts the file back.
func substitute(t *testing.T, name, old, replacement string) (restore func()) {
	t.Helper()
	before, err := os.ReadFile(name)
	require.NoError(t, err)
	require.Equal(t, 1, strings.Count(string(before), old), old)
	require.NoError(t, os.WriteFile(name, []byte(strings.Replace(string(before), old, replacement, 1)), 0o600))
	return func() {
		t.Helper()
		require.NoError(t, os.WriteFile(name, before, 0o600))
	}
}
