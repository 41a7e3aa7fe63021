package operator

import (
	"context"
	"fmt"
	"io"

	"github.com/kesita/platform/worker/app"
	"github.com/kesita/platform/worker/internal/provision"
	"github.com/kesita/platform/worker/migrate"
)

type migrateCommand struct {
	DatabaseFlags
	WorkerLogin string `placeholder:"LOGIN" help:"Login of the workers. Default: the schema's name and _worker."`
	APILogin    string `name:"api-login" placeholder:"LOGIN" help:"Login of the API. Default: the schema's name and _api."`
	ReaderLogin string `placeholder:"LOGIN" help:"Login of those who only look. Default: the schema's name and _reader."`
	AdminURL    string `placeholder:"URL" help:"Or ADMIN_DATABASE_URL: as this role, first create the databases and logins that are missing. Passwords: those in the database URLs, and for a service shop SHOP_WORKER_PASSWORD, SHOP_API_PASSWORD and SHOP_READER_PASSWORD."`

	APIConnections    uint16 `name:"api-connections" default:"20" help:"With the administrator's URL: connections that each API login may have, 0 for no limit."`
	ReaderConnections uint16 `default:"8" help:"The same for each reader login."`

	RevokeLegacyRights bool `help:"Take from API and reader the access to all tables that the first release gave them. Programs built for that release stop working; see docs/upgrade.md."`
}

// Help implements kong's help.
func (migrateCommand) Help() string {
	return "Without --service, all services of this program are migrated, and each needs a variable of its own, such as SHOP_OPERATOR_DATABASE_URL. " +
		"For any other service, only the platform's schema and the logins' rights are updated: its own binary creates its database and applies its migrations."
}

func (c migrateCommand) migration(s *Session) provision.Migration {
	return provision.Migration{
		Options: provision.Options{
			Logins:         migrate.Logins{Worker: c.WorkerLogin, API: c.APILogin, Reader: c.ReaderLogin},
			APIConnections: int(c.APIConnections), ReaderConnections: int(c.ReaderConnections),
		},
		RevokeLegacyRights: c.RevokeLegacyRights, AdminFlag: c.AdminURL, Environ: s.environ, Warn: s.warn,
	}
}

// migrated is what the command prints.
type migrated struct {
	Services []migratedService `json:"services"`
}

type migratedService struct {
	Service     string `json:"service"`
	Application string `json:"application"`
	// Applied are the migrations that were new, by file name.
	Applied []string `json:"applied"`
	// Version is the number of the last migration.
	Version int64 `json:"version"`
	// PlatformOnly says that this program does not have the service's own migrations, and applied only the platform's.
	PlatformOnly bool `json:"platform_only,omitempty"`
}

// Run implements kong's command.
func (c migrateCommand) Run(ctx context.Context, s *Session) error {
	if provision.GivenUp(s.environ) {
		s.warn(provision.GivenUpNotice)
		return nil
	}
	places, services, err := c.chosen(ctx, s) // before anything is changed
	if err != nil {
		return err
	}
	done := migrated{Services: []migratedService{}}
	for i, p := range places {
		one, err := c.migrate(ctx, s, services[i], p)
		if err != nil {
			return fmt.Errorf("%s: %w", p.name(), err)
		}
		done.Services = append(done.Services, one)
		if one.PlatformOnly {
			s.warn(fmt.Sprintf("%s: the service's own migrations were NOT applied, because this program does not have them: %s", p.name(), ownMigration(p)))
		}
	}
	return s.Print(done)
}

// migrate migrates one database. Of a service that the program does not have, it migrates only the platform's part.
func (c migrateCommand) migrate(ctx context.Context, s *Session, service app.Service, p Place) (migratedService, error) {
	_, known := s.serviceNamed(p.Service)
	bar := s.progress("migrating " + p.name())
	defer bar.finish()
	described, err := service.Database()
	if err != nil {
		return migratedService{}, err
	}
	migration := c.migration(s)
	admin, err := p.in(migration.Admins().List)
	if err != nil {
		return migratedService{}, err
	}
	applied, err := migration.Run(ctx, described, p.URL, admin)
	if err != nil {
		return migratedService{}, err
	}
	return migratedService{
		Service: p.name(), Application: service.Application,
		Applied: append([]string{}, applied.Applied...), Version: applied.Version, PlatformOnly: !known,
	}, nil
}

func (m migrated) WriteText(out io.Writer) {
	for _, one := range m.Services {
		if one.PlatformOnly {
			_, _ = fmt.Fprintf(out, "%s: the platform's schema and the logins' rights are current\n", one.Service)
			continue
		}
		_, _ = fmt.Fprintf(out, "%s: %d new migrations, now at version %d\n", one.Service, len(one.Applied), one.Version)
	}
}
