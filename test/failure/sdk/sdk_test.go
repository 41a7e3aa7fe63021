//go:build nightly

// Package sdk_test runs the SDK's own tests, of the release that is linked, in databases that carry the platform's
// guards: a session that is no worker and has no identity must not notice them. tests.txt is the list, with a reason
// for each test that is left out. It knows nothing of what the tests do; a chosen test that fails, is skipped or does
// not run fails it.
package sdk_test

import (
	"bytes"
	"context"
	_ "embed" // the template
	"errors"
	"flag"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/postgres"
)

//go:embed template.sql
var templateSQL string

//go:embed trigger_tables.sql
var triggerTablesSQL string

// parallel is how many tests run at a time: they wait for most of their time.
const parallel = "10"

func TestMain(m *testing.M) {
	flag.Parse()
	_ = flag.Set("test.parallel", parallel)
	os.Exit(m.Run())
}

// guarded starts a server whose new databases carry the coordination schema, one listed worker, and a guard on every
// table of the journal as soon as it is made. Calls of functions are counted.
func guarded(t *testing.T) *postgres.Server {
	t.Helper()
	server, err := postgres.Start(t.Context(), postgres.Options{Settings: map[string]string{
		"max_connections": "300", "track_functions": "all",
	}})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, server.Close(context.WithoutCancel(t.Context()))) })
	conn, err := pgx.Connect(t.Context(), server.AdminURL("template1"))
	require.NoError(t, err)
	defer func() { require.NoError(t, conn.Close(context.WithoutCancel(t.Context()))) }()
	require.NoError(t, pgx.BeginFunc(t.Context(), conn, func(tx pgx.Tx) error {
		if _, err := tx.Exec(t.Context(), triggerTablesSQL); err != nil {
			return err
		}
		if err := journal.ThisBuild().Install(t.Context(), tx, "sdk-tests"); err != nil {
			return err
		}
		if err := journal.ListWorker(t.Context(), tx, "some_worker"); err != nil {
			return err
		}
		_, err := tx.Exec(t.Context(), "drop schema dbos cascade;\n"+templateSQL)
		return err
	}))
	return server
}

// tries is how often one of the SDK's tests may be run. Some of them race with their own workflows, and fail now and then also in a
// database without guards. TestSteps, for example, expects a child to be cancelled as soon as its parent is.
const tries = 3

// run runs one test of the SDK until it passes. A failure in which a guard may have had a part gets no further try.
func run(t *testing.T, program string, server *postgres.Server, test string, environment ...string) {
	t.Helper()
	result := runOnce(t, program, server, test, environment)
	for try := 1; try < tries && len(result.failed) > 0 && !result.blamesAGuard(); try++ {
		t.Log("will be tried again:", result.complaints())
		result = runOnce(t, program, server, test, environment)
	}
	require.Empty(t, result.unlisted(t), "skipped")
	require.Empty(t, result.left([]string{test}), "failed, or did not run: %s", result.complaints())
}

// runOnce runs one test of the SDK in a new database. The environment has no identity and no setting of Kesita.
func runOnce(t *testing.T, program string, server *postgres.Server, test string, environment []string) result {
	t.Helper()
	database := strings.ToLower(test)
	execute(t, server, "drop database if exists "+database+" with (force)")
	execute(t, server, "create database "+database) // most make their own; some take that of the test before them
	// Not by go test, whose death its tests would outlive.
	c := exec.CommandContext(t.Context(), program, "-test.v=test2json", "-test.count=1", "-test.timeout=8m", "-test.run", "^"+test+"$")
	c.Dir = t.TempDir()
	c.SysProcAttr = diesWithItsParent()
	c.Env = append(os.Environ(), append(environment, "DBOS_SYSTEM_DATABASE_URL="+server.AdminURL(database))...)
	said, _ := c.CombinedOutput() // what failed is in it
	output := convert(t, said)
	if !strings.Contains(output, `"Action"`) {
		t.Fatalf("no test began: %s", said)
	}
	return resultOf(output)
}

func execute(t *testing.T, server *postgres.Server, sql string) {
	t.Helper()
	conn, err := pgx.Connect(t.Context(), server.AdminURL(postgres.Superuser))
	require.NoError(t, err)
	_, err = conn.Exec(t.Context(), sql)
	require.NoError(t, errors.Join(err, conn.Close(context.WithoutCancel(t.Context()))))
}

// convert makes the events of go test -json of what a test binary said.
func convert(t *testing.T, said []byte) string {
	t.Helper()
	c := exec.CommandContext(t.Context(), "go", "tool", "test2json")
	c.Stdin = bytes.NewReader(said)
	output, err := c.Output()
	require.NoError(t, err)
	return string(output)
}

// requireAsked wants the guard on every table of a journal in the databases that tests left behind, and each of these
// journals written to. It returns how many there are: a test may drop its own, or make none.
func requireAsked(t *testing.T, server *postgres.Server) (journals int) {
	t.Helper()
	admin, err := pgx.Connect(t.Context(), server.AdminURL(postgres.Superuser))
	require.NoError(t, err)
	defer func() { require.NoError(t, admin.Close(context.WithoutCancel(t.Context()))) }()
	rows, err := admin.Query(t.Context(), `select datname from pg_database where datname like 'test%'`)
	require.NoError(t, err)
	names, err := pgx.CollectRows(rows, pgx.RowTo[string])
	require.NoError(t, err)
	for _, name := range names {
		conn, err := pgx.Connect(t.Context(), server.AdminURL(name))
		require.NoError(t, err)
		var tables, guarded, calls int
		require.NoError(t, conn.QueryRow(t.Context(), `select count(*), count(*) filter (where workflow_coordination.is_guarded(to_regclass(j))),
			(select coalesce(sum(calls), 0) from pg_stat_user_functions where funcname = 'guard_write')
			from workflow_coordination.journal_tables() j where to_regclass(j) is not null`).Scan(&tables, &guarded, &calls))
		require.NoError(t, conn.Close(t.Context()))
		require.Equal(t, tables, guarded, name)
		if tables > 0 {
			require.Positive(t, calls, name)
			journals++
		}
	}
	return journals
}

// Who is no worker works as if there were no guards.
func TestTheSDKsOwnTestsPassInAGuardedDatabase(t *testing.T) {
	t.Parallel()
	server, own := guarded(t), compile(t)
	selected := 0 // fewer than all if -run names some
	t.Run("in", func(t *testing.T) {
		for _, test := range chosen(t, "dbos") {
			t.Run(test, func(t *testing.T) {
				selected++
				t.Parallel()
				harness.Admit(t)
				run(t, own, server, test)
			})
		}
	})
	require.Greater(t, requireAsked(t, server), selected/2)
}
