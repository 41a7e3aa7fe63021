//go:build integration

package coordination_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/coordination/lease"
	"github.com/kesita/platform/coordination/timing"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
	"github.com/kesita/platform/test/harness/journaltest"
)

// sessionOf returns a session of an application's pool in the process of an executor.
func sessionOf(t *testing.T, d *fixture.Database, executor uuid.UUID) *pgxpool.Conn {
	t.Helper()
	config, err := pgxpool.ParseConfig(d.WorkerURL)
	require.NoError(t, err)
	require.NoError(t, lease.Identity{ExecutorID: executor, Timing: timing.Production()}.Fence(config.ConnConfig.Copy(), config))
	pool, err := pgxpool.NewWithConfig(context.Background(), config)
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	session, err := pool.Acquire(t.Context())
	require.NoError(t, err)
	t.Cleanup(session.Release)
	return session
}

// Each process freezes in a transaction. The schema's owner has no rights over the application's login, as after an adoption.
func TestAFrozenWorkerIsTakenOverWhateverItsSessionsLookLike(t *testing.T) {
	t.Parallel()
	d := fixture.New(t)
	o, owner := harness.Watch(t, d), d.Connect(t, d.OwnerURL)
	d.Exec(t, d.AdminURL, fmt.Sprintf(`revoke %[2]s, pg_signal_backend from %[1]s; create role %[2]s_clerk; grant %[2]s_clerk to %[2]s;
		insert into shop.orders (id) values ('contested')`, d.Owner.Name, d.Worker.Name))
	const rename, write = `set application_name = 'reports';`, `insert into shop.orders (id) values (gen_random_uuid());`
	frozen := map[string]string{
		"a write":               write,
		"another name":          write + rename,
		"another role":          write + `set role ` + d.Worker.Name + `_clerk`,
		"no advisory locks":     rename + `select pg_advisory_unlock_all();` + write,
		"a row of the journal":  rename + `select from dbos.workflow_status where workflow_uuid = 'a row of the journal' for update`,
		"a row of the business": rename + `select from shop.orders where id = 'contested' for update`,
	}
	for name, statements := range frozen {
		lost := d.Executor(t, time.Hour.Milliseconds())
		journaltest.Insert(t, owner, journaltest.Pending(name, lost, fixture.Application, fixture.Version))
		_, err := sessionOf(t, d, lost).Exec(t.Context(), `begin;`+statements)
		require.NoError(t, err, name)
		d.Expire(t, lost)
	}
	bystander := sessionOf(t, d, d.Executor(t, time.Hour.Milliseconds()))
	_, err := bystander.Exec(t.Context(), `begin;`+rename+write)
	require.NoError(t, err)

	peer := openPlain(t, sdkConfig(d), coordination.WithTiming(hurried()))
	peer.launch(t, peer.held(nil))
	for name := range frozen {
		o.Await(t, "true", `select exists (select from workflow_coordination.takeover where workflow_id = $1)`, name)
	}
	limited, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	_, err = peer.pool.Exec(limited, `delete from shop.orders where id = 'contested'`)
	require.NoError(t, err, "the successor gets the row that the frozen process had locked")
	_, err = bystander.Exec(t.Context(), `commit`)
	require.NoError(t, err)
	require.Equal(t, "1", o.Text(t, `select count(*) from shop.orders`))
}
