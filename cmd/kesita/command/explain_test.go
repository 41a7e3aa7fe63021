package command_test

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/cmd/kesita/command"
	"github.com/kesita/platform/coordination"
	"github.com/kesita/platform/coordination/workflow"
	"github.com/kesita/platform/test/harness"
)

// The workflow handles the error of one step, fails by that of another, and cleans up after it.
func TestAFailedWorkflowIsLoggedCountedExplainedAndContinuedAtItsStep(t *testing.T) {
	t.Parallel()
	var repaired atomic.Bool
	bank := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if !repaired.Load() {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	}))
	t.Cleanup(bank.Close)
	s := openShop(t)
	c := s.serve(t, nil, func(ctx workflow.Context, c clerk, id string) error {
		_ = c.count(ctx, "coupon", id, errors.New("none"))
		_ = c.count(ctx, "reserve", id, nil)
		if id == "own" && !repaired.Load() {
			return errors.New("no address of Ada Byron")
		}
		if err := c.charge(ctx, bank.URL, 1); err != nil {
			return errors.Join(err, c.count(ctx, "apologise", id, nil))
		}
		return c.count(ctx, "ship", id, nil)
	})
	s.submit(t, "orders", "a", "b", "own")
	s.o.Await(t, "3", `select count(*) from dbos.workflow_status where status = 'ERROR'`)

	fault := bank.Listener.Addr().String() + " answered 503"
	require.Regexp(t, `(?s)it failed in step charge: `+fault+`\nerror .*card of Ada Byron.*kesita workflows retry --yes a\n`, s.kesita(t, "explain", "a").stdout)
	asReader := ok(t, s.environ[:1], "", "explain", "a", "-o", "json")
	require.Contains(t, asReader, fault)
	log, err := os.ReadFile(c.log)
	require.NoError(t, err)
	require.Equal(t, 3, strings.Count(string(log), `"reason":"failed"`))
	require.Contains(t, string(log), `"workflow_id":"a","workflow_name":"shop.order","step":"charge","fault":"`+fault+`"`)
	require.NotContains(t, string(log)+asReader, "Byron")
	require.Contains(t, s.kesita(t, "doctor").stdout, "workflows named shop.order that failed in the last day: 3")
	require.Regexp(t, `\n3 .* failed +orders `, s.kesita(t, "explain").stdout)

	repaired.Store(true)
	const apologies = "steps that succeeded after the failed one, are not undone and may run again: 2\n"
	const noStep = "workflows in which no step failed, so that a retry repeats none and helps only if the code has changed: 1; " +
		"to run a step again, use kesita workflows fork --step STEP own\n"
	require.Equal(t, answer{coordination.ExitUsage, "", apologies + noStep + "kesita: workflows retry: workflows that would be retried: 3; add --yes\n"},
		s.kesita(t, "workflows", "retry", "--state", "failed"))
	require.Equal(t, answer{0, "retried  1 of 1\n", "workflows to be retried: 1\n"}, s.kesita(t, "workflows", "retry", "--yes", "a"))
	require.Equal(t, "retried  2 of 2\n", s.kesita(t, "workflows", "retry", "--name", "shop.order", "--yes").stdout)
	for _, id := range []string{"a", "b", "own"} {
		s.o.AwaitStatus(t, "SUCCESS", id)
		for _, step := range []string{"/coupon", "/reserve", "/ship"} {
			require.Equal(t, "/1", s.o.Order(t, id+step), id+step)
		}
	}
	require.NotContains(t, s.kesita(t, "doctor").stdout, "failed_workflows")
	require.Equal(t, coordination.ExitUsage, s.kesita(t, "workflows", "retry", "--yes", "a").code, "what succeeded does not run again")
}

func TestARunningWorkflowIsExplainedByWhatItsStepWaitsFor(t *testing.T) {
	t.Parallel()
	var calls atomic.Int64
	respond := make(chan struct{})
	bank := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if calls.Add(1) == 1 {
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		select {
		case <-respond:
		case <-r.Context().Done():
		}
	}))
	t.Cleanup(bank.Close)
	s := openShop(t)
	s.serve(t, nil, func(ctx workflow.Context, c clerk, id string) error {
		if id == "silent" {
			return c.charge(ctx, bank.URL, 2)
		}
		return c.count(ctx, "reserve", id, nil)
	})
	person := s.Connect(t, s.OwnerURL)
	_, err := person.Exec(t.Context(), `begin; lock table shop.orders`)
	require.NoError(t, err)
	session, host := fmt.Sprint("session ", person.PgConn().PID(), " "), bank.Listener.Addr().String()
	s.submit(t, "orders", "locked", "silent")

	locked := s.awaitExplanation(t, "locked", `cause +blocked\nwhy +step reserve has run for \w+, try \d.*a lock of `+session)
	silent := s.awaitExplanation(t, "silent", `step charge has run for \w+, try 2; last fault: `+host+` answered 503; its call to `+host+` has had no answer for \d`)
	require.NotContains(t, silent, "session")
	require.NotContains(t, locked+silent, "revoke")
	said := call(t, append(s.environ, "WORKER_DATABASE_URL="+s.WorkerURL), "", "doctor").stdout
	require.Contains(t, said, "table shop.orders is locked by another session: "+session)
	require.NotContains(t, said, "URL")
	harness.Await(t, "doctor names the step", func() bool { return strings.Contains(s.kesita(t, "doctor").stdout, "warning blocked_step: locked") })

	close(respond)
	require.NoError(t, person.Close(t.Context()))
	s.o.Await(t, "0", `select count(*) from workflow_coordination.slow_step`)
}

func TestASubmissionBehindALockSaysWhoseItIs(t *testing.T) {
	t.Parallel()
	p := migrated(t, "product")
	ada := p.user(t, "harbour")
	person, err := pgx.Connect(t.Context(), p.url("owner"))
	require.NoError(t, err)
	_, err = person.Exec(t.Context(), `begin; lock table product.task`)
	require.NoError(t, err)
	said, stderr := io.Pipe()
	go func() {
		command.Main(t.Context(), []string{"task", "submit", "--tenant", "harbour", "-"}, ada, strings.NewReader(text), io.Discard, stderr)
		_ = stderr.Close()
	}()
	var first atomic.Value
	go func() {
		line, _ := bufio.NewReader(said).ReadString('\n')
		first.Store(line)
	}()
	harness.Await(t, "it says something", func() bool { return first.Load() != nil })
	require.NoError(t, person.Close(t.Context()))
	_, err = io.Copy(io.Discard, said)
	require.NoError(t, err)
	require.Contains(t, first.Load(), fmt.Sprintf("kesita: waiting for a lock of session %d (login %s_owner", person.PgConn().PID(), p.name))
}

func TestWithoutAHookNothingStaysUnsettled(t *testing.T) {
	t.Parallel()
	s := openShop(t)
	s.submit(t, "orders", "a")
	s.o.Exec(t, `select workflow_coordination.move_work('{a}', 'expired', 'quarantined', null, 0, 'attempts_exhausted')`)
	require.Contains(t, s.kesita(t, "doctor").stdout, "unsettled")
	s.serve(t, nil, noSteps)
	s.o.Await(t, "1", `select count(settled_at) from workflow_coordination.set_aside`)
	require.NotContains(t, s.kesita(t, "doctor").stdout, "unsettled")
	require.Regexp(t, `\n1 .* quarantined +orders `, s.kesita(t, "explain").stdout)
}

func TestThatNoWorkerIsAliveComesBeforeEverythingElse(t *testing.T) {
	t.Parallel()
	s := openShop(t)
	s.Expire(t, s.Executor(t, 75_000))
	s.submit(t, "orders", "a")
	for line, want := range map[string]string{"explain a": `\nwhy +`, "explain": `^`, "doctor": `^.*\n.*\n\nerror no_worker: kesita-shop\n +`} {
		said := s.kesita(t, strings.Fields(line)...).stdout
		require.Regexp(t, want+"no worker of this service is alive", said)
		require.NotContains(t, said, "version", "nobody is sent to deploy an old release")
	}
}

func TestExecutorsSayWhereTheyRun(t *testing.T) {
	t.Parallel()
	s := openShop(t)
	c := s.serve(t, nil, noSteps)
	host, err := os.Hostname()
	require.NoError(t, err)
	require.Regexp(t, fmt.Sprintf(`%s .* %s +%d\n`, c.ExecutorID(), regexp.QuoteMeta(host), os.Getpid()), s.kesita(t, "executors").stdout)
}

func TestAWaitingWorkflowIsExplainedAndAFailedFamilyIsRetriedTogether(t *testing.T) {
	t.Parallel()
	s := openShop(t)
	var repaired atomic.Bool
	s.serve(t, nil, func(ctx workflow.Context, _ clerk, id string) (err error) {
		switch {
		case id == "sleeper":
			err = workflow.Sleep(ctx, 14*24*time.Hour)
		case id == "watcher":
			_, err = workflow.GetEvent[bool](ctx, "sleeper", "awake", workflow.Forever)
		case id == "parent":
			_, err = workflow.Call[bool](ctx, workflow.Request{Queue: "orders", Workflow: "shop.order", ID: "child", Input: harness.Order{ID: "child"}})
		case repaired.Load():
			_, err = workflow.Receive[bool](ctx, "paid", workflow.Forever)
		default:
			err = errors.New("not yet")
		}
		return err
	})
	s.submit(t, "orders", "sleeper", "watcher", "parent")
	s.o.AwaitStatus(t, "ERROR", "parent")
	require.Contains(t, s.kesita(t, "explain", "parent").stdout, "it failed in step await shop.order")
	repaired.Store(true)
	require.Equal(t, "retried  2 of 2\n", s.kesita(t, "workflows", "retry", "--yes", "parent", "child").stdout)
	s.o.Await(t, "4", `select count(*) from dbos.workflow_status where status = 'DELAYED'`)
	overview := s.kesita(t, "explain").stdout
	for id, cause := range map[string]string{"sleeper": "sleeping", "watcher": "waiting_for_event", "parent": "waiting_for_child", "child": "waiting_for_message"} {
		require.Regexp(t, `\n1 .* `+cause+` .* `+id+`\n`, overview)
	}
	require.Regexp(t, `until +in 14d`, s.kesita(t, "explain", "sleeper").stdout)
	require.Zero(t, s.kesita(t, "workflows", "cancel", "--yes", "parent").code)
	s.o.AwaitStatus(t, "CANCELLED", "child")
}
