package migrate_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/coordination/lease"
	"github.com/kesita/platform/test/harness/fixture"
	"github.com/kesita/platform/test/harness/postgres"
	"github.com/kesita/platform/worker/migrate"
)

func TestRun_OfTheEarlierReleaseSucceedsWhateverTheNextOneLeft(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		file  string
		fails bool
	}{
		"AnAppliedFile":    {replaceOrders, false},
		"AFailedFile":      {"select 1 / 0;", true},
		"AHalfAppliedFile": {noTransaction + "create table shop.refund ();\nselect 1 / 0;", true},
		"AForgottenGuard":  {noTransaction + "create table shop.refund ();", true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := fixture.Copy(t)
			for range 2 {
				_, err := migrate.Run(t.Context(), withFiles(t, d, c.file))
				require.Equal(t, c.fails, err != nil, err)
				d.Migrate(t)
				require.NoError(t, lease.VerifyGuards(t.Context(), d.Connect(t, d.WorkerURL)))
			}
		})
	}
}

func TestBootstrap_NeedsTheAdministratorOnlyForAChange(t *testing.T) {
	t.Parallel()
	d := fixture.New(t)
	wanted := own(d, "staging")
	wanted.Reader.Connections = 1
	require.NoError(t, deploy(t, d, wanted))
	d.Connect(t, d.ReaderURL) // the reader has no connection to spare
	wanted.AdminURL = d.Server.URL(postgres.Superuser, "rotated-since", postgres.Superuser)
	require.NoError(t, deploy(t, d, wanted))

	for reason, change := range map[string]func(*migrate.Bootstrap){
		"sign in as " + d.Owner.Name:        func(b *migrate.Bootstrap) { b.Owner.Password = "new" },
		"sign in as " + d.Reader.Name:       func(b *migrate.Bootstrap) { b.Reader.Password = "new" },
		"_2 does not exist":                 func(b *migrate.Bootstrap) { b.Worker.Name += "_2" },
		`_2" does not exist`:                func(b *migrate.Bootstrap) { b.Database += "_2" },
		"has another connection limit":      func(b *migrate.Bootstrap) { b.API.Connections = 3 },
		"does not own the database":         func(b *migrate.Bootstrap) { b.Owner, b.API = b.API, b.Owner },
		`belongs to the installation "stag`: func(b *migrate.Bootstrap) { b.Installation = migrate.Installation{Name: "next", Previous: "staging"} },
	} {
		changed := wanted
		change(&changed)
		err := changed.Create(t.Context())
		require.ErrorContains(t, err, reason)
		require.ErrorContains(t, err, "connect as administrator")
		require.Equal(t, coordination.ExitPermission, coordination.Diagnose(err).ExitCode, reason)
	}
}
