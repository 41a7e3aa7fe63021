//go:build infrastructure

package suite_test

import (
	"strings"
	"testing"

	"github.com/gruntwork-io/terratest/modules/terraform"
	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/cmd/kesita/release"
	"github.com/kesita/platform/test/deployment/verify/scenario"
)

// A copy of the invoices' root, with another name, namespace and passwords, is pointed at the same database server.
func (s *site) collisionIsRefused(t *testing.T) {
	second := s.newSite(t, "second")
	second.addresses["database"], second.tunnel = s.addresses["database"], s.tunnel
	s.create(t, second.namespace, "neighbour.yaml", map[string]any{
		"Services":      []string{"invoices"},
		"Administrator": s.secret(t, secretKey{s.namespace + "-database-administrator", "password"}),
		"Certificate":   s.secret(t, secretKey{"database-tls", "tls.crt"}),
	})
	second.writeRoot(t, invoicesRoot, map[string]any{"invoices": map[string]any{}})
	require.NoError(t, release.Digests{"invoices": s.digests["invoices"]}.Write(second.options.TerraformDir))

	said, err := terraform.ApplyContextE(t, t.Context(), second.options)
	require.Error(t, err, "the apply of a second installation to the same database")
	migrations := s.pods(t, second.namespace, "app.kubernetes.io/component=migration")
	require.NotEmpty(t, migrations, "the apply failed before the migration:\n%s", said)
	var logs strings.Builder
	for _, migration := range migrations {
		logs.WriteString(s.log(t, migration))
	}
	require.Contains(t, logs.String(), `belongs to the installation "`+s.namespace+"/"+s.namespace+`"`)
	require.Empty(t, s.pods(t, second.namespace, "app.kubernetes.io/component=worker"))

	for _, login := range []string{"owner", "worker", "api", "reader"} {
		connection, err := pgx.Connect(t.Context(), s.locate(t, "invoices", login))
		require.NoError(t, err, "the first installation's password of %s", login)
		require.NoError(t, connection.Close(t.Context()))
	}
	require.Equal(t, []scenario.Replica{{Ready: true}, {Ready: true}}, s.Replicas(t, "invoices"))
	s.remind(t, "2027-0002")
}
