package migrate_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/dbos-inc/dbos-transact-golang/dbos"
	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/coordination/lease"
	"github.com/kesita/platform/test/harness/fixture"
	"github.com/kesita/platform/worker/migrate"
)

func TestAdopt_FencesOnlySessionsWithAnExecutorID(t *testing.T) {
	t.Parallel()
	for _, login := range []string{"Owner", "Superuser"} {
		t.Run(login, func(t *testing.T) {
			t.Parallel()
			p := newPlain(t)
			if login == "Superuser" {
				p.url = p.AdminURL
				p.conn = p.Connect(t, p.url)
			}
			p.adopt(t, shop())
			id, worker := p.register(t, p.url, "v1")
			require.NoError(t, lease.Verify(t.Context(), worker, id, "shop"))
			require.NoError(t, journal.ThisBuild().Verify(t.Context(), worker, "shop"))
			require.NoError(t, lease.VerifyGuards(t.Context(), worker))
			require.Empty(t, insertOrder(t, worker), "a valid lease")
			p.revoke(t, id)
			requireEnded(t, worker)
			require.Empty(t, insertOrder(t, p.conn), "no ID")
		})
	}
}

func TestAdopt_ContinuesPendingWorkflowsFromTheirCheckpoints(t *testing.T) {
	t.Parallel()
	p := newPlain(t)
	p.leavePending(t, "v1", "named", "null", "empty", "other")
	p.exec(t, `update dbos.workflow_status set recovery_attempts = 9, application_name =
		case workflow_uuid when 'named' then 'shop' when 'empty' then '' when 'other' then 'billing' end`)
	report := p.adopt(t, shop())
	require.Equal(t, []journal.VersionWork{{Version: "v1", Workflows: 3, Pending: 3, Unnamed: 2}}, report.Work)
	require.Equal(t, []string{"billing"}, report.OtherApplications)

	next := p.launch(t, "v1", false)
	p.awaitSuccess(t, "named", "null", "empty")
	require.Zero(t, next.reserved.Load(), "a recorded step ran again")
	require.Equal(t, 1, scan[int](t, p.conn, `select max(recovery_attempts) from dbos.workflow_status where application_name = 'shop'`), "earlier restarts count")
	require.Equal(t, "PENDING", p.status(t, "other"))
}

func TestAdopt_GivesTheWorkOfTheLatestBuildHashToTheNextBinary(t *testing.T) {
	t.Parallel()
	p := newPlain(t)
	p.leavePending(t, hashOf("a"), "stranded")
	p.leavePending(t, hashOf("b"), "current")
	keep := shop()
	keep.KeepVersion, keep.DryRun = true, true
	require.Empty(t, p.adopt(t, keep).ClearedVersion)
	require.Equal(t, hashOf("b"), p.adopt(t, shop()).ClearedVersion)
	require.Empty(t, p.adopt(t, shop()).ClearedVersion, "a repeat reaches for an older build")

	p.launch(t, hashOf("c"), false)
	p.awaitSuccess(t, "current")
	require.Equal(t, "ENQUEUED", p.status(t, "stranded"))
}

func TestAdopt_TakesNoWorkFromARunningProcess(t *testing.T) {
	t.Parallel()
	p := newPlain(t)
	old := p.launch(t, "v1", true)
	old.begin(t, "order")
	before := p.objects(t)
	_, err := migrate.Adopt(t.Context(), p.url, shop())
	require.ErrorIs(t, err, coordination.ErrConfiguration)
	require.ErrorContains(t, err, "would run twice")
	require.Equal(t, before, p.objects(t))
	require.Equal(t, "PENDING", p.status(t, "order"))

	old.stop(t)
	client, err := dbos.NewClient(context.Background(), dbos.ClientConfig{AppName: "shop", DatabaseURL: p.url})
	require.NoError(t, err)
	defer func() { require.NoError(t, dbos.Shutdown(client, patience)) }()
	require.NotEmpty(t, p.adopt(t, shop()).Sessions, "a client is reported, and is no obstacle")
	require.Equal(t, "ENQUEUED", p.status(t, "order"))
}

func TestAdopt_UpgradesAnOlderJournalButNotInADryRun(t *testing.T) {
	t.Parallel()
	for _, catalog := range []int{9, 47, 107} {
		t.Run(fmt.Sprint(catalog), func(t *testing.T) {
			t.Parallel()
			p := newPlain(t)
			statements, err := dbos.MigrationStatements("dbos", 1)
			require.NoError(t, err)
			last := slices.IndexFunc(statements, func(s string) bool { return strings.HasSuffix(s, fmt.Sprintf("SET version = %d;", catalog)) })
			for _, statement := range statements[:last+1] {
				p.exec(t, statement)
			}
			p.exec(t, `insert into dbos.workflow_status (workflow_uuid, status, name, executor_id, application_version) values ('old', 'PENDING', 'order', 'local', 'v1')`)
			before, dry := p.objects(t), shop()
			dry.DryRun = true
			planned := p.adopt(t, dry)
			require.Equal(t, before, p.objects(t))
			require.Equal(t, catalog, scan[int](t, p.conn, `select version from dbos.dbos_migrations`))
			require.EqualValues(t, 1, planned.Pending())

			planned.DryRun = false
			require.Equal(t, planned, p.adopt(t, shop()), "it does what the dry run said")
			require.NoError(t, journal.CheckCatalog(t.Context(), p.conn))
			require.Equal(t, "ENQUEUED shop", scan[string](t, p.conn, `select status || ' ' || application_name from dbos.workflow_status`))
		})
	}
}

func TestAdopt_TouchesNoTableOfTheApplicationAndStillAcceptsTheirNames(t *testing.T) {
	t.Parallel()
	p := newPlain(t)
	p.Exec(t, p.AdminURL, `create table public.theirs (); grant create on schema public to public`)
	_, err := p.Connect(t, p.AdminURL).Exec(t.Context(), `begin; lock table public.orders, public.theirs`)
	require.NoError(t, err)
	p.adopt(t, migrate.Adoption{Application: "shop", Schemas: []string{"billing"}, Tables: []string{"audit.log"}})
	p.adopt(t, shop())
	recorded, err := lease.ReadAdoption(t.Context(), p.conn)
	require.NoError(t, err)
	require.Equal(t, &lease.Adoption{Schemas: []string{"billing", "public"}, Tables: []string{"audit.log"}}, recorded, "for a rollback")

	p.Exec(t, p.AdminURL, `grant usage on schema public to public; set role `+p.API.Name+`; create table public.refund (); select workflow_coordination.guard_table('public.refund')`)
	require.Zero(t, p.guards(t))
}

func TestAdopt_RefusesBeforeItChangesAnything(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		setup    string
		adoption migrate.Adoption
		want     string
	}{
		"NoApplication":    {"", migrate.Adoption{}, "name is missing"},
		"JournalElsewhere": {`create schema flows; create table flows.dbos_migrations ()`, shop(), "the journal is in the schema flows"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := newPlain(t)
			if c.setup != "" {
				p.Exec(t, p.AdminURL, c.setup)
			}
			before := p.objects(t)
			_, err := migrate.Adopt(t.Context(), p.url, c.adoption)
			require.ErrorIs(t, err, coordination.ErrConfiguration)
			require.ErrorContains(t, err, c.want)
			require.Equal(t, before, p.objects(t))
			require.False(t, scan[bool](t, p.conn, `select exists (select from pg_namespace where nspname = 'dbos')`))
		})
	}
}

func TestAdopt_RefusesAMisspelledApplication(t *testing.T) {
	t.Parallel()
	p := newPlain(t)
	p.leavePending(t, "v1", "order")
	_, err := migrate.Adopt(t.Context(), p.url, migrate.Adoption{Application: "shpo"})
	require.ErrorContains(t, err, `no application "shpo", only shop`)
	p.adopt(t, shop())
	_, err = migrate.Adopt(t.Context(), p.url, migrate.Adoption{Application: "shpo"})
	require.ErrorIs(t, err, lease.ErrOtherApplication)
}

func TestAdopt_LeavesNothingWhenItsLastStepFails(t *testing.T) {
	t.Parallel()
	p := newPlain(t)
	p.leavePending(t, "v1", "order")
	p.exec(t, `alter table dbos.workflow_status add constraint broken check (status <> 'ENQUEUED')`)
	before := p.objects(t)
	_, err := migrate.Adopt(t.Context(), p.url, shop())
	require.Equal(t, "23514", state(err))
	require.Equal(t, before, p.objects(t))
}

func TestAdopt_CanBeRepeatedConcurrentlyAndLeavesWorkersAlone(t *testing.T) {
	t.Parallel()
	p := newPlain(t)
	var group errgroup.Group
	for range 3 {
		group.Go(func() error { _, err := migrate.Adopt(t.Context(), p.url, shop()); return err })
	}
	require.NoError(t, group.Wait())
	id, worker := p.register(t, p.url, "v1")
	p.exec(t, `insert into dbos.workflow_status (workflow_uuid, status, executor_id, application_name, recovery_attempts) values ('running', 'PENDING', $1, 'shop', 2)`, id.String())
	before := p.objects(t)
	require.Zero(t, p.adopt(t, shop()).Pending())
	require.Equal(t, before, p.objects(t))
	require.Equal(t, "PENDING 2", scan[string](t, p.conn, `select status || ' ' || recovery_attempts from dbos.workflow_status`))
	require.Empty(t, insertOrder(t, worker))
}

func TestAdopt_RevokesNothingAndLetsTheJournalsWritersWork(t *testing.T) {
	t.Parallel()
	p := newPlain(t)
	p.leavePending(t, "v1", "order")
	p.exec(t, fmt.Sprintf(`grant connect, temporary on database %s to public; grant all on schema public, dbos to public;
		grant all on all tables in schema public, dbos to %s; grant insert on public.orders to %s`, p.Name, p.Worker.Name, p.API.Name))
	before := p.objects(t)
	p.url = p.AdminURL
	require.Equal(t, []string{p.Worker.Name}, p.adopt(t, shop()).Granted)
	require.Subset(t, p.objects(t), before)
	require.Empty(t, insertOrder(t, p.Connect(t, p.APIURL)), "another program's login")
	for _, url := range []string{p.WorkerURL, p.OwnerURL} {
		id, worker := p.register(t, url, "v1")
		require.Empty(t, insertOrder(t, worker))
		p.revoke(t, id)
		requireEnded(t, worker)
	}
}

func TestAdopt_AndSeparateLoginsExcludeEachOther(t *testing.T) {
	t.Parallel()
	strict := fixture.New(t)
	before, adoption := shape(t, strict), migrate.Adoption{Application: fixture.Application}
	_, err := migrate.Adopt(t.Context(), strict.OwnerURL, adoption)
	require.ErrorContains(t, err, "separate logins")
	_, err = migrate.Undo(t.Context(), strict.OwnerURL, adoption)
	require.ErrorContains(t, err, "separate logins")
	require.Equal(t, before, shape(t, strict))

	p := newPlain(t)
	p.adopt(t, adoption)
	objects := p.objects(t)
	_, err = migrate.Run(t.Context(), p.MigrateConfig(t))
	require.ErrorContains(t, err, "was adopted with one login")
	require.Equal(t, objects, p.objects(t))
}
