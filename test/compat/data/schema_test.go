//go:build integration

package data_test

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/test/compat"
	"github.com/kesita/platform/test/compat/data"
	"github.com/kesita/platform/test/compat/installation"
	"github.com/kesita/platform/test/harness/postgres"
)

// shapeSQL lists the relations, columns, constraints, indexes, triggers and functions of a database.
const shapeSQL = `with place as (select oid from pg_namespace where nspname in ('workflow_coordination', 'dbos', 'product', 'corpus', 'public')),
	relation as (select oid from pg_class where relnamespace in (table place) and relkind in ('r', 'v'))
	select concat_ws(' ', attrelid::regclass, attname, format_type(atttypid, atttypmod), attnotnull) from pg_attribute
	 where attrelid in (table relation) and attnum > 0 and not attisdropped
	union all select concat_ws(' ', conrelid::regclass, pg_get_constraintdef(oid)) from pg_constraint where conrelid in (table relation)
	union all select pg_get_indexdef(indexrelid) from pg_index where indrelid in (table relation)
	union all select pg_get_triggerdef(oid) from pg_trigger where tgrelid in (table relation) and not tgisinternal
	union all select concat_ws(' ', oid::regprocedure, pg_get_function_result(oid), md5(prosrc)) from pg_proc where pronamespace in (table place)`

// requireShapeOfANewDatabase finds what a migration left out or left behind, also where no work of the test would meet it.
func requireShapeOfANewDatabase(t *testing.T, upgraded *installation.Server, current installation.Programs, services ...string) {
	fresh := installation.New(t, compat.Checkout(t), current)
	for _, service := range services {
		requireSameShape(t, fresh.Server, upgraded, service)
	}
}

func requireSameShape(t *testing.T, fresh, upgraded *installation.Server, database string) {
	want, err := fresh.Query(database, shapeSQL)
	require.NoError(t, err)
	got, err := upgraded.Query(database, shapeSQL)
	require.NoError(t, err)
	missing, extra := without(want, got), without(got, want)
	if len(missing)+len(extra) > 0 {
		t.Errorf("the upgraded database of %s lacks %q, and has %q in excess", database, missing, extra)
	}
}

func without(all, some []string) []string {
	return slices.DeleteFunc(slices.Clone(all), func(one string) bool { return slices.Contains(some, one) })
}

func TestUpgrade_TheSQLOfACommitBeforeTheFirstReleaseIsMigrated(t *testing.T) {
	t.Parallel()
	compat.ForEach(t, compat.Schema, func(t *testing.T, r compat.Release) {
		tree, current, server := r.Tree(t), installation.Build(t, compat.Checkout(t)), installation.StartServer(t)
		var services []string
		for service, row := range map[string]string{
			installation.Product: `insert into product.tenant (tenant_id, name) values (gen_random_uuid(), 'harbour')`,
			installation.Corpus:  `insert into corpus.job (job_id, source) values ('locks', 'file:///locks')`,
		} {
			if _, err := os.Stat(filepath.Join(tree.Dir, "worker", service)); err != nil {
				continue // the commit is older than this service
			}
			services = append(services, service)
			installSQL(t, server, tree, service)
			server.Exec(service, row)
			rows := data.TakeSnapshot(t, server, service)
			server.Exec(service, `insert into dbos.workflow_status (workflow_uuid, status) values ('lost', $1)`, installation.Quarantined)
			server.Exec(service, `insert into workflow_coordination.quarantine (workflow_id, attempts, reason, lost_executor)
				values ('lost', 4, 'attempts_exhausted', gen_random_uuid())`)

			environ := []string{strings.ToUpper(service) + "_DATABASE_URL=" + server.LoginURL(service, "owner")}
			for range 2 {
				require.NoError(t, installation.Run(t, current.Kesita, environ, "migrate", "--service", service).Err())
			}
			require.Empty(t, rows.Losses(t))
			require.Equal(t, "lost quarantined", server.Text(service, `select workflow_id || ' ' || kind from workflow_coordination.set_aside`))
		}
		require.NotEmpty(t, services)
		requireShapeOfANewDatabase(t, server, current, services...)
	})
}

// Commit 4d06cc1 had no migrate command. Its code ran the coordination SQL and the service's file as the superuser, and made neither a
// journal, nor logins, nor a record of the migration.
func TestUpgrade_ADatabaseWithoutAMigrationRecordIsTakenOverWhole(t *testing.T) {
	t.Parallel()
	const product = installation.Product
	compat.ForEach(t, compat.Schema, func(t *testing.T, r compat.Release) {
		tree, current, server := r.Tree(t), installation.Build(t, compat.Checkout(t)), installation.StartServer(t)
		server.Exec(postgres.Superuser, `create database product`)
		server.Exec(product, tree.Read(t, "coordination/schema/coordination.sql"))
		server.Exec(product, tree.Read(t, "coordination/schema/describe.sql"), "kesita-product", 1)
		server.Exec(product, tree.Read(t, "worker/product/migrations/00002_product.sql"))
		server.Exec(product, compat.Checkout(t).Read(t, "test/compat/data/testdata/product2.sql"))
		rows := data.TakeSnapshot(t, server, product)

		environ := []string{"PRODUCT_DATABASE_URL=" + server.LoginURL(product, "owner"), "ADMIN_DATABASE_URL=" + server.AdminURL(postgres.Superuser)}
		for _, login := range []string{"WORKER", "API", "READER"} {
			environ = append(environ, "PRODUCT_"+login+"_PASSWORD="+installation.Password)
		}
		for range 2 {
			require.NoError(t, installation.Run(t, current.Kesita, environ, "migrate", "--service", product).Err())
		}
		require.Empty(t, rows.Losses(t))
		requireShapeOfANewDatabase(t, server, current, product)

		granted := installation.Run(t, current.Kesita, []string{"OPERATOR_DATABASE_URL=" + server.LoginURL(product, "owner")}, "tenant", "grant", "harbour", "ada")
		require.NoError(t, granted.Err())
		status := installation.Run(t, current.Kesita, []string{"PRODUCT_DATABASE_URL=" + server.LoginURL(product, "api"), "TENANT_KEY=" + strings.TrimSpace(granted.Stdout)},
			"task", "status", "--tenant", "harbour", "00000000-0000-4000-8000-000000000003")
		require.NoError(t, status.Err())
		require.Contains(t, status.Stdout, "The lock opens at six.")
	})
}

// installSQL makes a service's database from a tree's SQL files, in the order of the first migrate command.
func installSQL(t *testing.T, server *installation.Server, tree compat.Tree, service string) {
	administrator := compat.Checkout(t).Read(t, "examples/invoices/administrator.sql")
	server.CreateService(service, strings.ReplaceAll(administrator, "invoices", service))
	url, application := server.LoginURL(service, "owner"), "kesita-"+service
	require.NoError(t, journal.Create(t.Context(), url, application))
	owner := server.Connect(url)
	exec := func(sql string, args ...any) {
		_, err := owner.Exec(t.Context(), sql, args...)
		require.NoError(t, err)
	}
	for _, pattern := range []string{
		"coordination/schema/coordination.sql", "coordination/journal/sql/journal.sql", "coordination/journal/sql/*_functions.sql",
		"worker/" + service + "/migrations/*.sql", "coordination/journal/sql/install_guards.sql",
	} {
		files, err := fs.Glob(os.DirFS(tree.Dir), pattern)
		require.NoError(t, err)
		for _, file := range files {
			up, _, _ := strings.Cut(tree.Read(t, file), "-- +goose Down")
			exec(up)
		}
	}
	exec(tree.Read(t, "coordination/schema/describe.sql"), application, 1)
	exec(`create table workflow_coordination.migration (id integer primary key generated by default as identity,
		version_id bigint not null, is_applied boolean not null, tstamp timestamp not null default now());
		insert into workflow_coordination.migration (version_id, is_applied) values (0, true), (2, true)`)
}
