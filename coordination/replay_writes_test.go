//go:build integration

package coordination_test

import (
	"context"
	"testing"
	"time"

	"github.com/dbos-inc/dbos-transact-golang/dbos"
	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
)

const onlyChecks = "only runs the replay check"

// checking returns a process that is starting up for the replay check.
func checking(t *testing.T) (*plainApp, *harness.Observer) {
	t.Helper()
	d := fixture.Copy(t)
	a := openPlain(t, sdkConfig(d), replaying(make(chan int, 1), &log{}, checks))
	t.Cleanup(func() { assert.ErrorIs(t, a.Launch(context.Background()), coordination.ErrReplaying) })
	return a, harness.Watch(t, d)
}

func TestReplayCheck_ASessionThatWasResetWritesNothing(t *testing.T) {
	t.Parallel()
	a, o := checking(t)
	conn, err := a.pool.Acquire(t.Context())
	require.NoError(t, err)
	defer conn.Release()
	for _, reset := range []string{`reset all`, `DISCARD ALL`, `reset default_transaction_read_only`} {
		_, err := conn.Exec(t.Context(), reset)
		require.NoError(t, err)
		batch := &pgx.Batch{}
		batch.Queue(insertOrder, reset)
		require.ErrorContains(t, conn.SendBatch(t.Context(), batch).Close(), onlyChecks, reset)
		_, err = conn.CopyFrom(t.Context(), pgx.Identifier{"shop", "orders"}, []string{"id"}, pgx.CopyFromRows([][]any{{"copied after " + reset}}))
		require.ErrorContains(t, err, onlyChecks, reset)
	}
	_, err = conn.Exec(t.Context(), `begin; reset all; commit; insert into shop.orders (id) values ('script')`)
	require.ErrorContains(t, err, onlyChecks)
	require.Equal(t, "0", o.Text(t, `select count(*) from shop.orders`))
}

func TestReplayCheck_AWriteThatComesWithASchemaChangeFails(t *testing.T) {
	t.Parallel()
	a, _ := checking(t)
	for _, script := range []string{
		`create table shop.archive as with moved as (delete from shop.orders returning *) select * from moved`,
		`CREATE UNLOGGED TABLE shop."batch 7" (id) AS VALUES ('a')`,
		`do $$ begin create table if not exists t (); update shop.orders set (id, amount) = ('a', 1); end $$`,
		`do $$ begin perform pg_advisory_xact_lock(1); create table if not exists t (); perform shop.seed(); end $$`,
	} {
		_, err := a.pool.Exec(t.Context(), script)
		require.ErrorContains(t, err, onlyChecks, script)
	}
	for _, script := range []string{
		`create table if not exists shop.archive as select * from shop.orders`,
		`create table shop.lines (n int, twice int generated always as (2 * n) stored)`,
		`create table shop.lines (n numeric(9, 2) generated always as (1) stored)`,
		`do $$ begin alter table t add foreign key (a) references u on update cascade, alter b set default 1; end $$`,
		`do $$ begin perform pg_advisory_xact_lock(hashtext('schema')); create table if not exists t (); end $$`,
		`DO $$ BEGIN PERFORM pg_catalog.pg_advisory_lock(1); CREATE TABLE t (); PERFORM pg_advisory_unlock(1); END $$`,
	} {
		_, err := a.pool.Exec(t.Context(), script)
		assert.NoError(t, err, script)
	}
}

func TestMove_AReplayOfKesitasAPIWritesNothing(t *testing.T) {
	t.Parallel()
	reports := func(a *plainApp, ctx dbos.Context) error {
		defer func() { _, _ = a.pool.Exec(context.Background(), insertOrder, "completed") }()
		return receiveGo(a, ctx)
	}
	step := managedStep("a", "")
	d, old := deploy(t, []change{{name: "own-reports", before: managedCalls[string](step, receiveGo), after: managedCalls[string](step, reports), input: "", steps: 1}})
	require.NoError(t, dbos.Shutdown(old.sdk, time.Minute))
	d.launch(t, "v-2", after, coordination.WithMoveWorkflows())
	d.o.Await(t, "v-2", versionOf, "own-reports")
	require.Equal(t, "0", d.o.Text(t, `select count(*) from shop.orders`))
}

func TestMove_AReadThatCallsAFunctionIsNoMisfit(t *testing.T) {
	t.Parallel()
	reads := calls(func(a *plainApp, _ dbos.Context) error {
		return a.pool.QueryRow(context.Background(), `select md5('a setting')`).Scan(new(string))
	}, named("a"), recvGo)
	d, old := deploy(t, []change{{name: "one", before: reads, after: reads, steps: 2}})
	require.Equal(t, "fits", d.replay(t, "v-2", after, checks).word("one"))
	require.NoError(t, dbos.Shutdown(old.sdk, time.Minute))
	next := d.launch(t, "v-2", after, coordination.WithMoveWorkflows())
	harness.Await(t, "it is judged", func() bool {
		return next.log.count(event.Recovery, event.WorkflowNotMoved)+next.log.count(event.Recovery, event.WorkflowMoved) > 0
	})
	require.Equal(t, "v-2", d.o.Text(t, versionOf, "one"))
}

func TestMove_TheErrorPathOfAReplayCallsNoFunction(t *testing.T) {
	t.Parallel()
	reports := func(wait call) call {
		return func(a *plainApp, ctx dbos.Context) error {
			defer func() {
				if _, err := a.pool.Exec(context.Background(), `select set_config('shop.completed', 'yes', true)`); err != nil {
					a.count("refused")
				}
			}()
			return wait(a, ctx)
		}
	}
	step := managedStep("a", "")
	d, old := deploy(t, []change{
		{name: "one", before: calls(recvGo), after: calls(reports(recvGo)), steps: 1},
		{name: "own-one", before: managedCalls[string](step, receiveGo), after: managedCalls[string](step, reports(receiveGo)), input: "", steps: 1},
	})
	require.NoError(t, dbos.Shutdown(old.sdk, time.Minute))
	next := d.launch(t, "v-2", after, coordination.WithMoveWorkflows())
	harness.Await(t, "both have moved", func() bool { return next.log.count(event.Recovery, event.WorkflowMoved) == 2 })
	require.Equal(t, 2, next.runs("refused"))
}
