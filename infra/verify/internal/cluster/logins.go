package cluster

import (
	"net/url"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/infra/verify/internal/suite"
)

// OwnerURL implements suite.Platform.
func (s *Staging) OwnerURL(t *testing.T, service string) *url.URL {
	migrations := s.migrations(t, service)
	require.NotEmpty(t, migrations, "%s has no migration Job, whose login the test needs: apply staging again", service)
	login := s.loginOf(t, migrations[0].Spec.Template.Spec)
	require.NotNil(t, login, "the migration of %s has no DATABASE_URL", service)
	return login
}

// WorkerURL implements suite.Platform.
func (s *Staging) WorkerURL(t *testing.T, service string) *url.URL {
	return s.loginOf(t, s.workers(t, service)[0].Spec)
}

// loginOf returns the URL with which a pod logs in to its database, or nil if it has no DATABASE_URL.
func (s *Staging) loginOf(t *testing.T, spec podSpec) *url.URL {
	variables := map[string]string{}
	for _, variable := range spec.own().Env {
		variables[variable.Name] = variable.Value
		if from := variable.ValueFrom.SecretKeyRef; from != nil && variable.Name == "PGPASSWORD" {
			variables[variable.Name] = s.secret(t, from.Name, from.Key)
		}
	}
	login := suite.LoginURL(t, variables)
	if login == nil {
		return nil
	}
	if certificate := s.authorityOf(t, spec); certificate != "" {
		file := filepath.Join(t.TempDir(), "ca.crt")
		require.NoError(t, os.WriteFile(file, []byte(certificate), 0o600))
		query := login.Query()
		query.Set("sslrootcert", file)
		login.RawQuery = query.Encode()
	}
	return login
}

// authorityOf returns the certificate with which a pod checks the database server, or "" for a public authority.
func (s *Staging) authorityOf(t *testing.T, spec podSpec) string {
	for _, volume := range spec.Volumes {
		switch {
		case volume.Name != "kesita-authority":
		case volume.Secret != nil:
			return s.secret(t, volume.Secret.SecretName, volume.Secret.Items[0].Key)
		case volume.ConfigMap != nil:
			return get[struct{ Data map[string]string }](t, s, "configmap", volume.ConfigMap.Name).Data[volume.ConfigMap.Items[0].Key]
		}
	}
	return ""
}

func (s *Staging) secret(t *testing.T, name, key string) string {
	return string(get[struct{ Data map[string][]byte }](t, s, "secret", name).Data[key])
}
