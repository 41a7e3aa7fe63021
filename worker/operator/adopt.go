package operator

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/internal/variables"
	"github.com/kesita/platform/worker/internal/provision"
	"github.com/kesita/platform/worker/migrate"
)

type adoptDatabaseCommand struct {
	DatabaseURL string   `placeholder:"URL" help:"The database, with the application's own login. Default: DATABASE_URL."`
	Application string   `required:"" placeholder:"NAME" help:"The AppName of the application's DBOS configuration."`
	Schema      []string `placeholder:"SCHEMA" help:"Not needed, because the fence covers every table. A rollback to a release with triggers guards this schema."`
	Table       []string `placeholder:"TABLE" help:"Like --schema, for one table: billing.invoice."`
	Yes         bool     `help:"Make the changes. Without this flag, the command only prints its plan."`
	Undo        bool     `help:"Remove Kesita's triggers and schema, and hand the unfinished work back to plain DBOS."`

	CreateDatabase bool `help:"First create the application's login and database, as the administrator of ADMIN_DATABASE_URL. Needs --yes."`

	KeepVersion   bool `help:"Keep the version of unfinished workflows even if it is the SDK's hash of the binary. By default, such workflows go to the next binary that starts."`
	AssumeStopped bool `help:"Continue although some sessions look like a running DBOS process. Use this only if they are clients, or their workflows will run twice. It also says that the lost workers of earlier releases are gone, so that their triggers are removed at once."`
}

// Help implements kong's help.
func (adoptDatabaseCommand) Help() string {
	return "Stop the application's processes first. The command revokes no rights and deletes no history. " +
		"Repeat it before you deploy a new release of Kesita. See docs/existing-dbos-application.md."
}

// Run implements kong's command.
func (c adoptDatabaseCommand) Run(ctx context.Context, s *Session) error {
	if provision.GivenUp(s.environ) {
		s.warn(provision.GivenUpNotice)
		return nil
	}
	if c.Undo && (len(c.Schema)+len(c.Table) > 0 || c.AssumeStopped) {
		return Refused(errors.New("--undo removes all guards, and takes no --schema, --table or --assume-stopped"))
	}
	if c.CreateDatabase && (c.Undo || !c.Yes || s.Getenv(provision.AdminVariable) == "") {
		return Refused(fmt.Errorf("--create-database needs --yes and %s, and takes no --undo", provision.AdminVariable))
	}
	digest, err := variables.ReadImageDigest(s.environ)
	if err != nil {
		return err
	}
	url, err := c.database(s)
	if err != nil {
		return err
	}
	result, err := c.apply(ctx, s, url)
	if err != nil {
		return err
	}
	// The adoption comes first, because it refuses the database of another application or installation.
	if s.program.migrateApplication != nil && c.Yes && !c.Undo {
		if err := s.migrateApplication(ctx, url, digest); err != nil {
			return err
		}
	}
	return s.Print(result)
}

func (c adoptDatabaseCommand) apply(ctx context.Context, s *Session, url string) (Result, error) {
	adoption := migrate.Adoption{
		Application: c.Application, Schemas: c.Schema, Tables: c.Table, DryRun: !c.Yes, KeepVersion: c.KeepVersion, AssumeStopped: c.AssumeStopped,
		Installation: provision.InstallationOf(s.environ),
	}
	if c.CreateDatabase {
		adoption.AdminURL = s.Getenv(provision.AdminVariable)
	}
	if c.Undo {
		bar := s.progress("waiting for the leases of killed workers to end, then undoing")
		defer bar.finish()
		report, err := migrate.Undo(ctx, url, adoption)
		return undone{report}, err
	}
	bar := s.progress("adopting")
	defer bar.finish()
	report, err := migrate.Adopt(ctx, url, adoption)
	// guard.sql is the line that a migration needs for a new table while workers of earlier releases run. Scripts may read it.
	return adopted{report, strings.TrimSpace(sqlText("guard.sql"))}, err
}

// database returns the one URL to adopt. Any transport will do, because the application already uses this URL.
func (c adoptDatabaseCommand) database(s *Session) (string, error) {
	list := s.resolve(c.DatabaseURL, s.service, databaseVariable).List
	if list == "" {
		return "", fmt.Errorf("%w: no database: set %s", coordination.ErrConfiguration, databaseVariable)
	}
	places, err := placesOn(c.Application, list, true)
	if err == nil {
		places, err = s.Narrow(places)
	}
	if err != nil {
		return "", err
	}
	if len(places) > 1 {
		return "", Refused(errors.New("several databases are set: choose one, as in --database 2"))
	}
	return places[0].URL, nil
}
