//go:build nightly

package events_test

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/documents/operations"
)

const (
	scrapeInterval = 15 * time.Second
	// projected is how long the last scrape is taken to hold. It outlasts the delay of every rule, and the time for which one is silenced.
	projected = 25 * time.Minute
	ruleFile  = root + "/" + operations.RuleFile
)

// samples has the value of each series at one time, and a recording has those of each scrapeInterval.
type (
	samples   map[string]float64
	recording []samples
)

// add scrapes a target that has these labels.
func (s samples) add(t *testing.T, target, address string) {
	t.Helper()
	s["up{"+target+"}"] = 0
	response, err := http.Get(address + "/metrics")
	if err != nil {
		return
	}
	defer func() { _ = response.Body.Close() }()
	text, err := io.ReadAll(response.Body)
	if err != nil || response.StatusCode != http.StatusOK {
		return
	}
	s["up{"+target+"}"] = 1
	for line := range strings.Lines(string(text)) {
		if name, rest, _ := strings.Cut(line, "{"); strings.HasPrefix(name, "kesita_") {
			labels, value, _ := strings.Cut(rest, "} ")
			s[name+"{"+target+", "+labels+"}"], err = strconv.ParseFloat(strings.TrimSpace(value), 64)
			require.NoError(t, err, line)
		}
	}
}

// values returns a series in promtool's notation. After the recording it keeps its last value, except that the loss of a worker ages.
func (r recording) values(series string) string {
	var values []string
	present := false
	for _, scrape := range r {
		value, found := scrape[series]
		switch {
		case found:
			values = append(values, strconv.FormatFloat(value, 'f', -1, 64))
		case present:
			values = append(values, "stale")
		default:
			values = append(values, "_")
		}
		present = found
	}
	if !present {
		return strings.Join(values, " ")
	}
	growth := 0.0
	if strings.HasPrefix(series, "kesita_lost_worker_age_seconds") {
		growth = scrapeInterval.Seconds()
	}
	return fmt.Sprintf("%s+%gx%d", strings.Join(values, " "), growth, int(projected/scrapeInterval))
}

// requireAlerts checks that exactly these alerts fire during the recording, that no other follows, and that all clear.
func (r recording) requireAlerts(t *testing.T, alerts []string) {
	t.Helper()
	rules, err := os.ReadFile(ruleFile)
	require.NoError(t, err)
	input := operations.Series{}
	for _, scrape := range r {
		for series := range scrape {
			if name, _, _ := strings.Cut(series, "{"); input[series] == "" && strings.Contains(string(rules), name+"{") {
				input[series] = r.values(series)
			}
		}
	}
	var expected []operations.Sample
	for _, alert := range alerts {
		expected = append(expected, operations.Sample{Labels: fmt.Sprintf("{runbook=%q}", alert), Value: 1})
	}
	const fired = `group by (runbook) (last_over_time(ALERTS{alertstate="firing"}[1d]))`
	end := time.Duration(len(r)-1) * scrapeInterval
	operations.PromtoolEvery(t, scrapeInterval, []string{ruleFile}, operations.PromTest{Series: input, Queries: []operations.QueryCheck{
		{At: end.String(), Expr: fired, Samples: expected},
		{At: (end + projected).String(), Expr: fired, Samples: expected},
		{At: (end + projected).String(), Expr: "ALERTS"},
	}})
}
