//go:build integration

package coordination_test

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/dbos-inc/dbos-transact-golang/dbos"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/coordination/timing"
	"github.com/kesita/platform/coordination/workflow"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
	"github.com/kesita/platform/test/harness/postgres"
)

// bank is an application on a server of its own, behind an address that can move. Its workflows run one script of two
// steps, in either API. The ID of a workflow is the name of its API and that of its script.
type bank struct {
	server  *postgres.Server
	d       *fixture.Database
	network *harness.Proxy
	url     string
	scripts map[string]transfer
	// options are those of the plain steps.
	options []dbos.StepOption
	gates   sync.Map
}

// transfer is a script: the steps "debit" and "credit" of a workflow.
type transfer [2]func(ctx context.Context, a *plainApp, id string) error

var apis = []string{"plain", "own"}

// inBothDatabases runs a test in an adopted database, and in one that migrate has set up.
func inBothDatabases(t *testing.T, test func(t *testing.T, b *bank)) {
	t.Helper()
	for _, kind := range []string{"Adopted", "Migrated"} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			test(t, newBank(t, kind == "Adopted"))
		})
	}
}

func newBank(t *testing.T, adopted bool) *bank {
	t.Helper()
	b := &bank{server: started(t, func() (*postgres.Server, error) { return postgres.Start(t.Context(), postgres.Options{}) })}
	if adopted {
		b.d = fixture.UnmigratedOn(t, b.server)
		adopt(t, b.d)
		b.d.Exec(t, b.d.OwnerURL, `create schema shop; create table shop.orders (id text primary key)`)
	} else {
		b.d = fixture.NewOn(t, b.server)
	}
	b.d.Exec(t, b.d.OwnerURL, `create function shop.book(id text) returns void language sql as $$ insert into shop.orders (id) values (id) on conflict do nothing $$;
		grant execute on function shop.book to public`)
	b.network, b.url = harness.Between(t, b.d.WorkerURL)
	return b
}

// open starts a process.
func (b *bank) open(t *testing.T, pace timing.Timing) *plainApp {
	t.Helper()
	c := sdkConfig(b.d)
	c.DatabaseURL = b.url
	a := openPlain(t, c, coordination.WithTiming(pace), coordination.WithQueues(coordination.Queue{Name: "transfers", Concurrency: 30}))
	t.Cleanup(func() { _ = dbos.Shutdown(a.sdk, time.Second) }) // before its pool is closed, which waits for the steps
	run := func(id string, step func(name string, do func(context.Context) error) error) (string, error) {
		_, script, _ := strings.Cut(id, " ")
		for i, name := range []string{"debit", "credit"} {
			if err := step(name, func(ctx context.Context) error { a.count(id + " " + name); return b.scripts[script][i](ctx, a, id) }); err != nil {
				return "", err
			}
		}
		return "done", nil
	}
	workflow.Register(a, "own", func(ctx workflow.Context, id string) (string, error) {
		return run(id, func(name string, do func(context.Context) error) error {
			_, err := workflow.RunStep(ctx, name, func(ctx context.Context) (string, error) { return "", do(ctx) })
			return err
		})
	})
	return a.launch(t, func(ctx dbos.Context, id string) (string, error) {
		return run(id, func(name string, do func(context.Context) error) error {
			options := append([]dbos.StepOption{dbos.WithStepName(name)}, b.options...)
			_, err := dbos.RunAsStep(ctx, func(ctx context.Context) (string, error) { return name, do(ctx) }, options...)
			return err
		})
	})
}

// submit enqueues a script in both APIs, and returns the IDs.
func (b *bank) submit(t *testing.T, a *plainApp, script string) (ids []string) {
	t.Helper()
	_, err := dbos.Enqueue[string](a.sdk, "transfers", "order", "plain "+script, dbos.WithEnqueueWorkflowID("plain "+script))
	require.NoError(t, err)
	b.d.Exec(t, b.d.OwnerURL, `select workflow_coordination.submit_workflow($1, $2, 'transfers', 'own', $3, to_json($3::text))`,
		fixture.Application, fixture.Version, "own "+script)
	return []string{"plain " + script, "own " + script}
}

func (b *bank) gate(name string) chan struct{} {
	gate, _ := b.gates.LoadOrStore(name, make(chan struct{}))
	return gate.(chan struct{})
}

// await is a step that counts its arrival, and lasts until the gate is closed.
func (b *bank) await(gate string) func(context.Context, *plainApp, string) error {
	return func(ctx context.Context, a *plainApp, _ string) error {
		a.count("at " + gate)
		select {
		case <-b.gate(gate):
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// execute is a step that sends a statement, whose argument is the workflow's ID and what.
func execute(sql, what string) func(context.Context, *plainApp, string) error {
	return func(ctx context.Context, a *plainApp, id string) error {
		_, err := a.pool.Exec(ctx, sql, id+" "+what)
		return err
	}
}

func inTurn(parts ...func(context.Context, *plainApp, string) error) func(context.Context, *plainApp, string) error {
	return func(ctx context.Context, a *plainApp, id string) error {
		for _, part := range parts {
			if err := part(ctx, a, id); err != nil {
				return err
			}
		}
		return nil
	}
}

const (
	addOrder   = `insert into shop.orders (id) values ($1) on conflict do nothing`
	readOrders = `select count(*) from shop.orders where id = $1`
)

func awaitRuns(t *testing.T, name string, want int, apps ...*plainApp) {
	t.Helper()
	harness.Await(t, fmt.Sprintf("%q has happened %d times", name, want), func() bool { return runsOf(name, apps...) >= want })
}

func runsOf(name string, apps ...*plainApp) (sum int) {
	for _, a := range apps {
		sum += a.runs(name)
	}
	return sum
}

func (a *plainApp) isReady() bool {
	answer := httptest.NewRecorder()
	a.Health().ServeHTTP(answer, httptest.NewRequest(http.MethodGet, "/health/ready", http.NoBody))
	return answer.Code == http.StatusOK
}

// failOver lets a standby replace the server. It lacks whatever is committed during lost.
func (b *bank) failOver(t *testing.T, a *plainApp, lost func()) {
	t.Helper()
	standby := started(t, func() (*postgres.Server, error) { return b.server.Standby(t.Context(), "next", postgres.Options{}) })
	require.NoError(t, standby.Stop(t.Context(), postgres.Fast))
	lost()
	former := b.server
	require.NoError(t, former.Stop(t.Context(), postgres.Immediate))
	t.Cleanup(func() { require.NoError(t, former.StartAgain(context.Background())) }) // the fixture drops its database there
	require.NoError(t, standby.StartAgain(t.Context()))
	b.network.Lead(address(standby))
	require.NoError(t, standby.Promote(t.Context()))
	b.server = standby
	b.d.Follow(standby)
	a.awaitCheck(t, 1)
}

// awaitCheck returns when the process has checked its runs so many times, and has no connection to an earlier server.
func (a *plainApp) awaitCheck(t *testing.T, times int) {
	t.Helper()
	harness.Await(t, "the runs are checked", func() bool { return a.log.count(event.Coordination, event.ServerChanged) >= times })
	a.pool.Reset()
}

func TestMaintenance_AProcessOutlivesAnOutageThatIsLongerThanItsLease(t *testing.T) {
	t.Parallel()
	setReadOnly := func(t *testing.T, b *bank, on string) {
		conn := b.d.Connect(t, b.d.AdminURL)
		for _, sql := range []string{`set default_transaction_read_only = off`, `alter system set default_transaction_read_only = ` + on, `select pg_reload_conf()`} {
			_, err := conn.Exec(t.Context(), sql)
			require.NoError(t, err)
		}
	}
	for name, c := range map[string]struct {
		begin, end func(t *testing.T, b *bank)
		reads      bool
	}{
		"Restart": {
			begin: func(t *testing.T, b *bank) { require.NoError(t, b.server.Stop(t.Context(), postgres.Fast)) },
			end:   func(t *testing.T, b *bank) { require.NoError(t, b.server.StartAgain(t.Context())) },
		},
		"Network": {begin: func(_ *testing.T, b *bank) { b.network.Cut() }, end: func(_ *testing.T, b *bank) { b.network.Heal() }},
		"ReadOnly": {
			begin: func(t *testing.T, b *bank) { setReadOnly(t, b, "on") }, end: func(t *testing.T, b *bank) { setReadOnly(t, b, "off") }, reads: true,
		},
		"RestartAsReadOnly": {
			begin: func(t *testing.T, b *bank) {
				setReadOnly(t, b, "on")
				require.NoError(t, b.server.Restart(t.Context()))
			},
			end: func(t *testing.T, b *bank) { setReadOnly(t, b, "off") }, reads: true,
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b, pace := newBank(t, true), timing.Production().Scale(0.25)
			b.scripts = map[string]transfer{"long": {execute(addOrder, "debit"), inTurn(execute(readOrders, ""), b.await("end"), execute(addOrder, "credit"))}}
			apps := []*plainApp{b.open(t, pace), b.open(t, pace)}
			ids := b.submit(t, apps[0], "long")
			awaitRuns(t, "at end", 2, apps...)

			c.begin(t, b)
			for _, a := range apps {
				harness.Await(t, "the lease has run out", func() bool { return a.Usage().LeaseLeft == 0 })
				require.False(t, a.isReady())
				if a.pool.Reset(); c.reads {
					require.NoError(t, execute(readOrders, "")(t.Context(), a, ""), "a new session can read")
				}
			}
			c.end(t, b)

			for _, a := range apps {
				harness.Await(t, "the process is ready", a.isReady)
			}
			close(b.gate("end"))
			o := harness.Watch(t, b.d)
			for _, id := range ids {
				o.AwaitStatus(t, "SUCCESS", id)
				require.Equal(t, 1, runsOf(id+" credit", apps...), id)
				require.Equal(t, "1", o.Text(t, attemptsOf, id), id)
			}
			for _, a := range apps {
				require.Empty(t, a.log.count(event.Watchdog, event.RenewalStalled))
				require.Zero(t, a.exit.Load())
				require.Equal(t, "active", o.Lease(t, a.id()))
			}
		})
	}
}

func TestMaintenance_ARunContinuesOnlyIfTheServerHasWhatItReliesOn(t *testing.T) {
	t.Parallel()
	inBothDatabases(t, func(t *testing.T, b *bank) {
		debit, credit := execute(addOrder, "debit"), execute(addOrder, "credit")
		b.scripts = map[string]transfer{
			"untouched":  {debit, inTurn(b.await("begin"), execute(readOrders, ""), b.await("end"), credit)},
			"checkpoint": {inTurn(b.await("begin"), debit), inTurn(b.await("end"), credit)},
			"write":      {inTurn(b.await("begin"), debit, b.await("end")), credit},
			"function":   {inTurn(b.await("begin"), execute(`select shop.book($1)`, "debit"), b.await("end")), credit},
			"csv":        {inTurn(b.await("begin"), copyInTransaction, b.await("end")), credit},
			"claim":      {debit, inTurn(b.await("end"), credit)},
		}
		a := b.open(t, patient())
		var ids []string
		for _, script := range []string{"untouched", "checkpoint", "write", "function", "csv"} {
			ids = append(ids, b.submit(t, a, script)...)
		}
		awaitRuns(t, "at begin", len(ids), a)

		b.failOver(t, a, func() {
			b.submit(t, a, "claim")
			close(b.gate("begin"))
			awaitRuns(t, "at end", len(ids)+2, a)
		})
		close(b.gate("end"))

		o := harness.Watch(t, b.d)
		for _, id := range ids {
			o.AwaitStatus(t, "SUCCESS", id)
			require.Equal(t, "2", o.Text(t, `select count(*) from shop.orders where starts_with(id, $1)`, id), id)
			require.Equal(t, "1", o.Text(t, attemptsOf, id), id)
		}
		for _, api := range apis {
			require.Equal(t, 1, a.runs(api+" untouched credit"), "a step that has only read is not repeated")
		}
		require.Equal(t, "0", o.Text(t, `select count(*) from shop.orders where id like '% claim %'`), "a workflow that the server never had leaves no credit")
		require.Zero(t, a.exit.Load())
	})
}

// The SDK repeats a step whatever its error is, and an aborted run gets nothing but errors.
func TestMaintenance_AnAbortedRunDoesNotKeepItsWorkflowUntilItsRetriesAreUsedUp(t *testing.T) {
	t.Parallel()
	for name, call := range map[string]func(context.Context, *plainApp, string) error{
		"Statement": execute(addOrder, "credit"),
		"Request":   func(ctx context.Context, a *plainApp, _ string) error { return a.ConfirmLease(ctx) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := newBank(t, true)
			b.options = []dbos.StepOption{dbos.WithStepMaxRetries(100_000), dbos.WithStepMaxInterval(200 * time.Millisecond)}
			b.scripts = map[string]transfer{"retries": {inTurn(b.await("begin"), execute(addOrder, "debit")), inTurn(b.await("end"), call)}}
			a := b.open(t, patient())
			ids := b.submit(t, a, "retries")
			awaitRuns(t, "at begin", 2, a)
			b.failOver(t, a, func() { close(b.gate("begin")); awaitRuns(t, "at end", 2, a) })
			close(b.gate("end"))

			o := harness.Watch(t, b.d)
			for _, id := range ids {
				o.AwaitStatus(t, "SUCCESS", id)
				require.Equal(t, "1", o.Text(t, readOrders, id+" debit"))
			}
		})
	}
}

func TestMaintenance_AWriteWithoutTheStepsContextIsNotOverlooked(t *testing.T) {
	t.Parallel()
	for _, api := range apis {
		t.Run(api, func(t *testing.T) {
			t.Parallel()
			b := newBank(t, true)
			carelessly := func(_ context.Context, a *plainApp, id string) error {
				if !strings.HasPrefix(id, api) {
					return nil
				}
				return execute(addOrder, "debit")(context.Background(), a, id)
			}
			b.scripts = map[string]transfer{"careless": {inTurn(b.await("begin"), carelessly, b.await("end")), execute(addOrder, "credit")}}
			a := b.open(t, patient())
			b.submit(t, a, "careless")
			awaitRuns(t, "at begin", 2, a)
			b.failOver(t, a, func() { close(b.gate("begin")); awaitRuns(t, "at end", 2, a) })
			close(b.gate("end"))

			o := harness.Watch(t, b.d)
			o.AwaitStatus(t, "SUCCESS", api+" careless")
			require.Equal(t, "1", o.Text(t, readOrders, api+" careless debit"))
		})
	}
}

func TestMaintenance_ACrashRepeatsNoStepWhoseWriteARenewalHasFollowed(t *testing.T) {
	t.Parallel()
	b, pace := newBank(t, true), timing.Production().Scale(0.25)
	b.scripts = map[string]transfer{"early": {inTurn(execute(addOrder, "debit"), b.await("end")), execute(addOrder, "credit")}}
	a := b.open(t, pace)
	ids := b.submit(t, a, "early")
	awaitRuns(t, "at end", 2, a)
	written := time.Now()
	harness.Await(t, "a renewal", func() bool { return a.Usage().LeaseLeft > pace.Lease-time.Since(written) })
	require.NoError(t, execute(addOrder, "request")(t.Context(), a, "web"), "the web server's writes concern no run")

	b.restart(t, postgres.Immediate)
	a.awaitCheck(t, 1)
	close(b.gate("end"))

	for _, id := range ids {
		harness.Watch(t, b.d).AwaitStatus(t, "SUCCESS", id)
		require.Equal(t, 1, a.runs(id+" debit"))
	}
}

func TestMaintenance_TheProcessLeavesAFormerPrimaryThatHangs(t *testing.T) {
	t.Parallel()
	b := newBank(t, true)
	b.scripts = map[string]transfer{"quick": {execute(addOrder, "debit"), execute(addOrder, "credit")}}
	a := b.open(t, timing.Production().Scale(0.25))
	standby := started(t, func() (*postgres.Server, error) { return b.server.Standby(t.Context(), "next", postgres.Options{}) })
	b.network.Forget()
	hung := make(chan error, 1)
	go func() { hung <- execute(addOrder, "hung")(context.Background(), a, "web") }()
	require.NoError(t, standby.Promote(t.Context()))
	b.network.Lead(address(standby))
	b.network.Forget()
	b.d.Follow(standby)

	harness.Await(t, "no statement hangs any more", func() bool { return len(hung) == 1 })
	a.awaitCheck(t, 1)
	for _, id := range b.submit(t, a, "quick") {
		harness.Watch(t, b.d).AwaitStatus(t, "SUCCESS", id)
	}
	require.Zero(t, a.exit.Load())
}

func TestMaintenance_AStepThatCrashesTheServerUsesUpItsAttemptsAndNobodyElses(t *testing.T) {
	t.Parallel()
	for _, api := range apis {
		t.Run(api, func(t *testing.T) {
			t.Parallel()
			b := newBank(t, true)
			sleep := func(ctx context.Context, a *plainApp, id string) error {
				_, err := a.pool.Exec(ctx, `select pg_sleep(600) -- `+id)
				return err
			}
			b.scripts = map[string]transfer{"query": {sleep, sleep}}
			a := b.open(t, patient())
			ids, culprit := b.submit(t, a, "query"), api+" query"
			const backend = `select coalesce(min(pid), 0) from pg_stat_activity where query = 'select pg_sleep(600) -- ' || $1 and state = 'active'`
			for crash := 1; crash <= 4; crash++ {
				o := harness.Watch(t, b.d)
				for _, id := range ids {
					o.Await(t, "true", `select (`+backend+`) > 0`, id)
				}
				pid, err := strconv.Atoi(o.Text(t, backend, culprit))
				require.NoError(t, err)
				require.NoError(t, syscall.Kill(pid, syscall.SIGKILL))
				a.awaitCheck(t, crash)
			}

			o := harness.Watch(t, b.d)
			o.AwaitStatus(t, "MAX_RECOVERY_ATTEMPTS_EXCEEDED", culprit)
			require.Equal(t, "1", o.Text(t, `select count(*) from workflow_coordination.set_aside`))
			require.Equal(t, "true", o.Text(t, `select recovery_attempts <= 1 from dbos.workflow_status where queue_name = 'transfers'`))
			require.Zero(t, a.exit.Load())
		})
	}
}
