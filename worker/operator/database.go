package operator

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/alecthomas/kong"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/coordination/lease"
	"github.com/kesita/platform/coordination/timing"
	"github.com/kesita/platform/internal/dburl"
	"github.com/kesita/platform/internal/startup"
	"github.com/kesita/platform/internal/variables"
	"github.com/kesita/platform/worker/internal/provision"
)

// DATABASE_URL is the reader's for an operator, so the other logins have variables of their own.
const (
	databaseVariable = provision.DatabaseVariable
	apiVariable      = provision.APIVariable
	operatorVariable = provision.OperatorVariable
	workerVariable   = provision.WorkerVariable
)

// own is the name of a service's own variable.
func own(service, variable string) string { return provision.Variable(service, variable) }

// resolve returns the flag's databases, else those of the service's own variable, else those of the variable without a prefix.
func (s *Session) resolve(flag, service, variable string) provision.Choice {
	return provision.OrderOf(service, variable).Resolve(flag, s.environ)
}

func noDatabase(wanted provision.Order) error {
	return fmt.Errorf("%w: no database: set %s", coordination.ErrConfiguration, strings.Join(wanted, " or "))
}

// chosenPlaces returns the databases of a choice. If there is none, the error asks for the service's variable.
func chosenPlaces(choice provision.Choice, service, variable string) ([]Place, error) {
	if choice.List == "" {
		return nil, noDatabase(provision.OrderOf(service, variable))
	}
	return placesOf(service, choice.List)
}

// DatabaseFlags is the flag of a command that works on databases.
type DatabaseFlags struct {
	DatabaseURL string `placeholder:"URL" help:"The database. Default: the service's own variable, such as SHOP_DATABASE_URL, else DATABASE_URL."`
}

// refusePasswords returns an error when a flag's URL has a password.
func refusePasswords(parsed *kong.Context) error {
	for _, flag := range parsed.Flags() {
		if flag.PlaceHolder == "URL" && provision.HasPassword(flag.Target.String()) {
			return fmt.Errorf("--%s holds a password, which every process of this machine can read: use its variable, PGPASSWORD or ~/.pgpass", flag.Name)
		}
	}
	return nil
}

// ReaderPlaces returns a service's databases for a command that only looks: the flag's, else those of the service's own
// DATABASE_URL, such as SHOP_DATABASE_URL, else those of DATABASE_URL.
func (d DatabaseFlags) ReaderPlaces(s *Session, service string) ([]Place, error) {
	return chosenPlaces(s.resolve(d.DatabaseURL, service, databaseVariable), service, databaseVariable)
}

// APIPlaces is ReaderPlaces for a command that submits work: the service's own API_DATABASE_URL comes before the other variables.
func (d DatabaseFlags) APIPlaces(s *Session, service string) ([]Place, error) {
	choice := provision.BundledOrder(service, apiVariable).Resolve(d.DatabaseURL, s.environ)
	if choice.Variable == own(service, databaseVariable) {
		s.unsetAPI = own(service, apiVariable)
	}
	return chosenPlaces(choice, service, databaseVariable)
}

// OpenReader connects to the one database of ReaderPlaces; of a list, --database must choose one. The caller closes what it returns.
func (d DatabaseFlags) OpenReader(ctx context.Context, s *Session, service string) (*pgxpool.Pool, error) {
	places, err := d.ReaderPlaces(s, service)
	if err != nil {
		return nil, err
	}
	return s.OpenOne(ctx, places, Connect)
}

// OpenAPI connects to the one database of APIPlaces; of a list, --database must choose one. The caller closes what it returns.
func (d DatabaseFlags) OpenAPI(ctx context.Context, s *Session, service string) (*pgxpool.Pool, error) {
	places, err := d.APIPlaces(s, service)
	if err != nil {
		return nil, err
	}
	return s.OpenOne(ctx, places, Connect)
}

// places returns the database of the flag, or those of all services.
func (d DatabaseFlags) places(s *Session) ([]Place, error) {
	return s.places(d.DatabaseURL, databaseVariable)
}

// places returns the databases of a command that works on any service with one login; see sources.
func (s *Session) places(flag, variable string) ([]Place, error) {
	sources, err := s.sources(flag, variable)
	if err != nil {
		return nil, err
	}
	return s.placesOfSources(sources)
}

// placesOfSources returns the databases of each source's first login, as far as --database chose them.
func (s *Session) placesOfSources(sources []source) ([]Place, error) {
	var all []Place
	var faults []error
	for _, from := range sources {
		places, err := placesOn(from.service, from.lists[0], variables.ReadTrustNetwork(s.environ))
		if errors.Is(err, lease.ErrPlaintext) {
			err = fmt.Errorf("%w, or, for an adopted database on a network that you trust, %s=true", err, variables.TrustNetwork)
		}
		for i := range places {
			places[i].unnamed = from.unnamed
		}
		all, faults = append(all, places...), append(faults, err)
	}
	if err := errors.Join(faults...); err != nil {
		return nil, err
	}
	return s.Narrow(all)
}

// Collect has every database add to the answer, then prints it. One that fails hides none of the others, because an outage
// of one service is when somebody looks at the rest: its fault comes last, and decides the status.
func (s *Session) Collect(ctx context.Context, places []Place, answer Result, add func(p Place, pool *pgxpool.Pool) error) error {
	var faults []error
	for _, p := range places {
		pool, err := connect(ctx, p.URL)
		if err == nil {
			err = add(p, pool)
			pool.Close()
		}
		if err != nil {
			faults = append(faults, p.fault(err))
		}
	}
	if len(faults) < len(places) {
		if err := s.Print(answer); err != nil {
			return err
		}
	}
	return errors.Join(faults...)
}

// seek asks one database after the other until one knows what a command is about. The faults of those that could not be
// asked count only when none does.
func seek(ctx context.Context, places []Place, connect Connector, ask func(pool *pgxpool.Pool) (known bool, err error)) (known bool, err error) {
	var faults []error
	for _, p := range places {
		pool, err := connect(ctx, p.URL)
		if err != nil {
			faults = append(faults, p.fault(err))
			continue
		}
		known, err := ask(pool)
		pool.Close()
		if known {
			return true, err
		}
		faults = append(faults, p.fault(err))
	}
	return false, errors.Join(faults...)
}

func connect(ctx context.Context, url string) (*pgxpool.Pool, error) {
	return connectWith(ctx, url, nil)
}

// connectWith connects with parameters of the sessions.
func connectWith(ctx context.Context, url string, parameters map[string]string) (*pgxpool.Pool, error) {
	config, err := dburl.ParseForCommand(url)
	if err != nil {
		return nil, errors.New("database url is not valid") // it was checked before
	}
	config.MaxConns = 2 // one transaction, one question beside it
	config.ConnConfig.ConnectTimeout = cmp.Or(config.ConnConfig.ConnectTimeout, timing.CommandConnect)
	config.ConnConfig.RuntimeParams["application_name"] = "kesita-command"
	for name, value := range parameters {
		startup.Set(config.ConnConfig, name, value)
	}
	if parameters["lock_timeout"] == "" {
		config.ConnConfig.Tracer = lockTracer{config.ConnConfig.Copy()}
	}
	pool, err := pgxpool.NewWithConfig(ctx, config)
	if err != nil {
		return nil, fmt.Errorf("open database: %w", err)
	}
	if err = pool.Ping(ctx); startup.Refused(err) {
		pool, err = startup.Reopen(ctx, pool)
	}
	if err == nil {
		err = confirmTransport(ctx, pool)
	}
	if err == nil {
		err = sessionOf(ctx).confirmInstallation(ctx, pool)
	}
	if err == nil {
		err = sessionOf(ctx).confirmService(ctx, pool, url)
	}
	if err != nil {
		pool.Close()
		return nil, err
	}
	return pool, nil
}
