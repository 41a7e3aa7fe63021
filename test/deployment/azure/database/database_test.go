//go:build integration

package database_test

import (
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/deployment/azure/arm"
	"github.com/kesita/platform/test/deployment/azure/authority"
	"github.com/kesita/platform/test/deployment/azure/database"
)

const root = "../../../../"

func psql(t *testing.T, url, script string) (string, error) {
	command := exec.CommandContext(t.Context(), "psql", "--no-psqlrc", "--set=ON_ERROR_STOP=1", url)
	command.Stdin = strings.NewReader(script)
	said, err := command.CombinedOutput()
	return string(said), err
}

func TestPublic_IsClosedToADatabasesOwnerUntilTheGuideGrantsIt(t *testing.T) {
	t.Parallel()
	signer, err := authority.New()
	require.NoError(t, err)
	servers := database.New(signer)
	t.Cleanup(func() { require.NoError(t, servers.Close()) })
	require.NoError(t, servers.Start(t.Context(), arm.Document{"id": "server", "properties": map[string]any{
		"version": "15", "fullyQualifiedDomainName": "db.example", "administratorLogin": "administrator", "administratorLoginPassword": "made-up",
	}}))
	server := servers.Find("server")
	administrator := server.URL("administrator", "made-up", "postgres")
	tables, err := os.ReadFile(root + "examples/shop/migrations/00001_shipment.sql")
	require.NoError(t, err)

	said, err := psql(t, administrator, "create role other login password 'made-up'; grant other to current_user; create database other owner other;")
	require.NoError(t, err, said)
	said, _ = psql(t, server.URL("other", "made-up", "other"), string(tables))
	require.Contains(t, said, "permission denied for schema public")

	page, err := os.ReadFile(root + "docs/deploy.md")
	require.NoError(t, err)
	statements := regexp.MustCompile("(?s)```sql\n(.*?)```").FindSubmatch(page)
	require.NotNil(t, statements)
	said, err = psql(t, administrator, string(statements[1]))
	require.NoError(t, err, said)
	said, err = psql(t, server.URL("shop", "SHOP_PASSWORD", "shop"), string(tables))
	require.NoError(t, err, said)
}
