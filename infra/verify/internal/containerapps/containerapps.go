// Package containerapps is a staging on Azure or in its simulation, as the scenarios see it. It uses only what Azure offers.
package containerapps

import (
	"maps"
	"net/url"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/gruntwork-io/terratest/modules/terraform"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/cmd/kesita/release"
	"github.com/kesita/platform/infra/verify/internal/root"
	"github.com/kesita/platform/infra/verify/internal/subscription"
	"github.com/kesita/platform/infra/verify/internal/suite"
)

// Staging is the suite.Platform of Azure.
type Staging struct {
	options *terraform.Options
	azure   *subscription.Subscription
	apps    map[string]root.App
	server  string // the resource ID of the database server
}

// Open signs in with the variables that Terraform gets, and finds what a root has deployed.
func Open(t *testing.T, applied *root.Root) *Staging {
	azure, err := subscription.Open(t.Context(), applied.Environ())
	require.NoError(t, err)
	s := &Staging{options: applied.Options, azure: azure, apps: applied.Apps}
	s.server = s.serverOf(t, s.Services()[0])
	return s
}

// serverOf returns the resource ID of the server that a service's migration connects to.
func (s *Staging) serverOf(t *testing.T, service string) string {
	variables, err := s.azure.Variables(t.Context(), s.job(service))
	require.NoError(t, err)
	login := suite.LoginURL(t, variables)
	require.NotNil(t, login, "the migration of %s has no DATABASE_URL", service)
	group, _, _ := strings.Cut(s.apps[service].ID, "/providers/")
	name, _, _ := strings.Cut(login.Hostname(), ".")
	return group + "/providers/Microsoft.DBforPostgreSQL/flexibleServers/" + name
}

// Services returns the names of the deployed services, in order.
func (s *Staging) Services() []string { return slices.Sorted(maps.Keys(s.apps)) }

// Secret reads a secret from the vault at a URI.
func (s *Staging) Secret(t *testing.T, vault, name string) string {
	value, err := s.azure.Secret(t.Context(), vault, name)
	require.NoError(t, err)
	return value
}

// Identity implements suite.Platform.
func (s *Staging) Identity() release.Evidence {
	return release.Evidence{ResourceManager: s.azure.Endpoint(), Database: s.server}
}

// LostWorkerAlert implements suite.Platform. An installation's rules are named after its resource group.
func (s *Staging) LostWorkerAlert(string) suite.Alert {
	group, _, _ := strings.Cut(s.server, "/providers/")
	return suite.Alert{Name: path.Base(group) + "-executor-watchdog"}
}

func (s *Staging) job(service string) string {
	return strings.Replace(s.apps[service].ID, "/containerApps/", "/jobs/", 1) + "-job"
}

// Running implements suite.Platform.
func (s *Staging) Running(t *testing.T) release.Digests { return suite.DigestsOf(t, s.Images(t)) }

// Images implements suite.Platform.
func (s *Staging) Images(t *testing.T) []string {
	var resources []string
	for service, app := range s.apps {
		resources = append(resources, app.ID, s.job(service))
	}
	group, _, _ := strings.Cut(resources[0], "/providers/")
	all, err := s.azure.Resources(t.Context(), path.Base(group))
	require.NoError(t, err)
	console := path.Dir(resources[0]) + "/" + path.Base(group) + "-console"
	if slices.ContainsFunc(all, func(id string) bool { return strings.EqualFold(id, console) }) {
		resources = append(resources, console)
	}
	var images []string
	for _, resource := range resources {
		reference, err := s.azure.Image(t.Context(), resource)
		require.NoError(t, err)
		images = append(images, reference)
	}
	return images
}

// Replicas implements suite.Platform.
func (s *Staging) Replicas(t *testing.T, service string) (found []suite.Replica) {
	replicas, err := s.azure.Replicas(t.Context(), s.apps[service].ID)
	require.NoError(t, err)
	for _, one := range replicas {
		found = append(found, suite.Replica{Ready: one.Ready, Restarts: one.Restarts})
	}
	return found
}

// OwnerURL implements suite.Platform.
func (s *Staging) OwnerURL(t *testing.T, service string) *url.URL {
	found := s.loginOf(t, s.job(service))
	require.NotNil(t, found, "the migration of %s has no password; the suite cannot sign in with a managed identity", service)
	return found
}

// WorkerURL implements suite.Platform.
func (s *Staging) WorkerURL(t *testing.T, service string) *url.URL {
	return s.loginOf(t, s.apps[service].ID)
}

func (s *Staging) loginOf(t *testing.T, resource string) *url.URL {
	variables, err := s.azure.Variables(t.Context(), resource, "PGPASSWORD")
	require.NoError(t, err)
	login := suite.LoginURL(t, variables)
	if login == nil || variables["PGPASSWORD"] == "" {
		return nil
	}
	return login
}

// Scale changes the number of replicas without Terraform, and returns the summary that the next apply must print.
// Each change of the scale makes a new revision, so that apply changes the app and replaces the resource that waits for it.
func (s *Staging) Scale(t *testing.T, service string, replicas int) (repair string) {
	require.NoError(t, s.azure.Scale(t.Context(), s.apps[service].ID, int32(replicas)))
	return "1 added, 1 changed, 1 destroyed"
}

// RollOut implements suite.Platform. It changes the scale, and applies the configured one again. Both make a new revision.
func (s *Staging) RollOut(t *testing.T, service string) {
	s.Scale(t, service, 1)
	terraform.ApplyContext(t, t.Context(), s.options)
}

// RestartDatabase restarts the database server.
func (s *Staging) RestartDatabase(t *testing.T) {
	require.NoError(t, s.azure.Restart(t.Context(), s.server))
}
