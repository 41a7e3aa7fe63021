package dev

import (
	"context"
	"crypto/rand"
	"errors"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/kesita/platform/internal/postgres"
	"github.com/kesita/platform/internal/variables"
	"github.com/kesita/platform/worker/internal/provision"
)

// state is what stays the same from one start to the next, so that URLs keep working.
type state struct {
	Passwords passwords `json:"passwords"`
	// Ports are by the name of the process. One changes only when another program has taken it.
	Ports map[string]int `json:"ports"`
}

type passwords struct {
	Administrator string `json:"administrator"`
	Owner         string `json:"owner"`
	Worker        string `json:"worker"`
	API           string `json:"api"`
	Reader        string `json:"reader"`
}

const postgresProcess = "postgres"

func newState() state {
	return state{Passwords: passwords{rand.Text(), rand.Text(), rand.Text(), rand.Text(), rand.Text()}, Ports: map[string]int{}}
}

func (s state) url(schema, login, password string) string {
	return postgres.URL(s.Ports[postgresProcess], schema+"_"+login, password, schema)
}

func (s state) ownerURL(schema string) string { return s.url(schema, "owner", s.Passwords.Owner) }

func (s state) workerURL(schema string) string { return s.url(schema, "worker", s.Passwords.Worker) }

// variables are the URLs of the four logins, under the names that package operator reads first.
func (s state) variables(schema string) []string {
	return []string{
		provision.Variable(schema, "DATABASE_URL=") + s.url(schema, "reader", s.Passwords.Reader),
		provision.Variable(schema, "API_DATABASE_URL=") + s.url(schema, "api", s.Passwords.API),
		provision.Variable(schema, "OPERATOR_DATABASE_URL=") + s.ownerURL(schema),
		provision.Variable(schema, "WORKER_DATABASE_URL=") + s.workerURL(schema),
	}
}

// commandEnviron is the environment of a command. A service's own commands find the owner in DATABASE_URL.
func (s state) commandEnviron(schema string, environ []string) []string {
	return slices.Concat(withoutDatabases(schema, environ), s.variables(schema), []string{"DATABASE_URL=" + s.ownerURL(schema)})
}

func (s state) workerEnviron(schema, address string, environ []string) []string {
	if variables.Lookup(environ, variables.ShowErrors) == "" {
		environ = append(slices.Clone(environ), variables.ShowErrors+"=true")
	}
	return append(withoutDatabases(schema, environ), "DATABASE_URL="+s.workerURL(schema), "HTTP_ADDRESS="+address)
}

// withoutDatabases removes the variables by which the platform finds or enters a database, so that nothing that `dev` runs reaches
// a production database that the shell happens to know.
func withoutDatabases(schema string, environ []string) []string {
	return slices.DeleteFunc(slices.Clone(environ), func(entry string) bool {
		name, _, _ := strings.Cut(entry, "=")
		login, kind, found := strings.Cut(strings.TrimPrefix(name, provision.Variable(schema, "")), "DATABASE_")
		return name == variables.Services || found && slices.Contains([]string{"", "API_", "OPERATOR_", "WORKER_", "ADMIN_"}, login) &&
			slices.Contains([]string{"URL", "PASSWORD", "IDENTITY"}, kind)
	})
}

func (s state) address(process string) string { return "127.0.0.1:" + strconv.Itoa(s.Ports[process]) }

// choosePorts gives each process a free port: its previous one, if possible.
func (s state) choosePorts(ctx context.Context, processes ...string) (err error) {
	const tries = 20
	for _, process := range processes {
		var listener net.Listener
		for try := 0; listener == nil; try++ {
			if try == tries {
				return errors.Join(errors.New("find a free port"), err)
			}
			if try > 0 || s.Ports[process] == 0 {
				s.Ports[process] = postgres.RandomPort()
			}
			listener, err = (&net.ListenConfig{}).Listen(ctx, "tcp", s.address(process))
		}
		defer listener.Close() //nolint:errcheck,gocritic // held until all are chosen, so that no two are the same
	}
	return nil
}
