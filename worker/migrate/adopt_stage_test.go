package migrate_test

import (
	"context"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/dbos-inc/dbos-transact-golang/dbos"
	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination/lease"
	"github.com/kesita/platform/coordination/timing"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
	"github.com/kesita/platform/worker/migrate"
)

const patience = time.Minute

// plainDatabase is the database of an application on plain DBOS. Its one login owns the database, and is no superuser.
type plainDatabase struct {
	*fixture.Database
	url  string
	conn *pgx.Conn
}

func newPlain(t *testing.T) plainDatabase {
	t.Helper()
	d := fixture.Unmigrated(t)
	p := plainDatabase{d, d.OwnerURL, d.Connect(t, d.OwnerURL)}
	p.exec(t, `create table public.orders (id text primary key)`)
	return p
}

func newAdopted(t *testing.T) plainDatabase {
	t.Helper()
	p := newPlain(t)
	p.adopt(t, shop())
	return p
}

func shop() migrate.Adoption { return migrate.Adoption{Application: "shop"} }

func hashOf(digit string) string { return strings.Repeat(digit, 64) }

func (p plainDatabase) adopt(t *testing.T, adoption migrate.Adoption) migrate.AdoptionReport {
	t.Helper()
	report, err := migrate.Adopt(t.Context(), p.url, adoption)
	require.NoError(t, err)
	return report
}

func (p plainDatabase) undo(t *testing.T) migrate.UndoReport {
	t.Helper()
	report, err := migrate.Undo(t.Context(), p.url, shop())
	require.NoError(t, err)
	return report
}

func (p plainDatabase) exec(t *testing.T, statement string, args ...any) {
	t.Helper()
	_, err := p.conn.Exec(t.Context(), statement, args...)
	require.NoError(t, err)
}

// as opens a session of the login in url that carries an executor's ID, as a worker's does.
func (p plainDatabase) as(t *testing.T, url string, executor uuid.UUID) *pgx.Conn {
	t.Helper()
	config, err := pgx.ParseConfig(url)
	require.NoError(t, err)
	lease.Identity{ExecutorID: executor, Timing: timing.Production()}.Apply(config)
	conn, err := pgx.ConnectConfig(t.Context(), config)
	require.NoError(t, err)
	t.Cleanup(func() { _ = conn.Close(context.Background()) })
	return conn
}

// register starts a lease, and returns the executor with its only session, which is admitted.
func (p plainDatabase) register(t *testing.T, url, version string) (uuid.UUID, *pgx.Conn) {
	t.Helper()
	h := fixture.Hold(t, url, "shop", version)
	conn := p.as(t, url, h.ExecutorID)
	h.Control.Close()
	return h.ExecutorID, conn
}

// registerEarlier starts the lease of a worker of an earlier release, which has no session admitted.
func (p plainDatabase) registerEarlier(t *testing.T) (uuid.UUID, *pgx.Conn, error) {
	t.Helper()
	id := uuid.New()
	conn := p.as(t, p.url, id)
	_, err := conn.Exec(t.Context(), `select workflow_coordination.register_executor($1, 'shop', 'v1', $2, 60000, '', '')`, id, leaseMS)
	return id, conn, err
}

// revoke expires a lease and takes it over.
func (p plainDatabase) revoke(t *testing.T, executor uuid.UUID) {
	t.Helper()
	p.expire(t, executor)
	harness.Await(t, "the takeover", func() bool {
		return scan[string](t, p.conn, `select outcome from workflow_coordination.recover_executor(null, $1, 4, 100)`, executor) == "recovered"
	})
}

// requireEnded checks that the server has ended a session.
func requireEnded(t *testing.T, conn *pgx.Conn) {
	t.Helper()
	_, err := conn.Exec(t.Context(), `insert into public.orders values (gen_random_uuid())`)
	require.Error(t, err)
	require.True(t, conn.IsClosed(), err)
}

func (p plainDatabase) expire(t *testing.T, executor uuid.UUID) {
	t.Helper()
	p.exec(t, `select workflow_coordination.operator_expire($1, true)`, executor)
}

func (p plainDatabase) status(t *testing.T, id string) string {
	t.Helper()
	return scan[string](t, p.conn, `select status from dbos.workflow_status where workflow_uuid = $1`, id)
}

// objects lists everything outside the journal that an adoption could add or change, with its rights, and the journal's triggers.
func (p plainDatabase) objects(t *testing.T) []string {
	t.Helper()
	return scan[[]string](t, p.conn, `select array(
		select concat(n.nspname, n.nspacl) from pg_namespace n where n.nspname !~ '^(pg_|dbos$)'
		union all select concat(c.oid::regclass, c.relowner, c.relacl) from pg_class c where c.relnamespace::regnamespace::text !~ '^(pg_|dbos$|information_schema$)'
		union all select concat(t.tgname, ' on ', t.tgrelid::regclass) from pg_trigger t where not t.tgisinternal
		union all select d.datacl::text from pg_database d where d.datname = current_database() and d.datacl is not null
		order by 1)`)
}

// plainProcess is the application on the SDK alone. Its workflow reserves, and then charges unless it is stuck.
type plainProcess struct {
	sdk      dbos.Context
	stuck    bool
	reserved atomic.Int32
	charging chan struct{}
}

func (a *plainProcess) order(ctx dbos.Context, _ string) (string, error) {
	_, err := dbos.RunAsStep(ctx, func(context.Context) (int32, error) { return a.reserved.Add(1), nil }, dbos.WithStepName("reserve"))
	if err != nil {
		return "", err
	}
	return dbos.RunAsStep(ctx, func(ctx context.Context) (string, error) {
		if !a.stuck {
			return "charged", nil
		}
		a.charging <- struct{}{}
		<-ctx.Done()
		return "", ctx.Err()
	}, dbos.WithStepName("charge"))
}

// launch starts a process. Each has an executor ID of its own, so that the SDK's own recovery finds nothing.
func (p plainDatabase) launch(t *testing.T, version string, stuck bool) *plainProcess {
	t.Helper()
	sdk, err := dbos.NewContext(context.Background(), dbos.Config{
		AppName: "shop", ApplicationVersion: version, ExecutorID: uuid.NewString(), DatabaseURL: p.url, Logger: slog.New(slog.DiscardHandler),
	})
	require.NoError(t, err)
	a := &plainProcess{sdk: sdk, stuck: stuck, charging: make(chan struct{}, 100)}
	dbos.RegisterWorkflow(sdk, a.order, dbos.WithWorkflowName("order"))
	require.NoError(t, dbos.Launch(sdk))
	t.Cleanup(func() { a.stop(t) })
	return a
}

func (a *plainProcess) stop(t *testing.T) {
	t.Helper()
	require.NoError(t, dbos.Shutdown(a.sdk, patience))
}

// begin starts orders in a stuck process, and returns when they are in their second step.
func (a *plainProcess) begin(t *testing.T, ids ...string) {
	t.Helper()
	for _, id := range ids {
		_, err := dbos.RunWorkflow(a.sdk, a.order, id, dbos.WithWorkflowID(id))
		require.NoError(t, err)
		<-a.charging
	}
}

// leavePending runs a process that stops in the middle of these orders.
func (p plainDatabase) leavePending(t *testing.T, version string, ids ...string) {
	t.Helper()
	old := p.launch(t, version, true)
	old.begin(t, ids...)
	old.stop(t)
}

func (p plainDatabase) awaitSuccess(t *testing.T, ids ...string) {
	t.Helper()
	for _, id := range ids {
		require.Eventually(t, func() bool { return p.status(t, id) == "SUCCESS" }, patience, 50*time.Millisecond, id)
	}
}

// insertOrder returns the SQLSTATE of a write, or "" if it passes.
func insertOrder(t *testing.T, conn *pgx.Conn) string {
	t.Helper()
	_, err := conn.Exec(t.Context(), `insert into public.orders values (gen_random_uuid())`)
	if state(err) == "" {
		require.NoError(t, err)
	}
	return state(err)
}
