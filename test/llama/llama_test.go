//go:build nightly

package llama_test

import (
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/deployment/kubernetes/tools"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/child"
	"github.com/kesita/platform/worker/product/client"
	"github.com/kesita/platform/worker/product/producttest"
	"github.com/kesita/platform/worker/product/store"
	"github.com/kesita/platform/worker/product/summarise"
	"github.com/kesita/platform/worker/product/task"
)

func TestMain(m *testing.M) { os.Exit(harness.Main(m)) }

const (
	sentence = "The pilot boards every tanker beside the outer buoy."
	summary  = "Pilots board."
)

// longDocument has about 7,000 tokens.
func longDocument() string { return strings.Repeat(strings.Repeat(sentence+" ", 8)+"\n\n", 96) }

func summariser() model {
	return model{answer: []string{space + "Pilots", space + "board.", endOfTurn}}
}

// serve starts llama-server with a context of 4096 tokens and otherwise its defaults. It returns its URL and the path of its log.
func serve(t *testing.T, m model) (url, logPath string) {
	t.Helper()
	program, err := tools.Find("llama-server")
	require.NoError(t, err, "make llama installs it")
	free, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	host, port, err := net.SplitHostPort(free.Addr().String())
	require.NoError(t, err)
	require.NoError(t, free.Close())
	log, err := os.Create(filepath.Join(t.TempDir(), "server.log"))
	require.NoError(t, err)

	server := exec.Command(program, "--model", m.write(t), "--host", host, "--port", port, "--ctx-size", "4096", "--threads", "1", "--offline")
	server.Env, server.Stdout, server.Stderr = []string{"HOME=" + t.TempDir()}, log, log
	process := child.Start(t, server)
	t.Cleanup(func() {
		process.Kill()
		require.NoError(t, log.Close())
		if t.Failed() {
			t.Logf("llama-server said:\n%s", contents(t, log.Name()))
		}
	})
	url = "http://" + free.Addr().String()
	harness.Await(t, "llama-server has loaded the model", func() bool {
		response, err := http.Get(url + "/health")
		return err == nil && response.Body.Close() == nil && response.StatusCode == http.StatusOK
	})
	return url, log.Name()
}

func contents(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	require.NoError(t, err)
	return string(text)
}

// summarised submits the documents, then starts a worker with the default settings and these, and returns how the tasks ended.
func summarised(t *testing.T, url string, settings []string, documents ...string) []store.Status {
	t.Helper()
	s := producttest.Deploy(t)
	user := s.User(t, "harbour", "ada")
	var tasks []client.Submitted
	for _, document := range documents {
		tasks = append(tasks, s.Submit(t, user, document))
	}
	harness.StartProgram(t, "github.com/kesita/platform/cmd/product", append([]string{
		"DATABASE_URL=" + s.WorkerURL, "HTTP_ADDRESS=127.0.0.1:0", "PROVIDER_API=openai", "PROVIDER_MODEL=tiny", "PROVIDER_URL=" + url + "/v1",
	}, settings...))
	statuses := make([]store.Status, len(tasks))
	for i, made := range tasks {
		harness.Await(t, "the task has ended", func() bool { return s.Status(t, made.Input).State.Finished() })
		status, err := user.Status(t.Context(), s.API, made.TaskID)
		require.NoError(t, err)
		statuses[i] = status
	}
	return statuses
}

func requireSummaries(t *testing.T, statuses []store.Status) {
	t.Helper()
	for _, status := range statuses {
		require.Equal(t, task.Done, status.State, "%s: %s", status.Failure, status.Reason)
		require.Equal(t, summary, status.Summary)
	}
}

func TestDocumentsThatTogetherFillTheServersContextAreAllSummarised(t *testing.T) {
	t.Parallel()
	url, log := serve(t, summariser())
	long := longDocument()
	requireSummaries(t, summarised(t, url, nil, "A: "+long, "B: "+long, "C: "+long, "D: "+long, sentence))
	require.Contains(t, contents(t, log), "Context size has been exceeded", "the requests have met in the server")
}

func TestAContextThatIsSmallerThanTheSettingSaysIsFoundOut(t *testing.T) {
	t.Parallel()
	url, log := serve(t, summariser())
	requireSummaries(t, summarised(t, url, []string{"PROVIDER_CONTEXT_TOKENS=128000"}, longDocument()))
	require.Contains(t, contents(t, log), "exceeds the available context size")
}

func TestReasoningThatTheChatTemplateOpensIsNotPublished(t *testing.T) {
	t.Parallel()
	url, _ := serve(t, model{opening: "<think>\n", answer: append([]string{space + "Briefly", space + "then", "</think>"}, summariser().answer...)})
	requireSummaries(t, summarised(t, url, nil, sentence))
}

func TestAnAnswerThatNeverEndsIsStoppedAtItsLimitAndNotPublished(t *testing.T) {
	t.Parallel()
	url, log := serve(t, model{answer: []string{space + "again", space + "and", space + "again"}})
	status := summarised(t, url, []string{"PROVIDER_CONTEXT_TOKENS=1024"}, sentence)[0]
	require.Equal(t, task.ProviderNonsense, status.Failure)
	require.Equal(t, string(summarise.Truncated), status.Reason)
	require.Regexp(t, `\| +eval time = +\S+ ms / +\d{3} tokens|\n +eval time = +\S+ ms / +\d{3} tokens`, contents(t, log), "far fewer than the server's context")
}
