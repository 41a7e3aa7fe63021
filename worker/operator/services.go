package operator

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/internal/installation"
	"github.com/kesita/platform/internal/variables"
	"github.com/kesita/platform/worker/app"
	"github.com/kesita/platform/worker/internal/provision"
)

// serviceName is what a service may be called: its name is that of a schema, and the beginning of its variables.
var serviceName = regexp.MustCompile(`^[a-z_][a-z0-9_]*$`)

// builtWith returns the first of the program's services that matches.
func (s *Session) builtWith(matches func(app.Service) bool) (app.Service, bool) {
	if i := slices.IndexFunc(s.program.Services, matches); i >= 0 {
		return s.program.Services[i], true
	}
	return app.Service{}, false
}

func (s *Session) serviceNamed(name string) (app.Service, bool) {
	return s.builtWith(func(service app.Service) bool { return service.Schema == name })
}

func (s *Session) serviceOf(application string) (app.Service, bool) {
	return s.builtWith(func(service app.Service) bool { return service.Application == application })
}

// chooseService takes the value of --service.
func (s *Session) chooseService(name string) error {
	if name == "all" {
		return nil
	}
	if _, known := s.serviceNamed(name); !known && !serviceName.MatchString(name) {
		return Refused(fmt.Errorf("no service %q: a service has the name of its schema, in lower-case letters, digits and _", Printable(name)))
	}
	s.service = name
	return nil
}

// serviceNames returns the service of --service; else the program's own, followed by those of KESITA_SERVICES.
func (s *Session) serviceNames() []string {
	if s.service != "" {
		return []string{s.service}
	}
	var names []string
	for _, service := range s.program.Services {
		names = append(names, service.Schema)
	}
	for _, name := range variables.ReadServices(s.environ) {
		if !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}

// source is where a service's databases were named: the list of URLs of each login that is set.
type source struct {
	service string
	lists   []string
	// unnamed says that the first list was set without the service's name, so that the service is a guess.
	unnamed bool
}

// sources returns the databases of a command that works on any service, with the logins of the variables in their order.
//
// A flag comes first, then the services' own variables, and only then those without a service's name. Such a database counts as the
// first service's.
func (s *Session) sources(flag string, variables ...string) ([]source, error) {
	names := s.serviceNames()
	var found []source
	if flag == "" && len(names) > 1 {
		found = s.ownSources(names, variables)
	}
	if only := s.onlySource(names, flag, variables); len(found) == 0 && len(only.lists) > 0 {
		found = []source{only}
	}
	if len(found) == 0 && s.service == "" && s.program.AnyService {
		found = s.ownSources(s.servicesOfEnvironment(), variables)
	}
	if len(found) > 0 {
		return found, nil
	}
	var wanted []string
	for _, name := range names {
		wanted = append(wanted, own(name, variables[0]))
	}
	either := strings.TrimPrefix(strings.Join(wanted, " and ")+", or "+variables[0], ", or ")
	return nil, fmt.Errorf("%w: no database: set %s", coordination.ErrConfiguration, either)
}

// ownList returns the value of a service's own variable.
func (s *Session) ownList(service, variable string) string {
	return provision.Order{own(service, variable)}.Resolve("", s.environ).List
}

func (s *Session) ownSources(names, variables []string) (found []source) {
	for _, name := range names {
		one := source{service: name}
		for _, variable := range variables {
			if list := s.ownList(name, variable); list != "" {
				one.lists = append(one.lists, list)
			}
		}
		if len(one.lists) > 0 {
			found = append(found, one)
		}
	}
	return found
}

// onlySource is the source of a command that has one service, or no variable with a service's name.
func (s *Session) onlySource(names []string, flag string, variables []string) source {
	only := source{service: "service"}
	if len(names) > 0 {
		only.service = names[0]
	}
	if flag != "" {
		variables = variables[:1]
	}
	for _, variable := range variables {
		list, its := s.resolve(flag, only.service, variable).List, s.ownList(only.service, variable)
		if list == "" {
			continue
		}
		if len(only.lists) == 0 {
			only.unnamed = list != its
		}
		only.lists = append(only.lists, list)
		if list != its && s.service != "" {
			s.unconfirmed = append(s.unconfirmed, provision.SplitURLs(list)...)
		}
	}
	return only
}

// ownVariable matches a variable of a service, and captures the service's name.
var ownVariable = regexp.MustCompile(`^([A-Z][A-Z0-9_]*?)(?:_API|_OPERATOR|_WORKER)?_DATABASE_URL$`)

// servicesOfEnvironment returns the names that variables such as SHOP_DATABASE_URL begin with.
func (s *Session) servicesOfEnvironment() []string {
	names := map[string]bool{}
	for variable := range s.environ {
		if parts := ownVariable.FindStringSubmatch(variable); parts != nil && !slices.Contains([]string{"ADMIN", "API", "OPERATOR", "WORKER"}, parts[1]) {
			names[strings.ToLower(parts[1])] = true
		}
	}
	return slices.Sorted(maps.Keys(names))
}

// confirmService refuses a database that was named without a service and is not that of --service. A database that cannot tell, as
// before its migration, passes: the command then says what is wrong with it.
func (s *Session) confirmService(ctx context.Context, db journal.Connection, url string) error {
	if !slices.Contains(s.unconfirmed, url) {
		return nil
	}
	if found, err := journal.ReadService(ctx, db, s.service); err == nil && !s.isService(found, s.service) {
		return s.otherService(found, s.service)
	}
	return nil
}

// confirmInstallation refuses the database of another installation, except one that is being handed over. As in confirmService, a
// database that cannot tell passes.
func (s *Session) confirmInstallation(ctx context.Context, db journal.Connection) error {
	own := provision.InstallationOf(s.environ)
	if other, found := errors.AsType[*installation.OtherError](installation.Check(ctx, db, own.Name)); found && other.Owner != own.Previous {
		return other
	}
	return nil
}

// isService reports whether a database is that of the named service. A service without tables has no schema to be known by.
func (s *Session) isService(found journal.Service, name string) bool {
	if service, known := s.serviceNamed(name); known {
		return service.Application == found.Application
	}
	if _, known := s.serviceOf(found.Application); known {
		return false
	}
	return found.HasSchema || strings.Contains(strings.ReplaceAll("_"+found.Application+"_", "-", "_"), "_"+name+"_")
}

func (*Session) otherService(found journal.Service, name string) error {
	return fault{
		fmt.Errorf("the database belongs to %s, not to the service %s: correct --service or the database URL", Printable(found.Application), name),
		coordination.ExitConfiguration,
	}
}
