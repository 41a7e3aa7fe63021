package database

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"

	"github.com/jackc/pgx/v5"

	"github.com/kesita/platform/test/deployment/azure/arm"
	"github.com/kesita/platform/test/deployment/azure/authority"
	"github.com/kesita/platform/test/harness/postgres"
)

// Servers runs the servers of one cloud. Its methods are safe for concurrent use.
type Servers struct {
	signer *authority.Authority

	mu      sync.Mutex
	running map[string]*Server
}

// Server is one server.
type Server struct {
	*postgres.Server
	// Host is the name that clients use.
	Host string

	login string
}

// New makes a cloud's servers, of which there are none.
func New(signer *authority.Authority) *Servers {
	return &Servers{signer: signer, running: map[string]*Server{}}
}

// Find is a server by its path, nil if it does not run.
func (s *Servers) Find(path string) *Server {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.running[strings.ToLower(path)]
}

// Gates are the addresses that clients of the servers call, and where they lead.
func (s *Servers) Gates() map[string]string {
	s.mu.Lock()
	defer s.mu.Unlock()
	result := map[string]string{}
	for _, server := range s.running {
		result[net.JoinHostPort(server.Host, "5432")] = net.JoinHostPort("127.0.0.1", strconv.Itoa(server.Port()))
	}
	return result
}

// Start starts a server, or carries out the change of one that runs.
func (s *Servers) Start(ctx context.Context, document arm.Document) error {
	path := document.Text("id")
	server := s.Find(path)
	if server == nil {
		started, err := s.create(ctx, document)
		if err != nil {
			return fmt.Errorf("start server %s: %w", document.Text("name"), err)
		}
		server = &Server{Server: started, Host: document.Text("properties", "fullyQualifiedDomainName")}
		if err := errors.Join(server.furnish(ctx, s.signer), server.closePublic(ctx)); err != nil {
			return errors.Join(err, started.Close(context.WithoutCancel(ctx)))
		}
	}
	if err := server.administrator(ctx, document); err != nil {
		if s.Find(path) == nil {
			err = errors.Join(err, server.Close(context.WithoutCancel(ctx)))
		}
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	server.login = document.Text("properties", "administratorLogin")
	s.running[strings.ToLower(path)] = server
	return nil
}

// create starts an empty server, or a restored one: a copy of its source as that is now, whatever time was asked for.
func (s *Servers) create(ctx context.Context, document arm.Document) (*postgres.Server, error) {
	if source := s.Find(document.Text("properties", "sourceServerResourceId")); source != nil {
		restored, err := source.Standby(ctx, "restore", postgres.Options{})
		if err != nil {
			return nil, err
		}
		if err := restored.Promote(ctx); err != nil {
			return nil, errors.Join(err, restored.Close(ctx))
		}
		return restored, nil
	}
	major, err := strconv.Atoi(document.Text("properties", "version"))
	if err != nil {
		return nil, fmt.Errorf("read version: %w", err)
	}
	return postgres.Start(ctx, postgres.Options{Major: major})
}

// furnish turns TLS on.
func (s *Server) furnish(ctx context.Context, signer *authority.Authority) error {
	connection, err := pgx.Connect(ctx, s.AdminURL("postgres"))
	if err != nil {
		return err
	}
	defer func() { _ = connection.Close(ctx) }()
	var data string
	if err := connection.QueryRow(ctx, `show data_directory`).Scan(&data); err != nil {
		return err
	}
	certificate, key, err := signer.Sign(s.Host)
	if err != nil {
		return err
	}
	if err := errors.Join(own(filepath.Join(data, "server.crt"), data, certificate), own(filepath.Join(data, "server.key"), data, key)); err != nil {
		return err
	}
	for _, statement := range []string{`alter system set ssl = on`, `select pg_reload_conf()`} {
		if _, err := connection.Exec(ctx, statement); err != nil {
			return fmt.Errorf("turn TLS on: %w", err)
		}
	}
	return nil
}

// closePublic gives the schema public of every new database to azure_pg_admin, as on Azure. A database's owner then cannot create
// tables in it. A restored server already has the role.
func (s *Server) closePublic(ctx context.Context) error {
	connection, err := pgx.Connect(ctx, s.AdminURL("template1"))
	if err != nil {
		return err
	}
	defer func() { _ = connection.Close(ctx) }()
	_, err = connection.Exec(ctx, `do $$ begin create role azure_pg_admin; exception when duplicate_object then null; end $$;
		alter schema public owner to azure_pg_admin`)
	if err != nil {
		return fmt.Errorf("give the schema public to azure_pg_admin: %w", err)
	}
	return nil
}

// own writes a file for the account that owns the folder.
func own(path, folder string, content []byte) error {
	if err := os.WriteFile(path, content, 0o600); err != nil {
		return err
	}
	info, err := os.Stat(folder)
	if err != nil {
		return err
	}
	owner, ok := info.Sys().(*syscall.Stat_t)
	if !ok {
		return errors.New("the owner of the data directory is not known")
	}
	return os.Chown(path, int(owner.Uid), int(owner.Gid))
}

// administrator makes the login that the document names, with Azure's rights: it may
// make roles and databases, is a member of azure_pg_admin, and is no superuser.
func (s *Server) administrator(ctx context.Context, document arm.Document) error {
	login, password := document.Text("properties", "administratorLogin"), document.Text("properties", "administratorLoginPassword")
	if login == "" {
		return nil
	}
	connection, err := pgx.Connect(ctx, s.AdminURL("postgres"))
	if err != nil {
		return err
	}
	defer func() { _ = connection.Close(ctx) }()
	var exists bool
	if err := connection.QueryRow(ctx, `select exists (select from pg_roles where rolname = $1)`, login).Scan(&exists); err != nil {
		return err
	}
	verb := "alter"
	if !exists {
		verb = "create"
	}
	secret, err := connection.PgConn().EscapeString(password)
	if err != nil {
		return err
	}
	role := pgx.Identifier{login}.Sanitize()
	_, err = connection.Exec(ctx, verb+" role "+role+" login createrole createdb password '"+secret+"'; grant azure_pg_admin to "+role)
	if err != nil {
		return fmt.Errorf("%s the administrator: %w", verb, err)
	}
	return nil
}

// Stop ends a server and removes its data.
func (s *Servers) Stop(ctx context.Context, path string) error {
	s.mu.Lock()
	server := s.running[strings.ToLower(path)]
	delete(s.running, strings.ToLower(path))
	s.mu.Unlock()
	if server == nil {
		return nil
	}
	return server.Close(ctx)
}

// Close ends all servers.
func (s *Servers) Close() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	var errs []error
	for path, server := range s.running {
		errs = append(errs, server.Close(context.Background()))
		delete(s.running, path)
	}
	return errors.Join(errs...)
}
