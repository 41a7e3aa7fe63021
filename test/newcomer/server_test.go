//go:build integration

package newcomer_test

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/harness/postgres"
	"github.com/kesita/platform/test/harness/terminal"
)

// The two ways of docs/migrations.md to prepare a server of one's own.
func TestGuide_RunsOnAServerOfOnesOwn(t *testing.T) {
	t.Parallel()
	for name, byHand := range map[string]bool{"WithTheAdministratorsURL": false, "WithTheAdministratorsScript": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			server, err := postgres.Start(t.Context(), postgres.Options{})
			require.NoError(t, err)
			t.Cleanup(func() { require.NoError(t, server.Close(context.Background())) })
			here := strings.NewReplacer(
				"postgres://postgres:ADMIN-PASSWORD@localhost/postgres", server.AdminURL("postgres"),
				"@localhost/", fmt.Sprintf("@127.0.0.1:%d/", server.Port()),
			)
			if byHand {
				administer(t, server)
			} else {
				run(t, example, here.Replace(strings.Join(commands(t, migrations, "create"), "\n")))
			}

			lines := commands(t, migrations, "release")
			require.Contains(t, run(t, example, here.Replace(lines[0])), "now at version 2")
			worker := terminal.Start(t, shell(example, "exec env "+here.Replace(lines[1])))
			worker.Await(t, `"operation":"executor_startup","reason":"started"`)
		})
	}
}

func administer(t *testing.T, server *postgres.Server) {
	t.Helper()
	conn, err := pgx.Connect(t.Context(), server.AdminURL("postgres"))
	require.NoError(t, err)
	defer func() { _ = conn.Close(t.Context()) }()
	script := read(t, example+"/administrator.sql") +
		"alter role invoices_owner password 'OWNER-PASSWORD';\nalter role invoices_worker password 'WORKER-PASSWORD'"
	for statement := range strings.SplitSeq(script, ";\n") {
		_, err := conn.Exec(t.Context(), statement)
		require.NoError(t, err, statement)
	}
}
