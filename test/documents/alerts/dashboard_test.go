//go:build integration

package alerts_test

import (
	"encoding/json"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/documents/operations"
)

// panels returns the queries of each panel by its title, as Grafana would send them.
func panels(t *testing.T) map[string][]string {
	t.Helper()
	var dashboard struct {
		Panels []struct {
			Title   string
			Targets []struct{ Expr string }
		}
	}
	require.NoError(t, json.Unmarshal([]byte(read(t, root+"/docs/metrics/dashboard.json")), &dashboard))
	variables := strings.NewReplacer("$__rate_interval_ms", "240000", "$__rate_interval", "4m", "$application", ".*")
	all := map[string][]string{}
	for _, panel := range dashboard.Panels {
		for _, target := range panel.Targets {
			all[panel.Title] = append(all[panel.Title], variables.Replace(target.Expr))
		}
	}
	return all
}

// above checks how many lines of a query are above a limit.
func above(query string, limit, lines int, at string) []operations.QueryCheck {
	return []operations.QueryCheck{{
		At: at, Expr: fmt.Sprintf("count((%s) > %d) or vector(0)", query, limit), Samples: []operations.Sample{{Labels: "{}", Value: float64(lines)}},
	}}
}

func TestDashboard_EveryQueryIsValid(t *testing.T) {
	t.Parallel()
	var tests []operations.PromTest
	for title, queries := range panels(t) {
		for _, query := range queries {
			tests = append(tests, operations.PromTest{Name: title, Queries: above(query, 0, 0, "0m")})
		}
	}
	require.NotEmpty(t, tests)
	operations.Promtool(t, nil, tests...)
}

func TestDashboard_EveryRateShowsTheFirstEventOfASeries(t *testing.T) {
	t.Parallel()
	// counter is the series that the panel shows, and started is when its process began, in seconds.
	histories := []struct {
		name, counter, started string
		lines                  int
		workersOnly            bool
	}{
		{name: "it appears in a running process", counter: "_x10 1x9", started: "0x20", lines: 1},
		{name: "it grows from zero", counter: "0x9 1x9", started: "0x20", lines: 1},
		{name: "it appears with a new worker", counter: "_x10 1x9", started: "_x10 590x9", lines: 1, workersOnly: true},
		{name: "a restarted worker has the same count as its predecessor", counter: "1x20", started: "0x9 590x9", lines: 1, workersOnly: true},
		{name: "nothing happens", counter: "50x20", started: "0x20"},
		{name: "it returns after a failed scrape", counter: "50x6 stale 50x9", started: "0x6 stale 0x9"},
		{name: "Prometheus begins to scrape an old process", counter: "_x10 50x9", started: "_x10 0x9"},
	}
	var tests []operations.PromTest
	for title, queries := range panels(t) {
		for _, query := range queries {
			counter := regexp.MustCompile(`rate\((\w+)`).FindStringSubmatch(query)
			for _, h := range histories {
				if counter == nil || h.workersOnly && !strings.HasPrefix(counter[1], "kesita_worker_") {
					continue
				}
				const own = `{job="j", instance="i", application="a"`
				input := series{counter[1] + own + "}": h.counter}
				if strings.HasSuffix(counter[1], "_bucket") {
					input = series{counter[1] + own + `, le="1"}`: h.counter, counter[1] + own + `, le="+Inf"}`: h.counter}
				}
				// Each scrape of a worker has the first of these, and each of the console has the second.
				input[`process_start_time_seconds{job="j", instance="i"}`], input["kesita_failed_workflows"+own+"}"] = h.started, h.started
				tests = append(tests, operations.PromTest{Name: title + ": " + h.name, Series: input, Queries: above(query, 0, h.lines, "11m")})
			}
		}
	}
	require.NotEmpty(t, tests)
	operations.Promtool(t, nil, tests...)
}

// The series of a process that does not answer end. Each of these panels must show it nevertheless.
func TestDashboard_ShowsAProcessThatDoesNotAnswer(t *testing.T) {
	t.Parallel()
	renewal := func(executor string) string {
		return console("lease_renewal_age_seconds", fmt.Sprintf(`executor_id=%q, host="a"`, executor))
	}
	input := series{
		up("a"): "1 0 0", up("b"): "1 1 1", consoleUp: "1 1 1 0",
		renewal("frozen"): "5 65 stale", renewal("healthy"): "5 5 5", lost("frozen", "a"): "_ _ 45",
	}
	all := panels(t)
	query := func(title string, index int) string {
		require.Greater(t, len(all[title]), index, title)
		return all[title][index]
	}
	operations.Promtool(t, nil,
		operations.PromTest{Name: "frozen", Series: input, Queries: above(query("Time since lease renewal", 0), 15, 1, "1m")},
		operations.PromTest{Name: "taken over", Series: input, Queries: above(query("Workers lost in the last 30 minutes", 0), 0, 1, "2m")},
		operations.PromTest{Name: "no scrape", Series: input, Queries: above("1 - "+query("Workers that answer a scrape", 0), 0, 1, "1m")},
		operations.PromTest{Name: "console", Series: input, Queries: above("1 - "+query("Database is read", 1), 0, 1, "3m")},
	)
}
