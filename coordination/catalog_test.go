//go:build integration

package coordination_test

import (
	"testing"
	"time"

	"github.com/dbos-inc/dbos-transact-golang/dbos"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
	"github.com/kesita/platform/worker/migrate"
)

const laterCatalog = `update dbos.dbos_migrations set version = 999; create table dbos.later ()`

func TestLaterCatalog_AnAdoptedApplicationStartsWithAWarningAndCanGoBack(t *testing.T) {
	t.Parallel()
	d := adopted(t)
	d.Exec(t, d.OwnerURL, laterCatalog)
	a := openPlain(t, sdkConfig(d))
	order := a.saga(func(dbos.Context) error { return nil })
	require.Equal(t, "charged", resultOf(t, a.launch(t, order).start(t, order, "one")))
	require.Positive(t, a.log.count(event.Startup, event.CatalogUnreviewed))
	require.NoError(t, dbos.Shutdown(a.sdk, time.Minute))
	a.pool.Close()
	o := harness.Watch(t, d)
	o.Await(t, "0", `select count(*) from pg_stat_activity where application_name ~ $1`, a.id())

	_, err := migrate.Undo(t.Context(), d.OwnerURL, migrate.Adoption{Application: fixture.Application})
	require.NoError(t, err)
	require.Equal(t, "true", o.Text(t, `select to_regnamespace('workflow_coordination') is null`))
}

// Before schema version 11, the installed SQL had a list of catalogs.
func TestLaterCatalog_AnAdoptionUpgradesTheSchemaAndFencesNewTables(t *testing.T) {
	t.Parallel()
	d := adopted(t)
	d.Exec(t, d.OwnerURL, laterCatalog+`; update workflow_coordination.application set schema_version = 10, granted = 10;
		create or replace function workflow_coordination.install_journal_guards() returns integer language plpgsql as 'begin raise sqlstate ''KF008''; end'`)
	adopt(t, d)
	lost := hold(t, d.OwnerURL)
	pool := lost.Pool(t, d.OwnerURL)
	const write = `insert into dbos.later default values`
	_, err := pool.Exec(t.Context(), write)
	require.NoError(t, err)
	takeOverLost(t, d, hold(t, d.OwnerURL), lost.ExecutorID)
	for range 2 { // on the old session, and on a new one
		_, err = pool.Exec(t.Context(), write)
		require.Error(t, err)
	}
}

func TestLaterCatalog_ADatabaseWithGuardsCanOnlyBeRead(t *testing.T) {
	t.Parallel()
	d := &deployment{Database: fixture.Copy(t)}
	d.Exec(t, d.OwnerURL, laterCatalog)
	_, err := coordination.NewContext(t.Context(), sdkConfig(d.Database))
	require.ErrorIs(t, err, journal.ErrCatalog)
	require.Zero(t, d.replay(t, "v-1", before, checks).status)
}

func TestEarlierCatalog_IsRefusedInAnAdoptedDatabaseToo(t *testing.T) {
	t.Parallel()
	d := adopted(t)
	d.Exec(t, d.OwnerURL, `update dbos.dbos_migrations set version = 107`)
	_, err := coordination.NewContext(t.Context(), sdkConfig(d))
	require.ErrorIs(t, err, journal.ErrCatalog)
}
