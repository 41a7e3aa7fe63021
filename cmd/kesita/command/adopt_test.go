package command_test

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/coordination/inspect"
	"github.com/kesita/platform/worker/operator/console"
)

// adoptedShop returns an adopted database with the table orders, and an environment with nothing but the superuser's URL.
func adoptedShop(t *testing.T) (place, []string) {
	t.Helper()
	p := empty(t)
	p.exec(t, `create table orders (id text); create schema reports; create table reports.daily ()`)
	environ := []string{"DATABASE_URL=" + p.admin}
	ok(t, environ, "", "adopt", "--application", "shop", "--yes")
	return p, environ
}

func TestAdopt_ShowsItsPlanAndActsOnlyWithYes(t *testing.T) {
	t.Parallel()
	p, environ := adoptedShop(t)
	const installed = `select count(*) from pg_namespace where nspname = 'workflow_coordination'`
	run := func(file string, flags ...string) {
		golden(t, file, strings.ReplaceAll(ok(t, environ, "", append([]string{"adopt", "--application", "shop"}, flags...)...), p.name, "shop"))
	}
	run("adopt-undo-plan.txt", "--undo")
	require.Equal(t, 1, p.count(t, installed))
	run("adopt-undo.txt", "--undo", "--yes")
	p.exec(t, `insert into dbos.workflow_status (workflow_uuid, status, executor_id, application_version) values ('order', 'PENDING', 'local', 'v1')`)
	run("adopt-plan.txt")
	require.Zero(t, p.count(t, installed))
	run("adopt.txt", "--yes")
	require.Equal(t, 1, p.count(t, installed))
	require.Contains(t, ok(t, environ, "", "adopt", "--application", "shop", "--schema", "reports", "--yes", "-o", "json"), `"guarded": []`)

	require.Equal(t, coordination.ExitUsage, call(t, environ, "", "adopt").code, "no application")
	require.Equal(t, coordination.ExitUsage, call(t, environ, "", "adopt", "--application", "shop", "--undo", "--table", "orders").code)
	require.Equal(t, coordination.ExitConfiguration, call(t, nil, "", "adopt", "--application", "shop").code, "no database")
}

func TestDoctor_ProvesTheFenceWithOneLoginAndOnlyAdvisesMore(t *testing.T) {
	t.Parallel()
	p, environ := adoptedShop(t)
	text := ok(t, environ, "", "doctor")
	require.Contains(t, text, "errors 0, warnings 0")
	require.Contains(t, text, "the fence was tried as")
	require.Contains(t, text, "advice: this database has one login")

	p.exec(t, `create or replace function workflow_coordination.disconnect(p_lost workflow_coordination.executor) returns boolean language sql as 'select true';
		create or replace function workflow_coordination.admit_session(p_executor uuid, p_started timestamptz, p_pooled boolean) returns void language sql as ''`)
	var found struct{ Databases []inspect.Report }
	require.NoError(t, json.Unmarshal([]byte(call(t, environ, "", "doctor", "-o", "json").stdout), &found))
	var faults []string
	for _, f := range found.Databases[0].Findings {
		if f.Severity != inspect.OK {
			faults = append(faults, string(f.Check)+": "+f.Detail)
			require.Contains(t, f.Remedy, "kesita adopt --application shop --yes")
		}
	}
	require.Subset(t, faults, []string{
		"fence: a transaction of a revoked executor could still commit", "fence: a session of a revoked executor was let through",
		"guard_function: its body differs from that of this release, so it was changed by hand",
	})
	ok(t, environ, "", "adopt", "--application", "shop", "--yes")
	ok(t, environ, "", "doctor")
}

func TestOperatorCommands_NeedOnlyTheOneLoginOfAnAdoptedDatabase(t *testing.T) {
	t.Parallel()
	p, environ := adoptedShop(t)
	p.exec(t, `insert into dbos.queues (name) values ('orders');
		insert into dbos.workflow_status (workflow_uuid, status, name, queue_name, application_name) values ('order-7', 'ENQUEUED', 'order', 'orders', 'shop')`)
	for _, step := range [][2]string{
		{"explain order-7", "order-7"},
		{"workflows", "order-7"},
		{"executors", "no executor"},
		{"queues pause orders", "is paused"},
		{"queues resume orders", "is not paused"},
		{"quarantine discard order-7 --yes", "order-7"},
		{"quarantine list", "order-7"},
		{"workflows send order-7 paid 1", "order-7"},
		{"log", "queues pause"},
	} {
		require.Contains(t, ok(t, environ, "", strings.Fields(step[0])...), step[1], step[0])
	}
	require.Zero(t, call(t, environ, "", "quarantine", "retry", "order-7", "--yes").code)
	require.Zero(t, call(t, environ, "", "workflows", "cancel", "order-7", "--yes").code)
	require.Equal(t, 1, p.count(t, `select count(*) from dbos.workflow_status where status = 'CANCELLED'`))

	pages, err := console.Open(t.Context(), console.Options{Databases: []console.Database{{Service: "shop", URL: p.admin}}})
	require.NoError(t, err)
	defer pages.Close()
	require.NoError(t, pages.Read(t.Context())[0].Err)

	strict := migrated(t, "product")
	refused := call(t, strict.as("owner"), "", "queues", "pause", "orders")
	require.Equal(t, coordination.ExitConfiguration, refused.code, "with separate logins the owner's variable is needed")
}

// The address 0.0.0.0 reaches this machine, and does not count as loopback.
func TestOperatorCommands_TrustANetworkOnlyWhenToldAndOnlyForAnAdoptedDatabase(t *testing.T) {
	t.Parallel()
	remote := func(p place, more ...string) []string {
		return append(more, "DATABASE_URL="+strings.Replace(p.admin, "127.0.0.1", "0.0.0.0", 1))
	}
	p := empty(t)
	ok(t, remote(p), "", "adopt", "--application", "shop", "--yes")
	require.Contains(t, call(t, remote(p), "", "doctor").stderr, "KESITA_TRUST_NETWORK=true")
	require.Contains(t, ok(t, remote(p, "KESITA_TRUST_NETWORK=true"), "", "doctor"), "the fence was tried as")
	require.Contains(t, call(t, remote(migrated(t, "product"), "KESITA_TRUST_NETWORK=true"), "", "executors").stderr, "only to adopted databases")
}

func TestCommands_IgnoreThePoolParametersOfTheApplicationsURL(t *testing.T) {
	t.Parallel()
	environ := []string{"DATABASE_URL=" + empty(t).admin + "&pool_max_conns=1&pool_min_conns=1&pool_max_conn_lifetime=1h"}
	ok(t, environ, "", "adopt", "--application", "shop", "--yes")
	require.Contains(t, ok(t, environ, "", "doctor"), "the fence was tried as")
	ok(t, environ, "", "executors", "list")
	ok(t, environ, "", "workflows", "list")
	ok(t, environ, "", "adopt", "--application", "shop", "--undo", "--yes")
}

func TestCommands_QuoteNoPartOfAPassword(t *testing.T) {
	t.Parallel()
	for _, url := range []string{"postgres://shop:a@Pl4nted@127.0.0.1:1/shop", "postgres://shop:a@127.0.0.1:1/Pl4nted@127.0.0.1:1/shop"} {
		for _, command := range []string{"adopt --application shop", "doctor", "executors list", "workflows list", "explain one", "migrate --service product"} {
			a := call(t, []string{"DATABASE_URL=" + url}, "", strings.Fields(command)...)
			require.NotZero(t, a.code, command)
			require.NotContains(t, a.stdout+a.stderr, "Pl4nted", command)
		}
	}
}
