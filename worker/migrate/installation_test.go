package migrate_test

import (
	"context"
	"crypto/rand"
	"log/slog"
	"strings"
	"sync"
	"testing"

	"github.com/dbos-inc/dbos-transact-golang/dbos"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/internal/installation"
	"github.com/kesita/platform/internal/variables"
	"github.com/kesita/platform/test/harness/fixture"
	"github.com/kesita/platform/test/harness/postgres"
	"github.com/kesita/platform/worker/migrate"
)

// deploy is what an installation's migration does: the bootstrap, and then the migration as the owner.
func deploy(t *testing.T, d *fixture.Database, b migrate.Bootstrap) error {
	t.Helper()
	if err := b.Create(t.Context()); err != nil {
		return err
	}
	_, err := migrate.Run(t.Context(), migrate.Config{
		OwnerURL: d.Server.URL(b.Owner.Name, b.Owner.Password, b.Database), Service: fixture.Service(t), Installation: b.Installation,
		Logins: migrate.Logins{Worker: b.Worker.Name, API: b.API.Name, Reader: b.Reader.Name},
	})
	return err
}

// copied is the configuration of d as another installation would have it, with secrets of its own. The suffixes change the names of
// the database and of the logins.
func copied(d *fixture.Database, name, database, logins string) migrate.Bootstrap {
	b := bootstrapOf(d)
	b.Installation.Name, b.Database = name, d.Name+database
	for _, login := range []*migrate.Login{&b.Owner, &b.Worker, &b.API, &b.Reader} {
		login.Name, login.Password = login.Name+logins, rand.Text()
	}
	return b
}

func own(d *fixture.Database, name string) migrate.Bootstrap {
	b := bootstrapOf(d)
	b.Installation.Name = name
	return b
}

func newStaging(t *testing.T) *fixture.Database {
	t.Helper()
	d := fixture.New(t)
	require.NoError(t, deploy(t, d, own(d, "staging")))
	return d
}

func recordedIn(t *testing.T, d *fixture.Database, database string) string {
	t.Helper()
	return scan[string](t, d.Connect(t, d.Server.AdminURL(database)), `select coalesce(installation, '') from workflow_coordination.application`)
}

// requireRefused checks that a bootstrap fails with a message, and changes neither d nor a login, nor creates a database.
func requireRefused(t *testing.T, d *fixture.Database, b migrate.Bootstrap, message string) {
	t.Helper()
	const databases = `select count(*) from pg_database where starts_with(datname, current_database())`
	admin := d.Connect(t, d.AdminURL)
	schema, roles, count := shape(t, d), rolesOf(t, d), scan[int](t, admin, databases)
	err := b.Create(t.Context())
	require.ErrorContains(t, err, message)
	require.Equal(t, coordination.ExitConfiguration, coordination.Diagnose(err).ExitCode)
	require.Equal(t, schema, shape(t, d))
	require.Equal(t, roles, rolesOf(t, d))
	require.Equal(t, count, scan[int](t, admin, databases))
}

func TestInstallation_AnotherOneChangesNothing(t *testing.T) {
	t.Parallel()
	d := newStaging(t)
	oneLogin := copied(d, "production", "_2", "_2")
	oneLogin.Reader.Name = d.Reader.Name
	for name, b := range map[string]migrate.Bootstrap{
		"TheSameNames":     copied(d, "production", "", ""),
		"TheSameSecrets":   own(d, "production"),
		"TheSameDatabase":  copied(d, "production", "", "_2"),
		"TheSameLogins":    copied(d, "production", "_2", ""),
		"OneLoginInCommon": oneLogin,
		"NoName":           copied(d, "", "", ""),
		"NoNameOtherOwner": copied(d, "", "", "_2"),
		"NoNameSameLogins": copied(d, "", "_2", ""),
	} {
		t.Run(name, func(t *testing.T) { requireRefused(t, d, b, `belongs to the installation "staging"`) })
	}
	config := withFiles(t, d, replaceOrders)
	config.Installation.Name = "production"
	before := shape(t, d)
	_, err := migrate.Run(t.Context(), config)
	require.ErrorIs(t, err, installation.ErrOther)
	require.Equal(t, before, shape(t, d))

	require.NoError(t, deploy(t, d, copied(d, "production", "_2", "_2")), "names of its own")
	require.Equal(t, "production", recordedIn(t, d, d.Name+"_2"))
	require.NoError(t, deploy(t, d, own(d, "")), "by hand, with the installation's secrets")
	require.NoError(t, deploy(t, d, copied(d, "staging", "", "")), "new passwords")
	require.Equal(t, "staging", recordedIn(t, d, d.Name))
}

func TestInstallation_IsProtectedThoughNoAdministratorNamedIt(t *testing.T) {
	t.Parallel()
	d := fixture.New(t)
	config := d.MigrateConfig(t)
	config.Installation.Name = "staging"
	_, err := migrate.Run(t.Context(), config)
	require.NoError(t, err)
	requireRefused(t, d, copied(d, "production", "", ""), `belongs to the installation "staging"`)
	requireRefused(t, d, copied(d, "production", "", "_2"), `belongs to the installation "staging"`)
	requireRefused(t, d, copied(d, "", "", ""), `belongs to the installation "staging"`)
	requireRefused(t, d, copied(d, "production", "_2", ""), "serves the database")
}

func TestInstallation_ADatabaseInUseGetsItsFirstNameOnlyFromItsOwner(t *testing.T) {
	t.Parallel()
	d := fixture.New(t)
	d.Executor(t, leaseMS)
	d.Exec(t, d.AdminURL, `comment on role `+d.Reader.Name+` is 'for the reports'`)
	requireRefused(t, d, copied(d, "production", "", ""), "may be in use by another installation")
	requireRefused(t, d, copied(d, "production", "", "_2"), "may be in use by another installation")
	for range 2 {
		require.NoError(t, deploy(t, d, own(d, "staging")))
	}
	require.Equal(t, "staging", recordedIn(t, d, d.Name))
	require.Equal(t, "for the reports\nKesita installation: staging",
		scan[string](t, d.Connect(t, d.AdminURL), `select shobj_description($1::text::regrole, 'pg_authid')`, d.Reader.Name))
}

func TestInstallation_IsHandedOverOnlyOnPurposeAndWithoutWorkers(t *testing.T) {
	t.Parallel()
	for name, logins := range map[string]string{"WithItsLogins": "", "ToOtherLogins": "_2"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := newStaging(t)
			worker := d.Executor(t, leaseMS)
			b := copied(d, "production", "", logins)
			b.Installation.Previous = "testing"
			requireRefused(t, d, b, `belongs to the installation "staging"`)
			b.Installation.Previous = "staging"
			requireRefused(t, d, b, "has a lease")
			d.Expire(t, worker)
			require.NoError(t, deploy(t, d, b))
			require.Equal(t, "production", recordedIn(t, d, d.Name))
			require.Equal(t, logins == "", scan[bool](t, d.Connect(t, d.AdminURL), `select pg_has_role($1, $2, 'member')`, d.Owner.Name, b.Owner.Name))
			b.Installation.Previous = ""
			require.NoError(t, deploy(t, d, b))
			requireRefused(t, d, own(d, "staging"), `belongs to the installation "production"`)
		})
	}
}

func TestInstallation_TheHandoverOfACopyLeavesTheLoginsOfTheOriginalAlone(t *testing.T) {
	t.Parallel()
	d := newStaging(t)
	b := copied(d, "production", "_copy", "")
	b.Installation.Previous = "staging"
	requireRefused(t, d, b, "also serves the database")
}

func TestInstallation_OneOfTwoFirstMigrationsWins(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		database, logins [2]string
		exists           bool
	}{
		"TheSameNames":    {database: [2]string{"_n", "_n"}, logins: [2]string{"_a", "_a"}},
		"TheSameDatabase": {database: [2]string{"_n", "_n"}, logins: [2]string{"_a", "_b"}},
		"AnEmptyDatabase": {database: [2]string{"_n", "_n"}, logins: [2]string{"_a", "_b"}, exists: true},
		"TheSameLogins":   {database: [2]string{"_m", "_n"}, logins: [2]string{"_a", "_a"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := fixture.Unmigrated(t)
			if c.exists {
				d.Exec(t, d.AdminURL, `create database `+d.Name+"_n")
			}
			both := [2]migrate.Bootstrap{copied(d, "one", c.database[0], c.logins[0]), copied(d, "two", c.database[1], c.logins[1])}
			winner := both[requireOneWinner(t, func(i int) error { return deploy(t, d, both[i]) })]
			require.Equal(t, winner.Installation.Name, recordedIn(t, d, winner.Database))
			require.NoError(t, d.Connect(t, d.Server.URL(winner.Worker.Name, winner.Worker.Password, winner.Database)).Ping(t.Context()))
		})
	}
	names := [2]migrate.Installation{{Name: "one"}, {Name: "two"}}
	t.Run("WithoutAnAdministrator", func(t *testing.T) {
		t.Parallel()
		d := fixture.Unmigrated(t)
		winner := requireOneWinner(t, func(i int) error {
			config := d.MigrateConfig(t)
			config.Installation = names[i]
			_, err := migrate.Run(t.Context(), config)
			return err
		})
		require.Equal(t, names[winner].Name, recordedIn(t, d, d.Name))
	})
	t.Run("Adoptions", func(t *testing.T) {
		t.Parallel()
		p := newPlain(t)
		winner := requireOneWinner(t, func(i int) error {
			_, err := migrate.Adopt(t.Context(), p.url, migrate.Adoption{Application: "shop", Installation: names[i]})
			return err
		})
		require.Equal(t, names[winner].Name, recordedIn(t, p.Database, p.Name))
	})
}

// requireOneWinner runs two attempts at once, and returns the number of the one that was not refused.
func requireOneWinner(t *testing.T, attempt func(i int) error) int {
	t.Helper()
	var results [2]error
	var group sync.WaitGroup
	for i := range results {
		group.Go(func() { results[i] = attempt(i) })
	}
	group.Wait()
	winner := 0
	if results[0] != nil {
		winner = 1
	}
	require.NoError(t, results[winner], "the other: %v", results[1-winner])
	require.ErrorIs(t, results[1-winner], installation.ErrOther)
	return winner
}

func TestInstallation_AnAdministratorWhoIsNoSuperuserIsCheckedToo(t *testing.T) {
	t.Parallel()
	d := fixture.Unmigrated(t)
	admin, password := d.Name+"_admin", rand.Text()
	d.Exec(t, d.AdminURL, `create role `+admin+` login createrole createdb password '`+password+`'`)
	as := func(name, database string) migrate.Bootstrap {
		b := copied(d, name, database, "_n")
		b.AdminURL = d.Server.URL(admin, password, postgres.Superuser)
		return b
	}
	require.NoError(t, deploy(t, d, as("staging", "_n")))
	require.NoError(t, deploy(t, d, as("staging", "_n")), "new passwords")
	require.ErrorIs(t, deploy(t, d, as("production", "_n")), installation.ErrOther)
	require.ErrorIs(t, deploy(t, d, as("production", "_m")), installation.ErrOther)
}

func TestInstallation_GuardsAnAdoptedDatabase(t *testing.T) {
	t.Parallel()
	p := newPlain(t)
	as := func(name, previous string) migrate.Adoption {
		return migrate.Adoption{Application: "shop", Installation: migrate.Installation{Name: name, Previous: previous}}
	}
	start := func(application, name string, options ...coordination.Option) error {
		options = append(options, func(c *coordination.Config) { c.Environ = []string{variables.Installation + "=" + name} })
		sdk, err := coordination.NewContext(context.WithoutCancel(t.Context()), dbos.Config{AppName: application, ApplicationVersion: "v1", DatabaseURL: p.url, Logger: slog.New(slog.DiscardHandler)}, options...)
		if err != nil {
			return err
		}
		return dbos.Shutdown(sdk, patience)
	}
	p.adopt(t, as("staging", ""))
	p.adopt(t, shop())
	_, err := migrate.Adopt(t.Context(), p.url, as("production", ""))
	require.ErrorIs(t, err, installation.ErrOther)
	_, err = migrate.Undo(t.Context(), p.url, as("production", ""))
	require.ErrorIs(t, err, installation.ErrOther)
	require.ErrorContains(t, start("shop", "production"), "KESITA_PREVIOUS_INSTALLATION=staging")
	require.ErrorIs(t, start("test", "", migrate.ForDevelopment()), installation.ErrOther)
	require.Zero(t, scan[int](t, p.conn, `select count(*) from workflow_coordination.executor`))
	require.NoError(t, start("shop", "staging"))
	require.NoError(t, start("shop", ""))

	p.adopt(t, as("production", "staging"))
	require.ErrorIs(t, start("shop", "staging"), installation.ErrOther)
	for _, bad := range []migrate.Adoption{as("two words", ""), as(strings.Repeat("x", 201), ""), as("", "production")} {
		_, err = migrate.Adopt(t.Context(), p.url, bad)
		require.ErrorIs(t, err, coordination.ErrConfiguration)
	}
}
