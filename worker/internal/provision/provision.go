// Package provision finds a service's database in the environment, creates it with its logins, and migrates it. The operator's
// commands, a service's own `migrate` and the development command share it.
package provision

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/internal/dburl"
	"github.com/kesita/platform/worker/internal/entra"
	"github.com/kesita/platform/worker/migrate"
)

// The default connection limits of the API's and the reader's login.
const (
	APIConnections    = 20
	ReaderConnections = 8
)

// Variable returns the name of a service's own variable, such as INVOICES_DATABASE_URL.
func Variable(schema, name string) string { return strings.ToUpper(schema) + "_" + name }

// Options are the flags of a migration.
type Options struct {
	// Logins that are empty are named after the schema.
	Logins migrate.Logins
	// APIConnections and ReaderConnections limit those logins; 0 is no limit.
	APIConnections, ReaderConnections int
}

// LoginsOf returns the names of the service's logins.
func (o Options) LoginsOf(schema string) migrate.Logins {
	return migrate.Logins{
		Worker: cmp.Or(o.Logins.Worker, schema+"_worker"),
		API:    cmp.Or(o.Logins.API, schema+"_api"),
		Reader: cmp.Or(o.Logins.Reader, schema+"_reader"),
	}
}

// bootstrap returns what the administrator must create. The owner and the database are those of ownerURL. The other passwords are
// <SCHEMA>_WORKER_PASSWORD, <SCHEMA>_API_PASSWORD and <SCHEMA>_READER_PASSWORD. The error names every one that is missing, and
// matches coordination.ErrConfiguration.
func (o Options) bootstrap(schema, adminURL, ownerURL string, environ map[string]string) (migrate.Bootstrap, error) {
	owner, err := dburl.Parse(ownerURL)
	if err != nil { // the driver's error would quote the URL
		return migrate.Bootstrap{}, fmt.Errorf("%w: the owner's database URL is not valid", coordination.ErrConfiguration)
	}
	var faults []error
	login := func(kind, name string, connections int) migrate.Login {
		variable := Variable(schema, kind+"_PASSWORD")
		if environ[variable] == "" {
			faults = append(faults, fmt.Errorf("%w: %s is needed to create the login %s", coordination.ErrConfiguration, variable, name))
		}
		return migrate.Login{Name: name, Password: environ[variable], Connections: connections}
	}
	names := o.LoginsOf(schema)
	bootstrap := migrate.Bootstrap{
		AdminURL: adminURL, Database: owner.Database, Owner: migrate.Login{Name: owner.User, Password: owner.Password},
		Worker: login("WORKER", names.Worker, 0),
		API:    login("API", names.API, o.APIConnections),
		Reader: login("READER", names.Reader, o.ReaderConnections),
	}
	if owner.Password == "" {
		faults = append(faults, fmt.Errorf("%w: the owner's database URL has no password", coordination.ErrConfiguration))
	}
	return bootstrap, errors.Join(faults...)
}

// create runs the bootstrap. If the environment asks for it, create then binds the workers' login to their managed identity.
// It looks for that binding as the owner, because the administrator's password may be out of date.
func create(ctx context.Context, bootstrap migrate.Bootstrap, ownerURL string, environ map[string]string) error {
	binding, err := entra.BindingOf(environ)
	if err != nil {
		return err
	}
	if err := bootstrap.Create(ctx); err != nil || binding == nil || binding.Holds(ctx, ownerURL, bootstrap.Worker.Name) {
		return err
	}
	return binding.Apply(ctx, bootstrap.AdminURL, bootstrap.Worker.Name)
}
