//go:build integration

package newcomer_test

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/terminal"
)

// develop starts the development command and returns when it has said what to try.
func develop(t *testing.T, dir, line string, environ ...string) *terminal.Terminal {
	t.Helper()
	t.Cleanup(func() {
		if elsewhere, err := os.Readlink(filepath.Join(dir, ".kesita/invoices/postgres")); err == nil { // root's data
			require.NoError(t, os.RemoveAll(elsewhere))
		}
	})
	first := terminal.Start(t, shell(dir, "exec "+line, environ...))
	first.Await(t, "Ctrl-C stops everything")
	return first
}

func TestReadme_RunsAFirstWorkflowAfterFourCommandsAndOneFile(t *testing.T) {
	t.Parallel()
	lines, dir := commands(t, readme, "first"), t.TempDir()
	require.Len(t, lines, 4)
	write(t, filepath.Join(dir, "main.go"), linked(t, readme, "first/main.go"))

	fromGit(t).get(t, dir, lines[:2]...)
	buildWithCheckout(t, dir)
	first := develop(t, dir, lines[2])
	second := terminal.Start(t, shell(dir, "exec "+lines[3]))

	second.Await(t, "sent: Please pay invoice 2026-0001")
	require.Zero(t, second.Wait(t))
	require.Contains(t, first.Text(), lines[3], "the README's command is the one that dev suggests")
}

func TestExample_SurvivesAKilledWorkerOutsideTheCheckout(t *testing.T) {
	t.Parallel()
	dir := copyOfExample(t)
	fromZip(t).get(t, dir, commands(t, guide, "copy")...)
	var requests atomic.Int32
	mail := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if requests.Add(1) == 1 {
			<-r.Context().Done() // its worker is killed
		}
	}))
	t.Cleanup(mail.Close)
	first := develop(t, dir, "go run . dev", "MAIL_URL="+mail.URL, "HTTP_TIMEOUT=20m")

	pasted := first.Await(t, `  (cd .*)\n  (.* workflows submit .*)\n`)
	second := terminal.Start(t, shell("/", pasted[1]+"; exec "+pasted[2]))
	harness.Await(t, "a worker calls the mail API", func() bool { return requests.Load() == 1 })
	kills := first.Await(t, `  (kill -9 \d+)\n  (kill -9 \d+)\n`)
	run(t, "/", kills[holder(t, dir)])

	second.Await(t, "reminder 1 mailed")
	require.Zero(t, second.Wait(t))
	require.EqualValues(t, 2, requests.Load(), "the step that was cut off ran again")
	first.Await(t, `peer_(vanished|expired)`)
	require.JSONEq(t, `{"reminders": 1}`, reminders(t, first, "2026-0001"), "the transaction did not")
	first.Interrupt()
	first.Await(t, "stopped; the data stays")
}

// holder returns the number of the worker that runs the workflow remind.
func holder(t *testing.T, dir string) int {
	t.Helper()
	url := run(t, dir, `eval "$(go run . dev env)"; printf %s "$INVOICES_OPERATOR_DATABASE_URL"`)
	conn, err := pgx.Connect(t.Context(), url)
	require.NoError(t, err)
	defer func() { _ = conn.Close(t.Context()) }()
	var executor string
	require.NoError(t, conn.QueryRow(t.Context(), `select executor_id from dbos.workflow_status where name = 'remind'`).Scan(&executor))
	if strings.Contains(read(t, filepath.Join(dir, ".kesita/invoices/worker-1.log")), executor) {
		return 1
	}
	return 2
}

// reminders asks the example's own route, at whichever worker answers.
func reminders(t *testing.T, first *terminal.Terminal, invoice string) (answer string) {
	t.Helper()
	workers := first.Await(t, `worker-1 +(http\S+)\n +worker-2 +(http\S+)`)[1:]
	harness.Await(t, "a worker answers", func() bool {
		for _, worker := range workers {
			if response, err := http.Get(worker + "/reminders/" + invoice); err == nil {
				body, err := io.ReadAll(response.Body)
				_ = response.Body.Close()
				if answer = string(body); err == nil && response.StatusCode == http.StatusOK {
					return true
				}
			}
		}
		return false
	})
	return answer
}

func TestGuide_CommandsWork(t *testing.T) {
	t.Parallel()
	dir := copyOfExample(t)
	buildWithCheckout(t, dir)
	var mended atomic.Bool
	mail := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasSuffix(r.URL.Path, "2026-0004") && !mended.Load() {
			w.WriteHeader(http.StatusBadRequest)
		}
	}))
	t.Cleanup(mail.Close)
	develop(t, dir, "go run . dev", "MAIL_URL="+mail.URL)
	follow := func(label string) string { return run(t, dir, strings.Join(commands(t, guide, label), "\n")) }

	require.Regexp(t, `(?s)reminder 1 mailed.*"paid"`, follow("try"))
	require.Contains(t, follow("api"), `"paid"`)

	failure, err := shell(dir, commands(t, guide, "fail")[0]).CombinedOutput()
	require.Error(t, err, "%s", failure)
	require.Contains(t, string(failure), "400 Bad Request")
	mended.Store(true)
	require.Regexp(t, `(?s)400 Bad Request.*reminder 2 mailed`, follow("repair"))
}
