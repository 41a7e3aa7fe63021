//go:build infrastructure

package suite_test

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/gruntwork-io/terratest/modules/terraform"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/cmd/kesita/release"
	"github.com/kesita/platform/infra/verify/parts"
	"github.com/kesita/platform/test/deployment/verify/request"
	"github.com/kesita/platform/test/deployment/verify/scenario"
)

const (
	stagingRoot = "environments/kubernetes/staging"
	runbooks    = "https://runbooks.invalid/kesita"
)

// site is a Terraform root that is applied to one namespace. It is the scenario.Platform of Kubernetes.
type site struct {
	*kubernetes
	namespace string
	options   *terraform.Options

	// inspect sets these.
	foundation foundation
	apps       map[string]parts.App
	platform   *parts.Cluster
	authority  string // file with the certificate of the database's authority; empty for a public one

	// These are set only where the suite provides the surroundings.
	addresses    map[string]string // of the fixtures' Services, by name
	tunnel       string            // a local address that leads to the database
	nodeSelector map[string]string // nil lets the workers run on any node
	nameless     bool              // the database's certificate names no host, as on Cloud SQL
}

// foundation is the part of the Terraform variable of that name that says how to log in to the databases.
type foundation struct {
	Name      string
	Namespace release.Namespace
	Database  struct {
		Host      string
		Port      int
		Authority struct {
			ConfigMap   string `json:"config_map"`
			Secret, Key string
			VerifyHost  *bool `json:"verify_host"`
		} `json:"certificate_authority"`
	}
	Services map[string]struct {
		Database  string
		Logins    map[string]string
		Passwords map[string]secretKey
	}
}

type secretKey struct{ Name, Key string }

// deployedSite is a staging that somebody has applied from a Terraform root.
func (c *kubernetes) deployedSite(t *testing.T, folder string) *site {
	require.FileExists(t, filepath.Join(folder, request.FoundationFile), "see test/deployment/README.md")
	s := &site{kubernetes: c, options: scenario.RootOptions(folder)}
	terraform.InitContext(t, t.Context(), s.options)
	s.inspect(t)
	return s
}

// apply applies a copy of a Terraform root, with its real backend, and destroys it when the test ends.
func (s *site) apply(t *testing.T, source string, digests release.Digests, services map[string]any) {
	s.writeRoot(t, source, services)
	t.Cleanup(func() { s.destroy(t) })
	s.release(t, digests)
	s.inspect(t)
	t.Logf("applied %s to the namespace %s", source, s.namespace)
}

// writeRoot copies a Terraform root, gives it the site's foundation, and initializes it.
func (s *site) writeRoot(t *testing.T, source string, services map[string]any) {
	copied := copyRoot(t, source)
	s.writeFoundation(t, copied, s.namespace, services)
	s.options = scenario.RootOptions(copied)
	terraform.InitContext(t, t.Context(), s.options)
}

// writeFoundation writes the site's variables into a Terraform root, and a backend.hcl that keeps the state in the namespace state.
func (s *site) writeFoundation(t *testing.T, folder, state string, services map[string]any) {
	variables, err := json.Marshal(map[string]any{"runbook_base_url": runbooks, "foundation": map[string]any{
		"name": s.namespace, "namespace": s.identity(t), "registry": map[string]any{"login_server": *registry}, "services": services,
		"scheduling": map[string]any{"node_selector": s.nodeSelector},
		"database": map[string]any{
			"host": s.addresses["database"], "connections": 400, "administrator": "postgres",
			"certificate_authority": map[string]any{"config_map": "authority", "key": "ca.crt", "verify_host": !s.nameless},
		},
	}})
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(filepath.Join(folder, request.FoundationFile), variables, 0o600))
	require.NoError(t, os.WriteFile(filepath.Join(folder, "backend.hcl"), fmt.Appendf(nil, "namespace = %q\n", state), 0o600))
}

// configure adds a line to the first service in the main.tf of the site's copy of its root.
func (s *site) configure(t *testing.T, line string) (restore func()) {
	return configure(t, s.options.TerraformDir, line)
}

func configure(t *testing.T, folder, line string) (restore func()) {
	file := filepath.Join(folder, "main.tf")
	before, err := os.ReadFile(file)
	require.NoError(t, err)
	at := regexp.MustCompile(`services = \{\s+\w+ = \{\n`).FindIndex(before)
	require.NotNil(t, at, "%s has no service", file)
	require.NoError(t, os.WriteFile(file, slices.Concat(before[:at[1]], []byte(line+"\n"), before[at[1]:]), 0o600))
	return func() { require.NoError(t, os.WriteFile(file, before, 0o600)) }
}

// release makes the digests the site's release, and applies it.
func (s *site) release(t *testing.T, digests release.Digests) {
	require.NoError(t, digests.Write(s.options.TerraformDir))
	terraform.ApplyContext(t, t.Context(), s.options)
}

// destroy leaves a site whose test failed to the deletion of its namespace, which cannot hang on the same fault.
func (s *site) destroy(t *testing.T) {
	if t.Failed() {
		return
	}
	terraform.DestroyContext(t, context.WithoutCancel(t.Context()), s.options)
	scenario.Await(t, "the destroyed pods are gone", func() bool { return len(s.pods(t, s.namespace, "app.kubernetes.io/part-of=kesita")) == 0 })
}

// copyRoot copies the code of a Terraform root, without the variables and the state that the checkout may have for a real deployment.
func copyRoot(t *testing.T, source string) (copied string) {
	checkout, err := filepath.Abs(root)
	require.NoError(t, err)
	tree := t.TempDir()
	for _, shared := range []string{"infra", "modules"} {
		require.NoError(t, os.Symlink(filepath.Join(checkout, shared), filepath.Join(tree, shared)))
	}
	copied = filepath.Join(tree, source)
	require.NoError(t, os.MkdirAll(copied, 0o700))
	files, err := filepath.Glob(filepath.Join(checkout, source, "*.tf"))
	require.NoError(t, err)
	for _, file := range files {
		text, err := os.ReadFile(file)
		require.NoError(t, err)
		require.NoError(t, os.WriteFile(filepath.Join(copied, filepath.Base(file)), text, 0o600))
	}
	return copied
}

// inspect reads what was deployed, from the root's variables and outputs.
func (s *site) inspect(t *testing.T) {
	text, err := os.ReadFile(filepath.Join(s.options.TerraformDir, request.FoundationFile))
	require.NoError(t, err)
	require.NoError(t, json.Unmarshal(text, &struct{ Foundation *foundation }{&s.foundation}))
	s.namespace = s.foundation.Namespace.Name
	outputs := parts.ReadRoot(t, s.options)
	s.apps, s.platform = outputs.Apps, parts.OpenCluster(t, outputs)
	var certificate string
	switch a := s.foundation.Database.Authority; {
	case a.ConfigMap != "":
		certificate = get[struct{ Data map[string]string }](t, s.kubernetes, s.path("configmaps", a.ConfigMap)).Data[cmp.Or(a.Key, "ca.crt")]
	case a.Secret != "":
		certificate = s.secret(t, secretKey{a.Secret, cmp.Or(a.Key, "ca.crt")})
	default:
		return
	}
	s.authority = filepath.Join(t.TempDir(), "ca.crt")
	require.NoError(t, os.WriteFile(s.authority, []byte(certificate), 0o600))
}

// path is the API's path of something in the site's namespace.
func (s *site) path(elements ...string) string {
	return "/api/v1/namespaces/" + s.namespace + "/" + strings.Join(elements, "/")
}

func (s *site) identity(t *testing.T) release.Namespace {
	found := get[struct{ Metadata metadata }](t, s.kubernetes, "/api/v1/namespaces/"+s.namespace).Metadata
	return release.Namespace{Name: found.Name, UID: found.UID}
}

func (s *site) secret(t *testing.T, at secretKey) string {
	return string(get[struct{ Data map[string][]byte }](t, s.kubernetes, s.path("secrets", at.Name)).Data[at.Key])
}

// locate returns the URL of one of a service's logins, with the password from its Secret.
func (s *site) locate(t *testing.T, service, login string) string {
	f := s.foundation
	password := s.secret(t, cmp.Or(f.Services[service].Passwords[login], secretKey{f.Name + "-" + service + "-database", login}))
	database := cmp.Or(f.Services[service].Database, service)
	user := url.UserPassword(cmp.Or(f.Services[service].Logins[login], database+"_"+login), password)
	host := net.JoinHostPort(f.Database.Host, strconv.Itoa(cmp.Or(f.Database.Port, 5432)))
	return s.reach(&url.URL{Scheme: "postgres", User: user, Host: host, Path: database})
}

// reach turns a URL that a pod uses into one for this machine.
func (s *site) reach(login *url.URL) string {
	query := url.Values{"sslmode": {"verify-full"}}
	if s.authority != "" {
		query.Set("sslrootcert", s.authority)
	}
	if verify := s.foundation.Database.Authority.VerifyHost; verify != nil && !*verify {
		query.Set("sslmode", "verify-ca")
	}
	login.RawQuery = query.Encode()
	s.useTunnel(login)
	return login.String()
}

func (s *site) useTunnel(login *url.URL) { login.Host = cmp.Or(s.tunnel, login.Host) }

// OwnerURL returns the URL with which a service's migration logs in, as this machine can use it.
func (s *site) OwnerURL(t *testing.T, service string) string {
	return s.reach(s.platform.OwnerURL(t, service))
}

// workers returns the pods of a service that are not being deleted.
func (s *site) workers(t *testing.T, service string) []pod {
	return slices.DeleteFunc(s.pods(t, s.namespace, s.apps[service].Selector), pod.terminating)
}

func (s *site) workerNames(t *testing.T, service string) (found []string) {
	for _, worker := range s.workers(t, service) {
		found = append(found, worker.Metadata.Name)
	}
	return found
}

func (s *site) Running(t *testing.T) release.Digests { return s.platform.Running(t) }

func (s *site) LostWorkerAlert(host string) parts.Alert { return s.platform.LostWorkerAlert(host) }

func (s *site) Replicas(t *testing.T, service string) (found []scenario.Replica) {
	for _, worker := range s.workers(t, service) {
		found = append(found, scenario.Replica{Ready: worker.ready(), Restarts: worker.restarts()})
	}
	return found
}

func (s *site) Scale(t *testing.T, service string, replicas int) (repair string) {
	s.kubectl(t, "scale", "deployment", s.apps[service].Name, "--namespace", s.namespace, "--replicas", strconv.Itoa(replicas))
	// The console waits for the workers, so both Deployments change, and the record of each one's rollout is replaced.
	return "2 added, 2 changed, 2 destroyed"
}
