package roundtrip_test

import (
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/cmd/provider/server"
	"github.com/kesita/platform/coordination/workflow"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/worker/corpus"
	"github.com/kesita/platform/worker/corpus/corpustest"
	"github.com/kesita/platform/worker/corpus/index"
	"github.com/kesita/platform/worker/product"
	"github.com/kesita/platform/worker/product/producttest"
	"github.com/kesita/platform/worker/product/task"
)

// startProvider serves the sample provider, and returns its URL.
func startProvider(t *testing.T) string {
	t.Helper()
	provider, err := server.New(server.Config{Limits: server.Limits{BodyBytes: 1 << 20, Concurrent: 1, Receipts: 10, RetryAfter: time.Second}})
	require.NoError(t, err)
	listening := httptest.NewServer(provider)
	t.Cleanup(listening.Close)
	return listening.URL
}

func TestProduct_PublishesTheSummaryOfASubmittedText(t *testing.T) {
	t.Parallel()
	s := producttest.Deploy(t)
	w, _ := startWorker(t, product.Application, s.WorkerURL, "PROVIDER_URL="+startProvider(t))
	user := s.User(t, "harbour", "ada")

	submitted := s.Submit(t, user, producttest.Text)
	harness.Await(t, "the task has finished", func() bool { return s.Status(t, submitted.Input).State.Finished() })

	status, err := user.Status(t.Context(), s.API, submitted.TaskID)
	require.NoError(t, err)
	require.Equal(t, task.Done, status.State, "%+v", status)
	require.Equal(t, "The harbour closes when the wind is above nine.", status.Summary)
	document, err := user.Document(t.Context(), s.API, submitted.DocumentID, 0)
	require.NoError(t, err)
	require.Equal(t, 2, document.Revision)
	require.Equal(t, status.Summary, document.Body)
	w.MustStopCleanly(t)
}

func TestCorpus_MakesASubmittedFolderSearchable(t *testing.T) {
	t.Parallel()
	s, folder := corpustest.Deploy(t), t.TempDir()
	for name, text := range map[string]string{
		"lichen.md": "# Lichen\n\nA marriage of alga and fungus.",
		"moss.html": "<title>Moss</title><p>It drinks through its leaves.",
	} {
		require.NoError(t, os.WriteFile(filepath.Join(folder, name), []byte(text), 0o600))
	}
	w, _ := startWorker(t, corpus.Application, s.WorkerURL, "BLOB_URL="+folder)
	client, err := workflow.OpenClient(t.Context(), s.APIURL, corpus.Application, corpus.Version)
	require.NoError(t, err)

	submitted, err := corpus.Submit(t.Context(), s, client, corpus.Request{Source: folder})
	require.NoError(t, err)
	harness.Await(t, "the job has finished", func() bool { return s.Job(t, submitted.JobID).Finished() })

	job := s.Job(t, submitted.JobID)
	require.Equal(t, index.Done, job.State, "%+v", job)
	require.Equal(t, 2, job.Indexed, "%+v", job)
	hits, err := index.Search(t.Context(), s, "drinking", 10)
	require.NoError(t, err)
	require.Len(t, hits, 1)
	require.Equal(t, "Moss", hits[0].Title)
	require.Contains(t, hits[0].Snippet, "«drinks» through its leaves")
	w.MustStopCleanly(t)
}
