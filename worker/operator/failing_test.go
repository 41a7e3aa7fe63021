package operator_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/coordination/inspect"
	"github.com/kesita/platform/coordination/journal"
	"github.com/kesita/platform/coordination/workflow"
	"github.com/kesita/platform/worker/app"
)

const bankError = "503 Service Unavailable: <b>the bank is closed</b>"

// withBank gives the shop the workflow order, whose bank is down. An order whose ID begins with "once" has a single try.
func withBank(t *testing.T) func(*shop) {
	t.Helper()
	bank := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Retry-After", "600")
		w.WriteHeader(http.StatusServiceUnavailable)
	}))
	t.Cleanup(bank.Close)
	register := func(_ context.Context, w *app.Worker) error {
		workflow.Register(w, "order", func(ctx workflow.Context, _ any) (bool, error) {
			var options []workflow.StepOption
			if strings.HasPrefix(workflow.ID(ctx), "once") {
				options = append(options, workflow.Tries(1))
			}
			return workflow.RunStep(ctx, "charge", func(ctx context.Context) (bool, error) {
				if workflow.ID(ctx) == "binary" {
					return false, workflow.Transient(errors.New("a\x00b\xffc"))
				}
				request, _ := http.NewRequestWithContext(ctx, http.MethodPost, bank.URL, nil)
				response, err := w.HTTP.Do(request)
				if err != nil {
					return false, err
				}
				return false, errors.Join(errors.New(bankError), response.Body.Close())
			}, options...)
		})
		return nil
	}
	return func(s *shop) { s.service.Register = register }
}

// submitMany submits workflows with the IDs prefix-0 and so on, and waits until they have a status.
func (s *shop) submitMany(t *testing.T, name, prefix string, count int, status string) {
	t.Helper()
	client, err := workflow.OpenClient(t.Context(), s.APIURL, s.service.Application, s.service.Version)
	require.NoError(t, err)
	api := s.Connect(t, s.APIURL)
	for i := range count {
		require.NoError(t, pgx.BeginFunc(t.Context(), api, func(tx pgx.Tx) error {
			return client.Submit(t.Context(), tx, workflow.Request{Queue: "orders", Workflow: name, ID: fmt.Sprint(prefix, "-", i), Input: 0})
		}))
	}
	s.o.Await(t, fmt.Sprint(count), `select count(*) from dbos.workflow_status where starts_with(workflow_uuid, $1) and status = $2`, prefix, status)
}

func TestRetrying_IsShownWithItsStepAndOnlyTheOwnerReadsItsError(t *testing.T) {
	t.Parallel()
	s := newShop(t, withBank(t))
	s.work(t)
	s.submitMany(t, "order", "pay", 2, "DELAYED")
	s.submitMany(t, "order", "once", 1, "ERROR")

	explained := s.do(t, "explain pay-0").ok(t)
	require.Regexp(t, `(?s)state +retrying.*step charge, try 1 failed, next try due in .*cause +retrying`, explained)
	require.Contains(t, explained, bankError)
	require.Regexp(t, `retrying +orders +order +pay-0 +step charge, try 1 failed, next try due at 2`, s.do(t, "workflows").ok(t))
	for filter, want := range map[string]string{
		"retrying": "pay-1\npay-0\n", "waiting": "pay-1\npay-0\n", "retrying --id pay-0": "pay-0\n", "retrying --id pay": "", "retrying --name other": "",
	} {
		require.Equal(t, want, s.do(t, "workflows --ids --state "+filter).ok(t), filter)
	}
	require.JSONEq(t, `"waiting"`, s.do(t, "explain -o json pay-0").field(t, "state"))

	require.Contains(t, run(t, stranger(), s.logins()[:1], "", "explain", "pay-0").ok(t), "needs the owner's login")
	reader := s.Connect(t, s.ReaderURL)
	for _, source := range []string{"wait", "slow_step", "retry_of('pay-0')"} {
		_, err := reader.Exec(t.Context(), "select error from workflow_coordination."+source)
		require.ErrorContains(t, err, "permission denied")
	}
	texts, err := journal.ShownErrors(t.Context(), reader, []string{"pay-0", "once-0"})
	require.NoError(t, err)
	require.Empty(t, texts)

	s.o.Exec(t, `update dbos.workflow_status set status = 'ENQUEUED' where workflow_uuid = 'pay-0'`)
	s.o.AwaitStatus(t, "DELAYED", "pay-0")
	require.Contains(t, s.do(t, "explain pay-0").ok(t), bankError, "after it was woken early")

	s.own(t, "workflows", "submit", "order", "0", "--id", "binary").ok(t)
	s.o.AwaitStatus(t, "DELAYED", "binary")
	explained = s.do(t, "explain binary").ok(t)
	require.Contains(t, explained, "a?b?c")
	require.NotContains(t, explained, "explain shows")

	require.Contains(t, s.do(t, "workflows cancel --state retrying --yes").ok(t), "3 of 3")
	require.Empty(t, s.do(t, "workflows --state retrying --ids").ok(t))
}

func TestFailing_NeedsBothThresholdsAndFollowsTheWorkersSettings(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	ended := func(name, status string, count, minutesAgo int) {
		s.o.Exec(t, `insert into dbos.workflow_status (workflow_uuid, name, status, completed_at)
			select gen_random_uuid(), $1, $2, extract(epoch from now()) * 1000 - $4::integer * 60000 from generate_series(1, $3::integer)`,
			name, status, count, minutesAgo)
	}
	ended("declined", "SUCCESS", 200, 1)
	ended("declined", "ERROR", 8, 1)
	ended("rare", "ERROR", 4, 1)
	ended("over", "ERROR", 50, 30)
	ended("cancelled", "CANCELLED", 50, 1)
	ended("down", "ERROR", 1, 300) // long before the incident
	ended("down", "SUCCESS", 100, 200)
	ended("down", "ERROR", 20, 120)
	ended("down", "ERROR", 5, 1)
	reader := s.Connect(t, s.ReaderURL)
	failing := func() (found []string) {
		report, err := inspect.Database(t.Context(), reader, inspect.Options{})
		require.NoError(t, err)
		for _, f := range report.Findings {
			if f.Check == inspect.WorkflowsFailing && f.Severity == inspect.Error {
				found = append(found, fmt.Sprint(f.Object, " ", f.Count, " ", (time.Duration(f.AgeMS)*time.Millisecond).Truncate(time.Hour)))
			}
		}
		return found
	}
	require.Equal(t, "(25,5,10,f)", s.o.Text(t, `select workflow_coordination.failure_settings()::text`), "the documented defaults")
	require.Equal(t, []string{"down 5 2h0m0s"}, failing())

	s.work(t, "KESITA_FAILURE_PERCENT=3", "KESITA_FAILURE_MINIMUM=6", "KESITA_FAILURE_MINUTES=60")
	tuned := []string{"over 50 0s", "declined 8 0s"}
	require.Equal(t, tuned, failing())
	stop := s.work(t, "KESITA_FAILURE_MINIMUM=100")
	require.Empty(t, failing(), "the newest worker decides")
	stop()
	require.Equal(t, tuned, failing(), "after a rollback")

	for _, setting := range []string{"KESITA_FAILURE_PERCENT=101", "KESITA_FAILURE_MINIMUM=0", "KESITA_FAILURE_MINUTES=10m", "KESITA_SHOW_ERRORS=perhaps"} {
		var out strings.Builder
		code := app.Main(t.Context(), s.service, nil, []string{"DATABASE_URL=" + s.WorkerURL, "HTTP_ADDRESS=127.0.0.1:0", setting}, &out, &out)
		name, _, _ := strings.Cut(setting, "=")
		require.Equal(t, coordination.ExitConfiguration, code, setting)
		require.Contains(t, out.String(), name+" must be")
	}
}

func TestRetry_TakesTheWorkflowsOfAReleaseThatPanickedButNoneThatCrashedAWorker(t *testing.T) {
	t.Parallel()
	var sender atomic.Pointer[string]
	var prepared atomic.Int32
	s := newShop(t, withReopen, func(s *shop) {
		s.service.Register = func(_ context.Context, w *app.Worker) error {
			workflow.Register(w, "receipt", func(ctx workflow.Context, _ any) (string, error) {
				_, _ = workflow.RunStep(ctx, "prepare", func(context.Context) (int32, error) { return prepared.Add(1), errors.New("handled") })
				return workflow.RunStep(ctx, "send", func(context.Context) (string, error) { return *sender.Load(), nil })
			})
			return nil
		}
	})
	const quarantined = "MAX_RECOVERY_ATTEMPTS_EXCEEDED"
	s.work(t)
	s.submitMany(t, "receipt", "r", 7, quarantined)
	s.o.Exec(t, `update workflow_coordination.takeover set cause = 'expired'
		where takeover_id = (select min(takeover_id) from workflow_coordination.takeover where workflow_id = 'r-5' and refund = 0)`)
	s.do(t, "quarantine discard r-6 --yes").ok(t)

	require.Regexp(t, `\n5 .* receipt +send +r-\d +panic: runtime error: invalid memory address .*, at .*operator_test`, s.do(t, "workflows failures --queue orders").ok(t))
	require.Contains(t, s.do(t, "doctor").stdout, "error workflows_failing: receipt")
	require.Contains(t, s.do(t, "explain r-0").ok(t), "kesita workflows retry --yes --like r-0")
	require.Len(t, strings.Fields(s.do(t, "workflows --like r-0 --ids").ok(t)), 5)
	for _, filter := range []string{"--name=receipt", "--state=quarantined", "--state=failed"} {
		s.own(t, "workflows", "retry", filter).refused(t, coordination.ExitUsage, "would be retried: 5")
	}
	s.own(t, "workflows", "retry", "--yes", "r-5").refused(t, coordination.ExitUsage, "may crash their workers: 1")
	retried, err := journal.NewOperator(s.Connect(t, s.OwnerURL)).RetryFailed(t.Context(), []string{"r-5", "r-6"})
	require.NoError(t, err)
	require.Empty(t, retried)

	sender.Store(new("shop"))
	require.Contains(t, s.own(t, "workflows", "retry", "--yes", "--like", "r-0").ok(t), "5 of 5")
	for i := range 5 {
		s.o.AwaitStatus(t, "SUCCESS", fmt.Sprint("r-", i))
	}
	require.Equal(t, "r-6\nr-5\n", s.do(t, "workflows --state quarantined --ids").ok(t))
	require.EqualValues(t, 5, s.reopened.Load())
	require.EqualValues(t, 7, prepared.Load(), "no recorded step ran again")
	require.Contains(t, s.do(t, "workflows failures").ok(t), "no workflow has failed")
}

func TestFailing_CountsAndListsTimeoutsButNoOtherCancellation(t *testing.T) {
	t.Parallel()
	s := newShop(t, withBank(t))
	s.work(t)
	s.own(t, "workflows", "submit", "order", "0", "--id", "withdrawn", "--deadline", "1h").ok(t)
	s.do(t, "workflows cancel withdrawn --yes").ok(t)
	for i := range 5 {
		s.own(t, "workflows", "submit", "order", "0", "--id", fmt.Sprint("late-", i), "--deadline", "1s").ok(t)
	}
	s.o.Await(t, "6", `select count(*) from dbos.workflow_status where status = 'CANCELLED'`)

	require.Contains(t, s.do(t, "doctor").stdout, "error workflows_failing: order")
	require.Regexp(t, `\n5 .* order +- +late-\d +timed out\n`, run(t, stranger(), s.logins()[:1], "", "workflows", "failures").ok(t))
	require.Len(t, strings.Fields(s.do(t, "workflows --like late-0 --ids").ok(t)), 5)
	require.Empty(t, s.do(t, "workflows --like withdrawn --ids").ok(t))

	const fork = "workflows fork --deadline 1h late-0"
	require.Contains(t, s.do(t, "explain late-0").ok(t), fork)
	s.do(t, fork+" --yes").ok(t)
	require.Regexp(t, `\n4 .* timed out\n`, s.do(t, "workflows failures").ok(t))
}
