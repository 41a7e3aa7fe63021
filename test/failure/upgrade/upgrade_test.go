//go:build nightly

// Package upgrade_test rehearses docs/upgrade-dbos.md with two builds of one worker: the old one has the SDK of go.mod, the new one
// that of modfile.sh. The test itself is the old API and the old migration.
package upgrade_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/coordination/workflow"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
)

func TestMain(m *testing.M) { os.Exit(harness.Main(m)) }

// Forward in order, back after a crash, and forward again. Orders come in all the time, and one long order goes through every change.
func TestARollingUpgradeOfTheSDKLosesNothingAndRepeatsNoRecordedStep(t *testing.T) {
	dir := t.TempDir()
	older, newer := filepath.Join(dir, "old"), filepath.Join(dir, "new")
	run(t, exec.Command("sh", "modfile.sh", newer))
	run(t, exec.Command("go", "build", "-ldflags=-s", "-o", older, "../../harness/worker"))
	run(t, exec.Command("go", "build", "-ldflags=-s", "-o", newer, "-modfile", newer+".mod", "../../harness/worker"))
	d := fixture.New(t)
	o := harness.Watch(t, d)
	environment := harness.Environment(d, "TIMING=0.4", "QUEUE_CONCURRENCY=16")
	join := func(binary string) (*harness.Worker, string) {
		w := harness.StartBinary(t, binary, environment)
		id := w.AwaitReady(t)
		o.Await(t, "true", `select count(*) >= 5 from shop.orders where id like 'shipped/%' and writer = $1`, id)
		return w, id
	}
	awaitLongOrderAt := func(executor string) {
		o.Await(t, executor, `select writer from shop.orders where id = 'run/long/ship'`)
	}
	// Notes how often each step had run when its record was first seen.
	o.Exec(t, `create temporary table recorded (id text primary key, amount bigint)`)
	noteRecords := func() {
		o.Exec(t, `insert into recorded select r.id, r.amount from dbos.operation_outputs s
			join shop.orders r on r.id = 'run/' || s.workflow_uuid || '/' || s.function_name on conflict do nothing`)
	}

	harness.Submit(t, d, "orders", "shop.order", "long")
	endLoad := load(t, d)
	first, firstID := join(older)
	awaitLongOrderAt(firstID)
	second, _ := join(older)
	require.Equal(t, coordination.ExitSchema, harness.StartBinary(t, newer, environment).ExitCode(t), "before its migration")

	migration := exec.Command(newer, "migrate", "--worker-login", d.Worker.Name, "--api-login", d.API.Name, "--reader-login", d.Reader.Name)
	migration.Dir, migration.Env = "../../harness/fixture", []string{"DATABASE_URL=" + d.OwnerURL}
	run(t, migration)
	require.Equal(t, "true", o.Text(t, `select version > $1 from dbos.dbos_migrations`, journal.Catalog()))
	upgraded, upgradedID := join(newer)
	for _, w := range []*harness.Worker{second, first} {
		w.MustStopCleanly(t)
		noteRecords()
	}
	awaitLongOrderAt(upgradedID)

	d.Migrate(t)
	back, backID := join(older)
	upgraded.Kill(t)
	noteRecords()
	d.Expire(t, uuid.MustParse(upgradedID)) // other tests wait a lease out
	awaitLongOrderAt(backID)

	last, lastID := join(newer)
	back.MustStopCleanly(t)
	noteRecords()
	awaitLongOrderAt(lastID)

	orders := endLoad()
	o.Open(t, "long")
	o.Await(t, fmt.Sprint(2*orders+1), `select count(*) from dbos.workflow_status where name like 'shop.%' and status = 'SUCCESS'`)
	last.MustStopCleanly(t)
	require.Equal(t, fmt.Sprint(3*orders+2), o.Text(t, `select count(*) from shop.orders where id ~ '^(after|reserved|shipped)/'`), "effects")
	require.Equal(t, firstID+"/1", o.Order(t, "run/long/reserve"))
	require.Equal(t, lastID+"/4", o.Order(t, "run/long/ship"), "once for each worker that had it")
	require.Empty(t, o.Text(t, `select id from recorded r join shop.orders o using (id) where o.amount <> r.amount`), "ran after its record")
	require.Empty(t, o.Text(t, `select w.id from (select substring(id from '^run/(.*)/') as id, sum(amount - 1) as again
		from shop.orders where id like 'run/%' group by 1) w
		where w.again > (select count(*) from workflow_coordination.takeover k where k.workflow_id = w.id)`), "ran again though no worker left it")
	t.Logf("%d workflows, %s taken over", 2*orders+1, o.Text(t, `select count(*) from workflow_coordination.takeover`))
}

// load submits ten orders a second until end, which returns their number. Each has a child that stays in its second step until ten
// more were submitted: so a worker that leaves has work.
func load(t *testing.T, d *fixture.Database) (end func() int) {
	const ahead = 10
	ctx := t.Context()
	client, err := workflow.OpenClient(ctx, d.APIURL, fixture.Application, fixture.Version)
	require.NoError(t, err)
	api, owner := d.Connect(t, d.APIURL), d.Connect(t, d.OwnerURL)
	var group errgroup.Group
	var over atomic.Bool
	var orders int
	open := func(from, to int) error {
		_, err := owner.Exec(ctx, `insert into shop.orders (id) select 'gate/' || n || '/child' from generate_series($1::int, $2) n`, from, to)
		return err
	}
	group.Go(func() (err error) {
		for next := time.Tick(100 * time.Millisecond); err == nil && !over.Load(); <-next {
			orders++
			id := fmt.Sprint(orders)
			err = pgx.BeginFunc(ctx, api, func(tx pgx.Tx) error {
				return client.Submit(ctx, tx, workflow.Request{Queue: "orders", Workflow: "shop.parent", ID: id, Input: harness.Order{ID: id}})
			})
			if err == nil {
				err = open(orders-ahead, orders-ahead)
			}
		}
		return err
	})
	t.Cleanup(func() {
		if err := group.Wait(); err != nil {
			t.Log("the load ended:", err)
		}
	})
	return func() int {
		over.Store(true)
		require.NoError(t, group.Wait())
		require.NoError(t, open(orders-ahead+1, orders))
		return orders
	}
}

func run(t *testing.T, command *exec.Cmd) {
	t.Helper()
	said, err := command.CombinedOutput()
	require.NoError(t, err, "%s: %s", command, said)
}
