package corpus_test

import (
	"io"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination/workflow"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/worker/corpus"
	"github.com/kesita/platform/worker/corpus/corpustest"
	"github.com/kesita/platform/worker/corpus/index"
)

func TestTheEndOfAJob(t *testing.T) {
	t.Parallel()
	s := corpustest.Deploy(t)
	api, err := pgxpool.New(t.Context(), s.APIURL)
	require.NoError(t, err)
	t.Cleanup(api.Close)
	client, err := workflow.OpenClient(t.Context(), s.APIURL, corpus.Application, corpus.Version)
	require.NoError(t, err)
	asked, free := make(chan struct{}, 8), make(chan struct{})
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/slow" {
			asked <- struct{}{}
			select {
			case <-free:
			case <-r.Context().Done():
			}
		}
		_, _ = io.WriteString(w, r.URL.Path)
	}))
	t.Cleanup(server.Close)
	startWorker(t, s, calm, "WEB_HOSTS=127.0.0.1", "QUEUE_CONCURRENCY=1", "RETENTION=24h")

	t.Run("ACancelledWorkflowEndsItsJobAsCancelledAndALateStepPublishesNothing", func(t *testing.T) {
		running := submitted(t, s, corpus.Request{Source: server.URL + "/slow"})
		harness.Await(t, "the page is asked for", func() bool { return len(asked) > 0 })
		queued := submitted(t, s, corpus.Request{Source: server.URL + "/queued"})
		require.NoError(t, client.Cancel(t.Context(), api, queued.WorkflowID))
		// As the SDK does it, for its own client or for a deadline.
		_, err := s.Exec(t.Context(), `update dbos.workflow_status set status = 'CANCELLED' where workflow_uuid = $1`, running.WorkflowID)
		require.NoError(t, err)
		require.Equal(t, index.Cancelled, ended(t, s, queued.JobID).State)
		require.Equal(t, index.Cancelled, ended(t, s, running.JobID).State)
		overdue := submitted(t, s, corpus.Request{Source: server.URL + "/queued", Deadline: time.Now()})
		require.Equal(t, index.Cancelled, ended(t, s, overdue.JobID).State)
		close(free)
		finished(t, s, server.URL+"/next") // it gets the one place when the late step has returned
		require.Equal(t, []string{"/next"}, titles(t, s, "slow or queued or next"))
		require.Equal(t, index.Cancelled, s.Job(t, running.JobID).State)
	})

	t.Run("AnApplicationSubmitsAndCancelsInItsOwnTransaction", func(t *testing.T) {
		tx, err := api.Begin(t.Context())
		require.NoError(t, err)
		defer func() { _ = tx.Rollback(t.Context()) }()
		made, err := corpus.Submit(t.Context(), tx, client, corpus.Request{Source: "docs"})
		require.NoError(t, err)
		require.NoError(t, index.Cancel(t.Context(), tx, made.JobID))
		job, err := index.Status(t.Context(), tx, made.JobID)
		require.NoError(t, err)
		require.Equal(t, index.Cancelled, job.State)
		require.NoError(t, tx.Rollback(t.Context()))
		_, err = index.Status(t.Context(), api, made.JobID)
		require.ErrorIs(t, err, index.ErrJobUnknown)
	})

	t.Run("AJobIsDeletedAfterItsRetentionAndItsWorkflowButItsDocumentsStay", func(t *testing.T) {
		old, young, known := finished(t, s, server.URL+"/old").ID, finished(t, s, server.URL+"/young").ID, finished(t, s, server.URL+"/known").ID
		_, err := s.Exec(t.Context(), `with gone as (delete from dbos.workflow_status where workflow_uuid in ('corpus/' || $1, 'corpus/' || $2))
			update corpus.job set finished_at = now() - interval '25 hours' where job_id in ($1, $3)`, old, young, known)
		require.NoError(t, err)
		require.NoError(t, pgx.BeginFunc(t.Context(), api, func(tx pgx.Tx) error {
			return client.Submit(t.Context(), tx, workflow.Request{Queue: corpus.Queue, Workflow: corpus.RetentionWorkflow, ID: "tonight", Input: time.Now()})
		}))
		require.NoError(t, client.Result(t.Context(), api, "tonight", &struct{}{}))
		for id, want := range map[string]int{old: 0, young: 1, known: 1} {
			require.Equal(t, want, count(t, s, `select count(*) from corpus.job where job_id = $1`, id))
		}
		require.Equal(t, []string{"/old"}, titles(t, s, "old"))
	})
}
