//go:build integration

package output_test

import (
	"encoding/json"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/kesita/platform/test/compat"
	"github.com/kesita/platform/test/compat/commands"
	"github.com/kesita/platform/test/compat/installation"
	"github.com/kesita/platform/test/compat/output"
)

func TestOutput_KeepsStatusesKeysRoutesAndMetrics(t *testing.T) {
	t.Parallel()
	compat.ForEach(t, compat.Output, func(t *testing.T, r compat.Release) {
		var old, current *session
		if !t.Run("session", func(t *testing.T) {
			t.Run("release", func(t *testing.T) {
				t.Parallel()
				old = runSession(t, r.Tree(t), true)
				requireComplete(t, r.Tree(t), old)
			})
			t.Run("checkout", func(t *testing.T) {
				t.Parallel()
				current = runSession(t, compat.Checkout(t), false)
			})
		}) {
			return
		}
		require.True(t, old != nil && current != nil, "the comparison needs both sessions")
		r.Refuse(t, compat.Output, old.Lost(current.Record))
		if t.Failed() {
			t.Log("the checkout's session:\n" + current.transcript.String())
		}
	})
}

// requireComplete fails if a release has a command, route or metric that the session does not reach.
func requireComplete(t *testing.T, tree compat.Tree, s *session) {
	facts := strings.Join(slices.Sorted(maps.Keys(s.Record)), "\n")
	var want []string
	for _, command := range commands.List(t, s.programs.Kesita) {
		want = append(want, "kesita "+command)
	}
	for _, row := range regexp.MustCompile("(?m)^\\| `(kesita_\\w+)`").FindAllStringSubmatch(tree.Read(t, "docs/metrics/README.md"), -1) {
		want = append(want, row[1]+" is a ")
	}
	for _, row := range regexp.MustCompile("(?m)^\\| `(/[\\w/]*)").FindAllStringSubmatch(tree.Read(t, "docs/console.md")+tree.Read(t, "docs/configuration.md"), -1) {
		want = append(want, "GET "+strings.Replace(row[1], "SERVICE", product, 1)+": answers 200")
	}
	require.Empty(t, slices.DeleteFunc(want, func(part string) bool { return strings.Contains(facts, part) }), "extend the session")
}

// Alerts select log lines by these pairs. The file is generated from the code.
func TestSignals_KeepTheirOperationReasonAndLevel(t *testing.T) {
	t.Parallel()
	signals := func(t *testing.T, tree compat.Tree) (list []struct{ Operation, Reason, Level string }) {
		require.NoError(t, json.Unmarshal([]byte(tree.Read(t, "docs/signals.json")), &list))
		require.NotEmpty(t, list)
		return list
	}
	compat.ForEach(t, compat.Output, func(t *testing.T, r compat.Release) {
		require.Subset(t, signals(t, compat.Checkout(t)), signals(t, r.Tree(t)))
	})
}

func TestOutput_PlantedChangesOfACommandAreFound(t *testing.T) {
	t.Parallel()
	kesita := compat.Releases(t, compat.Output)[0].Tree(t).Program(t, "kesita")
	record := func(program string) output.Record {
		r := output.Record{}
		r.Command("version", installation.Run(t, program, nil, "--output", "json", "version"))
		return r
	}
	for script, want := range map[string]string{
		`| sed 's/"revision"/"commit"/'`:             "version: .revision is there",
		`| sed 's/"revision": .*/"revision": 7,/'`:   "version: .revision is a string",
		`| sed '1s/^/The version is /'`:              "version: . is an object",
		`; exit 1`:                                   "version: exit status 0",
		`| sed 's/"revision"/"new": 1, "revision"/'`: "",
	} {
		lost := record(kesita).Lost(record(installation.Wrap(t, kesita, `"$program" "$@" `+script)))
		if want == "" {
			require.Empty(t, lost)
		} else {
			require.Contains(t, lost, "no longer true: "+want)
		}
	}
}

func TestOutput_PlantedChangesOfRoutesAndMetricsAreFound(t *testing.T) {
	t.Parallel()
	tree := compat.Releases(t, compat.Output)[0].Tree(t)
	old := installation.Build(t, tree)
	worker := installation.New(t, tree, old).StartWorker(installation.Corpus, old.Corpus).AwaitReady().URL()
	changes := strings.NewReplacer("/health/live", "/livez", "kesita_worker_info", "kesita_info", "pool=", "name=")
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		response, body, err := installation.Request(t, r.Method, worker+changes.Replace(r.URL.Path), nil, "")
		if err == nil {
			maps.Copy(w.Header(), http.Header{"Content-Type": response.Header["Content-Type"]})
			w.WriteHeader(response.StatusCode)
			_, _ = io.WriteString(w, changes.Replace(string(body)))
		}
	}))
	defer proxy.Close()
	record := func(url string) output.Record {
		r := output.Record{}
		r.Route(t, output.Site{Name: "worker", URL: url}, "GET /health/live", "")
		r.Route(t, output.Site{Name: "worker", URL: url}, "GET /metrics", "")
		return r
	}
	lost := strings.Join(record(worker).Lost(record(proxy.URL)), "\n")
	require.Contains(t, lost, "GET /health/live: answers 200")
	require.Contains(t, lost, "kesita_worker_info is a gauge")
	require.Contains(t, lost, "kesita_worker_pool_max_connections has the label pool")
	require.NotContains(t, lost, "kesita_worker_lease_left_seconds")
}
