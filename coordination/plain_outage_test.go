//go:build integration

package coordination_test

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"sync/atomic"
	"testing"

	"github.com/dbos-inc/dbos-transact-golang/dbos"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jackc/pgx/v5/stdlib"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/coordination/workflow"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
	"github.com/kesita/platform/test/harness/postgres"
)

// configuredPool opens a second fenced pool, after change has had its say.
func (a *plainApp) configuredPool(t *testing.T, change func(*pgxpool.Config)) *pgxpool.Pool {
	t.Helper()
	config, err := pgxpool.ParseConfig(a.pool.Config().ConnString())
	require.NoError(t, err)
	change(config)
	require.NoError(t, a.ConfigurePool(config))
	pool, err := pgxpool.NewWithConfig(context.Background(), config)
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	return pool
}

// charges launches a saga whose charge is the function with the workflow's ID. The charge hides the cause of its error.
func (a *plainApp) charges(t *testing.T, uses map[string]func(context.Context) error) dbos.Workflow[string, string] {
	t.Helper()
	order := func(ctx dbos.Context, id string) (string, error) {
		return a.saga(func(ctx dbos.Context) error {
			return a.step(ctx, id, func(ctx context.Context) error {
				if uses[id](ctx) != nil {
					return errors.New("the charge failed")
				}
				return nil
			})
		})(ctx, id)
	}
	a.launch(t, order)
	return order
}

// ownFailures returns statements that fail on a healthy server with the SQLSTATE of an outage.
func ownFailures(t *testing.T, d *fixture.Database) map[string]string {
	t.Helper()
	d.Exec(t, d.AdminURL, fmt.Sprintf(`alter database %s set temp_file_limit = '1MB';
		create function shop.read_file() returns text language sql security definer as $$ select pg_read_file('absent') $$;
		grant execute on function shop.read_file to public`, d.Name))
	raise := func(code string) string {
		return `do $$ begin raise exception 'passed on' using errcode = '` + code + `'; end $$`
	}
	return map[string]string{
		"25006": `set transaction read only; insert into shop.orders (id) values ('a')`,
		"53400": `set local work_mem = '64kB'; select count(*) from generate_series(1, 1000000)`,
		"58P01": `select shop.read_file()`,
		// A foreign table passes these on from its own server.
		"08001": raise("08001"), "53100": raise("53100"), "53300": raise("53300"), "57P01": raise("57P01"),
	}
}

func TestPlain_AnErrorThatOnlyLooksLikeAnOutageIsTheStepsOwn(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	statements := ownFailures(t, d)
	a := openPlain(t, sdkConfig(d))
	uses := map[string]func(context.Context) error{}
	for code, statement := range statements {
		uses[code] = func(ctx context.Context) error { _, err := a.pool.Exec(ctx, statement); return err }
	}
	order := a.charges(t, uses)
	session, err := a.pool.Acquire(t.Context())
	require.NoError(t, err)
	defer session.Release()
	for code, statement := range statements {
		require.Equal(t, "compensated", resultOf(t, a.start(t, order, code)), code)
		require.Equal(t, 1, a.runs(code), code)

		_, err := session.Exec(t.Context(), statement)
		require.ErrorContains(t, err, "(SQLSTATE "+code+")")
		require.NoError(t, session.Ping(t.Context()), "the session is kept after %s", code)
	}
}

func TestWorkflow_AnErrorThatOnlyLooksLikeAnOutageIsTheStepsOwn(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	statements, o := ownFailures(t, d), harness.Watch(t, d)
	a := openPlain(t, sdkConfig(d), coordination.WithQueues(coordination.Queue{Name: "orders", Concurrency: 8}))
	pool, err := a.OpenPool(t.Context(), d.WorkerURL, 2)
	require.NoError(t, err)
	workflow.Register(a.Runtime, "shop.order", func(ctx workflow.Context, code string) (string, error) {
		_, err := workflow.RunTransaction(ctx, "charge", func(ctx context.Context, tx pgx.Tx) (string, error) {
			a.count(code)
			_, err := tx.Exec(ctx, statements[code])
			return "", err
		})
		if err != nil {
			_, err = pool.Exec(context.Background(), statements[code]) // outside a step, it fails the workflow
		}
		return "", err
	})
	require.NoError(t, dbos.Launch(a.sdk))
	client, err := workflow.OpenClient(t.Context(), d.APIURL, fixture.Application, fixture.Version)
	require.NoError(t, err)
	session := d.Connect(t, d.APIURL)
	for code := range statements {
		require.NoError(t, pgx.BeginFunc(t.Context(), session, func(tx pgx.Tx) error {
			return client.Submit(t.Context(), tx, workflow.Request{ID: code, Workflow: "shop.order", Queue: "orders", Input: code})
		}))
	}
	for code := range statements {
		o.AwaitStatus(t, "ERROR", code)
		require.Equal(t, 1, a.runs(code), code)
	}
	require.Zero(t, a.exit.Load())
}

func TestPlain_AnErrorThatOurOwnConnectionConfirmsIsAnOutage(t *testing.T) {
	t.Parallel()
	for name, outage := range map[string]struct{ begin, end string }{
		"ReadOnly":           {`alter database %s set default_transaction_read_only = on`, `alter database %s reset default_transaction_read_only`},
		"TooManyConnections": {`alter database %s connection limit 1`, `alter database %s connection limit -1`},
		"FullDisk": {
			`create function public.full() returns trigger language plpgsql as $$ begin raise 'no space in %s' using errcode = '53100'; end $$;
			create trigger a_full_disk before insert on shop.orders execute function public.full();
			create trigger a_full_disk before update on workflow_coordination.executor execute function public.full()`,
			`drop function public.full cascade /* %s */`,
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := fixture.Copy(t)
			a, admin := openPlain(t, sdkConfig(d)), d.Connect(t, d.AdminURL)
			order := a.charges(t, map[string]func(context.Context) error{"charge": func(ctx context.Context) error {
				if a.runs("charge") == 1 {
					_, err := admin.Exec(ctx, fmt.Sprintf(outage.begin, d.Name))
					a.count(fmt.Sprint("begin: ", err))
					defer func() { _, _ = admin.Exec(ctx, fmt.Sprintf(outage.end, d.Name)) }()
				}
				a.pool.Reset()
				_, err := a.pool.Exec(ctx, `insert into shop.orders (id) values ('a')`)
				return err
			}})
			require.Equal(t, "charged", resultOf(t, a.start(t, order, "charge")))
			require.Equal(t, 1, a.runs("begin: <nil>"))
			require.Equal(t, 2, a.runs("charge"))
		})
	}
}

// closable ends a TLS stream in the orderly way when ended is closed, as a proxy does. The socket beneath it reports no error.
type closable struct {
	*tls.Conn
	ended <-chan struct{}
}

// Read also ends a read that is already waiting. pgx leaves one waiting in the background after a write that took long.
func (c closable) Read(p []byte) (int, error) {
	var n int
	var err error
	buffer, done := make([]byte, len(p)), make(chan struct{})
	go func() {
		defer close(done)
		n, err = c.Conn.Read(buffer)
	}()
	select {
	case <-c.ended:
	case <-done:
	}
	select {
	case <-c.ended:
		return 0, io.EOF
	default:
		return copy(p, buffer[:n]), err
	}
}

func TestPlain_ADeadConnectionIsRecognisedAboveTLSHoweverItIsUsed(t *testing.T) {
	t.Parallel()
	config := sdkConfig(fixture.Copy(t))
	config.DatabaseURL = postgres.OverTLS(config.DatabaseURL)
	a := openPlain(t, config)
	var ended atomic.Pointer[chan struct{}]
	ended.Store(new(make(chan struct{})))
	pool := a.configuredPool(t, func(c *pgxpool.Config) {
		c.ShouldPing = func(context.Context, pgxpool.ShouldPingParams) bool { return false }
		c.ConnConfig.AfterNetConnect = func(_ context.Context, _ *pgconn.Config, conn net.Conn) (net.Conn, error) {
			if encrypted, is := conn.(*tls.Conn); is {
				return closable{encrypted, *ended.Load()}, nil
			}
			return conn, errors.New("no TLS")
		}
	})
	var current atomic.Pointer[string]
	firstRun := func() bool { return a.runs(*current.Load()) == 1 }
	// cut ends the connections that are open, once in each workflow.
	cut := func() {
		if firstRun() {
			close(*ended.Swap(new(make(chan struct{}))))
		}
	}
	on := func(use func(ctx context.Context, conn *pgx.Conn) error) func(context.Context) error {
		return func(ctx context.Context) error {
			return pool.AcquireFunc(ctx, func(conn *pgxpool.Conn) error { cut(); return use(ctx, conn.Conn()) })
		}
	}
	second := func(_ any, err error) error { return err }
	uses := map[string]func(context.Context) error{
		"Exec":     on(func(ctx context.Context, c *pgx.Conn) error { return second(c.Exec(ctx, `select 1`)) }),
		"QueryRow": on(func(ctx context.Context, c *pgx.Conn) error { return c.QueryRow(ctx, `select 1`).Scan(new(int)) }),
		"Ping":     on(func(ctx context.Context, c *pgx.Conn) error { return c.Ping(ctx) }),
		"PgConn":   on(func(ctx context.Context, c *pgx.Conn) error { return c.PgConn().Exec(ctx, `select 1`).Close() }),
		"CopyTo": on(func(ctx context.Context, c *pgx.Conn) error {
			return second(c.PgConn().CopyTo(ctx, io.Discard, `copy (select 1) to stdout`))
		}),
		"CopyFrom": on(func(ctx context.Context, c *pgx.Conn) error {
			return second(c.CopyFrom(ctx, pgx.Identifier{"shop", "orders"}, []string{"id"}, pgx.CopyFromRows(nil)))
		}),
		"Batch": on(func(ctx context.Context, c *pgx.Conn) error {
			return c.SendBatch(ctx, &pgx.Batch{QueuedQueries: []*pgx.QueuedQuery{{SQL: `select 1`}}}).Close()
		}),
		"Begin": on(func(ctx context.Context, c *pgx.Conn) error {
			return pgx.BeginFunc(ctx, c, func(pgx.Tx) error { return nil })
		}),
		"WaitForNotification": on(func(ctx context.Context, c *pgx.Conn) error {
			if !firstRun() {
				return nil
			}
			return second(c.WaitForNotification(ctx))
		}),
		"Commit": func(ctx context.Context) error {
			return pgx.BeginFunc(ctx, pool, func(pgx.Tx) error { cut(); return nil })
		},
		"Rows": func(ctx context.Context) error {
			count := 1
			if firstRun() {
				count = 10_000_000 // more than pgx can have read ahead before the cut
			}
			rows, _ := pool.Query(ctx, `select generate_series(1, $1::int)`, count)
			cut()
			return second(pgx.CollectRows(rows, pgx.RowTo[int]))
		},
		"DatabaseSQL": func(ctx context.Context) error {
			db := stdlib.OpenDBFromPool(pool)
			conn, err := db.Conn(ctx)
			if err == nil {
				cut()
				err = conn.PingContext(ctx)
				_ = conn.Close() // it is closed already after an error
			}
			return errors.Join(err, db.Close())
		},
	}
	order := a.charges(t, uses)
	for name := range uses {
		current.Store(&name)
		require.Equal(t, "charged", resultOf(t, a.start(t, order, name)), name)
		require.Equal(t, 2, a.runs(name), name)
	}
	require.Zero(t, a.runs("compensate"))
}
