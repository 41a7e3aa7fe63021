//go:build infrastructure

package suite_test

import (
	"maps"
	"net/url"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/deployment/verify/request"
	"github.com/kesita/platform/test/deployment/verify/scenario"
)

// These methods make a site the scenario.Host and the scenario.Signaller of a team's own service.

// verifyOwn runs those scenarios of a team's own service that choose returns.
func (s *site) verifyOwn(t *testing.T, asked request.Request, choose func([]scenario.Step[*scenario.Own]) []scenario.Step[*scenario.Own]) *evidence {
	steps := scenario.OwnSteps(asked)
	seen := expect(t, asked.Root, names(steps))
	own := &scenario.Own{Request: asked, Host: s, Signaller: s, Options: s.options}
	own.Open(t, slices.Sorted(maps.Keys(s.apps)))
	seen.about(t, s, func() { seen.add(scenario.Run(t, own, choose(steps))) })
	return seen
}

func (s *site) OwnerURL(t *testing.T, service string) string {
	migrations := s.migrations(t, service)
	require.NotEmpty(t, migrations, "%s has no migration, whose login the suite needs", service)
	found := s.loginOf(t, migrations[0].Spec.Template.Spec)
	require.NotEmpty(t, found, "the migration of %s has no DATABASE_URL", service)
	return found
}

func (s *site) WorkerURL(t *testing.T, service string) string {
	workers := s.workers(t, service)
	require.NotEmpty(t, workers, "%s has no pod", service)
	return s.loginOf(t, workers[0].Spec)
}

// loginOf returns the URL with which a pod logs in to its database, or "" if it has no DATABASE_URL.
func (s *site) loginOf(t *testing.T, spec podSpec) string {
	variables := map[string]string{}
	for _, variable := range spec.Containers[0].Env {
		variables[variable.Name] = variable.Value
		if variable.Name == "PGPASSWORD" {
			variables[variable.Name] = s.secret(t, variable.ValueFrom.SecretKeyRef)
		}
	}
	login := scenario.LoginURL(t, variables)
	if login == nil {
		return ""
	}
	return s.reach(login)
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
	if s.tunnel != "" {
		login.Host = s.tunnel
	}
	return login.String()
}

func (s *site) RollOut(t *testing.T, service string) {
	deployment := "deployment/" + s.apps[service].Name
	s.kubectl(t, "rollout", "restart", deployment, "--namespace", s.namespace)
	s.kubectl(t, "rollout", "status", deployment, "--namespace", s.namespace)
}

func (s *site) Kill(t *testing.T, host string) {
	s.strike(t, get[pod](t, s.kubernetes, s.path("pods", host)), "kill")
}

func (s *site) Freeze(t *testing.T, host string) {
	s.strike(t, get[pod](t, s.kubernetes, s.path("pods", host)), "freeze")
}
