package command

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/kesita/platform/cmd/kesita/console"
	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/coordination/workflow"
	"github.com/kesita/platform/worker/app"
)

// place is where a database of a service is.
type place struct {
	service, url string
	// number counts the databases of a list from 1. It is 0 for a service's only one.
	number int
}

func (p place) name() string { return console.Numbered(p.service, p.number) }

// fault says which database of a list an error is about.
func (p place) fault(err error) error {
	if err == nil || p.number == 0 {
		return err
	}
	return fmt.Errorf("%s: %w", p.name(), err)
}

// nextURL begins a further URL of a list. A comma or a space alone may be part of one connection string.
var nextURL = regexp.MustCompile(`[\s,]+(postgres(?:ql)?://)`)

func splitURLs(list string) []string {
	return strings.Split(nextURL.ReplaceAllString(list, "\x00$1"), "\x00")
}

// placesOf returns the databases of a list. They are checked here, so that no later error can repeat a URL.
func placesOf(service, list string) (places []place, err error) {
	for i, url := range splitURLs(list) {
		if err := app.CheckDatabase(url); err != nil {
			return nil, err
		}
		places = append(places, place{service, url, i + 1})
	}
	if len(places) == 1 {
		places[0].number = 0
	}
	return places, nil
}

// in returns the URL of the same database in the list of another login, or none if that list is empty.
func (p place) in(list string) (string, error) {
	if list == "" {
		return "", nil
	}
	others, err := placesOf(p.service, list)
	if err != nil {
		return "", err
	}
	if p.number > len(others) {
		return "", fmt.Errorf("%w: the list of another login has no database %d", coordination.ErrConfiguration, p.number)
	}
	return others[max(p.number, 1)-1].url, nil
}

// narrow returns the databases that --database chose, or all.
func (s *session) narrow(places []place) ([]place, error) {
	chosen := slices.DeleteFunc(slices.Clone(places), func(p place) bool { return s.number != nil && *s.number != max(p.number, 1) })
	if len(chosen) == 0 {
		return nil, refused(fmt.Errorf("there is no database %d", *s.number))
	}
	return chosen, nil
}

// connector connects with one kind of login. The caller closes what it returns.
type connector func(ctx context.Context, url string) (*pgxpool.Pool, error)

// openOne connects for a command that works on one database, and has no tenant to find it by.
func (s *session) openOne(ctx context.Context, places []place, connect connector) (*pgxpool.Pool, error) {
	places, err := s.narrow(places)
	if err != nil {
		return nil, err
	}
	if len(places) > 1 {
		return nil, refused(errors.New(places[0].service + " has several databases: choose one, as in --database 2"))
	}
	return connect(ctx, places[0].url)
}

// openHome connects to the database that has a tenant. --database only says where a new one belongs, so it cannot make a second of one name.
func (s *session) openHome(ctx context.Context, places []place, connect connector, tenant string,
	has func(context.Context, *pgxpool.Pool) (bool, error),
) (*pgxpool.Pool, error) {
	chosen, err := s.narrow(places)
	if err != nil {
		return nil, err
	}
	last := chosen[len(chosen)-1]
	places = append(slices.DeleteFunc(places, func(p place) bool { return p == last }), last)
	home, err := workflow.NewDatabases(places...).Of(ctx, tenant, func(ctx context.Context, p place) (bool, error) {
		pool, err := connect(ctx, p.url)
		if err != nil {
			return false, p.fault(err)
		}
		defer pool.Close()
		found, err := has(ctx, pool)
		return found, p.fault(err)
	})
	if err != nil {
		return nil, err
	}
	return connect(ctx, home.url)
}
