//go:build integration

package coordination_test

import (
	"context"
	"reflect"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/dbos-inc/dbos-transact-golang/dbos"
	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/coordination/timing"
	"github.com/kesita/platform/coordination/workflow"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/postgres"
)

// endOf returns the status with which a workflow ends.
func endOf(t *testing.T, o *harness.Observer, id string) string {
	t.Helper()
	o.Await(t, "true", `select exists (select from dbos.workflow_status where workflow_uuid = $1 and status not in ('ENQUEUED', 'DELAYED', 'PENDING'))`, id)
	return o.Status(t, id)
}

// awaitLongOutage returns when the renewals have been failing for two leases.
func (a *plainApp) awaitLongOutage(t *testing.T, pace timing.Timing) {
	t.Helper()
	failures := int(2 * pace.Lease / (pace.Renew / 4))
	harness.Await(t, "the outage has lasted", func() bool { return a.log.count(event.Coordination, event.RenewalFailed) >= failures })
}

func TestPatience_ASessionThatWasOpenedOnAStandbyFailsNoStepOnceThePrimaryIsBack(t *testing.T) {
	t.Parallel()
	b := newBank(t, true)
	b.scripts = map[string]transfer{"quick": {execute(addOrder, "debit"), execute(addOrder, "credit")}}
	a := b.open(t, patient())
	standby := started(t, func() (*postgres.Server, error) { return b.server.Standby(t.Context(), "next", postgres.Options{}) })
	b.network.Lead(address(standby))
	require.NoError(t, b.server.Restart(t.Context()))
	a.pool.Reset()
	require.NoError(t, execute(readOrders, "")(t.Context(), a, ""))

	b.network.Lead(address(b.server))
	harness.Await(t, "the runs are checked", func() bool { return a.log.count(event.Coordination, event.ServerChanged) > 0 })
	harness.Await(t, "the process is ready", a.isReady)

	o := harness.Watch(t, b.d)
	b.submitOwn(t, "own quick")
	require.Equal(t, "SUCCESS", endOf(t, o, "own quick"))
}

// locksBeforeCheckpoint reports whether the SDK is 1.6 or later, which locks the workflow's row before it records a step. A read-only
// server refuses that lock, so a failed step returns only after the outage.
func locksBeforeCheckpoint() bool {
	function := runtime.FuncForPC(reflect.ValueOf(dbos.NewContext).Pointer())
	source, _ := function.FileLine(function.Entry())
	return !strings.Contains(source, "@v1.4.") && !strings.Contains(source, "@v1.5.")
}

func TestPatience_AnAbortedRunRecordsNoOutcomeHoweverLongTheServerIsReadOnly(t *testing.T) {
	t.Parallel()
	b, pace := newBank(t, true), timing.Production().Scale(0.1)
	a := b.prepare(t, pace)
	order := func(ctx dbos.Context, id string) (string, error) {
		err := a.step(ctx, "debit", func(ctx context.Context) error {
			defer a.count("step ended")
			return inTurn(b.await("begin"), execute(addOrder, "debit"), b.await("end"))(ctx, a, id)
		})
		a.count("returned")
		return "", err
	}
	a.launch(t, order).start(t, order, "one")
	awaitRuns(t, "at begin", 1, a)
	setReadOnly := func(on string) {
		conn := b.d.Connect(t, b.d.AdminURL)
		for _, sql := range []string{`set default_transaction_read_only = off`, `alter system set default_transaction_read_only = ` + on, `select pg_reload_conf()`} {
			_, err := conn.Exec(t.Context(), sql)
			require.NoError(t, err)
		}
	}

	setReadOnly("on")
	require.NoError(t, b.server.Restart(t.Context()))
	close(b.gate("begin"))
	awaitRuns(t, "step ended", 1, a)
	if !locksBeforeCheckpoint() {
		awaitRuns(t, "returned", 1, a)
	}
	a.awaitLongOutage(t, pace)
	setReadOnly("off")
	awaitRuns(t, "returned", 1, a)

	o := harness.Watch(t, b.d)
	harness.Await(t, "the SDK has stopped trying to record the outcome", func() bool {
		return strings.Contains(a.log.text(), "outcome was not recorded") || o.Status(t, "one") == "ERROR"
	})
	close(b.gate("end"))
	require.Equal(t, "SUCCESS", endOf(t, o, "one"))
}

func TestPatience_AnOutcomeThatAnOutageHasDelayedCostsNoAttempt(t *testing.T) {
	t.Parallel()
	b, pace := newBank(t, true), timing.Production().Scale(0.1)
	a := b.prepare(t, pace)
	workflow.Register(a, "own", func(ctx workflow.Context, id string) (string, error) { return "done", b.await("end")(ctx, a, id) })
	require.NoError(t, dbos.Launch(a.sdk))
	b.submitOwn(t, "one")
	awaitRuns(t, "at end", 1, a)

	b.network.Cut()
	close(b.gate("end"))
	a.awaitLongOutage(t, pace) // the SDK's pause grows beyond the time after which a claim is a stray
	b.network.Heal()

	o := harness.Watch(t, b.d)
	o.AwaitStatus(t, "SUCCESS", "one")
	require.Equal(t, "1", o.Text(t, attemptsOf, "one"))
}

func TestPatience_AStepThatWaitsForItsLeaseToCallOutDoesNotFailForItsBudget(t *testing.T) {
	t.Parallel()
	b := newBank(t, true)
	a := b.prepare(t, patient())
	workflow.Register(a, "own", func(ctx workflow.Context, _ string) (string, error) {
		defer a.count("returned")
		return workflow.RunStep(ctx, "call", func(ctx context.Context) (string, error) {
			if a.count("call"); a.runs("call") == 1 {
				b.network.Cut()
			}
			return "", a.ConfirmLease(ctx)
		}, workflow.Budget(3*time.Second))
	})
	require.NoError(t, dbos.Launch(a.sdk))
	b.submitOwn(t, "one")

	harness.Await(t, "the budget is used up", func() bool { return a.log.count(event.Workflow, event.Infrastructure) > 0 })
	b.network.Heal()

	require.Equal(t, "SUCCESS", endOf(t, harness.Watch(t, b.d), "one"))
}

// sleepInTransaction registers a workflow whose only step is a long statement on the journal's pool.
func sleepInTransaction(a *plainApp, seconds int) {
	workflow.Register(a, "own", func(ctx workflow.Context, _ string) (string, error) {
		return workflow.RunTransaction(ctx, "query", func(ctx context.Context, tx pgx.Tx) (string, error) {
			_, err := tx.Exec(ctx, `select pg_sleep(`+strconv.Itoa(seconds)+`)`)
			return "", err
		})
	})
}

func TestPatience_ATransactionThatCrashesTheServerUsesUpItsAttempts(t *testing.T) {
	t.Parallel()
	b := newBank(t, true)
	a := b.prepare(t, patient())
	sleepInTransaction(a, 600)
	require.NoError(t, dbos.Launch(a.sdk))
	b.submitOwn(t, "one")
	const backend = `select coalesce(min(pid), 0) from pg_stat_activity where query = 'select pg_sleep(600)' and state = 'active'`
	for crash := 1; crash <= 2; crash++ {
		o := harness.Watch(t, b.d)
		o.Await(t, "true", `select (`+backend+`) > 0`)
		require.Equal(t, strconv.Itoa(crash), o.Text(t, attemptsOf, "one"))
		pid, err := strconv.Atoi(o.Text(t, backend))
		require.NoError(t, err)
		require.NoError(t, syscall.Kill(pid, syscall.SIGKILL))
		a.awaitCheck(t, crash)
	}
}

func TestPatience_TransactionsThatFillTheJournalsPoolDoNotEndTheProcess(t *testing.T) {
	t.Parallel()
	b := newBank(t, true)
	a := b.prepare(t, timing.Production().Scale(0.1), func(c *coordination.Config) { c.JournalConnections = 5 })
	sleepInTransaction(a, 8)
	require.NoError(t, dbos.Launch(a.sdk))
	ids := []string{"a", "b", "c", "d", "e", "f"}
	for _, id := range ids {
		b.submitOwn(t, id)
	}

	o := harness.Watch(t, b.d)
	harness.Await(t, "the work is done, or the process ends", func() bool {
		return a.exit.Load() != 0 || o.Text(t, `select count(*) from dbos.workflow_status where status = 'SUCCESS' and name = 'own'`) == strconv.Itoa(len(ids))
	})
	require.Zero(t, a.exit.Load())
}

func TestPatience_AWorkerThatFreezesInsideAClaimIsNotIdle(t *testing.T) { //nolint:paralleltest // it has an early pool
	b, pace := newBank(t, true), timing.Production().Scale(0.1)
	b.d.Exec(t, b.d.OwnerURL, `create function shop.pause() returns trigger language plpgsql as $$ begin perform pg_advisory_xact_lock_shared(55); return null; end $$;
		create trigger pause after update on dbos.workflow_status for each row when (new.workflow_uuid = 'one') execute function shop.pause()`)
	order := func(dbos.Context, string) (string, error) { return "done", nil }
	open := func(c dbos.Config) *plainApp {
		return openPlain(t, c, coordination.WithTiming(pace), coordination.WithQueues(coordination.Queue{Name: "transfers", Concurrency: 20})).launch(t, order)
	}
	sharing := sdkConfig(b.d)
	sharing.DatabaseURL, sharing.SystemDBPool = "", earlyPool(t, b.url)
	frozen := open(sharing)
	defer b.network.Heal()
	o, lock := harness.Watch(t, b.d), b.d.Connect(t, b.d.OwnerURL)
	_, err := lock.Exec(t.Context(), `select pg_advisory_lock(55)`)
	require.NoError(t, err)
	_, err = dbos.Enqueue[string](frozen.sdk, "transfers", "order", "", dbos.WithEnqueueWorkflowID("one"))
	require.NoError(t, err)
	o.Await(t, "1", `select count(*) from pg_locks where locktype = 'advisory' and objid = 55 and not granted`)

	b.network.Silence()
	require.NoError(t, lock.Close(t.Context()))
	open(sdkConfig(b.d))

	o.AwaitStatus(t, "SUCCESS", "one")
}
