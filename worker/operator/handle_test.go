package operator_test

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/test/harness/fixture"
	"github.com/kesita/platform/test/harness/postgres"
	"github.com/kesita/platform/worker/operator"
)

// asApplication holds the migration with which the test binary plays an adopted application.
const asApplication = "TEST_APPLICATION_MIGRATION"

func applicationMain(migration string) {
	operator.HandleCommands(func(ctx context.Context, url string) error {
		conn, err := pgx.Connect(ctx, url)
		if err != nil {
			return err
		}
		_, err = conn.Exec(ctx, migration)
		return errors.Join(err, conn.Close(ctx))
	})
	fmt.Print("the application has started")
}

func runApplication(t *testing.T, line string, environ ...string) (status int, output string) {
	command := exec.CommandContext(t.Context(), os.Args[0], strings.Fields(line)...)
	command.Env = append([]string{asApplication + "=create table if not exists booking (id text)"}, environ...)
	said, _ := command.CombinedOutput()
	return command.ProcessState.ExitCode(), string(said)
}

func TestHandleCommands_LeavesOtherArgumentsToTheApplication(t *testing.T) {
	t.Parallel()
	for _, line := range []string{"", "serve", "migrate up", "--help", "help", "-port 80", "serve version"} {
		_, output := runApplication(t, line)
		require.Equal(t, "the application has started", output, line)
	}
}

func TestHandleCommands_TakesEverythingAfterTheWordKesita(t *testing.T) {
	t.Parallel()
	for line, says := range map[string]string{"kesita": "doctor", "kesita --help": "doctor", "kesita help": "doctor", "kesita version": "revision"} {
		status, output := runApplication(t, line)
		require.Zero(t, status, output)
		require.Contains(t, output, says, line)
	}
}

func TestHandleCommands_FindsItsContainersCommandAfterTheWorkersArguments(t *testing.T) {
	t.Parallel()
	_, output := runApplication(t, "serve --port 80 version", "KESITA_COMMAND=version")
	require.Contains(t, output, "revision")
	_, output = runApplication(t, "explain version", "KESITA_COMMAND=version")
	require.Contains(t, output, "explain: ", "kubectl exec inherits the variable")
}

func TestHandleCommands_MigratesOnlyAfterAnAdoptionThatSucceeded(t *testing.T) {
	t.Parallel()
	d := fixture.Unmigrated(t)
	for _, c := range []struct {
		line, variable string
		status         int
		says           string
		migrated       bool
	}{
		{"adopt --application shop", "", 0, "--yes", false},
		{"adopt --application shop --yes", asApplication + "=select 1/0", operator.ExitFailedWork, "own migration failed: ERROR: division by zero", false},
		{"adopt --application shop --yes", "KESITA_INSTALLATION=production", coordination.ExitConfiguration, `belongs to the installation "staging"`, false},
		{"adopt --application shop --undo --yes", "", 0, "shop", false},
		{"adopt --application shop --yes", "", 0, "shop", true},
	} {
		status, output := runApplication(t, c.line, "DATABASE_URL="+d.OwnerURL, "KESITA_INSTALLATION=staging", c.variable)
		require.Equal(t, c.status, status, output)
		require.Contains(t, output, c.says)
		require.NotContains(t, output, "has started")
		var migrated bool
		require.NoError(t, d.Connect(t, d.OwnerURL).QueryRow(t.Context(), `select to_regclass('booking') is not null`).Scan(&migrated))
		require.Equal(t, c.migrated, migrated, "%s %s", c.variable, c.line)
	}
}

func TestAdopt_CreatesItsLoginAndDatabaseAndTakesNobodyElses(t *testing.T) {
	t.Parallel()
	d := fixture.Unmigrated(t)
	name := "rentals_" + strings.ToLower(rand.Text()[:8])
	d.Exec(t, d.AdminURL, "create role "+name+"_admin login createrole createdb password 'made-up'")
	d.Exec(t, d.AdminURL, "create role "+name+"_old login password 'in-use'")
	adopt := func(installation, login, password, database string) (int, string) {
		return runApplication(t, "adopt --application rentals --yes --create-database", "KESITA_INSTALLATION="+installation,
			"DATABASE_URL="+d.Server.URL(login, password, database), "ADMIN_DATABASE_URL="+d.Server.URL(name+"_admin", "made-up", postgres.Superuser))
	}
	for _, password := range []string{"first", "first", "second"} {
		status, output := adopt("staging", name, password, name)
		require.Zero(t, status, output)
		d.Exec(t, d.Server.URL(name, password, name), "insert into booking values ('a')")
	}
	_, err := pgx.Connect(t.Context(), d.Server.URL(name+"_old", "in-use", name))
	require.ErrorContains(t, err, "permission denied for database")

	for _, c := range []struct{ login, database, says string }{
		{name, name, `belongs to the installation "staging"`},
		{name + "_old", name + "_old", "exists, and has another password"},
		{name + "_admin", name + "_new", "exists, and has another password"},
		{name + "_new", d.Name, "exists, and belongs to"},
	} {
		status, output := adopt("production", c.login, "other", c.database)
		require.Equal(t, coordination.ExitConfiguration, status, output)
		require.Contains(t, output, c.says)
	}
	d.Exec(t, d.Server.URL(name, "second", name), "select")
	d.Exec(t, d.Server.URL(name+"_old", "in-use", postgres.Superuser), "select")

	d.Exec(t, d.AdminURL, "alter role "+name+"_admin password 'rotated'")
	status, output := adopt("staging", name, "second", name)
	require.Zero(t, status, output)
	status, output = adopt("staging", name, "third", name)
	require.Equal(t, coordination.ExitPermission, status, output)
	require.Contains(t, output, "administrator's present password")
}
