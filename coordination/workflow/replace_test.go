package workflow_test

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination/workflow"
)

func (s *site) replace(t *testing.T, db workflow.DB, key string, r workflow.Request) workflow.Submission {
	t.Helper()
	done, err := s.client.SubmitOrReplace(t.Context(), db, key, r)
	require.NoError(t, err)
	return done
}

func echoInput(_ workflow.Context, input string) (string, error) { return input, nil }

func TestSubmitOrReplace_ReplacesOnlyAWorkflowThatHasNotBegun(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	delayed := job("first")
	delayed.Delay = time.Hour
	require.Equal(t, workflow.Submission{ID: "first", Outcome: workflow.Added}, s.replace(t, s.api, "k", delayed))
	require.Equal(t, workflow.Submission{ID: "first", Outcome: workflow.Replaced}, s.replace(t, s.api, "k", job("second")))
	require.Equal(t, "ENQUEUED", s.Status(t, "first"))
	require.Equal(t, workflow.Submission{ID: "first", Outcome: workflow.Replaced}, s.replace(t, s.api, "k", job("third")))
	require.Equal(t, workflow.Added, s.replace(t, s.api, "other key", job("other")).Outcome)

	s.work(t, func(ctx workflow.Context, input string) (string, error) {
		_, err := receive(ctx, "")
		return input, err
	})
	s.await(t, "DELAYED", "first")
	require.Equal(t, workflow.Submission{ID: "first", Outcome: workflow.Duplicate}, s.replace(t, s.api, "k", job("first")))
	require.Equal(t, workflow.Submission{ID: "fourth", Outcome: workflow.Added}, s.replace(t, s.api, "k", job("fourth")))
	s.send(t, "first", "")
	require.Equal(t, "third", s.result(t, "first"))
}

func TestSubmitOrReplace_InAnOpenTransactionBlocksNothingAndLosesNothing(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.replace(t, s.api, "k", job("first"))
	undone, late := s.begin(t, pgx.ReadCommitted), s.begin(t, pgx.ReadCommitted)
	require.Equal(t, workflow.Replaced, s.replace(t, undone, "k", job("undone")).Outcome)
	require.Equal(t, workflow.Replaced, s.replace(t, late, "k", job("late")).Outcome)
	require.NoError(t, undone.Rollback(t.Context()))

	s.work(t, echoInput)
	require.Equal(t, "first", s.result(t, "first"))
	requireRepeatable(t, late.Commit(t.Context()))
}

func TestSubmitOrReplace_AddsAWorkflowAfterItsTransactionHasCancelledTheWaitingOne(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.replace(t, s.api, "k", job("first"))
	tx := s.begin(t, pgx.ReadCommitted)
	require.NoError(t, s.client.Cancel(t.Context(), tx, "first"))
	require.Equal(t, workflow.Duplicate, s.replace(t, tx, "k", job("first")).Outcome)
	done := s.replace(t, tx, "k", job("second"))
	require.NoError(t, tx.Commit(t.Context()))
	require.Equal(t, workflow.Submission{ID: "second", Outcome: workflow.Added}, done)
	require.Equal(t, "CANCELLED", s.Status(t, "first"))
	require.Equal(t, workflow.Submission{ID: "second", Outcome: workflow.Replaced}, s.replace(t, s.api, "k", job("third")))
}

func TestSubmitOrReplace_RunsTheLastInputOfEachWorkflowWhileSubmittersRace(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.work(t, echoInput)
	var submitters sync.WaitGroup
	var mu sync.Mutex
	added, last := 0, map[string][]string{}
	for submitter := range 4 {
		conn := s.d.Connect(t, s.d.APIURL)
		submitters.Go(func() {
			own := map[string]string{}
			for i := range 40 {
				input := fmt.Sprint(submitter, "-", i)
				done, err := s.client.SubmitOrReplace(t.Context(), conn, "k", workflow.Request{Queue: queue, Workflow: "shop.order", Input: input})
				if err != nil {
					t.Error(err)
					return
				}
				own[done.ID] = input
				mu.Lock()
				if done.Outcome == workflow.Added {
					added++
				}
				mu.Unlock()
			}
			mu.Lock()
			defer mu.Unlock()
			for id, input := range own {
				last[id] = append(last[id], input)
			}
		})
	}
	submitters.Wait()
	require.Len(t, last, added)
	for id, inputs := range last {
		require.Contains(t, inputs, s.result(t, id))
	}
}

func TestSubmitOrReplace_RefusesBadInputAndLeavesTheTransactionUsable(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.submit(t, "taken")
	tx, otherName := s.begin(t, pgx.ReadCommitted), job("taken")
	otherName.Workflow = "shop.refund"
	for key, r := range map[string]workflow.Request{"": job("a"), strings.Repeat("k", 501): job("a"), "k": otherName, "l": job("-a")} {
		_, err := s.client.SubmitOrReplace(t.Context(), tx, key, r)
		require.ErrorIs(t, err, workflow.ErrRequest)
	}
	stranger, err := workflow.OpenClient(t.Context(), s.d.APIURL, "another-application", workflow.CurrentVersion)
	require.NoError(t, err)
	_, err = stranger.SubmitOrReplace(t.Context(), tx, "k", job("a"))
	require.ErrorIs(t, err, workflow.ErrRequest)
	require.NoError(t, tx.Commit(t.Context()))
}
