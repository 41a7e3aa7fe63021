//go:build integration

package coordination_test

import (
	"context"
	"database/sql"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/dbos-inc/dbos-transact-golang/dbos"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jackc/pgx/v5/stdlib"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/coordination/timing"
	"github.com/kesita/platform/coordination/workflow"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
	"github.com/kesita/platform/test/harness/postgres"
)

func (b *bank) restart(t *testing.T, mode postgres.Mode) {
	t.Helper()
	require.NoError(t, b.server.Stop(t.Context(), mode))
	require.NoError(t, b.server.StartAgain(t.Context()))
}

// rareRenewals keeps a renewal from proving that the server has a step's write.
func rareRenewals() timing.Timing {
	pace := patient()
	pace.Renew = 20 * time.Second
	return pace
}

// copyDebit writes through pgconn, which has no tracer.
func copyDebit(ctx context.Context, conn *pgx.Conn, id string) error {
	_, err := conn.PgConn().CopyFrom(ctx, strings.NewReader(id+" debit\n"), `copy shop.orders (id) from stdin csv`)
	return err
}

func copyInTransaction(ctx context.Context, a *plainApp, id string) error {
	return pgx.BeginFunc(ctx, a.pool, func(tx pgx.Tx) error { return copyDebit(ctx, tx.Conn(), id) })
}

// sendOnce is a step that calls another system unless it has noted that call. It ignores a failure of the note.
func sendOnce(ctx context.Context, a *plainApp, id string) error {
	var sent int
	_ = a.pool.QueryRow(ctx, readOrders, id+" letter").Scan(&sent)
	if sent == 0 {
		a.count(id + " letter")
		_ = execute(addOrder, "letter")(ctx, a, id)
	}
	return nil
}

func TestRestart_ACleanOneRepeatsNoStep(t *testing.T) {
	t.Parallel()
	inBothDatabases(t, func(t *testing.T, b *bank) {
		debit := execute(addOrder, "debit")
		carelessly := func(_ context.Context, a *plainApp, id string) error { return debit(context.Background(), a, id) }
		b.scripts = map[string]transfer{
			"writes":    {inTurn(debit, b.await("first"), sendOnce, b.await("second")), inTurn()},
			"careless":  {inTurn(carelessly, b.await("first"), b.await("second")), inTurn()},
			"unrelated": {inTurn(b.await("first"), b.await("second")), inTurn()},
		}
		a := b.open(t, rareRenewals())
		var ids []string
		for script := range b.scripts {
			ids = append(ids, b.submit(t, a, script)...)
		}
		for i, gate := range []string{"first", "second"} {
			awaitRuns(t, "at "+gate, len(ids), a)
			b.restart(t, postgres.Fast)
			a.awaitCheck(t, i+1)
			close(b.gate(gate))
		}

		o := harness.Watch(t, b.d)
		for _, id := range ids {
			o.AwaitStatus(t, "SUCCESS", id)
			require.Equal(t, 1, a.runs(id+" debit"), id)
		}
	})
}

func TestRestart_TheSDKRepeatsATransactionAndAnOutcomeUnnoticed(t *testing.T) {
	t.Parallel()
	b := newBank(t, true)
	a := b.prepare(t, rareRenewals())
	source, err := dbos.NewDataSource(a.sdk, a.pool)
	require.NoError(t, err)
	order := func(ctx dbos.Context, id string) (string, error) {
		if a.count(id); id == "outcome" {
			return "done", b.await("down")(ctx, a, id)
		}
		return dbos.RunAsTransaction(ctx, source, func(ctx context.Context, tx dbos.Tx) (string, error) {
			if _, err := tx.Exec(ctx, addOrder, id); err != nil {
				return "", err
			}
			return "done", b.await("down")(ctx, a, id)
		})
	}
	a.launch(t, order)
	handles := []dbos.WorkflowHandle[string]{a.start(t, order, "outcome"), a.start(t, order, "transaction")}
	awaitRuns(t, "at down", 2, a)

	require.NoError(t, b.server.Stop(t.Context(), postgres.Fast))
	close(b.gate("down"))
	require.NoError(t, b.server.StartAgain(t.Context()))

	for _, handle := range handles {
		require.Equal(t, "done", resultOf(t, handle))
		require.Equal(t, 1, a.runs(handle.GetWorkflowID()), handle.GetWorkflowID())
	}
}

// copyFiles copies the server's data. restore stops the server cleanly, and starts it on that copy.
func (b *bank) copyFiles(t *testing.T) (restore func()) {
	t.Helper()
	data, saved := filepath.Join(b.server.Dir(), "data"), filepath.Join(b.server.Dir(), "saved")
	harness.Await(t, "no file has vanished during the copy", func() bool {
		require.NoError(t, os.RemoveAll(saved))
		return exec.CommandContext(t.Context(), "cp", "-a", data, saved).Run() == nil
	})
	return func() {
		require.NoError(t, b.server.Stop(t.Context(), postgres.Fast))
		require.NoError(t, os.RemoveAll(data))
		require.NoError(t, os.RemoveAll(filepath.Join(saved, "postmaster.pid")))
		require.NoError(t, os.Rename(saved, data))
		require.NoError(t, b.server.StartAgain(t.Context()))
	}
}

func TestRestart_AStepWhoseWriteIsLostGoesOnAndIsRepeatedOnce(t *testing.T) {
	t.Parallel()
	// Each loses what is committed during write.
	for name, lose := range map[string]func(t *testing.T, b *bank, a *plainApp, write func()){
		"FailOverAndThenACleanRestart": func(t *testing.T, b *bank, a *plainApp, write func()) {
			b.failOver(t, a, write)
			b.restart(t, postgres.Fast)
			a.awaitCheck(t, 2)
		},
		"SnapshotAndThenAnUnseenCleanRestart": func(t *testing.T, b *bank, a *plainApp, write func()) {
			b.d.Exec(t, b.d.AdminURL, `checkpoint`)
			restore := b.copyFiles(t)
			write()
			b.network.Cut()
			restore()
			b.restart(t, postgres.Fast)
			b.network.Heal()
			a.awaitCheck(t, 1)
		},
		"CopyFromAnEarlierCleanStop": func(t *testing.T, b *bank, a *plainApp, write func()) {
			require.NoError(t, b.server.Stop(t.Context(), postgres.Fast))
			restore := b.copyFiles(t)
			require.NoError(t, b.server.StartAgain(t.Context()))
			a.awaitCheck(t, 1)
			write()
			restore()
			a.awaitCheck(t, 2)
		},
		"Dump": func(t *testing.T, b *bank, a *plainApp, write func()) {
			run := func(program string, args ...string) {
				args = append(args, "--dbname", b.d.AdminURL)
				output, err := exec.CommandContext(t.Context(), filepath.Join(b.server.BinDir(), program), args...).CombinedOutput()
				require.NoError(t, err, string(output))
			}
			dump := filepath.Join(t.TempDir(), "dump")
			run("pg_dump", "--format=custom", "--file", dump)
			write()
			b.network.Cut()
			b.restart(t, postgres.Fast)
			b.d.Exec(t, b.d.AdminURL, `drop schema dbos, workflow_coordination, shop cascade`)
			run("pg_restore", dump)
			b.network.Heal()
			a.awaitCheck(t, 1)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := newBank(t, true)
			keepConnection := func(ctx context.Context, a *plainApp, id string) error {
				return a.pool.AcquireFunc(ctx, func(conn *pgxpool.Conn) error {
					return errors.Join(copyDebit(ctx, conn.Conn(), id), b.await("end")(ctx, a, id))
				})
			}
			b.scripts = map[string]transfer{
				"traced":   {inTurn(b.await("begin"), execute(addOrder, "debit"), b.await("end"), sendOnce), inTurn()},
				"untraced": {inTurn(b.await("begin"), keepConnection, sendOnce), inTurn()},
			}
			a := b.open(t, rareRenewals())
			ids := append(b.submit(t, a, "traced"), b.submit(t, a, "untraced")...)
			awaitRuns(t, "at begin", len(ids), a)

			lose(t, b, a, func() { close(b.gate("begin")); awaitRuns(t, "at end", len(ids), a) })
			close(b.gate("end"))

			o := harness.Watch(t, b.d)
			for _, id := range ids {
				require.Equal(t, "SUCCESS", endOf(t, o, id), id)
				require.Equal(t, "1", o.Text(t, readOrders, id+" debit"), id)
				require.Equal(t, 2, a.runs(id+" debit"), id)
				require.Equal(t, 1, a.runs(id+" letter"), id)
				require.Equal(t, "1", o.Text(t, attemptsOf, id), id)
			}
		})
	}
}

func TestRestart_ACrashRepeatsOnlyTheStepsThatMayHaveWritten(t *testing.T) { //nolint:paralleltest // it has early pools
	b := newBank(t, true)
	early := earlyPool(t, b.url)
	pooled := stdlib.OpenDBFromPool(early)
	direct, err := sql.Open(coordination.DriverName, b.url)
	require.NoError(t, err)
	defer func() { require.NoError(t, errors.Join(direct.Close(), pooled.Close())) }()
	read := func(ctx context.Context, _ *plainApp, id string) error {
		var count int
		var batch pgx.Batch
		batch.Queue(readOrders, id)
		return errors.Join(early.Ping(ctx), early.QueryRow(ctx, readOrders, id).Scan(&count), early.SendBatch(ctx, &batch).Close(),
			pooled.QueryRowContext(ctx, readOrders, id).Scan(&count), direct.QueryRowContext(ctx, readOrders, id).Scan(&count))
	}
	cases := map[string]struct {
		use  func(context.Context, *plainApp, string) error
		runs int
	}{
		"reads":    {read, 1},
		"careless": {func(_ context.Context, a *plainApp, id string) error { return read(context.Background(), a, id) }, 1},
		"batch": {func(ctx context.Context, _ *plainApp, id string) error {
			var batch pgx.Batch
			batch.Queue(readOrders, id)
			batch.Queue(addOrder, id)
			return early.SendBatch(ctx, &batch).Close()
		}, 2},
		"copy": {func(ctx context.Context, _ *plainApp, _ string) error {
			_, err := early.CopyFrom(ctx, pgx.Identifier{"shop", "orders"}, []string{"id"}, pgx.CopyFromRows(nil))
			return err
		}, 2},
		"raw":         {func(ctx context.Context, _ *plainApp, _ string) error { return writeRaw(ctx, pooled, false) }, 2},
		"transaction": {func(ctx context.Context, _ *plainApp, _ string) error { return writeRaw(ctx, direct, true) }, 2},
	}
	b.scripts = map[string]transfer{}
	for name, c := range cases {
		b.scripts[name] = transfer{inTurn(b.await("begin"), c.use, b.await("end")), inTurn()}
	}
	pace := rareRenewals()
	a := b.open(t, pace)
	for name := range cases {
		b.submit(t, a, name)
	}
	awaitRuns(t, "at begin", len(apis)*len(cases), a)
	harness.Await(t, "no renewal is due soon", func() bool { return a.Usage().LeaseLeft > pace.Lease-pace.Renew/4 })
	close(b.gate("begin"))
	awaitRuns(t, "at end", len(apis)*len(cases), a)

	b.restart(t, postgres.Immediate)
	a.awaitCheck(t, 1)
	early.Reset()
	direct.SetMaxIdleConns(0)
	close(b.gate("end"))

	o := harness.Watch(t, b.d)
	for name, c := range cases {
		for _, api := range apis {
			id := api + " " + name
			require.Equal(t, "SUCCESS", endOf(t, o, id), id)
			require.Equal(t, c.runs, a.runs(id+" debit"), id)
		}
	}
}

// writeRaw writes through the pgconn of a connection of database/sql.
func writeRaw(ctx context.Context, db *sql.DB, inTransaction bool) error {
	conn, err := db.Conn(ctx)
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }()
	return conn.Raw(func(raw any) error {
		inner := raw.(*stdlib.Conn).Conn()
		write := func(pgx.Tx) error { return inner.PgConn().Exec(ctx, `select shop.book('raw')`).Close() }
		if inTransaction {
			return pgx.BeginFunc(ctx, inner, write)
		}
		return write(nil)
	})
}

func TestRestart_AStepInDoubtIsRepeatedEvenIfNobodyAwaitsIt(t *testing.T) {
	t.Parallel()
	b := newBank(t, true)
	a := b.prepare(t, rareRenewals())
	order := func(ctx dbos.Context, id string) (string, error) {
		_, err := dbos.Go(ctx, func(ctx context.Context) (string, error) {
			defer a.count("returned")
			return "", inTurn(b.await("begin"), execute(addOrder, "debit"), b.await("end"))(ctx, a, id)
		})
		if err := errors.Join(err, b.await("checked")(ctx, a, id)); err != nil {
			return "", err
		}
		return "done", a.scripted(ctx, id, "credit", b.await("credit"))
	}
	handle := a.launch(t, order).start(t, order, "one")
	awaitRuns(t, "at begin", 1, a)
	b.failOver(t, a, func() { close(b.gate("begin")); awaitRuns(t, "at end", 1, a) })
	close(b.gate("checked"))
	awaitRuns(t, "at credit", 1, a)

	close(b.gate("end"))
	awaitRuns(t, "returned", 1, a)
	time.AfterFunc(time.Second, func() { close(b.gate("credit")) })

	require.Equal(t, "done", resultOf(t, handle))
	harness.Watch(t, b.d).Await(t, "1", readOrders, "one debit")
}

func TestRestart_ACrashLeavesARunAloneThatIsNotInAStep(t *testing.T) {
	t.Parallel()
	b := newBank(t, true)
	a := b.prepare(t, rareRenewals())
	order := func(ctx dbos.Context, id string) (string, error) {
		if a.count(id); id == "waits" {
			return dbos.Recv[string](ctx, "paid", time.Hour)
		}
		return "", a.step(ctx, "debit", func(context.Context) error { return execute(addOrder, "debit")(context.Background(), a, id) })
	}
	waiting := a.launch(t, order).start(t, order, "waits")
	harness.Watch(t, b.d).Await(t, "1", `select count(*) from dbos.operation_outputs where workflow_uuid = 'waits'`)
	resultOf(t, a.start(t, order, "careless"))

	b.restart(t, postgres.Immediate)
	a.awaitCheck(t, 1)

	require.NoError(t, dbos.Send(a.sdk, "waits", "done", "paid"))
	require.Equal(t, "done", resultOf(t, waiting))
	require.Equal(t, 1, a.runs("waits"))
}

func TestRestart_AStepInDoubtLetsItsParallelStepsFinish(t *testing.T) {
	t.Parallel()
	b := newBank(t, true)
	a := b.prepare(t, rareRenewals())
	order := func(ctx dbos.Context, _ string) (_ string, err error) {
		var outcomes []<-chan dbos.StepOutcome[string]
		for _, id := range []string{"quick", "slow"} {
			outcome, err := dbos.Go(ctx, func(ctx context.Context) (string, error) {
				defer a.count(id + " returned")
				return "", inTurn(execute(addOrder, "debit"), b.await(id), sendOnce)(ctx, a, id)
			})
			if err != nil {
				return "", err
			}
			outcomes = append(outcomes, outcome)
		}
		for _, outcome := range outcomes {
			err = errors.Join(err, (<-outcome).Err)
		}
		return "done", err
	}
	handle := a.launch(t, order).start(t, order, "one")
	awaitRuns(t, "at quick", 1, a)
	awaitRuns(t, "at slow", 1, a)
	b.restart(t, postgres.Immediate)
	a.awaitCheck(t, 1)

	close(b.gate("quick"))
	awaitRuns(t, "quick returned", 1, a)
	time.AfterFunc(time.Second, func() { close(b.gate("slow")) })

	require.Equal(t, "done", resultOf(t, handle))
	require.Equal(t, 2, a.runs("slow returned"))
	require.Equal(t, 1, a.runs("slow letter"))
}

func TestRestart_AnOutageDoesNotUseUpTheBudgetOfAServicesStep(t *testing.T) {
	t.Parallel()
	d := fixture.Copy(t)
	c := config(d)
	network, address := harness.Between(t, d.WorkerURL)
	c.DatabaseURL, c.Timing = address, patient()
	var cut sync.Once
	service := launch(t, c, func(w *worker) {
		workflow.Register(w, "own", func(ctx workflow.Context, _ string) (string, error) {
			return workflow.RunStep(ctx, "debit", func(ctx context.Context) (string, error) {
				cut.Do(func() {
					network.Cut()
					context.AfterFunc(ctx, func() { time.AfterFunc(2*time.Second, network.Heal) })
				})
				_, err := w.pool.Exec(ctx, addOrder, "one")
				return "", err
			}, workflow.Budget(3*time.Second))
		})
	})
	d.Exec(t, d.OwnerURL, `select workflow_coordination.submit_workflow($1, $2, $3, 'own', 'one', '""')`, fixture.Application, fixture.Version, orders)

	o := harness.Watch(t, d)
	require.Equal(t, "SUCCESS", endOf(t, o, "one"))
	require.Equal(t, "1", o.Text(t, attemptsOf, "one"))
	require.Zero(t, service.log.count(event.Stray, event.NeverStarted), "it need not wait for the search for strays")
}
