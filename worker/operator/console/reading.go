package console

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"golang.org/x/sync/singleflight"

	"github.com/kesita/platform/coordination/inspect"
	"github.com/kesita/platform/coordination/lease"
	"github.com/kesita/platform/coordination/timing"
	"github.com/kesita/platform/internal/dburl"
	"github.com/kesita/platform/internal/installation"
	"github.com/kesita/platform/internal/startup"
)

// ErrNotReader says that the console was given a login that can change something, in a database with separate logins.
// Match with errors.Is.
var ErrNotReader = errors.New("this login may write, and the console takes only the reader's")

// Reading is what the console knows of one service. All viewers share it: nobody may change it.
type Reading struct {
	Service string
	// Err is why the database could not be read; the survey is empty then.
	Err error
	inspect.Survey

	ended time.Time
}

// source is the database of one service.
type source struct {
	service string
	number  int
	// Each has one connection, so that no crowd of viewers burdens the database or holds a reading up.
	readings, questions *pgxpool.Pool
	flight              singleflight.Group
	last                atomic.Pointer[Reading]
	lastFailures        atomic.Pointer[failures]
	lastDemand          atomic.Pointer[demand]
	labels              labels
}

// Values of plan_cache_mode. Planning the queries of a reading takes longer than running them; a list needs a plan for its filter.
const (
	planOnce     = "force_generic_plan"
	planAsNeeded = "auto"
)

// connect returns a pool that connects when it is used: a console must start while a database is away.
func connect(ctx context.Context, url, own, plans string) (*pgxpool.Pool, error) {
	config, err := dburl.ParseForCommand(url)
	if err != nil {
		return nil, errors.New("database url is not valid") // the driver's text may hold the password
	}
	t := timing.Production()
	config.MaxConns, config.ConnConfig.ConnectTimeout = 1, t.Connect
	// The session keeps the plans, also for the first viewer after a quiet night.
	config.MaxConnLifetime, config.MaxConnIdleTime = 0, math.MaxInt64
	startup.Set(config.ConnConfig, "plan_cache_mode", plans)
	config.ConnConfig.RuntimeParams["application_name"] = "kesita-console"
	startup.Set(config.ConnConfig, "statement_timeout", fmt.Sprint(t.Statement.Milliseconds()))
	startup.Set(config.ConnConfig, "lock_timeout", fmt.Sprint(t.RowLock.Milliseconds()))
	startup.Set(config.ConnConfig, "idle_in_transaction_session_timeout", fmt.Sprint(t.IdleInTransaction.Milliseconds()))
	config.AfterConnect = func(ctx context.Context, conn *pgx.Conn) error {
		ctx, cancel := context.WithTimeout(ctx, t.Statement) // the pool goes on connecting when its caller has given up
		defer cancel()
		if err := checkInstallation(ctx, conn, own); err != nil {
			return err
		}
		var writes bool
		if err := conn.QueryRow(ctx, sqlText("writes.sql")).Scan(&writes); err != nil || !writes {
			return err
		}
		if adoption, err := lease.ReadAdoption(ctx, conn); err != nil || adoption == nil {
			return cmp.Or(err, ErrNotReader)
		}
		_, err := conn.Exec(ctx, sqlText("read_only.sql")) // an adopted database has only this login
		return err
	}
	return pgxpool.NewWithConfig(ctx, config)
}

// errNotPrepared is the state of a new installation, whose console starts beside its first migration or adoption.
var errNotPrepared = errors.New("the database has not been migrated or adopted yet")

func checkInstallation(ctx context.Context, conn *pgx.Conn, own string) error {
	if own == "" {
		return nil
	}
	if found, err := installation.Read(ctx, conn); err != nil || !found.Installed {
		return cmp.Or(err, errNotPrepared)
	}
	return installation.Check(ctx, conn, own)
}

// Read returns one reading for each service. However many ask, a database is read once in Options.Every, and not at all while nobody does.
func (c *Console) Read(ctx context.Context) []Reading {
	readings := make([]Reading, len(c.sources))
	var group sync.WaitGroup
	for i, s := range c.sources {
		group.Go(func() { readings[i] = s.read(ctx, c.options.Every) })
	}
	group.Wait()
	return readings
}

func (s *source) read(ctx context.Context, every time.Duration) Reading {
	t := timing.Production()
	fresh := s.flight.DoChan("", func() (any, error) {
		if last := s.last.Load(); last == nil || time.Since(last.ended) >= every {
			ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), t.Statement) // others wait for it, too
			defer cancel()
			survey, err := inspect.TakeSurvey(ctx, s.readings)
			s.last.Store(&Reading{Service: s.service, Err: err, Survey: survey, ended: time.Now()})
		}
		return nil, nil
	})
	// A database that has just failed to answer does not keep the page of the others waiting again.
	var impatient <-chan time.Time
	if last := s.last.Load(); last != nil && last.Err != nil && time.Since(last.ended) < timing.ConsoleFailureKept {
		impatient = time.After(timing.ConsoleShortWait)
	}
	select {
	case <-fresh:
	case <-impatient:
	case <-ctx.Done():
		return Reading{Service: s.service, Err: ctx.Err()}
	}
	return *s.last.Load()
}
