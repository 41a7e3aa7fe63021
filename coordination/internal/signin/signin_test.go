//go:build integration

package signin_test

import (
	"strconv"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination/internal/signin"
	"github.com/kesita/platform/test/harness/pooler"
	"github.com/kesita/platform/test/harness/postgres"
)

func TestRefused_RecognisesOnlyTheWorkersOwnLogins(t *testing.T) {
	t.Parallel()
	server, err := postgres.Start(t.Context(), postgres.Options{TLS: true})
	require.NoError(t, err)
	defer func() { require.NoError(t, server.Close(t.Context())) }()
	port := strconv.Itoa(server.Port())
	pooled, stop, err := pooler.StartTLS(t.Context(), server, port, map[string]string{"worker": "current"})
	require.NoError(t, err)
	defer stop()
	for _, address := range []string{"127.0.0.1:" + port, pooled} {
		for name, own := range map[string]bool{"kesita:worker": true, "export": false} {
			_, err = pgx.Connect(t.Context(), "postgres://worker:outdated@"+address+"/postgres?sslmode=require&application_name="+name)
			require.True(t, signin.IsRefusal(err), err)
			require.Equal(t, own, signin.Refused(err), err)
		}
	}
	conn, err := pgx.Connect(t.Context(), server.AdminURL("postgres"))
	require.NoError(t, err)
	defer func() { require.NoError(t, conn.Close(t.Context())) }()
	_, err = conn.Exec(t.Context(), `set role pg_monitor; table pg_authid`)
	require.ErrorContains(t, err, "42501")
	require.False(t, signin.IsRefusal(err), "a statement's lack of a privilege")
}
