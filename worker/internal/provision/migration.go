package provision

import (
	"cmp"
	"context"
	"errors"

	"github.com/kesita/platform/worker/migrate"
)

// Migration is the migrate command, once its flags are parsed. A service's own binary and the operator's command line both run it.
type Migration struct {
	Options
	RevokeLegacyRights bool
	// AdminFlag is the value of --admin-url.
	AdminFlag string
	// Environ has been through WithPasswords.
	Environ map[string]string
	// Warn prints a line for the user.
	Warn func(text string)
}

// Admins returns the administrator's URLs, if there are any.
func (m Migration) Admins() Choice { return Order{AdminVariable}.Resolve(m.AdminFlag, m.Environ) }

// Announce warns of what is doubtful in the variables. Call it with the choice of each service, before anything is changed.
func (m Migration) Announce(choices ...ServiceChoice) {
	for _, name := range PasswordsWithLineBreak(m.Environ) {
		m.Warn("warning: " + name + " " + LineBreakProblem)
	}
	for _, c := range choices {
		if text := c.Disagreement(c.Service, m.Environ); text != "" {
			m.Warn("warning: " + text)
		}
	}
}

// ServiceChoice is the databases of one service.
type ServiceChoice struct {
	Service string
	Choice
}

// Run migrates one database. With an administrator's URL, it first creates the database and the logins.
func (m Migration) Run(ctx context.Context, service migrate.Service, ownerURL, adminURL string) (migrate.Result, error) {
	config := migrate.Config{
		OwnerURL: ownerURL, Service: service, Logins: m.LoginsOf(service.Schema), Installation: InstallationOf(m.Environ),
		RevokeLegacyRights: m.RevokeLegacyRights,
	}
	if adminURL == "" {
		return migrate.Run(ctx, config)
	}
	bootstrap, err := m.bootstrap(service.Schema, adminURL, ownerURL, m.Environ)
	if err != nil && cmp.Or(m.AdminFlag, bootstrap.Worker.Password, bootstrap.API.Password, bootstrap.Reader.Password) == "" {
		// An operator's shell may export ADMIN_DATABASE_URL for other commands. That alone must not
		// fail a migration that needs no logins.
		result, runErr := migrate.Run(ctx, config)
		if runErr != nil {
			return result, errors.Join(err, runErr)
		}
		m.Warn("warning: " + AdminVariable + " was not used, because the passwords of the logins are not set")
		return result, nil
	}
	if err == nil {
		bootstrap.Application, bootstrap.Installation = service.Application, config.Installation
		err = create(ctx, bootstrap, ownerURL, m.Environ)
	}
	if err != nil {
		return migrate.Result{}, err
	}
	return migrate.Run(ctx, config)
}
