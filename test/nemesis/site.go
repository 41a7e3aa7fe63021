package main

import (
	"context"
	_ "embed"
	"fmt"
	"net/url"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/leak"
	"github.com/kesita/platform/test/harness/postgres"
	"github.com/kesita/platform/worker/migrate"
)

//go:embed audit.sql
var auditSQL string

// retry is the pause between two attempts to reach a database that was broken on purpose.
const retry = 50 * time.Millisecond

// site is the database under test: the server that is the primary now, the logins, and the nemesis's own way to it, which
// is led to the new primary after a promotion and is never broken otherwise.
type site struct {
	logins migrate.Bootstrap
	front  *harness.Proxy
	pool   *pgxpool.Pool // as superuser

	// An adopted database has a pooler, whose address this is.
	adopted    bool
	pooler     string
	stopPooler func()

	// guards everything below
	mu       sync.Mutex
	server   *postgres.Server
	dir      string // holds the clusters; "": each has a temporary folder
	clusters int
	// ways lead to the primary, and pooledWays to the pooler.
	ways, pooledWays []*harness.Proxy
}

// serverSettings: commit times are the audit's order.
func serverSettings() map[string]string {
	return map[string]string{
		"track_commit_timestamp": "on", "max_connections": "160", "max_wal_size": "128MB", "wal_keep_size": "64MB",
		"max_wal_senders": "6", "hot_standby": "on", "log_min_messages": "fatal", "wal_receiver_status_interval": "1s",
	}
}

// newSite starts a server in dir, migrates or adopts a database on it and puts the audit on.
func newSite(ctx context.Context, dir string, adopted bool) (*site, error) {
	login := func(kind string) migrate.Login { return migrate.Login{Name: "load_" + kind, Password: leak.Secret()} }
	s := &site{dir: dir, adopted: adopted}
	var err error
	if s.server, err = postgres.Start(ctx, postgres.Options{Dir: s.folder(), Settings: serverSettings()}); err != nil {
		return nil, err
	}
	if s.front, err = harness.NewProxy(ctx, s.target()); err != nil {
		return s, err
	}
	s.ways = append(s.ways, s.front)
	s.logins = migrate.Bootstrap{
		AdminURL: s.server.AdminURL(postgres.Superuser), Database: "load",
		Owner: login("owner"), Worker: login("worker"), API: login("api"), Reader: login("reader"),
	}
	if err := s.logins.Create(ctx); err != nil {
		return s, err
	}
	config, err := pgxpool.ParseConfig(s.through(s.front, s.server.AdminURL("load")))
	if err != nil {
		return s, err
	}
	config.ConnConfig.RuntimeParams["application_name"] = "nemesis"
	if s.pool, err = pgxpool.NewWithConfig(ctx, config); err != nil {
		return s, err
	}
	setUp := s.migrate
	if adopted {
		setUp = s.adopt
	}
	if err := setUp(ctx); err != nil {
		return s, err
	}
	_, err = s.pool.Exec(ctx, auditSQL)
	return s, err
}

// workers are the logins that write only with a lease.
func (s *site) workers() []string {
	if s.adopted {
		return []string{s.logins.Worker.Name, s.logins.Owner.Name}
	}
	return []string{s.logins.Worker.Name}
}

// submitter is the login that submits the load. It is no worker's, and may write to the journal.
func (s *site) submitter() migrate.Login {
	if s.adopted {
		return s.logins.API
	}
	return s.logins.Owner
}

// folder is where the next cluster goes.
func (s *site) folder() string {
	if s.dir == "" {
		return ""
	}
	s.clusters++
	return filepath.Join(s.dir, strconv.Itoa(s.clusters))
}

func (s *site) migrate(ctx context.Context) error {
	description, err := service(versionOf(0)).Database()
	if err != nil {
		return err
	}
	_, err = migrate.Run(ctx, migrate.Config{
		OwnerURL: s.url(s.front, s.logins.Owner), Service: description,
		Logins: migrate.Logins{Worker: s.logins.Worker.Name, API: s.logins.API.Name, Reader: s.logins.Reader.Name},
	})
	return err
}

// target is where the primary listens.
func (s *site) target() string { return "127.0.0.1:" + strconv.Itoa(s.server.Port()) }

// way returns a network of its own to the primary; it follows promotions.
func (s *site) way(ctx context.Context) (*harness.Proxy, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	p, err := harness.NewProxy(ctx, s.target())
	if err == nil {
		s.ways = append(s.ways, p)
	}
	return p, err
}

// url leads a login through a network.
func (s *site) url(p *harness.Proxy, login migrate.Login) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.through(p, s.server.URL(login.Name, login.Password, "load"))
}

func (s *site) through(p *harness.Proxy, direct string) string {
	address, err := url.Parse(direct)
	if err != nil {
		return direct // ours, and made by package url
	}
	address.Host = p.Address()
	return address.String()
}

// ask runs one query as superuser until the database answers, or ctx ends.
func (s *site) ask(ctx context.Context, to any, sql string, args ...any) error {
	for {
		err := s.pool.QueryRow(ctx, sql, args...).Scan(to)
		if err == nil || err == pgx.ErrNoRows { //nolint:errorlint // pgx returns it bare
			return err
		}
		if pause(ctx, retry) != nil {
			return fmt.Errorf("ask database: %w", err)
		}
	}
}

// close ends everything.
func (s *site) close(ctx context.Context) {
	if s.pool != nil {
		s.pool.Close()
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.stopPooler != nil {
		s.stopPooler()
	}
	for _, p := range slices.Concat(s.ways, s.pooledWays) {
		p.Close()
	}
	if s.server != nil {
		_ = s.server.Close(ctx)
	}
}
