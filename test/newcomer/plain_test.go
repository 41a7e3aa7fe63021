//go:build integration

package newcomer_test

import (
	"context"
	"path/filepath"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/harness/postgres"
	"github.com/kesita/platform/test/harness/terminal"
)

func TestReadme_AnOrdinaryDBOSApplicationSurvivesAKilledProcess(t *testing.T) {
	t.Parallel()
	lines, dir := commands(t, readme, "plain"), t.TempDir()
	require.Len(t, lines, 6)
	write(t, filepath.Join(dir, "main.go"), linked(t, readme, "plain/main.go"))
	server, err := postgres.Start(t.Context(), postgres.Options{})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, server.Close(context.Background())) })
	url := server.AdminURL("postgres")
	conn, err := pgx.Connect(t.Context(), url)
	require.NoError(t, err)
	defer func() { _ = conn.Close(t.Context()) }()

	fromGit(t).get(t, dir, lines[:3]...)
	buildWithCheckout(t, dir)
	_, err = conn.Exec(t.Context(), strings.Split(lines[3], "'")[1]) // not every PostgreSQL that the tests fetch has psql
	require.NoError(t, err)
	require.Contains(t, run(t, dir, lines[4], "DATABASE_URL="+url), "create the schema workflow_coordination")

	first := terminal.Start(t, shell(dir, "exec "+lines[5], "DATABASE_URL="+url))
	kill := first.Await(t, `run: (kill -9 \d+)\n`)[1]
	run(t, dir, strings.Replace(kill, "-9", "-STOP", 1)) // so that the step outlasts a slow start of the second process
	second := terminal.Start(t, shell(dir, "exec "+lines[5], "DATABASE_URL="+url))
	second.Await(t, "DBOS launched")
	run(t, dir, kill)

	second.Await(t, `(?s)charging.*charged order-1`)
	require.Zero(t, second.Wait(t))
	var charges int
	require.NoError(t, conn.QueryRow(t.Context(), `select count(*) from charge`).Scan(&charges))
	require.Equal(t, 1, charges)
}
