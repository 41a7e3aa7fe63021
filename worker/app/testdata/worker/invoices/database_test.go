package invoices_test

import (
	"net/http"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination/workflow"
	"github.com/kesita/platform/coordination/workflow/workflowtest"
	"github.com/kesita/platform/test/harness"
	"github.com/kesita/platform/test/harness/fixture"
	"github.com/kesita/platform/worker/app/testdata/worker/invoices"
)

func TestMain(m *testing.M) { os.Exit(harness.Main(m)) }

// Nothing is scripted: the SQL runs, and so does the call. If no PostgreSQL 15 or newer is installed, the test downloads one.
func TestAReminderIsNotedOnceAndMailed(t *testing.T) {
	t.Parallel()
	kit := workflowtest.New(t, workflowtest.OnDatabase(fixture.Deploy(t, invoices.Service()).OwnerURL))
	var keys []string
	api := func(w http.ResponseWriter, r *http.Request) {
		if keys = append(keys, r.Header.Get("Idempotency-Key")); len(keys) <= 2 {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	}
	require.NoError(t, invoices.Register(kit, workflowtest.HTTP(api)))
	kit.CrashIn("note")
	kit.Submit(workflow.Request{Queue: invoices.Queue, Workflow: "invoices.chase", ID: "chase/1", Input: "1"})
	kit.Advance(15 * 24 * time.Hour)
	require.NoError(t, kit.Result("chase/1", nil))
	require.Equal(t, []string{"chase/1", "chase/1", "chase/1"}, keys)
	require.NoError(t, kit.Result("invoices.summary@2030-01-22T01:00:00Z", nil))
}

// Real processes: a worker is killed in the middle of its step, and its peer brings the work to its end.
func TestAPeerFinishesWhatAKilledWorkerBegan(t *testing.T) {
	t.Parallel()
	d := fixture.Deploy(t, invoices.Service())
	workers := map[string]*harness.Worker{}
	for range 2 {
		w := harness.StartProgram(t, "../../cmd/invoices", harness.Environment(d, "TIMING=0.5", "EARLY_TAKEOVER=true"))
		workers[w.AwaitReady(t)] = w
	}

	look := harness.Watch(t, d)
	look.Exec(t, `begin; lock table invoices.reminder in share mode`) // the step waits at its insert
	client, err := workflow.OpenClient(t.Context(), d.APIURL, invoices.Application, invoices.Version)
	require.NoError(t, err)
	request := workflow.Request{Queue: invoices.Queue, Workflow: "invoices.remind", ID: "remind/2026-0001", Input: "2026-0001"}
	require.NoError(t, client.Submit(t.Context(), d.Connect(t, d.APIURL), request))
	look.AwaitStatus(t, "PENDING", "remind/2026-0001")
	killed := look.Holder(t, "remind/2026-0001")
	workers[killed].Kill(t)
	look.Exec(t, `commit`)

	look.AwaitStatus(t, "SUCCESS", "remind/2026-0001")
	require.NotEqual(t, killed, look.Holder(t, "remind/2026-0001"))
	require.Equal(t, "1", look.Text(t, `select count(*) from invoices.reminder`))
}
