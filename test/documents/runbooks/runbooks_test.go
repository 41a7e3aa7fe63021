//go:build integration

package runbooks_test

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/documents/operations"
	"github.com/kesita/platform/test/harness"
)

// programs is where the real kesita is, built once for this test binary.
var programs struct {
	sync.Once
	dir string
	err error
}

func TestMain(m *testing.M) {
	code := harness.Main(m)
	_ = os.RemoveAll(programs.dir)
	os.Exit(code)
}

// bin is the folder with kesita.
func bin(t *testing.T) string {
	t.Helper()
	programs.Do(func() {
		if programs.dir, programs.err = os.MkdirTemp("", "runbooks"); programs.err != nil {
			return
		}
		build := exec.Command("go", "build", "-ldflags=-s -w", "-o", programs.dir, root+"/cmd/kesita")
		if out, err := build.CombinedOutput(); err != nil {
			programs.err = fmt.Errorf("build: %w: %s", err, out)
		}
	})
	require.NoError(t, programs.err)
	return programs.dir
}

const app = "ca-shop"

func services() map[string]operations.Service {
	return map[string]operations.Service{"shop": {App: app, MinReplicas: 2}}
}

// Each fault, its alert in every shape of the log, and its runbook.
func TestEveryRunbookIsTrue(t *testing.T) {
	t.Parallel()
	rules := operations.Load(t, root, services())
	require.ElementsMatch(t, slices.Collect(maps.Keys(rules.Alerts)), slices.Collect(maps.Keys(scenes())), "a scene for each alert")
	bin(t) // now, and not while a scene's leases run out
	for alert, stage := range scenes() {
		t.Run(alert, func(t *testing.T) {
			t.Parallel()
			s := stage(t)
			now, lines := s.lines(t)
			rule := alert
			if rules.Alerts[alert].PerService {
				rule += "/shop"
			}
			for _, shape := range operations.Shapes() {
				require.Contains(t, rules.Fired(t, shape, now, lines), rule, shape.Name)
			}
			metrics := s.scrape(t) // before the runbook repairs anything
			s.requireLogFilters(t, alert)
			s.follow(t, alert)
			if s.lastScrape != nil {
				s.o.Exec(t, `update workflow_coordination.executor set expires_at = now()`)
				metrics = s.scrape(t).With(s.lastScrape)
			}
			requirePrometheusAlert(t, alert, metrics)
		})
	}
}

// Nothing calls while two workers do ordinary work.
func TestOrdinaryWorkCallsForNobody(t *testing.T) {
	t.Parallel()
	rules := operations.Load(t, root, services())
	s := shop(t)
	s.start(t, 2)
	for i := range 5 {
		id := fmt.Sprint("order/", i)
		harness.Submit(t, s.d, "orders", "shop.sleep", id)
		s.o.AwaitStatus(t, "SUCCESS", id)
	}
	for _, w := range s.workers {
		w.AwaitLine(t, "executor_coordination", "lease_active")
	}
	now, lines := s.lines(t)
	for _, shape := range operations.Shapes() {
		require.Empty(t, rules.Fired(t, shape, now, lines), shape.Name)
	}
	operations.Promtool(t, []string{root + "/" + operations.RuleFile}, operations.PromTest{
		Series: s.scrape(t), Queries: []operations.QueryCheck{{At: "20m", Expr: "ALERTS"}},
	})
}

// follow does what the runbook says, from the first command to the last.
func (s *scene) follow(t *testing.T, alert string) {
	t.Helper()
	content, list := read(t, alert)
	known := &names{of: s.names, ids: map[string]string{}}
	for i, b := range list {
		switch b.kind {
		case "stage":
			require.Contains(t, s.acts, b.text, "%s has no stage %q", alert, b.text)
			s.acts[b.text]()
			continue
		case "kusto":
			list[i].answer = known.told(s.ask(t, b.text))
		case "sh":
			out, status := s.command(t, b.text)
			list[i].answer, list[i].status = known.told(out), status
		}
	}
	if os.Getenv("UPDATE_PAGES") != "" {
		rewrite(t, alert, content, list)
		return
	}
	_, want := read(t, alert)
	for i := range want {
		require.Equal(t, want[i], list[i], "%s: %s\nif the page is wrong: UPDATE_PAGES=1 go test -tags=integration ./test/documents/runbooks -run TestEveryRunbookIsTrue/%s", alert, want[i].text, alert)
	}
}

// command runs one block the way a person does, in the shell that the page opens with; psql in one of its own. The status is "" for 0.
func (s *scene) command(t *testing.T, text string) (out, status string) {
	t.Helper()
	command := exec.CommandContext(t.Context(), "bash", "-eu", "-o", "pipefail", "-c", text)
	if strings.HasPrefix(text, "kesita ") {
		command = exec.CommandContext(t.Context(), bin(t)+"/kesita", "shell")
		command.Stdin = strings.NewReader(fmt.Sprintf("export WORKFLOW=%q EXECUTOR=%q\n%s", s.environment["WORKFLOW"], s.environment["EXECUTOR"], text))
	}
	command.Env = []string{"PATH=" + bin(t) + ":" + s.postgres + ":" + os.Getenv("PATH"), "HOME=" + t.TempDir(), "PGCONNECT_TIMEOUT=5", "PGTZ=UTC"}
	for name, value := range s.environment {
		command.Env = append(command.Env, name+"="+value)
	}
	said, err := command.CombinedOutput()
	var ended *exec.ExitError
	switch {
	case errors.As(err, &ended):
		return string(said), fmt.Sprint(ended.ExitCode())
	default:
		require.NoError(t, err)
		return string(said), ""
	}
}

// ask runs a query over what the workers wrote, as the workspace keeps it.
func (s *scene) ask(t *testing.T, query string) string {
	t.Helper()
	now, lines := s.lines(t)
	table, err := operations.Shapes()[0].Workspace(now, lines).Query(query)
	require.NoError(t, err)
	return table.Text()
}

// lines are what all replicas wrote, stretched to production's pace: windows count minutes, and the workers of the tests are
// some times as fast. A line is as many times as old as it is.
func (s *scene) lines(t *testing.T) (now time.Time, lines []operations.Console) {
	t.Helper()
	now = time.Now().Add(s.later)
	for _, w := range s.workers {
		for text := range strings.Lines(w.Logs()) {
			at := stamp(text)
			if at.IsZero() || at.Before(s.since) {
				continue
			}
			lines = append(lines, operations.Console{At: now.Add(-haste * now.Sub(at)), App: app, Replica: w.name, Line: strings.TrimSuffix(text, "\n")})
		}
	}
	slices.SortStableFunc(lines, func(a, b operations.Console) int { return a.At.Compare(b.At) })
	return now, lines
}
