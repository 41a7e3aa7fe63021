package workflow_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination/workflow"
)

func TestAwaitAll_ReplaysTheParentOnceAndARetryAsksTheChildrenAgain(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	var runs atomic.Int64
	var repaired atomic.Bool
	s.work(t, func(ctx workflow.Context, id string) (_ string, err error) {
		if id != "parent" {
			return workflow.RunStep(ctx, "work", func(context.Context) (string, error) {
				if id == "7" && !repaired.Load() {
					return "", errors.New("broken")
				}
				return strings.Repeat(id, map[string]int{"3": 300_000}[id]+1), nil // one result has several parts
			})
		}
		runs.Add(1)
		children := make([]workflow.Child[string], 30)
		for i := range children {
			if children[i], err = workflow.Start[string](ctx, job(fmt.Sprint(i))); err != nil {
				return "", err
			}
		}
		results, err := workflow.AwaitAll(ctx, children)
		if err != nil {
			return "", err
		}
		return fmt.Sprint(len(results[3].Value), " ", results[29].Value), results[7].Err
	})
	s.submit(t, "parent")
	s.await(t, "ERROR", "parent")
	require.EqualError(t, s.client.Result(t.Context(), s.api, "parent", nil), "await all children: broken")
	require.EqualValues(t, 2, runs.Load())
	require.Equal(t, "31", s.Steps(t, "parent"))

	repaired.Store(true)
	s.Exec(t, `select workflow_coordination.operator_retry_failed('{7,parent}')`)
	require.Equal(t, "300001 29", s.result(t, "parent"))
}

// children adds n children of the workflow a, which is claimed and then waits for them.
func (h byHand) children(t *testing.T, n int, all bool) {
	t.Helper()
	h.submit(t, "a")
	h.Exec(t, fmt.Sprintf(`insert into dbos.workflow_status (workflow_uuid, status, class_name, parent_workflow_id)
		select n, 'PENDING', 'Definition', 'a' from generate_series(1, %d) n`, n))
	h.do(t, claimA+fmt.Sprintf(`select workflow_coordination.await_children(%s, 'a', 0, 'await', array(select generate_series(1, %d)::text), %t);`, self, n, all)+attendAll)
	require.Equal(t, "DELAYED", h.Status(t, "a"))
}

func end(child string) string {
	return `update dbos.workflow_status set status = 'SUCCESS' where workflow_uuid = ` + child + `;`
}

func TestAwaitAll_NoWakeUpIsLostWhenTheLastChildrenDoNotSeeEachOther(t *testing.T) {
	t.Parallel()
	h := newByHand(t)
	peer := byHand{h.site, h.executor, h.d.As(t, h.executor)}
	h.children(t, 2, true)
	h.do(t, `begin;`+end(`(select all_of[1] from workflow_coordination.wait)`)+lookNow)
	peer.do(t, end(`(select all_of[2] from workflow_coordination.wait)`)+attendAll)
	h.do(t, `commit`)
	require.Equal(t, "DELAYED", h.Status(t, "a"))
	h.do(t, attendAll)
	require.Equal(t, "ENQUEUED", h.Status(t, "a"))
}

func TestAwaitFirst_AnyChildWakesTheParentButOnlyByEnding(t *testing.T) {
	t.Parallel()
	h := newByHand(t)
	h.children(t, 100, false)
	h.do(t, `select workflow_coordination.send_message('57', 'go', '1');`+attendAll)
	require.Equal(t, "DELAYED", h.Status(t, "a"))
	h.do(t, end(`'57'`))
	require.Equal(t, "ENQUEUED", h.Status(t, "a"))
}

// The children end one at a time, and each looks for its parent before the next ends.
func TestAwaitAll_CostGrowsLinearlyFromAThousandToTenThousandChildren(t *testing.T) {
	t.Parallel()
	cost := func(n int) (lookups, moves int) {
		h := newByHand(t)
		h.children(t, n, true)
		owner := h.d.Connect(t, h.d.OwnerURL)
		tx, err := owner.Begin(t.Context())
		require.NoError(t, err)
		_, err = tx.Exec(t.Context(), lookNow)
		require.NoError(t, err)
		for from := 1; from <= n; from += 500 {
			_, err = tx.Exec(t.Context(), fmt.Sprintf(`do $$ begin for n in %d .. %d loop %s end loop; end $$`, from, from+499, end(`n::text`)))
			require.NoError(t, err)
		}
		require.NoError(t, tx.QueryRow(t.Context(), `select sum(pg_stat_get_xact_numscans(oid) + pg_stat_get_xact_tuples_returned(oid))::bigint,
			pg_stat_get_xact_tuples_updated('workflow_coordination.wait'::regclass) from pg_class
			where relnamespace in ('dbos'::regnamespace, 'workflow_coordination'::regnamespace)`).Scan(&lookups, &moves))
		require.NoError(t, tx.Commit(t.Context()))
		require.Equal(t, "ENQUEUED", h.Status(t, "a"))
		t.Logf("%d children: %d scans and rows, %d moves of the wait", n, lookups, moves)
		return lookups, moves
	}
	few, _ := cost(1000)
	many, moves := cost(10_000)
	require.InEpsilon(t, 10*few, many, 0.1)
	require.Less(t, moves, 30, "each move rewrites the list of children")
}
