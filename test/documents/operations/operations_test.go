//go:build nightly

package operations_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/coordination/event"
	"github.com/kesita/platform/test/documents/operations"
)

const root = "../../.."

func services() map[string]operations.Service {
	return map[string]operations.Service{"product": {App: "ca-product", MinReplicas: 2}, "corpus": {App: "ca-corpus", MinReplicas: 2}}
}

// An alert names only signals that the code writes, and every signal of level ERROR has an alert. docs/signals.json is the
// code's own list: the tests of coordination/event see to that.
func TestEveryAlertNamesRealSignalsAndEveryErrorHasAnAlert(t *testing.T) {
	t.Parallel()
	content, err := os.ReadFile(filepath.Join(root, "docs", "signals.json"))
	require.NoError(t, err)
	var signals []struct{ Operation, Reason, Level string }
	require.NoError(t, json.Unmarshal(content, &signals))
	written, errors := map[string]bool{}, map[string]bool{}
	for _, s := range signals {
		written[s.Operation+" "+s.Reason] = true
		if s.Level == "ERROR" {
			errors[s.Operation+" "+s.Reason] = true
		}
	}
	require.Greater(t, len(errors), 20)
	for name, alert := range operations.Alerts(t, root) {
		require.NotEmpty(t, alert.Signals, name)
		for operation, reasons := range alert.Signals {
			require.NotEmpty(t, reasons, name)
			for _, reason := range reasons {
				require.True(t, written[operation+" "+reason], "%s: no code writes %s %s", name, operation, reason)
				delete(errors, operation+" "+reason)
			}
		}
	}
	require.Empty(t, errors, "errors without an alert")
}

// The two alerts of the specification, and nothing that could be tuned away.
func TestTheRecoveryAlertsAreSevereFrequentAndFixed(t *testing.T) {
	t.Parallel()
	alerts := operations.Alerts(t, root)
	for _, name := range []string{"workflow_recovery_exhausted", "workflow_recovery_settlement"} {
		a := alerts[name]
		require.Equal(t, []int{1, 5, 10}, []int{a.Severity, a.Evaluation, a.Window}, name)
		require.True(t, a.Pinned, name)
		require.GreaterOrEqual(t, a.Mute, a.Window, "overlapping windows must not call twice")
		require.Contains(t, a.Dimensions, "workflow_id")
		require.Contains(t, a.Signals, name)
	}
	for name, a := range alerts {
		require.GreaterOrEqual(t, a.Window, 2*a.Evaluation, name)
		require.True(t, a.Mute == 0 || a.Mute >= a.Window, name)
		require.NotEmpty(t, a.Title, name)
		require.NotEmpty(t, a.Description, name)
	}
}

// Microsoft's own language service reads every query against the columns of the table.
func TestMicrosoftsLanguageServiceAcceptsEveryQuery(t *testing.T) {
	t.Parallel()
	rules := operations.Load(t, root, services())
	queries := rules.Queries()
	require.Len(t, queries, len(rules.Alerts)+2)
	for name, query := range pageQueries(t) {
		queries["page "+name] = query
	}
	// Queries that must not pass: the check can fail.
	queries["bad column"] = "ContainerAppConsoleLogs | where Log_s == 1"
	queries["bad table"] = "ContainerAppConsoleLog | count"
	queries["bad function"] = "ContainerAppConsoleLogs | where parsejson2(Log).a == 1"
	answers, err := operations.NewJudge(t, root).Of(t.Context(), queries)
	require.NoError(t, err)
	for name, answer := range answers {
		if strings.HasPrefix(name, "bad ") {
			require.NotEmpty(t, answer.Faults, name)
			continue
		}
		require.Empty(t, answer.Faults, "%s\n%s", name, queries[name])
		for _, dimension := range rules.Alerts[operations.Rule(name)].Dimensions {
			require.Equal(t, "string", answer.Columns[dimension], "%s: a dimension is a column of type string", name)
		}
	}
}

// pageQueries are those that the runbooks show.
func pageQueries(t *testing.T) map[string]string {
	t.Helper()
	pages, err := filepath.Glob(filepath.Join(root, "docs", "runbooks", "*.md"))
	require.NoError(t, err)
	found := map[string]string{}
	for _, page := range pages {
		content, err := os.ReadFile(page)
		require.NoError(t, err)
		for i, block := range strings.Split(string(content), "```kusto\n")[1:] {
			query, _, _ := strings.Cut(block, "```")
			found[fmt.Sprint(filepath.Base(page), " ", i)] = query
		}
	}
	require.NotEmpty(t, found)
	return found
}

// line is a line as the runtime writes it.
func line(level slog.Level, operation event.Operation, reason event.Reason, attrs ...slog.Attr) string {
	var out bytes.Buffer
	log := event.New(event.JSON(&out, slog.LevelDebug)).With("00000000-0000-0000-0000-00000000000e")
	write := map[slog.Level]func(){
		slog.LevelInfo:  func() { log.Info(noContext(), operation, reason, attrs...) },
		slog.LevelWarn:  func() { log.Warn(noContext(), operation, reason, attrs...) },
		slog.LevelError: func() { log.Error(noContext(), operation, reason, attrs...) },
	}[level]
	write()
	return strings.TrimSuffix(out.String(), "\n")
}

// Each line of the catalog, as the runtime's own logger writes it and in each shape that Container Apps stores, calls
// for the alert that names it and for no other; a line that is not alerted on calls for none.
func TestEachSignalCallsForItsOwnAlertInEveryShape(t *testing.T) {
	t.Parallel()
	rules := operations.Load(t, root, services())
	for _, shape := range operations.Shapes() {
		t.Run(shape.Name, func(t *testing.T) {
			t.Parallel()
			for _, l := range event.Catalog() {
				attrs := []slog.Attr{slog.String("workflow_id", "product.run/1"), slog.String("queue", "orders"), slog.String("stranded_version", "shop v0")}
				if shape.Name == "cut" {
					attrs = append(attrs, slog.String("fault", strings.Repeat("x", 20<<10)))
				}
				called := fire(t, rules, shape, line(l.Level, l.Operation, l.Reason, attrs...))
				require.Equal(t, named(rules.Alerts, string(l.Operation), string(l.Reason)), called, "%s %s", l.Operation, l.Reason)
			}
		})
	}
}

// fire is which alerts call, with six equal lines of one worker and healthy neighbours around.
func fire(t *testing.T, rules operations.Rules, shape operations.Shape, text string) (alerts []string) {
	t.Helper()
	now := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	lines := healthy(now)
	for i := range 6 {
		at := now.Add(-4*time.Minute + time.Duration(i)*time.Second)
		lines = append(lines, operations.Console{At: at, App: "ca-product", Replica: "r1", Line: text})
	}
	for rule := range rules.Fired(t, shape, now, lines) {
		alerts = append(alerts, operations.Rule(rule))
	}
	slices.Sort(alerts)
	return alerts
}

// healthy are ten minutes of summaries of two replicas of each service.
func healthy(now time.Time) (lines []operations.Console) {
	for _, s := range services() {
		for replica := range 2 {
			var out bytes.Buffer
			id := fmt.Sprintf("00000000-0000-0000-0000-00000000000%d", replica)
			event.New(event.JSON(&out, slog.LevelInfo)).With(id).Info(noContext(), event.Coordination, event.LeaseActive)
			for minute := range 10 {
				lines = append(lines, operations.Console{At: now.Add(-time.Duration(minute) * time.Minute), App: s.App, Replica: fmt.Sprint("r", replica), Line: out.String()})
			}
		}
	}
	return lines
}

// named are the alerts that name a signal. Those that look for silence call when it is not there. One worker's readiness
// counts only while it lives on.
func named(alerts map[string]operations.Alert, operation, reason string) (names []string) {
	for name, a := range alerts {
		if slices.Contains(a.Signals[operation], reason) && !a.PerService && a.Query != "readiness" {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}
