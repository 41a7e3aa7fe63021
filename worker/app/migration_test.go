package app_test

import (
	"crypto/rand"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/test/harness/postgres"
	"github.com/kesita/platform/worker/app"
)

// absent is a place whose database and logins do not exist yet, and a service without tables that is named after it.
func absent(t *testing.T) (place, app.Service) {
	t.Helper()
	server, name := postgres.Shared(t), "s"+strings.ToLower(rand.Text()[:8])
	service := shop()
	service.Schema, service.Settings = name, nil
	return place{server: server, name: name, admin: server.AdminURL("postgres"), logins: name}, service
}

func (p place) passwords() (environ []string) {
	for _, kind := range []string{"WORKER", "API", "READER"} {
		environ = append(environ, fmt.Sprintf("%s_%s_PASSWORD=%s", strings.ToUpper(p.name), kind, password))
	}
	return environ
}

func runMigrate(t *testing.T, service app.Service, environ []string, args ...string) ended {
	t.Helper()
	var stdout, stderr strings.Builder
	code := app.Main(t.Context(), service, append([]string{"migrate"}, args...), environ, &stdout, &stderr)
	require.NotContains(t, stdout.String()+stderr.String(), password)
	return ended{code, stdout.String(), stderr.String()}
}

func TestMigrate_CreatesDatabaseAndLoginsForAServiceWithoutTables(t *testing.T) {
	t.Parallel()
	p, service := absent(t)
	environ := append(p.passwords(), "DATABASE_URL="+p.url("owner")+"\n", "ADMIN_DATABASE_URL="+p.admin+"\n", "TIMING=not its concern")
	for range 2 {
		out := runMigrate(t, service, environ, "--api-connections", "5")
		require.Equal(t, coordination.ExitClean, out.code, out.stderr)
	}
	limit := func(kind string) string {
		return p.text(t, `select rolconnlimit::text from pg_roles where rolname = '`+p.login(kind)+`'`)
	}
	require.Equal(t, "5", limit("api"))
	require.Equal(t, "8", limit("reader"))

	w := runInside(t, p, service)
	require.Eventually(t, func() bool { return ready(t, w.address()) == `{"status":"ready"}` }, patience, poll, w.stderr)
}

func TestMigrate_RevokesLegacyRightsOnlyWhenTold(t *testing.T) {
	t.Parallel()
	p, service := absent(t)
	environ := append(p.passwords(), "DATABASE_URL="+p.url("owner"), "ADMIN_DATABASE_URL="+p.admin)
	migrate := func(args ...string) string {
		out := runMigrate(t, service, environ, args...)
		require.Equal(t, coordination.ExitClean, out.code, out.stderr)
		return place{admin: p.url("owner")}.text(t, `select has_schema_privilege('`+p.login("api")+`', 'dbos', 'usage')::text`)
	}
	migrate()
	place{admin: p.url("owner")}.exec(t, `update workflow_coordination.application set legacy_rights = true; grant usage on schema dbos to `+p.login("api"))
	require.Equal(t, "true", migrate())
	require.Equal(t, "false", migrate("--revoke-legacy-rights"))
}

func TestMigrate_TakesAListOfDatabases(t *testing.T) {
	t.Parallel()
	p, service := absent(t)
	second := p
	second.name += "_2"
	environ := append(p.passwords(),
		strings.ToUpper(p.name)+"_OPERATOR_DATABASE_URL="+p.url("owner")+" "+second.url("owner"), "ADMIN_DATABASE_URL="+p.admin+" "+p.admin)

	out := runMigrate(t, service, environ, "--database", "2")
	require.Regexp(t, `^kesita-invoices: database 2: 0 new migrations.*\n$`, out.stdout, out.stderr)
	require.Regexp(t, `database 1: .*\n.*database 2: `, runMigrate(t, service, environ).stdout)
	require.Contains(t, runMigrate(t, service, environ, "--database", "3").stderr, "--database is greater than the number of databases, 2")
}

func TestMigrate_NamesMissingPasswordsAndCreatesNothing(t *testing.T) {
	t.Parallel()
	p, service := absent(t)
	for _, given := range [][]string{nil, p.passwords()[:1]} {
		out := runMigrate(t, service, append(given, "DATABASE_URL="+p.url("owner"), "ADMIN_DATABASE_URL="+p.admin))
		require.Equal(t, coordination.ExitConfiguration, out.code)
		require.Contains(t, out.stderr, strings.ToUpper(p.name)+"_READER_PASSWORD is needed to create the login "+p.login("reader"))
	}
	require.Equal(t, "0", p.text(t, `select count(*)::text from pg_roles where rolname = '`+p.login("owner")+`'`))
}

func TestMigrate_IsNotStoppedByAnAdministratorsURLAlone(t *testing.T) {
	t.Parallel()
	p := empty(t, postgres.Shared(t))
	service := shop()
	service.Schema = p.name
	out := runMigrate(t, service, []string{"DATABASE_URL=" + p.url("owner"), "ADMIN_DATABASE_URL=" + p.admin})
	require.Equal(t, coordination.ExitClean, out.code, out.stderr)
	require.Contains(t, out.stderr, "ADMIN_DATABASE_URL was not used")
}

func TestMigrate_SaysWhichDatabaseItUsesWhenTheVariablesDisagree(t *testing.T) {
	t.Parallel()
	p := empty(t, postgres.Shared(t))
	service := shop()
	service.Schema = p.name
	own := strings.ToUpper(p.name) + "_DATABASE_URL"

	out := runMigrate(t, service, []string{"DATABASE_URL=" + p.url("owner"), own + "=" + p.server.URL("nobody", password, "elsewhere")})
	require.Equal(t, coordination.ExitClean, out.code, out.stderr)
	require.Contains(t, out.stderr, `migrate uses DATABASE_URL (database "`+p.name+`" on `)
	require.Contains(t, out.stderr, "and not "+own+` (database "elsewhere" on `)

	out = runMigrate(t, service, []string{"DATABASE_URL=" + p.url("owner"), own + "=" + p.url("reader")})
	require.Equal(t, coordination.ExitClean, out.code, out.stderr)
	require.Empty(t, out.stderr, "two logins of one database agree")
}

func TestMigrate_RefusesWrongFlags(t *testing.T) {
	t.Parallel()
	for says, args := range map[string][]string{
		"a flag holds a password": {"--admin-url", "postgres://a:" + password + "@localhost/d"},
		"cannot be negative":      {"--reader-connections", "-1"},
		"takes no arguments":      {"now"},
	} {
		out := runMigrate(t, shop(), nil, args...)
		require.Equal(t, coordination.ExitUsage, out.code)
		require.Contains(t, out.stderr, says)
	}
}

func TestMigrate_GivesUpAfterTwoFailedPods(t *testing.T) {
	t.Parallel()
	_, service := absent(t)
	require.Equal(t, coordination.ExitConfiguration, runMigrate(t, service, []string{"KESITA_FAILED_MIGRATIONS=1"}).code)
	last := runMigrate(t, service, []string{"KESITA_FAILED_MIGRATIONS=2"})
	require.Equal(t, coordination.ExitClean, last.code)
	require.Contains(t, last.stderr, "not tried again")
}

func TestMigrate_KeepsTwoInstallationsOfOneServerApart(t *testing.T) {
	t.Parallel()
	staging, service := absent(t)
	service.WorkerConcurrency = map[string]int{service.Queues[0]: 3}
	production := staging
	production.name, production.logins = staging.name+"_live", staging.name+"_live"
	migrate := func(p place, installation string) ended {
		environ := append(staging.passwords(), "DATABASE_URL="+p.url("owner"), "ADMIN_DATABASE_URL="+p.admin, "KESITA_INSTALLATION="+installation)
		return runMigrate(t, service, environ, "--worker-login", p.login("worker"), "--api-login", p.login("api"), "--reader-login", p.login("reader"))
	}
	require.Equal(t, coordination.ExitClean, migrate(staging, "shop/staging").code)
	refused := migrate(staging, "shop/live")
	require.Equal(t, coordination.ExitConfiguration, refused.code)
	require.Contains(t, refused.stderr, "KESITA_PREVIOUS_INSTALLATION=shop/staging")
	require.Equal(t, coordination.ExitClean, migrate(production, "shop/live").code)

	var log, said strings.Builder
	environ := []string{"DATABASE_URL=" + staging.url("worker"), "HTTP_ADDRESS=127.0.0.1:0", "KESITA_INSTALLATION=shop/live"}
	require.Equal(t, coordination.ExitConfiguration, app.Main(t.Context(), service, nil, environ, &log, &said))
	require.Contains(t, log.String(), `"reason":"other_installation"`)
	require.Equal(t, "0", place{admin: staging.url("owner")}.text(t, `select count(*)::text from workflow_coordination.executor`))

	w := runInside(t, production, service, "KESITA_INSTALLATION=shop/live", "QUEUE_CONCURRENCY=7", "QUEUE_WORKER_CONCURRENCY=2")
	require.Eventually(t, func() bool { return ready(t, w.address()) == `{"status":"ready"}` }, patience, poll, w.stderr)
	require.Equal(t, "7/3", place{admin: production.url("owner")}.text(t,
		`select concurrency || '/' || worker_concurrency from dbos.queues where name = '`+service.Queues[0]+`'`))
}
