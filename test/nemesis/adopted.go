package main

import (
	"context"
	_ "embed"
	"net"

	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/pooler"
	"github.com/kesita/platform/worker/migrate"
)

//go:embed migrations/00002_load.sql
var tablesSQL string

//go:embed adopted.sql
var rightsSQL string

// adopt sets the database up as that of an existing DBOS application, which has no guards, and starts a pooler before it.
func (s *site) adopt(ctx context.Context) error {
	adopt := func() error {
		_, err := migrate.Adopt(ctx, s.url(s.front, s.logins.Owner), migrate.Adoption{Application: application})
		return err
	}
	if err := adopt(); err != nil { // it creates the journal
		return err
	}
	if _, err := s.pool.Exec(ctx, "set local role load_owner;"+tablesSQL+rightsSQL); err != nil {
		return err
	}
	if err := adopt(); err != nil { // it lets the logins that may write to the journal be workers
		return err
	}
	_, port, err := net.SplitHostPort(s.front.Address()) // which follows promotions
	if err != nil {
		return err
	}
	owner, worker := s.logins.Owner, s.logins.Worker
	s.pooler, s.stopPooler, err = pooler.StartTLS(context.WithoutCancel(ctx), s.server, port, map[string]string{owner.Name: owner.Password, worker.Name: worker.Password})
	return err
}

// route returns the login of a replica's or a straggler's lease, and a network of its own. In an adopted database, any four
// numbers in a row have both logins, each directly and through the pooler.
func (s *site) route(ctx context.Context, number int) (migrate.Login, *harness.Proxy, error) {
	login := s.logins.Worker
	if s.adopted && number%2 == 0 {
		login = s.logins.Owner
	}
	if !s.adopted || number%4 == 0 || number%4 == 3 {
		way, err := s.way(ctx)
		return login, way, err
	}
	way, err := harness.NewProxy(ctx, s.pooler)
	if err == nil {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.pooledWays = append(s.pooledWays, way)
	}
	return login, way, err
}
